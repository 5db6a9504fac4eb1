# shellcheck shell=bash
# Manages the cluster keys with which storage daemons, keepers and gateways authenticate each other. They are in
# DIR/data/keys, except that each storage daemon has its key in its data directory.
#
# A registry that a release up to 0.7.0 ran without keys gets them in its rolling restart. Its gateways already have
# registered keys.
#
#  1. The keeper accepts daemons with keys on a new port and the others on the old port, while each daemon restarts.
#  2. The old port is closed, and the processes start to listen on their public addresses.

keeper_key=
declare -A until_keys=() # loopback values that override the public addresses until keys are enabled

is_loopback() {
	[[ $1 = 127.* || $1 = ::1 || $1 = \[::1\]* ]]
}

# ensure_keeper_keys: creates the keeper's key pair and the cluster token, if they are missing
ensure_keeper_keys() {
	local folder=$dir/data/keys
	make_private_directory "$folder"
	keeper_key=$(run_clean "$dir/bin/packhouse-metadb" key "--cluster.key_file=$folder/metadb") ||
		die "could not generate the keeper's key pair in $folder"
	! is_joined || keeper_key=$("${as_owner[@]}" cat "$folder/keepers") || die "cannot read $folder/keepers"
	ensure_cluster_token
}

ensure_cluster_token() {
	local file=$dir/data/keys/token
	test_data -s "$file" || od -An -N24 -tx1 /dev/urandom | tr -d ' \n' | install_owned "$file"
}

# ensure_gateway_keys: registers missing keys in advance, so that daemons accept the gateways at once
ensure_gateway_keys() {
	local i file
	! is_site || return 0
	for ((i = 1; i <= option[gateways]; i++)); do
		carry_gateway_key "gateway-$i"
		file=$(gateway_path keys)/gateway-$i
		test_data -e "$file" ||
			for_gateway run_clean "$dir/bin/packhouse-metadb" key add \
				"$(qualify_gateway_name "gateway-$i")" "--config=$(gateway_path packhouse.conf)" \
				"--cluster.key_file=$file" || die "could not generate the key pair of gateway-$i"
	done
}

# allow_daemon_key NAME: lets a daemon that was just started enroll its key, if enrollment is closed
allow_daemon_key() {
	local file=$dir/data/$1/key key=(run_clean "$dir/bin/packhouse-metadb" key "--config=$dir/packhouse.conf")
	[ -z "${outage-}" ] || return 0
	[ "$("${key[@]}" enrollment 2>/dev/null)" = closed ] || return 0
	wait_until "$1" 600 test_data -s "$file"
	"${key[@]}" allow "$(print_public_key "$file")" || say "warning: the keeper may reject $1"
}

# print_key_settings: prints the lines for packhouse.conf
print_key_settings() {
	echo "cluster.key_file = $dir/data/keys/metadb"
	print_secrets_setting
	echo "cluster.keeper_keys = $keeper_key"
	echo "cluster.token = $("${as_owner[@]}" cat "$dir/data/keys/token")"
	[ -z "${ports[metadb.open]-}" ] || echo "keeper.open_bind = $(keeper_host):${ports[metadb.open]}"
}

keeper_host() {
	local bind=${until_keys[keeper.bind]-${setting[keeper.bind]-127.0.0.1:0}}
	echo "${bind%:*}"
}

# keyed_keeper_address: the keeper's address for daemons with keys, while other daemons have none
keyed_keeper_address() {
	local host
	host=$(keeper_host)
	[[ $host != 0.0.0.0 && $host != \[::\] ]] || host=127.0.0.1
	echo "$host:${ports[metadb]}"
}

# daemons_lack_keys: succeeds if a running storage daemon was started without keys
daemons_lack_keys() {
	local name
	for name in $(list_process_names storage-); do
		process_runs "$name" || continue
		"${as_owner[@]}" grep -q '^cluster\.keeper_keys = ' "$dir/run/$name.started" || return 0
	done
	return 1
}

# read_applied_setting KEY: prints the value in packhouse.conf, which is that of the last start
read_applied_setting() {
	"${as_owner[@]}" sed -n "s/^$1 = //p" "$dir/packhouse.conf"
}

# defer_public_addresses: keeps the processes on loopback until keys are enabled
defer_public_addresses() {
	local key now
	for key in storage.bind keeper.bind keeper.announce; do
		now=$(read_applied_setting "$key")
		! is_loopback "$now" || is_loopback "${setting[$key]-$now}" || until_keys[$key]=$now
	done
	[ -z "${until_keys[storage.bind]-}" ] || until_keys[storage.advertise]=$(read_applied_setting storage.advertise)
}

