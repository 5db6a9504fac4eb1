# shellcheck shell=bash
# Starting and stopping: deploy/up and deploy/down do it.

# find_program NAME: the one that the registry runs, or that was built or installed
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

# own_files DIR: what the account owns that runs the registry; of other disks only folders that deploy/up has made
own_files() {
	local file name folder
	for file in "$1"/{data,run,log,tls/server.{crt,key}}; do
		[ ! -e "$file" ] || echo "$file"
	done
	for file in "$1"/data/storage-*; do
		name=${file##*/}
		! folder=$(readlink "$file") || ! is_made_folder "${name%%.*}" "$folder" || echo "$folder"
	done
}

# read_registry: what it was told, and its ports. People edit these files.
read_registry() {
	local number
	read_options
	for number in port storage replicas gateways workers; do
		check_number "$number" 0 65535
	done
	read_ports
}

# check_it_is_there: a registry whose disk is not mounted is not made anew in the place of it
check_it_is_there() {
	[ "$dir" != /var/lib/packhouse ] || [ "$(id -u)" = 0 ] || die "run this command as root"
	[ ! -e "$dir/packhouse.options" ] || return 0
	[ ! -L "$dir" ] || die "$dir links to $(readlink "$dir"), which contains no registry: mount its disk"
	! has_units || [ ! -e "$disks_file" ] ||
		die "the registry in $dir is missing: mount its disk, or recover it with \`packhouse restore\`. To" \
			"start with an empty registry, run rm $disks_file"
}

# take_over DIR: the machine's registry is the one in DIR from now on; nothing is moved
take_over() {
	local from files
	from=$(absolute_path "$1") || exit
	[ -e "$from/packhouse.options" ] || die "--from $1: this directory contains no registry created by deploy/up"
	[ "$(absolute_path "$dir")" != "$from" ] || return 0 # the last one was interrupted behind this
	[ ! -e "$dir" ] || rmdir "$dir" 2>/dev/null || die "--from $1: $dir already contains a registry"
	settle_account
	make_account
	check_folder "$from"
	program=packhouse "$root/deploy/down" --dir="$from" || exit
	mapfile -t files < <(own_files "$from")
	chown -R "$owner_file" "${files[@]}" && mkdir -p "${dir%/*}" && ln -s "$from" "$dir" ||
		die "cannot take over $from"
	say "$dir is now a symbolic link to $from; do not delete $from"
	dir=$from
}

# settle_defaults: sets `defaults`, the options in PACKHOUSE_UP, which /etc/default/packhouse may set for the first
# start
settle_defaults() {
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
	settle_defaults
	if has_source; then
		"$root/deploy/up" --dir="$dir" --detach "${defaults[@]}" "$@" || exit
		return
	fi
	if [ -n "$from" ]; then take_over "$from"; else check_it_is_there; fi
	program=packhouse "$root/deploy/up" --dir="$dir" --build-dir="$root/../../bin" --no-build \
		--no-install --detach "${defaults[@]}" "$@" || exit
	! has_units || enable_service ||
		die "the registry is running, but packhouse.service could not be enabled and will not start at boot"
}

# enable_service: for the next boot; `systemctl status packhouse` says from now on that it runs
enable_service() {
	systemctl --quiet enable packhouse.service || return 1
	! systemctl --quiet is-active packhouse.service || return 0
	touch /run/packhouse.up && systemctl start packhouse.service
}

# bring_back OPTION…: starts the registry again with the programs that it has: saving and restoring it is no upgrade.
# What it starts does not hold the lock of a backup (8).
bring_back() {
	[ ! -x "$dir/bin/packhouse-gateway" ] || set -- --build-dir "$dir/bin" --no-build --no-install "$@"
	(command_up --no-wait "$@" >/dev/null) 8<&-
}

# end_retries: packhouse.service tries to start the registry until that succeeds, also while somebody stops or restores
# it
end_retries() {
	! has_units || systemctl kill packhouse.service 2>/dev/null || true
}

command_down() {
	local -A flag
	local words options_given usage_line
	parse_arguments print_synopsis 'packhouse down [--purge]' '[--dir DIR]' "$@"
	dir=$(absolute_path "${flag[dir]-$dir}") || exit
	end_retries
	program=packhouse "$root/deploy/down" --dir="$dir" ${flag[purge]+--purge} || exit
	! has_units || systemctl --quiet disable --now packhouse.service
	if [ -n "${flag[purge]-}" ] && ! has_source && [ "$(realpath -m /var/lib/packhouse)" = "$dir" ]; then
		[ -e "$dir" ] || rm -f /var/lib/packhouse "$disks_file" # a link to it; that it was there
	fi
}
