# shellcheck shell=bash
# Progress bars for backup and restore. A background loop measures the work, and the client draws the bar
# (../client/progress.h). Neither is in the path of the data, so their failure cannot affect the command.

progress_pid=

# start_progress LABEL COMMAND…: on a terminal, runs COMMAND every second, which prints BYTES DONE TOTAL
start_progress() {
	local client
	[[ -t 2 && ${TERM:-dumb} != dumb ]] && find_client || return 0
	"$client" progress "$1" < <(
		exec 2>/dev/null 7<&- 8<&- 9<&- </dev/null # without the command's locks
		while measurement=$("${@:2}") && kill -0 $$ && echo "$measurement"; do sleep 1; done
	) >&2 2>/dev/null 7<&- 8<&- 9<&- &
	progress_pid=$!
}

# end_progress: keeps the exit status of the previous command
end_progress() {
	local status=$?
	if [ -n "$progress_pid" ]; then
		kill "$progress_pid" 2>/dev/null
		wait "$progress_pid" 2>/dev/null
		printf '\e[K' >&2
		progress_pid=
	fi
	return $status
}

# measure_copy TO FROM: for a file or directory that will be about as large as FROM
measure_copy() {
	local bytes
	bytes=$(disk_usage "$1")
	echo "$bytes $bytes $(disk_usage "$2")"
}

# measure_database BYTES_BEFORE EXPECTED_GROWTH
measure_database() {
	run_query "SELECT grown, grown, '$2' FROM (SELECT pg_database_size(current_database()) - $1) d (grown)"
}
