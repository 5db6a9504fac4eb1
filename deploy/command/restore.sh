# shellcheck shell=bash
# `packhouse restore`: brings the database back to a backup's. Whatever else is there is used as it is; what is missing
# comes from the backup (missing.sh). So a restore that was interrupted is run once more.
#
# It only ever works on the PostgreSQL in the registry's own folder, and replaces its rows in one transaction.

# has_surviving_disks: does this host still have layers, in the registry's directory or on the disks of its daemons?
# Those that an interrupted restore has copied do not count.
has_surviving_disks() {
	local folder
	[ ! -e "$dir/run/restoring" ] || return 1
	! compgen -G "$dir/data/storage-*" >/dev/null || return 0
	[ "$(about dir)" != "$dir" ] || while read -r _ folder; do
		[ ! -d "$folder" ] || return 0
	done <"$from/links"
	return 1
}

has_other_hosts() {
	[ "$(about dir)" = "$dir" ] && grep -q '^hosts=.' "$from/packhouse.options"
}

# choose_backup: sets `from` to the newest backup that passes verification. If the layers have to come from the backup,
# they are verified too, and `report` is set.
choose_backup() {
	local problem fallback='' fallback_report
	for from in "${backups[@]}"; do
		[[ $from = *.part ]] || say "verifying $(backup_name)"
		if ! check_files; then
			say "skipping $(backup_name): $problem"
			continue
		fi
		! has_surviving_disks || return 0
		count_images
		say "the backup holds the layers of $(jq -r '"\(.complete) of \(.images)"' <<<"$report") images"
		lacks_layers && ! has_other_hosts || return 0
		[ -n "$fallback" ] || promises_layers || return 0
		[ -n "$fallback" ] || fallback=$from fallback_report=$report
		[ "$from" = "${backups[-1]}" ] ||
			say "skipping $from: it is incomplete, because layers are missing. To restore it anyway," \
				"specify its path"
	done
	[ -n "$fallback" ] || die "there is no complete backup to restore; nothing was changed"
	from=$fallback report=$fallback_report
	say "no backup has all its layers; the newest one is $from"
	[ "$(about layers)" != all ] || confirm "The backup is damaged: only $(print_count)."
}

# find_backup FROM: sets `from`, the folder of one backup, `disks`, where its layers may be, and `contents`, of its dump
find_backup() {
	local backups
	open_backups "$1"
	choose_backup
	say "using $(backup_name)"
	contents=$("$pg_bin/pg_restore" --list "$from/database.dump") || die "cannot read $from/database.dump"
	[[ $(about schema) = @(public|packhouse) ]] ||
		die "the backup's tables are in the schema $(about schema), which only an external PostgreSQL server" \
			"uses: restore it with pg_restore (see disaster-recovery.md in the manual)"
}

# start_database: alone, if nothing runs. Where it was lost, or is put aside for a newer PostgreSQL, it is made anew.
start_database() {
	process_runs postgres || pg_start
	use_database "$(pg_url_of_programs)"
}

# has_rows: does the database hold a registry? Another one than that of the backup has other disks, too.
has_rows() {
	local cluster
	[ "$(query "SELECT to_regclass('cluster') IS NOT NULL")" = t ] || return 1
	cluster=$(query 'SELECT uuid FROM cluster')
	[ -z "$cluster" ] || [ "$cluster" = "$(about cluster)" ] ||
		die "the backup belongs to a different registry than the one in $dir: choose another directory with" \
			"--dir, or remove that registry with \`$down --purge\`, which also deletes all layers on its" \
			"disks"
}

# say_losses: what has happened since the backup, in numbers
say_losses() {
	local events statement
	statement="SELECT count(*), action FROM audit WHERE id > $(about last_event) OR at > '$(about time)'"
	say "the backup was taken at $(about time)"
	if ! events=$(query "$statement GROUP BY action ORDER BY 1 DESC" 2>&1); then
		say "cannot list the changes since the backup: ${events##*$'\n'}"
	elif [ -z "$events" ]; then
		say "nothing has changed since the backup"
	else
		say "the restore will undo these changes, which were made after the backup:"
		say "$events"
	fi
}

