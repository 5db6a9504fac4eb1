# shellcheck shell=bash
# `packhouse join`, which adds this host to a registry with an invitation (invite.sh), and `packhouse leave`.
#
#   run all checks ─▶ exchange the password ─▶ write DIR/packhouse.options ─▶ `packhouse up`
#
# Once the options are written, `packhouse up` is enough to start the host or to finish an interrupted join. If the
# address, password or key of the database or a keeper changes, the host needs another invitation (rejoin).

invitation= # as JSON

invitation_field() {
	jq -r ".$1" <<<"$invitation"
}

is_site_invitation() {
	grep -q '^site\.name=' <<<"$(invitation_field settings)"
}

# read_invitation TEXT|FILE|-: sets `invitation`, and validates its numbers before they reach (( ))
read_invitation() {
	local text=$1
	[ "$1" != - ] || text=$(plain_text "the invitation") || exit
	[ ! -f "$1" ] || text=$(plain_text "the invitation" <"$1") || exit
	invitation=$(tr -d ' \r\n' <<<"$text" | base64 -d 2>/dev/null | gzip -dc 2>/dev/null) &&
		[[ "$(invitation_field number) $(invitation_field made) $(invitation_field keeper)" =~ \
			^[0-9]{1,2}\ [0-9]{1,12}\ (yes|no)$ ]] 2>/dev/null ||
		die "the invitation is invalid or truncated: pass the whole line that \`packhouse invite\` printed"
	[ "$1" = - ] || [ -f "$1" ] || [ -n "$(invitation_field certificate)" ] ||
		die "this invitation contains the PostgreSQL password, which all users of this machine could read on" \
			"the command line: pass a file name, or pass \`-\` and write the invitation to standard input"
}

# check_expiry: uses this machine's clock, so the messages mention a wrong clock as a possible cause
check_expiry() {
	local now until
	now=$(date +%s)
	until=$(date -d "$(invitation_field until)" +%s) || exit
	((now + 60 >= $(invitation_field made))) ||
		die "the invitation was created at $(date -d "@$(invitation_field made)" '+%F %T'), but this" \
			"host's clock shows $(date '+%F %T'): correct the clock"
	((now <= until)) ||
		die "the invitation expired at $(date -d "@$until" '+%F %T'), and this host's clock shows" \
			"$(date '+%F %T'): create a new invitation, or correct the clock"
}

# local_version: prints the version of the programs that this host would run
local_version() {
	if has_source; then
		sed -nE 's/^project\(packhouse VERSION ([0-9.]+).*/packhouse \1/p' "$root/CMakeLists.txt"
	else
		"$(find_program packhouse-metadb)" --version
	fi
}

check_version() {
	local here
	here=$(local_version) || exit
	[ "$here" = "$(invitation_field version)" ] ||
		die "this host has $here, but the registry runs $(invitation_field version): install the same" \
			"version, or upgrade the registry first"
}

# check_join_state: an invitation of --again requires a joined host, and any other an empty directory
check_join_state() {
	check_saved_files
	if [ ! -e "$dir/packhouse.options" ]; then
		[ "$(invitation_field number)" != 0 ] ||
			die "this invitation is for a host that has already joined (--again): to add this host," \
				"create a new invitation with \`packhouse invite\`"
		return
	fi
	read_options
	is_joined || die "$dir already contains a registry: delete it with \`$down$(dir_option) --purge\`, or choose" \
		"another directory with --dir"
	[ "$(invitation_field number)" = 0 ] ||
		die "this host has already joined: use \`packhouse up\` to start it (with --set KEY=VALUE to correct" \
			"a setting), \`packhouse$(dir_option) leave\` to remove it, or an invitation from" \
			"\`packhouse invite --again\` to update its addresses and keys"
}

