# shellcheck shell=bash
# Requests of an import: eight at a time over few connections, and slower when a registry wants that.
#
# Each side has a file of headers in $work: `there` is the registry that images come from, `api` tells about it, and
# `here` is this one.

longest_pause=21600 # seconds; Docker Hub counts pulls over six hours

# read_pause STATUS AFTER REMAINING RESET: sets `pause`, the seconds for which a refusal wants us to wait; fails if
# it is another refusal. AFTER is a number of seconds or a time, RESET a time.
read_pause() {
	pause=$2
	case $1 in
	429) ;;
	403 | 503) [ -n "$2" ] || [ "$3" = 0 ] || return 1 ;;
	*) return 1 ;;
	esac
	[ -n "$pause" ] || [ "$3" != 0 ] || pause=$4
	[[ $pause =~ ^[0-9]*$ ]] || pause=$(date -d "$pause" +%s 2>/dev/null)
	[[ $pause =~ ^[0-9]{1,12}$ ]] || pause=$((tries < 4 ? 60 << 2 * tries : 4500))
	((pause < 1000000000)) || pause=$((pause - $(date +%s)))
	pause=$((pause < 0 ? 0 : pause > longest_pause ? longest_pause : pause))
}

# outlast_window LIMIT: extends `pause` to the end of the rate limit's window, given as in `0;w=21600`
outlast_window() {
	local window=0
	[ "$kind" != hub ] || window=$longest_pause
	[[ ! $1 =~ w=([1-9][0-9]{0,8}) ]] || window=${BASH_REMATCH[1]}
	((window <= longest_pause)) || window=$longest_pause
	((waited + pause >= window)) || pause=$((window - waited))
}

# write_urls TO: URLs as curl reads them. Those of other registries have no quotes.
write_urls() {
	awk -v to="$1" 'NF && !/["\\[:cntrl:][:space:]]/ {
		count = split($0, word, "/")
		printf "url = \"%s\"\noutput = \"%s\"\n", $0, to ~ /\/$/ ? to word[count] : to
	}'
}

# ask_many SIDE TO [OPTION]…: each URL once
ask_many() {
	local side=$1 to=$2 format options=()
	shift 2
	format='%{http_code}|%{url}|%header{docker-content-digest}|%header{link}|'
	format+='%header{retry-after}|%header{x-retry-after}|%header{x-ratelimit-remaining}|%header{x-ratelimit-reset}|'
	format+='%header{ratelimit-remaining}|'
	[ "$side" != here ] || options=("${trust[@]}")
	write_urls "$to" | curl -sgLZ --parallel-max 8 --connect-timeout 30 --speed-time 120 "${options[@]}" \
		-H "@$work/$side" -w "$format%{errormsg}\n" -K - "$@" 2>/dev/null # its progress
}

# fetch SIDE TO [OPTION]… <URLS: bodies go to the file TO, or to a folder TO/, named like the ends of their URLs.
# Prints STATUS|URL|DIGEST|LINK|REASON for each. What may be better in a moment is asked for again, up to six times.
fetch() {
	local side=$1 to=$2 urls again status url digest link after until left reset reason pause longest tries=0
	local limit line refused waited=0 progress expired renewed=
	shift 2
	urls=$(cat)
	while [ -n "$urls" ]; do
		again='' refused='' longest=0 progress='' expired=''
		while IFS='|' read -r status url digest link after until left reset limit reason; do
			line="$status|$url|$digest|$link|$reason"
			if read_pause "$status" "${after:-$until}" "$left" "$reset"; then
				((tries < 5)) || [ "$status" != 429 ] || [ "$side" = here ] || outlast_window "$limit"
				((pause <= longest)) || longest=$pause
			elif [[ $status = 000 || $status = 408 || $status = 5?? ]]; then
				((longest > 1 << tries)) || longest=$((1 << tries))
			elif [ "$status $side$renewed" = '401 there' ]; then
				expired=yes # the bearer's time is over: once more with a new one
			else
				printf '%s\n' "$line"
				progress=yes
				continue
			fi
			again+=$url$'\n' refused+=$line$'\n'
		done < <(ask_many "$side" "$to" "$@" <<<"$urls")
		urls=$again
		if [ -z "$urls" ] || [[ $tries -ge 6 && -z $progress$expired ]]; then
			printf %s "$refused"
			break
		fi
		[[ $expired && $longest = 0 ]] || tries=$((tries + 1)) # renewing the bearer is not a try
		renewed=$expired
		[ -z "$progress" ] || tries=0 waited=0
		waited=$((waited + longest))
		pause_for "$longest" "$side"
		[ -z "$expired" ] || log_in "$(head -n 1 <<<"$urls")"
	done
}

