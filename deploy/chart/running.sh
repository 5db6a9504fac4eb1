# running URL CLUSTER: tells the registry at URL which of its images pods run, so that no rule deletes them. The token
# of somebody with a role on the packages is in /etc/packhouse/running/token.
# shellcheck shell=sh
set -eu

account=/var/run/secrets/kubernetes.io/serviceaccount
more=

# ask TOKEN-FILE ARGUMENT...: no token among the arguments, which everybody on the node may read
ask() {
	file=$1
	shift
	curl -sS -m 60 -H @/dev/fd/3 "$@" 3<<-HEADER
		Authorization: Bearer $(cat "$file")
	HEADER
}

# Images of all pods, page by page, as people write them and as nodes name them. What continues the list stands before
# it; in the list, anybody may have written the same word.
: >/tmp/images
while :; do
	ask $account/token -f --cacert $account/ca.crt \
		"https://kubernetes.default.svc/api/v1/pods?limit=200&continue=$more" >/tmp/page
	grep -oE '"image(ID)?": *"[^"]*"' /tmp/page | cut -d '"' -f 4 >>/tmp/images || true
	more=$(head -c 4000 /tmp/page | tr -d '\n' | sed 's/"items": *\[.*//' |
		sed -n 's/.*"continue": *"\([^"]*\)".*/\1/p')
	[ -n "$more" ] || break
done

# A node that knows an image by several names says only one of them: so each package is told of all digests.
sed -nE "s|^(.*//)?${1#*://}/([^/:@]+)/([^:@]+).*|\2 \3|p" /tmp/images | sort -u >/tmp/ours
rm -f /tmp/digests.*
grep -oE 'sha(256|512):[0-9a-f]+' /tmp/images | sort -u | split -l 1000 - /tmp/digests.
for part in /tmp/digests.*; do
	[ -e "$part" ] || exit 0
	printf '{"digests": [%s]}' "$(sed 's/.*/"&"/' "$part" | paste -sd , -)" >"$part.json"
done

told=0 failed=0
while read -r owner name; do
	for part in /tmp/digests.*.json; do
		for kind in orgs users; do
			package=$kind/$owner/packages/container/$(echo "$name" | sed 's|/|%2F|g')
			status=$(ask /etc/packhouse/running/token -o /tmp/answer -w '%{http_code}' -X PUT \
				-H 'Content-Type: application/json' --data-binary "@$part" \
				"$1/api/v3/$package/holds/$2") || true
			[ "$status" = 404 ] || break
		done
		case $status in
		200) told=$((told + 1)) ;;
		# It is deleted, or public and the token has no role on it: that may stay so.
		403 | 404) echo "$owner/$name: not protected from retention rules: $(cat /tmp/answer)" >&2 ;;
		*) echo "$owner/$name: $status $(cat /tmp/answer)" >&2 && failed=1 ;;
		esac
	done
done </tmp/ours
echo "this cluster runs $(wc -l </tmp/ours) packages from $1"
[ "$told" -gt 0 ] || [ ! -s /tmp/ours ] || failed=1
exit $failed
