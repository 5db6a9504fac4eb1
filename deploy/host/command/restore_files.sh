# shellcheck shell=bash
# Restores everything except the database: settings, passwords, keys and layers. Existing files are kept.
#
# The original registry may still be running, on this machine or another. A restored copy therefore gets none of its
# addresses, and gets its disks only if it replaces the original in the same directory.

# require_restore: until the rows are restored, deploy/up must not create an empty registry here
require_restore() {
	durably "${as_owner[@]}" touch "$dir/run/needs-restore" || die "cannot write to $dir/run"
}

# open_registry_directory: creates the directory if necessary, and locks it
open_registry_directory() {
	check_path_letters "$dir"
	check_is_ours "$dir"
	make_account
	check_folder "$dir"
	create_registry_directory
	stop_start_retries
	lock_registry 10
	make_folders
}

# replaces_original: succeeds if the backup's registry had this directory and an address of this machine, where its
# other hosts will look for it
replaces_original() {
	[ "$(backup_field dir)" = "$dir" ] && [ -n "${option[hosts]}" ] && is_own_address "${option[hosts]}"
}

# is_rehearsal: succeeds unless this registry is known to replace the backup's
is_rehearsal() {
	[ -z "${flag[original]-}" ] && [[ $(backup_field dir) != "$dir" || -e $dir/run/rehearsal ]]
}

# isolate_rehearsal: keeps a new registry on loopback, unless it is known to be a replacement. The directory alone does
# not show that, because a rehearsal on another machine usually has the same one.
isolate_rehearsal() {
	local addresses
	is_rehearsal || { [ -z "${flag[original]-}" ] && ! has_surviving_disks && ! replaces_original; } || return 0
	durably "${as_owner[@]}" touch "$dir/run/rehearsal" || die "cannot write to $dir/run"
	say "this registry counts as a rehearsal, because --original is missing: it listens only on loopback, and" \
		"\`adopt\` does not enable its webhooks and push rules"
	addresses=${option[bind]:+ --bind ${option[bind]}}${option[monitor]:+ --monitor ${option[monitor]}}
	addresses+=${setting[gateway.public_url]:+ --set gateway.public_url=${setting[gateway.public_url]}}
	[ -z "$addresses" ] || say "if it does replace the original, run \`$up$(dir_option)$addresses\` afterward"
	option[bind]='' option[monitor]=''
	unset 'setting[gateway.public_url]'
}

