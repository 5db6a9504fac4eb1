# shellcheck shell=bash
# `packhouse backup --disks`: updates DIR/disks/NAME, the backup's copy of a storage daemon's data directory.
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

# list_files DIRECTORY: prints size, time and path of each file, sorted for `comm`. A running daemon may rename some.
list_files() {
	(cd "$1" && find . -ignore_readdir_race -type f -printf '%s %T@ %p\n') | sed 's/\.[0-9]* / /' | LC_ALL=C sort
}

# delete_stale_files FROM TO: deletes files in TO that match no file in FROM. A partly copied file is newer than its
# original, so `cp -u` would never replace it. A file that the listing of FROM omits is only copied again.
delete_stale_files() {
	list_files "$2" | LC_ALL=C comm -13 <(list_files "$1") - | cut -d ' ' -f 3- |
		(cd "$2" && xargs -r -d '\n' rm -f --)
}

# copy_while_running FROM TO: tolerates files that the running daemon deletes or replaces
copy_while_running() {
	local complaints
	complaints=$(LC_ALL=C cp -au "${cp_options[@]}" --remove-destination "$1/." "$2/" 2>&1 |
		grep -vE 'No such file or directory$|replaced while being copied$')
	[ -z "$complaints" ] || say "$complaints"
	[ -z "$complaints" ]
}

# copy_while_stopped FROM TO SECONDS: copies every file modified since that time, and applies deletions. Size and time
# cannot show a change: appending does not resize a segment, and its time may equal that of its copy.
copy_while_stopped() {
	delete_stale_files "$1" "$2" || return
	(cd "$1" && find . -type f -newermt "@$3" -print0 |
		xargs -0r cp -a "${cp_options[@]}" --remove-destination --parents -t "$2") &&
		cp -au "${cp_options[@]}" --remove-destination "$1/." "$2/"
}

# has_free_space FROM TO: leaves a reserve, because the destination may share a disk with the database
has_free_space() {
	local needed free
	needed=$(($(du -skx "$1/" 2>/dev/null | cut -f 1) - $(du -skx "$2/" | cut -f 1)))
	free=$(df --output=avail -k "$2" | tail -n 1)
	((needed <= free * 9 / 10)) || {
		say "$2 needs another $(format_size $((needed * 1024))), but only" \
			"$(format_size $((free * 1024))) is free"
		return 1
	}
}

# list_stopped: the storage daemons of this host that have no process, on one line
list_stopped() {
	local name
	for name in "${known[@]}"; do
		[ -n "$(pids_of "$name")" ] || echo "$name"
	done | paste -sd ' '
}

# can_stop_daemon NAME: succeeds if the data is fully replicated, and otherwise sets `degraded` to the reason. It also
# checks the directory's owner: the service account could replace it with a link to root's files.
can_stop_daemon() {
	local stopped
	[ -z "$(list_stopped)" ] || flock -w 60 "$dir/.lock" true # deploy/up may be restarting it
	stopped=$(list_stopped)
	if [ -n "$stopped" ]; then
		degraded="${stopped// /, } must be running (\`packhouse up\` starts stopped daemons)"
		return 1
	fi
	! has_failing_disk "$1" || {
		degraded="$1 has a failing disk (see \`packhouse status\`)"
		return 1
	}
	"${as_owner[@]}" test -O "$dir/data/$1/" || {
		say "cannot copy $(realpath "$dir/data/$1"): it is not owned by $owner"
		return 1
	}
	(await_whole "$1") || {
		degraded="a storage daemon is not ready, or replicas are missing (see \`packhouse status\`)"
		return 1
	}
}

# repair_copy NEW PREVIOUS: restores the chunks that were damaged on the disk after the previous backup. The registry's
# programs may be older than this script.
repair_copy() {
	local storage=$dir/bin/packhouse-storage
	[[ ! -d $2/segments || $("$storage" --help) != *repair-copy* ]] || "$storage" repair-copy "$1" "$2"
}