# list_drops: the old tables go as soon as nobody has them. Behind somebody who waits for a lock everybody else waits,
# too: so each try is short, and there is time between two. A vacuum that runs by itself gives way after a second.
list_drops() {
	cat <<-'SQL'
		SET client_connection_check_interval = '1s'; -- who is ended does not go on waiting
		BEGIN;
		SET LOCAL client_min_messages = warning;
		DO $$
		DECLARE
			since timestamptz := clock_timestamp();
			earlier text[];	-- the transactions that had them at the last try
			found text[];
			who text;
			told text;
		BEGIN
			LOOP
				PERFORM set_config('lock_timeout', CASE WHEN EXISTS (SELECT FROM pg_locks
					WHERE granted AND mode = 'ShareUpdateExclusiveLock' AND pid <> pg_backend_pid())
					THEN '1500ms' ELSE '200ms' END, true);
				BEGIN
					DROP SCHEMA IF EXISTS public CASCADE;
					DROP SCHEMA IF EXISTS packhouse CASCADE;
					EXIT;
				EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
				END;
				PERFORM pg_stat_clear_snapshot();
				SELECT array_agg(virtualtransaction), string_agg(DISTINCT format(
					'PostgreSQL process %s (%s)', pid, concat_ws(', ', usename,
					nullif(application_name, ''))), ', ')
					FILTER (WHERE virtualtransaction = ANY (earlier))
				INTO found, who
				FROM pg_locks l JOIN pg_class c ON c.oid = l.relation
				LEFT JOIN pg_stat_activity s USING (pid)
				WHERE granted AND pid <> pg_backend_pid()
				AND relnamespace::regnamespace::text IN ('public', 'packhouse');
				earlier := found;
				IF clock_timestamp() > since + interval '10 minutes' THEN
					RAISE 'tables are still locked after ten minutes: %', who;
				ELSIF who <> coalesce(told, '') THEN
					RAISE WARNING 'waiting for a transaction to finish: %', who;
					told := who;
				END IF;
				PERFORM pg_sleep(1);
			END LOOP;
			PERFORM set_config('lock_timeout', '0', true);
		END $$;
		SET LOCAL client_min_messages = error;
	SQL
}

# list_trial: can they be replaced? Asked while the registry works, which it does until then.
list_trial() {
	list_drops
	echo "ROLLBACK;"
}

# list_statements: the restore as one transaction: without its last word everything is as before. The rows know storage
# daemons where they were. The registry of which this is a copy may still run there, and is none of our business: who
# belongs to this one tells its address, and until then has a port of nobody. The daemons of this host count as
# never seen, so that an empty disk replaces a lost one without the wait of keeper.replace_after.
list_statements() {
	local schema nobody=127.0.0.1:${ports[nobody]}
	schema=$(about schema)
	list_drops
	echo "CREATE SCHEMA $schema;"
	"$pg_bin/pg_restore" --no-owner --no-privileges --file=- \
		--use-list=<(grep -vE '^[0-9]+; 2615 ' <<<"$contents") "$from/database.dump" || # no schemas
		printf '\n%s\n' '\.' "DO \$\$ BEGIN RAISE 'the backup cannot be read'; END \$\$;" # also amid rows
	echo "SET LOCAL search_path = $schema;"
	echo "UPDATE node SET control = '$nobody', bulk = '$nobody';"
	echo "UPDATE node SET seen_at = 'epoch' WHERE name = ANY (string_to_array('${known[*]}', ' '));"
	[ "$(about dir)" = "$dir" ] || echo "DO \$\$ BEGIN IF to_regclass('hook') IS NOT NULL THEN" \
		"UPDATE hook SET active = false; END IF; END \$\$;" # a backup may be older than webhooks
	echo "COMMIT;"
}

# say_what_hooks_do: when list_statements has stopped them
say_what_hooks_do() {
	[ "$(about dir)" = "$dir" ] || [ "$(query 'SELECT count(*) FROM hook')" = 0 ] ||
		say "webhooks are disabled in this copy, because the registry in $(about dir) may still deliver to" \
			"the same URLs"
}

# heed_interrupts: from now on they end what `perform` does, and not this program, which has something to put right. A
# terminal or a connection that is gone hears no more.
interrupted=no
heed_interrupts() {
	trap 'interrupted=yes' INT TERM
	trap 'interrupted=yes; exec >/dev/null 2>&1' HUP PIPE
}

# perform LIST: the statements that this function prints. They end with this program, also if that is killed: for that
# psql has to be its child.
perform() {
	local session
	[ $interrupted = no ] || return 1
	"$1" | {
		cd "$dir" && exec "${as_owner[@]}" setpriv --pdeathsig KILL \
			"$pg_bin/psql" -Xq -v ON_ERROR_STOP=1 "$database_url" >/dev/null \
			2> >(sed -u 's/^psql:<stdin>:[0-9]*: //' >&2)
	} &
	session=$!
	wait "$session" && return
	[ $interrupted = yes ] || return 1
	kill "$session" 2>/dev/null
	wait "$session" 2>/dev/null # or had it done its work already?
}

