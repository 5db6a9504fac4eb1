# Dumps, verifies and restores the database at $PACKHOUSE_DATABASE_URL, for hosts, Compose and the chart.
#   backup dump [-]         creates a dump and deletes those older than $DAYS days, or writes one to standard output
#   backup list             lists the dumps in $BACKUP_DIR, by default /backup
#   backup export [DUMP]    writes a dump to standard output
#   backup verify [DUMP]    checks that a dump can be restored, and prints its name
#   backup restore [DUMP]   replaces the database; gateways and keepers must be stopped
#   backup key-ids          prints the IDs of the encryption keys on standard input
# DUMP defaults to the newest dump that is not empty. DEVELOPING.md describes the variables and the internal commands.
#
# New dumps are encrypted to the age keys in $RECIPIENTS. The plaintext is never written to a file.
# These options precede the command:
#   --identity          read the dump's private key from standard input instead of $BACKUP_IDENTITY
#   --without-key       restore a dump whose encryption key is lost
#   --original          resume heartbeats, and let `adopt` enable webhooks and push rules also in a new database
#   --copy              for a rehearsal: refuse the dumped database and a writable bucket
#   --no-carry-over     also undo the blocks, revocations and other removals of access since the dump
#   --dry-run           list those removals instead of restoring
# shellcheck shell=sh
set -eu
registry_password=${PGPASSWORD-} # use_url overwrites it
successor="to_jsonb(c) ->> 'superseded_by'" # of a former primary; older schemas lack the column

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

fail() {
	echo "backup: $*" >&2
	exit 1
}

# use_url URL: sets url. It keeps the password out of the arguments, which are visible on the node.
use_url() {
	url=$1
	who=${url#*://}
	who=${who%%@*}
	case $url in
	*://*:*@*)
		PGPASSWORD=$(decode "${who#*:}")
		export PGPASSWORD
		url="${url%%://*}://${who%%:*}@${url#*@}"
		;;
	*password*=*) fail "the database's URL must be postgresql://USER:PASSWORD@HOST/NAME for backups" ;;
	esac
	choose_server
}

# query SQL [OPTION...]
query() { printf %s "$1" | { shift && $run_as psql -XqAt -v ON_ERROR_STOP=1 "$@" "$url"; }; }

