# shellcheck shell=bash
# `packhouse status`: reports the processes, the disks and any problems, with a remedy for each problem.

processes=() # lines of NAME STATE PID SINCE VERSION, separated by tabs
problems=()  # lines of WHAT HELP
hints=()     # recommendations, in the same form
nodes='{}'   # the output of `packhouse-metadb nodes --json`
bucket=null  # the output of `packhouse-metadb bucket status --json`

checks=()    # the pipes from which their findings are read

# The checks run in parallel, so that unreachable processes cost one timeout together. Each prints lines of KIND TEXT.
start_check() {
	local pipe
	exec {pipe}< <("$@")
	checks+=("$pipe")
}

finish_checks() {
	local pipe line
	for pipe in "${checks[@]}"; do
		while IFS= read -r -u "$pipe" line; do
			case ${line%% *} in
			process) processes+=("${line#* }") ;;
			problem) problems+=("${line#* }") ;;
			hint) hints+=("${line#* }") ;;
			nodes) nodes=${line#* } ;;
			bucket) bucket=${line#* } ;;
			esac
		done
	done
}

report_problem() {
	printf 'problem %s\t%s\n' "${1//[$'\t\n']/ }" "$2"
}

report_hint() {
	printf 'hint %s\t%s\n' "${1//[$'\t\n']/ }" "$2"
}

# run_metadb_briefly WORD…: times out after seconds if the database is unreachable, where commands usually wait
run_metadb_briefly() {
	run_clean PACKHOUSE_DATABASE_COMMAND_CONNECT_TIMEOUT=3s timeout 20 "$dir/bin/packhouse-metadb" "$@" \
		"--config=$dir/packhouse.conf"
}

# running_version PID: prints the version of the running program, which may be older than the file on disk
running_version() {
	"${as_owner[@]}" "/proc/$1/exe" --version 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)+' | head -n 1
}

# read_health_problems NAME: prints why the process is not ready or is degraded, or nothing if it is healthy
read_health_problems() {
	local said
	if ! said=$(read_private "$1" /readyz) || [ -z "$said" ]; then
		echo "not responding"
		return
	fi
	sed '1,/^\r*$/d' <<<"$said" | grep -vx ok | paste -sd ';' | sed 's/;/; /g'
}

explain_stopped() {
	if [[ $1 = storage-* ]] && ! has_data_directory "$1"; then
		report_problem "$1 is not running, because $(read_disk_link "$1") is missing" \
			"mount its disk, then run \`packhouse up\`"
	elif [ "$1" = postgres ] && "${as_owner[@]}" tail -n 20 "$dir/log/postgres.log" 2>/dev/null |
		awk '/ready to accept/ { full = 0 } /No space left on device/ { full = 1 } END { exit !full }'; then
		report_problem "postgres stopped because its disk was full" \
			"free some space, then run \`packhouse up\`"
	else
		report_problem "$1 is not running" \
			"start it with \`packhouse up\`; \`packhouse logs $1\` shows why it exited"
	fi
}

explain_health_problems() {
	local help="see \`packhouse logs $1 --problems\`"
	case $2 in
	*'packhouse-metadb adopt'*)
		help="if this is the right database, confirm it with \`packhouse adopt\`"
		if [[ $(read_private metadb /readyz) = *'taken over'* ]]; then
			help="another registry may have taken over the bucket: do not run \`packhouse adopt\`"
			help+=" until that registry is stopped permanently"
		fi
		;;
	*'no space left'*) help="add a disk with \`packhouse up --disk DIR\`" ;;
	esac
	report_problem "$1: $2" "$help"
}

inspect_process() {
	local name=$1 pid why state=ready
	if ! pid=$(pid_of "$name"); then
		printf 'process %s\tstopped\t\t\t\n' "$name"
		explain_stopped "$name"
		return
	fi
	if [ "$name" = postgres ]; then
		pg_ready || why="not responding"
	elif [ "$name" != scanner-1 ]; then # which has no listener; see inspect_scanners
		why=$(read_health_problems "$name")
	fi
	if [ -n "${why-}" ]; then
		state=troubled
		explain_health_problems "$name" "$why"
	fi
	[ "$name" = postgres ] || why=$(why_restart "$name")
	[ "$state" = troubled ] || [ -z "${why-}" ] ||
		report_hint "$name needs a restart: $why" "run \`packhouse up\`, which performs a rolling restart"
	printf 'process %s\t%s\t%s\t%s\t%s\n' "$name" "$state" "$pid" \
		"$(date -d "@$(stat -c %Y "/proc/$pid")" '+%F %T')" "$(running_version "$pid")"
}

