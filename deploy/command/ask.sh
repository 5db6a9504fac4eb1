# shellcheck shell=bash
# Asks the registry's REST API as the site administrator of DIR/packhouse.env, and prints answers as tables or JSON.

declare -A environment=() # DIR/packhouse.env
answer=                   # of the last question
next_page=                # its path; '': there is none
as_token=                 # of somebody else who asks

read_environment() {
	local name value
	[ ${#environment[@]} -eq 0 ] || return 0
	[ -r "$dir/packhouse.env" ] ||
		die "cannot read $dir/packhouse.env: run this command as the user who started the registry"
	while read_pair; do
		value=${value#\'}
		environment[$name]=${value%\'}
	done <"$dir/packhouse.env"
}

setting_of() {
	sed -n "s/^${1//./\\.} = //p" "$dir/packhouse.conf"
}

# public_url: how people reach the registry
public_url() {
	local url
	url=$(setting_of gateway.public_url)
	echo "${url:-${environment[PACKHOUSE_URL]}}"
}

# settle_trust: sets `trust`, options for curl. An operator's certificate is for the name that users know, and may come
# from a CA that this machine does not know: it is trusted itself.
settle_trust() {
	local certificate name port=${environment[PACKHOUSE_URL]##*:}
	trust=()
	if [ -n "${environment[PACKHOUSE_CA]}" ]; then
		trust=(--cacert "${environment[PACKHOUSE_CA]}")
	elif certificate=$(setting_of gateway.tls_certificate) && [ -n "$certificate" ]; then
		name=$(openssl x509 -in "$certificate" -noout -ext subjectAltName 2>/dev/null |
			sed -nE 's/^[^:]*DNS:([^,]*).*/\1/p')
		name=${name/#\*/registry}
		trust=(--cacert "$certificate" --connect-to "$name:$port:${environment[PACKHOUSE_REGISTRY]}")
		url=https://${name:-localhost}:$port
	fi
}

# ask METHOD PATH [BODY]: sets `answer` and `next_page`; a refusal ends the program. No token among the arguments, which
# everybody on the machine may read.
ask() {
	local url status body=() trust token
	read_environment
	url=${environment[PACKHOUSE_URL]}
	settle_trust
	token=${as_token:-${environment[PACKHOUSE_ADMIN_TOKEN]}}
	[ -n "$token" ] ||
		die "this host has no administrator token: run this command on the host with the registry's database"
	[ -z "${3-}" ] || body=(--data-binary @-)
	[[ ${3-} != @?* ]] || body=(--data-binary "$3") # @FILE
	answer=$(curl -gsS -m 60 --path-as-is "${trust[@]}" -X "$1" -H @/dev/fd/3 "${body[@]}" \
		-w '\n%header{link}\n%{http_code}' \
		"$url/api/v3/$2" 3<<<"Authorization: token $token" <<<"${3-}") ||
		die "the registry is not responding: run \`packhouse status\`"
	status=${answer##*$'\n'}
	answer=${answer%$'\n'*}
	next_page=$(sed -nE 's/.*<[^>]*\/api\/v3\/([^>]*)>; rel="next".*/\1/p' <<<"${answer##*$'\n'}")
	answer=${answer%$'\n'*}
	[[ $status = 2?? ]] || die "$(explain_refusal) ($status)"
}

explain_refusal() {
	jq -r 'if .errors then [.errors[] | "\(.field // .resource): \(.message // .code)"] | join("; ")
		else .message end | gsub("\n"; "\\n")' <<<"$answer" 2>/dev/null ||
		echo "the registry rejected the request"
}

# ask_all PATH: a list with all its pages
ask_all() {
	local list='' path=$1
	[[ $path = *\?* ]] && path+='&per_page=100' || path+='?per_page=100'
	while [ -n "$path" ]; do
		ask GET "$path"
		list+=$answer$'\n'
		path=$next_page
	done
	answer=$(jq -sc add <<<"$list")
}

# escaped TEXT: for a path
escaped() {
	jq -rn --arg text "$1" '$text | @uri'
}

# json_of NAME=VALUE…: an object of those that are not empty
json_of() {
	jq -nc '[$ARGS.positional[] | index("=") as $at | {(.[:$at]): .[$at + 1:]} | select(.[] != "")] | add // {}' \
		--args "$@"
}

# show_list HEADINGS FILTER: the answer as it is, or what FILTER makes of each element: a list of texts
show_list() {
	if [ -n "${flag[json]-}" ]; then
		printable <<<"$answer"
		return
	fi
	{
		tr ' ' '\t' <<<"$1"
		jq -r ".[] | $2 | map(. // \"\" | tostring) | @tsv" <<<"$answer"
	} | align
}

# align: columns that are separated by tabs, as wide as they have to be
align() {
	printable | awk -F '\t' '
		{
			for (i = 1; i <= NF; i++) {
				cell[NR, i] = $i
				if (length($i) > width[i])
					width[i] = length($i)
			}
			fields[NR] = NF
		}
		END {
			for (line = 1; line <= NR; line++) {
				text = ""
				for (i = 1; i <= fields[line]; i++)
					text = text sprintf("%-" (width[i] + 2) "s", cell[line, i])
				sub(/ +$/, "", text)
				print text
			}
		}'
}

# show_done TEXT…: what was done, or the answer for programs
show_done() {
	if [ -n "${flag[json]-}" ]; then
		echo "${answer:-null}"
	else
		echo "$*"
	fi | printable
}
