# shellcheck shell=bash
# --tls: a CA of the cluster's own and a certificate that it signed, in DIR/tls. Who has a certificate names it with
# --set gateway.tls_certificate=FILE --set gateway.tls_key=FILE instead.
#
# A certificate is made when there is none, when it is for other names than those wanted, and a month before its end.
# It keeps the names of its predecessor, which clients may still use.

tls_days=800 # clients refuse certificates that are good for longer than 825 days
tls_ca_days=7300
tls_renew_seconds=$((30 * 24 * 3600))
new_ca=no # did this run create the CA?

# speaks_tls: do the gateways, with a certificate of ours or of the operator?
speaks_tls() {
	[ "${option[tls]}" = yes ] || [ -n "${setting[gateway.tls_certificate]-}" ]
}

# lacks_tls: succeeds if other machines can reach the gateways, which have neither a certificate nor a trusted proxy
lacks_tls() {
	local address
	! speaks_tls && [ -z "${setting[gateway.trusted_proxies]-}" ] || return 1
	for address in ${option[bind]//,/ }; do
		[ "$address" = localhost ] || is_loopback "$address" || return 0
	done
	return 1
}

# choose_tls LACKED_TLS: a registry that already served plain HTTP keeps doing so, because its clients would fail
choose_tls() {
	if ! lacks_tls; then
		plain_http=no
	elif [ "${given[tls]-}" = no ]; then
		plain_http=yes
	elif [ "$1" = no ]; then
		option[tls]=yes
	fi
}

warn_if_tls_is_missing() {
	lacks_tls && [ "$plain_http" = no ] || return 0
	say "warning: the registry serves plain HTTP on a public address, and refuses site administrators on other" \
		"machines. Run \`$up$(dir_option) --tls\`, or confirm plain HTTP with --no-tls"
}

# tls_names: what users on this machine and elsewhere may call the gateways, as a certificate lists it
tls_names() {
	local address list=DNS:localhost,IP:127.0.0.1,IP:::1
	for address in ${option[bind]//,/ }; do
		case $address in
		0.0.0.0 | ::) list+=",DNS:$(uname -n)" ;;
		localhost | 127.0.0.1 | ::1) ;;
		*) list+=",IP:$address" ;;
		esac
	done
	echo "$list"
}

# list_certificate_hosts: prints the host names and IPv4 addresses in the operator's certificate, one per line
list_certificate_hosts() {
	openssl crl2pkcs7 -nocrl -certfile "${setting[gateway.tls_certificate]}" 2>/dev/null |
		openssl pkcs7 -print_certs -text -noout 2>/dev/null |
		sed -n '/Subject Alternative Name/{n;s/,/\n/g;p}' |
		sed -nE 's/^ *(DNS|IP Address):([[:alnum:]._-]+)$/\L\2/p'
}

# certificate_excludes_local_host: would clients reject the operator's certificate at url_for_users?
certificate_excludes_local_host() {
	[ -n "${setting[gateway.tls_certificate]-}" ] && ! grep -qxF "$(host_for_users)" <<<"$(list_certificate_hosts)"
}

# list_signed_names: prints the names in server.crt, if ca.key signed it. The service account can write all other files
# in DIR/tls, and must not obtain a certificate for names of its choice.
list_signed_names() {
	local certificate
	certificate=$(openssl x509 -in server.crt) && openssl verify -no_check_time \
		-trusted <(openssl x509 -in ca.crt -signkey ca.key) <<<"$certificate" >/dev/null &&
		openssl x509 -noout -ext subjectAltName <<<"$certificate" |
		sed -E '1d; s/ (Address)?//g; s/IP:(0:){7}1\b/IP:::1/'
} 2>/dev/null

# sign_certificate NAMES: stdin is a key, the current folder DIR/tls; prints a certificate
sign_certificate() {
	local key
	key=$(cat)
	openssl req -new -key <(echo "$key") -subj /CN=packhouse |
		openssl x509 -req -CA ca.crt -CAkey ca.key -days "$tls_days" -set_serial "0x$(openssl rand -hex 16)" \
			-extfile <(
				echo "subjectAltName=$1"
				echo 'basicConstraints=CA:FALSE'
				echo 'extendedKeyUsage=serverAuth'
			)
}

new_key() {
	openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256
}

make_ca() {
	local key
	say "creating a private CA for the registry's certificate"
	key=$(new_key) || return 1
	openssl req -x509 -new -key <(echo "$key") -days "$tls_ca_days" -subj "/CN=Packhouse CA of $(uname -n)" \
		-addext keyUsage=critical,keyCertSign,cRLSign 2>openssl.log |
		install_file ca.crt 0644 "$owner_file" || return 1
	echo "$key" | install_file ca.key 0600 "$(id -un):$(id -gn)"
}

certificate_is_good() {
	[ -s server.key ] && openssl x509 -in server.crt -noout -checkend "$tls_renew_seconds" >/dev/null 2>&1
}

tls_failed() {
	cat openssl.log >&2
	die "could not create the certificate"
}

# renew_certificate [NAMES]: for these and the earlier names, at most 100
renew_certificate() {
	local key certificate list
	list=$(tr , '\n' <<<"${1-},$(list_signed_names)" | awk 'NF && !seen[$0]++ && n++ < 100' | paste -sd ,)
	[ -n "$list" ] || die "$dir/tls/server.crt is missing, or ca.key did not sign it: run \`$up\`"
	say "creating a certificate for $list"
	key=$(new_key) && certificate=$(echo "$key" | sign_certificate "$list" 2>openssl.log) || tls_failed
	install_file server.key 0600 "$owner_file" <<<"$key"
	install_file server.crt 0644 "$owner_file" <<<"$certificate"
}

# settle_certificate: sees to it that DIR/tls holds a good one; gateways that run are told later of a new one
settle_certificate() {
	[ "${option[tls]}" = yes ] || return 0
	durably mkdir -p "$dir/tls" && cd "$dir/tls" || die "cannot create the directory $dir/tls"
	chmod 0755 .
	if [ ! -s ca.crt ] || [ ! -s ca.key ]; then
		durably rm -f ca.key server.crt # ca.key is written last, and marks the CA as complete
		make_ca || tls_failed
		# shellcheck disable=SC2034 # say_how_to_use reads it
		new_ca=yes
	fi
	if ! certificate_is_good || [ "$(cat names 2>/dev/null)" != "$(tls_names)" ]; then
		renew_certificate "$(tls_names)"
		tls_names | install_file names 0644 "$owner_file"
	fi
	cd "$root" || exit 1
}

# say_how_to_trust: what clients need so that they believe the certificate
say_how_to_trust() {
	[ "${option[tls]}" = yes ] || return 0
	cat <<-TEXT

		Clients must trust the CA that signed the certificate, $dir/tls/ca.crt. For docker:

		  sudo install -D -m 0644 $dir/tls/ca.crt /etc/docker/certs.d/$(host_for_users):${option[port]}/ca.crt
	TEXT
}
