# shellcheck shell=bash
# How other hosts reach the PostgreSQL of deploy/up: at the address of --hosts, over TLS, with a password each.
#
#   invited ──▶ a role that may log in until the invitation ends ──▶ accept(): a new password, for as long as it takes
#          └──▶ a row with what the host has to know: it is given away once
#
# These roles belong to packhouse_hosts, which owns nothing and reads and changes rows (database.serving_role). The rows
# and functions are in the database "postgres", and roles are in none, so no dump has them. DIR/data/keys/hosts notes
# the roles of hosts that have joined, for the day on which the database is lost.

host_role=packhouse_hosts

# serves_hosts: is there a PostgreSQL of ours, for others, too?
serves_hosts() {
	[ -n "${option[hosts]}" ] && runs_postgres && [ -z "${setting[database.url]-}" ]
}

# pg_listen: where PostgreSQL listens
pg_listen() {
	if serves_hosts; then echo "127.0.0.1,${option[hosts]}"; else echo 127.0.0.1; fi
}

# pg_is_deaf: has the address of --hosts come after it, as after a boot? Then it listens on loopback only.
pg_is_deaf() {
	serves_hosts && is_own_address "${option[hosts]}" &&
		(($(count_listeners "${ports[postgres]}") == 1))
}

# pg_tls: its settings for that. The certificate is known to each host, so nobody has to sign it.
pg_tls() {
	serves_hosts || return 0
	cat <<-TEXT
		ssl = on
		ssl_cert_file = '$dir/data/keys/postgres.crt'
		ssl_key_file = '$dir/data/keys/postgres.key'
	TEXT
}

# pg_hosts: who may log in from elsewhere, as pg_hba.conf has it
pg_hosts() {
	! serves_hosts || printf 'hostssl %s +'"$host_role"' all scram-sha-256\n' packhouse postgres
}

make_database_certificate() {
	local file=$dir/data/keys/postgres
	serves_hosts && ! "${as_owner[@]}" test -s "$file.crt" || return 0
	"${as_owner[@]}" mkdir -p -m 0700 "${file%/*}" || die "cannot create ${file%/*}"
	run_logged openssl openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 7300 \
		-subj "/CN=Packhouse database" -keyout "$file.key" -out "$file.new" || die_with_log openssl "failed"
	"${as_owner[@]}" mv "$file.new" "$file.crt" || die "cannot write $file.crt"
}

# as_superuser DATABASE: runs the statements of stdin; none of them is in a log or among arguments
as_superuser() {
	[ -n "$(pg_socket_folder)" ] ||
		die "the path $dir is too long for PostgreSQL's Unix socket, which is required to add hosts"
	(cd "$dir" && exec "${as_owner[@]}" env -i "${clean_environment[@]}" "$pg_bin/psql" -XqAt \
		-v ON_ERROR_STOP=1 -h "$(pg_socket_folder)" -p "${ports[postgres]}" -U postgres -d "$1" 9>&-)
}

# make_host_role: what all roles of hosts have in common
make_host_role() {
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
		BEGIN -- also those that it had before another invitation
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
				its_name); -- it says its password there
		END \$\$;
		COMMIT;
	SQL
}

# say_no_secrets: statements after which none is in PostgreSQL's log
say_no_secrets() {
	printf 'SET %s;\n' "log_statement = 'none'" "log_min_error_statement = 'panic'" \
		"log_min_duration_statement = -1"
}

# make_invited_role NAME PASSWORD UNTIL SECRETS: all of them without a quote
make_invited_role() {
	as_superuser postgres <<-SQL >/dev/null
		$(say_no_secrets)
		BEGIN;
		DELETE FROM packhouse.invitation i USING pg_roles r
		WHERE r.rolname = i.role AND r.rolvaliduntil < now();
		SELECT packhouse.make_role('$1');
		ALTER ROLE $1 PASSWORD '$2' VALID UNTIL '$3';
		INSERT INTO packhouse.invitation VALUES ('$1', '$4');
		COMMIT;
	SQL
}

# list_noted: roles of hosts, `ROLE invited|joined|out VERIFIER [HOST]` a line; out: it may log in no more. What
# PostgreSQL keeps to check a password tells nobody that password.
list_noted() {
	local verifier='SCRAM-SHA-256[$][A-Za-z0-9+/=:$]+'
	"${as_owner[@]}" cat "$dir/data/keys/hosts" 2>/dev/null |
		grep -xE "${host_role}_[a-z0-9_]+ (invited|joined|out) $verifier( [A-Za-z0-9._-]+)?"
}

# keep_host_roles: a database that was restored lacks the roles that are noted, or has them as they were, and gets them.
# Then it is noted which there are. No host that is out comes back by that.
keep_host_roles() {
	local roles
	serves_hosts || return 0
	roles=$(as_superuser postgres <<-SQL
		$(say_no_secrets)
		SET client_min_messages = error;
		SET packhouse.noted = '$(list_noted)';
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
	[ "$roles" = "$(list_noted)" ] || install_owned "$dir/data/keys/hosts" <<<"$roles"
}

# shut_out HOST: it cannot log in any more, and what it has open ends
shut_out() {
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
