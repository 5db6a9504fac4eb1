# shellcheck shell=bash
# `packhouse join` on another host, with the line of `packhouse invite` (invite.sh), and `packhouse leave`.
#
#   all that can be wrong is looked at ─▶ the password is exchanged ─▶ DIR/packhouse.options ─▶ `packhouse up`
#
# From then on `packhouse up` is all that this host needs, also to finish what was interrupted. When the registry's
# database or keepers have another address, password or key, another invitation tells it (rejoin).

invitation= # as JSON

told() {
	jq -r ".$1" <<<"$invitation"
}

# read_invitation TEXT|FILE|-: numbers in it are numbers before they get into (( ))
read_invitation() {
	local text=$1
	[ "$1" != - ] || text=$(plain_text "the invitation") || exit
	[ ! -f "$1" ] || text=$(plain_text "the invitation" <"$1") || exit
	invitation=$(tr -d ' \r\n' <<<"$text" | base64 -d 2>/dev/null | gzip -dc 2>/dev/null) &&
		[[ "$(told number) $(told made) $(told keeper)" =~ ^[0-9]{1,2}\ [0-9]{1,12}\ (yes|no)$ ]] \
			2>/dev/null ||
		die "the invitation is invalid or truncated: pass the whole line that \`packhouse invite\` printed"
	[ "$1" = - ] || [ -f "$1" ] || [ -n "$(told certificate)" ] ||
		die "this invitation contains the PostgreSQL password, which all users of this machine could read on" \
			"the command line: pass a file name, or pass \`-\` and write the invitation to standard input"
}

# check_time: by this machine's clock. If that is wrong, it may be the reason.
check_time() {
	local now until
	now=$(date +%s)
	until=$(date -d "$(told until)" +%s) || exit
	((now + 60 >= $(told made))) ||
		die "the invitation was created at $(date -d "@$(told made)" '+%F %T'), but this host's clock shows" \
			"$(date '+%F %T'): correct the clock"
	((now <= until)) ||
		die "the invitation expired at $(date -d "@$until" '+%F %T'), and this host's clock shows" \
			"$(date '+%F %T'): create a new invitation, or correct the clock"
}

# version_here: of the programs that this host would run
version_here() {
	if has_source; then
		sed -nE 's/^project\(packhouse VERSION ([0-9.]+).*/packhouse \1/p' "$root/CMakeLists.txt"
	else
		"$(find_program packhouse-metadb)" --version
	fi
}

check_version() {
	local here
	here=$(version_here) || exit
	[ "$here" = "$(told version)" ] ||
		die "this host has $here, but the registry runs $(told version): install the same version, or upgrade" \
			"the registry first"
}

# check_not_joined: with an invitation of --again the host must have
check_not_joined() {
	if [ ! -e "$dir/packhouse.options" ]; then
		[ "$(told number)" != 0 ] ||
			die "this invitation is for a host that has already joined: create one without --again"
		return
	fi
	read_options
	is_joined || die "$dir already contains a registry: delete it with \`$down --purge\`, or choose another" \
		"directory with --dir"
	[ "$(told number)" = 0 ] ||
		die "this host has already joined: use \`packhouse up\` to start it, \`packhouse leave\` to remove" \
			"it, or an invitation from \`packhouse invite --again\` to update its addresses and keys"
}

