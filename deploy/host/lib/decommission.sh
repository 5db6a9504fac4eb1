# shellcheck shell=bash
# Decommissions the storage daemons that the options no longer include:
#
#   nodes remove ─▶ the keeper moves the replicas ─▶ it retires the empty daemon ─▶ stop it and delete its directory
#
# The keeper does the work, so deploy/up can be interrupted at any point. The next run resumes the removal.

# run_nodes ARGUMENT…: runs `packhouse-metadb nodes`, with its errors on stdout
run_nodes() {
	run_clean "$dir/bin/packhouse-metadb" nodes "$@" "--config=$dir/packhouse.conf" 2>&1
}

# list_nodes: prints `NAME STATE LEAVES HEARD PLACES` for each registered storage daemon. It fails if the list is
# unreadable or empty, because every daemon would otherwise appear to have been removed.
list_nodes() {
	local said
	said=$(run_nodes --json) || return 1
	tr '{' '\n' <<<"$said" | sed -nE 's/^"name":"([^"]*)".*"state":"([a-z]*)","leaves":([a-z]*),"heard":([a-z]*)'\
'.*"places":([0-9]*).*/\1 \2 \3 \4 \5/p' | grep .
}

# list_pending_removals: prints the lines of list_nodes for the daemons in `leaving`
list_pending_removals() {
	local list
	list=$(list_nodes) || return 1
	grep -E "^($(tr ' ' '|' <<<"${leaving[*]}")) " <<<"$list" || true
}

