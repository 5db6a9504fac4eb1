# shellcheck shell=bash
# The disks of storage daemons in a backup: DIR/disks/NAME is brought up to date each time.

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
	drop_others "$1" "$2"
	complaints=$(LC_ALL=C cp -au "$1/." "$2/" 2>&1 |
		grep -vE 'No such file or directory$|replaced while being copied$')
	[ -z "$complaints" ] || say "$complaints"
	[ -z "$complaints" ]
}

# copy_rest FROM TO SECONDS: what was written since that time, and what has gone. A segment's size does not change when
# something is appended to it, and its time may be that of its copy.
copy_rest() {
	drop_others "$1" "$2"
	(cd "$1" && find . -type f -newermt "@$3" -print0 | xargs -0r cp -a --parents -t "$2") && cp -au "$1/." "$2/"
}

# has_room FROM TO: for what the copy lacks. A disk that is filled to the end may be the database's, too.
has_room() {
	local needed free
	needed=$(($(du -skx "$1/" 2>/dev/null | cut -f 1) - $(du -skx "$2/" | cut -f 1)))
	free=$(df --output=avail -k "$2" | tail -n 1)
	((needed <= free * 9 / 10)) || {
		say "$2 needs $(numfmt --to=iec --from-unit=1024 "$needed") more, and there are only" \
			"$(numfmt --to=iec --from-unit=1024 "$free")"
		return 1
	}
}

# is_well NAME: is no copy missing, so that this daemon may stand still for a moment? Its folder may be a link of the
# account, which must not lead to what only root may read.
is_well() {
	"${as_owner[@]}" test -O "$dir/data/$1/" || {
		say "$(realpath "$dir/data/$1") does not belong to $owner: it is not copied"
		return 1
	}
	(await_whole "$1") || {
		say "$1 is not ready, or copies are missing: its backup stays as it was"
		return 1
	}
}

# copy_disk NAME FOLDER: most of it while the daemon runs, the rest while it stands still for a moment. Only then nobody
# else may start or stop anything. Ctrl-C ends the copying, and the daemon starts again. One that is not well does not
# take the place of its good copy.
copy_disk() {
	local name=$1 from=$dir/data/$1 to=$2/$1 begin copied=yes
	is_well "$name" && mkdir -p "$to" && has_room "$from" "$to" || return 1
	begin=$(($(date +%s) - 2))
	say "copying the disk of $name"
	copy_most "$from" "$to" && is_well "$name" || return 1
	lock_registry 600
	read_registry
	if ! process_runs "$name"; then
		unlock_registry
		say "$name was stopped meanwhile"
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

# choose_disks FOLDER: sets `names`: one daemon if that has all layers, if possible the same as last time; otherwise all
choose_disks() {
	local list name
	list=$(run_nodes --json) || die "nobody knows the disks: $list"
	names=()
	while read -r name; do
		gets_ready "$name" || continue # which it may be before the keeper hears it
		[ ${#names[@]} -gt 0 ] && [ ! -d "$1/$name" ] || names=("$name")
	done < <(jq -r '.nodes[] | select(.places == 16384) | .name' <<<"$list" |
		grep -Fx "$(printf '%s\n' "${known[@]}")")
	[ ${#names[@]} = 0 ] || return 0
	names=("${known[@]}")
	name=$(jq -r '.nodes[] | select(.places > 0) | .name' <<<"$list" |
		grep -vFx "$(printf '%s\n' "${known[@]}")" | paste -sd ' ')
	[ -z "$name" ] || say "layers on other machines are not saved here: $name"
}

# copy_disks FOLDER DAYS: copies that nobody has brought up to date for so long belong to no backup any more
copy_disks() {
	local name names failed=()
	choose_disks "$1"
	say_what_fails
	for name in "${names[@]}"; do
		copy_disk "$name" "$1" || failed+=("$name")
	done
	[ ${#failed[@]} -eq 0 ] || die "the database is saved, but not the layers of ${failed[*]}"
	find "$1" -mindepth 1 -maxdepth 1 -type d -name 'storage-*' -mmin "+$(($2 * 1440))" -exec rm -rf {} +
}
