# shellcheck shell=bash
# Storage daemons that are not wanted any more leave:
#
#   nodes remove ─▶ copies are made elsewhere ─▶ struck off: nothing is left there ─▶ stopped, its folder deleted
#
# The keeper does the work, so this may be interrupted anywhere: the next deploy/up finds out what is left to do.

# run_nodes WORD...: what `packhouse-metadb nodes` says
run_nodes() {
	run_clean "$dir/bin/packhouse-metadb" nodes "$@" "--config=$dir/packhouse.conf" 2>&1
}

# list_nodes: name, state, whether it leaves, whether it is heard, and places of each storage daemon that the registry
# knows. Fails when nothing of that can be read: otherwise all would seem to have left
list_nodes() {
	local said
	said=$(run_nodes --json) || return 1
	tr '{' '\n' <<<"$said" | sed -nE 's/^"name":"([^"]*)".*"state":"([a-z]*)","leaves":([a-z]*),"heard":([a-z]*)'\
'.*"places":([0-9]*).*/\1 \2 \3 \4 \5/p' | grep .
}

# list_left: of those that leave the ones that the registry still knows, as list_nodes has them
list_left() {
	local list
	list=$(list_nodes) || return 1
	grep -E "^($(tr ' ' '|' <<<"${leaving[*]}")) " <<<"$list" || true
}

