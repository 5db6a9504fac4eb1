# shellcheck shell=bash
# Gives other hosts access to the built-in PostgreSQL: at the address of --hosts, over TLS, with one password per host.
#
#   invite ──▶ a role that can log in until the invitation expires ──▶ accept(): a new password that never expires
#         └──▶ a row with the secrets that the host needs, which accept() returns once
#
# These roles are members of packhouse_hosts, which owns no objects and can only read and change rows
# (create_gateway_role). No dump contains any of this: the rows and functions are in the database "postgres", and
# roles are global. DIR/data/keys/hosts therefore records the roles, so that they can be recreated after a restore.

host_role=packhouse_hosts

# serves_hosts: succeeds if other hosts connect to this host's built-in PostgreSQL
serves_hosts() {
	[ -n "${option[hosts]}" ] && runs_postgres && [ -z "${setting[database.url]-}" ]
}

# pg_listen: prints listen_addresses
pg_listen() {
	if serves_hosts; then echo "127.0.0.1,${option[hosts]}"; else echo 127.0.0.1; fi
}

# pg_missed_address: succeeds if PostgreSQL listens only on loopback, because the address of --hosts appeared after
# PostgreSQL started. This can happen at boot.
pg_missed_address() {
	serves_hosts && is_own_address "${option[hosts]}" &&
		(($(count_listeners "${ports[postgres]}") == 1))
}

# pg_tls: prints the TLS settings. The certificate is self-signed, because every host pins it.
pg_tls() {
	serves_hosts || return 0
	cat <<-TEXT
		ssl = on
		ssl_cert_file = '$dir/data/keys/postgres.crt'
		ssl_key_file = '$dir/data/keys/postgres.key'
	TEXT
}

# pg_hosts: prints the pg_hba.conf lines for other hosts
pg_hosts() {
	! serves_hosts || printf 'hostssl %s +'"$host_role"' all scram-sha-256\n' packhouse postgres replication
}

make_database_certificate() {
	local file=$dir/data/keys/postgres
	serves_hosts && ! "${as_owner[@]}" test -s "$file.crt" || return 0
	make_private_directory "${file%/*}"
	run_logged openssl openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 7300 \
		-subj "/CN=Packhouse database" -keyout "$file.key" -out "$file.new" || die_with_log openssl "failed"
	"${as_owner[@]}" sync "$file".{key,new} && durably "${as_owner[@]}" mv "$file.new" "$file.crt" ||
		die "cannot write $file.crt"
}

# as_superuser DATABASE: runs the statements on stdin, which keeps them out of logs and command lines
as_superuser() {
	[ -n "$(pg_socket_folder)" ] ||
		die "cannot manage other hosts: the path $dir is too long for PostgreSQL's Unix socket"
	(cd "$dir" && exec "${as_owner[@]}" env -i "${clean_environment[@]}" "$pg_bin/psql" -XqAt \
		-v ON_ERROR_STOP=1 -h "$(pg_socket_folder)" -p "${ports[postgres]}" -U postgres -d "$1" 9>&-)
}

# create_host_role: creates the group role of all hosts, and the functions with which they join and leave
create_host_role() {
	serves_hosts || return 0
	as_superuser postgres <<-SQL >/dev/null || die "cannot create the PostgreSQL role for other hosts"
		SET client_min_messages = error;
		BEGIN;
		SELECT pg_advisory_xact_lock(1885430635, 90);
		DO \$\$ BEGIN
			IF to_regrole('$host_role') IS NULL THEN CREATE ROLE $host_role NOLOGIN; END IF;
		END \$\$;
		CREATE SCHEMA IF NOT EXISTS packhouse;
		GRANT USAGE ON SCHEMA packhouse TO $host_role;
		CREATE TABLE IF NOT EXISTS packhouse.invitation (role name PRIMARY KEY, secrets text NOT NULL);
		CREATE OR REPLACE FUNCTION packhouse.accept(password text, host text) RETURNS text LANGUAGE plpgsql
		SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS \$\$
		DECLARE
			told text;
		BEGIN
			DELETE FROM packhouse.invitation WHERE role = session_user RETURNING secrets INTO STRICT told;
			EXECUTE format('ALTER ROLE %I PASSWORD %L VALID UNTIL %L', session_user, password, 'infinity');
			EXECUTE format('COMMENT ON ROLE %I IS %L', session_user, host);
			RETURN told;
		END \$\$;
		CREATE OR REPLACE FUNCTION packhouse.leave() RETURNS void LANGUAGE plpgsql
		SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS \$\$
		DECLARE
			its_role name;
		BEGIN -- includes the host's roles from earlier invitations
			FOR its_role IN SELECT r.rolname FROM pg_roles r, pg_roles own
				WHERE own.rolname = session_user AND r.rolname LIKE '${host_role}\\_%'
				AND (r.oid = own.oid OR shobj_description(r.oid, 'pg_authid')
					= shobj_description(own.oid, 'pg_authid')) LOOP
				EXECUTE format('ALTER ROLE %I NOLOGIN', its_role);
			END LOOP;
		END \$\$;
		REVOKE ALL ON FUNCTION packhouse.accept(text, text), packhouse.leave() FROM PUBLIC;
		GRANT EXECUTE ON FUNCTION packhouse.accept(text, text), packhouse.leave() TO $host_role;
		CREATE OR REPLACE FUNCTION packhouse.make_role(its_name text) RETURNS void LANGUAGE plpgsql AS \$\$
		BEGIN
			EXECUTE format('CREATE ROLE %I LOGIN IN ROLE $host_role', its_name);
			EXECUTE format('ALTER ROLE %I IN DATABASE packhouse SET search_path = packhouse, public',
				its_name);
			EXECUTE format('ALTER ROLE %I IN DATABASE postgres SET log_min_duration_statement = -1',
				its_name); -- accept() has the password as an argument
		END \$\$;
		COMMIT;
	SQL
}

