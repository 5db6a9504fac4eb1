# Starts PostgreSQL in the pod of the chart; $PASSWORD is that of the role packhouse, the arguments are for PostgreSQL.
# If $REPLICATION is set, standbys can connect with that role.
# shellcheck shell=sh
set -eu

major=$(postgres -V | sed 's/[^0-9]*\([0-9]*\).*/\1/')
folder=/data/postgresql-$major

# Never begins an empty database beside a full one.
for other in /data/postgresql-*; do
	if [ -d "$other" ] && [ "$other" != "$folder" ]; then
		echo "the volume has a database of PostgreSQL ${other##*-}, and this image is PostgreSQL $major:" \
			"take an image of ${other##*-} again (database.embedded.image), or dump and restore" >&2
		exit 1
	fi
done

# With the default, huge_pages=try, PostgreSQL gets SIGBUS on a node that has huge pages but grants the container none.
# initdb accepts settings from version 16.
initdb_setting=
[ "$major" -lt 16 ] || initdb_setting=--set=huge_pages=off

# In single-user mode a statement is a line, and PostgreSQL listens nowhere.
run() {
	postgres --single -c exit_on_error=on -c huge_pages=off -D "$@" >/dev/null
}

# add_rule DATA RULE: adds a line to pg_hba.conf, atomically and durably
add_rule() {
	! grep -qxF "$2" "$1/pg_hba.conf" || return 0
	echo "$2" | cat "$1/pg_hba.conf" - >"$1/pg_hba.new"
	sync "$1/pg_hba.new"
	mv "$1/pg_hba.new" "$1/pg_hba.conf"
	sync "$1"
}

if [ ! -d "$folder" ]; then
	rm -rf /data/new # of a start that was interrupted
	initdb -D /data/new -U postgres --data-checksums --encoding=UTF8 --locale=C.UTF-8 --auth-local=reject \
		--auth-host=scram-sha-256 ${initdb_setting:+"$initdb_setting"}
	add_rule /data/new 'host all all all scram-sha-256'
	printf '%s\n' 'CREATE ROLE packhouse LOGIN' 'CREATE DATABASE packhouse OWNER packhouse' | run /data/new postgres
	mv /data/new "$folder"
	sync /data
fi
chmod 0700 "$folder" # Kubernetes gives the group rights, which PostgreSQL refuses
# After a kill it names process 1, which is this shell now. The volume belongs to this pod alone.
rm -f "$folder/postmaster.pid"

attribute=NOREPLICATION
if [ -n "${REPLICATION-}" ]; then
	attribute=REPLICATION
	add_rule "$folder" 'host replication packhouse all scram-sha-256'
fi

# Each time, so that another password needs only another Secret and a restart. Without the arguments, the checkpoint
# of this run would remove WAL that a standby needs.
printf "ALTER ROLE packhouse $attribute PASSWORD '%s'\n" "$(printf %s "$PASSWORD" | sed "s/'/''/g")" |
	run "$folder" "$@" postgres

# Docker Compose leaves this file when it restores the volume.
if [ -e /data/restored.sql ]; then
	run "$folder" -j "$@" packhouse </data/restored.sql
	rm /data/restored.sql
	sync /data
fi

exec postgres -D "$folder" --listen_addresses='*' --unix_socket_directories='' --wal_compression=lz4 \
	--idle_in_transaction_session_timeout=60s --jit=off --huge_pages=off "$@"
