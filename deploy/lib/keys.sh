# shellcheck shell=bash
# The keys by which storage daemons, keeper and gateways know each other: DIR/data/keys, beside those that each daemon
# has in its own folder.
#
# A cluster gets them as soon as other machines can reach it, unless it is told otherwise, and by --keys, in rolling
# restarts. First all processes run with this version: gateways then have keys, and tell them to the database. Then the
# keeper listens to daemons with keys at a new port and to those without at the old one, while the daemons are restarted
# one by one. At last the old port is closed, and other machines are let in.

keeper_key=
declare -A until_keys=() # settings that count instead of those that let other machines in, while the cluster gets keys

is_loopback() {
	[[ $1 = 127.* || $1 = ::1 || $1 = \[::1\]* ]]
}

# is_reachable: can other machines speak with the keeper, or with storage daemons?
is_reachable() {
	! is_loopback "${setting[storage.bind]-127.0.0.1}" || ! is_loopback "${setting[keeper.bind]-127.0.0.1}"
}

# settle_keys WAS: was it reachable until now? Who begins to be, gets keys.
settle_keys() {
	[ -z "${given[keys]+x}" ] && [ "$1" = no ] && is_reachable || return 0
	option[keys]=yes
}

# make_keys: what is missing of the keeper's keys, and of the word by which it believes new daemons
make_keys() {
	local folder=$dir/data/keys
	"${as_owner[@]}" mkdir -p -m 0700 "$folder" || die "cannot create the directory $folder"
	keeper_key=$(run_clean "$dir/bin/packhouse-metadb" key "--cluster.key_file=$folder/metadb") ||
		die "could not generate the keeper's key pair in $folder"
	! is_joined || keeper_key=$("${as_owner[@]}" cat "$folder/keepers") || die "cannot read $folder/keepers"
	make_token
}

make_token() {
	local file=$dir/data/keys/token
	"${as_owner[@]}" test -s "$file" || od -An -N24 -tx1 /dev/urandom | tr -d ' \n' | install_owned "$file"
}

# make_gateway_keys: for gateways that have none yet, so that storage daemons know them when they start
make_gateway_keys() {
	local i file
	for ((i = 1; i <= option[gateways]; i++)); do
		file=$dir/data/keys/gateway-$i
		"${as_owner[@]}" test -e "$file" ||
			run_clean "$dir/bin/packhouse-metadb" key add "$(name_for_others "gateway-$i")" \
				"--config=$dir/packhouse.conf" \
				"--cluster.key_file=$file" || die "could not generate the key pair of gateway-$i"
	done
}

# write_keys: the settings for that, one a line
write_keys() {
	echo "cluster.key_file = $dir/data/keys/metadb"
	print_secrets_setting
	[ "${option[keys]}" = yes ] || return 0
	echo "cluster.keeper_keys = $keeper_key"
	echo "cluster.token = $("${as_owner[@]}" cat "$dir/data/keys/token")"
	[ -z "${ports[metadb.open]-}" ] || echo "keeper.open_bind = $(keeper_host):${ports[metadb.open]}"
}

keeper_host() {
	local bind=${until_keys[keeper.bind]-${setting[keeper.bind]-127.0.0.1:0}}
	echo "${bind%:*}"
}

# keeper_for_keys: where daemons with keys find the keeper while others still have none
keeper_for_keys() {
	local host
	host=$(keeper_host)
	[[ $host != 0.0.0.0 && $host != \[::\] ]] || host=127.0.0.1
	echo "$host:${ports[metadb]}"
}

# daemons_lack_keys: was one that runs started without?
daemons_lack_keys() {
	local name
	for name in $(list_process_names | grep '^storage-'); do
		process_runs "$name" || continue
		"${as_owner[@]}" grep -q '^cluster\.keeper_keys = ' "$dir/run/$name.started" || return 0
	done
	return 1
}

# setting_now KEY: as the programs were told at the last start
setting_now() {
	"${as_owner[@]}" sed -n "s/^$1 = //p" "$dir/packhouse.conf"
}

# stay_private: other machines are let in when the cluster has keys
stay_private() {
	local key now
	for key in storage.bind keeper.bind keeper.announce; do
		now=$(setting_now "$key")
		! is_loopback "$now" || is_loopback "${setting[$key]-$now}" || until_keys[$key]=$now
	done
	[ -z "${until_keys[storage.bind]-}" ] || until_keys[storage.advertise]=$(setting_now storage.advertise)
}