# check_removal: rejects an impossible removal early, if the cluster is running. The check is skipped while new daemons
# have yet to join or the replica count is changing.
check_removal() {
	local name names list said
	((${#leaving[@]} > 0)) && [ -z "${given[replicas]+x}" ] && process_ready metadb && have_joined || return 0
	for name in "${daemons[@]}"; do
		[ ! -e "$dir/run/$name.leaves" ] || return 0
	done
	list=$(list_pending_removals) || return 0
	mapfile -t names < <(cut -d ' ' -f 1 <<<"$list")
	[ -z "$list" ] || said=$(run_nodes remove "${names[@]}" --dry-run) || reject_removal "$said"
}

reject_removal() {
	die "cannot remove ${leaving[*]}: ${1#*packhouse-metadb: nodes: }"
}

# have_joined: succeeds if all desired daemons are admitted and all daemons to be removed are reachable or out
have_joined() {
	local list name
	list=$(list_nodes) || return 1
	for name in "${daemons[@]}"; do
		grep -qE "^$name (active|draining|out) " <<<"$list" || return 1
	done
	for name in "${leaving[@]}"; do
		! grep -qE "^$name (waiting|active|draining) .* false [0-9]+$" <<<"$list" || return 1
	done
}

# is_daemon_empty NAME: succeeds if the daemon is running, has recovered its disk, and has no chunks
is_daemon_empty() {
	local state
	process_runs "$1" && state=$(read_private "$1" /readyz) &&
		[[ $state = HTTP/* && $state != *"recovering the disk"* ]] &&
		[ "$(metric_of "$1" packhouse_storage_chunks)" = 0 ] &&
		[ "$(metric_of "$1" packhouse_storage_bad_chunks)" = 0 ] &&
		[[ $(metric_of "$1" packhouse_storage_unread_segments) != [1-9]* ]]
}

# delete_daemon NAME: stops a daemon that was removed or never joined. Its directory is deleted if it is empty, and
# renamed otherwise.
delete_daemon() {
	local name=$1 begin=$SECONDS folder=$dir/data/$1 aside
	until is_daemon_empty "$name" || ! process_runs "$name" || ((SECONDS - begin >= 60)); do
		# No keeper deletes anything from a daemon that it rejects. Its metrics are a second old.
		((SECONDS - begin < 3)) || [ "$(metric_of "$name" packhouse_storage_refused)" != 1 ] || break
		sleep 0.5
	done
	if is_daemon_empty "$name"; then
		stop_processes TERM 60 "$name"
		# Follow only links that deploy/up created: another target may contain unrelated data.
		folder=$(read_disk_link "$name") && is_made_folder "$name" "$folder" && durably rm -rf "$folder"
		durably rm -rf "$dir/data/$name"
	else
		aside=$folder.left-$(date +%Y%m%d-%H%M%S)
		stop_processes TERM 60 "$name"
		durably "${as_owner[@]}" mv "$folder" "$aside" 2>/dev/null
		say "$name was removed, but its data directory could not be confirmed to be empty; delete it" \
			"manually: $aside"
	fi
	durably rm -f "$dir/run/$name.started" "$dir/run/$name.leaves"
}

# await_removal: releases the cluster lock while it waits, so that other commands can run or stop the cluster
await_removal() {
	local list told=0 last=
	exec 9>&-
	while list=$(list_pending_removals) ||
		die "cannot check the removal of ${leaving[*]}: run $up again to continue"; do
		[ -n "$list" ] || break
		! grep -qE '^[^ ]+ [a-z]+ false' <<<"$list" ||
			die "the removal of ${leaving[*]} was canceled by another command; run $up to retry the removal"
		if [ "$list" != "$last" ] && ((SECONDS - told >= 10)); then
			say "partitions left to move:" \
				"$(awk '{ printf "%s%s %d", (NR > 1 ? ", " : ""), $1, $5 }' <<<"$list")"
			run_nodes | grep -F 'may hold the last replica' >&2
			told=$SECONDS last=$list
		fi
		sleep 1
	done
	lock_cluster
}

# remove_unwanted_daemons: removes the daemons in `leaving`, once all others are ready
remove_unwanted_daemons() {
	local name names marks list said begin=$SECONDS
	((${#leaving[@]} > 0)) || return 0
	if [[ $(read_private metadb /readyz) = *"packhouse-metadb adopt"* ]]; then
		say "${leaving[*]} cannot be removed while writes are suspended, as after a restore or failover:" \
			"run \`packhouse$(dir_option) adopt\`, then $up again"
		return
	fi
	until have_joined || ((SECONDS - begin >= 60)); do
		sleep 1
	done
	list=$(list_pending_removals) || die "cannot remove ${leaving[*]} now: $(run_nodes)"
	mapfile -t names < <(cut -d ' ' -f 1 <<<"$list")
	if [ -n "$list" ]; then
		marks=("${names[@]/#/$dir/run/}")
		marks=("${marks[@]/%/.leaves}")
		durably "${as_owner[@]}" touch "${marks[@]}" || die "cannot write to $dir/run"
		if ! said=$(run_nodes remove "${names[@]}"); then
			durably rm -f "${marks[@]}"
			keep_leaving_daemons
			write_options
			reject_removal "$said"
		fi
		say "moving replicas to other storage daemons before removing ${names[*]}"
		[ "$want_wait" = yes ] || return 0
		await_removal
	fi
	for name in "${leaving[@]}"; do
		delete_daemon "$name"
	done
	known=("${daemons[@]}")
	leaving=()
	write_options
}

# is_ready_or_rejected NAME: succeeds if the daemon is ready or the keeper has rejected it
is_ready_or_rejected() {
	process_ready "$1" || [ "$(metric_of "$1" packhouse_storage_refused)" = 1 ]
}

# await_rejection NAME: for a daemon that is not registered. One that was removed from the registry starts as ready, and
# the keeper rejects it within seconds.
await_rejection() {
	local begin=$SECONDS
	until [ "$(metric_of "$1" packhouse_storage_refused)" = 1 ]; do
		process_ready "$1" && ((SECONDS - begin < 60)) && ! list_nodes | grep -q "^$1 " || return 1
		sleep 0.5
	done
}

# forget_removed_daemons: deletes local daemons that were removed with another command. If --storage was given, each is
# replaced by an empty one.
forget_removed_daemons() {
	local name list
	((${#daemons[@]} > 0)) && list=$(list_nodes) || return 0
	for name in "${daemons[@]}"; do
		[[ $'\n'$list != *$'\n'"$name "* ]] && await_rejection "$name" || continue
		say "$name was removed from the registry"
		delete_daemon "$name"
		if [ -n "${given[storage]+x}" ]; then
			start_one "$name"
			continue
		fi
		unset 'disk[$name]'
		mapfile -t daemons < <(printf '%s\n' "${daemons[@]}" | grep -vx "$name")
		mapfile -t known < <(printf '%s\n' "${known[@]}" | grep -vx "$name")
		option[storage]=${#daemons[@]}
		write_options
	done
}

# cancel_removals: keeps daemons that the options include again. One that is already removed starts empty.
cancel_removals() {
	local name list said
	for name in "${daemons[@]}"; do
		[ -e "$dir/run/$name.leaves" ] || continue
		list=$(list_nodes) || die "cannot check whether $name was removed: $(run_nodes)"
		if grep -q "^$name " <<<"$list"; then
			said=$(run_nodes keep "$name") ||
				die "cannot cancel the removal of $name: ${said#*packhouse-metadb: nodes: }"
			durably rm -f "$dir/run/$name.leaves"
		else
			delete_daemon "$name"
			start_one "$name"
		fi
	done
}