# Refuses at once, when the cluster runs, what could not come to an end. Whoever is new has to join before one can tell,
# and another number of copies has to be known.
check_leaving() {
	local name names list said
	((${#leaving[@]} > 0)) && [ -z "${given[replicas]+x}" ] && process_ready metadb && have_joined || return 0
	for name in "${daemons[@]}"; do
		[ ! -e "$dir/run/$name.leaves" ] || return 0
	done
	list=$(list_left) || return 0
	mapfile -t names < <(cut -d ' ' -f 1 <<<"$list")
	[ -z "$list" ] || said=$(run_nodes remove "${names[@]}" --dry-run) || refuse_leaving "$said"
}

refuse_leaving() {
	die "cannot remove ${leaving[*]}: ${1#packhouse-metadb: nodes: }"
}

# have_joined: do all that are wanted take part, and are those heard that are to leave?
have_joined() {
	local list name
	list=$(list_nodes) || return 1
	for name in "${daemons[@]}"; do
		grep -qE "^$name (active|draining|out) " <<<"$list" || return 1
	done
	for name in "${leaving[@]}"; do
		! grep -qE "^$name .* false [0-9]+$" <<<"$list" || return 1
	done
}

# holds_nothing NAME: it runs, has read its disk, and no chunk is there
holds_nothing() {
	local state
	process_runs "$1" && state=$(read_private "$1" /readyz) && [[ $state != *"recovering the disk"* ]] &&
		[ "$(metric_of "$1" packhouse_storage_chunks)" = 0 ] &&
		[ "$(metric_of "$1" packhouse_storage_bad_chunks)" = 0 ]
}

# end_daemon NAME: one that has left, or never joined. Its folder is deleted only if it holds nothing.
end_daemon() {
	local name=$1 begin=$SECONDS folder=$dir/data/$1 aside
	until holds_nothing "$name" || ! process_runs "$name" || ((SECONDS - begin >= 60)); do
		sleep 0.5
	done
	if holds_nothing "$name"; then
		stop_processes TERM 60 "$name"
		# only one that deploy/up has made: another link may lead to more than the daemon's folder
		folder=$(link_of "$name") && is_made_folder "$name" "$folder" && rm -rf "$folder"
		rm -rf "$dir/data/$name"
	else
		aside=$folder.left-$(date +%Y%m%d-%H%M%S)
		stop_processes TERM 60 "$name"
		"${as_owner[@]}" mv "$folder" "$aside" 2>/dev/null
		say "$name was removed, but its data directory could not be confirmed to be empty; delete it" \
			"manually: $aside"
	fi
	rm -f "$dir/run/$name.started" "$dir/run/$name.leaves"
}

# await_left: others may work on the cluster meanwhile, and stop it
await_left() {
	local list told=0 last=
	exec 9>&-
	while list=$(list_left) || die "cannot check the removal of ${leaving[*]}: run $up again to continue"; do
		[ -n "$list" ] || break
		! grep -qE '^[^ ]+ [a-z]+ false' <<<"$list" ||
			die "the removal of ${leaving[*]} was canceled by another command; run $up to start it again"
		if [ "$list" != "$last" ] && ((SECONDS - told >= 10)); then
			say "partitions left to move:" \
				"$(awk '{ printf "%s%s %d", (NR > 1 ? ", " : ""), $1, $5 }' <<<"$list")"
			told=$SECONDS last=$list
		fi
		sleep 1
	done
	lock_cluster
}

# Lets those leave that are not wanted any more, when all others are ready.
let_leave() {
	local name names marks list said begin=$SECONDS
	((${#leaving[@]} > 0)) || return 0
	if [[ $(read_private metadb /readyz) = *"packhouse-metadb adopt"* ]]; then
		say "${leaving[*]} cannot be removed until the database is confirmed: run \`packhouse adopt\`, then" \
			"$up again"
		return
	fi
	until have_joined || ((SECONDS - begin >= 60)); do
		sleep 1
	done
	list=$(list_left) || die "cannot remove ${leaving[*]} now: $(run_nodes)"
	mapfile -t names < <(cut -d ' ' -f 1 <<<"$list")
	if [ -n "$list" ]; then
		marks=("${names[@]/#/$dir/run/}")
		marks=("${marks[@]/%/.leaves}")
		"${as_owner[@]}" touch "${marks[@]}"
		if ! said=$(run_nodes remove "${names[@]}"); then
			rm -f "${marks[@]}"
			want_all
			write_options
			refuse_leaving "$said"
		fi
		say "moving replicas to other storage daemons before removing ${names[*]}"
		[ "$want_wait" = yes ] || return 0
		await_left
	fi
	for name in "${leaving[@]}"; do
		end_daemon "$name"
	done
	known=("${daemons[@]}")
	leaving=()
	write_options
}

# has_come NAME: it is ready, or the keeper refuses it
has_come() {
	process_ready "$1" || [ "$(metric_of "$1" packhouse_storage_refused)" = 1 ]
}

# hears_of_removal NAME: one that the registry does not know. If it was known before, it is ready, and the keeper tells
# it within some seconds.
hears_of_removal() {
	local begin=$SECONDS
	until [ "$(metric_of "$1" packhouse_storage_refused)" = 1 ]; do
		process_ready "$1" && ((SECONDS - begin < 60)) && ! list_nodes | grep -q "^$1 " || return 1
		sleep 0.5
	done
}

# Somebody has removed daemons of this cluster otherwise: they are not wanted any more, unless the command line says how
# many there are to be.
forget_removed() {
	local name list
	list=$(list_nodes) || return 0
	for name in "${daemons[@]}"; do
		! grep -q "^$name " <<<"$list" && hears_of_removal "$name" || continue
		say "$name was removed from the registry"
		end_daemon "$name"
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

# Whoever was to leave and is wanted again stays; who had left already begins anew.
keep_wanted() {
	local name list said
	for name in "${daemons[@]}"; do
		[ -e "$dir/run/$name.leaves" ] || continue
		list=$(list_nodes) || die "cannot check whether $name was removed: $(run_nodes)"
		if grep -q "^$name " <<<"$list"; then
			said=$(run_nodes keep "$name") ||
				die "cannot cancel the removal of $name: ${said#packhouse-metadb: nodes: }"
			rm -f "$dir/run/$name.leaves"
		else
			end_daemon "$name"
			start_one "$name"
		fi
	done
}
