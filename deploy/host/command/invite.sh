# shellcheck shell=bash
# `packhouse invite`: prints one line with everything that another host needs to join (join.sh). The line holds
# addresses, the database's certificate, and a one-time password that expires. The host exchanges the password for
# secrets that wait in the database (../lib/hosts_database.sh).
#
# Packhouse cannot create roles in an external PostgreSQL. There, the line contains the registry's own database URL, and
# remains sensitive for as long as that password is valid.
#
# With --again, the invitation updates the addresses, password and keys of a host that has already joined.

random_secret() {
	od -An -N24 -tx1 /dev/urandom | tr -d ' \n'
}

is_local_url() {
	[[ $1 =~ @(localhost|127\.|/|\[::1) ]]
}

# check_may_invite: checks that other hosts can reach the registry, and that this host has the secrets to pass on
check_may_invite() {
	[ -n "${option[hosts]}" ] ||
		die "other hosts cannot reach this registry yet: run \`$up --hosts ADDRESS\` with an address of this" \
			"host ($(list_reachable_addresses))"
	! is_site || die "run this command at the first site"
	[[ ${option[keys]} = yes && -z ${ports[metadb.open]-} ]] ||
		die "adding hosts requires cluster keys on all storage daemons: run \`$up --keys\`"
	! is_joined || has_external_database || die "run this command on the host that runs the registry's database"
	[ -z "${flag[keeper]-}" ] || runs_keeper ||
		die "--keeper: run this command on a host with a keeper, because the new host needs the keeper's key"
	[ -z "${flag[site]+set}" ] || check_may_invite_site
	use_registry_database || die "the database is not responding: run \`packhouse status\`"
	! is_local_url "${setting[database.url]-}" ||
		die "database.url has a local address: use \`$up --set\` to set an address that all hosts can reach"
}

check_may_invite_site() {
	[[ ${flag[site]} =~ ^[a-z0-9][a-z0-9._-]{0,62}$ ]] ||
		usage_error "--site ${flag[site]}: expected lowercase letters, digits, dots, underscores and dashes"
	[ -z "${flag[keeper]-}" ] || usage_error "--keeper cannot be used with --site: a second site runs no keeper"
	[ -n "${setting[bucket.url]-}" ] ||
		die "--site: a second site reads all layers from a bucket, but this registry has no bucket.url"
}

# allocate_host_number: prints the number that names the new host's daemons, or 0 for --again. The database allocates
# it, because several hosts can invite.
allocate_host_number() {
	local number=0
	[ -n "${flag[again]-}" ] || number=$(run_query 'SELECT host_number_take()') ||
		die "cannot allocate a host number in the database"
	[ -n "$number" ] || die "the registry has reached its limit of 99 hosts"
	echo "$number"
}

# list_common_settings: prints the settings that all hosts share, which excludes addresses and file paths,
# except for those of the bucket. A second site has a public URL of its own.
list_common_settings() {
	local key url
	if [ -n "${flag[site]-}" ]; then
		read_environment
		url=$(public_url)
		[[ $url != *//localhost:* ]] ||
			url=${url%%:*}://$(format_endpoint "${option[hosts]}" "${option[port]}")
		printf '%s\n' "site.name=${flag[site]}" "site.primary_url=$url"
		unset 'setting[gateway.public_url]'
	fi
	for key in "${!setting[@]}"; do
		[[ $key = @(database.*url?(s)|*.bind|*.advertise|*.announce|*.zone) || ${setting[$key]} = */* &&
			$key != @(gateway.public_url|bucket.*|*_networks|*_proxy|*_proxies|*_origins) ]] ||
			printf '%s=%s\n' "$key" "${setting[$key]}"
	done
}

# encode_host_secrets PASSWORD: prints the secrets as base64-encoded JSON. During a rotation, they include both keeper
# keys (rotate_keeper_key).
encode_host_secrets() {
	local keys=$dir/data/keys keeper='' next='' encryption
	encryption=$(read_secrets_keys | wrap_secrets_keys "$1") || die "cannot read $keys/secrets"
	if [ -n "${flag[keeper]-}" ]; then
		keeper=$("${as_owner[@]}" cat "$keys/metadb") || die "cannot read $keys/metadb"
		next=$("${as_owner[@]}" cat "$keys/metadb.next" 2>/dev/null)
	fi
	token=$("${as_owner[@]}" cat "$keys/token") keeper=$keeper next=$next encryption=$encryption \
		jq -nc '{token: env.token, keeper: env.keeper, next: env.next, encryption: env.encryption}' |
		base64 -w 0
}

invite() {
	local hours=24 number until role='' password='' secrets line certificate='' database direct=''
	[ -z "${flag[hours]+set}" ] || hours=$(duration_option hours hours 720) || exit
	settle_account
	settle_postgres
	read_registry
	check_may_invite
	number=$(allocate_host_number) || exit
	until=$(date -u -d "+$hours hours" +%FT%TZ)
	has_external_database || password=$(random_secret)
	secrets=$(encode_host_secrets "$password") || exit
	if has_external_database; then
		database=${setting[database.url]} direct=${setting[database.direct_url]-}
		[ -z "${flag[site]-}" ] && ! is_local_url "$direct" || direct=
	else
		database=$(format_endpoint "${option[hosts]}" "${ports[postgres]}")
		certificate=$("${as_owner[@]}" cat "$dir/data/keys/postgres.crt") || exit
		role=${host_role}_${number}_$(random_secret | head -c 8)
		create_invited_role "$role" "$password" "$until" "$secrets" ||
			die "cannot create a database role for the invited host"
		[ -z "${flag[site]-}" ] || allow_replication "$role"
		sync_host_roles # also saves the roles of hosts that have joined since the last call
		secrets=
	fi
	line=$(database=$database role=$role certificate=$certificate password=$password secrets=$secrets \
		direct=$direct settings=$(list_common_settings) jq -nc --arg made "$(date -u +%s)" \
		--arg until "$until" --arg number "$number" --arg version "$("$dir/bin/packhouse-metadb" --version)" \
		--arg keepers "$(read_setting keeper.announce)" --arg keys "$(read_setting cluster.keeper_keys)" \
		--arg with "${flag[keeper]-no}" '{$made, $until, $number, $version, $keepers, $keys, keeper: $with,
		database: env.database, role: env.role, certificate: env.certificate, password: env.password,
		secrets: env.secrets, settings: env.settings, direct: env.direct}' | gzip -9n | base64 -w 0) ||
		die "could not write the invitation"
	say "Before $(date -d "$until" '+%F %T %Z'), run this on the other host: packhouse join INVITATION$(
		[ -n "${flag[again]-}${flag[site]-}" ] || echo ' --disk DIR')"
	[ -n "$certificate" ] ||
		say "The invitation contains the password of your PostgreSQL server: delete it after the host has" \
			"joined"
	if [ -z "${flag[out]-}" ]; then
		echo "$line"
	else
		install_file "${flag[out]}" 0600 "$(id -un):$(id -gn)" <<<"$line"
		say "The invitation is in ${flag[out]}"
	fi
}
