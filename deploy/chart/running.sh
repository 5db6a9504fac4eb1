# running URL CLUSTER: reports the images that pods run to the registry at URL, so that no retention rule deletes them.
# /etc/packhouse/running/token holds the token of an account with a role on the packages.
# shellcheck shell=sh
set -eu

account=/var/run/secrets/kubernetes.io/serviceaccount
more=

# request TOKEN-FILE ARGUMENT...: keeps the token out of the arguments, which are visible on the node
request() {
	file=$1
	shift
	curl -sS -m 60 -H @/dev/fd/3 "$@" 3<<-HEADER
		Authorization: Bearer $(cat "$file")
	HEADER
}

# write_parts PREFIX: divides stdin into files of 1,000 lines, the limit of one request. The image has no split command.
write_parts() { awk -v prefix="$1" '{ print >(prefix int((NR - 1) / 1000)) }'; }

# Lists the images of all pods, page by page, both as specified and as resolved by the nodes. The `continue` token is
# read only from before the items, because an item could contain the same key.
: >/tmp/fields
while :; do
	request $account/token -f --cacert $account/ca.crt \
		"https://kubernetes.default.svc/api/v1/pods?limit=200&continue=$more" >/tmp/page
	grep -oE '"image(ID)?": *"[^"]*"' /tmp/page >>/tmp/fields || true
	more=$(head -c 4000 /tmp/page | tr -d '\n' | sed 's/"items": *\[.*//' |
		sed -n 's/.*"continue": *"\([^"]*\)".*/\1/p')
	[ -n "$more" ] || break
done
cut -d '"' -f 4 /tmp/fields >/tmp/images

# A node reports only one name of an image that has several, so each package is sent all digests.
sed -nE "s|^(.*//)?${1#*://}/([^/:@]+)/([^:@]+).*|\2 \3|p" /tmp/images | sort -u >/tmp/ours
rm -f /tmp/digests.*
# Only a container that has started has an imageID. The other images are held too, but pull policies do not spare them.
digest='sha(256|512):[0-9a-f]+'
grep '^"imageID"' /tmp/fields | grep -oE "$digest" | sort -u >/tmp/started
write_parts /tmp/digests.started. </tmp/started
grep -oE "$digest" /tmp/images | sort -u | sort - /tmp/started | uniq -u | write_parts /tmp/digests.pending.
for part in /tmp/digests.*; do
	[ -e "$part" ] || exit 0
	case $part in /tmp/digests.pending.*) option=', "started": false' ;; *) option= ;; esac
	printf '{"digests": [%s]%s}' "$(sed 's/.*/"&"/' "$part" | paste -sd , -)" "$option" >"$part.json"
done

reported=0 failed=0
while read -r owner name; do
	for part in /tmp/digests.*.json; do
		for kind in orgs users; do
			package=$kind/$owner/packages/container/$(echo "$name" | sed 's|/|%2F|g')
			status=$(request /etc/packhouse/running/token -o /tmp/answer -w '%{http_code}' -X PUT \
				-H 'Content-Type: application/json' --data-binary "@$part" \
				"$1/api/v3/$package/holds/$2") || true
			[ "$status" = 404 ] || break
		done
		case $status in
		200) reported=$((reported + 1)) ;;
		# The package is deleted, or is public and the token has no role on it. Neither is a failure.
		403 | 404) echo "$owner/$name: not protected from retention rules: $(cat /tmp/answer)" >&2 ;;
		*) echo "$owner/$name: $status $(cat /tmp/answer)" >&2 && failed=1 ;;
		esac
	done
done </tmp/ours
echo "this cluster runs $(wc -l </tmp/ours) packages from $1"
[ "$reported" -gt 0 ] || [ ! -s /tmp/ours ] || failed=1
exit $failed
