# shellcheck shell=bash
# Runs PostgreSQL's client programs against the registry's database, whether built-in or external.

database_url=

# export_url_password TEXT: decodes it as a part of a URL
export_url_password() {
	local text=${1//\\/%5C}
	printf -v PGPASSWORD %b "${text//%/\\x}"
	export PGPASSWORD
}

# use_database URL: sets `database_url`, and moves its password to PGPASSWORD to keep it off command lines
use_database() {
	local keyword="(^| )password *= *('(\\\\.|[^\\'])*'|(\\\\.|[^\\ ])+)"
	database_url=$1
	[ -n "$1" ] || die "database.url is not configured yet: start the registry with \`$up\`"
	if [[ $1 =~ ^(postgres(ql)?://[^:@/]*):([^@/]*)(@.*) ]]; then
		database_url=${BASH_REMATCH[1]}${BASH_REMATCH[4]}
		export_url_password "${BASH_REMATCH[3]}"
	fi
	if [[ $database_url =~ ^(postgres.*[?\&])password=([^\&]*)\&?(.*) ]]; then
		database_url=${BASH_REMATCH[1]}${BASH_REMATCH[3]}
		database_url=${database_url%[?&]}
		export_url_password "${BASH_REMATCH[2]}"
	elif [[ $database_url =~ $keyword ]]; then
		database_url=${database_url/"${BASH_REMATCH[0]}"/}
		PGPASSWORD=$(sed -E "s/^'(.*)'$/\1/"'; s/\\(.)/\1/g' <<<"${BASH_REMATCH[2]}")
		export PGPASSWORD
	fi
	[[ ! $database_url =~ password[[:blank:]]*= ]] ||
		die "database.url: a password= parameter would be visible to all users of this machine; use the" \
			"form postgresql://USER:PASSWORD@HOST/DATABASE"
}

# use_primary URL: the same, but of several servers it keeps only the latest primary
use_primary() {
	use_database "$1"
	[[ $database_url != *,* ]] || database_url=$(identity='' exec_backup_script server)
}

# run_pg_program PROGRAM [ARGUMENT…]: runs it as the service account, which could impersonate the server to a client
# that runs as root. Like the registry's programs, it reads no files from a home directory.
run_pg_program() {
	(cd "$dir" && HOME=/ exec "${as_owner[@]}" "$pg_bin/$1" "${@:2}")
}

# exec_backup_script ARGUMENT…: replaces this shell with chart/backup.sh, which connects as run_pg_program does. The
# script and its clients end even if their parent is killed.
exec_backup_script() {
	local daemons="${known[*]}"
	PATH=$pg_bin:$PATH BACKUP_DIR=. BACKUP_IDENTITY=$identity RECIPIENTS="${recipients[*]}" \
		RUN_AS="env -C $dir HOME=/ ${as_owner[*]} setpriv --pdeathsig KILL" DAEMONS=${daemons// /,} \
		PACKHOUSE_DATABASE_URL=$database_url PACKHOUSE_DATABASE_DIRECT_URL=${direct_url-} POOLED=${pooled-} \
		PACKHOUSE_CLUSTER_SECRETS_KEY_FILE=$dir/data/keys/secrets DUMP_THROUGH=${dump_through-} \
		PRIVATE_SERVER=$(has_external_database || echo yes) \
		exec setpriv --pdeathsig KILL sh "$root/deploy/chart/backup.sh" "$@"
}

# run_dump OPTION…: pg_dump on its own would change the session settings of a pooler's connections
run_dump() (
	if [ -n "${setting[database.direct_url]-}" ] || is_pooled; then
		run_metadb_as_owner dump --help &>/dev/null ||
			die "the registry's programs are too old to back up through a pooler safely: run \`$up\` first"
		dump_through="${as_owner[*]} env -iC $dir HOME=/ $dir/bin/packhouse-metadb dump"
		dump_through+=" --config=$dir/packhouse.conf -- $pg_bin/pg_dump"
	fi
	exec_backup_script write "$@"
)

# run_metadb_as_owner COMMAND [ARGUMENT…]
run_metadb_as_owner() {
	run_clean "$dir/bin/packhouse-metadb" "$1" "--config=$dir/packhouse.conf" "${@:2}"
}

# is_pooled: asks the program, because a Boolean has many spellings
is_pooled() {
	[ -n "${setting[database.pooled]-}" ] && [[ $(run_metadb_as_owner --dump) != *'database.pooled = off'* ]]
}

ask_for_direct_url() {
	[ -z "${setting[database.direct_url]-}" ] && runs_keeper && is_pooled || return 0
	say "database.pooled is on, so each backup occupies a connection of the pooler and is subject to its" \
		"timeouts; pass the URL of the server behind it to $up --set database.direct_url=-"
}

# run_query SQL: prints one row per line, with tab-separated columns. It leaves no setting in a pooled session.
run_query() {
	run_pg_program psql -XqAt1 -F $'\t' -v ON_ERROR_STOP=1 -c 'SET LOCAL client_min_messages = error' -c "$1" \
		"$database_url"
}

# query_registry SQL: a short run_query on the database that the processes use, which waits for no standby
query_registry() (
	export PGCONNECT_TIMEOUT=5
	as_owner+=(timeout --foreground 30) # a frozen server behind a pooler never enforces statement_timeout
	use_primary "$(read_setting database.url)" &&
		run_query "SET LOCAL statement_timeout = '20s'; SET LOCAL synchronous_commit = local; $1"
)
