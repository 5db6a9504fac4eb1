# shellcheck shell=bash
# Has the gateways copy the images in $work/group (TAG DIGEST), through a temporary pull rule of the owner.

rule_marker=packhouse-import # the rule's only pattern, by which the next import and rule_import_expired() find it
rule='' rule_home=''

# call_admin METHOD PATH [BODY]: sets `answer`, or fails with `refusal`. It waits out a rate limit or a restart.
call_admin() {
	local tries=60
	until answer=$(as_token='' api_request "$@" 2>&1 && echo "$answer"); do
		refusal="this registry: ${answer##*"$program: "}"
		[[ $answer =~ \((429|5..)\)$|not\ responding ]] && ((tries--)) || return 1
		sleep 2
	done
}

# delete_import_rules: also deletes the source's password
delete_import_rules() (
	as_token='' api_get_all admin/remotes
	[[ $answer = *"$rule_marker"* ]] || return 0
	jq -r --arg marker "$rule_marker" '.[] | select(.mode == "pull" and .interval == 0 and .packages == [$marker]) |
		"\(if .owner.type == "User" then "users" else "orgs" end)/\(.owner.login)/remotes/\(.id)"' \
		<<<"$answer" | while read -r path; do
			call_admin DELETE "$path" || say "cannot delete the pull rule $path: $refusal"
		done
)

# create_rule: sets `rule`. A dry run for an owner that does not exist uses the administrator's account.
create_rule() {
	local home=${homes[$owner]-user} ca=${CURL_CA_BUNDLE:-${SSL_CERT_FILE-}}
	[ "$rule_home" != "$home" ] || return 0
	[ -z "$rule_home" ] || delete_import_rules
	rule_home=
	[[ $origin = https://* && -r $ca ]] || ca=/dev/null
	call_admin POST "$home/remotes" "$(jq -nc --arg url "$origin" --arg marker "$rule_marker" --rawfile ca "$ca" \
		--rawfile login "$work/login" --rawfile realm "$work/realm" '
		{mode: "pull", url: $url, packages: [$marker], interval: 0, allow_private_network: true,
			ca_certificate: $ca} + ($realm | capture("^(?<token_url>https?://[^/?\n]*)") // {}) +
		($login | ltrimstr("Authorization: Basic ") | rtrimstr("\n") | @base64d |
			capture("^(?<username>[^:]*):(?<password>.*)") // {})')" || return 1
	rule=$(jq -r .id <<<"$answer") rule_home=$home
}

# start_batch IMAGES: fails with `refusal`
start_batch() {
	create_rule && call_admin PUT "admin/remotes/$rule/import" "$(jq -c --arg source "$name" \
		--arg package "${homes[$owner]+${package#*/}}" --arg publisher "${publishers[$owner]-}" \
		--arg in_place "${flag[in-place]-}" --arg dry "${flag[dry-run]+true}" '
			{images: ., $source, $package, $in_place, dry_run: ($dry != "")} +
			{publisher_id: ($publisher | tonumber? // "")} | del(.[] | select(. == ""))' <<<"$1")"
}

# run_batch IMAGES: sets `answer` to the rule's report, or fails with `refusal`. It replaces a rule that has expired.
run_batch() {
	local idle=0 state
	if ! start_batch "$1"; then
		[[ $refusal != *'in_place: '* ]] || die "--in-place ${flag[in-place]}: ${refusal#*in_place: }"
		[[ $rule_home && $refusal = *'(404)' ]] || return 1
		rule_home=
		start_batch "$1" || return 1
	fi
	while call_admin GET "admin/remotes/$rule/import"; do
		state=$(jq -r .state <<<"$answer")
		[ "$state" != 'done' ] || return 0
		[ "$state" != running ] || idle=0
		refusal="no gateway has copied it: check that the registry is not read-only and $owner is not suspended"
		((idle++ < 150)) || break
	done
	return 1
}

# copy_images IMAGES: sets `results` to one JSON object for each. It retries temporary failures up to six times, and
# waits up to six hours for a rate limit to end.
copy_images() {
	local images=$1 tries=0 waited=0 retry after progress finished pause
	results=
	while :; do
		run_batch "$images" ||
			answer=$(jq -c --arg message "$refusal" '{images: map(. + {$message})}' <<<"$images")
		{
			read -r retry after progress
			read -r finished
			read -r images
			cat >>"$work/blobs"
		} < <(jq -rc '[.images[] | select(.retry)] as $again |
			"\([$again[].retry] | min) \([$again[].retry_after] | max) \(.downloads > 0)",
			([.images[] | select(.retry | not) | tojson] | join("")), ($again | map({tag, digest})),
			(.blobs // {} | to_entries[] | "\(.key) \(.value)")' <<<"$answer")
		[ -z "${flag[in-place]-}" ] || count_layers
		[ "$progress" != true ] || tries=0 waited=0
		case "$retry $after" in # the gateway reports 60 if the source named no delay, and at most 3600
		'limited 60') ((waited < longest_pause)) && pause=$((tries < 4 ? 60 << 2 * tries : 4500)) ;;
		limited* | temporary*) ((tries < 6)) && pause=$((after > 0 ? after : 1 << tries)) ;;
		*) false ;;
		esac || break
		tries=$((tries + 1)) waited=$((waited + pause))
		results+=$finished
		pause_for "$pause" there "$(jq -r 'first(.images[] | select(.retry).message)' <<<"$answer")"
	done
	[ "$retry" = null ] || finished=$(jq -c '.images[]' <<<"$answer")
	results+=$finished
}

# copy_group: a new package gets its settings between its first images and their tags
copy_group() {
	local results images what tag digest reason
	images=$(jq -Rnc '[inputs | split(" ") | {tag: (.[0] | if . == "-" then null else . end), digest: .[1]}]' \
		"$work/group")
	if [[ $new && $visibility$source$project && -z ${flag[dry-run]-} ]]; then
		copy_images "$(jq -c 'map({digest})' <<<"$images")"
		if jq -se 'any(.copied)' <<<"$results" >/dev/null; then
			apply_package_settings
			new=
			copy_images "$images"
		else
			results=$(jq -sc --argjson images "$images" \
				'INDEX(.digest) as $failed | $images[] | $failed[.digest] + .' <<<"$results")
		fi
	else
		copy_images "$images"
	fi
	while IFS='|' read -r what tag digest reason; do
		case $what in
		copied)
			[ -z "${flag[dry-run]-}" ] || continue
			record_import "$tag" "$digest"
			record_result copied "$package:$tag"
			;;
		image) record_result failed "$package${tag:+:}${tag:-@$digest}" "$reason" ;;
		*) record_result failed "$package" "$reason" ;;
		esac
	done < <(jq -sr --arg host "$host" '(.[] | if .copied | not then "image|\(.tag // "")|\(.digest)|\(.message)"
			else (select(.tag) | "copied|\(.tag)|\(.digest)|"),
				(select(.message and .unlisted == 0) | "package|||\(.message)") end),
		(map(select(.unlisted > 0)) | unique_by(.digest) | map(.unlisted) | add // empty |
			"package|||\($host) did not list the referrers of \(.) images")' <<<"$results")
}
