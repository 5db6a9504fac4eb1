# shellcheck shell=bash
# The import's HTTP client. It sends eight requests at a time over few connections, and backs off at rate limits.
#
# Each side has a file of request headers in $work: `there` is the source registry, `api` is the source's management
# API, and `here` is this registry.

longest_pause=21600 # seconds; Docker Hub counts pulls over six hours

# parse_retry_delay STATUS AFTER REMAINING RESET: sets `pause` to the seconds to wait, or fails if the response is not a
# rate limit. AFTER is a number of seconds or a time, and RESET is a time.
parse_retry_delay() {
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

# print_curl_config TO <URLS: skips URLs with characters that could break out of curl's quoting
print_curl_config() {
	awk -v to="$1" 'NF && !/["\\[:cntrl:][:space:]]/ {
		count = split($0, word, "/")
		printf "url = \"%s\"\noutput = \"%s\"\n", $0, to ~ /\/$/ ? to word[count] : to
	}'
}

# request_all SIDE TO [OPTION]… <URLS: requests each URL once, without retries
request_all() {
	local side=$1 to=$2 format options=()
	shift 2
	format='%{http_code}|%{url}|%header{docker-content-digest}|%header{link}|'
	format+='%header{retry-after}|%header{x-retry-after}|%header{x-ratelimit-remaining}|%header{x-ratelimit-reset}|'
	format+='%header{ratelimit-remaining}|'
	[ "$side" != here ] || options=("${trust[@]}")
	print_curl_config "$to" | curl -sgLZ --parallel-max 8 --connect-timeout 30 --speed-time 120 "${options[@]}" \
		-H "@$work/$side" -w "$format%{errormsg}\n" -K - "$@" 2>/dev/null # hides the progress meter
}

# fetch SIDE TO [OPTION]… <URLS: writes the bodies to the file TO, or to the directory TO/ under each URL's last
# segment. It prints STATUS|URL|DIGEST|LINK|REASON for each URL, and retries temporary failures up to six times.
fetch() {
	local side=$1 to=$2 urls again status url digest link after until left reset reason pause longest tries=0
	local limit line refused waited=0 progress expired error renewed=
	shift 2
	urls=$(cat)
	while [ -n "$urls" ]; do
		again='' refused='' longest=0 progress='' expired=''
		while IFS='|' read -r status url digest link after until left reset limit reason; do
			line="$status|$url|$digest|$link|$reason"
			if parse_retry_delay "$status" "${after:-$until}" "$left" "$reset"; then
				((tries < 5)) || [ "$status" != 429 ] || [ "$side" = here ] || outlast_window "$limit"
				((pause <= longest)) || longest=$pause
			elif [[ $status = 000 || $status = 408 || $status = 5?? ]]; then
				((longest > 1 << tries)) || longest=$((1 << tries))
			elif [ "$status $side$renewed" = '401 there' ]; then
				expired=yes # the bearer token has expired: retry once with a new one
			else
				printf '%s\n' "$line"
				progress=yes
				continue
			fi
			again+=$url$'\n' refused+=$line$'\n' error=${reason:-status $status}
		done < <(request_all "$side" "$to" "$@" <<<"$urls")
		urls=$again
		if [ -z "$urls" ] || [[ $tries -ge 6 && -z $progress$expired ]]; then
			printf %s "$refused"
			break
		fi
		[[ $expired && $longest = 0 ]] || tries=$((tries + 1)) # renewing the bearer is not a try
		renewed=$expired
		[ -z "$progress" ] || tries=0 waited=0
		waited=$((waited + longest))
		pause_for "$longest" "$side" "$error"
		[ -z "$expired" ] || log_in "$(head -n 1 <<<"$urls")"
	done
}

# pause_for SECONDS SIDE [ERROR]
pause_for() {
	local who=$host
	[ "$2" != here ] || who="this registry"
	(($1 < 30)) || say "$who is unavailable or is rate limiting:" \
		"resuming at $(date -d "$1 seconds" +%H:%M)${3:+; last error: $3}"
	sleep "$1"
}

# list_pages SIDE URL: prints all pages of a list, following the Link header or Docker Hub's `next` field. On failure,
# it sets `refusal`.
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
		url=
		[[ ! $link =~ .*\<([^>]*)\>\;\ *rel=\"?next ]] || url=${BASH_REMATCH[1]}
		[ -n "$url" ] || ! grep -qF '"next"' "$work/page" ||
			url=$(jq -r 'objects | .next // empty' "$work/page")
		[[ $url != /* ]] || url=$origin$url
		[ -z "$url" ] || [[ $url = "$origin"/* ]] ||
			die "$origin returned a next-page link to another host: $url"
	done
}

# log_in URL: answers the source's authentication challenge for this URL, and saves the resulting headers
log_in() {
	local status answer realm='' service='' scope=''
	[ ! -e "$work/fixed" ] || return 0
	IFS='|' read -r status answer < <(curl -sg --retry 5 --connect-timeout 30 -m 60 -o /dev/null \
		-w '%{http_code}|%header{www-authenticate}' "$1")
	[[ $status != 000 && $status != 429 && $status != 5?? ]] || return 0 # no challenge was received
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
	echo "$realm" >"$work/realm"
	answer=$(curl -sg --retry 5 --connect-timeout 30 -m 60 -H "@$work/login" -G \
		--data-urlencode "service=$service" ${scope:+--data-urlencode "scope=$scope"} "$realm" |
		jq -r '.token // .access_token // empty' 2>/dev/null)
	echo "Authorization: Bearer $answer" >"$work/bearer.$BASHPID"
	mv "$work/bearer.$BASHPID" "$work/there"
}
