# shellcheck shell=bash
# --scanner: runs scanner-1, the process that scans images and verifies signatures.
#
# The scanner parses untrusted files, so root starts it under a separate account, which can read none of the registry's
# secrets. DIR/scanner has the layout of a registry directory (packhouse.conf, run, log and data), so the functions that
# manage processes work on it unchanged when as_scanner calls them.

scanner_usable=no # set by check_scanner

uses_scanner() {
	[ "${option[scanner]}" = yes ]
}

# as_scanner COMMAND…: runs it in a subshell, with the scanner's directory and account
as_scanner() {
	has_units # caches its result, which depends on the registry's directory
	# shellcheck disable=SC2034 # lib/account.sh reads service_user
	local dir=$dir/scanner service_user=packhouse-scanner
	(settle_account && "$@")
}

# scanner_name: its name in the registry, where all hosts register
scanner_name() {
	local name=scanner-1
	! is_joined || name+=.$(host_name)
	name=${name,,}
	name=${name//[^a-z0-9._-]/-}
	echo "${name:0:63}"
}

# find_scanner_tools: the scanner gets a fixed PATH, so a directory from the operator's PATH becomes a setting
find_scanner_tools() {
	local path
	[ "${given[scanner]-}" = yes ] && [ -z "${setting[scanner.tools]-}" ] && path=$(command -v grype) || return 0
	env "${clean_environment[@]}" sh -c 'command -v grype' >/dev/null || setting[scanner.tools]=${path%/*}
}

check_scanner_access() {
	local name
	[ -z "${setting[scanner.tools]-}" ] || for name in "${setting[scanner.tools]}"/{syft,grype,cosign}; do
		"${as_owner[@]}" test -x "$name" ||
			die "the scanner's user, $owner, has no permission to run $name: move the tools to a" \
				"directory such as /opt/packhouse/scanner-tools"
	done
	check_folder "${dir%/scanner}"
}

check_scanner_requirements() {
	local file=$build_dir/$scanner_path tools=${setting[scanner.tools]-}
	[ -x "$file" ] || die "$file is missing: run $up without --no-build to build it"
	[[ -z $tools || $tools = /* ]] || die "scanner.tools=$tools: expected an absolute path"
	((option[gateways] > 0)) || [ -n "${setting[scanner.url]-}" ] ||
		die "this host has no gateway, so the scanner needs --set scanner.url=URL"
	env -i "${clean_environment[@]}" "$file" check "--scanner.tools=$tools" >/dev/null ||
		die "the scanner needs syft, grype and cosign: download them with" \
			"\`$root/deploy/scanner/get-tools DIR\`, and pass --scanner-tools DIR"
	as_scanner check_scanner_access
}

# check_scanner: refuses a scanner that was requested now and cannot run. A saved --scanner must not keep the registry
# from starting at boot or after a restore, so it only causes a warning.
check_scanner() {
	uses_scanner || return 0
	find_scanner_tools
	if (check_scanner_requirements); then
		scanner_usable=yes
	elif [[ -n ${given[scanner]-} || " ${settings_given[*]}" = *' scanner.'* ]]; then
		exit 1
	else
		say "warning: continuing without starting or upgrading scanner-1; to turn the scanner off, run" \
			"$up --no-scanner"
	fi
}

# make_scanner_directory: also takes over the files of a registry that another user started before
make_scanner_directory() {
	local sub
	make_account
	durably mkdir -p "$dir"/{run,log,data} "$dir" && chmod 0755 "$dir" && chown "$caller" "$dir" ||
		die "cannot create $dir"
	for sub in "$dir"/{run,log,data}; do
		[ "$(stat -c %u "$sub")" = "$(id -u "$owner")" ] || chown -Rh "$owner_file" "$sub"
		chmod 0700 "$sub"
	done
}

# print_scanner_config: only the settings that the scanner reads
print_scanner_config() {
	local key url ca='' certificate=${setting[gateway.tls_certificate]-}
	url=$(url_for_users)
	if [ -n "${setting[scanner.url]-}" ]; then
		:
	elif [ -z "$certificate" ]; then
		[ "${option[tls]}" = no ] || ca=$dir/tls/ca.crt
	elif [ "$(host_for_users)" != localhost ]; then # the certificate is for the public name
		url=$(url_for_links)
	elif as_scanner test_as_owner -r "$certificate"; then
		ca=$certificate
	else
		ca=$dir/scanner/ca.crt
		"${as_owner[@]}" sed -n '/-BEGIN CERTIFICATE-/,/-END CERTIFICATE-/p' "$certificate" |
			install_file "$ca" 0644 "$caller"
	fi
	local -A value=([scanner.url]=$url [scanner.ca_file]=$ca [scanner.dir]=$dir/scanner/data
		[scanner.token_file]=$dir/scanner/token)
	for key in "${!setting[@]}"; do
		[[ ${readers_of_setting[$key]-} != *scanner* ]] || value[$key]=${setting[$key]}
	done
	for key in "${!value[@]}"; do
		[ -z "${value[$key]}" ] || echo "$key = ${value[$key]}"
	done | sort
}

# run_scanner_token OPTION…: passes stdin on, which run_clean does not
run_scanner_token() {
	"${as_owner[@]}" env -i "${clean_environment[@]}" "$dir/bin/packhouse-metadb" scanner-token \
		"--config=$dir/packhouse.conf" --name "$(scanner_name)" "$@" 9>&-
}

# register_scanner: keeps a valid token. A running scanner rereads the file when its token is rejected.
register_scanner() {
	local token=
	[ ! -e "$dir/scanner/token" ] || token=$(<"$dir/scanner/token")
	token=$(run_scanner_token --file - <<<"$token") || die "could not register the scanner"
	as_scanner install_settings "$dir/scanner/token" <<<"$token" || exit
}

# restart_scanner WHY: starts it, after stopping it if WHY is not empty
restart_scanner() {
	[ -z "$1" ] || say "restarting scanner-1: $1"
	stop_processes TERM 30 scanner-1
	note_start scanner-1
	command_of scanner-1
	start_process scanner-1 "${command[@]}"
	wait_until scanner-1 120 process_runs scanner-1
}

remove_scanner() {
	stop_scanner
	run_scanner_token --remove || die "could not unregister the scanner"
	durably rm -rf "$dir/log/scanner-1.log" "$dir/scanner" || die "could not remove $dir/scanner"
	say "removed scanner-1; scan results and pull policies remain in effect" \
		"(\`packhouse status\` names the policies that need a scanner)"
}

# shellcheck disable=SC2034 # has_touched reads `touched`
bring_scanner() {
	local why
	uses_scanner || [ ! -d "$dir/scanner" ] || { touched=yes && remove_scanner; }
	[ $scanner_usable = yes ] || return 0
	install_programs "$scanner_path"
	as_scanner make_scanner_directory || exit
	"${as_owner[@]}" ln -sfT ../scanner/log/scanner-1.log "$dir/log/scanner-1.log"
	print_scanner_config | as_scanner install_settings "$dir/scanner/packhouse.conf" || exit
	register_scanner
	why=$(as_scanner why_restart scanner-1)
	[ -n "$why" ] || ! as_scanner process_runs scanner-1 || return 0
	touched=yes
	as_scanner restart_scanner "$why" || exit
}
