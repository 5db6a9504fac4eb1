# shellcheck shell=bash
# Runs one registry on several hosts. The first host has the keeper and the database. Other hosts join (command/join.sh)
# with their own storage daemons, gateways and keepers. DIR/packhouse.options records each host's role:
#
#   hosts=ADDRESS   the address at which other hosts reach this one, from --hosts
#   joined=N        this host has joined as number N; its daemons are storage-N01 and so on, so that names are unique
#   keeper=no       this host runs no keeper
#
# Other hosts connect to the built-in PostgreSQL over TLS only, each with its own role that owns no objects
# (lib/hosts_database.sh). Processes authenticate each other with cluster keys (lib/keys.sh).

keeper_port=7000 # the first port to try

is_joined() {
	[ "${option[joined]}" != 0 ]
}

runs_keeper() {
	[ "${option[keeper]}" = yes ]
}

# runs_postgres: the first host runs the bundled PostgreSQL, and a second site its standby. With database.url, it runs
# only if it has a data directory, because the URL may then lead to it through a pooler.
runs_postgres() {
	runs_standby || { ! is_joined && { ! has_external_database || [ -d "$dir/data/postgres" ]; }; }
}

# has_external_database: succeeds if the registry uses an external PostgreSQL, which all hosts reach alike
has_external_database() {
	[ -n "${setting[database.url]-}" ] && [[ ${setting[database.url]} != *"//$host_role"_* ]]
}

# min_process_count: the minimum of storage daemons and of gateways. A joined host may run only one kind.
min_process_count() {
	if is_joined; then echo 0; else echo 1; fi
}

# first_daemon_number: the number of this host's first storage daemon
first_daemon_number() {
	echo $((option[joined] * 100 + 1))
}

# host_name: this host's name in the registry, which keeps replicas on different hosts
host_name() {
	echo "${setting[storage.zone]:-$(uname -n)}"
}

# qualify_gateway_name GATEWAY: appends the host's name, because every host has a gateway-1
qualify_gateway_name() {
	if [ -n "${option[hosts]}" ]; then echo "$1@$(host_name)"; else echo "$1"; fi
}

# format_endpoint ADDRESS PORT
format_endpoint() {
	if [[ $1 = *:* ]]; then echo "[$1]:$2"; else echo "$1:$2"; fi
}

# is_own_address ADDRESS: succeeds for a non-loopback address of this machine
is_own_address() {
	[[ $1 = *[.:]* && $1 != *[!0-9A-Fa-f.:]* ]] && ! is_loopback "$1" &&
		grep -qxF -e "$(plain_address "$1")" <<<"$(list_own_addresses)"
}

# list_reachable_addresses: prints the addresses that other hosts could use, for messages
list_reachable_addresses() {
	list_own_addresses | grep -vE '^(127\.|::1$|fe80:)' | paste -sd ' '
}

# find_free_keeper_port: prefers a predictable port, which firewall rules can name
find_free_keeper_port() {
	local port=$keeper_port
	while port_is_taken "$port"; do
		port=$((port + 1))
	done
	echo "$port"
}

