# shellcheck shell=bash
# What a restored registry lacks beside its database: settings, passwords, keys and layers. What is there stays.
#
# The registry of the backup may still run, here or elsewhere. A copy of it gets none of its addresses, and its disks
# only if it is in the same folder, so in its place.

# require_restore: until the rows are restored, deploy/up must not create an empty registry here
require_restore() {
	"${as_owner[@]}" touch "$dir/run/needs-restore" || die "cannot write to $dir/run"
}

# open_folder: makes the registry's folder, if there is none, and keeps others from starting anything there
open_folder() {
	check_path_letters "$dir"
	check_is_ours "$dir"
	make_account
	check_folder "$dir"
	mkdir -p "$dir" || die "cannot create the directory $dir"
	end_retries
	lock_registry 10
	make_folders
}

# is_in_its_place: has the registry of the backup been in this folder, and at an address of this machine? There other
# hosts look for it.
is_in_its_place() {
	[ "$(about dir)" = "$dir" ] && [ -n "${option[hosts]}" ] && is_own_address "${option[hosts]}"
}

# leave_addresses: settings that lead to other machines, to another database, or other machines to this one
leave_addresses() {
	local key left=() others=(keeper.{bind,announce} storage.{bind,advertise})
	if is_in_its_place; then others=(); else option[hosts]=''; fi
	for key in database.{url,serving_role,pooled} "${others[@]}"; do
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

# leave_disks: to the registry of the backup, if this one is elsewhere
leave_disks() {
	local name
	if [ "$(about dir)" != "$dir" ]; then
		[ ${#disk[@]} -eq 0 ] || say "the disks ${disk[*]} are not used, because they belong to the registry" \
			"in $(about dir). To restore that registry, specify --dir $(about dir)"
		disk=()
		option[monitor]=
		unset 'setting[gateway.public_url]'
	fi
	for name in "${!disk[@]}"; do
		[ -d "${disk[$name]}" ] || die "${disk[$name]}, which holds the layers of $name, is missing: mount" \
			"that disk. If the disk is lost, create an empty directory at that path"
	done
}

# settle_registry: its settings, secrets, ports and keys, or those of the backup. The keys are there before PostgreSQL
# starts, which would make itself another certificate than the one that other hosts know.
settle_registry() {
	if [ -e "$dir/packhouse.options" ]; then
		read_registry
		[ -z "${setting[database.url]-}" ] ||
			die "this registry uses an external PostgreSQL server: restore its database with pg_restore" \
				"(see disaster-recovery.md in the manual)"
	else
		say "creating a registry in $dir"
		dir=$from read_registry
		[ "$(about dir)" = "$dir" ] || ports=() # in its own place other hosts find it by them
		read_ports
		leave_disks
		leave_addresses
		option[port]=${flag[port]-${option[port]}}
		check_number port 1 65535
		check_ports
		[ "$(id -u)" != 0 ] || chown -Rh "$owner_file" "$dir/data" # the account may have another number here
		require_restore
		write_options
	fi
	if [ -e "$dir/packhouse.env" ]; then
		read_secrets
		settle_ports postgres
	else
		dir=$from read_secrets
		settle_ports postgres metadb.private gateway-1.private
		write_environment
	fi
	"${as_owner[@]}" test -e "$dir/data/keys" || put_folder "$from/keys" "$dir/data/keys"
	put_secrets_keys
}

# put_secrets_keys: merges the backup's encryption keys with the registry's. They are the newer ones if they include
# the registry's newest key.
put_secrets_keys() {
	local saved own
	[ -e "$from/keys/secrets" ] || return 0
	saved=$(cat "$from/keys/secrets") && own=$(read_secrets_keys) || exit
	if [[ $saved = *"${own: -64}"* ]]; then
		write_secrets_keys "$own" "$saved"
	else
		write_secrets_keys "$saved" "$own"
	fi
}

# put_folder FROM TO: a copy that belongs to the account, in its place as soon as it is whole
put_folder() {
	local part
	part=$(mktemp -d "$2.restoring-XXXXXX") || die "cannot write to ${2%/*}"
	scratch+=("$part")
	[ "$(id -u)" != 0 ] || chown "$owner_file" "$part"
	tar -C "$1" -cS --checkpoint=100000 --checkpoint-action='echo=%{,copied}T' . |
		(cd "$dir" && exec "${as_owner[@]}" tar -C "$part" -xp) && mv -T "$part" "$2" ||
		die "cannot copy $1 to $2"
}

# find_folder NAME: sets `folder`, the one on its disk to which the lost link of a daemon led
find_folder() {
	local found=("${disk[$1]}/$1".??????)
	folder=$(sed -n "s/^$1 //p" "$from/links")
	[ -z "$folder" ] || [ ! -d "$folder" ] || return 0
	[ -d "${found[0]}" ] || return 1
	folder=${found[0]}
	[ ${#found[@]} = 1 ] || die "several directories could belong to $1; create the symbolic link $dir/data/$1 to" \
		"the right one: ${found[*]}"
}

# put_disk NAME: a daemon's folder is there, or on its disk, or in the backup; otherwise it begins empty
put_disk() {
	local name=$1 folder copy
	copy=$(disk_copy "$name")
	! link_of "$name" >/dev/null && "${as_owner[@]}" test ! -e "$dir/data/$name" || return 0
	if [ -z "${disk[$name]-}" ]; then
		[ -d "$copy" ] || return 0
		say "copying the layers of $name ($(du -sh "$copy" | cut -f 1))"
		put_folder "$copy" "$dir/data/$name"
		return
	fi
	if find_folder "$name"; then
		say "found the layers of $name in $folder"
		[ ! -e "$folder/LOCK" ] || flock -n "$folder/LOCK" true || die "a running storage daemon uses $folder"
		[ "$(id -u)" != 0 ] || chown -Rh "$owner_file" "$folder"
	elif [ -d "$copy" ]; then
		say "copying the layers of $name ($(du -sh "$copy" | cut -f 1))"
		folder=$(mktemp -u "${disk[$name]}/$name.XXXXXX")
		put_folder "$copy" "$folder"
	else
		return 0
	fi
	"${as_owner[@]}" ln -s "$folder" "$dir/data/$name" || die "cannot create $dir/data/$name"
}

put_missing() {
	local name
	if [ -d "$from/tls" ] && [ ! -e "$dir/tls" ]; then
		put_folder "$from/tls" "$dir/tls"
		chown "$(id -un):$(id -gn)" "$dir/tls" "$dir/tls/ca.key"
	fi
	for name in "${known[@]}"; do
		put_disk "$name"
	done
}