inspect_writes() {
	[ "$(metric_of "$1" packhouse_storage_poisoned)" != 1 ] ||
		report_problem "a write to the disk of $1 has failed" \
			"check the kernel log, then replace the disk or restart the storage daemon"
}

# Pulls succeed without the chunk cache, so this is only a hint.
inspect_chunk_cache() {
	local workers
	workers=$(metric_of "$1" packhouse_gateway_cache_failing_workers)
	((${workers:-0} == 0)) ||
		report_hint "$1 could not use its chunk cache in the last five minutes, so pulls are slower" \
			"see \`packhouse logs $1 --problems\` and \"Unusable chunk cache\" in troubleshooting.md"
}

inspect_keeper_key() {
	[ "${option[keys]}" = yes ] && "${as_owner[@]}" test -e "$dir/data/keys/metadb.next" || return 0
	report_hint "the rotation of the keeper key is unfinished, and the old key is still in use" \
		"run \`packhouse up\`; with several hosts, see \"Keeper key rotation\" in the manual (keys.md)"
}

inspect_processes() {
	local i name names=()
	runs_postgres && names+=(postgres)
	runs_keeper && names+=(metadb)
	for name in "${names[@]}" "${known[@]}"; do
		start_check inspect_process "$name"
	done
	for ((i = 1; i <= option[gateways]; i++)); do
		start_check inspect_process "gateway-$i"
		start_check inspect_chunk_cache "gateway-$i"
	done
	for name in "${known[@]}"; do
		start_check inspect_writes "$name"
	done
	! uses_scanner || start_check as_scanner inspect_process scanner-1
}

inspect_keeper() {
	local lacking mode
	runs_keeper && lacking=$(metric_of metadb packhouse_keeper_partitions_lacking) || return 0
	((${lacking:-0} == 0)) ||
		report_problem "$lacking of 16384 partitions are under-replicated" \
			"the keeper repairs them automatically; if the number does not fall, a disk is missing or full"
	mode=$(metric_of metadb packhouse_keeper_mode)
	((${mode:-0} == 0)) || report_hint "writes are disabled: the registry is in read-only or maintenance mode" \
		"a site administrator can end this mode in the web UI, at /admin"
}

# inspect_disks: includes the disks of other hosts
inspect_disks() {
	local said name
	if ! said=$(run_metadb_briefly nodes --json 2>&1); then
		if process_runs postgres || ! runs_postgres; then
			report_problem "cannot list the storage daemons: ${said:-no response within 20 seconds}" \
				"check that PostgreSQL runs and is reachable"
		fi
		inspect_placement
		return
	fi
	nodes=${said##*$'\n'} # after any warnings about settings
	echo "nodes $nodes"
	while IFS=$'\t' read -r name said; do
		[[ " ${known[*]} " = *" $name "* ]] || report_problem "$name is unreachable" "start it on its host"
	done < <(jq -r '.nodes[] | select((.heard or .state == "out") | not) | [.name, ""] | @tsv' <<<"$nodes")
	while IFS=$'\t' read -r name said; do
		report_hint "$name is $said% full" \
			"add a disk with \`packhouse up --disk DIR\`, or delete unused images"
	done < <(jq -r '.nodes[] | select(.bytes > 0 and .used_bytes / .bytes > 0.85) |
		[.name, (.used_bytes * 100 / .bytes | floor)] | @tsv' <<<"$nodes")
	said=$(jq -r '.lost_blobs // 0' <<<"$nodes")
	[ "$said" = 0 ] || report_problem "lost layers: $said. Images that use them cannot be pulled" \
		"push those images again; see \"Lost layers\" in the manual (troubleshooting.md)"
	said=$(jq -r '.out_held_by // .moves.why_not // empty' <<<"$nodes")
	[ -z "$said" ] || report_problem "$said" "see \`packhouse nodes\`"
	said=$(jq -r '[.nodes[] | select(.enlarged).name] | join(" ")' <<<"$nodes")
	[ -z "$said" ] || report_hint "the disk of ${said// /, } has grown, but its share of the data has not" \
		"\`packhouse nodes admit $said\` gives it a larger share"
	inspect_placement
}

# PostgreSQL stops when it cannot create a WAL segment of 16 MiB, and needs several to start again.
inspect_database_disk() {
	local folder blocks size inodes free_inodes
	runs_postgres || return 0
	for folder in "$dir"/data/postgres{,/pg_wal}; do
		read -r blocks size inodes free_inodes < <(
			"${as_owner[@]}" stat -f -c '%a %S %c %d' "$folder" 2>/dev/null) || continue
		if ((blocks * size < 64 << 20)); then
			size="$((blocks * size >> 20)) MiB"
		elif ((inodes > 0 && free_inodes == 0)); then
			size="no inodes"
		else
			continue
		fi
		report_problem "the database's disk is full: $size free in $folder" \
			"free space or enlarge the disk, then run \`packhouse up\`; never delete files in $folder"
		return
	done
}

# report_lines PROBLEM_HELP NOTE_HELP ARGUMENT…: reports the "problem:" and "note:" lines of a packhouse-metadb command
report_lines() {
	local kind text
	while read -r kind text; do
		case $kind in
		problem:) report_problem "$text" "$1" ;;
		note:) report_hint "$text" "$2" ;;
		esac
	done < <(run_metadb_briefly "${@:3}" 2>/dev/null)
}