# pause_for SECONDS [SIDE]
pause_for() {
	local who=$host
	[ "${2-}" != here ] || who="this registry"
	(($1 < 30)) || say "$who is limiting requests or unavailable: resuming at $(date -d "$1 seconds" +%H:%M)"
	sleep "$1"
}

# list_pages SIDE URL: the bodies of a list, which names its next page in a header or, at Docker Hub, in itself.
# Fails with `refusal`.
list_pages() {
	local side=$1 url=$2 origin status='' link reason
	origin=$(grep -oE '^https?://[^/]*' <<<"$url")
	while [ -n "$url" ]; do
		IFS='|' read -r status _ _ link reason < <(fetch "$side" "$work/page" <<<"$url" 8>&-)
		if [ "$status" != 200 ]; then
			refusal=$(jq -r '.message // .detail // .errors[0].message // empty' "$work/page" 2>/dev/null)
			refusal=${refusal//$'\n'/\\n}
			refusal="${refusal:-$reason} (${status:-no response})"
			return 1
		fi
		cat "$work/page"
		url=$(sed -nE 's/.*<([^>]*)>; *rel="?next"?.*/\1/p' <<<"$link")
		[ -n "$url" ] || url=$(jq -r 'objects | .next // empty' "$work/page")
		[[ $url != /* ]] || url=$origin$url
		[ -z "$url" ] || [[ $url = "$origin"/* ]] ||
			die "$origin returned a next-page link to another host: $url"
	done
}

# log_in URL: leaves headers for the repository of this URL. The registry says which kind it wants.
log_in() {
	local status answer realm='' service='' scope=''
	[ ! -e "$work/fixed" ] || return 0
	IFS='|' read -r status answer < <(curl -sg --retry 5 --connect-timeout 30 -m 60 -o /dev/null \
		-w '%{http_code}|%header{www-authenticate}' "$1")
	[[ $status != 000 && $status != 429 && $status != 5?? ]] || return 0 # that says nothing about the login
	case ${answer,,} in
	bearer*) ;;
	basic*)
		cp "$work/login" "$work/there"
		: >"$work/fixed"
		return
		;;
	*)
		: >"$work/there"
		return
		;;
	esac
	[[ ! $answer =~ realm=\"([^\"]*) ]] || realm=${BASH_REMATCH[1]}
	[[ ! $answer =~ service=\"([^\"]*) ]] || service=${BASH_REMATCH[1]}
	[[ $1 = "$there/" || ! $answer =~ scope=\"([^\"]*) ]] || scope=${BASH_REMATCH[1]}
	[[ $realm = https://* || $realm = http://* && $there = http://* ]] ||
		die "refusing to send the credentials for $host to $realm, which does not use HTTPS"
	answer=$(curl -sg --retry 5 --connect-timeout 30 -m 60 -H "@$work/login" -G \
		--data-urlencode "service=$service" ${scope:+--data-urlencode "scope=$scope"} "$realm" |
		jq -r '.token // .access_token // empty' 2>/dev/null)
	echo "Authorization: Bearer $answer" >"$work/bearer.$BASHPID"
	mv "$work/bearer.$BASHPID" "$work/there"
}
