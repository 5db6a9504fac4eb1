# shellcheck shell=bash
# --gateway-account: runs the gateways of a registry that root starts as the user packhouse-gateway. The service account
# owns the replicas and PostgreSQL's files, and may connect as the superuser; a gateway can do none of this.
#
#   DIR/gateway/packhouse.conf   only the settings that gateways read
#   DIR/gateway/{run,log,keys}   with DIR/cache, all that a gateway can write. Links in DIR/run and DIR/log lead there.
#
# No other account writes into these directories or runs anything from them. The files that gateways read stay with the
# service account, which shares them through the group packhouse-gateway.

gateway_user=packhouse-gateway
gateway_role=packhouse_gateway
as_gateway_process=(setpriv "--reuid=$gateway_user" "--regid=$gateway_user" --init-groups)

wants_gateway_account() {
	[ $EUID = 0 ] && [ "${option[gateway-account]}" = yes ]
}

separates_gateways() {
	wants_gateway_account && [ -d "$dir/gateway/run" ]
}

# as_gateway COMMAND…: runs a function with the gateways' account as `as_owner`. Its primary group differs from that of
# a gateway, which therefore cannot trace it to reach root's terminal or environment.
as_gateway() {
	local owner=$gateway_user as_owner=(setpriv --reuid=65534 --regid=65534 --clear-groups)
	! getent passwd $owner >/dev/null || as_owner=(setpriv "--reuid=$owner" --regid=65534 "--groups=$owner")
	"$@"
}

# run_like_gateway COMMAND…: for reading a gateway's /proc/PID. The gateway can trace it, so it gets only its output.
run_like_gateway() {
	setsid --wait env -i "${clean_environment[@]}" "${as_gateway_process[@]}" "$@" </dev/null 2>/dev/null 8>&- 9>&-
}

# as_user_of PID COMMAND…
as_user_of() {
	local prefix=("${as_owner[@]}")
	[[ $EUID != 0 || $(user_of "$1") != "$gateway_user" ]] || prefix=(run_like_gateway)
	"${prefix[@]}" "${@:2}"
}

