# shellcheck shell=bash
# Protects the secrets in a backup. `protection` selects how, and about.json records it:
#
#   none       The backup has all secrets in plain text.
#   encrypted  It has database.dump.age, and config.tar.age with the configuration and keys. Both are encrypted and
#              decrypted as streams. about.json stays readable, so retention works without the private key.
#   redacted   It has no credentials. This is for the bucket, which many people may be able to read.

protection=none
config_from= # the directory with the backup's configuration and keys: `from`, or their decrypted copy

# The tables that a redacted dump leaves empty. Passwords can be guessed from their hashes, and signing keys are in
# plain text while the encryption of secrets is off. deploy/chart/backup.sh has the same list.
credential_tables=(account_password signing_key)

# choose_protection: sets `protection` from the options of `packhouse backup`
choose_protection() {
	local keys
	if [ -n "${flag[recipient]+given}" ]; then
		mapfile -t keys <<<"${flag[recipient]}"
		use_recipients "${keys[@]}"
		protection=encrypted
	elif [ -n "${flag[bucket]-}" ]; then
		protection=redacted
	fi
}

# save_configuration DIRECTORY
save_configuration() {
	local file files=() members=()
	for file in "$dir"/{packhouse.{options,env,ports},tls,data/keys}; do
		[ ! -e "$file" ] || files+=("$file") members+=(-C "${file%/*}" "${file##*/}")
	done
	case $protection in
	none) cp -a "${files[@]}" "$1/" ;;
	encrypted) tar -c "${members[@]}" | encrypt_stream >"$1/config.tar.age" ;;
	redacted)
		cp "$dir/packhouse.ports" "$1/" && mkdir "$1/keys" && (dir=$1 write_redacted_options) &&
			echo "# This backup is not encrypted, so it contains no credentials." >"$1/packhouse.env"
		;;
	esac || die "cannot copy the configuration and keys to $1"
}

# write_redacted_options: changes `setting`, so call it in a subshell
write_redacted_options() {
	local key
	unset 'setting[database.url]'
	for key in "${!setting[@]}"; do
		[[ $key = *@(url|proxy|endpoint) && ${setting[$key]} =~ ^([A-Za-z0-9]+://)?.*@(.*)$ ]] || continue
		# shellcheck disable=SC2004 # an associative array
		setting[$key]=${BASH_REMATCH[1]}${BASH_REMATCH[2]}
	done
	write_options
}

report_redaction() {
	[ $protection = redacted ] || return 0
	say "This backup is not encrypted, so it omits passwords and keys. To include them, add --recipient."
	[ "$(run_query "SELECT key_id = '' FROM secret_state" 2>/dev/null)" = f ] ||
		say "warning: secrets are not encrypted in the database, so the backup reveals those of webhooks," \
			"remotes and single sign-on: run \`packhouse secrets\`"
}

# read_identity: reads the file only once, because it may be a pipe
read_identity() {
	[ -n "${flag[identity]-}" ] || return 0
	identity=$(cat -- "${flag[identity]}" 2>/dev/null) || die "--identity: cannot read the file"
}

# make_memory_scratch: sets `folder` to a temporary directory in memory. Another session deletes it if this script is
# killed.
make_memory_scratch() {
	TMPDIR=/dev/shm make_scratch
	# shellcheck disable=SC2016 # expanded by the inner shell
	setsid --fork sh -c 'tail --pid="$1" -s 0.1 -f /dev/null; rm -rf "$2"' sh $$ "$folder" </dev/null &>/dev/null
}

# open_configuration: sets `config_from`. If the backup cannot be decrypted, it sets `problem` and fails.
open_configuration() {
	local folder
	config_from=$from
	[ "$(backup_field protection)" = encrypted ] || return 0
	problem="it is encrypted: specify the file with its private key as --identity FILE"
	[ -n "$identity" ] || return 1
	require_age
	make_memory_scratch
	config_from=$folder
	problem=$({ decrypt_stream <"$from/config.tar.age" | tar -C "$folder" -x; } 2>&1) && return
	problem=${problem%%$'\n'*}
	problem="--identity does not decrypt it: ${problem#age: error: }"
	return 1
}

# read_dump OPTION…: runs pg_restore on the backup's dump. A truncated stream makes pg_restore fail.
read_dump() {
	if [ "$config_from" = "$from" ]; then
		"$pg_bin/pg_restore" "$@" "$from/database.dump"
	else
		"$pg_bin/pg_restore" "$@" < <(decrypt_stream <"$from/database.dump.age" 2>/dev/null)
	fi
}

is_redacted() {
	[ "$(backup_field protection)" = redacted ]
}

# print_password_sql save|restore: keeps the existing passwords, which a redacted dump would erase
print_password_sql() {
	is_redacted || return 0
	if [ "$1" = save ]; then
		echo "CREATE TEMP TABLE kept_password AS SELECT p.*, a.login
			FROM account_password p JOIN account a ON a.id = p.account_id;"
	else
		echo "INSERT INTO account_password (account_id, secret, changed_at) SELECT a.id, k.secret, k.changed_at
			FROM kept_password k JOIN account a ON (a.id, a.login) = (k.account_id, k.login);"
	fi
}

# forget_unknown_admin_token: makes deploy/up create a token if the restored database is older than the current one
forget_unknown_admin_token() {
	local hash
	hash=$(printf %s "$admin_token" | sha256sum)
	[ "$(run_query "SELECT EXISTS (SELECT FROM token WHERE hash = '\\x${hash%% *}')")" != f ] ||
		sed -i '/^PACKHOUSE_ADMIN_TOKEN=/d' "$dir/packhouse.env"
}

# report_new_credentials HAD_DATA HAD_KEYS: tells what the operator must set up again after a redacted backup
report_new_credentials() {
	is_redacted && [ "$1$2" != yesyes ] || return 0
	say "The backup was not encrypted, so it contains no passwords or keys. Existing tokens still work."
	[ "$1" = yes ] || say "- Users need new passwords: \`packhouse user password USERNAME\` prints a link."
	[ "$2" = no ] || return 0
	say "- The administrator's token and the database password are in $dir/packhouse.env."
	say "- \`packhouse secrets\` lists the webhooks, issuers and remotes whose secrets you must enter again."
	[ "${option[tls]}" = no ] || say "- Clients must trust the new CA, $dir/tls/ca.crt."
	[ -z "${option[hosts]}" ] || say "- Each other host needs an invitation from \`packhouse invite --again\`."
}
