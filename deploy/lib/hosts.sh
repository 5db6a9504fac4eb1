# shellcheck shell=bash
# One registry on several hosts. The first one has keeper and database; others join it (command/join.sh) with storage
# daemons, gateways and keepers of their own. DIR/packhouse.options remembers the part of each:
#
#   hosts=ADDRESS   where the others reach this one: --hosts lets them in
#   joined=N        it has joined another one. Its daemons are called storage-N01 and so on, so names are unique
#   keeper=no       and runs no keeper
#
# Other hosts reach a PostgreSQL of ours over TLS only, each with a role of its own that owns nothing
# (lib/hosts_database.sh). Between processes there are keys (lib/keys.sh).

keeper_port=7000 # the first that is tried

is_joined() {
	[ "${option[joined]}" != 0 ]
}

runs_keeper() {
	[ "${option[keeper]}" = yes ]
}

# runs_postgres: the one of deploy/up; who has joined uses the database of the others
runs_postgres() {
	! is_joined
}

# has_own_database: does the registry use an operator's PostgreSQL, which every host reaches alike?
has_own_database() {
	[ -n "${setting[database.url]-}" ] && [[ ${setting[database.url]} != *"//$host_role"_* ]]
}

# least_number: of storage daemons and of gateways; who has joined may have only one kind
least_number() {
	if is_joined; then echo 0; else echo 1; fi
}

# first_daemon: the number of the first storage daemon on this host
first_daemon() {
	echo $((option[joined] * 100 + 1))
}

# host_name: as the registry knows this host, by which it keeps copies apart
host_name() {
	echo "${setting[storage.zone]:-$(uname -n)}"
}

# name_for_others GATEWAY: each host has a gateway-1
name_for_others() {
	if [ -n "${option[hosts]}" ]; then echo "$1@$(host_name)"; else echo "$1"; fi
}

# endpoint ADDRESS PORT
endpoint() {
	if [[ $1 = *:* ]]; then echo "[$1]:$2"; else echo "$1:$2"; fi
}

# is_own_address ADDRESS: one of this machine that others may reach
is_own_address() {
	[[ $1 = *[.:]* && $1 != *[!0-9A-Fa-f.:]* ]] && ! is_loopback "$1" &&
		grep -qxF -e "$(plain_address "$1")" <<<"$(list_own_addresses)"
}

# list_reachable: addresses of this machine that can be given to others, for messages
list_reachable() {
	list_own_addresses | grep -vE '^(127\.|::1$|fe80:)' | paste -sd ' '
}

# free_keeper_port: one that others can be told, and that their firewalls can know
free_keeper_port() {
	local port=$keeper_port
	while port_is_taken "$port"; do
		port=$((port + 1))
	done
	echo "$port"
}

