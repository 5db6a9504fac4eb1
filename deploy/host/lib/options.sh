# shellcheck shell=bash
# The options of deploy/up: reading them, remembering them in DIR/packhouse.options, and what both together want.
#
# What shapes a cluster (ports, numbers of processes, settings) is remembered, so that a plain `deploy/up` always brings
# back the same cluster, and what is given later counts instead of what was or beside it.

# What is wanted: the options by name, and --set by key.
declare -A option=(
	[port]=5000 [bind]='' [storage]=3 [replicas]=0 [gateways]=1 [workers]=2 [tls]=no [keys]=no
	[monitor]='' [hosts]='' [joined]=0 [keeper]=yes [scanner]=no [gateway-account]=no
)
option_order=(port bind storage replicas gateways workers tls keys monitor hosts joined keeper scanner gateway-account)
declare -A setting=()
declare -A saved_option=() saved_setting=() # the same, before this run's command line was applied

declare -A given=() # the options that the command line named
settings_given=()   # of --set KEY=VALUE, of --unset KEY, in their order

dir=
build_dir=
want_build=yes
want_install=yes
want_wait=yes
want_recovery=no
detach=no
new_keeper_key=no

# `tls=no` was also the default of earlier releases. The choice is saved as a comment, which a downgrade tolerates.
plain_http=no
plain_http_line='# --no-tls has confirmed plain HTTP. Keep this line.'

