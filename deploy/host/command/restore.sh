# shellcheck shell=bash
# `packhouse restore`: restores the database from a backup. Existing files are kept, and missing ones come from the
# backup (restore_files.sh), so an interrupted restore can simply be run again.
#
# chart/backup.sh replaces the data and carries over removed access in one transaction.
# A new registry directory always gets the bundled PostgreSQL.

# has_surviving_disks: does this host still have layers, in the registry's directory or on the disks of its daemons?
# Those that an interrupted restore has copied do not count.
has_surviving_disks() {
	local folder
	[ ! -e "$dir/run/restoring" ] || return 1
	! compgen -G "$dir/data/storage-*" >/dev/null || return 0
	[ "$(backup_field dir)" != "$dir" ] || while read -r _ folder; do
		[ ! -d "$folder" ] || return 0
	done <"$from/links"
	return 1
}

has_other_hosts() {
	[ "$(backup_field dir)" = "$dir" ] && grep -q '^hosts=.' "$config_from/packhouse.options"
}

# choose_backup: sets `from` to the newest backup that passes verification. If the layers have to come from the backup,
# they are verified too, and `report` is set.
choose_backup() {
	local problem fallback='' fallback_report fallback_config
	for from in "${backups[@]}"; do
		[[ $from = *.part ]] || say "verifying $(backup_name)"
		check_files
		case $? in
		1) say "skipping $(backup_name): $problem" && continue ;;
		2) die "cannot restore $(backup_name), and nothing was changed: $problem" ;;
		esac
		! has_surviving_disks && [ "$(backup_field layers)" != bucket ] || return 0
		count_images
		say "the backup$(jq -r 'if .in_bucket then " or the bucket" else "" end' <<<"$report") holds the" \
			"layers of $(jq -r '"\(.complete) of \(.images)"' <<<"$report") images"
		lacks_layers && ! has_other_hosts || return 0
		[ -n "$fallback" ] || promises_layers || return 0
		[ -n "$fallback" ] || fallback=$from fallback_report=$report fallback_config=$config_from
		[ "$from" = "${backups[-1]}" ] ||
			say "skipping $from: it is incomplete, because layers are missing. To restore it anyway," \
				"specify its path"
	done
	[ -n "$fallback" ] || die "there is no complete backup to restore; nothing was changed"
	from=$fallback report=$fallback_report config_from=$fallback_config
	say "no backup is complete; using $from, the newest one that is intact except for missing layers"
	[ "$(backup_field layers)" != all ] || confirm "The backup is damaged: only $(print_count)."
}

# start_database: starts PostgreSQL alone, and creates its data directory if that was lost or moved aside for an upgrade
start_database() {
	! runs_postgres || process_runs postgres || pg_start
	use_primary "${setting[database.url]:-$(pg_url_of_programs)}"
	direct_url=${setting[database.direct_url]-} pooled=$(! is_pooled || echo yes)
	run_query 'SELECT 1' >/dev/null || die "cannot connect to the database, and nothing was changed"
}

# has_registry_data: succeeds if the database holds a registry, and exits if that is not the backup's registry
has_registry_data() {
	local cluster
	[ "$(run_query "SELECT to_regclass('cluster') IS NOT NULL")" = t ] || return 1
	cluster=$(run_query 'SELECT uuid FROM cluster')
	[ -z "$cluster" ] || [ "$cluster" = "$(backup_field cluster)" ] ||
		die "the backup belongs to a different registry than the one in $dir: choose another directory with" \
			"--dir. If the disks are the backup's, and only the database is not, run" \
			"\`$down$(dir_option)\`, move $dir/data/postgres elsewhere, and restore again"
}

# print_lost_changes: summarizes the audit events since the backup
print_lost_changes() {
	local events statement except=', except the removals of access that it carries over'
	[ -z "${flag[no-carry-over]-}" ] || except=', including the removals of access'
	statement="SELECT count(*), action FROM audit WHERE id > $(backup_field last_event)"
	statement+=" OR at > '$(backup_field time)'"
	say "the backup was taken at $(backup_field time)"
	if ! events=$(run_query "$statement GROUP BY action ORDER BY 1 DESC" 2>&1); then
		say "cannot list the changes since the backup: ${events##*$'\n'}"
	elif [ -z "$events" ]; then
		say "nothing has changed since the backup"
	else
		say "these changes were made after the backup. The restore will undo them$except:"
		say "$events"
	fi
}

interrupted=no
# trap_interrupts: makes signals abort run_restore_step instead of this script, which has to restart the registry.
# Output is discarded once the terminal or pipe has closed.
trap_interrupts() {
	trap 'interrupted=yes' INT TERM
	trap 'interrupted=yes; exec >/dev/null 2>&1' HUP PIPE
}

# run_restore_step COMMAND: a command of chart/backup.sh
run_restore_step() {
	local session role=--copy
	[ $interrupted = no ] || return 1
	# `prepare` would refuse --copy in the database that was dumped.
	[ "$1" = load ] && is_rehearsal || role=--original
	exec_backup_script $role ${flag[without-key]+--without-key} ${flag[no-carry-over]+--no-carry-over} "$1" \
		"$(dump_path)" 9>&- &
	session=$!
	wait "$session" && return
	[ $interrupted = yes ] || return 1
	kill "$session" 2>/dev/null
	wait "$session" 2>/dev/null # it may have finished before the signal
}

