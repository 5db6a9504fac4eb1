# shellcheck shell=bash
# `packhouse invite`: one line with all that another host needs to join (join.sh): addresses, the certificate of the
# database, and a password that is good once and for some hours. What it is exchanged for waits in the database
# (../lib/hosts_database.sh).
#
# An operator's PostgreSQL makes no roles for us: there the line has the registry's own way to the database, and is as
# secret for as long as that.
#
# With --again it is for a host that has joined, and that no longer knows one of these things as it is now.

random_word() {
	od -An -N24 -tx1 /dev/urandom | tr -d ' \n'
}

# check_may_invite: can others reach what they need, and does this host have it to give?
check_may_invite() {
	[ -n "${option[hosts]}" ] ||
		die "other hosts cannot reach this registry yet: run \`$up --hosts ADDRESS\` with an address of this" \
			"host ($(list_reachable))"
	[ "${option[keys]}" = yes ] || die "adding hosts requires cluster keys: run \`$up --keys\`"
	! is_joined || has_own_database || die "run this command on the host that runs the registry's database"
	[ -z "${flag[keeper]-}" ] || runs_keeper ||
		die "--keeper: run this command on a host with a keeper, because the new host needs the keeper's key"
	use_registry_database || die "the database is not responding: run \`packhouse status\`"
	[[ ! ${setting[database.url]-} =~ @(localhost|127\.|/|\[::1) ]] ||
		die "database.url has a local address: use \`$up --set\` to set an address that all hosts can reach"
}

# next_number: of the host, by which its storage daemons are called; 0: it has one. Several hosts may invite, so the
# database counts.
next_number() {
	local number=0
	[ -n "${flag[again]-}" ] || number=$(query 'SELECT host_number_take()') ||
		die "cannot allocate a host number in the database"
	[ -n "$number" ] || die "the registry has reached its limit of 99 hosts"
	echo "$number"
}

# list_common_settings: those that are the same on every host; addresses and files are a host's own
list_common_settings() {
	local key
	for key in "${!setting[@]}"; do
		[[ $key = @(database.url|*.bind|*.advertise|*.announce|*.zone) || ${setting[$key]} = */* &&
			$key != @(gateway.public_url|*_networks|*_proxies|*_origins) ]] ||
			printf '%s=%s\n' "$key" "${setting[$key]}"
	done
}

# list_secrets PASSWORD: what a host's processes need, as JSON in base64; while keepers get another key, both of them
# (change_keeper_key)
list_secrets() {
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
	local hours=24 number until role='' password='' secrets line certificate='' database
	[ -z "${flag[hours]+set}" ] || hours=$(duration_option hours hours 720) || exit
	settle_account
	settle_postgres
	read_registry
	check_may_invite
	number=$(next_number) || exit
	until=$(date -u -d "+$hours hours" +%FT%TZ)
	has_own_database || password=$(random_word)
	secrets=$(list_secrets "$password") || exit
	if has_own_database; then
		database=${setting[database.url]}
	else
		database=$(endpoint "${option[hosts]}" "${ports[postgres]}")
		certificate=$("${as_owner[@]}" cat "$dir/data/keys/postgres.crt") || exit
		role=${host_role}_${number}_$(random_word | head -c 8)
		make_invited_role "$role" "$password" "$until" "$secrets" ||
			die "cannot create a database role for the invited host"
		keep_host_roles # also of those that have joined since
		secrets=
	fi
	line=$(database=$database role=$role certificate=$certificate password=$password secrets=$secrets \
		settings=$(list_common_settings) jq -nc --arg made "$(date -u +%s)" --arg until "$until" \
		--arg number "$number" --arg version "$("$dir/bin/packhouse-metadb" --version)" \
		--arg keepers "$(setting_of keeper.announce)" --arg keys "$(setting_of cluster.keeper_keys)" \
		--arg with "${flag[keeper]-no}" '{$made, $until, $number, $version, $keepers, $keys, keeper: $with,
		database: env.database, role: env.role, certificate: env.certificate, password: env.password,
		secrets: env.secrets, settings: env.settings}' | gzip -9n | base64 -w 0) ||
		die "could not write the invitation"
	say "Before $(date -d "$until" '+%F %T %Z'), run this on the other host: packhouse join INVITATION$(
		[ -n "${flag[again]-}" ] || echo ' --disk DIR')"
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
