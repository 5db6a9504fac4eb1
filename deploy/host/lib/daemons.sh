# shellcheck shell=bash
# Decides which storage daemons the cluster should have, and on which disks.
#
# --storage sets their number. Each --disk holds one daemon, and the others are under DIR/data. DIR/data/NAME is a
# daemon's data directory, or a link to its directory on a disk. DIR/packhouse.options lists every daemon that has been
# started and not removed.

known=()              # the daemons in DIR/packhouse.options, in order
declare -A disk=()    # daemon name to the directory of its --disk
daemons=()            # the daemons that should exist
leaving=()            # the known daemons that are being removed
disks_given=()        # "+DIR" for --disk and "-DIR" for --no-disk, in command-line order

# list_default_names NUMBER: prints the daemon names of a new cluster, one per line
list_default_names() {
	seq -f 'storage-%g' "$1"
}

# allocate_daemon_name: sets `name` to the first one that no daemon or directory uses
allocate_daemon_name() {
	local i
	i=$(first_daemon_number)
	while [[ " ${known[*]} " = *" storage-$i "* ]] || test_data -e "$dir/data/storage-$i"; do
		i=$((i + 1))
	done
	name=storage-$i
	known+=("$name")
}

# read_disk_link NAME: prints the target of the daemon's data directory, or fails if that is not a link
read_disk_link() {
	test_data -L "$dir/data/$1" && "${as_owner[@]}" readlink "$dir/data/$1"
}

# find_daemon_on_disk DIRECTORY: sets `name` to the daemon that uses or used this disk, or fails
find_daemon_on_disk() {
	for name in "${known[@]}"; do
		[ "${disk[$name]-}" != "$1" ] || return 0
	done
	for name in "${known[@]}"; do
		[[ $(read_disk_link "$name") != "$1"/* ]] || return 0
	done
	return 1
}

# apply_disk_options: applies --disk and --no-disk
apply_disk_options() {
	local word folder name
	for word in "${disks_given[@]}"; do
		folder=$(absolute_path "${word#?}") || exit
		if [[ $word = +* ]]; then
			find_daemon_on_disk "$folder" || allocate_daemon_name
			check_disk "$folder"
			disk[$name]=$folder
		elif find_daemon_on_disk "$folder"; then
			[ -n "${disk[$name]-}" ] || continue # an earlier run has begun the removal
			unset 'disk[$name]'
			[ -n "${given[storage]+x}" ] || option[storage]=$((option[storage] - 1))
		else
			die "--no-disk $folder: no storage daemon uses this disk${disk[*]:+; the disks are ${disk[*]}}"
		fi
	done
	if ((${#disk[@]} > option[storage])); then
		[ -z "${given[storage]+x}" ] ||
			complain_of storage "each of the ${#disk[@]} disks needs its own storage daemon; to remove a" \
				"disk, use --no-disk with one of: ${disk[*]}"
		option[storage]=${#disk[@]}
	fi
	check_number storage "$(min_process_count)" 64
}

# check_disk DIRECTORY: rejects an unusable directory, and warns if it shares a device with / or another disk
check_disk() {
	local other device
	check_path_letters "$1"
	[ -d "$1" ] || die "--disk $1: the directory does not exist; mount the disk first"
	[ -w "$1" ] || die "--disk $1: user $(id -un) cannot write to this directory"
	"${as_owner[@]}" test -x "$1" ||
		die "--disk $1: the registry's user, $owner, has no permission to enter this directory"
	device=$(stat -c %d "$1")
	for other in / "${disk[@]}"; do
		[ "$other" != "$1" ] && [ "$(stat -c %d "$other" 2>/dev/null)" = "$device" ] || continue
		say "warning: --disk $1 is on the same file system as $other, so one disk failure would affect both"
		break
	done
}

# choose_daemons: sets `daemons` and `leaving`. It keeps every daemon with a --disk, and then the oldest of the others.
choose_daemons() {
	local name names
	daemons=("${!disk[@]}") leaving=()
	for name in "${known[@]}"; do
		((${#daemons[@]} < option[storage])) || break
		[ -n "${disk[$name]-}" ] || read_disk_link "$name" >/dev/null || daemons+=("$name")
	done
	while ((${#daemons[@]} < option[storage])); do
		allocate_daemon_name
		daemons+=("$name")
	done
	((${#daemons[@]} == 0)) || mapfile -t daemons < <(printf '%s\n' "${daemons[@]}" | sort -V)
	for name in "${known[@]}"; do
		[[ " ${daemons[*]} " = *" $name "* ]] || leaving+=("$name")
	done
}

# keep_leaving_daemons: restores the options as if no daemon had been removed
keep_leaving_daemons() {
	local name folder
	for name in "${leaving[@]}"; do
		folder=$(read_disk_link "$name") && disk[$name]=${folder%/*}
	done
	option[storage]=$((option[storage] + ${#leaving[@]}))
}

# has_data_directory NAME: succeeds unless the directory is a link to a disk that is not mounted
has_data_directory() {
	! read_disk_link "$1" >/dev/null || "${as_owner[@]}" test -d "$dir/data/$1/"
}

die_without_disk() {
	local error
	error=$(LC_ALL=C "${as_owner[@]}" stat "$dir/data/$1/" 2>&1)
	[[ $error != *'Input/output error' ]] || die "$1 cannot start because $(read_disk_link "$1") cannot be read:" \
		"${error##*: }. See \"Failing disks\" in the manual (disks.md)"
	die "$1 cannot start because $(read_disk_link "$1") is missing: mount its disk. If the disk has" \
		"failed, mount an empty one, remove $dir/data/$1 and run $up; the keeper then rebuilds the replicas"
}

create_data_directory() {
	local name=$1 folder
	if [ -z "${disk[$name]-}" ] || "${as_owner[@]}" test -e "$dir/data/$name"; then
		make_private_directory "$dir/data/$name"
		return
	fi
	folder=$(mktemp -d "${disk[$name]}/$name.XXXXXX") || die "cannot create a directory in ${disk[$name]}"
	[ "$(id -u)" != 0 ] || chown "$owner_file" "$folder"
	link_data_directory "$name" "$folder"
}

# link_data_directory NAME DIRECTORY: the link must not outlast its target, which is on another disk
link_data_directory() {
	sync "$2/" "${2%/*}/" && durably "${as_owner[@]}" ln -s "$2" "$dir/data/$1" || die "cannot create $dir/data/$1"
}
