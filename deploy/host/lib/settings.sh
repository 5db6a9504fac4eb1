# shellcheck shell=bash
# --set KEY=VALUE: which keys there are, and whether the programs can do with the values.

# Settings that are options here: --set gateway.workers=4 is --workers 4.
declare -A option_of_setting=([gateway.bind]=bind [gateway.workers]=workers [cluster.replicas]=replicas)

# What differs from process to process is given to each of them as a flag.
declare -A instead_of_setting=(
	[pidfile]="the pid files are in DIR/run"
	[gateway.port]="choose the port with --port"
	[gateway.plain_http]="confirm plain HTTP with --no-tls"
	[gateway.name]="gateways are named gateway-1 and so on"
	[gateway.handover]="each gateway has a socket in DIR/run"
	[gateway.cache_dir]="the chunk cache is in DIR/cache; mount another disk there, or set gateway.cache_size"
	[gateway.private]="ports are chosen automatically and listed in DIR/packhouse.ports"
	[keeper.private]="ports are chosen automatically and listed in DIR/packhouse.ports"
	[cluster.key_file]="keys are in DIR/data/keys"
	[cluster.keeper_keys]="keys are in DIR/data/keys"
	[cluster.secrets_key_file]="keys are in DIR/data/keys"
	[cluster.token]="the token is in DIR/data/keys"
	[keeper.open_bind]="an upgrade opens and closes that port"
	[storage.port]="ports are chosen automatically and listed in DIR/packhouse.ports"
	[storage.bulk_port]="ports are chosen automatically and listed in DIR/packhouse.ports"
	[storage.write_port]="ports are chosen automatically and listed in DIR/packhouse.ports"
	[storage.read_port]="ports are chosen automatically and listed in DIR/packhouse.ports"
	[storage.private]="ports are chosen automatically and listed in DIR/packhouse.ports"
	[storage.name]="storage daemons are named storage-1 and so on"
	[scanner.dir]="the scanner's files are in DIR/scanner/data; to use another disk, mount it there"
	[scanner.token_file]="the token is in DIR/scanner/token"
	[storage.dir]="choose the registry's directory with --dir"
)

# is_setting_key TEXT: could it be one, in whatever letter case?
is_setting_key() {
	[[ $1 =~ ^[A-Za-z][A-Za-z0-9_.]*$ ]]
}

# From the generated list, so that no program has to be built first: the readers of each key, separated by commas, and
# the key of each alias.
declare -A readers_of_setting=() key_of_alias=()
load_settings_list() {
	local name readers key
	while IFS=': ' read -r name readers key; do
		case $name:$readers in
		'#'*) ;;
		*:alias) key_of_alias[$name]=$key ;;
		*) readers_of_setting[$name]=$readers ;;
		esac
	done <"$root/deploy/host/lib/settings.txt"
}
load_settings_list

# check_setting_name KEY FLAG: refuses an unknown setting, and one that deploy/up gives itself
check_setting_name() {
	local key=$1 flag=$2 name similar=
	[ -z "${instead_of_setting[$key]-}" ] ||
		die "$flag $key: $up manages this setting; ${instead_of_setting[$key]/DIR/$dir}"
	# Prebuilt programs may be of another version. judge_settings asks them, but only about settings that are set.
	[[ $want_build = yes || $flag = --unset ]] || return 0
	[ -z "${readers_of_setting[$key]-}" ] || return 0
	[ "$flag" = --unset ] || ! programs_are_current || return 0 # judge_settings reports it, and recognizes typos
	for name in "${!readers_of_setting[@]}" "${!key_of_alias[@]}"; do
		[[ ${name//[._]/} != *"${key//[._]/}" ]] || similar+="${similar:+ or }$name"
	done
	die "$flag $key: there is no such setting${similar:+; did you mean $similar?} (see deploy/docs/settings.md)"
}

# check_settings: refuses what is known to be wrong without the programs
check_settings() {
	local key from
	for key in "${!setting[@]}"; do
		from=--set
		[[ " ${settings_given[*]%%=*} " = *" $key "* ]] ||
			from="$dir/packhouse.options (remove the setting with --unset $key):"
		check_setting_name "$key" "$from"
		[[ ${setting[$key]} != *[$'\n\r']* ]] || die "$from $key: the value must be a single line"
		[[ $key != bucket.* ]] || uses_bucket || continue
		case $key in
		gateway.tls_certificate | gateway.tls_key | gateway.outgoing_ca | bucket.ca | bucket.*_file)
			# shellcheck disable=SC2004 # no index but a key; the programs run in the cluster's folder
			[ ! -f "$dir/${setting[$key]}" ] || setting[$key]=$dir/${setting[$key]}
			[ -z "${setting[$key]}" ] || check_file "$from $key=${setting[$key]}" "${setting[$key]}"
			;;
		esac
	done
}

# check_file WHOSE FILE: refuses one that the cluster's account cannot read
check_file() {
	local hint=
	[[ $1 != *gateway.tls_* ]] || hint="; production.md has a hook for certbot that also copies renewals"
	[[ $2 = /* ]] || die "$1: expected an absolute path, such as $(absolute_path "$2")"
	[ -f "$2" ] || die "$1: the file does not exist"
	"${as_owner[@]}" test -r "$2" || die "$1: the registry's user, $owner, has no permission to read the file." \
		"Use a copy that $owner owns$hint"
}

# judge_settings PROGRAM: asks a program whether it could start with the values, and refuses those that it refuses
judge_settings() {
	local key flags=()
	local secrets="database.url = ${setting[database.url]:-dbname=packhouse}" # which deploy/up chooses later
	[ ${#setting[@]} -gt 0 ] || return 0
	! runs_standby || flags+=(--database.standby_url=dbname=packhouse)
	for key in "${!setting[@]}"; do
		case $key in # every user can read arguments, so passwords go to standard input
		database.url) ;;
		bucket.url) ! uses_bucket || flags+=("--$key=${setting[$key]}") ;; # which requires the credentials
		database.*_url | database.read_urls | gateway.outgoing_proxy) secrets+=$'\n'"$key = ${setting[$key]}" ;;
		*) flags+=("--$key=${setting[$key]}") ;;
		esac
	done
	env -i "${clean_environment[@]}" "$1" --check --config=/dev/stdin "${flags[@]}" 2>&1 <<<"$secrets" |
		sed 's|^/dev/stdin:[0-9]*: ||' >&2 ||
		die "the settings are invalid; correct them with --set KEY=VALUE or --unset KEY"
}

# programs_are_current: were they built after the last change of what there is to set?
programs_are_current() {
	local file
	for file in "$root"/proto/settings/*; do
		[ "$build_dir/${program_paths[0]}" -nt "$file" ] || return 1
	done
}
