# shellcheck shell=bash
# Which storage daemons there are to be, and on which disks.
#
# --storage says how many. Each --disk has one of them, the others are below DIR/data. DIR/data/NAME is a daemon's
# folder, or a link to the one on its disk. DIR/packhouse.options names all that were ever started and have not left.

known=()              # these, in their order
declare -A disk=()    # name to the folder that --disk gave it
daemons=()            # those that are wanted
leaving=()            # those of `known` that are not
disks_given=()        # of --disk DIR, of --no-disk DIR: "+DIR", "-DIR", in their order

# first_names NUMBER: as daemons are called from the first start on, one a line
first_names() {
	seq -f 'storage-%g' "$1"
}

# new_name: sets `name`, the first that no daemon and no folder has
new_name() {
	local i
	i=$(first_daemon)
	while [[ " ${known[*]} " = *" storage-$i "* ]] || "${as_owner[@]}" test -e "$dir/data/storage-$i"; do
		i=$((i + 1))
	done
	name=storage-$i
	known+=("$name")
}

# link_of NAME: the folder on a disk to which its own is a link; fails when it is none
link_of() {
	"${as_owner[@]}" readlink "$dir/data/$1"
}

# find_on_disk FOLDER: sets `name`, the daemon that has or had this disk; fails when there is none
find_on_disk() {
	for name in "${known[@]}"; do
		[ "${disk[$name]-}" != "$1" ] || return 0
	done
	for name in "${known[@]}"; do
		[[ $(link_of "$name") != "$1"/* ]] || return 0
	done
	return 1
}

# settle_disks: what --disk and --no-disk change
settle_disks() {
	local word folder name
	for word in "${disks_given[@]}"; do
		folder=$(absolute_path "${word#?}") || exit
		if [[ $word = +* ]]; then
			find_on_disk "$folder" || new_name
			check_disk "$folder"
			disk[$name]=$folder
		elif find_on_disk "$folder" && [ -n "${disk[$name]-}" ]; then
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
	check_number storage "$(least_number)" 64
}

# check_disk FOLDER: refuses one that cannot be used, and says when it is no disk of its own
check_disk() {
	local other device
	check_path_letters "$1"
	[ -d "$1" ] || die "--disk $1: the directory does not exist; mount the disk first"
	[ -w "$1" ] || die "--disk $1: user $(id -un) cannot write to this directory"
	"${as_owner[@]}" test -x "$1" ||
		die "--disk $1: the cluster's user, $owner, has no permission to enter this directory"
	device=$(stat -c %d "$1")
	for other in / "${disk[@]}"; do
		[ "$other" != "$1" ] && [ "$(stat -c %d "$other" 2>/dev/null)" = "$device" ] || continue
		say "warning: --disk $1 is on the same disk as $other, so one disk failure would affect both"
		break
	done
}

# choose_daemons: sets daemons and leaving. Those on disks stay; of the others the first ones.
choose_daemons() {
	local name names
	daemons=("${!disk[@]}") leaving=()
	for name in "${known[@]}"; do
		((${#daemons[@]} < option[storage])) || break
		[ -n "${disk[$name]-}" ] || link_of "$name" >/dev/null || daemons+=("$name")
	done
	while ((${#daemons[@]} < option[storage])); do
		new_name
		daemons+=("$name")
	done
	((${#daemons[@]} == 0)) || mapfile -t daemons < <(printf '%s\n' "${daemons[@]}" | sort -V)
	for name in "${known[@]}"; do
		[[ " ${daemons[*]} " = *" $name "* ]] || leaving+=("$name")
	done
}

# want_all: also those that were to leave
want_all() {
	local name folder
	for name in "${leaving[@]}"; do
		folder=$(link_of "$name") && disk[$name]=${folder%/*}
	done
	option[storage]=$((option[storage] + ${#leaving[@]}))
}

# has_folder NAME: it has one, or gets one: not if that is on a disk that is not there
has_folder() {
	! link_of "$1" >/dev/null || "${as_owner[@]}" test -d "$dir/data/$1/"
}

die_without_disk() {
	die "$1 cannot start because $(link_of "$1") is missing: mount its disk. If the disk has failed, mount an" \
		"empty one, remove $dir/data/$1 and run $up; the keeper then rebuilds the replicas"
}

make_daemon_folder() {
	local name=$1 folder
	if [ -z "${disk[$name]-}" ] || "${as_owner[@]}" test -e "$dir/data/$name"; then
		"${as_owner[@]}" mkdir -p -m 0700 "$dir/data/$name" || die "cannot create $dir/data/$name"
		return
	fi
	folder=$(mktemp -d "${disk[$name]}/$name.XXXXXX") || die "cannot create a directory in ${disk[$name]}"
	[ "$(id -u)" != 0 ] || chown "$owner_file" "$folder"
	"${as_owner[@]}" ln -s "$folder" "$dir/data/$name" || die "cannot create $dir/data/$name"
}
