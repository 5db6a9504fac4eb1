# shellcheck shell=bash
# Protects the secrets in a backup. `protection` selects how, and about.json records it:
#
#   none       The backup has all secrets in plain text.
#   encrypted  It has database.dump.age, and config.tar.age with the configuration and keys. Both are encrypted and
#              decrypted as streams. about.json stays readable, so retention works without the private key.
#   redacted   For the bucket. It omits only what `restore` recreates: the administrator's token, the database password
#              and the token signing keys. `restore` never uses the saved database URLs, so those are omitted
#              as a whole.

protection=none
config_from= # the directory with the backup's configuration and keys: `from`, or their decrypted copy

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
		[[ -e $file || $file = *.@(options|env) ]] || continue # `restore` needs these two
		files+=("$file") members+=(-C "${file%/*}" "${file##*/}")
	done
	case $protection in
	none) cp -a "${cp_options[@]}" "${files[@]}" "$1/" ;;
	encrypted) tar -c "${members[@]}" | encrypt_stream >"$1/config.tar.age" ;;
	redacted)
		cp -a "${cp_options[@]}" "${files[@]}" "$1/" &&
			sed -Ei '/^(PACKHOUSE_(ADMIN_TOKEN|DATABASE_URL)|set=database\.(standby_|direct_)?url)=/d' \
				"$1"/packhouse.{env,options}
		;;
	esac || die "cannot copy the configuration and keys to $1"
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

dump_path() {
	if [ "$config_from" = "$from" ]; then echo "$from/database.dump"; else echo "$from/database.dump.age"; fi
}

# read_dump OPTION…: prints the SQL that these options of pg_restore select
read_dump() (exec_backup_script read "$(dump_path)" "$@")

# forget_unknown_admin_token: makes deploy/up create a token if the restored database is older than the current one
forget_unknown_admin_token() {
	local hash text
	hash=$(printf %s "$admin_token" | sha256sum)
	[ "$(run_query "SELECT EXISTS (SELECT FROM token WHERE hash = '\\x${hash%% *}')")" = f ] || return 0
	text=$(sed '/^PACKHOUSE_ADMIN_TOKEN=/d' "$dir/packhouse.env") || die "cannot read $dir/packhouse.env"
	install_file "$dir/packhouse.env" 0600 "$caller" <<<"$text"
}
