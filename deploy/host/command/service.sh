# shellcheck shell=bash
# `packhouse up` and `packhouse down`: wrappers around deploy/up and deploy/down that also manage the systemd service.

# find_program NAME: prints the path of the registry's copy, or else of a built or installed one
find_program() {
	local file
	for file in "$dir/bin/$1" "$root"/build/release/*/"$1" "$root/../../bin/$1" "$(command -v "$1")"; do
		if [ -x "$file" ]; then
			echo "$file"
			return
		fi
	done
	die "$1 is neither built nor installed"
}

# list_owned_files DIR: prints the paths that the service account owns. On other disks, that includes only directories
# that deploy/up created.
list_owned_files() {
	local file name folder
	for file in "$1"/{data,cache,run,log,tls/server.{crt,key}}; do
		[ ! -e "$file" ] || echo "$file"
	done
	for file in "$1"/data/storage-*; do
		name=${file##*/}
		! folder=$(readlink "$file") || ! is_made_folder "${name%%.*}" "$folder" || echo "$folder"
	done
}

# read_registry: reads and validates the saved options and ports, which operators may have edited
read_registry() {
	local number
	read_options
	for number in port storage replicas gateways workers; do
		check_number "$number" 0 65535
	done
	read_ports
}

# check_registry_mounted: prevents a new, empty registry in place of one whose disk is not mounted
check_registry_mounted() {
	[ "$dir" != /var/lib/packhouse ] || [ "$(id -u)" = 0 ] || die "run this command as root"
	[ ! -e "$dir/packhouse.options" ] || return 0
	[ ! -L "$dir" ] || die "$dir links to $(readlink "$dir"), which contains no registry: mount its disk"
	! has_units || [ ! -e "$disks_file" ] ||
		die "the registry in $dir is missing: mount its disk, or recover it with \`packhouse restore\`. To" \
			"start with an empty registry, run rm $disks_file"
}

# take_over DIR: makes the registry in DIR the machine's registry, through a symbolic link
take_over() {
	local from files
	from=$(absolute_path "$1") || exit
	[ -e "$from/packhouse.options" ] || die "--from $1: this directory contains no registry created by deploy/up"
	[ "$(absolute_path "$dir")" != "$from" ] || return 0 # an interrupted run got this far
	[ ! -e "$dir" ] || rmdir "$dir" 2>/dev/null || die "--from $1: $dir already contains a registry"
	settle_account
	make_account
	check_folder "$from"
	program=packhouse "$root/deploy/down" --dir="$from" || exit
	mapfile -t files < <(list_owned_files "$from")
	chown -R "$owner_file" "${files[@]}" && mkdir -p "${dir%/*}" && durably ln -s "$from" "$dir" ||
		die "cannot take over $from"
	say "$dir is now a symbolic link to $from; do not delete $from"
	dir=$from
}

# read_default_options: sets `defaults` from PACKHOUSE_UP. /etc/default/packhouse is read only for the first start.
read_default_options() {
	# shellcheck source=/dev/null
	has_source || [ -e "$dir/packhouse.options" ] || [ ! -r /etc/default/packhouse ] || . /etc/default/packhouse
	read -ra defaults <<<"${PACKHOUSE_UP-}"
}

command_up() {
	local -A flag
	local from defaults=() known=$up_options word words options_given usage_line
	has_source || known+=' [--from DIR]'
	parse_arguments usage_up 'packhouse up [OPTION]…' "$known" "$@"
	dir=${flag[dir]-$dir} from=${flag[from]-}
	set --
	for word in "${options_given[@]}"; do
		[[ $word = --@(dir|from)=* ]] || set -- "$@" "$word"
	done
	read_default_options
	if has_source; then
		"$root/deploy/up" --dir="$dir" --detach "${defaults[@]}" "$@" || exit
		return
	fi
	if [ -n "$from" ]; then take_over "$from"; else check_registry_mounted; fi
	program=packhouse "$root/deploy/up" --dir="$dir" --build-dir="$root/../../bin" --no-build \
		--no-install --detach "${defaults[@]}" "$@" || exit
	! has_units || enable_service ||
		die "the registry is running, but packhouse.service could not be enabled and will not start at boot"
}

# set_boot_start enable|disable [OPTION]: systemctl does not sync the link that it creates or deletes
set_boot_start() {
	systemctl --quiet "$@" packhouse.service &&
		find /etc/systemd/system -maxdepth 1 -type d -exec sync {} +
}

# enable_service: enables packhouse.service for the next boot, and marks it as active
enable_service() {
	set_boot_start enable || return 1
	! systemctl --quiet is-active packhouse.service || return 0
	touch /run/packhouse.up && systemctl start packhouse.service
}

# restart_registry OPTION…: starts the registry with its current programs, because a backup or restore must not upgrade
# it. The processes do not inherit the backup's lock (descriptor 8).
restart_registry() {
	[ ! -x "$dir/bin/packhouse-gateway" ] || set -- --build-dir "$dir/bin" --no-build --no-install "$@"
	(command_up --no-wait "$@" >/dev/null) 8<&-
}

command_down() {
	local -A flag
	local words options_given usage_line
	parse_arguments print_synopsis 'packhouse down [--purge]' '[--yes] [--dir DIR]' "$@"
	dir=$(absolute_path "${flag[dir]-$dir}") || exit
	program=packhouse "$root/deploy/down" --dir="$dir" ${flag[purge]+--purge} ${flag[yes]+--yes} || exit
	! has_units || set_boot_start disable --now
	if [ -n "${flag[purge]-}" ] && ! has_source && [ "$(realpath -m /var/lib/packhouse)" = "$dir" ]; then
		[ -e "$dir" ] || durably rm -f "$disks_file" /var/lib/packhouse # a first start's marker, and the link
	fi
}