# choose_server: narrows a url with several servers to the latest primary, as metadb/pg/lineage.c does. The chart's
# backup container usually has no program of Packhouse.
choose_server() {
	servers=$(printf %s "$url" | sed -En 's|^postgres(ql)?://([^/?]*@)?([^/?@]*,[^/?@]*).*|\3|p')
	[ -n "$servers" ] || return 0
	before=${url%%"$servers"*} after=${url#*"$servers"}
	best=$(echo "$servers" | tr , '\n' | while read -r server; do
		url=$before$server$after position=$((${position-0} - 1))
		export PGCONNECT_TIMEOUT=5
		{ [ "$(query 'SELECT pg_is_in_recovery()')" = f ] && rank=$(query_registry "SELECT CASE
			WHEN $successor IS NULL THEN adoption * 2 + (adopted_system = server_system())::int
			ELSE -1 END || ' ' || server_timeline() FROM cluster c") &&
			echo "${rank:-0 0} $position $server"; } 2>/dev/null &
	done | sort -k1,1n -k2,2n -k3,3n | tail -n 1)
	[ -z "$best" ] || url=$before${best##* }$after
}

# query_as_registry SQL: with the role of the gateways, and through their pooler
query_as_registry() (
	PGPASSWORD=$registry_password
	use_url "$PACKHOUSE_DATABASE_URL"
	query "$1"
)

# connect: sets url and schema. The URL may lead to a pooler, so no session setting may outlast a transaction.
connect() {
	direct=${PACKHOUSE_DATABASE_DIRECT_URL-}
	use_url "${direct:-$PACKHOUSE_DATABASE_URL}"
	tries=0
	until $run_as pg_isready -q -d "$url"; do
		[ $((tries += 1)) -lt 120 ] || fail "PostgreSQL does not accept connections"
		sleep 1
	done
	schema=$(query 'SELECT current_schema()') || fail "cannot read the database; check its URL and password"
	[ -n "$schema" ] || fail "the database role has no schema; see postgresql.md in the manual"
	# The target of a restore can be empty, damaged or locked.
	later=$(query "SET LOCAL lock_timeout = 1000; SELECT $successor FROM cluster c" -1 -f - 2>/dev/null) || later=
	[ -z "$later" ] || fail "this server is a former primary, which $later has replaced, so nothing was changed;" \
		"see \"A former primary\" in the manual (high-availability.md)"
	identify='SELECT extract(epoch FROM pg_postmaster_start_time()), current_database(), current_schema()'
	[ -z "$direct" ] || [ "$(query "$identify")" = "$(query_as_registry "$identify")" ] ||
		fail "the direct and the pooled URL must lead to the same server, database and schema"
}

is_encrypted() { head -c 18 "$file" | grep -qax age-encryption.org; }
is_locked() { [ -z "$identity" ] && is_encrypted; }
decrypt() { echo "$identity" | age --decrypt --identity - "$file"; }

# run_pg_restore OPTION...: fails if the decryption ends early
run_pg_restore() {
	if is_encrypted; then decrypt 2>/dev/null | pg_restore "$@"; else pg_restore "$@" "$file"; fi
}

# open_dump DUMP: sets file, contents, and dump_schema. An old dump of a shared database can have several registries.
open_dump() {
	file=$1
	contents=$(run_pg_restore --list 2>/dev/null) || contents=
	dump_schema=$(printf %s "$contents" | sed -n 's/^[0-9; ]* TABLE DATA \(.*\) cluster_map .*/\1/p')
	dump_schema=$(printf %s "$dump_schema" | grep -xFe "$schema" || printf %s "$dump_schema" | head -n 1)
}

read_dump() { run_pg_restore --schema="$dump_schema" --file=- "$@"; }

# rows TABLE
rows() { read_dump --data-only --table="$1" | sed -n '/^COPY /,/^\\\.$/p' | sed '1d; $d'; }
count() { rows "$1" | wc -l; }
describe() {
	if is_locked; then
		echo "$file (encrypted)"
	elif [ -n "$contents" ]; then
		echo "$file (accounts: $(count account), packages: $(count package))"
	else
		echo "$file (damaged, or from a newer PostgreSQL)"
	fi
}

# A database that replaces a lost one has no tables or no storage map. A new one has only site-admin.
has_data() { [ "$(count cluster_map)" -gt 0 ] && { [ "$(count package)" -gt 0 ] || [ "$(count account)" -gt 1 ]; }; }

# query_registry SQL: prints nothing if the database has no tables
query_registry() { [ "$(query "SELECT to_regclass('cluster_map') IS NULL")" = t ] || query "$1"; }

# choose [DUMP]: opens it. An encrypted dump is never empty, because `dump` checks the database.
choose() {
	if [ -n "${1-}" ]; then
		[ -f "$1" ] || fail "there is no dump $1; \`backup list\` prints the names"
		open_dump "$1" && return
	fi
	for file in $(printf '%s\n' packhouse-*.dump packhouse-*.dump.age | sort -r); do
		if [ -f "$file" ] && open_dump "$file" && { is_encrypted || has_data; }; then return; fi
	done
	fail "there is no dump that contains data"
}

check_integrity() {
	if is_encrypted; then
		! is_locked || fail "$file is encrypted: pass its private key with --identity or in BACKUP_IDENTITY"
		command -v age >/dev/null || fail "age is missing: set the chart value backup.recipients"
		decrypt >/dev/null || fail "cannot decrypt $file: the identity is not its private key, or it is damaged"
	fi
	run_pg_restore --file=/dev/null || fail "$file is damaged, or from a newer PostgreSQL"
}

check_dump() {
	check_integrity
	has_data || fail "$file is a dump of an empty database; choose another one"
}

# xor_bytes HEX MASK: prints the bytes
xor_bytes() {
	# shellcheck disable=SC2059 # the format is the bytes
	printf "$(for byte in $(echo "$1" | sed 's/../& /g'); do printf '\\%03o' $((0x$byte ^ $2)); done)"
}

# An ID is an HMAC (proto/model/secret_cipher.c). openssl would expose the key as an argument, and images may lack it.
print_key_ids() {
	grep -owE '[0-9A-Fa-f]{64}' | while read -r key; do
		key=$key$(printf %064d 0)
		inner=$({ xor_bytes "$key" 0x36 && printf 'packhouse key id'; } | sha256sum)
		{ xor_bytes "$key" 0x5c && xor_bytes "${inner%% *}" 0; } | sha256sum | cut -c 1-16
	done
}

check_key() {
	needed=$(rows secret_state | cut -f 2) ids=${KEY_IDS-} key_file=${PACKHOUSE_CLUSTER_SECRETS_KEY_FILE-}
	[ ! -e "$key_file" ] || ids=$($run_as cat "$key_file" | print_key_ids | paste -sd ' ')
	echo "$ids" | grep -qF "$needed" ||
		fail "the dump needs the encryption key $needed, but ${KEY_PLACE:-$key_file} has ${ids:-no key}." \
			"Add the key there${KEY_IDS:+, and run \`docker compose run --rm setup\`} (see keys.md in the" \
			"manual). If it is lost, specify --without-key, and enter the stored secrets again"
}

# check_target: also sets copy, unless an option has set copy
check_target() {
	[ "$(query "SELECT has_schema_privilege(current_schema(), 'CREATE')")" = t ] ||
		fail "the database role does not own the schema $schema; set database.direct_url to the owner's URL"
	dependents=$(query "SELECT string_agg(DISTINCT o.type || ' ' || o.identity, ', ')
		FROM pg_depend, pg_identify_object(refclassid, refobjid, 0) r, pg_identify_object(classid, objid, 0) o
		WHERE deptype = 'n' AND r.schema = quote_ident(current_schema()) AND r.schema <> coalesce(o.schema,
			quote_ident((pg_identify_object_as_address(classid, objid, 0)).object_names[1]))
		AND (refclassid, refobjid) NOT IN (SELECT classid, objid FROM pg_depend WHERE deptype = 'e')")
	[ -z "$dependents" ] || fail "a restore would delete objects in other schemas that depend on the registry:" \
		"$dependents. Drop them first, and create them again afterward"
	origin=$(rows cluster | cut -f 2,4 | tr '\t' '|')
	cluster=$(query_registry 'SELECT uuid FROM cluster WHERE EXISTS (SELECT FROM package)') || cluster=
	[ -z "$cluster" ] || [ "$cluster" = "${origin%|*}" ] ||
		fail "cannot restore $file: it is a dump of another registry, and this database contains packages"
	[ -n "$without_key" ] || check_key
	origin="$origin|$(printf %s "$contents" | sed -n 's/^; *dbname: //p')|$dump_schema"
	target=$(query_registry 'SELECT uuid, server_system(), current_database(), current_schema() FROM cluster') || :
	if [ "$copy" = yes ]; then
		[ "$target" != "$origin" ] || fail "--copy: this is the database that was dumped, or a clone with its" \
			"name. If this installation is the copy, remove it now, and install it with a new database"
		[ -z "${WRITABLE_BUCKET-}" ] || fail "--copy: a copy must not write to the bucket; set bucket.read_only"
	fi
	copy=${copy:-${REHEARSAL-}}
	[ "$target" = "$origin" ] || [ -n "$copy" ] || copy=yes
}

# Gateways and keepers report every five to seven seconds. Only a new report proves that one is running: old reports and
# a pooler's sessions outlast it. Errors are ignored, because an empty or damaged database must be restorable.
check_unused() {
	since=$(query "SELECT now() + interval '1 second'")
	while [ "$(query "SELECT now() < timestamptz '$since' + interval '10 seconds'
		AND EXISTS (SELECT FROM secret_process WHERE seen_at > now() - interval '5 minutes')
		AND EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() AND usesysid IS NOT NULL
			AND (pid <> pg_backend_pid() OR '${POOLED:+y}' = 'y'))" 2>/dev/null)" = t ]; do
		sleep 1
		users=$(query "SELECT string_agg(DISTINCT concat_ws(' on ', name, to_jsonb(p) ->> 'host'), ', ')
			FROM secret_process p WHERE seen_at BETWEEN '$since' AND clock_timestamp()") || break
		[ -z "$users" ] || fail "the database was not changed, because gateways or keepers still use it:" \
			"$users. Stop them on all hosts. If they belong to another installation, give this one its" \
			"own database instead"
	done
}

# write_dump OPTION...: a dump that names the schema public would fail to create it in a plain pg_restore
write_dump() {
	only=$(query "SELECT '--schema=' || quote_ident(current_schema()) FROM pg_namespace
		WHERE nspname !~ '^(pg_.*|public|information_schema)$' LIMIT 1")
	if [ -n "${POOLED-}" ] && [ -z "$direct" ]; then
		command -v packhouse-metadb >/dev/null || fail "database.pooled is on, so a direct connection is" \
			"required: set database.direct_url to a URL that bypasses the pooler"
		DUMP_THROUGH='packhouse-metadb dump --database.pooled=on -- pg_dump'
	fi
	[ -n "${DUMP_THROUGH-}" ] || set -- "$@" "$url"
	encrypt=
	for key in ${RECIPIENTS-}; do encrypt="${encrypt:-age} --recipient=$key"; done
	${encrypt:=cat} </dev/null >/dev/null 2>&1 || fail "a recipient is not a valid public key (age1...):" \
		"check backup.recipients or the arguments for typing errors; no dump was created or deleted"
	# POSIX has no pipefail, so descriptor 4 reports a failure of pg_dump.
	{ failed=$({ { ${DUMP_THROUGH:-$run_as pg_dump} --format=custom --exclude-table-data=rights_change \
		${only:+"$only"} "$@" || echo yes >&4; } | $encrypt >&3; } 4>&1); } 3>&1
	[ -z "$failed" ] || fail "pg_dump failed; no dump was created or deleted"
}

dump_to_volume() {
	file=packhouse-$(date -u +%Y-%m-%dT%H%M%SZ).dump${RECIPIENTS:+.age}
	part=$file.$$.part
	find . -name '*.part*' -mmin +60 -exec rm -f {} + # left by a dump that was killed
	trap 'rm -f "$part"' EXIT
	[ "$(query_registry 'SELECT EXISTS (SELECT FROM cluster_map)
		AND (EXISTS (SELECT FROM package) OR (SELECT count(*) FROM account) > 1)')" = t ] ||
		fail "the database is empty; no dump was created or deleted"
	write_dump ${NO_RECIPIENT:+--exclude-table-data=signing_key} >"$part"
	sync "$part"
	mv "$part" "$file"
	sync .
	open_dump "$file"
	echo "created $(describe)"
	[ -z "${UPLOAD_JOB-}" ] ||
		echo "backup: this dump is not uploaded to the bucket; for that, create a job --from=$UPLOAD_JOB" >&2
	# Subtract an hour, because the dump of exactly DAYS days ago is slightly younger than that. Three dumps remain.
	newest=$(find . -name 'packhouse-2*Z.dump' -o -name 'packhouse-2*Z.dump.age') ||
		fail "cannot list the dumps, so none was deleted"
	newest=$(echo "$newest" | sort | tail -n 3)
	find . -name '*.dump*' -mmin "+$((DAYS * 1440 - 60))" | grep -vxF "$newest" |
		while IFS= read -r old; do rm -fv "$old"; done
}

dump() {
	connect
	# The disks must keep the dump's layers. The chart sets the deletion delay; Compose assumes a week of dumps.
	[ -n "${DAYS-}" ] || query "SELECT deletion_delay_report('dump', '8 days')" >/dev/null ||
		echo "backup: warning: cannot raise the deletion delay" >&2
	if [ "${1-}" = - ]; then write_dump; else dump_to_volume; fi
	query "SELECT 'A restore needs the encryption key ' || key_id || ', which the dump does not contain.'
		FROM secret_state WHERE key_id <> ''" >&2
	[ -n "${TO_BUCKET-}" ] || query "SELECT backup_record(false, '${RECIPIENTS:+y}' = 'y', now())" >/dev/null ||
		echo "backup: warning: cannot record the dump for the list of problems" >&2
	[ -z "${TO_BUCKET-}" ] ||
		query "SELECT backup_record_recipient('bucket', '${NO_RECIPIENT-}' = '')" >/dev/null ||
		echo "backup: warning: cannot record whether the dump has a recipient" >&2
	[ "$(query 'SELECT backup_needs_layers()' 2>/dev/null)" != t ] || echo "backup: warning: this dump is not a" \
		"complete backup: it lacks the layers, which are neither in a bucket nor on separate disks" >&2
}

# record_volumes TIME: a copy of all of Compose's volumes. Until an upgrade has migrated, the second function is absent.
record_volumes() {
	query "SELECT backup_record(false, false, :'time'); SELECT 'SELECT backup_record_layers(false)'
		WHERE to_regproc('backup_record_layers') IS NOT NULL \\gexec" -v time="$1" >/dev/null
}

# Begins a transaction, and locks all tables. A waiting lock request blocks all later ones, so each attempt is short and
# followed by a pause. Autovacuum yields after one second.
print_lock_sql() {
	cat <<-'SQL'
		BEGIN;
		SET LOCAL client_connection_check_interval = '1s'; -- stop waiting if the client is killed
		SET LOCAL statement_timeout = 0;
		DO $$
		DECLARE
			tables regclass[] := ARRAY(SELECT format('%I.%I', schemaname, tablename) FROM pg_tables
				WHERE schemaname = current_schema());
			holders text;
			reported text;
		BEGIN
			WHILE tables <> '{}' LOOP
				PERFORM set_config('lock_timeout', CASE WHEN EXISTS (SELECT FROM pg_locks
					WHERE mode = 'ShareUpdateExclusiveLock') THEN '1500ms' ELSE '200ms' END, true);
				BEGIN
					EXECUTE 'LOCK TABLE ' || array_to_string(tables, ', ');
					EXIT;
				EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
					PERFORM pg_sleep(1), pg_stat_clear_snapshot();
				END;
				SELECT string_agg(DISTINCT format('PostgreSQL process %s (%s)', pid,
					concat_ws(', ', usename, nullif(application_name, ''))), ', ') INTO holders
				FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE relation = ANY (tables)
				AND (xact_start > clock_timestamp() - interval '1 second') IS NOT TRUE;
				IF clock_timestamp() > now() + interval '10 minutes' THEN
					RAISE 'tables are still locked after ten minutes: %', holders;
				ELSIF holders <> coalesce(reported, '') THEN
					RAISE WARNING 'waiting for a transaction to finish: %', holders;
					reported := holders;
				END IF;
			END LOOP;
		END $$;
	SQL
}

# quote_schema NAME: as pg_dump writes it, escaped for sed
quote_schema() { query "SELECT quote_ident(:'name')" -v name="$1" | sed 's/[][\/.*^$&]/\\&/g'; }

# Moves the objects in a dump's SQL to the target's schema, which pg_restore cannot do. Rows pass unchanged, and the
# bodies of functions never name the schema.
rename_schema() {
	[ "$dump_schema" != "$schema" ] || exec cat
	old=$(quote_schema "$dump_schema") new=$(quote_schema "$schema")
	LC_ALL=C sed -e "s/\([ (:]\)$old\.\([a-z_\"]\)/\1$new.\2/g; s/val('$old\./val('$new./" \
		-e "s/^\(    SET search_path TO \).*\(, 'pg_temp'\)\$/\1$new\2/" \
		-e '/^COPY .* FROM stdin;$/{' -e :row -e n -e '/^\\\.$/!b row' -e '}'
}

# pg_restore 17 and later set a parameter that older servers reject.
adapt_settings() {
	if_known="SELECT set_config(name, '0', false) FROM pg_settings WHERE name = 'transaction_timeout';"
	LC_ALL=C sed "1,/^SET row_security/s/^SET transaction_timeout = 0;/$if_known/"
}

# print_compare_sql: prints the removals of access since the dump, and sets the variable `changes` of psql
print_compare_sql() {
	echo 'SAVEPOINT comparison; SET LOCAL client_min_messages = error;'
	echo 'SET LOCAL idle_in_transaction_session_timeout = 0; SET LOCAL statement_timeout = 0;'
	cat "$sql_dir/compare-access.sql"
	set --
	for table in team_member package_grant package_team package_actions package_codespace repository_grant \
		repository_team $(grep -oE 'dumped_[a-z_]+' "$sql_dir/compare-access.sql" | cut -c 8- | sort -u)
	do
		echo "CALL carry_table('$table', 'id');"
		set -- "$@" --table="$table"
	done
	read_dump --data-only "$@" | LC_ALL=C sed -n -e '/^COPY /,/^\\\.$/!d' -e \
		"s/^COPY .*\.\([a-z_]*\) (\(.*\)) FROM/CALL carry_table('\1', '\2');\nCOPY dumped_\1 (\2) FROM/; p"
	cat <<-'SQL'
		SELECT coalesce(changes::text, '') AS changes, report FROM carry_find(:'carries') \gset
		ROLLBACK TO comparison;
		\echo :report
	SQL
}

print_preview_sql() {
	echo "BEGIN; SET LOCAL lock_timeout = '10s';" && print_compare_sql && printf '%s\n' 'ROLLBACK;' '\quit'
}

# One transaction, which changes nothing without its final COMMIT. The role may be unable to create its schema again, so
# only the objects in it are dropped.
print_restore_sql() {
	print_lock_sql
	if [ "$carries" = yes ]; then print_compare_sql; else printf '%s\n' '\set changes'; fi
	cat <<-'SQL'
		SET client_min_messages = error; SET lock_timeout = '10min';
		SELECT format('DROP %s IF EXISTS %s CASCADE', o.type, string_agg(o.identity, ', '))
		FROM pg_depend d JOIN pg_namespace n ON n.oid = d.refobjid, pg_identify_object(d.classid, d.objid, 0) o
		WHERE d.refclassid = 'pg_namespace'::regclass AND d.deptype = 'n' AND n.nspname = current_schema()
		AND o.type IN ('table', 'view', 'sequence', 'function', 'procedure', 'aggregate', 'type')
		AND (d.classid, d.objid) NOT IN (SELECT classid, objid FROM pg_depend WHERE deptype = 'e')
		AND to_regproc('cluster_adopt') IS NOT NULL -- not another application's schema
		GROUP BY o.type ORDER BY o.type <> 'table' \gexec
		\o /dev/null
	SQL
	{ read_dump --no-owner --no-privileges --no-publications || # the error must also end a COPY
		printf '\n%s\n' '\.' "DO \$\$ BEGIN RAISE 'the dump cannot be read'; END \$\$;"; } |
		adapt_settings | rename_schema
	cat <<-'SQL'
		SET search_path = :"schema";
		-- A dump of release 0.4.0 or older cannot detect by itself that it was restored on the same server.
		UPDATE cluster SET behind = true;
		-- A dump without a recipient has no signing key, and a keeper without the encryption key creates none.
		-- A row without a seed makes the gateways sign with temporary keys instead of waiting.
		SELECT $$SELECT signing_key_insert('', sha256(uuid_send(gen_random_uuid())), now(), now() + '1 day')
			WHERE NOT EXISTS (SELECT FROM signing_key)$$
		WHERE to_regproc('signing_key_insert') IS NOT NULL \gexec
		-- The original's daemons may still be running. `adopt` waits until each has replaced this address.
		UPDATE node SET control = '127.0.0.1:1', bulk = '127.0.0.1:1';
		-- In a move between deployment forms, the new daemons take the places of the old ones.
		UPDATE node SET name = (:'daemons'::text[])[n.place], host = ''
		FROM (SELECT id, row_number() OVER (ORDER BY leaves, id) place FROM node WHERE retired_at IS NULL) n
		WHERE :'all_daemons' AND n.id = node.id AND n.place <= cardinality(:'daemons'::text[])
		AND NOT EXISTS (SELECT FROM node WHERE name = ANY (:'daemons') AND retired_at IS NULL);
		-- An empty disk replaces a lost one without the wait of keeper.replace_after.
		UPDATE node SET seen_at = 'epoch' WHERE name = ANY (:'daemons');
		SELECT set_config('packhouse.carried', :'changes', true),
			set_config('packhouse.original', CASE WHEN :'copy' THEN 'off' ELSE 'on' END, true);
	SQL
	cat "$sql_dir/finish-restore.sql"
	cat <<-'SQL'
		SELECT role_serve(:'serving_role') WHERE :'serving_role' <> user;
		\o
		SELECT format(CASE WHEN daemons IS NULL THEN '%s in this copy (IDs: %s). If the original registry no '
			'longer runs, run `packhouse problem fix disabled_by_restore`'
			ELSE '%s until the adoption (IDs: %s)' END,
			CASE kind WHEN 'hook' THEN 'webhooks are disabled' ELSE 'push rules are inactive' END,
			string_agg(id::text, ', ' ORDER BY id))
		FROM restore_disabled GROUP BY kind, daemons ORDER BY kind;
		RESET ALL; -- a pooler would pass the dump's settings on to its other clients
		COMMIT;
		\quit
	SQL
}

# try_script FUNCTION: runs the SQL that it prints, and fails if that ends before its \quit. psql is a direct child, so
# that $RUN_AS can make it end with this script.
try_script() {
	{ "$1" | cat && printf '\n%s\n' '\.' '\.'; } | $run_as psql -XqAt -v ON_ERROR_STOP=1 -v schema="$schema" \
		-v copy="${copy:-no}" -v daemons="{${DAEMONS-}}" -v all_daemons="${ALL_DAEMONS:-no}" \
		-v serving_role="${serving_role-}" -v carries="$carries" "$url" >&2
}

run_script() { try_script "$1" || fail "the dump was not restored"; }

load() {
	[ -n "${PRIVATE_SERVER-}" ] || check_unused
	serving_role=$(query_as_registry 'SELECT user')
	# A separate transaction, so that --no-carry-over also replaces a database that cannot be compared.
	[ "$carries" = yes ] || try_script print_preview_sql ||
		echo "Warning: access that was removed after the backup becomes valid again, and cannot be listed." >&2
	run_script print_restore_sql
	# A pooler's connections have prepared statements for the dropped types. The query ends its own connection last.
	[ -z "${POOLED-}" ] || query_as_registry 'SELECT pg_terminate_backend(pid) FROM pg_stat_activity
		WHERE (usename, datname) = (user, current_database()) ORDER BY pid = pg_backend_pid()' \
		>/dev/null 2>&1 || true
}

# A dump is recorded after it is written, so it lacks its own record. Older schemas lack the function.
record_dump() {
	query "SELECT backup_record(false, '$(! is_encrypted || echo y)' = 'y', least(:'time', now()))" \
		-v time="$(printf %s "$contents" | sed -n 's/^; Archive created at //p')" >/dev/null 2>&1 || true
}

# Only after the operator's own --original: a host also passes it to `load` in a copy with the same directory.
# Older schemas have no heartbeats. After any other error, the problem disabled_by_restore lists them.
resume_heartbeats() {
	[ "$copy" != no ] || query "UPDATE hook SET database_identity = database_identity()
		WHERE service = 'heartbeat'" 2>/dev/null || true
}

print_trial_sql() { print_lock_sql && printf '%s\n' 'ROLLBACK;' '\quit'; }

sql_dir=${SQL_DIR:-$(cd "$(dirname "$0")" && pwd)/sql}
cd "${BACKUP_DIR:-/backup}"
identity=${BACKUP_IDENTITY-} run_as=${RUN_AS-} schema='' copy='' without_key='' carries=yes dry_run=''
unset BACKUP_IDENTITY
while action=${1-} && shift $(($# > 0)); do
	case $action in
	--identity) identity=$(cat) ;;
	--without-key) without_key=yes ;;
	--no-carry-over) carries=no ;;
	--dry-run) dry_run=yes ;;
	--copy) copy=yes${copy#yes} ;;
	--original) copy=${copy%no}no ;;
	*) break ;;
	esac
done
[ "$copy" != yesno ] || fail "give either --copy or --original"
# `&&` would turn off `set -e` in the functions.
case $action in
dump) dump "$@" ;;
list) for file in *.dump *.dump.age; do [ ! -f "$file" ] || { open_dump "$file"; describe; }; done ;;
export) choose "$@"; is_locked || check_dump; cat "$file" ;;
verify) connect; choose "$@"; check_dump; check_target; echo "the dump is complete" >&2; echo "$file" ;;
restore) connect; choose "$@"; check_dump; check_target
	[ -z "$dry_run" ] || { run_script print_preview_sql; exit; }
	load; record_dump; resume_heartbeats; echo "restored $(describe)" ;;
server) use_url "$PACKHOUSE_DATABASE_URL"; echo "$url" ;;
record) connect; record_volumes "$1" ;;
key-ids) print_key_ids ;;
write) connect; write_dump "$@" ;;
read) choose "$1"; shift; read_dump "$@" ;;
check) choose "$1"; check_integrity ;;
preview) connect; choose "$1"; run_script print_preview_sql ;;
prepare) connect; choose "$1"; check_target; run_script print_trial_sql ;;
load) connect; choose "$1"; load ;;
*) fail "usage: backup [OPTION]... dump | list | export [DUMP] | verify [DUMP] | restore [DUMP] | key-ids" ;;
esac
