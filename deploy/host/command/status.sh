# shellcheck shell=bash
# `packhouse status` on a host: checks this host's processes and files, which must work while the registry is down, and
# adds the results to the status from packhouse-metadb. The client prints it.

checks=() # the pipes from which the results are read

# The checks run in parallel, so that unreachable processes cost one timeout together. They print tab-separated lines.
start_check() {
	local pipe
	exec {pipe}< <("$@")
	checks+=("$pipe")
}

# report_finding SEVERITY CODE WHAT HELP
report_finding() {
	printf 'finding\t%s\t%s\t%s\t%s\n' "$1" "$2" "${3//[$'\t\n']/ }" "$4"
}

# running_version PID: prints the version of the running program, which may be older than the file on disk.
# The service account has no access to the program of a gateway with its own account, which could be any.
running_version() {
	local file=/proc/$1/exe
	[[ ! $file -ef $dir/bin/packhouse-gateway ]] || file=$dir/bin/packhouse-gateway
	"${as_owner[@]}" "$file" --version 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)+' | head -n 1
}

# start_time PID. The timestamps of /proc/PID only tell when that directory was first accessed.
start_time() {
	local stat fields boot
	read -r stat 2>/dev/null <"/proc/$1/stat" || return 0
	read -ra fields <<<"${stat##*) }" # from the third field on
	boot=$(sed -n 's/^btime //p' /proc/stat)
	date -d "@$((boot + fields[19] / $(getconf CLK_TCK)))" '+%F %T'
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
		report_finding critical process_stopped \
			"$1 is not running, because $(read_disk_link "$1") is missing" \
			"mount its disk, then run \`packhouse up\`"
	elif [ "$1" = postgres ] && "${as_owner[@]}" tail -n 20 "$dir/log/postgres.log" 2>/dev/null |
		awk '/ready to accept/ { full = 0 } /No space left on device/ { full = 1 } END { exit !full }'; then
		report_finding critical process_stopped "postgres stopped because its disk was full" \
			"free some space, then run \`packhouse up\`"
	else
		report_finding critical process_stopped "${1/metadb/keeper} is not running" \
			"start it with \`packhouse up\`; \`packhouse logs ${1/metadb/keeper}\` shows why it exited"
	fi
}

inspect_process() {
	local name=$1 title=${1/metadb/keeper} pid why state=ready
	local help="run \`packhouse up\`, which restarts one process at a time"
	if ! pid=$(pid_of "$name"); then
		printf 'process\t%s\tstopped\t\t\t\n' "$name"
		explain_stopped "$name"
		return
	fi
	if [ "$name" = postgres ]; then
		pg_ready || why="not responding"
	elif [ "$name" != scanner-1 ]; then # which has no listener
		why=$(read_health_problems "$name")
	fi
	if [ -n "${why-}" ]; then
		state=troubled
		report_finding critical process_not_ready "$title: $why" "see \`packhouse logs $title --problems\`"
	elif [[ $name = gateway-* &&
		$(read_private "$name" /metrics) = *$'\npackhouse_gateway_database_fallback '[1-9]* ]]; then
		state=fallback
		report_finding critical database_fallback \
			"$name cannot use the primary database, and reads from the standby" \
			"\`packhouse logs $name --problems\` shows why"
	fi
	why=$(why_restart "$name")
	[ "$name" != postgres ] || help+="; requests may fail briefly while PostgreSQL restarts"
	[ "$state" = troubled ] || [ -z "${why-}" ] ||
		report_finding info restart_needed "$title needs a restart: $why" "$help"
	printf 'process\t%s\t%s\t%s\t%s\t%s\t%s\n' "$name" "$state" "$pid" "$(start_time "$pid")" \
		"$(running_version "$pid")" "$(user_of "$pid")"
}

inspect_keeper_key() {
	[ -z "${ports[metadb.open]-}" ] || report_finding warning cluster_keys_missing \
		"the keeper accepts storage daemons without a key, so other programs can read and change layers" \
		"run \`packhouse up\`; see \"Daemons without a key\" in the manual (keys.md)"
	"${as_owner[@]}" test -e "$dir/data/keys/metadb.next" || return 0
	report_finding info key_rotation_unfinished \
		"the rotation of the keeper key is unfinished, and the old key is still in use" \
		"run \`packhouse up\`; with several hosts, see \"Keeper key rotation\" in the manual (keys.md)"
}

# The package is installed even if its `up` fails, and it upgrades only the machine's own registry.
inspect_programs() {
	has_source || cmp -s "$root/../../bin/packhouse-gateway" "$dir/bin/packhouse-gateway" ||
		report_finding warning upgrade_unfinished "the registry does not use the installed programs" \
			"run \`packhouse up\`, and correct any error that it reports"
}

# Only a hint if the account was disabled, which may be intended and which `up` does not undo.
inspect_admin_token() {
	local login usable severity=warning help="run \`packhouse up\` to replace it"
	find_revoked_token "${environment[PACKHOUSE_ADMIN_TOKEN]-}" || return 0
	[ "$usable" = t ] || severity=info help='see "Lost administrator token" in the manual (troubleshooting.md)'
	report_finding "$severity" admin_token_revoked \
		"PACKHOUSE_ADMIN_TOKEN of $login is revoked, so this host's commands cannot use the API" "$help"
}

