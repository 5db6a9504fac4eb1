# shellcheck shell=bash
# DIR/data/keys/secrets: the keys that encrypt the secrets in the database, one per line, the newest last.

# make_secrets_key: creates the file if it is missing, unless the migrated database is encrypted with another key.
# Hosts that joined under an older release have no way to receive a key, so each host of an existing registry derives
# the same first key from the cluster's token.
secrets_key_checked=no
make_secrets_key() {
	local key report file=$dir/data/keys/secrets
	[ $secrets_key_checked = no ] && ! test_data -s "$file" || return 0
	[ -n "$(print_secrets_setting)" ] || return 0
	secrets_key_checked=yes
	if [ "$first" = no ] && [ -n "${option[hosts]}" ]; then
		key=$(echo "packhouse secrets key $("${as_owner[@]}" cat "$dir/data/keys/token")" | sha256sum)
	else
		key=$(od -An -N32 -tx1 /dev/urandom | tr -d ' \n')
	fi
	install_owned "$file.candidate" <<<"${key%% *}"
	report=$(run_clean "$dir/bin/packhouse-metadb" secrets "--config=$dir/packhouse.conf" \
		"--cluster.secrets_key_file=$file.candidate" 2>&1)
	durably "${as_owner[@]}" rm -f "$file.candidate"
	case $report in
	*'the active encryption key is missing here'*)
		say "warning: $file is missing, but the database contains encrypted secrets. No new key was" \
			"generated. Restore the file from a backup or another host. Until then, webhooks and single" \
			"sign-on will fail if they need a secret. If the key is lost, run" \
			"\`packhouse secrets rotate\` and enter the secrets again."
		;;
	*'Secrets are '*) write_secrets_keys "${key%% *}" ;;
	*) say "warning: $file was not generated: the database did not respond ($report). Run \`$up\` again" ;;
	esac
}

print_secrets_setting() {
	! knows_setting cluster.secrets_key_file || echo "cluster.secrets_key_file = $dir/data/keys/secrets"
}

# read_secrets_keys: prints nothing if the file is missing
read_secrets_keys() {
	! "${as_owner[@]}" test -e "$dir/data/keys/secrets" || "${as_owner[@]}" cat "$dir/data/keys/secrets" ||
		die "cannot read $dir/data/keys/secrets"
}

# write_secrets_keys TEXT…: replaces the file with the keys in these texts. A repeated key keeps its last position.
write_secrets_keys() {
	local keys file=$dir/data/keys/secrets
	keys=$(printf '%s\n' "$@" | grep -owE '[0-9A-Fa-f]{64}' | tac | awk '!seen[$0]++' | tac) || return 0
	install_owned "$file" <<<"$keys"
	share_with_gateways r "$file"
}

# wrap_secrets_keys PASSWORD [-d]: encrypts or decrypts stdin. Invitations wait in PostgreSQL, which must not see keys.
wrap_secrets_keys() {
	wrap_password=invitation-$1 openssl enc "${@:2}" -aes-256-cbc -pbkdf2 -a -A -pass env:wrap_password
}