# why_account_shared: prints why gateways could not run under their own account
why_account_shared() {
	local existing=$dir
	until [ -e "$existing/" ]; do existing=${existing%/*}; done
	if [ $EUID != 0 ]; then
		echo "only root can start processes as another user"
	elif ! as_gateway test_as_owner -x "$existing/"; then
		echo "the user $gateway_user has no permission to enter $existing"
	elif [ -z "${setting[database.url]-}" ] && [ -n "${setting[database.serving_role]-}" ]; then
		echo "database.serving_role is set; remove it with --unset"
	elif [ -z "${setting[database.url]-}" ] && [ -z "$(pg_socket_folder)" ]; then
		echo "the path $dir is too long for PostgreSQL's Unix socket"
	fi
}

# has_personal_login: succeeds if database.url may work only for the service account, because it relies on peer
# authentication, a client key or a password file
has_personal_login() {
	local url=${setting[database.url]-}
	[[ -n $url && ($url != @(*://*:*@*|*password*) || $url = *@(sslkey|passfile|service)*( )=*) ]]
}

can_log_in() (
	settle_postgres
	use_database "${setting[database.url]}" && PGCONNECT_TIMEOUT=10 run_pg_program psql -Xwc '' "$database_url"
) &>/dev/null

# choose_gateway_account: the default of a new registry
choose_gateway_account() {
	[ -e "$dir/packhouse.options" ] || [ -n "${given[gateway-account]-}$(why_account_shared)" ] ||
		has_personal_login || option[gateway-account]=yes
}

# list_gateway_inputs: prints the files that settings name and gateways read
list_gateway_inputs() {
	local key
	[ "${option[tls]}" = no ] || echo "$dir/tls/server.key"
	for key in "${!setting[@]}"; do
		case $key in
		gateway.tls_certificate | gateway.tls_key | gateway.outgoing_ca) echo "${setting[$key]}" ;;
		bucket.ca | bucket.*_file) ! uses_bucket || echo "${setting[$key]}" ;;
		database.url | database.standby_url | database.read_urls)
			grep -oP '(sslrootcert|sslcrl)=\K/[^& ]+' <<<"${setting[$key]}"
			;;
		esac
	done | grep .
}

# may_share FILE: the service account owns it, and changing its group takes nothing from another service
may_share() {
	test_as_owner -O "$1" && [[ $("${as_owner[@]}" stat -Lc '%G %A' "$1") = @("$owner "*|*' '????---*) ]]
}

# check_gateway_account: rejects a file that share_with_gateways could not make readable
check_gateway_account() {
	local file why hint="or run gateways as $owner with --no-gateway-account"
	[[ ${option[gateway-account]} = @(yes|no) ]] || complain_of gateway-account "expected yes or no"
	[ "${given[gateway-account]-}" = yes ] || wants_gateway_account || return 0
	why=$(why_account_shared)
	[ -z "$why" ] || die "gateways cannot have their own account: $why (--no-gateway-account turns it off)"
	((option[gateways] > 0)) || return 0
	[[ -n ${given[gateway-account]-} || ${setting[database.url]-} = "${saved_setting[database.url]-}" ]] ||
		! has_personal_login || as_gateway can_log_in || ! can_log_in ||
		die "the gateways' user, $gateway_user, cannot log in with database.url, although $owner can. Put a" \
			"password in the URL, $hint"
	while IFS= read -r file; do
		[[ ! -e $file || $file = "$dir"/data/keys/* ]] || as_gateway test_as_owner -r "$file" ||
			{ may_share "$file" && as_gateway test_as_owner -e "$file"; } ||
			die "the gateways' user, $gateway_user, has no permission to read $file. Use a copy that" \
				"belongs to the user and group $owner, in a directory that every user can enter," \
				"$hint"
	done < <(list_gateway_inputs)
}

# share_with_gateways r|x PATH…: lets gateways read files, or enter directories, of the service account. That account
# makes the change, because root would follow its links.
share_with_gateways() {
	local path
	separates_gateways || return 0
	for path in "${@:2}"; do
		[ -e "$path" ] && ! as_gateway test_as_owner "-$1" "$path" || continue
		if [[ $path != "$dir"/@(data|run|tls)?(/*) ]]; then
			may_share "$path" || continue # `status` reports it
			say "making $path readable by the group $gateway_user"
		fi
		# shellcheck disable=SC2016 # expanded by the inner shell
		setpriv "--reuid=$owner" "--regid=$owner" --groups=$gateway_user sh -c \
			'chmod g= "$0" && chgrp "$1" "$0" && chmod "g=$2" "$0" && sync "$0"' \
			"$path" $gateway_user "$1" || die "cannot let the user $gateway_user read $path"
	done
}

# share_gateway_inputs: is repeated, because a renewed certificate's key may belong to the service account alone
share_gateway_inputs() {
	local files
	separates_gateways && ((option[gateways] > 0)) || return 0
	run_clean find "$dir/data/" -mindepth 1 -maxdepth 1 ! -type l -user "$owner" -perm /o=rwx -exec chmod o= {} +
	mapfile -t files < <(list_gateway_inputs)
	share_with_gateways x "$dir"/data{,/keys} "$dir/run/postgres"
	share_with_gateways r "$dir/data/keys/secrets" "${files[@]}"
}

# give_cache USER: the chunks in it are disposable, so only the directories change their owner
give_cache() {
	[ "$(stat -Lc %U "$dir/cache")" != "$1" ] || return 0
	find "$dir/cache/" -maxdepth 1 -type d -name 'gateway-*' -exec chown -h "$1:" {} + &&
		chown "$1:" "$dir/cache/" || die "cannot give $dir/cache to the user $1"
}

# roll_out_gateway_account: creates the gateways' account and directories
roll_out_gateway_account() {
	wants_gateway_account || return 0
	create_user $gateway_user
	# Only an operator's `chown -R` gives the directory to another user, so the files are not the gateways' choice.
	[[ ! -d $dir/gateway/run || $(stat -c %U "$dir/gateway/run") != "$owner" ]] ||
		chown -hR "--from=$owner" $gateway_user "$dir"/gateway/{log,keys,run} "$dir/cache/"
	# The group of the logs is the service account's, as in DIR/log. `run` comes last, as it marks the step as done.
	durably install -d -m 0755 "$dir/gateway" &&
		install -d -o $gateway_user -g "$owner" -m 2750 "$dir/gateway/log" &&
		durably install -d -o $gateway_user -g $gateway_user -m 0700 "$dir"/gateway/{keys,run} ||
		die "cannot create $dir/gateway"
	# A chmod of the directory by this user would clear its set-group-ID bit.
	as_gateway run_clean find "$dir/gateway/log" -type f -perm /o=rwx -exec chmod -f o= {} +
}

# create_gateway_role: creates the serving role of the bundled PostgreSQL. Other hosts inherit its privileges, and their
# standbys replicate it. As a member, the keeper's role can see and end its sessions.
create_gateway_role() {
	uses_gateway_role || return 0
	as_superuser postgres <<-SQL >/dev/null || die "cannot create the PostgreSQL role for gateways"
		SET client_min_messages = error;
		SET synchronous_commit = local;
		BEGIN;
		SELECT 'CREATE ROLE $gateway_role LOGIN ROLE packhouse'
		WHERE to_regrole('$gateway_role') IS NULL \\gexec
		ALTER ROLE $gateway_role IN DATABASE packhouse SET search_path = packhouse, public;
		SELECT 'GRANT $gateway_role TO $host_role' WHERE to_regrole('$host_role') IS NOT NULL \\gexec
		COMMIT;
	SQL
}

uses_gateway_role() {
	serves_hosts || { separates_gateways && [ -z "${setting[database.url]-}" ]; }
}

# open_database_socket: applies to a running server what pg_configure writes for the next start
open_database_socket() {
	local file=$dir/data/postgres/packhouse.conf text
	separates_gateways && process_runs postgres && [ -n "$(pg_socket_folder)" ] || return 0
	text=$("${as_owner[@]}" cat "$file") && [[ $text = *'permissions = 0700'* ]] || return 0
	pg_configure_clients "${file%/*}"
	"${as_owner[@]}" chmod 0777 "$dir/run/postgres/.s.PGSQL.${ports[postgres]}" &&
		kill -s HUP "$(pid_of postgres)" || die "cannot let gateways connect to PostgreSQL"
	install_owned "$file" <<<"${text/permissions = 0700/permissions = 0777}"
}

write_gateway_config() {
	separates_gateways || return 0
	command_of gateway-1
	settings_of gateway-1 |
		sed "s|^\(database\.[a-z_]* = postgresql://\)packhouse@/packhouse?|\1$gateway_role@/packhouse?|" |
		frame_file | install_file "$dir/gateway/packhouse.conf" 0640 "root:$gateway_user"
}

# gateway_path packhouse.conf|run|log|keys: prints the one that gateways use
gateway_path() {
	if separates_gateways; then echo "$dir/gateway/$1"; else echo "$dir/${1/keys/data/keys}"; fi
}

# for_gateway COMMAND…: as_gateway, if they have their own account
for_gateway() {
	if separates_gateways; then as_gateway "$@"; else "$@"; fi
}

# carry_gateway_key NAME: a gateway keeps its key when it changes its account
carry_gateway_key() {
	local key shared=$dir/data/keys/$1 own=$dir/gateway/keys/$1
	if separates_gateways; then
		[ -e "$own" ] || ! key=$("${as_owner[@]}" cat "$shared" 2>/dev/null) ||
			as_gateway install_owned "$own" <<<"$key"
	elif [ -e "$own" ] && [ ! -e "$shared" ] && key=$(as_gateway run_clean cat "$own"); then
		install_owned "$shared" <<<"$key"
	fi
}

# place_gateway_files NAME: moves its files to the account that runs it next. A running gateway keeps writing to the
# log and listening on the socket, through which it hands its ports over.
place_gateway_files() {
	local file shared own
	[ -d "$dir/gateway/run" ] || return 0
	for file in "run/$1".{handover,pid} "log/$1.log"; do
		shared=$dir/$file own=$dir/gateway/$file
		if separates_gateways; then
			[[ -L $shared || ! -e $shared ]] || { chown -h "--from=$owner" $gateway_user "$shared" &&
				durably mv -fT "$shared" "$own"; } || die "cannot move $shared"
			[[ $file = *.handover ]] || "${as_owner[@]}" ln -sfrT "$own" "$shared"
		else
			[ ! -L "$shared" ] || rm -f "$shared"
			[[ -L $own || ! -e $own ]] || durably mv -fT "$own" "$shared" || die "cannot move $own"
			chown -fh --from=$gateway_user "$owner" "$shared"
		fi
	done
	if separates_gateways; then give_cache $gateway_user; else give_cache "$owner"; fi
}

# finish_account_change: removes what only the gateways' previous account used, once no replaced gateway is draining
finish_account_change() {
	local name
	[ -d "$dir/gateway/run" ] || return 0
	for name in $(list_process_names gateway-); do
		[ "$(pids_of "$name")" = "$(pid_of "$name")" ] || return 0
	done
	if separates_gateways; then
		for name in $(seq -f 'gateway-%g' "${option[gateways]}"); do
			[ ! -e "$dir/data/keys/$name" ] || durably "${as_owner[@]}" rm -f "$dir/data/keys/$name"{.next,}
		done
		return
	fi
	[ ! -d "$dir/run/postgres" ] || "${as_owner[@]}" chmod 0700 "$dir/run/postgres"
	durably rm -rf "$dir"/gateway/{packhouse.conf,keys,run} && make_folders && sync "$dir/data"
}
