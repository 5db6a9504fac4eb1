# shellcheck shell=bash
# The registry's database for PostgreSQL's own programs: the one of deploy/up, or an operator's.

database_url=

# use_database URL: sets database_url, without the password. Everybody on the machine may read arguments.
use_database() {
	local who password
	database_url=$1
	case $database_url in
	'') die "database.url is not configured yet: start the registry with \`$up\`" ;;
	postgres*://*:*@*)
		who=${database_url#*://}
		password=${who%%@*}
		password=${password#*:}
		printf -v PGPASSWORD %b "${password//%/\\x}"
		export PGPASSWORD
		database_url=${database_url%%://*}://${who%%:*}@${database_url#*@}
		;;
	esac
	[[ ! $database_url =~ password[[:blank:]]*= ]] ||
		die "database.url: a password in this form would be visible to all users of this machine; use the" \
			"form postgresql://USER:PASSWORD@HOST/DATABASE"
}

# postgresql PROGRAM [ARGUMENT…]: one of its own. Not as root: the registry's account could answer for the server. Like
# the registry's programs it looks for no files in anybody's home.
postgresql() {
	(cd "$dir" && HOME=/ exec "${as_owner[@]}" "$pg_bin/$1" "${@:2}")
}

# query SQL: its answer, a row a line, columns separated by tabs
query() {
	postgresql psql -XqAt -F $'\t' -v ON_ERROR_STOP=1 -c 'SET client_min_messages = error' -c "$1" "$database_url"
}
