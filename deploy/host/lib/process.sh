# shellcheck shell=bash
# Starting, finding, waiting for and stopping the processes of one cluster.
#
# A process is known by its name (postgres, metadb, storage-1, gateway-1, …) and DIR/run/NAME.pid. A pid file may be
# stale, and its number may belong to somebody else by now: it counts only when that process's command line names
# this cluster's own file or folder.

clean_environment=(PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/ LANG=C.UTF-8)
declare -A child=() # pid of what this run of deploy/up started
touched=no           # did this run start or stop anything?
as_owner=()          # command prefix that makes a command run as the cluster's account: lib/account.sh

# mark_of NAME: sets `marks`, what tells this process of this cluster from all others: one of them is a whole argument
# of its command line
marks=()
mark_of() {
	case $1 in
	postgres) marks=("$dir/data/postgres") ;;
	gateway-*) marks=("--pidfile=$dir"/{,gateway/}"run/$1.pid") ;; # see lib/gateway_account.sh
	*) marks=("--pidfile=$dir/run/$1.pid") ;;
	esac
}

# find_pid NAME: sets `pid`, or fails if the process does not run. It is called often, so it does not fork.
find_pid() {
	local word words=()
	pid=
	read -r pid <"$dir/run/$1.pid" || [[ $1 != gateway-* ]] || read -r pid <"$dir/gateway/run/$1.pid"
	[[ $pid =~ ^[0-9]+$ ]] || return 1
	mapfile -d '' -t words <"/proc/$pid/cmdline"
	mark_of "$1"
	for word in "${words[@]}"; do
		[[ $word != "${marks[0]}" && $word != "${marks[-1]}" ]] || return 0
	done
	return 1
} 2>/dev/null

pid_of() {
	local pid
	find_pid "$1" && echo "$pid"
}

user_of() {
	id -un "$(awk '$1 == "Uid:" { print $2 }' "/proc/$1/status")"
} 2>/dev/null

process_runs() {
	pid_of "$1" >/dev/null
}

