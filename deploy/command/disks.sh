# shellcheck shell=bash
# The disks of storage daemons in a backup: DIR/disks/NAME is brought up to date each time.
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

# install_copies FOLDER: also finishes the work of an interrupted run
install_copies() {
	local copy
	[ -d "$1/.new" ] || return 0
	for copy in "$1"/.new/storage-*; do
		[ ! -d "$copy" ] || { rm -rf "${1:?}/${copy##*/}" && mv "$copy" "$1/"; } || die "cannot write to $1"
	done
	sync "$1" && rmdir "$1/.new" || die "cannot write to $1"
}

# list_files FOLDER: with size and time, as `comm` wants them
list_files() {
	(cd "$1" && find . -type f -printf '%s %T@ %p\n') | sed 's/\.[0-9]* / /' | LC_ALL=C sort
}

# drop_others FROM TO: copies that are of no file as it is now. One whose copying was interrupted is newer than its
# original, and `cp -u` would leave it for ever.
drop_others() {
	LC_ALL=C comm -13 <(list_files "$1") <(list_files "$2") | cut -d ' ' -f 3- |
		(cd "$2" && xargs -r -d '\n' rm -f --)
}

# copy_most FROM TO: while the daemon runs, so that files may go meanwhile
copy_most() {
	local complaints
	complaints=$(LC_ALL=C cp -au --remove-destination "$1/." "$2/" 2>&1 |
		grep -vE 'No such file or directory$|replaced while being copied$')
	[ -z "$complaints" ] || say "$complaints"
	[ -z "$complaints" ]
}

# copy_rest FROM TO SECONDS: what was written since that time, and what has gone. A segment's size does not change when
# something is appended to it, and its time may be that of its copy.
copy_rest() {
	drop_others "$1" "$2"
	(cd "$1" && find . -type f -newermt "@$3" -print0 | xargs -0r cp -a --remove-destination --parents -t "$2") &&
		cp -au --remove-destination "$1/." "$2/"
}

# has_room FROM TO: for what the copy lacks. A disk that is filled to the end may be the database's, too.
has_room() {
	local needed free
	needed=$(($(du -skx "$1/" 2>/dev/null | cut -f 1) - $(du -skx "$2/" | cut -f 1)))
	free=$(df --output=avail -k "$2" | tail -n 1)
	((needed <= free * 9 / 10)) || {
		say "$2 needs another $(numfmt --to=iec --from-unit=1024 "$needed"), but only" \
			"$(numfmt --to=iec --from-unit=1024 "$free") is free"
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

# is_well NAME: is no copy missing, so that this daemon may stand still for a moment? If the registry is degraded, it
# sets `degraded` to the reason. The folder may be a link of the account, which must not lead to files of root.
is_well() {
	local stopped
	[ -z "$(list_stopped)" ] || flock -w 60 "$dir/.lock" true # deploy/up may be restarting it
	stopped=$(list_stopped)
	if [ -n "$stopped" ]; then
		degraded="${stopped// /, } must be running (\`packhouse up\` starts stopped daemons)"
		return 1
	fi
	"${as_owner[@]}" test -O "$dir/data/$1/" || {
		say "cannot copy $(realpath "$dir/data/$1"): it is not owned by $owner"
		return 1
	}
	(await_whole "$1") || {
		degraded="a storage daemon is not ready, or replicas are missing (see \`packhouse status\`)"
		return 1
	}
}

# copy_disk NAME FOLDER: most of it while the daemon runs, the rest while it stands still for a moment. Only then nobody
# else may start or stop anything. Ctrl-C ends the copying, and the daemon starts again. One that is not well does not
# take the place of its good copy.
copy_disk() {
	local name=$1 from=$dir/data/$1 to=$2/.part/$1 begin copied=yes
	is_well "$name" && mkdir -p "$to" || return 1
	[ ! -d "$2/$name" ] || cp -al "$2/$name/." "$to/" 2>/dev/null ||
		say "cannot create hard links in $2: the disk of $name is copied in full"
	drop_others "$from" "$to"
	has_room "$from" "$to" || return 1
	begin=$(($(date +%s) - 2))
	say "copying the disk of $name"
	copy_most "$from" "$to" && is_well "$name" || return 1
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
	copy_rest "$from" "$to" "$begin" || copied=no
	start_one "$name" 8<&-
	wait_until "$name" 600 process_ready "$name"
	trap - INT TERM HUP
	unlock_registry
	touch "$to"
	[ $copied = yes ]
}

# gets_ready NAME: also one that is only busy at the moment
gets_ready() {
	local begin=$SECONDS
	until process_ready "$1"; do
		process_runs "$1" && ((SECONDS - begin < unready_limit)) || return 1
		sleep 0.2
	done
}

# choose_disks FOLDER: sets `names`: one daemon if that has all layers, if possible the same as last time; otherwise
# all. Also sets `layers`.
choose_disks() {
	local list name
	list=$(run_nodes --json) || die "cannot list the storage daemons: $list"
	names=() layers=all
	while read -r name; do
		gets_ready "$name" || continue # which it may be before the keeper hears it
		[ ${#names[@]} -gt 0 ] && [ ! -d "$1/$name" ] || names=("$name")
	done < <(jq -r '.nodes[] | select(.places == 16384) | .name' <<<"$list" |
		grep -Fx "$(printf '%s\n' "${known[@]}")")
	[ ${#names[@]} = 0 ] || return 0
	names=("${known[@]}")
	name=$(jq -r '.nodes[] | select(.places > 0) | .name' <<<"$list" |
		grep -vFx "$(printf '%s\n' "${known[@]}")" | paste -sd ' ')
	[ -n "$name" ] || return 0
	say "this backup does not include the layers on other hosts: $name"
	layers=some
}

# copy_disks FOLDER: updates the copies of all chosen daemons, or of none. In a degraded registry it updates none:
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
	sync_tree "$1/.part" && mv -T "$1/.part" "$1/.new" && sync "$1" || die "cannot write to $1"
	install_copies "$1"
}

# forget_disks FOLDER DAYS: copies that no run has updated for so long belong to no backup any more
forget_disks() {
	local copy
	[ ! -d "$1" ] || while IFS= read -r copy; do
		say "deleting $copy: no backup of the last $2 days has updated it"
		rm -rf "$copy"
	done < <(find "$1/" -mindepth 1 -maxdepth 1 -type d -name 'storage-*' -mmin "+$(($2 * 1440))")
}