# keep_open_port: prepares step 1 above, or its continuation, if the registry has run without keys
keep_open_port() {
	local bind
	[ -e "$dir/packhouse.conf" ] || return 0
	[ -n "${ports[metadb.open]-}" ] || option_changed keys || daemons_lack_keys || return 0
	defer_public_addresses
	if [ -z "${ports[metadb.open]-}" ]; then
		say "enabling cluster keys on the storage daemons, one at a time"
		bind=${until_keys[keeper.bind]-${setting[keeper.bind]-:${ports[metadb]}}}
		ports[metadb.open]=${bind##*:}
		unset "ports[metadb]"
	fi
	settle_ports metadb
}

# list_keyless_daemons: those in use that lack a key. Local ones get it at their next start.
list_keyless_daemons() {
	query_registry "SELECT string_agg(name, ', ' ORDER BY name) FROM node WHERE key IS NULL AND retired_at IS NULL
		AND state IN (1, 2) AND name <> ALL (string_to_array('${known[*]}', ' '))"
}

# close_open_port: step 2 above. Only --keys cuts off daemons that the operator started, which may hold most layers.
close_open_port() {
	local names
	[ -n "${ports[metadb.open]-}" ] || return 0
	if [ -z "${given[keys]-}" ]; then
		names=$(list_keyless_daemons) || die "cannot list the storage daemons; run $up again"
		if [ -n "$names" ] || daemons_lack_keys; then
			say "warning: the keeper still accepts storage daemons without a key${names:+, for $names};" \
				"see \"Daemons without a key\" in the manual (keys.md)"
			return
		fi
	fi
	unset "ports[metadb.open]"
	until_keys=()
	settle_ports
	write_config
	start_cluster
}

# all_daemons_are_local: succeeds if this deploy/up manages all of the registry's storage daemons
all_daemons_are_local() {
	local list
	list=$(list_nodes) || die "cannot list the storage daemons: $(run_nodes)"
	! cut -d ' ' -f 1 <<<"$list" | grep -vxF "$(printf '%s\n' "${known[@]}")" >/dev/null
}

# print_public_key FILE: generates the key pair first if the file is missing
print_public_key() {
	run_clean "$dir/bin/packhouse-metadb" key "--cluster.key_file=$1" ||
		die "cannot read or generate the key pair in $1"
}

# all_processes_are_local: succeeds if no storage daemon or keeper runs elsewhere
all_processes_are_local() {
	all_daemons_are_local && use_registry_database && [ "$(run_query "SELECT count(DISTINCT (
		split_part(place, ' ', 1), split_part(place, ' ', 2))) <= 1 FROM keeper")" = t ]
}

# count_accepting_daemons FILE: prints how many daemons accept this keeper key, or 65535 for all
count_accepting_daemons() {
	run_clean "$dir/bin/packhouse-metadb" check --sample 1 --json "--config=$dir/packhouse.conf" \
		"--cluster.key_file=$1" 2>&1 | sed -nE 's/.*"partitions": 1,.*/65535/p;
		s/.* ([0-9]+) of [0-9]+ storage daemons answer$/\1/p'
}

# is_key_known FILE: succeeds if as many daemons accept this key as the current one. A lost daemon accepts neither.
is_key_known() {
	local next now
	next=$(count_accepting_daemons "$1")
	((${next:-0} > 0)) || return 1
	now=$(count_accepting_daemons "$dir/data/keys/metadb")
	[ -n "$now" ] && ((next >= now))
}

# begin_key_rotation: generates the keeper's next key and a new cluster token
begin_key_rotation() {
	! is_joined || die "--new-keeper-key: run this on the first host; this host receives the new key through" \
		"\`packhouse invite --again\`"
	"${as_owner[@]}" rm -f "$dir/data/keys/token"
	ensure_cluster_token
	print_public_key "$dir/data/keys/metadb.next" >/dev/null # last, because this file marks the step as done
}

# rotate_keeper_key: starts or resumes --new-keeper-key. Storage daemons accept both keys during the rotation.
# With several hosts, each step is a separate run:
#
#   first host generates the key ─▶ invitations distribute it ─▶ other keepers switch ─▶ first host switches
#
# The old key is then revoked, so that it is rejected even by processes whose settings still list it.
rotate_keeper_key() {
	local file=$dir/data/keys/metadb next begun=no
	if ! test_data -e "$file.next"; then
		[ "$new_keeper_key" = yes ] || return 0
		begin_key_rotation
		begun=yes
	fi
	next=$(print_public_key "$file.next") || exit
	[[ ,$keeper_key, = *",$next,"* ]] || keeper_key+=,$next
	write_config
	start_cluster
	if ! all_processes_are_local; then
		if [ $begun = yes ] || ! is_key_known "$file.next"; then
			say "the keeper continues to use its old key until all storage daemons know the new one; see" \
				"deploy/docs/keys.md for the remaining steps"
			return
		fi
		is_joined || revoke_keeper_key "$file"
	fi
	say "switching the keeper to its new key"
	! is_joined || stop_processes TERM 20 metadb # no setting changes, so nothing else would restart it
	durably "${as_owner[@]}" mv "$file.next" "$file" || die "cannot replace $file"
	is_joined || keeper_key=$next
}

# revoke_keeper_key FILE: runs while FILE.next still exists, so that deploy/up can resume an interrupted rotation
revoke_keeper_key() {
	local old
	old=$(print_public_key "$1") || exit
	run_clean "$dir/bin/packhouse-metadb" key revoke "$old" "--config=$dir/packhouse.conf" \
		"--cluster.key_file=$1.next" || die "could not revoke the keeper's old key"
}