# replace_database HAD_DATA: stops the gateways and the keeper only for the restore itself
replace_database() {
	trap_interrupts
	stop_group gateway-
	stop_group metadb
	say "restoring the database"
	start_progress database measure_database "$(run_query 'SELECT pg_database_size(current_database())')" \
		"$(backup_field size | tr -cd 0-9)"
	run_restore_step load
	if ! end_progress; then
		[ "$1" = yes ] || die "the backup was not restored: run this command again, or try another backup"
		say "starting the registry again" # detects a closed terminal or pipe before the restart
		unlock_registry
		restart_registry
		die "the backup could not be restored; the database is unchanged"
	fi
	trap - INT TERM HUP PIPE
	[ "$(backup_field protection)" != redacted ] || [ -n "${setting[database.url]-}" ] || # the password may be new
		run_pg_program psql -Xq "$database_url" <<<"ALTER ROLE CURRENT_USER PASSWORD '$database_password'"
}

# stop_group PREFIX: stops all processes whose names start with it
stop_group() {
	local names
	mapfile -t names < <(list_process_names "$1")
	stop_processes TERM 60 "${names[@]}"
}

# list_nodes_where CONDITION: the names of the storage daemons that meet this condition of jq, on one line
list_nodes_where() {
	run_metadb_as_owner nodes --json | jq -r --arg here " ${known[*]} " "def is_local: \" \(.) \" | inside(\$here);
		[.nodes[] | select($1) | .name] | join(\" \")"
}

# report_available_images: reports which images can be pulled, and from where
report_available_images() {
	local others bucket
	bucket=$(restored_bucket_url)
	if [ "$(backup_field layers)" = bucket ]; then
		say "Images can be pulled: the registry reads their layers from the bucket."
	elif [ -z "$report" ]; then
		say "Images can be pulled from the registry's existing disks${bucket:+ and the bucket}."
	elif [ "$(jq '.incomplete == []' <<<"$report")" = true ]; then
		say "Images can be pulled: $(print_count)."
	elif [ -n "$bucket" ]; then
		say "According to the backup, $(print_count). The other images can be pulled if their layers" \
			"reached the bucket later, or are on other hosts. After you run \`$packhouse adopt\`," \
			"\`$packhouse status\` reports the layers that are lost."
	elif others=$(list_nodes_where '.heard and .places > 0 and (.name | is_local | not)') &&
		[ -n "$others" ]; then
		say "Images can be pulled from the storage daemons on other hosts ($others). After you run" \
			"\`$packhouse adopt\`, the keeper copies the layers to this host. Layers that are neither" \
			"in the backup nor on another host are missing; \`$packhouse check\` reports them."
	else
		say "Warning: only $(print_count). The other images cannot be pulled until they are pushed again;" \
			"\`packhouse backup verify\` lists them."
	fi
}

restore() {
	local backups from disks direct_url pooled packhouse had=no
	packhouse=packhouse$(dir_option)
	is_number "${flag[port]-1}" 1 65535 || usage_error "--port ${flag[port]}: expected a number from 1 to 65535"
	[[ $1 != [[:alnum:]]*/* || $1 = @(s3|azure)://* || -e $1 ]] ||
		die "there is no backup in $1: the directory does not exist (did you mean" \
			"\`packhouse package restore\` or \`packhouse version restore\`?)"
	check_path_letters "$dir"
	read_build_options
	settle_account
	[ -x "$dir/bin/packhouse-gateway" ] || install_missing run
	settle_postgres
	open_backups "$1"
	choose_backup
	say "using $(backup_name)"
	open_registry_directory
	restore_configuration
	check_cold_layers
	start_database
	if has_registry_data; then
		had=yes
		print_lost_changes
		[ -n "${flag[yes]-}" ] || run_restore_step preview || say "cannot list the removals of access"
		confirm "The database of $dir will be replaced."
	else
		require_restore
	fi
	run_restore_step prepare || die "the database is unchanged"
	[ -z "$report" ] || durably "${as_owner[@]}" touch "$dir/run/restoring" || die "cannot write to $dir/run"
	restore_missing_files
	restore_bucket_settings $had
	replace_database $had
	forget_unknown_admin_token
	durably rm -f "$dir"/run/{restoring,needs-restore} ${flag[original]+"$dir/run/rehearsal"} ||
		die "cannot write to $dir/run"
	unlock_registry
	[ $had = yes ] || replace_missing_certificate
	say "starting the registry"
	restart_registry "${up_words[@]}" ${flag[port]+--port "${flag[port]}"} ||
		die "the database was restored, but the registry did not start: fix the error above, then run" \
			"\`$up$(dir_option)\`"
	read_ports # deploy/up may have chosen new ones
	record_backup no "$(backup_field time)" "$([[ $(backup_field layers) = @(all|bucket) ]] && echo yes || echo no)"
	show_done "restored the database from the backup of $(backup_field time)"
	report_read_only_bucket
	report_recipients
	# The registry's programs may be older than this script.
	if [[ $(run_metadb_as_owner --help) = *'adopt [--take-over] [--dry-run]'* ]] &&
		! run_metadb_as_owner adopt --dry-run --timeout=5m >/dev/null; then
		say "Some storage daemons are unreachable, and images on them cannot be pulled. Start them" \
			"(\`$packhouse status\` names them) before you run \`$packhouse adopt\`."
		return
	fi
	report_available_images
	say "Pushes are disabled. Check that this is the right backup, then run" \
		"\`$packhouse adopt\`, which deletes the layers that were pushed after this backup." \
		"$(describe_pushes_after_adopt)"
}
