# shellcheck shell=bash
# Assigns the health and metrics listeners. Each process has a port on 127.0.0.1. With --monitor ADDRESS:PORT, it also
# listens on that address: the keeper on PORT, gateway-1 on PORT+1, and storage-1 on PORT+65.
#
# DIR/targets.json lists the listeners in Prometheus's service discovery format, and the keeper serves it at /targets.

monitor_waits=no # yes while this machine lacks the address of --monitor

# monitor_port NAME: prints the process's port on the address of --monitor
monitor_port() {
	local first=${option[monitor]##*:}
	case $1 in
	metadb) echo "$first" ;;
	gateway-*) echo $((first + ${1#gateway-})) ;;
	storage-*) echo $((first + 64 + ${1#storage-})) ;;
	esac
}

# metrics_addresses NAME: prints the value of the process's *.private setting
metrics_addresses() {
	local list=127.0.0.1:${ports[$1.private]}
	[ -z "${option[monitor]}" ] || [ $monitor_waits = yes ] || list+=",${option[monitor]%:*}:$(monitor_port "$1")"
	echo "$list"
}

# check_monitor: validates --monitor. A saved address may appear late after a boot, which must not delay the registry.
check_monitor() {
	local address=${option[monitor]%:*} port=${option[monitor]##*:}
	[ -n "${option[monitor]}" ] || return 0
	[[ ${option[monitor]} = *:* ]] && is_number "$port" 1024 65000 ||
		complain_of monitor "expected an address and the first port of a range, such as 192.0.2.10:9200"
	address=${address#[}
	address=${address%]}
	! grep -qxF -e "$(plain_address "$address")" <<<"$(list_own_addresses)" || return 0
	[ -z "${given[monitor]+x}" ] || complain_of monitor "this machine has no address $address"
	say "--monitor ${option[monitor]}: this machine has no address $address at the moment; the next $up will try" \
		"again"
	monitor_waits=yes
}

# find_monitored_processes: sets `names` to all processes with a health and metrics listener
find_monitored_processes() {
	local i
	names=("${known[@]}")
	! runs_keeper || names=(metadb "${names[@]}")
	for ((i = 1; i <= option[gateways]; i++)); do
		names+=("gateway-$i")
	done
}

# check_monitor_ports: fails if another program uses one of the ports
check_monitor_ports() {
	local i port names
	[ -n "${option[monitor]}" ] || return 0
	find_monitored_processes
	for i in "${names[@]}"; do
		port=$(monitor_port "$i")
		! port_is_lost "$port" || complain_of monitor "port $port, needed for $i, is $(name_holder "$port")"
	done
}

# write_targets: uses the labels of Kubernetes pods, which the alerts and the dashboard expect for host and process
write_targets() {
	local name names addresses host keeper='' separator='['
	host=$(uname -n)
	runs_keeper || keeper=', "keeper": "remote"' # exempts the host from the alert PackhouseKeeperGone
	find_monitored_processes
	for name in "${names[@]}"; do
		addresses=$(metrics_addresses "$name")
		printf '%s{"targets": ["%s"], "labels": {"process": "%s", "pod": "%s", "namespace": "%s"%s}}' \
			"$separator" "${addresses##*,}" "$name" "$name" "$host" "$keeper"
		separator=$',\n'
	done | sed '$s/$/]\n/' | install_file "$dir/targets.json" 0644 "$caller"
}
