# shellcheck shell=bash
# Brings what runs to this build and these settings, one process after the other, so that no push and no pull fails:
#
#   database (schema) ─▶ keeper ─▶ storage daemons, each when all copies are whole ─▶ gateways, each hands its port on
#
# What is to be done is found out anew each time (lib/wanted.sh), so whatever was interrupted is finished by the next
# deploy/up. What does not run is started.

whole_limit=600  # seconds that copies get to be whole
unready_limit=10 # seconds without an answer after which a daemon is not taken for a busy one
drain_limit=60   # seconds that deploy/up waits for a gateway that has been replaced

port_hint() {
	echo "stop that program, or run $down$(dir_option) and remove the port's line from $dir/packhouse.ports"
}

# Refuses to start on a port that somebody else has. A process that was just killed may hold it for a moment.
check_port_free() {
	local name=$1 port=$2 hint=$3 tries=100
	while port_is_taken "$port"; do
		((tries-- > 0)) || die "port $port, needed for $name, is $(name_holder "$port"): $hint"
		sleep 0.1
	done
}

# start_one NAME: one that does not run
start_one() {
	local name=$1
	case $name in
	gateway-*) check_port_free "$name" $((option[port] + ${name#gateway-} - 1)) "choose another with --port" ;;
	*) check_port_free "$name" "${ports[$name]}" "$(port_hint)" ;;
	esac
	[[ $name != storage-* ]] || create_data_directory "$name"
	note_start "$name"
	command_of "$name"
	start_process "$name" "${command[@]}"
	[[ $name != storage-* ]] || allow_daemon_key "$name"
}

# restart_one NAME WHY
restart_one() {
	say "restarting $1: $2"
	stop_processes TERM 60 "$1"
	start_one "$1"
	wait_until "$1" 600 process_ready "$1"
}

# process_ready NAME: it runs and says that it is ready
process_ready() {
	process_runs "$1" && probe "${ports[$1.private]}" /readyz
}

# stop_old_release: stops the servers if the new programs refuse to migrate the database beside them
stop_old_release() {
	local name
	[ -z "$outage" ] || return 0
	for name in $(list_process_names metadb gateway-); do
		[ "$(why_changed "$name")" = "new program" ] || continue
		[[ $(run_clean "$dir/bin/packhouse-metadb" migrate --dry-run "--config=$dir/packhouse.conf" 2>&1) = \
			*"processes older than release"* ]] || return 0
		say "the running release is too old for a rolling upgrade: stopping the registry's processes." \
			"Requests fail until the upgrade is complete"
		stop_servers
		return
	done
}

bring_postgres() {
	local has where why
	runs_postgres || return 0
	if ! process_runs postgres; then
		pg_start
		return
	fi
	pg_note_replay
	pg_await
	has=$("${as_owner[@]}" sed -nE 's/^max_connections = ([0-9]+)$/\1/p' \
		"$dir/data/postgres/packhouse.conf")
	where=$("${as_owner[@]}" sed -nE "s/^listen_addresses = '(.*)'$/\1/p" "$dir/data/postgres/packhouse.conf")
	if [ "$where" != "$(pg_listen)" ] || pg_missed_address; then
		why="to listen on $(pg_listen)"
	elif (($(pg_connections) > ${has:-0})); then
		why="to raise max_connections (now $has; the registry needs $(pg_connections))"
	else
		why=$(why_restart postgres)
		why=${why:+because $why}
		# A rolling upgrade must not fail requests for a precaution.
		if [[ -n $why && -z $(why_outdated postgres) && $(why_changed gateway-1) = "new program" ]]; then
			say "warning: postgres needs a restart $why; run $up again when requests may fail briefly"
			why=
		fi
	fi
	if [ -n "$why" ]; then
		say "restarting postgres $why: requests may fail briefly"
		stop_processes INT 60 postgres
		pg_start
	fi
	pg_restrict_log
	open_database_socket
}

# bring_schema: an operator's PostgreSQL may still replay changes, after a crash or out of an archive
bring_schema() {
	local migrate=("$dir/bin/packhouse-metadb" migrate "--config=$dir/packhouse.conf")
	! run_logged migrate "${migrate[@]}" || return 0
	tail -n 1 "$dir/log/migrate.log" | grep -qE 'read-only|starting up|not yet accepting|recovery' || return 1
	say "waiting up to an hour for PostgreSQL to accept writes; see $dir/log/migrate.log"
	run_logged migrate "${migrate[@]}" --wait=1h
}

# The new program brings the schema along while everything else runs on; the previous release can do with it.
bring_keeper() {
	local why served=
	runs_keeper || return 0
	why=$(why_restart metadb)
	! process_runs metadb || [ -n "$why" ] || return 0
	! process_ready metadb || served=yes # not if an earlier start ended before there were storage daemons
	# of a database that is the first host's, that one does it
	{ is_joined && ! has_external_database; } || bring_schema || die_with_log migrate "failed"
	make_secrets_key
	if [ -n "$why" ]; then
		say "restarting metadb: $why"
		stop_processes TERM 20 metadb
	fi
	start_one metadb
	[ -z "$served" ] || wait_until metadb 120 process_ready metadb
}

# read_private NAME PATH: from its private listener
read_private() {
	# shellcheck disable=SC2016 # expanded by the inner shell
	timeout 3 bash -c 'exec 3<>"/dev/tcp/127.0.0.1/$0" && printf "GET %s HTTP/1.0\r\n\r\n" "$1" >&3 && cat <&3' \
		"${ports[$1.private]}" "$2" 2>/dev/null 9>&-
}

# metric_of NAME METRIC: nothing when the process does not have it. Only a number: (( )) would run commands in words.
metric_of() {
	read_private "$1" /metrics | awk -v metric="$2" '$1 == metric && $2 ~ /^-?[0-9]+$/ { print $2 }'
}

has_failing_disk() {
	[ "$(metric_of "$1" packhouse_storage_disk_failing)" = 1 ]
}

# is_rebuilt NAME: succeeds if the registry no longer needs it, because it was removed, or is out and has no partitions
is_rebuilt() {
	local list
	list=$(list_nodes) && { ! list=$(grep "^$1 " <<<"$list") || [[ $list = "$1 out "*' 0' ]]; }
}

# check_disk_works NAME [CONSEQUENCE]: waiting would not help, unless the fault ends by itself
check_disk_works() {
	! has_failing_disk "$1" || die "${2:+$2, because }$1 has a failing disk: $(why_not_ready "$1"). See" \
		"\"Failing disks\" in the manual (disks.md), then repeat the command"
}

# gateways_reach_daemons [COUNT]
gateways_reach_daemons() {
	local i pid reached workers=() wanted=${1-${#known[@]}}
	for ((i = 1; i <= option[gateways]; i++)); do
		find_pid "gateway-$i" || continue
		reached=$(metric_of "gateway-$i" packhouse_process_store_nodes_up)
		[ $? != 124 ] || return 1 # the gateway did not respond in time
		# daemons on other machines are more
		read -ra workers <"/proc/$pid/task/$pid/children"
		[ -z "$reached" ] || ((reached >= wanted * ${#workers[@]})) || return 1
	done
}

# await_connections: a ready gateway may not have reconnected to a restarted daemon yet, which a push may need
await_connections() {
	local begin=$SECONDS
	until gateways_reach_daemons; do
		if ((SECONDS - begin >= 10)); then
			say "warning: a gateway cannot reach all storage daemons; see \`packhouse$(dir_option) status\`"
			return
		fi
		sleep 0.2
	done
}

# copies_are_whole: every needed daemon is ready, each gateway's worker reaches them, and no copy is known to be missing
copies_are_whole() {
	local name ready=0
	for name in "${known[@]}"; do
		if process_ready "$name"; then
			ready=$((ready + 1))
		else
			is_rebuilt "$name" || return 1
		fi
	done
	gateways_reach_daemons $ready && is_fully_replicated
}

# Looks twice: what was written without a daemon is noted some seconds later, and so does the keeper count. A daemon
# that is not ready itself does not become so by waiting: it may lack the very setting that is changed now. Fails then.
await_whole() {
	local name=$1 begin=$SECONDS told=$SECONDS silent= other
	until copies_are_whole && sleep 4 && copies_are_whole; do
		if process_ready "$name"; then
			silent=
		else
			: "${silent:=$SECONDS}"
			((SECONDS - silent < unready_limit)) || return 1
		fi
		((SECONDS - begin < whole_limit)) ||
			die "$name was not restarted: after $whole_limit seconds, data is still under-replicated or" \
				"storage daemons are unreachable; check \`packhouse status\`, then run $up again to" \
				"continue"
		if ((SECONDS - told >= 10)); then
			[ -n "$silent" ] || for other in "${known[@]}"; do
				is_rebuilt "$other" || check_disk_works "$other" "$name was not restarted"
			done
			say "waiting until all data is fully replicated before restarting $name"
			told=$SECONDS
		fi
		sleep 0.5
	done
}

read_replica_count() {
	run_nodes --json | sed -nE 's/.*"replicas":([0-9]+).*/\1/p'
}

# say_what_fails: where there are too few daemons to restart one unnoticed
say_what_fails() {
	local copies
	copies=$(read_replica_count)
	if (($(list_nodes | wc -l) == 1)); then
		say "there is only one storage daemon: pushes and pulls fail while it restarts"
	elif ((copies == 1)); then
		say "each layer has only one replica: pulls may fail while a storage daemon restarts"
	elif ((copies == 2)); then
		say "each layer has only two replicas: pushes may fail while a storage daemon restarts, but pulls" \
			"continue"
	fi
}

# list_daemons: those that are not ready come first, for the others wait until they are
list_daemons() {
	local name ready=() unready=()
	for name in "${known[@]}"; do
		if process_ready "$name"; then
			ready+=("$name")
		else
			unready+=("$name")
		fi
	done
	printf '%s\n' "${unready[@]}" "${ready[@]}"
}

# await_opening NAME: a daemon of an earlier start. It writes its pid file when it has opened its disk.
await_opening() {
	say "waiting for $1, which is opening its disk"
	child[$1]=$(pids_of "$1" | head -n 1)
	wait_until "$1" 600 process_runs "$1"
}

bring_daemons() {
	local name names why other told=no fresh=() opening=()
	for name in "${known[@]}"; do
		process_runs "$name" && continue
		if [ -n "$(pids_of "$name")" ]; then
			opening+=("$name")
		elif has_data_directory "$name"; then
			start_one "$name"
			fresh+=("$name")
		fi
	done
	for name in "${opening[@]}"; do
		await_opening "$name"
		fresh+=("$name")
	done
	forget_removed_daemons
	mapfile -t names < <(list_daemons)
	for name in "${names[@]}"; do
		[[ " ${fresh[*]} " != *" $name "* || " ${opening[*]} " = *" $name "* ]] || continue # started above
		why=$(why_restart "$name")
		[ -n "$why" ] || continue
		has_data_directory "$name" && ! has_failing_disk "$name" || continue # it could not start again
		if [ $told = no ]; then
			told=yes
			say_what_fails
			for other in "${fresh[@]}"; do
				[[ " ${known[*]} " = *" $other "* ]] || continue # it was removed
				wait_until "$other" 600 is_ready_or_rejected "$other"
			done
		fi
		await_whole "$name"
		restart_one "$name" "$why"
	done
}

# has_taken_over NAME: the one that this run has started
has_taken_over() {
	[ "$(pid_of "$1")" = "${child[$1]}" ] && process_ready "$1"
}

# await_end NAME PID: of a gateway whose successor serves
await_end() {
	local begin=$SECONDS
	while is_alive "$1" "$2"; do
		if ((SECONDS - begin >= drain_limit)); then
			say "the old $1 (process $2) is still serving requests and will exit when they finish"
			return
		fi
		sleep 0.1
	done
}

replace_gateway() {
	local name=$1 why=$2 old
	old=$(pid_of "$name")
	say "replacing $name: $why"
	note_start "$name" .new
	command_of "$name"
	start_process "$name" "${command[@]}"
	wait_until "$name" 120 has_taken_over "$name"
	durably "${as_owner[@]}" mv -fT "$dir/run/$name.started.new" "$dir/run/$name.started"
	await_end "$name" "$old"
}

# Only its certificate is another one: it is read again.
renew_gateway() {
	local name=$1 said
	speaks_tls && [ "$(list_changes "$name")" = certificate ] || return 0
	say "reloading the certificate of $name"
	said=$(wc -c <"$dir/log/$name.log")
	kill -s HUP "$(pid_of "$name")"
	# It answers after it has read the files; a refusal is in its log at any level.
	wait_until "$name" 120 process_ready "$name"
	! tail -c "+$((said + 1))" "$dir/log/$name.log" | grep -qF 'the old certificate stays' ||
		die_with_log "$name" "could not load the new certificate and still uses the old one"
	note_start "$name"
}

# The ports of running gateways may move by one: the one that makes room goes first.
list_gateways() {
	local pid words
	if find_pid gateway-1 && mapfile -d '' -t words <"/proc/$pid/cmdline" &&
		[[ ${words[*]} =~ --gateway\.port=([0-9]+) ]] && ((option[port] > BASH_REMATCH[1])); then
		seq -f 'gateway-%g' "${option[gateways]}" -1 1
	else
		seq -f 'gateway-%g' "${option[gateways]}"
	fi
}

bring_gateways() {
	local name why names
	for name in $(list_process_names gateway-); do
		((${name#gateway-} <= option[gateways])) || stop_processes TERM 40 "$name"
	done
	mapfile -t names < <(list_gateways)
	for name in "${names[@]}"; do
		why=$(why_restart "$name")
		if ! process_runs "$name"; then
			start_one "$name"
		elif [ -n "$why" ]; then
			replace_gateway "$name" "$why"
		else
			renew_gateway "$name"
		fi
	done
}