# bring_keys: after it the cluster is as --keys wants it, but for the port of daemons without keys
bring_keys() {
	local bind
	[ "${option[keys]}" = yes ] && daemons_lack_keys || return 0
	stay_private
	if [ -z "${ports[metadb.open]-}" ]; then
		option[keys]=no
		write_config
		start_cluster
		option[keys]=yes
		bind=${until_keys[keeper.bind]-${setting[keeper.bind]-:${ports[metadb]}}}
		ports[metadb.open]=${bind##*:}
		unset "ports[metadb]"
	fi
	settle_ports metadb
	say "enabling cluster keys on one storage daemon at a time"
	write_config
	start_cluster
	until_keys=()
}

# only_ours_join: does the registry know no storage daemons but those of deploy/up?
only_ours_join() {
	local list
	list=$(list_nodes) || die "cannot list the storage daemons: $(run_nodes)"
	! cut -d ' ' -f 1 <<<"$list" | grep -vxF "$(printf '%s\n' "${known[@]}")" >/dev/null
}

# public_key FILE: of the pair in it, which is made if there is none
public_key() {
	run_clean "$dir/bin/packhouse-metadb" key "--cluster.key_file=$1" ||
		die "cannot read or generate the key pair in $1"
}

# only_ours_run: has the registry neither storage daemons nor keepers elsewhere?
only_ours_run() {
	only_ours_join && use_registry_database && [ "$(query "SELECT count(DISTINCT (
		split_part(place, ' ', 1), split_part(place, ' ', 2))) <= 1 FROM keeper")" = t ]
}

# count_listening FILE: how many storage daemons listen to a keeper with this key; all of them count as 65535
count_listening() {
	run_clean "$dir/bin/packhouse-metadb" check --sample 1 --json "--config=$dir/packhouse.conf" \
		"--cluster.key_file=$1" 2>&1 | sed -nE 's/.*"partitions": 1,.*/65535/p;
		s/.* ([0-9]+) of [0-9]+ storage daemons answer$/\1/p'
}

# is_key_known FILE: do as many listen to that as to the key that the keeper has? One that is lost listens to none.
is_key_known() {
	local next now
	next=$(count_listening "$1")
	((${next:-0} > 0)) || return 1
	now=$(count_listening "$dir/data/keys/metadb")
	[ -n "$now" ] && ((next >= now))
}

# begin_keeper_key: the next key is made, and with it another word by which new daemons are believed
begin_keeper_key() {
	! is_joined || die "--new-keeper-key: run this on the first host; this host receives the new key through" \
		"\`packhouse invite --again\`"
	"${as_owner[@]}" rm -f "$dir/data/keys/token"
	make_token
	public_key "$dir/data/keys/metadb.next" >/dev/null # at last: where it is, nothing of this is done again
}

# change_keeper_key: for --new-keeper-key, or to finish what it has begun. Storage daemons know both keys meanwhile.
# With several hosts these are steps of several runs:
#
#   first host: makes the next key ─▶ others: an invitation brings it ─▶ their keepers take it ─▶ first host: likewise
#
# Then the old key is revoked. So it counts for nobody, also where settings still name it.
change_keeper_key() {
	local file=$dir/data/keys/metadb next begun=no
	[ "${option[keys]}" = yes ] || return 0
	if ! "${as_owner[@]}" test -e "$file.next"; then
		[ "$new_keeper_key" = yes ] || return 0
		begin_keeper_key
		begun=yes
	fi
	next=$(public_key "$file.next") || exit
	[[ ,$keeper_key, = *",$next,"* ]] || keeper_key+=,$next
	write_config
	start_cluster
	if ! only_ours_run; then
		if [ $begun = yes ] || ! is_key_known "$file.next"; then
			say "the keeper continues to use its old key until all storage daemons know the new one; see" \
				"deploy/docs/keys.md for the remaining steps"
			return
		fi
		is_joined || revoke_keeper_key "$file"
	fi
	say "switching the keeper to its new key"
	! is_joined || stop_processes TERM 20 metadb # its settings stay as they are, so nothing else would restart it
	"${as_owner[@]}" mv "$file.next" "$file" || die "cannot replace $file"
	is_joined || keeper_key=$next
}

# revoke_keeper_key FILE: while the next one is there, so that an interrupted change is finished by the next deploy/up
revoke_keeper_key() {
	local old
	old=$(public_key "$1") || exit
	run_clean "$dir/bin/packhouse-metadb" key revoke "$old" "--config=$dir/packhouse.conf" \
		"--cluster.key_file=$1.next" || die "could not revoke the keeper's old key"
}

# close_open_port: nobody without keys is left
close_open_port() {
	[ "${option[keys]}" = yes ] && [ -n "${ports[metadb.open]-}" ] || return 0
	unset "ports[metadb.open]"
	settle_ports
}

say_what_keys_do() {
	[ "${option[keys]}" = no ] && is_reachable || return 0
	say "WARNING: cluster keys are disabled, so any program that can reach the storage daemons' ports can read," \
		"write and delete layers; enable them with $up --keys"
}