# settle_hosts: --hosts ADDRESS is the address of storage daemons and keeper. What was set otherwise stays.
settle_hosts() {
	local address=${given[hosts]-} key port before=${setting[keeper.bind]-} keepers=,${setting[keeper.announce]-},
	[ -n "${given[hosts]+x}" ] || return 0
	if [ -z "$address" ]; then
		! is_joined || complain_of hosts "this host has joined a registry; use \`packhouse leave\` to remove it"
		for key in storage.bind keeper.bind keeper.announce storage.zone; do
			unset "setting[$key]"
		done
		return
	fi
	is_own_address "$address" ||
		complain_of hosts "expected an address of this machine that other hosts can reach: $(list_reachable)"
	is_joined || [ -n "${setting[database.url]-}" ] || [ -n "$(pg_socket_folder)" ] ||
		complain_of hosts "the path $dir is too long for PostgreSQL's Unix socket, which is required to add" \
			"hosts"
	port=${setting[keeper.bind]-}
	port=${port##*:}
	port=${port:-$(free_keeper_port)}
	setting[storage.bind]=$address
	setting[storage.zone]=$(host_name)
	setting[keeper.bind]=$(endpoint "$address" "$port")
	if [ -n "$before" ] && [ "$before" != "${setting[keeper.bind]}" ] && [[ $keepers = *",$before,"* ]]; then
		keepers=${keepers/",$before,"/",${setting[keeper.bind]},"} # those of other hosts stay
		keepers=${keepers#,}
		setting[keeper.announce]=${keepers%,}
	elif ! is_joined; then
		setting[keeper.announce]=${setting[keeper.bind]}
	fi
}

# list_joined: other hosts that belong to this registry, one a line
list_joined() {
	local own
	if ! has_own_database; then
		query "SELECT DISTINCT shobj_description(oid, 'pg_authid') FROM pg_roles WHERE rolcanlogin
			AND rolname LIKE '${host_role}\\_%' AND rolvaliduntil = 'infinity' ORDER BY 1"
		return
	fi
	own=$(setting_now storage.zone) # it is no setting any more when --hosts is taken back
	query "SELECT host FROM node WHERE retired_at IS NULL AND state <> 3 AND host <> '' AND host <> '$own'
		UNION SELECT split_part(name, '@', 2) FROM peer_key
		WHERE kind = 1 AND name LIKE '%@%' AND split_part(name, '@', 2) <> '$own' ORDER BY 1"
}

# check_cut_off: --hosts '' is for a registry to which no other host belongs any more
check_cut_off() {
	local list
	[ -n "$hosts_before" ] && [ -z "${option[hosts]}" ] && ! is_joined || return 0
	process_runs postgres || has_own_database || list_noted | grep -qv ' out ' || return 0
	list=$(settle_postgres && use_registry_database && list_joined) ||
		die "--hosts '': cannot check for other hosts because the database is not responding; run \`$up\` first"
	[ -z "$list" ] ||
		die "--hosts '' would disconnect ${list//$'\n'/, }: first run \`packhouse leave\` on each of these" \
			"hosts, or \`packhouse leave HOST\` here for a host that is lost"
}

# leave_address: the others do not reach this host before they know its new address, so nothing here waits for them. One
# that was restored had none yet.
leave_address() {
	[ -n "${option[hosts]}" ] && [ "$hosts_before" != "${option[hosts]}" ] && ! is_joined &&
		{ [ -n "$hosts_before" ] || list_noted | grep -q ' joined '; } && any_process_runs || return 0
	say "this host's address is now ${option[hosts]}: restarting all of its processes. Hosts that still use" \
		"another address need an invitation from \`packhouse invite --again\`"
	stop_cluster
}

# check_joined: refuses what somebody has written into DIR/packhouse.options
check_joined() {
	check_number joined 0 99
	[[ ${option[keeper]} = yes || ${option[keeper]} = no ]] || complain_of keeper "expected yes or no"
}

# learn_keepers: of hosts that have joined with one. Storage daemons announce themselves to all of them.
learn_keepers() {
	local place known_now=${setting[keeper.announce]-}
	[ -n "${option[hosts]}" ] && use_registry_database || return 0
	while read -r place; do
		[[ $place != \[::ffff:* ]] || place=${place#*:*:*:} place=${place/]/}
		[[ $place =~ ^[]0-9A-Fa-f.:[]+:[0-9]+$ ]] && ! is_loopback "$place" &&
			[[ ,$known_now, != *",$place,"* ]] || continue
		known_now+=,$place
		say "adding the keeper at $place to keeper.announce"
	done < <(query "SELECT split_part(place, ' ', 3) FROM keeper ORDER BY 1" 2>/dev/null)
	setting[keeper.announce]=${known_now#,}
}

# use_registry_database: for query(); fails when it does not answer
use_registry_database() {
	if [ -n "${setting[database.url]-}" ]; then
		use_database "${setting[database.url]}"
	else
		process_runs postgres && use_database "$(pg_url_of_programs)"
	fi && PGCONNECT_TIMEOUT=5 query 'SELECT 1' >/dev/null 2>&1
}

# nothing_lacks: do all copies exist, and are all disks of other hosts there?
nothing_lacks() {
	local list
	if runs_keeper; then
		[ "$(metric_of metadb packhouse_keeper_partitions_lacking)" = 0 ] || return 1
	else
		use_registry_database &&
			[ "$(query 'SELECT count(*) FROM partition_owes WHERE urgent')" = 0 ] || return 1
	fi
	[ -n "${option[hosts]}" ] || return 0
	# ours are asked themselves: while they get keys, they may look for the keeper where it was
	list=$(list_nodes) && ! grep -vE "^($(tr ' ' '|' <<<"${known[*]}")) " <<<"$list" |
		grep -qE '^[^ ]+ (active|draining) [a-z]+ false '
}

# are_known: has the registry heard of these storage daemons?
are_known() {
	local name list
	list=$(list_nodes) || return 1
	for name in "$@"; do
		grep -q "^$name " <<<"$list" || return 1
	done
}

# admit_disks: those of this host take part, and the registry knows that they fail together
admit_disks() {
	local name list said waiting=() host
	[ -n "${option[hosts]}" ] && ((${#daemons[@]} > 0)) || return 0
	wait_until "${daemons[-1]}" 120 are_known "${daemons[@]}"
	host=$(host_name)
	list=$(run_nodes --json)
	for name in "${daemons[@]}"; do
		grep -qF "\"name\":\"$name\"" <<<"$list" || continue
		tr '{' '\n' <<<"$list" | grep -F "\"name\":\"$name\"" | grep -qF "\"host\":\"$host\"" ||
			said=$(run_nodes set "$name" "host=$host") || die "cannot record the host of $name: $said"
		! tr '{' '\n' <<<"$list" | grep -F "\"name\":\"$name\"" | grep -qF '"state":"waiting"' ||
			waiting+=("$name")
	done
	is_joined && ((${#waiting[@]} > 0)) || return 0 # the first host's are in cluster.daemons
	said=$(run_nodes admit "${waiting[@]}") || die "cannot admit ${waiting[*]}: $said"
	say "admitted ${waiting[*]}; rebalancing continues in the background"
}

say_how_it_helps() {
	cat <<-TEXT

		This host has joined as $(host_name). Its processes: $(
			list_process_names | sort -V | paste -sd , | sed 's/,/, /g; s/metadb/keeper/')
	TEXT
	((option[gateways] == 0)) || echo "Its gateways listen at $(url_for_users)"
	echo "\`packhouse nodes\` lists the disks of all hosts; \`packhouse leave\` removes this host."
}
