# Runs a streaming standby of the server $PGHOST, and never promotes it. The arguments are for PostgreSQL.
#
# The standby uses no replication slot, so it cannot make the primary retain WAL. If it stops following a reachable
# primary, this script clones the primary again, while the old copy keeps serving. Its queries need no privileges.
#
#   /data/postgresql-MAJOR  the copy in use
#   /data/registry          the result of `identify` for that copy, saved for when PostgreSQL cannot start
#   /data/new               an incomplete clone
#   /data/complete          a complete clone, which replaces the copy in use
# shellcheck shell=sh
set -eu

folder=/data/postgresql-$(postgres -V | sed 's/[^0-9]*\([0-9]*\).*/\1/')
export PGPASSFILE=/tmp/pgpass PGCONNECT_TIMEOUT=10 PGAPPNAME=standby
umask 077
server='' copier=''
trap 'set +e; [ -z "$copier" ] || kill "$copier"; [ -z "$server" ] || kill -INT "$server"; wait; exit' INT TERM

# Kubernetes updates the mounted Secret, so a new password needs no restart.
read_password() {
	printf '*:*:*:*:%s\n' "$(sed 's/[\\:]/\\&/g' /etc/packhouse-secret/password)" >$PGPASSFILE.new
	mv $PGPASSFILE.new $PGPASSFILE
}

own_port() { sed -n 4p "$folder/postmaster.pid"; }
ask_primary() { timeout 20 psql -XwAtc "$@" 2>/dev/null; }
# Without a port, psql would use $PGPORT, which is the primary's.
ask_standby() { port=$(own_port) && [ -n "$port" ] && ask_primary "$1" -h localhost -p "$port"; }

# identify ask_primary|ask_standby: prints the registry's ID, or "empty" if it has neither packages nor users
identify() {
	case $("$1" "SELECT to_regclass('package') IS NOT NULL") in
	t) "$1" "SELECT CASE WHEN EXISTS (SELECT FROM package) OR EXISTS (SELECT FROM account OFFSET 1)
		THEN uuid::text ELSE 'empty' END FROM cluster" ;;
	f) echo empty ;;
	*) return 1 ;;
	esac
}

saved_identity() { cat /data/registry 2>/dev/null; }
save_identity() {
	[ "$1" = "$(saved_identity)" ] ||
		{ echo "$1" >/data/registry.new && sync /data/registry.new && mv /data/registry.new /data/registry &&
			sync /data; }
}

has_copy() { ls -d /data/postgresql-* >/dev/null 2>&1; }

refuse() {
	echo "not cloning the primary: $*" >&2
	return 1
}

# Sets $primary to the primary's identity. If the primary has lost its volume, the standby has the newest data.
may_clone() {
	if ! primary=$(identify ask_primary); then
		refuse "it is unreachable"
	elif ! has_copy || [ "$(saved_identity)" = empty ]; then
		return 0
	elif [ "$primary" != "$(saved_identity)" ]; then
		refuse "its registry ($primary) is not the standby's ($(saved_identity || echo unknown))." \
			"Restore the primary, or replace the standby's volume to discard its data"
	elif [ "$(ask_primary 'SELECT adopted()')" != t ]; then
		refuse "it may have older data than the standby. Confirm it with \`packhouse-metadb adopt\`"
	fi
}

# A clone that fills the volume could stop the running server. The margin is for the WAL.
has_room() {
	needed=$(ask_primary 'SELECT (sum(pg_database_size(oid)) / 1048576)::bigint + 64 FROM pg_database') || return 1
	available=$(df -Pm /data | awk 'END { print $4 }')
	[ "$available" -ge "$needed" ] ||
		refuse "a copy needs $needed MiB, and the volume has $available MiB free. Raise database.embedded.size"
}

# Creates /data/complete. It checks the primary again at the end, because another one may have responded meanwhile.
clone() {
	{ read_password && may_clone && has_room; } || return 1
	echo "cloning the primary" >&2
	pg_basebackup --pgdata=/data/new --checkpoint=fast --no-password --no-manifest \
		--dbname='keepalives_idle=30 keepalives_interval=10 keepalives_count=3' &
	copier=$!
	wait $copier && may_clone && save_identity "$primary" && mv /data/new /data/complete
	copier=
	rm -rf /data/new
	[ -d /data/complete ]
}

# False only if the primary responds, and the standby has neither reached its position nor advanced since the last call.
is_following() {
	written=$(ask_primary 'SELECT pg_current_wal_flush_lsn()') || return 0
	before=$replayed
	if replayed=$(ask_standby 'SELECT pg_last_wal_replay_lsn()'); then
		[ "$replayed" = "$written" ] || [ "$replayed" != "$before" ]
	else
		pg_isready -q -h localhost -p "$(own_port)"
		[ $? = 1 ] # it is still recovering
	fi
}

# Runs PostgreSQL until a new clone is complete.
serve() {
	chmod 0700 "$folder"
	rm -f "$folder/postmaster.pid"
	touch "$folder/standby.signal"
	sync /data "$folder"
	read_password
	postgres -D "$folder" --listen_addresses='*' --unix_socket_directories='' --jit=off --huge_pages=off \
		--primary_conninfo="host=$PGHOST user=$PGUSER passfile=$PGPASSFILE application_name=$PGAPPNAME" "$@" &
	server=$! replayed='' stalled=0
	while sleep 5 && kill -0 $server 2>/dev/null; do
		read_password
		if own=$(identify ask_standby); then save_identity "$own" || true; fi
		if is_following; then
			stalled=0
		elif [ $((stalled += 1)) -ge 12 ]; then
			echo "the standby has not followed the primary for a minute" >&2
			stalled=0
			clone || continue
			kill -QUIT $server || true
			break
		fi
	done
	wait
	server=
	# PostgreSQL may be unable to use the old copy, for example after max_connections was lowered. The exit makes
	# its failure visible as a restart.
	[ -d /data/complete ] || { clone || true; exit 1; }
}

rm -rf /data/new
# Release 0.4.0 renamed a healthy copy before it exited.
[ ! -d /data/postgresql-discarded ] || [ -d /data/complete ] || mv /data/postgresql-discarded "$folder"
until [ -d "$folder" ] || [ -d /data/complete ] || clone; do sleep 2; done
while :; do
	if [ -d /data/complete ]; then
		sync /data
		rm -rf /data/postgresql-*
		mv /data/complete "$folder"
	fi
	serve "$@"
done
