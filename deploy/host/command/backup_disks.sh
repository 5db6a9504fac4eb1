# shellcheck shell=bash
# Decides whether a backup needs the layers, and updates DIR/disks/NAME, its copy of a storage daemon's disk.
#
# All backups in DIR share these copies, so a run never changes one in place. It builds the next version in
# disks/.part/NAME, starting from hard links. Renaming .part to .new commits all daemons at once: from then on
# .new/NAME takes precedence over NAME, until install_copies has moved it there.

# disk_copy NAME: the directory that holds the current copy of this daemon's disk
disk_copy() {
	if [ -d "$disks/.new/$1" ]; then echo "$disks/.new/$1"; else echo "$disks/$1"; fi
}

list_disk_copies() {
	find "$disks/" "$disks/.new" -mindepth 1 -maxdepth 1 -name 'storage-*' -printf '%f\n' 2>/dev/null | sort -u
}

# install_copies DIRECTORY: also finishes the work of an interrupted run
install_copies() {
	local copy
	[ -d "$1/.new" ] || return 0
	for copy in "$1"/.new/storage-*; do
		[ ! -d "$copy" ] || { rm -rf "${1:?}/${copy##*/}" && durably mv "$copy" "$1/"; } ||
			die "cannot write to $1"
	done
	durably rmdir "$1/.new" || die "cannot write to $1"
}

# choose_layers: succeeds if a backup to a directory is to copy the layers, and otherwise sets `omitted`. It sets
# `needed` if the backup is incomplete without them.
choose_layers() {
	needed=
	if [ -n "${flag[no-disks]-}" ]; then
		omitted="--no-disks was given"
	elif [ -z "${flag[disks]-}" ] && ! needs_layers; then
		omitted="they are in the bucket, or have replicas on separate disks (--disks copies them)"
	else
		needed=yes
		if [[ $("$dir/bin/packhouse-storage" --help) != *copy-disk* ]]; then
			omitted="the registry's programs are older than this command. Run \`$up$(dir_option)\`, then"
			omitted+=" repeat the backup"
		elif [ -z "${flag[disks]-}" ] && [ "$protection" = encrypted ]; then
			omitted="they cannot be encrypted. Add --disks to copy them unencrypted, or --no-disks"
		elif [ -z "${flag[disks]-}" ] && [ "$protection" = redacted ]; then
			omitted="earlier backups in this directory were encrypted, so it gets layers only on request."
			omitted+=" Add --disks to copy them unencrypted, or --no-disks"
		fi
	fi
	[ -z "$omitted" ]
}

# needs_layers: also succeeds if the database cannot tell
needs_layers() {
	[ "$(run_query 'SELECT backup_needs_layers()' 2>/dev/null)" != f ]
}

# shares_disk DIRECTORY: succeeds if it is on a file system that the registry uses
shares_disk() {
	grep -qFx "$(stat -Lc %d "$1")" <(stat -Lc %d "$dir"/data/{.,postgres,storage-*} 2>/dev/null)
}

# copy_disk NAME DIRECTORY: only an explicit --disks may use most of the free space of the registry's own disk
copy_disk() {
	local from=$dir/data/$1 to=$2/.part/$1 floor options=(--owner "$(id -u "$owner")")
	if [ -z "${flag[disks]-}" ] && shares_disk "$2"; then
		floor=$(read_setting storage.floor)
		options+=(--floor "${floor:-256M}")
	fi
	say "copying the disk of $1"
	start_progress "$1" measure_copy "$to" "$from"
	"$dir/bin/packhouse-storage" copy-disk "$from" "$to" "$2/$1" "${options[@]}"
	end_progress
}

# await_ready NAME: allows a busy daemon some time to respond
await_ready() {
	local begin=$SECONDS
	until process_ready "$1"; do
		process_runs "$1" && ((SECONDS - begin < unready_limit)) || return 1
		sleep 0.2
	done
}

is_healthy() {
	await_ready "$1" && ! has_failing_disk "$1"
}

# list_places: prints the name of each storage daemon that holds replicas, and the number of its partitions
list_places() {
	run_metadb_as_owner nodes --json | jq -r '.nodes[] | select(.places > 0) | "\(.name) \(.places)"'
}

