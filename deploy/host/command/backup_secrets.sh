# shellcheck shell=bash
# Protects the secrets in a backup. `protection` selects how, and about.json records it:
#
#   none       The backup has all secrets in plain text.
#   encrypted  It has database.dump.age, and config.tar.age with the configuration and keys. Both are encrypted and
#              decrypted as streams. about.json stays readable, so retention works without the private key.
#   redacted   It should be encrypted, but no recipient is known. It omits all keys, the administrator's token and the
#              settings with passwords. Up to 0.7.0, this was the default for the bucket, and omitted only the
#              token signing keys.
#
# The registry's directory remembers the recipients of each destination, because whoever can write to the destination
# could replace a record there with their own key. An empty record means that they are unknown. A restore takes the
# records only from config.tar.age, whose keys it has to trust anyway.

protection=none
config_from= # the directory with the backup's configuration and keys: `from`, or their decrypted copy

# recipients_file DESTINATION: a directory, or `bucket`
recipients_file() {
	echo "$dir/backup-recipients-$(sha256sum <<<"$1" | cut -c -16)"
}

# choose_protection DESTINATION: sets `protection` from the options, or else from the earlier backups to it
choose_protection() {
	local keys=() file
	file=$(recipients_file "$1")
	if [ -n "${flag[unencrypted]-}" ]; then
		[ -z "${flag[recipient]+given}" ] || usage_error "specify either --recipient or --unencrypted"
		return
	elif [ -n "${flag[recipient]+given}" ]; then
		mapfile -t keys <<<"${flag[recipient]}"
	elif [ -e "$file" ]; then
		mapfile -t keys <"$file" || die "cannot read $file"
	elif [[ $1 != bucket ]] &&
		{ [ "$1" = - ] || ! grep -qsE -- '"protection" *: *"(encrypted|redacted)"' "$1"/*/about.json; }; then
		return
	fi
	use_recipients "${keys[@]}"
	if [ ${#keys[@]} = 0 ]; then protection=redacted; else protection=encrypted; fi
}

# require_recipient: only a job that already exists may continue without keys
require_recipient() {
	[ "$protection" != redacted ] || die "this backup needs --recipient KEY, an age public key, so that it does" \
		"not reveal the registry's keys. To store them and the administrator's token in plain text," \
		"specify --unencrypted"
}

# remember_recipients DESTINATION: runs before the backup is written, so that no interruption loses them
remember_recipients() {
	local file dropped
	[[ $1 != - && $protection != none ]] || return 0
	file=$(recipients_file "$1")
	dropped=$(grep -svxFf <(printf '%s\n' "${recipients[@]}") "$file")
	printf %s "${recipients[@]/%/$'\n'}" | install_file "$file" 0600 "$caller"
	[ -z "$dropped" ] || say "$program: warning: --recipient replaces this destination's recipients, so this" \
		"backup and later ones cannot be opened with ${dropped//$'\n'/ or }. To keep a key, repeat the" \
		"backup with one --recipient for each key."
}

# restore_recipients: keeps those that the registry knows, because they may be newer
restore_recipients() {
	local file
	[ "$(backup_field protection)" != encrypted ] || for file in "$config_from"/backup-recipients-*; do
		[[ ! -s $file || -s $dir/${file##*/} ]] || install_file "$dir/${file##*/}" 0600 "$caller" <"$file"
	done
}

# report_recipients: tells how the next backup to the source of the restore will be protected
report_recipients() {
	local destination=bucket name='the bucket' file
	[[ $(backup_field protection) = @(encrypted|redacted) ]] || return 0
	if [[ $archive != @(s3|azure)://* ]]; then
		[ -z "$archive" ] && destination=$(absolute_path "${from%/*}") || return 0
		name=$destination
	fi
	file=$(recipients_file "$destination")
	if [ -s "$file" ]; then
		say "Later backups to $name are encrypted to $(paste -sd ' ' "$file")."
	else
		say "Warning: this registry knows no recipient for $name. Pass --recipient KEY to the next backup," \
			"or it will not be encrypted, and will omit all keys."
	fi
}

# record_protection DESTINATION SETTLED: begins or ends the problem backup_no_recipient, which an older release lacks
record_protection() {
	run_query "SELECT backup_record_recipient('${1//\'/\'\'}', $2)" &>/dev/null
}

# forget_missing_destinations: ends that problem for directories that were moved or deleted. The mount link rules out
# those of other hosts, and those on a disk that is only unmounted.
forget_missing_destinations() {
	local path mount
	run_query 'SELECT destination FROM backup_without_recipient' 2>/dev/null | while IFS= read -r path; do
		mount=$(readlink "$(mount_link "$path")") && mountpoint -q -- "$mount" || continue
		[ -e "$path" ] || record_protection "$path" true
	done
}

# report_protection DESTINATION
report_protection() {
	[ "$1" = - ] || record_protection "$1" "'$protection' <> 'redacted'"
	forget_missing_destinations
	[ "$protection" != redacted ] || say "$program: warning: no recipient is known for this destination, so the" \
		"dump is not encrypted, and the backup omits all keys. Save $dir/data/keys/secrets for a restore," \
		"and pass --recipient KEY once, or --unencrypted on every run."
}

# save_configuration DIRECTORY
save_configuration() {
	local file files=() members=()
	for file in "$dir"/{packhouse.{options,env,ports},tls,data/keys,backup-recipients-*}; do
		[[ $protection = encrypted || ${file##*/} != backup-recipients-* ]] || continue
		[[ -e $file || $file = *.@(options|env) ]] || continue # `restore` needs these two
		files+=("$file") members+=(-C "${file%/*}" "${file##*/}")
	done
	case $protection in
	none) cp -a "${cp_options[@]}" "${files[@]}" "$1/" ;;
	encrypted) tar -c "${members[@]}" | encrypt_stream >"$1/config.tar.age" ;;
	redacted)
		for file in "$dir"/packhouse.{options,env,ports}; do
			[ ! -e "$file" ] || sed -E -e '/^PACKHOUSE_(ADMIN_TOKEN|DATABASE_URL)=/d' \
				-e '/^set=(cluster\.token=|database\.[a-z_]*urls?=|[a-z_.]*proxy=.*@)/d' \
				"$file" >"$1/${file##*/}" || die "cannot write to $1"
		done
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
