# shellcheck shell=bash
# Ports. The gateways' ports are the user's choice; all others are free ones, chosen once and kept in
# DIR/packhouse.ports, so that several clusters live side by side and a restarted process is where it was.

declare -A listening=() # port to inode of the sockets that listen, in this network namespace, on any address

look_at_sockets() {
	local port inode
	listening=()
	while read -r port inode; do
		listening[$((16#$port))]=$inode
	done < <( # state 0A is LISTEN; the local address ends with the port in hex
		exec awk '$4 == "0A" { sub(/.*:/, "", $2); print $2, $10 }' /proc/net/tcp* 2>/dev/null)
}

# count_listeners PORT: addresses at which somebody listens there
count_listeners() {
	cat /proc/net/tcp /proc/net/tcp6 2>/dev/null |
		awk -v port="$(printf :%04X "$1")" '$4 == "0A" && $2 ~ port "$"' | wc -l
}

# port_is_taken PORT: by anybody, now
port_is_taken() {
	look_at_sockets
	[ -n "${listening[$1]-}" ]
}

declare -A holder=() # inode of a socket to a process that has it, as far as we may know it

# look_at_holders: after look_at_sockets. All at once: there may be thousands of open files. In a container root may not
# look at other users' files: the cluster's are known to its own user.
look_at_holders() {
	local pid inode
	holder=()
	while read -r pid inode; do
		holder[$inode]=${holder[$inode]:-$pid}
	done < <({
		list_sockets
		[ ${#as_owner[@]} -eq 0 ] || list_sockets "${as_owner[@]}"
		[[ $EUID != 0 || ! -d $dir/gateway/run ]] || list_sockets run_like_gateway
	} | sed -n 's|^/proc/\([0-9]*\)/fd socket:\[\([0-9]*\)\]$|\1 \2|p')
}

# list_sockets [COMMAND…]: open ones of all processes, as whom this command makes us
list_sockets() {
	"$@" find /proc/[0-9]*/fd -maxdepth 1 -lname 'socket:*' -printf '%h %l\n' 2>/dev/null
}

# is_of_cluster PID: a worker may outlive for a moment the process that deploy/up started
is_of_cluster() {
	local words
	mapfile -d '' -t words <"/proc/$1/cmdline" && [[ ${words[*]} = *"$dir/"* ]]
} 2>/dev/null

# name_holder PORT: who has it, for people
name_holder() {
	local pid
	look_at_holders
	pid=${holder[${listening[$1]}]-}
	if [ -n "$pid" ]; then
		echo "in use by $(cat "/proc/$pid/comm" 2>/dev/null) (process $pid)"
	else
		echo "in use by another program"
	fi
}

# port_is_lost PORT: did somebody else have it at the last look?
port_is_lost() {
	local pid
	[ -n "${listening[$1]-}" ] || return 1
	pid=${holder[${listening[$1]}]-}
	[ -z "$pid" ] || ! is_of_cluster "$pid"
}

declare -A ports=() # name (storage-1.bulk, gateway-1.private, …) to port

read_ports() {
	local name value
	[ -f "$dir/packhouse.ports" ] || return 0
	while read_pair; do
		is_number "$value" 1 65535 || die "$dir/packhouse.ports: $name=$value: not a valid port number"
		ports[$name]=$((10#$value))
	done <"$dir/packhouse.ports"
}

# check_ports: refuses a gateway's port that somebody else has. One of those that were chosen is chosen anew, unless a
# running process was told of it.
check_ports() {
	local i port name last=$((option[port] + option[gateways] - 1))
	[ -n "${ports[postgres]-}" ] || ! process_runs postgres ||
		die "$dir/packhouse.ports lacks the port of postgres, which is running: restore that line from" \
			"packhouse.ports.copy, or run $down$(dir_option) first"
	look_at_sockets
	look_at_holders
	for ((port = option[port], i = 1; port <= last; port++, i++)); do
		may_listen "$port" ||
			die "--port ${option[port]}: the registry's user, $owner, has no permission to listen on port" \
				"$port; to allow it, run sysctl net.ipv4.ip_unprivileged_port_start=$port"
		! port_is_lost "$port" ||
			die "port $port, needed for gateway-$i, is $(name_holder "$port"): choose another with --port"
	done
	check_monitor_ports
	for name in "${!ports[@]}"; do
		port=${ports[$name]}
		((port >= option[port] && port <= last)) || port_is_lost "$port" || continue
		process_runs "${name%%.*}" && continue
		if [[ $name = postgres || $name = metadb ]] && any_process_runs; then
			die "port $port, needed for $name, is $(name_holder "$port"): stop that program, or run" \
				"$down --dir $dir and then $up to choose a new port"
		fi
		unset 'ports[$name]'
	done
}

# may_listen PORT: may the cluster's account?
may_listen() {
	local first=1024
	! has_units || return 0 # the gateways' unit allows it
	read -r first 2>/dev/null </proc/sys/net/ipv4/ip_unprivileged_port_start
	(($1 >= first))
}

# settle_ports NAME...: chooses what is missing among these names, below the range that the kernel takes for
# outgoing connections (32768 and up).
settle_ports() {
	local name value busy
	look_at_sockets
	busy=" ${!listening[*]} ${ports[*]} "
	for ((value = option[port]; value < option[port] + option[gateways]; value++)); do
		busy+="$value "
	done
	for name in "$@"; do
		[ -z "${ports[$name]-}" ] || continue
		value=$((20000 + SRANDOM % 12000))
		while [[ $busy = *" $value "* ]]; do
			value=$((20000 + SRANDOM % 12000))
		done
		busy+="$value "
		ports[$name]=$value
	done
	{
		echo "# Ports chosen by $up. To get a new port, remove its line while the registry is stopped."
		for name in "${!ports[@]}"; do
			echo "$name=${ports[$name]}"
		done | sort -V
	} | save_file ports 0644
}