# check_new_disk FOLDER: refuses one that has data of a storage daemon
check_new_disk() {
	local folder said
	folder=$(absolute_path "$1") || exit
	if ! said=$(check_disk "$folder" 2>&1); then # what is only a hint, `packhouse up` says
		say "$said"
		exit 1
	fi
	for folder in "$folder" "$folder"/*; do
		[ ! -f "$folder/identity" ] || ! grep -q '^packhouse-disk ' "$folder/identity" 2>/dev/null ||
			die "--disk $1: $folder contains data of a storage" \
				"daemon$(sed -nE 's/^name (.+)/, \1/p' "$folder/identity"). Delete that directory if" \
				"the data is no longer needed, or use another disk"
	done
}

# connection DATABASE PASSWORD CERTIFICATE: how the invited host reaches the registry's PostgreSQL
connection() {
	if [ -z "$(told certificate)" ]; then
		told database
	else
		echo "postgresql://$(told role):$2@$(told database)/$1?sslmode=verify-ca&sslrootcert=$3"
	fi
}

# ask_database URL: the statements of stdin. The URL has a password, which no argument may have.
ask_database() {
	use_database "$1"
	(cd / && HOME=/ PGCONNECT_TIMEOUT=10 exec "${as_owner[@]}" \
		"$pg_bin/psql" -XqAt -F ' ' -v ON_ERROR_STOP=1 "$database_url" 2>&1)
}

explain_database() {
	case $1 in
	*'authentication failed'* | *'not permitted to log in'* | *'no pg_hba.conf entry'*"$host_role"* | *'no rows'*)
		die "the invitation has already been used or has expired: create a new one with \`packhouse invite\`"
		;;
	*'timeout expired'* | *refused* | *'No route'* | *unreachable* | *'could not translate'* | *'timed out'*)
		die "cannot reach the registry's database: check that it is running and that no firewall blocks this" \
			"host: ${1%%$'\n'*}"
		;;
	*) die "the registry's database rejected this host: $1" ;;
	esac
}

# look_at_registry URL: sets `address`, at which others see this host; refuses one with which the registry cannot work
look_at_registry() {
	local said now names places
	said=$(ask_database "$1" <<-SQL
		SELECT extract(epoch FROM now())::bigint, coalesce(host(inet_client_addr()), '-'),
			(SELECT count(*) FROM node WHERE retired_at IS NULL AND host = '$name')
				+ (SELECT count(*) FROM peer_key WHERE kind = 1 AND name LIKE '%@$name'),
			(SELECT count(*) FROM node WHERE retired_at IS NULL
				AND name ~ '^storage-$(told number)[0-9]{2}\$');
	SQL
	) && [[ $said =~ ^[0-9]{1,12}\ [^\ ]+\ [0-9]{1,9}\ [0-9]{1,9}$ ]] || explain_database "$said"
	read -r now said names places <<<"$said"
	now=$((now - $(date +%s)))
	((now > -30 && now < 30)) ||
		die "the clock of this host is ${now#-} seconds $( ((now < 0)) && echo ahead || echo behind):" \
			"synchronize it first, for example with \`timedatectl set-ntp true\`"
	((names == 0)) ||
		die "the registry already has a host named $name: choose another name with --name"
	((places == 0)) || die "another host has already joined with this invitation: create a new one"
	address=${address:-$said}
	is_own_address "$address" ||
		die "$address is not an address of this host that other hosts can reach: specify one with --address" \
			"($(list_reachable))"
}

# check_keepers: one is enough, for others may be lost
check_keepers() {
	local place silent=()
	for place in $(told keepers | tr ',' ' '); do
		# shellcheck disable=SC2016 # expanded by the inner shell
		! timeout 5 bash -c ': <>"/dev/tcp/$0/$1"' "$(tr -d '[]' <<<"${place%:*}")" "${place##*:}" \
			2>/dev/null || return 0
		silent+=("$place")
	done
	die "cannot reach the keeper at ${silent[*]}: check that it is running and that no firewall blocks this host"
}

# take_keepers: where they are, and their keys
take_keepers() {
	local own=${setting[keeper.bind]-}
	setting[keeper.announce]=$(told keepers)
	! runs_keeper || [[ ,${setting[keeper.announce]}, = *",$own,"* ]] || setting[keeper.announce]+=,$own
	told keys | tr -d '\n' | install_owned "$dir/data/keys/keepers"
}

# take_settings: what this host is told, what it is, and the options that were given: should the first `packhouse up`
# fail, the next one knows all
take_settings() {
	local line said
	while IFS= read -r line; do
		! is_setting_key "${line%%=*}" || setting[${line%%=*}]=${line#*=}
	done < <(told settings)
	option[joined]=$(told number)
	option[keeper]=$(told keeper)
	option[hosts]=$address
	option[storage]=0 option[gateways]=0 option[keys]=yes
	setting[storage.zone]=$name
	given[hosts]=$address
	settle_options
	if ! said=$(check_options 2>&1); then
		say "$said"
		exit 1
	fi
	check_options 2>/dev/null # what is only a hint, `packhouse up` says
}

# write_joined PASSWORD: exchanges the invitation for what it is worth, and keeps that
write_joined() {
	local password secrets own new keys=$dir/data/keys
	password=$(random_word)
	secrets=$(told secrets)
	if [ -z "$secrets" ]; then
		secrets=$(ask_database "$1" <<<"SELECT packhouse.accept('$password', '$name')") ||
			explain_database "$secrets"
	fi
	secrets=$(base64 -d <<<"$secrets") || die "cannot decode the credentials that the registry sent for this host"
	jq -r .token <<<"$secrets" | tr -d '\n' | install_owned "$keys/token"
	new=$(jq -j '.encryption // ""' <<<"$secrets") # an older release sends none
	if [ -n "$new" ]; then
		own=$(read_secrets_keys) && new=$(wrap_secrets_keys "$(told password)" -d <<<"$new") ||
			die "cannot read the encryption keys of the invitation"
		write_secrets_keys "$own" "$new"
	fi
	if runs_keeper; then
		jq -r .keeper <<<"$secrets" | install_owned "$keys/metadb"
		"${as_owner[@]}" rm -f "$keys/metadb.next"
		[ -z "$(jq -r .next <<<"$secrets")" ] || jq -r .next <<<"$secrets" | install_owned "$keys/metadb.next"
	fi
	take_keepers
	setting[database.url]=$(connection packhouse "$password" "$keys/postgres.crt")
	write_options
}

# settle_words WORD…: sets `source`, `name`, `address`, `dir` and `rest`, which are options of `packhouse up`
settle_words() {
	local synopsis word
	find_command join
	parse_arguments print_command_help "packhouse $synopsis" "$up_options" "$@"
	source=${words[0]} name=${flag[name]-$(uname -n)} address=${flag[address]-}
	[ -n "${flag[address]-unset}" ] || refuse_words "--address needs a value"
	dir=$(absolute_path "${flag[dir]-$dir}") || exit
	for word in "${options_given[@]}"; do
		case ${word%%=*} in
		--name | --address | --dir) ;;
		--hosts | --storage)
			die "${word%%=*} cannot be used with join: specify each disk with --disk DIR, and this host's" \
				"address with --address"
			;;
		*) rest+=("$word") ;;
		esac
	done
	[[ $name =~ ^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$ ]] ||
		die "--name $name: a host name may contain only letters, digits, dots, underscores and dashes"
}

# take_certificate: sets `certificate`, a file with that of the registry's database
take_certificate() {
	certificate=$(mktemp) && scratch+=("$certificate") && chmod 0644 "$certificate" &&
		told certificate >"$certificate" || die "cannot write to ${TMPDIR:-/tmp}"
}

# check_same_registry: to another one the disks of this host would be strangers
check_same_registry() {
	local said file theirs
	said=$(ask_database "$(connection packhouse "$(told password)" "$certificate")" \
		<<<'SELECT uuid FROM cluster') && [[ $said =~ ^[0-9a-f-]{36}$ ]] || explain_database "$said"
	for file in "$dir"/data/storage-*/identity; do
		theirs=$("${as_owner[@]}" sed -n 's/^cluster //p' "$file" 2>/dev/null)
		[ -z "$theirs" ] || [ "${theirs//-/}" = "${said//-/}" ] ||
			die "this invitation is from a different registry than the one that this host's disks belong to"
	done
}