inspect_secrets() {
	report_lines "see \"Missing or lost key\" in the manual (secrets.md)" "\`packhouse secrets\`" secrets
}

inspect_bucket() {
	local output problem
	output=$(run_metadb_briefly bucket status --json 2>/dev/null)
	[[ $output = '{'* ]] || return 0 # there is no bucket, or inspect_disks reports the database
	echo "bucket $output"
	problem=$(jq -r '.problem // empty' <<<"$output")
	[ -z "$problem" ] ||
		report_problem "bucket: $problem" "\`packhouse bucket test\` checks the access to the bucket"
}

inspect_forges() {
	report_lines "\`packhouse sync --forges --dry-run\` shows the details" \
		"see \"Skipped and truncated objects\" in the manual (forge-sync-changes.md)" sync --status
}

# A failing remote is not a fault of this registry, and any account owner can create one, so it is only a hint.
inspect_remotes() {
	local what help
	while IFS=$'\t' read -r what help; do
		report_hint "$what" "$help"
	done < <(api_seconds=5 && api_get_all admin/remotes 2>/dev/null && jq -r '
		map(select(.disabled or (.active and (.status.state != "ok" or
			.status.failing + .status.conflicts > 0)))) |
		(sort_by(.mode, -.id)[:10][] | ["the remote \(.id) of \(.owner.login) (\(.mode), \(.url)) " +
			if .disabled then "is disabled, because its creator lost access"
			elif .status.state != "ok" then "is failing: \(.status.message // .status.state)"
			elif .status.failing > 0 then "has failing packages: \(.status.failing)"
			else "has conflicting tags: \(.status.conflicts)" end,
			"see `packhouse remote show \(.owner.login) \(.id)`"]),
		(select(length > 10) | ["more failing remotes: \(length - 10)", "see `packhouse remote list`"]) |
		@tsv' <<<"$answer")
}

inspect_placement() {
	local name devices=()
	jq -e '.nodes and ([.nodes[].host] | unique | length) >= .replicas' <<<"$nodes" >/dev/null && return
	for name in "${known[@]}"; do
		devices+=("$("${as_owner[@]}" stat -L -c %d "$dir/data/$name" 2>/dev/null)")
	done
	((${#known[@]} < 2)) || (($(printf '%s\n' "${devices[@]}" | sort -u | wc -l) > 1)) ||
		report_hint "all replicas are on one disk and would be lost together" \
			"use one disk per storage daemon: \`packhouse up --disk DIR --disk DIR --disk DIR\`"
}

# as_objects KEYS LINE…: converts tab-separated lines to a JSON array of objects
as_objects() {
	printf '%s\n' "${@:2}" | jq -Rsc --arg keys "$1" '($keys | split(" ")) as $keys | split("\n") |
		map(select(. != "") | split("\t") | [., $keys] | transpose | map({(.[1]): .[0]}) | add)'
}

print_json() {
	jq -nc --arg url "${environment[PACKHOUSE_URL]}" --arg dir "$dir" --argjson nodes "$nodes" \
		--argjson bucket "$bucket" \
		--argjson processes "$(as_objects 'name state pid since version' "${processes[@]}")" \
		--argjson problems "$(as_objects 'what help' "${problems[@]}")" \
		--argjson hints "$(as_objects 'what help' "${hints[@]}")" \
		'{well: ($problems == []), $url, $dir, $processes, copies: $nodes.replicas, disks: ($nodes.nodes // []),
		$bucket, $problems, $hints}'
}

print_findings() {
	local line
	printf '\n%s\n' "$1"
	for line in "${@:2}"; do
		printf '  %s\n      %s\n' "${line%%$'\t'*}" "${line#*$'\t'}"
	done
}

print_status() {
	echo "$(public_url 2>/dev/null), in $dir" # packhouse.conf may be missing
	[ ${#processes[@]} -eq 0 ] || {
		printf '\nPROCESS\tSTATE\tPID\tSINCE\tVERSION\n'
		printf '%s\n' "${processes[@]}"
	} | align_columns
	jq -r 'def gib: . / 1073741824 * 10 | round / 10 | tostring + " GiB";
		if .nodes then [""], ["DISK", "STATE", "USED", "SIZE", "ZONE"], (.nodes[] |
			[.name, if .heard then .state else "unreachable" end, (.used_bytes | gib), (.bytes | gib),
			.zone])
		else empty end | @tsv' <<<"$nodes" | align_columns
	jq -r 'select(.nodes) | "Replicas of each layer: \(.replicas)" +
		if .lost_blobs > 0 then " (except lost layers)" else "" end, (select(any(.nodes[]; .shares_filesystem))
		| "The free space of a shared file system is divided equally among its daemons.")' <<<"$nodes"
	jq -r 'values | "\nBucket: \(.url), mode \(.mode)\(if .read_only then ", read-only" else "" end), " +
		if .stale then "state unknown" elif .reachable then "reachable" else "unreachable" end,
		(select(.stale | not) | "Layers in the bucket: \(.stored_blobs); only there: \(.cold_blobs); " +
			"waiting to be copied: \(.waiting_blobs)")' <<<"$bucket"
	[ ${#problems[@]} -eq 0 ] || print_findings "Problems:" "${problems[@]}"
	[ ${#hints[@]} -eq 0 ] || print_findings "Recommendations:" "${hints[@]}"
	[ ${#problems[@]} -gt 0 ] || printf '\nNo problems found.\n'
}

# has_recent_backup: succeeds if `packhouse backup` or WAL archiving has run in the last two days
has_recent_backup() {
	[ -n "$("${as_owner[@]}" find "$dir/run/backup" "$dir/data/postgres/pg_wal/archive_status" -mtime -2 \
		'(' -name backup -o -name '*.done' ')' 2>/dev/null)" ]
}

inspect_backup() {
	local what='there is no backup yet'
	"${as_owner[@]}" test ! -e "$dir/run/backup" || what='the last backup is more than two days old'
	report_hint "$what" "run \`packhouse backup DIR\` every night"
}

# inspect_registry: runs the checks that are possible in the registry's current state
inspect_registry() {
	start_check inspect_database_disk
	if [ -e "$dir/run/needs-restore" ]; then
		start_check report_problem "a restore was interrupted, or is still running" \
			"run \`packhouse restore\` again"
	elif [ ! -e "$dir/packhouse.conf" ]; then
		start_check report_problem "packhouse.conf is missing: a restore or the first start has not finished" \
			"run the same \`packhouse restore\` or \`packhouse up\` again"
	elif any_process_runs; then
		settle_postgres
		inspect_processes
		start_check inspect_keeper
		start_check inspect_keeper_key
		start_check inspect_disks
		start_check inspect_secrets
		start_check inspect_bucket
		! runs_keeper || start_check inspect_forges
		is_joined || start_check inspect_remotes
		is_joined || start_check inspect_scanners
		is_joined || has_recent_backup || start_check inspect_backup
	else
		start_check report_problem "the registry is not running" "start it with \`packhouse up\`"
	fi
	finish_checks
}

status() {
	read_environment
	settle_account
	read_registry
	inspect_registry
	if [ -n "${flag[json]-}" ]; then print_json; else print_status; fi | printable
	[ ${#problems[@]} -eq 0 ]
}
