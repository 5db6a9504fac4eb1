# shellcheck shell=bash
# `packhouse promote`: runs `packhouse-metadb promote`, and then turns this host of a second site into the first host
# of the registry. DIR/run/promoting exists until the registry has started, so an interrupted run can be repeated.

# promote_database: the built-in standby is reached as its superuser, who may end the recovery
promote_database() {
	local url
	url="$(pg_url_of_programs)&options=-csearch_path%3Dpackhouse,public"
	! runs_standby || set -- "--database.standby_url=postgresql://postgres@${url#*@}"
	run_clean "$dir/bin/packhouse-metadb" promote "--config=$dir/packhouse.conf" --bucket.read_only=false "$@" \
		${flag[dry-run]:+--dry-run} ${flag[force]:+--force}
}

# choose_first_host_options: applies the command line to the options, without saving them
choose_first_host_options() {
	local word
	for word in "${options_given[@]}"; do
		[[ $word != --@(storage|disk)=* ]] || set -- "$@" "$word"
	done
	parse_up_options "$@"
	setting[database.url]=${setting[database.standby_url]-}
	[ -n "${setting[database.url]}" ] || unset 'setting[database.url]'
	unset 'setting['{site.name,site.primary_url,database.{standby,direct}_url,bucket.read_only}']'
	option[joined]=0 option[keeper]=yes option[storage]=${given[storage]-3}
	option[hosts]='' given[hosts]='' # PostgreSQL would have to restart to listen for other hosts
	apply_hosts_option
	((${#disks_given[@]} == 0)) || option[storage]=${given[storage]-1} # raised to one for each disk
	check_options
}

# replace_database_credentials: this host does not have the first site's password and TLS key. The roles of that
# site's hosts can no longer log in.
replace_database_credentials() {
	database_password=$(random_secret)
	[ -n "${setting[database.url]-}" ] || as_superuser postgres <<-SQL >/dev/null ||
		$(print_disable_logging)
		ALTER ROLE packhouse PASSWORD '$database_password';
		SELECT format('ALTER ROLE %I NOLOGIN', rolname) FROM pg_roles
		WHERE rolname LIKE '${host_role}\\_%' \\gexec
	SQL
		die "cannot change the database password"
	write_environment
	durably "${as_owner[@]}" rm -f "$dir/data/keys/postgres.crt" "$dir/data/keys/keepers"
}

promote() {
	local said
	[ -z "${flag[json]-}" ] || usage_error "--json is not available for promote"
	settle_account
	read_registry
	is_site || [[ -e $dir/run/promoting && -z ${flag[dry-run]-} ]] ||
		die "this host does not belong to a second site"
	if is_site; then
		said=$(choose_first_host_options 2>&1) || { say "$said" && exit 1; }
		[ -z "${flag[dry-run]-}" ] || { promote_database; exit; }
		confirm "The site ${setting[site.name]} will replace the first site, which cannot be undone."
		settle_postgres
		open_registry_directory
		promote_database || exit
		choose_first_host_options
		durably "${as_owner[@]}" touch "$dir/run/promoting" || die "cannot write to $dir/run"
		read_secrets
		replace_database_credentials
		write_options
		unlock_registry
	fi
	say "starting the keeper and the storage daemons"
	restart_registry ||
		die "the site was promoted, but did not start: fix the error above, then repeat this command"
	durably rm -f "$dir/run/promoting"
	show_done "this host is now the first host of the registry, and accepts pushes"
}
