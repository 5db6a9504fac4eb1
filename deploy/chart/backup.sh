# Dumps of the database at $PACKHOUSE_DATABASE_URL, in /backup.
#   backup dump             creates a dump, and deletes those that are older than $DAYS days
#   backup list             lists the dumps
#   backup export [DUMP]    writes a dump to standard output
#   backup verify [DUMP]    checks that a dump can be restored, and prints its name
#   backup restore [DUMP]   replaces the database; gateways and keepers must be stopped
# DUMP defaults to the newest dump that is not empty.
# shellcheck shell=sh
set -eu

# decode TEXT: as in URLs, a%40b is a@b
decode() {
	rest=$1
	while [ "$rest" != "${rest#*%}" ]; do
		printf %s "${rest%%\%*}"
		rest=${rest#*%}
		code=${rest%"${rest#??}"}
		rest=${rest#??}
		# shellcheck disable=SC2059 # the format is the character
		printf "\\$(printf %03o "0x$code")"
	done
	printf %s "$rest"
}

# Keeps the password out of the arguments, which are visible on the node.
url=$PACKHOUSE_DATABASE_URL
who=${url#*://}
who=${who%%@*}
case $url in
*://*:*@*)
	PGPASSWORD=$(decode "${who#*:}")
	export PGPASSWORD
	url="${url%%://*}://${who%%:*}@${url#*@}"
	;;
*password*=*)
	echo "the database's URL must be postgresql://USER:PASSWORD@HOST/NAME for backups" >&2
	exit 1
	;;
esac

fail() {
	echo "backup: $*" >&2
	exit 1
}

# rows DUMP TABLE
rows() { pg_restore --data-only --table="$2" --file=- "$1" | sed -n '/^COPY /,/^\\\.$/p' | sed '1d; $d'; }
count() { rows "$@" | wc -l; }
describe() {
	if pg_restore --list "$1" >/dev/null 2>&1; then
		echo "$1 (accounts: $(count "$1" account), packages: $(count "$1" package))"
	else
		echo "$1 (damaged, or from a newer PostgreSQL)"
	fi
}

# has_data DUMP: a database that replaces a lost one has no tables or no storage map. A new one has only site-admin.
has_data() {
	[ "$(count "$1" cluster_map)" -gt 0 ] || return 1
	[ "$(count "$1" package)" -gt 0 ] || [ "$(count "$1" account)" -gt 1 ]
}

# choose [DUMP]: sets file
choose() {
	file=${1-}
	if [ -z "$file" ]; then
		for file in $(printf '%s\n' packhouse-*.dump | sort -r) ''; do
			[ ! -f "$file" ] || ! has_data "$file" || break
		done
		[ -n "$file" ] || fail "there is no dump that contains data"
	fi
	[ -f "$file" ] || fail "there is no dump $file; \`backup list\` prints the names"
	pg_restore --file=/dev/null "$file" || fail "$file is damaged, or from a newer PostgreSQL"
	has_data "$file" || fail "$file is a dump of an empty database; choose another one"
}

dump() {
	file=packhouse-$(date -u +%Y-%m-%dT%H%M%SZ).dump
	part=$file.$$.part
	find . -name '*.part' -mmin +60 -exec rm -f {} + # left by a dump that was killed
	trap 'rm -f "$part"' EXIT
	pg_dump --format=custom --file="$part" --dbname="$url"
	has_data "$part" || fail "the database is empty; no dump was created or deleted"
	mv "$part" "$file"
	echo "created $(describe "$file")"
	# Subtract an hour, because the dump of exactly DAYS days ago is slightly younger than that.
	find . -name '*.dump' -mmin "+$((DAYS * 1440 - 60))" -exec rm -fv {} +
}

verify() {
	choose "$@"
	tries=0
	until pg_isready -q -d "$url"; do
		[ $((tries += 1)) -lt 120 ] || fail "PostgreSQL does not accept connections"
		sleep 1
	done
	[ "$(psql -XAtc "SELECT to_regclass('package') IS NOT NULL" "$url")" = t ] || return 0
	cluster=$(psql -XAtc 'SELECT uuid FROM cluster WHERE EXISTS (SELECT FROM package)' "$url")
	[ -z "$cluster" ] || rows "$file" cluster | grep -q "$cluster" ||
		fail "cannot restore $file: it is a dump of another registry, and this database contains packages"
}

# statements FILE: one transaction, which changes nothing without its final COMMIT. A waiting lock request blocks all
# other sessions, so it times out soon and the job is retried. It also ends if the client disconnects.
statements() {
	echo "SET client_connection_check_interval = '1s'; SET client_min_messages = error;"
	echo "BEGIN; SET LOCAL lock_timeout = '2s'; DROP SCHEMA public CASCADE; CREATE SCHEMA public;"
	pg_restore --no-owner --file=- "$1" ||
		printf '\n%s\n' '\.' "DO \$\$ BEGIN RAISE 'the dump cannot be read'; END \$\$;" # even inside a COPY
	echo "COMMIT;"
}

cd /backup
case ${1-} in
dump) dump ;;
list) for file in *.dump; do [ ! -f "$file" ] || describe "$file"; done ;;
export) choose "${2-}" && cat "$file" ;;
verify)
	verify "${2-}"
	echo "$file"
	;;
restore)
	verify "${2-}"
	statements "$file" | psql -Xq -v ON_ERROR_STOP=1 "$url" >/dev/null
	echo "restored $(describe "$file")"
	;;
*) fail "usage: backup dump | list | export [DUMP] | verify [DUMP] | restore [DUMP]" ;;
esac