# drop_original_addresses: drops the settings that connect this registry to other machines or databases
drop_original_addresses() {
	local key left=() others=(keeper.{bind,announce} storage.{bind,advertise})
	if replaces_original; then others=(); else option[hosts]=''; fi
	for key in database.{url,direct_url,standby_url,read_urls,serving_role,pooled} "${others[@]}"; do
		[ -n "${setting[$key]+x}" ] || continue
		unset 'setting[$key]'
		left+=("$key")
	done
	[ ${#left[@]} -eq 0 ] ||
		say "these settings are not restored, because the original registry may still be using them: ${left[*]}"
	for key in bind monitor; do
		("check_$key") 2>/dev/null && continue
		say "--$key ${option[$key]} is not restored, because it is not an address of this machine"
		# shellcheck disable=SC2004 # no index but a key
		option[$key]=
	done
}

# drop_original_disks: leaves the disks to the original registry, if this one has another directory
drop_original_disks() {
	local name
	if [ "$(backup_field dir)" != "$dir" ]; then
		[ ${#disk[@]} -eq 0 ] || say "the disks ${disk[*]} will not be used, because they belong to the" \
			"registry in $(backup_field dir). This restore creates a copy of that registry. To restore" \
			"the original instead, specify --dir $(backup_field dir)"
		disk=()
	fi
	for name in "${!disk[@]}"; do
		[ -d "${disk[$name]}" ] || die "${disk[$name]}, which holds the layers of $name, is missing: mount" \
			"that disk. If the disk is lost, create an empty directory at that path"
	done
}

# restore_configuration: loads the existing settings, secrets, ports and keys, or takes the backup's. The keys must
# exist before PostgreSQL starts, or it would get a new certificate that other hosts do not trust.
restore_configuration() {
	if [ -e "$dir/packhouse.options" ]; then
		check_saved_files
		read_registry
		! is_joined || die "this host has joined a registry: run the restore on its first host"
	else
		say "creating a registry in $dir"
		dir=$config_from read_registry
		[ "$(backup_field dir)" = "$dir" ] || ports=() # other hosts expect the original's ports
		read_ports
		drop_original_disks
		drop_original_addresses
		isolate_rehearsal
		option[port]=${flag[port]-${option[port]}}
		check_number port 1 65535
		check_ports
		[ "$(id -u)" != 0 ] || chown -Rh "$owner_file" "$dir/data" # the user ID may differ on this machine
		require_restore
		write_options
	fi
	if [ -e "$dir/packhouse.env" ]; then
		read_secrets
		settle_ports postgres
	else
		dir=$config_from read_secrets
		settle_ports postgres metadb.private gateway-1.private
		write_environment
	fi
	[ -d "$config_from/keys" ] || make_private_directory "$dir/data/keys" # a backup without a recipient has none
	"${as_owner[@]}" test -e "$dir/data/keys" || restore_directory "$config_from/keys" "$dir/data/keys"
	restore_empty_keys
	restore_secrets_keys
}

# restore_empty_keys: up to 0.6.0, a power cut after a restore could leave them empty
restore_empty_keys() {
	local file key
	for file in "$config_from"/keys/*; do
		key=$dir/data/keys/${file##*/}
		! test_data -e "$key" || test_data -s "$key" || install_owned "$key" <"$file"
	done
}

# restore_secrets_keys: merges the backup's encryption keys with the registry's. They are the newer ones if they include
# the registry's newest key.
restore_secrets_keys() {
	local saved own
	[ -e "$config_from/keys/secrets" ] || return 0
	saved=$(cat "$config_from/keys/secrets") && own=$(read_secrets_keys) || exit
	if [[ $saved = *"${own: -64}"* ]]; then
		write_secrets_keys "$own" "$saved"
	else
		write_secrets_keys "$saved" "$own"
	fi
}

# restore_directory FROM TO [COMMAND]: copies it as the service account, and renames it into place when it is durable.
# COMMAND gets the copy before that.
restore_directory() {
	local part name=${2##*/} checkpoints=(--checkpoint=100000 '--checkpoint-action=echo=%{,copied}T')
	rm -rf "${2%/*}/${name%%.*}"{,.??????}.restoring-?????? # of an interrupted restore
	part=$(mktemp -d "$2.restoring-XXXXXX") || die "cannot write to ${2%/*}"
	scratch+=("$part")
	[ "$(id -u)" != 0 ] || chown "$owner_file" "$part"
	start_progress "${1##*/}" measure_copy "$part" "$1"
	[ -z "$progress_pid" ] || checkpoints=()
	tar -C "$1" -cS "${checkpoints[@]}" . | (cd "$dir" && exec "${as_owner[@]}" tar -C "$part" -xp)
	end_progress && sync_tree "$part" "${as_owner[@]}" && { [ $# = 2 ] || "${@:3}" "$part"; } &&
		durably mv -T "$part" "$2" || die "cannot copy $1 to $2"
}

# find_data_directory NAME: sets `folder` to the daemon's directory on its disk, whose link was lost
find_data_directory() {
	local found=("${disk[$1]}/$1".??????)
	folder=$(sed -n "s/^$1 //p" "$from/links")
	[ -z "$folder" ] || [ ! -d "$folder" ] || return 0
	[ -d "${found[0]}" ] || return 1
	folder=${found[0]}
	[ ${#found[@]} = 1 ] || die "found several data directories for $1 (${found[*]}): make $dir/data/$1" \
		"a symbolic link to the correct one"
}

# restore_disk NAME: uses the daemon's existing directory, the one on its disk, or the backup's copy, in this order.
# Without any, the daemon starts empty.
restore_disk() {
	local name=$1 folder copy
	copy=$(disk_copy "$name")
	! read_disk_link "$name" >/dev/null && "${as_owner[@]}" test ! -e "$dir/data/$name" || return 0
	if [ -z "${disk[$name]-}" ]; then
		[ -d "$copy" ] || return 0
		say "copying the layers of $name ($(format_usage "$copy"))"
		restore_directory "$copy" "$dir/data/$name"
		return
	fi
	if find_data_directory "$name"; then
		say "found the layers of $name in $folder"
		[ ! -e "$folder/LOCK" ] || flock -n "$folder/LOCK" true || die "a running storage daemon uses $folder"
		[ "$(id -u)" != 0 ] || chown -Rh "$owner_file" "$folder"
	elif [ -d "$copy" ]; then
		say "copying the layers of $name ($(format_usage "$copy"))"
		folder=$(mktemp -u "${disk[$name]}/$name.XXXXXX")
		restore_directory "$copy" "$folder"
	else
		return 0
	fi
	link_data_directory "$name" "$folder"
}

# take_ca_key DIRECTORY: the service account must not be able to sign certificates
take_ca_key() {
	chown -h "$caller" "$1" && { [ ! -e "$1/ca.key" ] || chown -h "$caller" "$1/ca.key"; }
}

restore_missing_files() {
	local name
	if [ -d "$config_from/tls" ] && [ ! -e "$dir/tls" ]; then
		restore_directory "$config_from/tls" "$dir/tls" take_ca_key
	fi
	restore_recipients
	for name in "${known[@]}"; do
		restore_disk "$name"
	done
}

# replace_missing_certificate: backups do not contain the operator's certificate, which a new machine therefore lacks
replace_missing_certificate() {
	local certificate=${setting[gateway.tls_certificate]-} key=${setting[gateway.tls_key]-}
	[[ -n $certificate && ! (-e $certificate && -e $key) ]] || return 0
	say "warning: the registry will use a generated certificate, because $certificate or its key is missing." \
		"Install them, then run \`$up$(dir_option) --no-tls --set gateway.tls_certificate=$certificate" \
		"--set gateway.tls_key=$key\`"
	up_words+=(--tls --unset gateway.tls_certificate --unset gateway.tls_key)
}