usage_up() {
	cat <<TEXT
usage: $up [OPTION]...

Installs missing Debian packages, builds Packhouse, and starts a registry on this machine: a private PostgreSQL server,
the keeper, storage daemons and gateways. The options that define the registry are saved, so a later run needs only the
options that change. On a running registry, deploy/up starts stopped processes and applies the new build and options in
a rolling restart, without failing a push or pull.

  --dir DIR        the registry's directory (default: \$PACKHOUSE_DIR, else ${standard_dir/#"$root"/.})
  --port N         port of the first gateway; further gateways use the following ports (default: 5000)
  --bind ADDR      comma-separated addresses on which gateways listen (default: localhost, that is 127.0.0.1 and ::1)
  --storage N      number of storage daemons (default: 3); a change rebalances the data, which can take a long time
  --disk DIR       run a storage daemon on the disk mounted at DIR; repeatable (default: all data is in --dir)
  --no-disk DIR    move the data off the disk mounted at DIR, then remove its storage daemon
  --replicas N     replicas of each chunk; 0, the default, means one per storage daemon, up to 3
  --gateways N     number of gateways (default: 1)
  --workers N      worker processes per gateway (default: 2)
  --tls            serve HTTPS with a certificate from a generated private CA (the default for a public --bind)
  --no-tls         do not use the generated certificate; without another one or a proxy, serve plain HTTP
  --keys           also reject storage daemons that you started without a cluster key before an upgrade
  --new-keeper-key rotate the keeper's key; the keys of the other processes rotate automatically
  --scanner        run a scanner for vulnerabilities and signatures; requires syft, grype and cosign
  --scanner-tools DIR  the directory of syft, grype and cosign (default: search PATH); implies --scanner
  --no-scanner     stop and unregister the scanner, and delete its vulnerability database
  --gateway-account     run gateways as the user packhouse-gateway (the default of a new registry that root starts)
  --no-gateway-account  run gateways as the same user as PostgreSQL and the storage daemons
  --monitor ADDR:PORT  also serve health checks and metrics at ADDR, on ports from PORT upward; '' turns this off
  --hosts ADDR     let other hosts connect at ADDR (see \`packhouse invite\`); '' turns this off (they must leave first)
  --set KEY=VALUE  change a setting; repeatable; for a database URL, the value - reads standard input
  --unset KEY      reset a setting to its default
  --build-dir DIR  build directory (default: that of the previous run, or build/release)
  --no-build       use the programs that are already in the build directory
  --no-install     do not install missing Debian packages
  --no-wait        do not wait for removed storage daemons to drain; a later run completes their removal
  --recover        recover a damaged packhouse.options, packhouse.env or packhouse.ports
  --detach         exit when the registry is ready (default: follow the logs, and stop the registry on Ctrl-C)

With --monitor, http://ADDR:PORT/targets lists the metrics endpoints of this host for Prometheus.
$down [--dir DIR] [--purge] [--yes] stops the registry; --purge asks, and deletes its directory and all data.
TEXT
}

up_options='[--dir DIR] [--port N] [--bind ADDR] [--storage N] [--disk DIR] [--no-disk DIR] [--replicas N]
	[--gateways N] [--workers N] [--tls] [--no-tls] [--keys] [--new-keeper-key] [--monitor ADDR]
	[--hosts ADDR] [--set KEY=VALUE] [--unset KEY] [--build-dir DIR] [--no-build] [--no-install] [--no-wait]
	[--scanner] [--scanner-tools DIR] [--no-scanner] [--gateway-account] [--no-gateway-account] [--recover]
	[--detach]'

# Reads the command line into dir, build_dir, given, settings_given and the switches.
# shellcheck disable=SC2034 # deploy/up reads them
parse_up_options() {
	local word name value
	parse_arguments usage_up "$up [OPTION]…" "$up_options" "$@"
	for word in "${options_given[@]}"; do
		name=${word%%=*} value=${word#*=}
		case $name in
		--port | --bind | --storage | --replicas | --gateways | --workers | --monitor | --hosts)
			given[${name#--}]=$value
			;;
		--dir) dir=$value ;;
		--build-dir) build_dir=$value ;;
		--disk) disks_given+=("+$value") ;;
		--no-disk) disks_given+=("-$value") ;;
		--set)
			[[ $value = *=* ]] && is_setting_key "${value%%=*}" ||
				die "--set needs KEY=VALUE, as in --set gateway.blob_max=20G"
			take_setting "$value"
			;;
		--unset)
			is_setting_key "$value" || die "--unset needs a KEY, as in --unset gateway.blob_max"
			take_setting "$value"
			;;
		--no-build) want_build=no ;;
		--no-install) want_install=no ;;
		--no-wait) want_wait=no ;;
		--recover) want_recovery=yes ;;
		--detach) detach=yes ;;
		--tls) given[tls]=yes ;;
		--no-tls) given[tls]=no ;;
		--keys) given[keys]=yes ;;
		--scanner) given[scanner]=yes ;;
		--no-scanner) given[scanner]=no ;;
		--gateway-account) given[gateway-account]=yes ;;
		--no-gateway-account) given[gateway-account]=no ;;
		--scanner-tools)
			value=$(absolute_path "$value") || exit
			take_setting "scanner.tools=$value"
			given[scanner]=yes
			;;
		--new-keeper-key) new_keeper_key=yes ;;
		esac
	done
}

# take_setting KEY=VALUE|KEY: one that is an option here is given as that, or with its default. The database's address
# has a password, which everybody could read among the arguments.
take_setting() {
	local key=${1%%=*} name
	if [[ ${1,,} = @(database.?(direct_|standby_)url|database.read_urls|gateway.outgoing_proxy)=- ]]; then
		read -r name || [ -n "$name" ] || die "--set $1: expected the URL on standard input"
		input_keys+=" ${key,,}"
		set -- "$key=$name"
	fi
	key=${key,,}
	key=${key_of_alias[$key]-$key}
	name=${option_of_setting[$key]-}
	if [ -z "$name" ]; then
		settings_given+=("$key${1#"${1%%=*}"}")
	elif [[ $1 = *=* ]]; then
		given[$name]=${1#*=}
	else
		given[$name]=${option[$name]}
	fi
}

# Reports lines that no --set KEY=- has read. Released settings accept them, so they only cause a warning.
check_unused_input() {
	local line message='standard input has unused lines: each --set KEY=- reads one line'
	[[ -n ${input_keys-} && ! -t 0 ]] || return 0
	while read -rt 1 line && [ -z "$line" ]; do :; done
	[ -n "$line" ] || return 0
	[[ $input_keys != *read_urls* ]] || die "$message; separate the URLs of database.read_urls with spaces"
	[[ $input_keys != *direct_url* ]] || die "$message"
	say "warning: $message"
}

# Takes over what DIR/packhouse.options remembers.
read_options() {
	local name value
	[ -f "$dir/packhouse.options" ] || return 0
	[ -r "$dir/packhouse.options" ] ||
		die "cannot read $dir/packhouse.options: run this command as the user who started the registry"
	! grep -qF "$plain_http_line" "$dir/packhouse.options" || plain_http=yes
	while read_pair; do
		case $name in
		set)
			is_setting_key "${value%%=*}" ||
				die "$dir/packhouse.options: set=$value: expected set=KEY=VALUE"
			name=${value%%=*}
			name=${name,,}
			remember_setting "${key_of_alias[$name]-$name}" "${value#*=}"
			;;
		port | bind | storage | replicas | gateways | workers | tls | keys | monitor | hosts | joined | \
			keeper | scanner | gateway-account)
			option[$name]=$value
			;;
		daemons) mapfile -t known < <(tr ',' '\n' <<<"$value") ;;
		disk) disk[${value%%=*}]=${value#*=} ;;
		*)
			die "$dir/packhouse.options: unknown option $name: correct or remove the line, or use the" \
				"version that wrote it"
			;;
		esac
	done <"$dir/packhouse.options"
	((${#known[@]} > 0)) || ! is_number "${option[storage]}" 1 64 ||
		mapfile -t known < <(list_default_names "${option[storage]}")
}

# remember_setting KEY VALUE: one that was set before. Those that deploy/up gives itself never had an effect.
remember_setting() {
	local name=${option_of_setting[$1]-}
	if [ -n "$name" ]; then
		option[$name]=$2
	elif [ -z "${instead_of_setting[$1]-}" ]; then
		setting[$1]=$2
	fi
}

write_options() {
	local name
	{
		echo "# Saved options of this registry. $up reuses them at every start."
		for name in "${option_order[@]}"; do
			# which versions before know only by their absence
			case $name=${option[$name]} in
			keys=no | monitor= | hosts= | joined=0 | keeper=yes | scanner=no | gateway-account=no) ;;
			*) echo "$name=${option[$name]}" ;;
			esac
		done
		[ "$plain_http" = no ] || echo "$plain_http_line"
		[ "${known[*]}" = "$(list_default_names "${option[storage]}" | paste -sd ' ')" ] ||
			echo "daemons=$(paste -sd , < <(printf '%s\n' "${known[@]}"))"
		for name in "${!disk[@]}"; do
			echo "disk=$name=${disk[$name]}"
		done | sort -V
		for name in "${!setting[@]}"; do
			echo "set=$name=${setting[$name]}"
		done | sort
	} | save_file options 0600 # a setting may have a password
}

# Sets option and setting from what is remembered and what is given.
settle_options() {
	local name lacked_tls=no
	read_options
	! lacks_tls || lacked_tls=yes
	for name in "${!option[@]}"; do
		saved_option[$name]=${option[$name]}
	done
	for name in "${!setting[@]}"; do
		saved_setting[$name]=${setting[$name]}
	done
	option[keys]=yes # still saved, because release 0.7.0 would otherwise turn keys off
	for name in "${settings_given[@]}"; do
		if [[ $name = *=* ]]; then
			setting[${name%%=*}]=${name#*=}
		elif [ -n "${setting[$name]+x}" ]; then
			unset 'setting[$name]'
		else
			check_setting_name "$name" --unset
		fi
	done
	for name in "${option_order[@]}"; do
		[ -n "${given[$name]+x}" ] && [ "${given[$name]}" != "${option[$name]}" ] || continue
		option[$name]=${given[$name]}
	done
	apply_hosts_option
	choose_tls $lacked_tls
	choose_gateway_account
}

option_changed() {
	[ "${option[$1]}" != "${saved_option[$1]}" ]
}

# say_changed_options: omits the values of settings, which may contain passwords
say_changed_options() {
	local name options= keys=()
	for name in "${option_order[@]}"; do
		! option_changed "$name" || options+=", $name=${option[$name]}"
	done
	[ -z "$options" ] || say "changed options: ${options#, }"
	for name in "${!setting[@]}" "${!saved_setting[@]}"; do
		[ "${setting[$name]+=}${setting[$name]-}" = "${saved_setting[$name]+=}${saved_setting[$name]-}" ] ||
			keys+=("$name")
	done
	((${#keys[@]} > 0)) || return 0
	mapfile -t keys < <(printf '%s\n' "${keys[@]}" | LC_ALL=C sort -u)
	printf -v name ', %s' "${keys[@]}"
	say "changed settings: ${name#, }"
}

# complain_of OPTION WORD…: what is wrong with its value, and where that comes from
complain_of() {
	local name=$1 from=
	[ -n "${given[$name]+x}" ] || [ ! -f "$dir/packhouse.options" ] ||
		from=" (from $dir/packhouse.options; override it with --$name)"
	die "--$name ${option[$name]}$from: ${*:2}"
}

check_number() {
	is_number "${option[$1]}" "$2" "$3" || complain_of "$1" "expected a number from $2 to $3"
	option[$1]=$((10#${option[$1]}))
}

check_options() {
	check_number port 1 65535
	check_join_options
	check_number storage "$(min_process_count)" 64
	apply_disk_options
	choose_daemons
	check_site
	check_number gateways "$(min_process_count)" 64
	check_number workers 1 256
	check_number replicas 0 8
	((option[replicas] <= option[storage])) ||
		complain_of replicas "cannot have more replicas than storage daemons (${option[storage]})"
	((option[port] + option[gateways] - 1 <= 65535)) ||
		complain_of port "the last of ${option[gateways]} gateways would have a port above 65535"
	[[ ${option[tls]} = yes || ${option[tls]} = no ]] || complain_of tls "expected yes or no"
	[[ ${option[scanner]} = @(yes|no) ]] || complain_of scanner "expected yes or no"
	check_bind
	check_monitor
}
