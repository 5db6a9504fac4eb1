# shellcheck shell=bash
# A host of a second site is a joined host with the setting site.name. It runs gateways, but no
# keeper and no storage daemon. Unless database.standby_url is set, its built-in PostgreSQL is a streaming standby of
# the first host's.
#
# There is no replication slot, so a lost site cannot fill the first host's disk. wal_keep_size covers an outage.

is_site() {
	[ -n "${setting[site.name]-}" ]
}

runs_standby() {
	is_site && [ -z "${setting[database.standby_url]-}" ]
}

check_site() {
	is_site || return 0
	is_joined && ! runs_keeper && ((option[storage] == 0)) ||
		die "a host of a second site runs no keeper and no storage daemon. To add such a host, use" \
			"\`packhouse invite --site NAME\`"
	! runs_standby || [ -n "$(pg_socket_folder)" ] ||
		die "cannot run a standby: the path $dir is too long for PostgreSQL's Unix socket"
}

# allow_replication ROLE: on the first host. A server that an earlier version configured lacks the pg_hba.conf line.
allow_replication() {
	pg_configure_clients "$dir/data/postgres"
	as_superuser postgres <<-SQL >/dev/null || die "cannot allow the invited host to replicate the database"
		ALTER ROLE $1 REPLICATION;
		SELECT 'ALTER SYSTEM SET wal_keep_size = ''2GB''' WHERE current_setting('wal_keep_size') = '0' \\gexec
		SELECT pg_reload_conf();
	SQL
}

create_standby() {
	local new=$dir/data/postgres.new
	say "copying the database from the first site"
	rm -rf "$new"
	(use_database "${setting[database.url]}" && PGCONNECT_TIMEOUT=10 run_pg_program pg_basebackup --no-password \
		--checkpoint=fast --pgdata="$new" --dbname="$database_url") ||
		die "cannot copy the database. This host needs the PostgreSQL version of the first site, and an" \
			"invitation from \`packhouse invite --site\`"
	install_owned "$new/standby.signal" </dev/null
	durably mv "$new" "$dir/data/postgres" || die "cannot create $dir/data/postgres"
	settle_postgres
}

# pg_standby: prints the line for PostgreSQL's configuration.
pg_standby() {
	local url=${setting[database.url]-}
	! runs_standby || echo "primary_conninfo = '${url//\'/\'\'}&connect_timeout=10&application_name=$(host_name)'"
}

# primary_connections: the max_connections of the primary. A standby with fewer stops replaying.
primary_connections() {
	runs_standby && run_clean "$pg_bin/pg_controldata" "$dir/data/postgres" 2>/dev/null |
		sed -nE 's/^max_connections setting: +([0-9]+)$/\1/p'
}