# print_disable_logging: prints statements that keep the following ones out of PostgreSQL's log
print_disable_logging() {
	printf 'SET %s;\n' "log_statement = 'none'" "log_min_error_statement = 'panic'" \
		"log_min_duration_statement = -1"
}

# create_invited_role NAME PASSWORD UNTIL SECRETS: no argument may contain a quote
create_invited_role() {
	as_superuser postgres <<-SQL >/dev/null
		$(print_disable_logging)
		BEGIN;
		DELETE FROM packhouse.invitation i USING pg_roles r
		WHERE r.rolname = i.role AND r.rolvaliduntil < now();
		SELECT packhouse.make_role('$1');
		ALTER ROLE $1 PASSWORD '$2' VALID UNTIL '$3';
		INSERT INTO packhouse.invitation VALUES ('$1', '$4');
		COMMIT;
	SQL
}

# list_saved_host_roles: prints `ROLE invited|joined|out VERIFIER [HOST]` for each role. A role that is out cannot log
# in. The SCRAM verifier does not reveal the password.
list_saved_host_roles() {
	local verifier='SCRAM-SHA-256[$][A-Za-z0-9+/=:$]+'
	"${as_owner[@]}" cat "$dir/data/keys/hosts" 2>/dev/null |
		grep -xE "${host_role}_[a-z0-9_]+ (invited|joined|out) $verifier( [A-Za-z0-9._-]+)?"
}

# sync_host_roles: applies the saved roles to the database, which may have been restored, and then saves the current
# ones. It never re-enables a host that is out.
sync_host_roles() {
	local roles
	serves_hosts || return 0
	roles=$(as_superuser postgres <<-SQL
		$(print_disable_logging)
		SET client_min_messages = error;
		SET packhouse.noted = '$(list_saved_host_roles)';
		DO \$\$
		DECLARE
			word text[];
		BEGIN
			FOR word IN SELECT string_to_array(line, ' ')
				FROM string_to_table(current_setting('packhouse.noted'), E'\n') line
				WHERE line <> '' AND line NOT LIKE '% invited %' LOOP
				IF to_regrole(word[1]) IS NULL THEN
					PERFORM packhouse.make_role(word[1]);
				END IF;
				PERFORM FROM pg_roles WHERE rolname = word[1] AND rolvaliduntil = 'infinity';
				IF NOT FOUND THEN
					EXECUTE format('ALTER ROLE %I PASSWORD %L VALID UNTIL %L', word[1], word[3],
						'infinity');
					EXECUTE format('COMMENT ON ROLE %I IS %L', word[1], word[4]);
					DELETE FROM packhouse.invitation WHERE role = word[1];
				END IF;
				IF word[2] = 'out' THEN
					EXECUTE format('ALTER ROLE %I NOLOGIN', word[1]);
				END IF;
			END LOOP;
		END \$\$;
		SELECT concat_ws(' ', rolname, CASE WHEN NOT rolcanlogin THEN 'out'
			WHEN rolvaliduntil = 'infinity' THEN 'joined' ELSE 'invited' END,
			rolpassword, substring(shobj_description(oid, 'pg_authid') FROM '^[A-Za-z0-9._-]+\$'))
		FROM pg_authid WHERE rolname LIKE '${host_role}\\_%' AND (NOT rolcanlogin OR rolvaliduntil > now())
		ORDER BY rolname;
	SQL
	) || die "cannot read the roles of other hosts from PostgreSQL"
	[ "$roles" = "$(list_saved_host_roles)" ] || install_owned "$dir/data/keys/hosts" <<<"$roles"
}

# revoke_database_access HOST: disables the host's roles and terminates its connections
revoke_database_access() {
	as_superuser postgres <<-SQL >/dev/null
		DO \$\$
		DECLARE
			r record;
		BEGIN
			FOR r IN SELECT rolname FROM pg_roles WHERE rolname LIKE '${host_role}\\_%'
				AND shobj_description(oid, 'pg_authid') = '$1' LOOP
				EXECUTE format('ALTER ROLE %I NOLOGIN', r.rolname);
				PERFORM pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = r.rolname;
			END LOOP;
		END \$\$;
	SQL
}
