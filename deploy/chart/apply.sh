# apply ARGUMENT...: runs `packhouse apply` once the registry responds, and stores robots' tokens in Secrets.
# Each word of $TOKENS is NAMESPACE/SECRET/USERNAME. The document makes apply keep that token in /tmp/NAMESPACE_SECRET,
# and replace it if the file is empty or has another one. A job that is killed at any point can therefore be repeated.
# shellcheck shell=sh disable=SC2317 # for_each_secret calls the other functions
set -eu

account=/var/run/secrets/kubernetes.io/serviceaccount

# request ARGUMENT...: sends a request for the Secret, and returns 1 if a GET gets 404. No token is in the arguments.
request() {
	url=https://kubernetes.default.svc/api/v1/namespaces/$namespace/secrets/$secret
	status=$(curl -sS -m 30 --cacert "$account/ca.crt" -H @/dev/fd/3 -o /tmp/response -w '%{http_code}' "$@" \
		"$url$query" 3<<-HEADER
		Authorization: Bearer $(cat "$account/token")
	HEADER
	) || exit
	case $status$query in
	20*) ;;
	404) return 1 ;;
	*) echo "cannot access the Secret $namespace/$secret: $(cat /tmp/response)" >&2 && exit 1 ;;
	esac
}

encode() { printf %s "$1" | base64 -w 0; }

load() {
	query=
	if request; then sed -n 's/.*"token": *"\([^"]*\)".*/\1/p' /tmp/response | base64 -d; fi >"$file"
}

# Server-side apply creates a Secret by its name, so the job needs no permission for any other.
store() {
	[ -s "$file" ] || return 0
	query='?fieldManager=packhouse&force=true' token=$(cat "$file")
	config="{\"auths\": {\"$REGISTRY_HOST\": {\"auth\": \"$(encode "$username:$token")\"}}}"
	request -X PATCH -H 'Content-Type: application/apply-patch+yaml' --data-binary @- <<-JSON
		{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "$secret"},
		"type": "kubernetes.io/dockerconfigjson", "data": {".dockerconfigjson": "$(encode "$config")",
		"username": "$(encode "$username")", "token": "$(encode "$token")"}}
	JSON
	echo "the Secret $namespace/$secret has a token of $username"
}

for_each_secret() {
	for entry in $TOKENS; do
		namespace=${entry%%/*} username=${entry##*/} secret=${entry#*/}
		secret=${secret%/*}
		file=/tmp/${namespace}_$secret
		"$1"
	done
}

# The certificate is not issued for the Service. This request has no credentials.
curl -s -m 10 --insecure --retry 1000 --retry-delay 2 --retry-all-errors -o /dev/null "$REGISTRY_URL/v2/"
for_each_secret load
result=0
packhouse apply --yes "$@" || result=$?
for_each_secret store # also after an error, because apply may already have revoked the previous token
exit $result