# replace_lost_address OLD NEW: moves the saved --bind and --monitor away from an address that this host no longer has
replace_lost_address() {
	local bind=,${option[bind]}, port=${option[monitor]##*:}
	[ -n "$1" ] && ! is_own_address "$1" || return 0
	bind=${bind/",$1,"/",$2,"}
	[ -n "${given[bind]+x}" ] || option[bind]=${bind:1:-1}
	[ -n "${given[monitor]+x}" ] || [ "${option[monitor]}" != "$(format_endpoint "$1" "$port")" ] ||
		option[monitor]=$(format_endpoint "$2" "$port")
}

# apply_hosts_option: binds the storage daemons and the keeper to the address of --hosts
apply_hosts_option() {
	local address=${given[hosts]-} key port before=${setting[keeper.bind]-} keepers=,${setting[keeper.announce]-},
	[ -n "${given[hosts]+x}" ] || return 0
	if [ -z "$address" ]; then
		! is_joined ||
			complain_of hosts "this host has joined a registry; use \`packhouse$(dir_option) leave\` to" \
				"remove it"
		for key in storage.bind keeper.bind keeper.announce storage.zone; do
			unset "setting[$key]"
		done
		return
	fi
	is_own_address "$address" ||
		complain_of hosts "expected an address of this machine that other hosts can reach:" \
			"$(list_reachable_addresses)"
	is_joined || [ -n "${setting[database.url]-}" ] || [ -n "$(pg_socket_folder)" ] ||
		complain_of hosts "cannot add hosts: the path $dir is too long for PostgreSQL's Unix socket"
	replace_lost_address "${saved_option[hosts]-}" "$address"
	port=${setting[keeper.bind]-}
	port=${port##*:}
	port=${port:-$(find_free_keeper_port)}
	setting[storage.bind]=$address
	setting[storage.zone]=$(host_name)
	setting[keeper.bind]=$(format_endpoint "$address" "$port")
	if [ -n "$before" ] && [ "$before" != "${setting[keeper.bind]}" ] && [[ $keepers = *",$before,"* ]]; then
		keepers=${keepers/",$before,"/",${setting[keeper.bind]},"} # keep the other hosts' keepers
		keepers=${keepers#,}
		setting[keeper.announce]=${keepers%,}
	elif ! is_joined; then
		setting[keeper.announce]=${setting[keeper.bind]}
	fi
}

# list_joined_hosts: prints the other hosts of this registry, one per line
list_joined_hosts() {
	local own
	if ! has_external_database; then
		run_query "SELECT DISTINCT shobj_description(oid, 'pg_authid') FROM pg_roles WHERE rolcanlogin
			AND rolname LIKE '${host_role}\\_%' AND rolvaliduntil = 'infinity' ORDER BY 1"
		return
	fi
	own=$(read_applied_setting storage.zone) # --hosts '' has already unset the setting
	run_query "SELECT host FROM node WHERE retired_at IS NULL AND state <> 3 AND host <> '' AND host <> '$own'
		UNION SELECT split_part(name, '@', 2) FROM peer_key
		WHERE kind = 1 AND name LIKE '%@%' AND split_part(name, '@', 2) <> '$own' ORDER BY 1"
}

# check_no_hosts_remain: rejects --hosts '' while other hosts belong to the registry
check_no_hosts_remain() {
	local list
	[ -n "${saved_option[hosts]}" ] && [ -z "${option[hosts]}" ] && ! is_joined || return 0
	process_runs postgres || has_external_database || list_saved_host_roles | grep -qv ' out ' || return 0
	list=$(settle_postgres && use_registry_database && list_joined_hosts) ||
		die "--hosts '': cannot check for other hosts because the database is not responding; run \`$up\` first"
	[ -z "$list" ] ||
		die "--hosts '' would disconnect ${list//$'\n'/, }: first run \`packhouse leave\` on each of these" \
			"hosts, or \`packhouse leave HOST\` here for a host that is lost"
}

# stop_for_address_change: stops the cluster when --hosts changes. A rolling restart would wait forever for hosts that
# do not know the new address yet. A restored registry may have joined hosts but no previous address.
stop_for_address_change() {
	[ -n "${option[hosts]}" ] && [ "${saved_option[hosts]}" != "${option[hosts]}" ] &&
		{ [ -n "${saved_option[hosts]}" ] || list_saved_host_roles | grep -q ' joined '; } &&
		any_process_runs || return 0
	say "this host's address is now ${option[hosts]}: restarting all of its processes"
	is_joined ||
		say "hosts that still connect to an earlier address need an invitation from" \
			"\`packhouse invite --again\`"
	stop_cluster
}

# check_join_options: validates `joined` and `keeper`, which may have been edited in DIR/packhouse.options
check_join_options() {
	check_number joined 0 99
	[[ ${option[keeper]} = yes || ${option[keeper]} = no ]] || complain_of keeper "expected yes or no"
}

# discover_keepers: adds the keepers of joined hosts to keeper.announce, so that daemons register with all
discover_keepers() {
	local place known_now=${setting[keeper.announce]-}
	[ -n "${option[hosts]}" ] && ! is_site && use_registry_database || return 0
	while read -r place; do
		[[ $place != \[::ffff:* ]] || place=${place#*:*:*:} place=${place/]/}
		[[ $place =~ ^[]0-9A-Fa-f.:[]+:[0-9]+$ ]] && ! is_loopback "$place" &&
			[[ ,$known_now, != *",$place,"* ]] || continue
		known_now+=,$place
		say "adding the keeper at $place to keeper.announce"
	done < <(run_query "SELECT split_part(place, ' ', 3) FROM keeper ORDER BY 1" 2>/dev/null)
	setting[keeper.announce]=${known_now#,}
}

# use_registry_database: selects the registry's database for run_query, and fails if it does not respond
use_registry_database() {
	if [ -n "${setting[database.url]-}" ]; then
		use_primary "${setting[database.url]}"
	else
		process_runs postgres && use_database "$(pg_url_of_programs)"
	fi && PGCONNECT_TIMEOUT=5 run_query 'SELECT 1' >/dev/null 2>&1
}

# is_fully_replicated: succeeds if no replica is missing and the daemons of other hosts are reachable
is_fully_replicated() {
	local list
	if runs_keeper; then
		[ "$(metric_of metadb packhouse_keeper_partitions_lacking)" = 0 ] || return 1
	else
		use_registry_database &&
			[ "$(run_query 'SELECT count(*) FROM partition_owes WHERE urgent')" = 0 ] || return 1
	fi
	[ -n "${option[hosts]}" ] || return 0
	# Local daemons are probed directly: while keys are being enabled, they may still use the keeper's old port.
	list=$(list_nodes) && ! grep -vE "^($(tr ' ' '|' <<<"${known[*]}")) " <<<"$list" |
		grep -qE '^[^ ]+ (active|draining) [a-z]+ false '
}

# are_registered NAME…: succeeds if all these storage daemons have registered
are_registered() {
	local name list
	list=$(list_nodes) || return 1
	for name in "$@"; do
		grep -q "^$name " <<<"$list" || return 1
	done
}

# admit_disks: admits this host's storage daemons, and records their host as a common failure domain
admit_disks() {
	local name list said waiting=() host
	[ -n "${option[hosts]}" ] && ((${#daemons[@]} > 0)) || return 0
	wait_until "${daemons[-1]}" 120 are_registered "${daemons[@]}"
	host=$(host_name)
	list=$(run_nodes --json)
	for name in "${daemons[@]}"; do
		grep -qF "\"name\":\"$name\"" <<<"$list" || continue
		tr '{' '\n' <<<"$list" | grep -F "\"name\":\"$name\"" | grep -qF "\"host\":\"$host\"" ||
			said=$(run_nodes set "$name" "host=$host") || die "cannot record the host of $name: $said"
		! tr '{' '\n' <<<"$list" | grep -F "\"name\":\"$name\"" | grep -qF '"state":"waiting"' ||
			waiting+=("$name")
	done
	is_joined && ((${#waiting[@]} > 0)) || return 0 # cluster.daemons admits those of the first host
	said=$(run_nodes admit "${waiting[@]}") || die "cannot admit ${waiting[*]}: $said"
	say "admitted ${waiting[*]}; rebalancing continues in the background"
}

print_join_summary() {
	cat <<-TEXT

		This host has joined as $(host_name). Its processes: $(
			list_process_names | sort -V | paste -sd , | sed 's/,/, /g; s/metadb/keeper/')
	TEXT
	((option[gateways] == 0)) || echo "Its gateways listen at $(url_for_users)"
	echo "\`packhouse nodes\` lists the disks of all hosts; \`packhouse$(dir_option) leave\` removes this host."
}