# rejoin: what the invitation says takes the place of what this host knew. Where its way to the database has ended, it
# was cut off, and so may be others: then nothing waits for anybody.
rejoin() {
	local said reached=yes before=${setting[database.url]} certificate name=${setting[storage.zone]}
	! runs_keeper || [ "$(told keeper)" = yes ] ||
		die "this host runs a keeper: create the invitation with \`packhouse invite --again --keeper\`"
	[ -z "$address" ] || rest+=(--hosts "$address")
	take_certificate
	check_same_registry
	check_keepers
	open_folder
	read_registry
	said=$(ask_database "$before" <<<'SELECT 1') || reached=no
	install_owned "$dir/data/keys/postgres.crt" <"$certificate"
	write_joined "$(connection postgres "$(told password)" "$certificate")"
	if [ $reached = no ]; then
		say "the registry was unreachable (${said%%$'\n'*}): restarting all processes on this host"
		stop_cluster
	fi
	unlock_registry
	say "updated this host's addresses and keys"
}

command_join() {
	local source name address rest=() word certificate
	settle_words "$@"
	! has_source || . "$root/deploy/lib/packages.sh"
	! has_source || [ -n "${flag[no-install]-}" ] || install_packages run
	command -v jq >/dev/null || die "jq is missing: apt-get install jq"
	(parse_up_options "${rest[@]}") || exit
	check_it_is_there
	read_invitation "$source"
	check_not_joined
	check_time
	check_version
	settle_account
	settle_postgres
	if is_joined; then
		rejoin
		(command_up "${rest[@]}") || die "some processes did not start: fix the error above, then run \`$up\`"
		return
	fi
	parse_up_options "${rest[@]}"
	((${#disks_given[@]} > 0)) || [ "${given[gateways]-0}" != 0 ] || [ "$(told keeper)" = yes ] ||
		die "this host has nothing to run: specify disks with --disk DIR, gateways with --gateways N, or both"
	for word in "${disks_given[@]}"; do
		check_new_disk "${word#?}"
	done
	take_certificate
	look_at_registry "$(connection packhouse "$(told password)" "$certificate")"
	check_keepers
	take_settings
	open_folder
	"${as_owner[@]}" mkdir -p -m 0700 "$dir/data/keys" || die "cannot create $dir/data/keys"
	install_owned "$dir/data/keys/postgres.crt" <"$certificate"
	write_joined "$(connection postgres "$(told password)" "$certificate")"
	unlock_registry
	say "this host has joined the registry as $name"
	(command_up "${rest[@]}") || die "some processes did not start: fix the error above, then run \`$up\`"
}

# revoke_own_keys: nobody listens to the gateways of this host any more, nor does the database
revoke_own_keys() {
	local file key
	for file in "$dir"/data/keys/gateway-*; do
		"${as_owner[@]}" test -s "$file" || continue
		key=$(run_clean "$dir/bin/packhouse-metadb" key "--cluster.key_file=$file") &&
			metadb key revoke "$key" >/dev/null ||
			die "could not revoke a gateway key of this host: try again"
	done
	has_own_database && return
	ask_database "${setting[database.url]/\/packhouse\?//postgres?}" <<<'SELECT packhouse.leave()' >/dev/null &&
		touch "$dir/left" || die "the database is not responding: try again"
}

# check_left: before anything is deleted. Only what the registry does not name any more is needed by nobody.
check_left() {
	local list
	list=$(list_nodes) && ! grep -E "^storage-${option[joined]}[0-9]{2} " <<<"$list" >&2 ||
		die "the registry still has storage daemons on this host: run this command again when they have drained"
}

# dismiss HOST: another one that is lost. It may only be stolen, so first nobody listens to it any more.
dismiss() {
	local list disks key said
	[[ $1 =~ ^[A-Za-z0-9._-]+$ ]] || die "there is no host $1"
	! is_joined || has_own_database || die "run this command on the host that runs the registry's database"
	list=$(run_nodes --json) || die "cannot list the storage daemons: $list"
	! jq -e --arg host "$1" '[.nodes[] | select(.host == $host and .heard)] != []' <<<"$list" >/dev/null ||
		die "$1 is still reachable: run \`packhouse leave\` on that host, or stop it first"
	mapfile -t disks < <(jq -r --arg host "$1" '.nodes[] | select(.host == $host) | .name' <<<"$list")
	mapfile -t key < <(metadb key list |
		awk -v host="$1" '{ sub(/.*@/, "", $4) } $2 == "gateway" && $4 == host { print $1 }')
	((${#disks[@]} + ${#key[@]} > 0)) || { use_registry_database && list_joined | grep -qxF -e "$1"; } ||
		die "there is no host $1: \`packhouse nodes\` shows hosts with disks in its zone column"
	! serves_hosts || { shut_out "$1" && keep_host_roles; } ||
		die "could not revoke the database access of $1: try again"
	for said in "${key[@]}"; do
		metadb key revoke "$said" >/dev/null || die "could not revoke a gateway key of $1: try again"
	done
	say "revoked the credentials of $1"
	((${#disks[@]} > 0)) || return 0
	said=$(run_nodes out "${disks[@]}") && said=$(run_nodes remove "${disks[@]}") ||
		die "cannot remove its storage daemons, because no others can take over their replicas: ${said##*: }." \
			"Add another host, then run this command again"
	say "the keeper is rebuilding the replicas of ${disks[*]} on other disks"
}

leave() {
	local name words=(--storage 0 --build-dir "$dir/bin" --no-build --no-install)
	settle_account
	settle_postgres
	read_registry
	if [ -n "${1-}" ]; then
		dismiss "$1"
		return
	fi
	is_joined || die "this host has not joined another host's registry; to stop the registry, run \`$down\`"
	if [ ! -e "$dir/left" ]; then # since then the database lets it in no more: what is left to do is to delete
		for name in "${!disk[@]}"; do
			words+=(--no-disk "${disk[$name]}")
		done
		(command_up "${words[@]}" >/dev/null) ||
			die "this host has not left yet; any draining that has started continues. Run this command" \
				"again"
		check_left
		revoke_own_keys
	fi
	command_down --purge
	say "this host has left the registry"
}
