# shellcheck shell=bash
# What each process is to be started with, and whether one that runs was.
#
# DIR/run/NAME.started keeps the flags and settings of the process that runs. Whether its program is the one in DIR/bin
# is read from the process itself: a new program is put there by renaming, and who runs keeps the old one.

command=() # of the process that command_of was asked for

command_of() {
	local name=$1 home=$dir keys=$dir/data/keys run=run
	case $name in
	metadb) command=("$dir/bin/packhouse-metadb" serve) ;;
	scanner-*) command=("${dir%/scanner}/bin/packhouse-scanner" serve) ;;
	storage-*)
		command=("$dir/bin/packhouse-storage" "--storage.name=$name" "--storage.dir=$dir/data/$name"
			"--storage.port=${ports[$name]}" "--storage.bulk_port=${ports[$name.bulk]}"
			"--storage.read_port=${ports[$name.read]-0}" "--storage.write_port=${ports[$name.write]-0}"
			"--storage.private=$(metrics_addresses "$name")")
		;;
	gateway-*)
		! separates_gateways || home=$dir/gateway keys=$dir/gateway/keys run=gateway/run
		command=("$dir/bin/packhouse-gateway" "--gateway.name=$(qualify_gateway_name "$name")"
			"--gateway.port=$((option[port] + ${name#gateway-} - 1))"
			"--gateway.private=$(metrics_addresses "$name")" "--gateway.handover=$run/$name.handover"
			"--cluster.key_file=$keys/$name" "--gateway.cache_dir=$dir/cache/$name")
		;;
	esac
	command+=("--config=$home/packhouse.conf" "--pidfile=$home/run/$name.pid")
}

# reads_setting NAME KEY: does the process read it? All are assumed to read a setting of another version.
reads_setting() {
	local reader=${1%%-*}
	reader=${reader/metadb/keeper}
	[[ ${readers_of_setting[$2]-$reader} = *$reader* ]]
}

# settings_of NAME: the lines of the shared configuration that the process reads, unless a flag in `command` overrides
# them
settings_of() {
	local line key flags=" ${command[*]}"
	while IFS= read -r line; do
		[[ $line =~ ^[[:blank:]]*([[:alpha:]][^ ]*) ]] || continue
		key=${BASH_REMATCH[1]}
		if [[ $flags != *" --$key="* ]] && reads_setting "$1" "$key"; then
			printf '%s\n' "$line"
		fi
	done <"$dir/packhouse.conf"
}

# certificate_sum: changes with the files that the gateways speak TLS with
certificate_sum() {
	local files
	mapfile -t files < <(sed -nE 's/^gateway\.tls_(certificate|key) = (.+)/\2/p' "$dir/packhouse.conf")
	[ ${#files[@]} = 0 ] || "${as_owner[@]}" sha256sum -- "${files[@]}" 2>/dev/null | sha256sum | cut -d ' ' -f 1
}

# list_wanted NAME: flags and settings, `key = value` a line, sorted alike for users of every language
list_wanted() {
	local word
	command_of "$1"
	{
		for word in "${command[@]}"; do
			[[ ! $word =~ ^--([^=]*)=(.*) ]] || echo "${BASH_REMATCH[1]} = ${BASH_REMATCH[2]}"
		done
		settings_of "$1"
		[[ $1 != gateway-* ]] || echo "certificate = $(certificate_sum)"
	} | LC_ALL=C sort
}

# note_start NAME [SUFFIX]: what it is started with now
note_start() {
	list_wanted "$1" | install_owned "$dir/run/$1.started${2-}"
}

# list_changes NAME: keys of what is wanted otherwise than the process was started with. Earlier versions also recorded
# settings that the process does not read.
list_changes() {
	local key wanted
	wanted=$(list_wanted "$1")
	[ "$wanted" != "$(<"$dir/run/$1.started")" ] || return 0
	LC_ALL=C comm -3 "$dir/run/$1.started" - <<<"$wanted" | while read -r key _; do
		! reads_setting "$1" "$key" || echo "$key"
	done | sort -u
}

# why_outdated NAME: names a replaced library or PostgreSQL program that the process or one of its children still uses.
# Fails if it cannot read the mappings. Shared memory and data files can also be mapped as deleted, and do not count.
why_outdated() {
	local pid pids=() reader=()
	find_pid "$1" || return 0
	if ! read -r _ <"/proc/$pid/maps"; then # see why_changed
		reader=(as_user_of "$pid")
		"${reader[@]}" grep -q . "/proc/$pid/maps" || return 1
	fi
	read -ra pids <"/proc/$pid/task/$pid/children"
	pids=("/proc/$pid" "${pids[@]/#//proc/}")
	LC_ALL=C "${reader[@]}" sed -nE '/^\S+ ..xp .* \(deleted\)$/!d
		s,.*/([[:alnum:]_.+-]+\.so|postgres)\b[^/]*$,\1 was replaced,p; T; q' "${pids[@]/%//maps}"
	return 0 # a child may have exited
} 2>/dev/null

# has_lost_cache NAME: a confined gateway creates its cache directory at startup, and cannot write to a disk that is
# mounted there later. Only confined processes have an empty core dump filter.
has_lost_cache() {
	local pid
	[[ $1 = gateway-* && -w $dir/cache && ! -e $dir/cache/$1 ]] && find_pid "$1" &&
		grep -qsx '0*' "/proc/$pid/coredump_filter"
}

# why_restart NAME: nothing when it runs as it should, or does not run
why_restart() {
	local why
	if [ "$1" = postgres ]; then
		why_outdated postgres | grep . || pg_why_unprotected
	else
		why=$(why_changed "$1")
		[ -n "$why" ] || ! has_lost_cache "$1" || why="its cache directory is missing"
		if [ -n "$why" ]; then echo "$why"; else why_outdated "$1"; fi
	fi
}

# why_changed NAME: nothing if a restart would use the same program and settings
why_changed() {
	local name=$1 pid changes
	find_pid "$name" || return 0
	command_of "$name"
	# In a container root may not look at other users' programs: their user may, unless these may listen on low
	# ports.
	if [[ ! /proc/$pid/exe -ef ${command[0]} ]] && ! cmp -s "/proc/$pid/exe" "${command[0]}" &&
		! as_user_of "$pid" cmp -s "/proc/$pid/exe" "${command[0]}"; then
		echo "new program"
	elif [ ! -f "$dir/run/$name.started" ]; then
		echo "its current settings are unknown"
	else
		changes=$(list_changes "$name")
		[ -z "$changes" ] || changes=$(grep -vx certificate <<<"$changes" | paste -sd ' ')
		[ -z "$changes" ] || echo "changed ${changes// /, }"
	fi
}
