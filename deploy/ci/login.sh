#!/bin/sh
# login.sh: exchanges a CI job's OIDC token for a registry token, and logs in with docker, podman or buildah.
# If the registry is read-only, the OIDC token itself becomes the password, with which the job can only pull.
# GitHub Actions runs it through action.yml. For GitLab CI, gitlab.yml contains a copy.
#
# PACKHOUSE            the registry's host name, such as registry.example.org
# PACKHOUSE_AUDIENCE   the audience to request from GitHub (default: the host name)
# PACKHOUSE_LIFE       the lifetime of the login in seconds (default: 3600)
set -eu

die() {
	echo "packhouse: $*" >&2
	exit 1
}

# json_string NAME: prints a string field of the JSON object on stdin
json_string() {
	tr -d '\n' | sed -nE "s/.*\"$1\" *: *\"(([^\"\\]|\\\\.)*)\".*/\1/p"
}

# mask_secret VALUE: makes GitHub Actions mask the value in the job's log
mask_secret() {
	[ -z "${GITHUB_ACTIONS-}" ] || echo "::add-mask::$1"
}

# request_github_token: prints the job's OIDC token. The credential goes through stdin to keep it out of `ps`.
request_github_token() {
	[ -n "${ACTIONS_ID_TOKEN_REQUEST_URL-}" ] ||
		die "the job has no OIDC token: in GitHub Actions, add 'permissions: {id-token: write}';" \
			"in GitLab CI, add 'extends: .packhouse'"
	printf 'Authorization: Bearer %s\n' "$ACTIONS_ID_TOKEN_REQUEST_TOKEN" |
		curl -sS --retry 5 --max-time 60 -G -H @- --data-urlencode "audience=$audience" \
			"$ACTIONS_ID_TOKEN_REQUEST_URL" | json_string value
}

# post URL FORM: prints the response with its headers. Falls back to wget, because the docker image has no curl.
# The retries end early, because the OIDC token may expire within five minutes.
post() {
	if command -v curl >/dev/null; then
		printf %s "$2" | curl -sSi --retry 5 --retry-max-time 30 --max-time 60 --data @- "$1"
	else
		timeout 60 wget -qS -O - --post-data "$2" "$1" 2>&1 # wget -T crashes BusyBox 1.35
	fi
}

exchange() {
	form="grant_type=urn:ietf:params:oauth:grant-type:token-exchange&expires_in=${PACKHOUSE_LIFE:-3600}"
	form="$form&subject_token_type=urn:ietf:params:oauth:token-type:jwt&subject_token=$signed"
	post "$url/api/v3/oidc/token" "$form"
}

log_in() {
	for tool in docker podman buildah; do
		command -v "$tool" >/dev/null || continue
		set -- login --username ci --password-stdin
		case $tool$url in
		docker* | *https://*) ;;
		*) set -- "$@" --tls-verify=false ;;
		esac
		printf %s "$token" | "$tool" "$@" "$host" && return
		# podman and buildah do not print the registry's reason.
		reason=$(post "$url/token" "grant_type=password&username=ci&password=$token" | json_string message)
		die "$tool could not log in${reason:+: $reason}"
	done
	die "cannot log in: docker, podman or buildah must be installed"
}

url=${PACKHOUSE:-}
url=${url%/}
case $url in *://*) ;; *) url=https://$url ;; esac
host=${url#*://}
case $host in '' | */*) die "invalid registry '${PACKHOUSE-}': expected a host like registry.example.org" ;; esac
audience=${PACKHOUSE_AUDIENCE:-$host}

signed=${PACKHOUSE_JWT-}
[ -n "$signed" ] || signed=$(request_github_token)
[ -n "$signed" ] || die "GitHub returned no OIDC token"
mask_secret "$signed"
response=$(exchange) || true
status=$(printf '%s\n' "$response" | sed -nE 's|^ *HTTP/[0-9.]+ ([0-9]+).*|\1|p' | sed -n '$p')
token=$(printf %s "$response" | json_string access_token)
if [ -n "$token" ]; then
	mask_secret "$token"
	[ -z "${GITHUB_OUTPUT-}" ] || echo "token=$token" >>"$GITHUB_OUTPUT"
elif [ "$status" = 503 ] || [ "$status" = 403 ]; then # an outage, read-only mode or a second site
	echo "${GITHUB_ACTIONS:+::warning::}packhouse: $url cannot create a token now (status $status)," \
		"so this job can only pull, and only until its OIDC token expires"
	token=$signed
elif [ -n "$status" ]; then
	die "$url rejected the job's token: $(printf %s "$response" | json_string message) (status $status)"
else
	die "$url did not respond${response:+: $response}"
fi
log_in
