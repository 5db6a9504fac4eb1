# Uploads the newest dump in /backup to the bucket, and deletes the dumps there that are older than $DAYS days.
# The newest three remain. It runs in the registry's image, which has only BusyBox.
# shellcheck shell=sh
set -eu
cd "${1:-/backup}"
dump=$(printf '%s\n' packhouse-2*Z.dump packhouse-2*Z.dump.age | grep -vF '*' | sort | tail -n 1)

# Only a job that has uploaded before may continue with neither choice.
if [ -n "${NO_RECIPIENT-}" ] && ! packhouse-metadb bucket list | grep -q '^packhouse-2.*\.dump'; then
	echo "the dump was not uploaded: set backup.recipients, or backup.unencrypted" >&2
	exit 1
fi

# A dump is only useful if the bucket also has its layers. Status 1 reports lost layers, which waiting cannot fix.
record=--record
packhouse-metadb bucket wait || incomplete=$? record=
packhouse-metadb bucket put "$dump" "$dump" $record
[ -z "${incomplete-}" ] || exit "$incomplete"

oldest=packhouse-$(date -u -d "@$(($(date +%s) - DAYS * 86400 + 3600))" +%Y-%m-%dT%H%M%SZ).dump
names=$(packhouse-metadb bucket list)
echo "$names" | sort -r | awk -v oldest="$oldest" -v newest="$dump" \
	'$1 ~ /^packhouse-2[0-9-]*T[0-9]*Z\.dump(\.age)?$/ && ++n > 3 && $1 < oldest && $1 != newest { print $1 }' |
	xargs -r -n 1 packhouse-metadb bucket delete
