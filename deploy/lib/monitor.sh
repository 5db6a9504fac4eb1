# shellcheck shell=bash
# Where the health and metrics of each process are. On 127.0.0.1 they have ports of their own; with --monitor
# ADDRESS:PORT other machines find them there, too: the keeper at PORT, gateway-1 at PORT+1, storage-1 at PORT+65.
#
# DIR/targets.json lists them as Prometheus reads it; the keeper shows it at /targets.

monitor_waits=no # its address is not there yet

# monitor_port NAME: of --monitor
monitor_port() {
	local first=${option[monitor]##*:}
	case $1 in
	metadb) echo "$first" ;;
	gateway-*) echo $((first + ${1#gateway-})) ;;
	storage-*) echo $((first + 64 + ${1#storage-})) ;;
	esac
}

# private_of NAME: the addresses of its private listener, as the settings have them
private_of() {
	local list=127.0.0.1:${ports[$1.private]}
	[ -z "${option[monitor]}" ] || [ $monitor_waits = yes ] || list+=",${option[monitor]%:*}:$(monitor_port "$1")"
	echo "$list"
}

# check_monitor: refuses what is no address of this machine with room for the ports. An address that was given before
# may come late after a boot: nobody's images wait for that.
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

# monitored: sets `names`, of all processes with a private listener
monitored() {
	local i
	names=("${known[@]}")
	! runs_keeper || names=(metadb "${names[@]}")
	for ((i = 1; i <= option[gateways]; i++)); do
		names+=("gateway-$i")
	done
}

# check_monitor_ports: refuses those that somebody else has
check_monitor_ports() {
	local i port names
	[ -n "${option[monitor]}" ] || return 0
	monitored
	for i in "${names[@]}"; do
		port=$(monitor_port "$i")
		! port_is_lost "$port" || complain_of monitor "port $port, needed for $i, is $(name_holder "$port")"
	done
}

# write_targets: with the labels that Prometheus gives to pods, by which alerts and dashboard name machine and process
write_targets() {
	local name names addresses host separator='['
	host=$(uname -n)
	monitored
	for name in "${names[@]}"; do
		addresses=$(private_of "$name")
		printf '%s{"targets": ["%s"], "labels": {"process": "%s", "pod": "%s", "namespace": "%s"}}' \
			"$separator" "${addresses##*,}" "$name" "$name" "$host"
		separator=$',\n'
	done | sed '$s/$/]\n/' | install_file "$dir/targets.json" 0644 "$caller"
}