# inspect_gateway_account: only root can separate the accounts
inspect_gateway_account() {
	local file
	[ $EUID = 0 ] && ((option[gateways] > 0)) || return 0
	if ! separates_gateways; then
		report_finding info gateway_account_shared \
			"gateways run as $owner, the user of the database and the storage daemons" \
			"run \`packhouse up --gateway-account\`; see \"Process isolation\" in the manual (security.md)"
		return
	fi
	for file in "$dir/data/keys/secrets" $(list_gateway_inputs); do
		[ ! -e "$file" ] || as_gateway test_as_owner -r "$file" ||
			report_finding warning gateway_file_unreadable "the user $gateway_user cannot read $file" \
				"give each version of it the user $owner, the group $gateway_user and the mode 0640"
	done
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
	done
	! uses_scanner || start_check as_scanner inspect_process scanner-1
}

# Times out after seconds if the database is unreachable, where commands usually wait.
read_registry_status() {
	local output
	output=$(run_clean PACKHOUSE_DATABASE_COMMAND_CONNECT_TIMEOUT=3s timeout 40 "$dir/bin/packhouse-metadb" status \
		--json "--config=$dir/packhouse.conf" 2>&1)
	grep '^{"stale"' <<<"$output" || report_finding critical database_unavailable \
		"cannot read the list of problems: ${output:-no response within 40 seconds}" \
		"check that PostgreSQL is reachable; \`packhouse up\` updates outdated programs"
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
		report_finding critical database_disk_full "the database's disk is full: $size free in $folder" \
			"free space or enlarge the disk, then run \`packhouse up\`; never delete files in $folder"
		return
	done
}

# merge_results: converts the lines of all checks to the output of --json
merge_results() {
	sed 's/packhouse-metadb adopt/packhouse adopt/g' |
		jq -Rnc --arg url "${environment[PACKHOUSE_URL]}" --arg dir "$dir" --arg site "${setting[site.name]-}" '
		[inputs | split("\t")] | ((.[][0] | fromjson?) // {}) as $registry |
		(map(select(.[0] == "finding") | {code: .[2], severity: .[1], summary: .[3], remedy: .[4], count: 1,
			details: [.[3]]}) + ($registry | .findings // .problems)) as $findings |
		[$findings[] | {what: (.details[], (.count - (.details | length) | select(. > 0) | "and \(.) more")),
			help: .remedy, code, severity}] as $lines |
		{stale: true, deployment: "host", $site, components: [], disks: [], copies: null, bucket: null} +
		$registry + {well: all($findings[]; .severity == "info"), $url, $dir,
			findings: [("critical", "warning", "info") as $s | $findings[] | select(.severity == $s)],
			processes: map(select(.[0] == "process") |
				{name: .[1], state: .[2], pid: .[3], since: .[4], version: .[5], user: (.[6] // "")}),
			problems: ($lines | map(select(.severity != "info"))),
			hints: ($lines | map(select(.severity == "info")))}'
}

# print_status JSON terminal|pipe. The remedies get the command that selects this registry.
print_status() {
	local command=packhouse default=/var/lib/packhouse text
	! has_source || printf -v command %q "$0"
	! has_source || default=$root/var
	[ "$dir" -ef "${PACKHOUSE_DIR:-$default}" ] || printf -v command '%s --dir %q' "$command" "$dir"
	echo "$(public_url 2>/dev/null), in $dir" # packhouse.conf may be missing
	jq -r '[.processes[] | select(.name | test("^gateway-")).user | select(. != "")] | unique |
		select(length > 0) | "Gateways run as the user \(join(" and "))"' <<<"$1"
	! is_site || echo "Second site ${setting[site.name]} of ${setting[site.primary_url]-}"
	if ! find_client || ! text=$("$client" print-status "$2" "$command" <<<"$1" 2>/dev/null); then
		text=$(jq -r '(.problems[], .hints[] | "\(.severity): \(.what) (\(.code))\n  \(.help).\n"),
			"The full report needs the programs of this release: run `packhouse up`."' <<<"$1")
		text=${text//\`packhouse /"\`$command "}
	fi
	printf '\n%s\n' "$text"
}

# inspect_registry: runs the checks that are possible in the registry's current state
inspect_registry() {
	local pipe
	start_check inspect_database_disk
	if [ -e "$dir/run/needs-restore" ]; then
		start_check report_finding critical restore_unfinished \
			"a restore was interrupted, or is still running" "run \`packhouse restore\` again"
	elif [ ! -e "$dir/packhouse.conf" ]; then
		start_check report_finding critical restore_unfinished \
			"packhouse.conf is missing: a restore or the first start has not finished" \
			"run the same \`packhouse restore\` or \`packhouse up\` again"
	elif any_process_runs; then
		settle_postgres
		inspect_processes
		start_check inspect_programs
		start_check inspect_keeper_key
		start_check inspect_gateway_account
		start_check inspect_admin_token
		start_check read_registry_status
	else
		start_check report_finding critical registry_stopped "the registry is not running" \
			"start it with \`packhouse up\`"
	fi
	for pipe in "${checks[@]}"; do cat <&"$pipe"; done
}

status() {
	local report output=pipe
	[ ! -t 1 ] || output=terminal
	read_environment
	settle_account
	read_registry
	report=$(inspect_registry | merge_results) || exit
	if [ -n "${flag[json]-}" ]; then echo "$report"; else print_status "$report" $output; fi | printable
	jq -e .well <<<"$report" >/dev/null
}