# replace_rows HAD: the registry stands still for that, and no longer
replace_rows() {
	settle_ports nobody
	heed_interrupts
	if [ "$1" = yes ]; then
		perform list_trial || die "the backup was not restored; the database is unchanged"
	fi
	stop_group gateway-
	stop_group metadb
	say "restoring the database"
	if ! perform list_statements; then
		[ "$1" = yes ] || die "the backup was not restored: run this command again, or try another backup"
		say "starting the registry again" # so that a lost connection is noticed before
		unlock_registry
		bring_back
		die "the backup could not be restored; the database is unchanged"
	fi
	trap - INT TERM HUP PIPE
}

# stop_group PATTERN: all processes whose names begin so
stop_group() {
	local names
	mapfile -t names < <(list_process_names | grep "^$1")
	stop_processes TERM 60 "${names[@]}"
}

# list_nodes_where CONDITION: the names of the storage daemons that meet this condition of jq, on one line
list_nodes_where() {
	run_nodes --json | jq -r --arg here " ${known[*]} " "def is_local: \" \(.) \" | inside(\$here);
		[.nodes[] | select($1) | .name] | join(\" \")"
}

# await_keeper: sets `outcome`: adopt if the keeper waits for an operator, adopted if it does not, and absent if storage
# daemons are missing. The keeper decides some seconds after it has heard all of them.
await_keeper() {
	local begin=$SECONDS calm=$SECONDS told=$SECONDS absent
	say "waiting for the storage daemons to register"
	outcome=adopted
	while ((SECONDS - calm < 12)); do
		if ! absent=$(list_nodes_where '.heard or .state == "out" | not') || [ -n "$absent" ]; then
			calm=$SECONDS
			((SECONDS - told < 10)) || { say "still waiting for ${absent:-the database}" && told=$SECONDS; }
		elif [[ $(read_private metadb /readyz) = *'packhouse-metadb adopt'* ]]; then
			outcome=adopt
			return
		elif [ "$(metric_of metadb packhouse_keeper_adopted)" != 1 ]; then
			calm=$SECONDS
		fi
		if ((SECONDS - begin >= 300)); then
			outcome=absent
			return
		fi
		sleep 1
	done
}

# say_what_pulls: which images are available, and from where
say_what_pulls() {
	local others
	if [ -z "$report" ]; then
		say "Images can be pulled from the disks that were already there."
	elif [ "$(jq '.incomplete == []' <<<"$report")" = true ]; then
		say "Images can be pulled: $(print_count)."
	elif others=$(list_nodes_where '.heard and .places > 0 and (.name | is_local | not)') &&
		[ -n "$others" ]; then
		say "Images can be pulled from the storage daemons on other hosts ($others). After \`adopt\`," \
			"the keeper copies their layers to this host, and \`packhouse check\` reports any that" \
			"existed only here."
	else
		say "Warning: only $(print_count). The others cannot be pulled until they are pushed again;" \
			"\`packhouse backup verify\` lists them."
	fi
}

restore() {
	local from disks contents outcome had=no
	is_number "${flag[port]-1}" 1 65535 || refuse_words "--port ${flag[port]}: expected a number from 1 to 65535"
	check_path_letters "$dir"
	read_build_options
	settle_account
	[ -x "$dir/bin/packhouse-gateway" ] || install_missing run
	settle_postgres
	find_backup "$1"
	open_folder
	settle_registry
	start_database
	if has_rows; then
		had=yes
		say_losses
		confirm "The database of $dir will be replaced."
	else
		require_restore
	fi
	[ -z "$report" ] || "${as_owner[@]}" touch "$dir/run/restoring"
	put_missing
	replace_rows $had
	"${as_owner[@]}" touch "$dir/run/backup" # for `packhouse status`
	rm -f "$dir"/run/{restoring,needs-restore}
	unlock_registry
	say "starting the registry"
	bring_back "${up_words[@]}" ${flag[port]+--port "${flag[port]}"} ||
		die "the database was restored, but the registry did not start: fix the error above, then run \`$up\`"
	read_ports # which that has chosen
	show_done "restored the database from the backup of $(about time)"
	say_what_hooks_do
	await_keeper
	if [ "$outcome" = absent ]; then
		say "Some storage daemons are unreachable, and images on them cannot be pulled. Start them" \
			"(\`packhouse status\` names them) before you run \`packhouse adopt\`."
		return
	fi
	say_what_pulls
	[ "$outcome" != adopt ] || say "Pushes are disabled. Check that this is the right backup, then run" \
		"\`packhouse adopt\`: it enables pushes, and deletes the layers that were pushed after this backup."
}