# pids_of NAME: all processes of this name: beside the one in the pid file a gateway that drains, or gets ready to take
# over. Their children (workers) have the same command line and are left out.
pids_of() {
	local file pid stat main='' all=' ' files=(/proc/[0-9]*/cmdline)
	find_pid "$1" && main=$pid && echo "$main"
	[ "$1" != postgres ] || return 0
	mark_of "$1" # which must not be in grep's own command line
	while read -r file; do
		file=${file#/proc/}
		all+="${file%/cmdline} "
	done < <(exec grep --file=- -lzxF "${files[@]}" <<<"${marks[0]}"$'\n'"${marks[-1]}" 2>/dev/null)
	for pid in $all; do
		[ "$pid" != "$main" ] && read -r stat 2>/dev/null <"/proc/$pid/stat" || continue
		stat=${stat##*) ? } # the parent comes next
		[[ $all = *" ${stat%% *} "* ]] || echo "$pid"
	done
}

# is_alive NAME PID: is this still one of that name?
is_alive() {
	[[ $'\n'$(pids_of "$1")$'\n' = *$'\n'$2$'\n'* ]]
}

# list_process_names [PREFIX…]: prints the processes that a pid file or a command line names, in the order of the
# prefixes. The default is all processes, in the order in which they must be stopped.
list_process_names() {
	local group name found='' files=(/proc/[0-9]*/cmdline)
	[ $# -gt 0 ] || set -- gateway- metadb storage- postgres
	mapfile -d '' -t files < <(exec grep --file=- -ahzF "${files[@]}" 2>/dev/null \
		<<<"--pidfile=$dir/run/"$'\n'"--pidfile=$dir/gateway/run/")
	for name in "$dir"/run/*.pid "${files[@]}"; do
		[[ ! $name =~ /([a-z0-9-]+)\.pid$ ]] || found+=${BASH_REMATCH[1]}$'\n'
	done
	found=$(exec sort -uV <<<"$found")
	for group; do
		for name in $found; do
			[[ $name != "$group"* ]] || echo "$name"
		done
	done
}

any_process_runs() {
	local name
	for name in $(list_process_names); do
		if process_runs "$name"; then
			return 0
		fi
	done
	return 1
}

# The environment of started processes: clean, but a build with sanitizers may be told how to report, and one with
# failpoints (proto/async/failpoint.h) where to look for them.
build_environment() {
	local name
	for name in ASAN_OPTIONS UBSAN_OPTIONS LSAN_OPTIONS TSAN_OPTIONS PACKHOUSE_FAILPOINTS; do
		if [ -n "${!name-}" ]; then
			clean_environment+=("$name=${!name}")
		fi
	done
}

# run_clean COMMAND...: runs it as the cluster's account with a clean environment, and waits for it.
run_clean() {
	(cd "$dir" && exec "${as_owner[@]}" env -i "${clean_environment[@]}" "$@" </dev/null 9>&-)
}

# run_logged NAME COMMAND...: run_clean, with its words in DIR/log/NAME.log, which the account opens itself
run_logged() {
	local log=$dir/log/$1.log
	shift
	# Older versions let root write these files.
	# shellcheck disable=SC2016 # expanded by the inner shell
	run_clean sh -c '[ -w "$0" ] || rm -f "$0"; (umask 027 && : >>"$0"); exec "$@" >>"$0" 2>&1' "$log" "$@"
}

has_touched() {
	[ $touched = yes ]
}

# start_process NAME COMMAND...: starts it in the background, output to DIR/log/NAME.log.
start_process() {
	local name=$1 log=$dir/log/$1.log user=("${as_owner[@]}") account=()
	shift
	say "starting $name"
	touched=yes
	[ ! -e "$dir/run/$name.pid" ] || process_runs "$name" || rm -f "$dir/run/$name.pid"
	[[ $name != gateway-* ]] || place_gateway_files "$name"
	if [[ $name = gateway-* ]] && separates_gateways; then
		log=$dir/gateway/log/$name.log account=(as_gateway) user=("${as_gateway_process[@]}")
	fi
	(umask 027 && "${account[@]}" run_clean touch "$log") || die "the user of $name cannot write $log"
	if has_units; then
		start_unit "$name" "$@"
		return
	fi
	(
		cd "$dir" || exit 1
		ulimit -n "$(ulimit -Hn)"
		umask 077
		# none of these forks, so that the pid of this subshell becomes the pid of the program.
		# The account can trace it, so it first loses the caller's terminal and environment.
		# shellcheck disable=SC2016 # expanded by the inner shell
		exec setsid env -i "${clean_environment[@]}" "${user[@]}" \
			sh -c 'exec "$@" >>"$0" 2>&1' "$log" "$@" </dev/null &>/dev/null 9>&-
	) &
	child[$name]=$!
}

# probe PORT PATH: GET from the private listener on 127.0.0.1:PORT; succeeds when the answer is 200 and just "ok":
# a gateway that can be read from only says so after its 200. That disks are full, or that
# uploads wait for an operator, is no reason to wait.
probe() {
	local line=
	read -rt 3 line < <(
		exec 2>/dev/null 8>&- 9>&- 3<>"/dev/tcp/127.0.0.1/$1" && printf 'GET %s HTTP/1.0\r\n\r\n' "$2" >&3 &&
			mapfile -t line <&3 && [[ ${line[0]-} = "HTTP/1."?" 200"* &&
			${line[-1]} = @(ok|*"no space left"*|*"packhouse-metadb adopt"*) ]] && echo ok
	)
	case $? in
	0 | 1) ;;
	*) kill -s KILL $! 2>/dev/null ;; # the timeout
	esac
	[ "$line" = ok ]
}

# The last words of a process that did not come up.
die_with_log() {
	local name=$1
	shift
	tail -n 8 "$dir/log/$name.log" | printable >&2
	die "$name $*; the lines above are the end of $dir/log/$name.log"
}

# has_ended NAME: the process that this run started (its pid file may be missing yet), or that it found running
has_ended() {
	if [ -n "${child[$1]-}" ]; then
		! kill -0 "${child[$1]}" 2>/dev/null
	else
		! process_runs "$1"
	fi
}

# why_not_ready NAME: prints the reason that the process gives at /readyz, if any
why_not_ready() {
	[ -z "${ports[$1.private]-}" ] || read_private "$1" /readyz | sed -n '1{/ 503/!q}; 1,/^\r$/d; p; q' | printable
}

# rebuild_seconds NAME: the time that a storage daemon gets to rebuild its index, as after a restore, at 10 MB/s
rebuild_seconds() {
	local size=0
	[[ $1 != storage-* ]] || size=$("${as_owner[@]}" du -smx "$dir/data/$1/" 2>/dev/null | cut -f 1)
	[[ $size =~ ^[0-9]{1,12}$ ]] || size=0
	echo $((size / 10))
}

# wait_until NAME SECONDS COMMAND...: until COMMAND succeeds; dies when the process ends before or time is up.
wait_until() {
	local name=$1 limit=$2 begin=$SECONDS told=$SECONDS reason extra=
	shift 2
	until "$@"; do
		if has_ended "$name"; then
			die_with_log "$name" "exited before it became ready"
		fi
		((SECONDS - begin < limit)) || ((SECONDS - begin < limit + ${extra:=$(rebuild_seconds "$name")})) ||
			die_with_log "$name" "is not ready after $((limit + extra)) seconds"
		if ((SECONDS - told >= 10)); then
			reason=$(why_not_ready "$name")
			say "still waiting for $name${reason:+: $reason}"
			told=$SECONDS
		fi
		sleep 0.$((SECONDS - begin < 2 ? 1 : 4))
	done
}

# stop_processes SIGNAL SECONDS NAME...: asks all of them, waits for all, kills those that are left after SECONDS.
stop_processes() {
	local signal=$1 limit=$2 begin=$SECONDS name pid pids
	shift 2
	! has_units || stop_units "$@"
	for name in "$@"; do
		pids=$(pids_of "$name")
		[ -n "$pids" ] || continue
		say "stopping $name"
		touched=yes
		for pid in $pids; do
			kill -s "$signal" "$pid" 2>/dev/null || ! is_alive "$name" "$pid" ||
				die "no permission to stop $name (process $pid): run this command as the user who" \
					"started it"
		done
	done
	for name in "$@"; do
		while pids=$(pids_of "$name") && [ -n "$pids" ]; do
			if ((SECONDS - begin >= limit)); then
				say "$name did not stop in $limit seconds; killing it"
				mapfile -t pids <<<"$pids"
				kill -s KILL "${pids[@]}" 2>/dev/null
			fi
			sleep 0.1
		done
		[[ ! -e $dir/run/$name.pid && ! -L $dir/run/$name.pid ]] || rm -f "$dir/run/$name.pid"
	done
}

# stop_scanner: its files are in DIR/scanner (lib/scanner.sh)
stop_scanner() {
	[ -d "$dir/scanner" ] || return 0
	has_units # caches its result, which depends on the registry's directory
	dir=$dir/scanner stop_processes TERM 30 scanner-1
}

# stop_servers: stops everything except PostgreSQL
stop_servers() {
	local names
	stop_scanner
	mapfile -t names < <(list_process_names gateway-)
	stop_processes TERM 40 "${names[@]}"
	stop_processes TERM 20 metadb
	mapfile -t names < <(list_process_names storage-)
	stop_processes TERM 60 "${names[@]}"
}

# Stops the whole cluster: users first, the database last.
stop_cluster() {
	stop_servers
	stop_processes INT 60 postgres # PostgreSQL's "fast" shutdown: ends sessions, writes a checkpoint
}