# check_new_disk DIRECTORY: rejects a disk that holds a storage daemon's data
check_new_disk() {
	local folder said
	folder=$(absolute_path "$1") || exit
	if ! said=$(check_disk "$folder" 2>&1); then # `packhouse up` prints the warnings later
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

# invitation_url DATABASE PASSWORD CERTIFICATE: prints the invited host's PostgreSQL URL
invitation_url() {
	if [ -z "$(invitation_field certificate)" ]; then
		invitation_field database
	else
		printf 'postgresql://%s:%s@%s/%s?sslmode=verify-ca&sslrootcert=%s\n' \
			"$(invitation_field role)" "$2" "$(invitation_field database)" "$1" "$3"
	fi
}

# run_remote_sql URL: runs the statements on stdin, without putting the URL's password on a command line
run_remote_sql() {
	use_database "$1"
	(cd / && HOME=/ PGCONNECT_TIMEOUT=10 exec "${as_owner[@]}" \
		"$pg_bin/psql" -XqAt -F ' ' -v ON_ERROR_STOP=1 "$database_url" 2>&1)
}

die_with_database_error() {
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

# check_with_registry URL: checks this host's clock, name and number against the database, and sets `address` to the one
# that the registry sees
check_with_registry() {
	local said now names places
	said=$(run_remote_sql "$1" <<-SQL
		SELECT extract(epoch FROM now())::bigint, coalesce(host(inet_client_addr()), '-'),
			(SELECT count(*) FROM node WHERE retired_at IS NULL AND host = '$name')
				+ (SELECT count(*) FROM peer_key WHERE kind = 1 AND name LIKE '%@$name'),
			(SELECT count(*) FROM node WHERE retired_at IS NULL
				AND name ~ '^storage-$(invitation_field number)[0-9]{2}\$');
	SQL
	) && [[ $said =~ ^[0-9]{1,12}\ [^\ ]+\ [0-9]{1,9}\ [0-9]{1,9}$ ]] || die_with_database_error "$said"
	read -r now said names places <<<"$said"
	now=$((now - $(date +%s)))
	((now > -30 && now < 30)) ||
		die "the clock of this host is ${now#-} seconds $( ((now < 0)) && echo ahead of || echo behind)" \
			"the database's clock: synchronize it first, for example with \`timedatectl set-ntp true\`"
	((names == 0)) ||
		die "the registry already has a host named $name: choose another name with --name"
	((places == 0)) || die "another host has already joined with this invitation: create a new one"
	address=${address:-$said}
	is_own_address "$address" ||
		die "$address is not an address of this host that other hosts can reach: specify one with --address" \
			"($(list_reachable_addresses))"
}

# check_keepers: requires only one reachable keeper, because others may be lost
check_keepers() {
	local place silent=()
	! is_site_invitation || return 0
	for place in $(invitation_field keepers | tr ',' ' '); do
		# shellcheck disable=SC2016 # expanded by the inner shell
		! timeout 5 bash -c ': <>"/dev/tcp/$0/$1"' "$(tr -d '[]' <<<"${place%:*}")" "${place##*:}" \
			2>/dev/null || return 0
		silent+=("$place")
	done
	die "cannot reach the keeper at ${silent[*]}: check that it is running and that no firewall blocks this host"
}

# save_keepers: stores the keepers' addresses and public keys
save_keepers() {
	local own=${setting[keeper.bind]-}
	setting[keeper.announce]=$(invitation_field keepers)
	! runs_keeper || [[ ,${setting[keeper.announce]}, = *",$own,"* ]] || setting[keeper.announce]+=,$own
	invitation_field keys | tr -d '\n' | install_owned "$dir/data/keys/keepers"
}

# apply_invitation: merges the invitation and the command line into the options, so that a plain `packhouse up` can
# retry a failed first start
apply_invitation() {
	local line said
	while IFS= read -r line; do
		! is_setting_key "${line%%=*}" || setting[${line%%=*}]=${line#*=}
	done < <(invitation_field settings)
	option[joined]=$(invitation_field number)
	option[keeper]=$(invitation_field keeper)
	option[hosts]=$address
	option[storage]=0 option[gateways]=0
	! is_site || option[gateways]=1
	setting[storage.zone]=$name
	given[hosts]=$address
	settle_options
	! runs_standby || [ -n "$(invitation_field certificate)" ] ||
		die "the first site has an external PostgreSQL: create a standby of it here, and pass its URL with" \
			"--set database.standby_url=-"
	if ! said=$(check_options 2>&1); then
		say "$said"
		exit 1
	fi
	check_options 2>/dev/null # `packhouse up` prints the warnings later
	check_settings
	check_gateway_account
}

# has_join_programs: finds the programs that `packhouse up` will use, and fails if it has yet to build them
has_join_programs() {
	has_source || build_dir=$root/../../bin want_build=no
	build_dir=$(absolute_path "${build_dir:-$root/build/release}") || exit
	settle_programs
	[ -x "$build_dir/${program_paths[0]}" ] && { [ "$want_build" = no ] || programs_are_current; }
}

# accept_invitation URL: exchanges the one-time password for permanent credentials, and saves them
accept_invitation() {
	local password secrets own new keys=$dir/data/keys
	password=$(random_secret)
	secrets=$(invitation_field secrets)
	if [ -z "$secrets" ]; then
		secrets=$(run_remote_sql "$1" <<<"SELECT packhouse.accept('$password', '$name')") ||
			die_with_database_error "$secrets"
	fi
	secrets=$(base64 -d <<<"$secrets") || die "cannot decode the credentials that the registry sent for this host"
	jq -r .token <<<"$secrets" | tr -d '\n' | install_owned "$keys/token"
	new=$(jq -j '.encryption // ""' <<<"$secrets") # an older release sends none
	if [ -n "$new" ]; then
		own=$(read_secrets_keys) && new=$(wrap_secrets_keys "$(invitation_field password)" -d <<<"$new") ||
			die "cannot read the encryption keys in the invitation"
		write_secrets_keys "$own" "$new"
	fi
	if runs_keeper; then
		jq -r .keeper <<<"$secrets" | install_owned "$keys/metadb"
		durably "${as_owner[@]}" rm -f "$keys/metadb.next"
		[ -z "$(jq -r .next <<<"$secrets")" ] || jq -r .next <<<"$secrets" | install_owned "$keys/metadb.next"
	fi
	save_keepers
	setting[database.url]=$(invitation_url packhouse "$password" "$keys/postgres.crt")
	new=$(invitation_field 'direct // ""')
	[ -z "$new" ] || setting[database.direct_url]=$new
	write_options
}

# parse_join_arguments WORD…: sets `source`, `name`, `address`, `dir` and `rest`, the options for `packhouse up`
parse_join_arguments() {
	local synopsis word
	find_command join
	parse_arguments print_command_help "packhouse $synopsis" "$up_options" "$@"
	source=${words[0]} name=${flag[name]-$(uname -n)} address=${flag[address]-}
	[ -n "${flag[address]-unset}" ] || usage_error "--address needs a value"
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

# save_certificate: sets `certificate` to a temporary file with the database's certificate
save_certificate() {
	certificate=$(mktemp) && scratch+=("$certificate") && chmod 0644 "$certificate" &&
		invitation_field certificate >"$certificate" || die "cannot write to ${TMPDIR:-/tmp}"
}

# check_same_registry: rejects an invitation from a registry that this host's disks do not belong to
check_same_registry() {
	local said file theirs
	said=$(run_remote_sql "$(invitation_url packhouse "$(invitation_field password)" "$certificate")" \
		<<<'SELECT uuid FROM cluster') && [[ $said =~ ^[0-9a-f-]{36}$ ]] || die_with_database_error "$said"
	for file in "$dir"/data/storage-*/identity; do
		theirs=$("${as_owner[@]}" sed -n 's/^cluster //p' "$file" 2>/dev/null)
		[ -z "$theirs" ] || [ "${theirs//-/}" = "${said//-/}" ] ||
			die "this invitation and this host's disks belong to different registries"
	done
}

# rejoin: replaces this host's addresses and credentials. If the old ones no longer reach the database, other hosts may
# be cut off too, so all processes are stopped instead of waiting for a rolling restart.
rejoin() {
	local said reached=yes before=${setting[database.url]} certificate name=${setting[storage.zone]}
	! runs_keeper || [ "$(invitation_field keeper)" = yes ] ||
		die "this host runs a keeper: create the invitation with \`packhouse invite --again --keeper\`"
	! is_site || is_site_invitation ||
		die "this host belongs to a second site: create the invitation with" \
			"\`packhouse invite --again --site ${setting[site.name]}\`"
	[ -z "$address" ] || rest+=(--hosts "$address")
	save_certificate
	check_same_registry
	check_keepers
	open_registry_directory
	read_registry
	said=$(run_remote_sql "$before" <<<'SELECT 1') || reached=no
	install_owned "$dir/data/keys/postgres.crt" <"$certificate"
	share_with_gateways r "$dir/data/keys/postgres.crt"
	accept_invitation "$(invitation_url postgres "$(invitation_field password)" "$certificate")"
	if [ $reached = no ]; then
		say "the registry was unreachable (${said%%$'\n'*}): restarting all processes on this host"
		stop_cluster
	fi
	unlock_registry
	say "updated this host's addresses and keys"
}

command_join() {
	local source name address rest=() word certificate
	parse_join_arguments "$@"
	! has_source || . "$root/deploy/host/lib/packages.sh"
	! has_source || [ -n "${flag[no-install]-}" ] || install_packages run
	command -v jq >/dev/null || die "jq is missing: apt-get install jq"
	(parse_up_options "${rest[@]}" < <(yes 2>/dev/null)) || exit # must not consume the input of --set KEY=-
	check_registry_mounted
	check_registry_owner "$0 join"
	read_invitation "$source"
	check_join_state
	check_expiry
	check_version
	settle_account
	settle_postgres
	if is_joined; then
		rejoin
		(command_up "${rest[@]}") || die "some processes did not start: fix the error above, then run \`$up\`"
		return
	fi
	parse_up_options "${rest[@]}"
	check_unused_input
	((${#disks_given[@]} > 0)) || [ "${given[gateways]-0}" != 0 ] || [ "$(invitation_field keeper)" = yes ] ||
		is_site_invitation ||
		die "this host has nothing to run: specify disks with --disk DIR, gateways with --gateways N, or both"
	((${#disks_given[@]} == 0)) || ! is_site_invitation ||
		die "this invitation is for a second site, which reads layers from the bucket: omit --disk"
	for word in "${disks_given[@]}"; do
		check_new_disk "${word#?}"
	done
	save_certificate
	check_with_registry "$(invitation_url packhouse "$(invitation_field password)" "$certificate")"
	check_keepers
	apply_invitation
	! has_join_programs || judge_settings "$build_dir/${program_paths[0]}"
	open_registry_directory
	! is_site || ! has_join_programs || test_bucket
	make_private_directory "$dir/data/keys"
	install_owned "$dir/data/keys/postgres.crt" <"$certificate"
	accept_invitation "$(invitation_url postgres "$(invitation_field password)" "$certificate")"
	unlock_registry
	say "this host has joined the registry as $name"
	(command_up "${rest[@]}") ||
		die "some processes did not start: fix the error above, then run \`$up\`, with --set KEY=VALUE to" \
			"correct a setting"
}

# revoke_own_keys: revokes this host's gateway keys and its database role
revoke_own_keys() {
	local file key
	for file in "$(gateway_path keys)"/gateway-*; do
		for_gateway test_as_owner -s "$file" || continue
		key=$(for_gateway run_clean "$dir/bin/packhouse-metadb" key "--cluster.key_file=$file") &&
			metadb key revoke "$key" >/dev/null ||
			die "could not revoke a gateway key of this host: try again"
	done
	has_external_database && return
	run_remote_sql "${setting[database.url]/\/packhouse\?//postgres?}" <<<'SELECT packhouse.leave()' >/dev/null &&
		durably touch "$dir/left" || die "the database is not responding: try again"
}

# check_drained: makes sure that the registry has retired this host's daemons before their data is deleted
check_drained() {
	local list
	list=$(list_nodes) && ! grep -E "^storage-${option[joined]}[0-9]{2} " <<<"$list" >&2 ||
		die "the registry still has storage daemons on this host: run this command again when they have drained"
}

# remove_lost_host HOST: revokes the host's credentials first, because it may have been stolen
remove_lost_host() {
	local list disks key said
	[[ $1 =~ ^[A-Za-z0-9._-]+$ ]] || die "there is no host $1"
	! is_joined || has_external_database || die "run this command on the host that runs the registry's database"
	list=$(run_metadb_as_owner nodes --json) || die "cannot list the storage daemons"
	jq -e --arg host "$1" '[.nodes[] | select(.host == $host and .heard)] == []' <<<"$list" >/dev/null ||
		die "$1 is still reachable: run \`packhouse leave\` on that host, or stop it first"
	mapfile -t disks < <(jq -r --arg host "$1" '.nodes[] | select(.host == $host) | .name' <<<"$list")
	mapfile -t key < <(metadb key list |
		awk -v host="$1" 'sub(/.*@/, "", $4) && $2 == "gateway" && $4 == host { print $1 }')
	((${#disks[@]} + ${#key[@]} > 0)) || { use_registry_database && list_joined_hosts | grep -qxF -e "$1"; } ||
		die "there is no host $1: the zone column of \`packhouse nodes\` lists the hosts that have disks"
	! serves_hosts || { revoke_database_access "$1" && sync_host_roles; } ||
		die "could not revoke the database access of $1: try again"
	if ((${#disks[@]} + ${#key[@]} > 0)); then
		metadb key revoke-host "$1" >&2
	else
		metadb key enrollment close >/dev/null
	fi || die "the cluster keys of $1 may still be valid: run this command again"
	if serves_hosts; then
		say "revoked the database role of $1"
	else
		say "warning: $1 still has the password of the external PostgreSQL, with which it can register new keys"
	fi
	say "the secrets that $1 shared with other hosts remain valid: if it may have been stolen, follow" \
		"\"Compromised host\" in deploy/docs/hosts.md"
	query_registry "DELETE FROM host_refresh WHERE host = '$1'"
	((${#disks[@]} > 0)) || return 0
	said=$(run_nodes out "${disks[@]}") && said=$(run_nodes remove "${disks[@]}") ||
		die "cannot remove the storage daemons of $1, because no other storage daemon can take their" \
			"replicas: ${said##*: }. Add another host, then run this command again"
	say "the keeper is rebuilding the replicas of ${disks[*]} on other disks"
}

leave() {
	local name words=(--storage 0 --build-dir "$dir/bin" --no-build --no-install)
	settle_account
	settle_postgres
	read_registry
	if [ -n "${1-}" ]; then
		remove_lost_host "$1"
		return
	fi
	is_joined || die "only a host that was added with \`packhouse join\` can leave;" \
		"to stop the registry, run \`$down$(dir_option)\`"
	if [ ! -e "$dir/left" ]; then # with this file, the database role is revoked and only deletion remains
		for name in "${!disk[@]}"; do
			words+=(--no-disk "${disk[$name]}")
		done
		if [[ -e $dir/packhouse.conf || -e $dir/bin/packhouse-gateway ]]; then # otherwise, it never started
			(command_up "${words[@]}" >/dev/null) ||
				die "this host has not left yet; any draining that has started continues. Run this" \
					"command again"
			check_drained
		fi
		revoke_own_keys
	fi
	command_down --purge --yes
	say "this host has left the registry"
}
