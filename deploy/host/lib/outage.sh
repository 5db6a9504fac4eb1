# shellcheck shell=bash
# deploy/up while an external or remote primary is down and database.standby_url is set. It starts what does not run
# and updates the gateways, which serve pulls from the standby. The next run makes all other changes.

outage= # why the primary cannot be used

# primary_is_down: also sets `outage`
primary_is_down() {
	outage=$({ use_database "${setting[database.url]}" &&
		PGCONNECT_TIMEOUT=10 PGTARGETSESSIONATTRS=read-write run_query 'SELECT 1'; } 2>&1)
	(($? == 2)) || outage= # psql's status for a failed connection
	outage=${outage%%$'\n'*}
	[ -n "$outage" ]
}

# detect_outage: rejects changes that would be applied only in part
detect_outage() {
	[ -e "$dir/packhouse.conf" ] && [ -n "${setting[database.url]-}" ] &&
		[ -n "${setting[database.standby_url]-}" ] && ! is_site && primary_is_down || return 0
	say "the primary PostgreSQL server is unreachable: ${outage#psql: error: }"
	if [ "$new_keeper_key" = yes ] || option_changed hosts || [ -n "$(list_bucket_changes)" ] ||
		option_changed gateway-account || option_changed keys || daemons_lack_keys; then
		die "changes to the gateways' account, the cluster keys, --hosts or the bucket need the primary;" \
			"nothing was changed"
	fi
}

# start_without_primary: ends deploy/up with a failure, so that packhouse.service repeats it until the primary is back
start_without_primary() {
	local i name
	[ -n "$outage" ] || return 0
	bring_postgres # database.url may name the built-in server
	primary_is_down || return 0
	write_config
	write_environment
	{ is_joined && ! has_external_database; } ||
		run_logged migrate "$dir/bin/packhouse-metadb" migrate "--config=$dir/packhouse.conf" ||
		die_with_log migrate "needs the primary, or a standby with this version's schema"
	! runs_keeper || process_runs metadb || start_one metadb
	for name in "${known[@]}"; do
		[ -n "$(pids_of "$name")" ] || ! has_data_directory "$name" || start_one "$name"
	done
	bring_gateways
	for ((i = 1; i <= option[gateways]; i++)); do
		wait_until "gateway-$i" 120 process_ready "gateway-$i"
	done
	die "gateways serve pulls from the standby. Skipped: restarts of the keeper and the storage daemons, changes" \
		"to disks and replicas, and the scanner. Run $up again when the primary is back"
}