# choose_disks DIRECTORY: sets `names` from `places`. It chooses one daemon that has all layers, preferably the same as
# last time, or else all local daemons. It sets `remote` to the others that would be needed, and `unhealthy`.
choose_disks() {
	local name count whole=
	while read -r name count; do
		if [[ " ${known[*]} " != *" $name "* ]]; then
			remote+=${remote:+, }$name
		elif ! is_healthy "$name"; then
			unhealthy+=${unhealthy:+, }$name
		else
			names+=("$name")
			[[ $count != 16384 || (-n $whole && ! -d $1/$name) ]] || whole=$name
		fi
	done <<<"$places"
	[ -z "$whole" ] || { names=("$whole") remote='' && return; }
	[ -z "$unhealthy" ] && [ ${#names[@]} -gt 0 ]
}

# await_replicas: waits until the daemons in `names` have the chunks of the dump, because a push does not wait for its
# slowest replica. Repairs that were queued later do not count, so a busy registry cannot prolong the wait.
await_replicas() {
	local now begin=$SECONDS limit=$whole_limit told=
	[ -z "$unhealthy" ] || limit=$unready_limit # the repairs may depend on that daemon
	now=$(run_query 'SELECT now()') || return
	until [ "$(run_query "SELECT adoption_backlog() = 0 AND NOT EXISTS (SELECT FROM partition_owes
		WHERE urgent AND since <= '$now' AND (node = 0 OR node IN
			(SELECT id FROM node WHERE name = ANY (string_to_array('${names[*]}', ' ')))))")" = t ]; do
		((SECONDS - begin < limit)) || return 1
		((SECONDS - begin < 10)) || [ -n "$told" ] || { told=yes && say "waiting for missing replicas"; }
		sleep 1
	done
}

# update_copies DIRECTORY: updates those of all chosen daemons, or fails with the reason in `omitted`. A disk that may
# lack layers never replaces a complete copy.
update_copies() {
	local name names=() places unhealthy='' status
	status="See \`packhouse$(dir_option) status\`, then repeat the backup"
	omitted="the storage daemons cannot be listed. $status"
	places=$(list_places) && [ -n "$places" ] || return
	choose_disks "$1" || {
		omitted="this host has no storage daemon with replicas"
		[ -z "$unhealthy" ] || omitted="these daemons are stopped or have a failing disk: $unhealthy. $status"
		return 1
	}
	omitted="replicas are missing. $status"
	await_replicas || return
	omitted="they could not be copied. Correct the error above, then repeat the backup"
	rm -rf "$1/.part" && mkdir -p "$1/.part" || return
	for name in "${names[@]}"; do
		copy_disk "$name" "$1" || return
	done
	sync_tree "$1/.part" || return
	for name in "${names[@]}"; do
		[ "$(list_places | grep "^$name ")" = "$(grep "^$name " <<<"$places")" ] && continue
		omitted="replicas were moved during the copy. $status"
		return 1
	done
	durably mv -T "$1/.part" "$1/.new" && omitted=
}

# copy_disks DIRECTORY: sets `layers`, and `omitted` unless it has copied all of them. A failure keeps the dump.
copy_disks() {
	local remote=
	install_copies "$1"
	scratch+=("$1/.part")
	if ! update_copies "$1"; then
		rm -rf "$1/.part"
		rmdir "$1" 2>/dev/null
		return
	fi
	install_copies "$1"
	layers=all
	if [ -n "$remote" ]; then
		layers=some omitted="some are only on other hosts ($remote)"
		needs_layers || needed=
	elif has_cold_blobs; then
		layers=some omitted="some are only in the bucket" needed=
	fi
}

# expire_disk_copies DIRECTORY DAYS: deletes copies that no run has updated for so long
expire_disk_copies() {
	local copy
	[ ! -d "$1" ] || while IFS= read -r copy; do
		say "deleting $copy: no backup has updated it in the last $2 days"
		durably rm -rf "$copy"
	done < <(find "$1/" -mindepth 1 -maxdepth 1 -type d -name 'storage-*' -mmin "+$(($2 * 1440))")
}
