# shellcheck shell=bash
# `packhouse refresh`: the unattended part of `up`, for a daily timer. It renews the generated certificate, and restarts
# processes whose libraries were replaced if that fails no request and applies no other change. It writes no
# configuration and starts nothing that is stopped. The remaining restarts and its own failure become problems of the
# registry (metadb/schema/functions/operations/host_refresh.sql), until the next run or `up`.

refresh_wait=7200 # seconds to wait for `up`, a backup or another host
pending_restarts=()

sql_literal() {
	echo "'${1//\'/\'\'}'"
}

# host_arguments: the SQL arguments that identify this host
host_arguments() {
	echo "$(sql_literal "${option[joined]}"), $(sql_literal "$(host_name)")"
}

# report_refresh RESTARTS ERROR: both are SQL values
report_refresh() {
	query_registry "SELECT host_refresh_end($(host_arguments), $1, $2)" >/dev/null
}

# take_refresh_lease: also renews it. Fails if another host has it.
take_refresh_lease() {
	local taken
	taken=$(query_registry "SELECT host_refresh_begin($(host_arguments))") ||
		die "cannot write to the database; check \`packhouse status\`"
	[ "$taken" = t ]
}

# await_refresh_turn: locks the registry, or fails if it is stopped. It holds no lock while it waits.
await_refresh_turn() {
	local tries
	exec 9>>"$dir/.lock" || die "cannot write to $dir: run this command as the user who started the registry"
	for ((tries = 0; tries < refresh_wait / 5; tries++)); do
		if flock -n 9; then
			any_process_runs && [ ! -e "$dir/run/needs-restore" ] || return 1
			flock -n "$dir" true && take_refresh_lease && return
			flock -u 9
		fi
		((tries > 0)) || say "waiting for $up, a backup or another host to finish"
		sleep 5
	done
	die "$up, a backup or another host was still busy after $((refresh_wait / 3600)) hours"
}

# refresh_certificate: the gateways notice the new files
refresh_certificate() {
	[ "$(read_setting gateway.tls_certificate)" = "$dir/tls/server.crt" ] || return 0
	cd "$dir/tls" || die "cannot enter $dir/tls"
	certificate_is_good || renew_certificate
}

# can_spare_daemon: a ready daemon may be unable to write, for example to a full disk, so the problems count too
can_spare_daemon() {
	copies_are_whole && sleep 4 && copies_are_whole && read_registry_status |
		jq -en 'input | .findings // .problems |
		all(.severity != "critical" and .code != "daemon_unreachable" and .code != "replicas_missing")'
} &>/dev/null

# why_daemon_needed: waits for the replicas that the previous restart left to repair
why_daemon_needed() {
	local name count
	for name in "${known[@]}"; do
		process_runs "$name" || { echo "$name is not running" && return; }
	done
	count=$(read_replica_count)
	((${count:-0} >= 3)) || { echo "with fewer than three replicas, requests would fail" && return; }
	until can_spare_daemon; do
		((SECONDS < deadline)) || { echo "the registry is degraded" && return; }
		sleep 2
	done
}

# why_gateway_needed NAME: a replaced gateway aborts its transfers after gateway.drain_timeout. Unless that is long,
# this waits for a moment without requests.
why_gateway_needed() {
	local timeout
	# The service account controls this output, and (( )) would run commands in anything but a number.
	timeout=$(run_metadb_as_owner --dump | sed -nE 's/^gateway\.drain_timeout = ([0-9]+[a-z]+)$/\1/p')
	timeout=$(seconds_of "$timeout")
	until ((timeout >= 600)) || [ "$(metric_of "$1" packhouse_gateway_requests_running)" = 0 ]; do
		((SECONDS < deadline)) ||
			{ echo "it is never idle, and gateway.drain_timeout is less than 10m" && return; }
		sleep 0.5
	done
}

# why_restart_unsafe NAME: prints nothing if the process can restart unattended
why_restart_unsafe() {
	local deadline=$((SECONDS + 300)) # for the waits above
	if [ "$1" = postgres ]; then
		echo "requests would fail briefly"
	elif [ -n "$(why_changed "$1")" ]; then
		echo "a restart would apply other settings or another build"
	elif command_of "$1" && ! run_clean "${command[0]}" --version &>/dev/null; then
		echo "its program does not run with the new libraries"
	elif [ "$1" != scanner-1 ] && ! process_ready "$1"; then
		echo "it is not ready"
	elif [[ $1 = storage-* ]]; then
		why_daemon_needed
	elif [[ $1 = gateway-* ]]; then
		why_gateway_needed "$1"
	fi
}

# refresh_process NAME [as_scanner]
refresh_process() {
	local name=$1 why obstacle='' interrupted=''
	shift
	"$@" process_runs "$name" || return 0
	why=$("$@" why_outdated "$name") || why="its libraries may be outdated" obstacle="cannot read /proc/PID/maps"
	[[ $name != postgres || -n $why ]] || why=$(pg_why_unprotected)
	[ -n "$why" ] || return 0
	take_refresh_lease || obstacle="another host is restarting its processes"
	[ -n "$obstacle" ] || obstacle=$("$@" why_restart_unsafe "$name") || obstacle="the safety checks failed"
	if [ -n "$obstacle" ]; then
		pending_restarts+=("$name on $(host_name) needs a restart: $why; $obstacle")
		say "${pending_restarts[-1]}"
		return
	fi
	"$@" process_runs "$name" || return 0 # it may have been stopped during the wait
	trap 'interrupted=yes' INT TERM HUP   # the next run would not start a process that this one has stopped
	case $name in
	gateway-*) replace_gateway "$name" "$why" ;;
	scanner-*) as_scanner restart_scanner "$why" || die "$name did not restart" ;;
	*) restart_one "$name" "$why" ;;
	esac
	trap - INT TERM HUP
	[ -z "$interrupted" ] || die "interrupted after the restart of $name; repeat the command"
}

refresh() {
	local name
	settle_account
	build_environment
	pg_bin=$(list_postgres | sed -n '$s/^[^ ]* //p') # any version's psql can report
	# The other options are read under the lock, because `up` may be changing them.
	option[joined]=$(sed -nE 's/^joined *= *([0-9]+).*/\1/p' "$dir/packhouse.options" | grep -m 1 . || echo 0)
	trap 'report_refresh NULL "$(sql_literal "${fatal_error-it was interrupted}")"' EXIT
	if ! await_refresh_turn; then
		trap - EXIT
		show_done "the registry is not running; nothing was changed"
		return
	fi
	read_registry
	refresh_certificate
	share_gateway_inputs
	# The service account can create pid files with any name.
	for name in $(list_process_names gateway- storage- | grep -xE '[a-z]+-[0-9]+') metadb postgres; do
		refresh_process "$name"
	done
	[ ! -d "$dir/scanner" ] || refresh_process scanner-1 as_scanner
	report_refresh "$(sql_literal "$(printf '%s\n' "${pending_restarts[@]}")")" NULL ||
		die "cannot write the result to the database"
	trap - EXIT
	show_done "restarts that are left for \`$up\`: ${#pending_restarts[@]}"
}