# copy_disk NAME DIRECTORY: copies most files while the daemon runs, and the rest while it is briefly stopped. Only the
# second phase holds the registry lock. Ctrl-C aborts the copy and restarts the daemon. An unhealthy daemon never
# replaces its good copy.
copy_disk() {
	local name=$1 from=$dir/data/$1 to=$2/.part/$1 begin copied=yes
	can_stop_daemon "$name" && mkdir -p "$to" || return 1
	[ ! -d "$2/$name" ] || cp -al "${cp_options[@]}" "$2/$name/." "$to/" 2>/dev/null ||
		say "cannot create hard links in $2, so the disk of $name will be copied in full"
	delete_stale_files "$from" "$to"
	has_free_space "$from" "$to" || return 1
	begin=$(($(date +%s) - 2))
	say "copying the disk of $name"
	start_progress "$name" measure_copy "$to" "$from"
	copy_while_running "$from" "$to"
	end_progress && can_stop_daemon "$name" || return 1
	lock_registry 600
	read_registry
	if ! process_runs "$name"; then
		unlock_registry
		degraded="$name was stopped during the backup (\`packhouse up\` starts it)"
		return 1
	fi
	trap '' INT TERM HUP
	stop_processes TERM 60 "$name"
	trap : INT TERM HUP
	copy_while_stopped "$from" "$to" "$begin" || copied=no
	start_one "$name" 8<&-
	wait_until "$name" 600 process_ready "$name"
	trap - INT TERM HUP
	unlock_registry
	touch "$to"
	[ $copied = yes ] && repair_copy "$to" "$2/$name"
}

# await_ready NAME: allows a busy daemon some time to respond
await_ready() {
	local begin=$SECONDS
	until process_ready "$1"; do
		process_runs "$1" && ((SECONDS - begin < unready_limit)) || return 1
		sleep 0.2
	done
}

# choose_disks DIRECTORY: sets `names` and `layers`. It chooses one daemon that has all layers, preferably the same as
# last time, or else all local daemons.
choose_disks() {
	local list name
	list=$(run_metadb_as_owner nodes --json) ||
		die "cannot list the storage daemons; if an upgrade was interrupted, run \`$up\` first"
	names=() layers=all
	while read -r name; do
		await_ready "$name" || continue # it can be ready before its heartbeat reaches the keeper
		[ ${#names[@]} -gt 0 ] && [ ! -d "$1/$name" ] || names=("$name")
	done < <(jq -r '.nodes[] | select(.places == 16384) | .name' <<<"$list" |
		grep -Fx "$(printf '%s\n' "${known[@]}")")
	[ ${#names[@]} = 0 ] || return 0
	for name in "${known[@]}"; do
		has_failing_disk "$name" && is_rebuilt "$name" || names+=("$name")
	done
	name=$(jq -r '.nodes[] | select(.places > 0) | .name' <<<"$list" |
		grep -vFx "$(printf '%s\n' "${known[@]}")" | paste -sd ' ')
	[ -n "$name" ] || return 0
	say "this backup does not include the layers on other hosts: $name"
	layers=some
}

# copy_disks DIRECTORY: updates the copies of all chosen daemons, or of none. In a degraded registry it updates none:
# stopping another daemon could cause an outage, and a disk that lacks layers must not replace a complete copy.
copy_disks() {
	local name names
	install_copies "$1"
	if [ -e "$1/.part" ]; then
		say "deleting $1/.part: it is incomplete"
		rm -rf "$1/.part" || die "cannot write to $1"
	fi
	scratch+=("$1/.part")
	choose_disks "$1"
	[ ${#names[@]} -gt 0 ] || return 0
	say_what_fails
	for name in "${names[@]}"; do
		copy_disk "$name" "$1" && continue
		[ -n "$degraded" ] ||
			die "the backup failed: cannot copy the layers of $name. Earlier backups are unchanged"
		layers=none
		return
	done
	sync_tree "$1/.part" && durably mv -T "$1/.part" "$1/.new" || die "cannot write to $1"
	install_copies "$1"
}

# expire_disk_copies DIRECTORY DAYS: deletes copies that no run has updated for so long
expire_disk_copies() {
	local copy
	[ ! -d "$1" ] || while IFS= read -r copy; do
		say "deleting $copy: no backup has updated it in the last $2 days"
		durably rm -rf "$copy"
	done < <(find "$1/" -mindepth 1 -maxdepth 1 -type d -name 'storage-*' -mmin "+$(($2 * 1440))")
}
