# Runs a streaming standby of the server $PGHOST, and never promotes it. The arguments are for PostgreSQL.
# The standby uses no replication slot, so it cannot make the primary retain WAL. If it stops following a reachable
# primary, this script deletes its data and exits, and the restarted container clones the primary again.
# shellcheck shell=sh
set -eu

folder=/data/postgresql-$(postgres -V | sed 's/[^0-9]*\([0-9]*\).*/\1/')
export PGPASSFILE=/tmp/pgpass PGCONNECT_TIMEOUT=10 PGAPPNAME=standby
umask 077
child=
trap '[ -z "$child" ] || kill -INT "$child"; wait; exit' INT TERM

# Kubernetes updates the mounted Secret, so a new password needs no restart.
read_password() {
	printf '*:*:*:*:%s\n' "$(sed 's/[\\:]/\\&/g' /etc/packhouse-secret/password)" >$PGPASSFILE.new
	mv $PGPASSFILE.new $PGPASSFILE
}

ask_primary() {
	read_password
	timeout 20 psql -XwAtc "$1" 2>/dev/null
}

discard() {
	echo "$1; deleting the standby's data to clone the primary again" >&2
	mv "$folder" /data/postgresql-discarded
	exit 1
}

if [ ! -d "$folder" ]; then
	rm -rf /data/new /data/postgresql-*
	until read_password && pg_basebackup --pgdata=/data/new --checkpoint=fast --no-password --no-manifest; do
		sleep 2
	done
	mv /data/new "$folder"
fi
chmod 0700 "$folder"
rm -f "$folder/postmaster.pid"
touch "$folder/standby.signal"
read_password
postgres -D "$folder" --listen_addresses='*' --unix_socket_directories='' --jit=off \
	--primary_conninfo="host=$PGHOST user=$PGUSER passfile=$PGPASSFILE application_name=$PGAPPNAME" "$@" &
child=$!

before='' stalled=0
while sleep 5 && kill -0 $child 2>/dev/null; do
	if ! position=$(ask_primary "SELECT CASE replay_lsn WHEN sent_lsn THEN 'current' ELSE replay_lsn::text END
		FROM pg_stat_replication WHERE application_name = '$PGAPPNAME' AND replay_lsn IS NOT NULL"); then
		stalled=0
	elif [ "$position" = current ] || [ "${position:-$before}" != "$before" ]; then
		stalled=0 before=$position
	# A primary without packages may have lost its volume, and the standby then has the newest copy.
	elif [ $((stalled += 1)) -ge 12 ] && [ -n "$(ask_primary 'SELECT 1 FROM package LIMIT 1')" ]; then
		kill -QUIT $child
		wait
		discard "the standby has not followed the primary for a minute"
	fi
done
# For example, PostgreSQL does not start with a lower max_connections than the primary had when it was last followed.
[ -z "$(ask_primary 'SELECT 1 FROM package LIMIT 1')" ] || discard "PostgreSQL has exited"
exit 1
