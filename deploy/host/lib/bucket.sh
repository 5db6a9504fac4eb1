# shellcheck shell=bash
# Checks changed bucket.* settings before deploy/up saves them, and applies them in a safe order.

# uses_bucket: storage daemons never access the bucket, so a host that runs nothing else needs no credentials
uses_bucket() {
	[ -n "${setting[bucket.url]-}" ] && { runs_keeper || ((option[gateways] > 0)); }
}

# list_bucket_settings: prints the desired settings in the format of packhouse.conf
list_bucket_settings() {
	local key
	for key in "${!setting[@]}"; do
		[[ $key != bucket.* ]] || echo "$key = ${setting[$key]}"
	done
}

# list_bucket_changes: prints the keys whose desired value is not the applied one
list_bucket_changes() {
	{
		grep -s '^bucket\.' "$dir/packhouse.conf"
		list_bucket_settings
	} | sort | uniq -u | cut -d ' ' -f 1 | sort -u
}

# check_bucket_detached: rejects the removal of bucket.url while the database refers to objects
check_bucket_detached() {
	local attached
	[ -z "${setting[bucket.url]-}" ] && grep -qs '^bucket\.url = .' "$dir/packhouse.conf" || return 0
	attached=$(settle_postgres && use_registry_database && run_query 'SELECT EXISTS (SELECT FROM object)') ||
		die "--unset bucket.url: cannot check for layers in the bucket because the database is not" \
			"responding; run \`$up\` first"
	[ "$attached" = f ] ||
		die "--unset bucket.url: the registry still has layers in the bucket. First run" \
			"\`$up --set bucket.mode=drain\`, \`packhouse bucket wait\` and" \
			"\`packhouse bucket detach --yes\`"
}

# reset_drain_mode: the mode drain ends with its bucket. Otherwise, the next bucket would receive no layers.
reset_drain_mode() {
	[[ ${setting[bucket.mode]-} = drain && " ${settings_given[*]} " != *" bucket.mode="* ]] || return 0
	[[ -n ${setting[bucket.url]-} && -n ${saved_setting[bucket.url]-} ]] || unset 'setting[bucket.mode]'
}

# needs_working_bucket KEY…: fails if these changes may be made during an outage, such as leaving the mode primary
needs_working_bucket() {
	local key
	for key; do
		case ${key#bucket.}=${setting[$key]-} in
		mode=primary) return 0 ;;
		mode=* | evict_after=* | cache_size=* | timeout=* | tasks=* | rate=* | redirect_ttl=*) ;;
		redirect= | redirect=never | read_only=true | read_only=on) ;;
		*) return 0 ;;
		esac
	done
	return 1
}

# print_database_settings: prints those with which the test checks the marker. A new registry may have none.
print_database_settings() {
	if [ -n "${setting[database.url]-}" ]; then
		echo "database.url = ${setting[database.url]}"
		echo "database.pooled = ${setting[database.pooled]:-off}"
	else
		grep -s '^database\.url = ' "$dir/packhouse.conf" || true
	fi
}

# test_bucket: runs the new build's `bucket test` as the service account, which may be unable to enter the clone
test_bucket() {
	local changes output status=0 copy=$dir/bin/packhouse-metadb.test flags
	mapfile -t changes < <(list_bucket_changes)
	uses_bucket && ((${#changes[@]} > 0)) || return 0
	mapfile -t flags < <(list_bucket_settings | sed 's/^/--/; s/ = /=/')
	! is_site || flags+=(--bucket.read_only=true)
	[ -z "${option[hosts]}" ] || [ ! -e "$dir/packhouse.conf" ] ||
		say "settings are not propagated to other hosts: repeat this bucket.* change on each host." \
			"When you add a bucket, use bucket.mode=copy until every gateway has bucket.url"
	install_file "$copy" 0755 "$caller" <"$build_dir/${program_paths[2]}"
	print_database_settings | install_settings "$copy.conf" # every user can read arguments
	output=$(run_clean "$copy" bucket test "--config=$copy.conf" "${flags[@]}" 2>&1) || status=$?
	durably rm -f "$copy" "$copy.conf"
	[[ $output != *"marker was not checked"* ]] || marker_unchecked=yes
	if ((status == 0)); then
		! output=$(grep -A 1 '^warning ' <<<"$output") || say "$output"
		return 0
	fi
	say "$output"
	! needs_working_bucket "${changes[@]}" ||
		die "the test of the bucket failed, so no setting was changed; correct the bucket or the" \
			"bucket.* settings"
	say "warning: the test of the bucket failed; applying ${changes[*]} anyway"
}

# check_bucket_marker: completes test_bucket once the database runs. With bucket.read_only, the test only reads.
check_bucket_marker() {
	local output
	[ -n "${marker_unchecked-}" ] || return 0
	output=$(run_clean "$dir/bin/packhouse-metadb" bucket test "--config=$dir/packhouse.conf" \
		--bucket.read_only=true 2>&1) || [[ $output != *_marker:* ]] ||
		say "warning: the registry cannot use its bucket, so it stores no layers there:"$'\n'"$output"
}

# roll_out_bucket: applies the mode copy first if a running gateway has no bucket. The keeper restarts before the
# gateways, and must not evict layers that they could not read.
roll_out_bucket() {
	local i
	[[ -n ${setting[bucket.url]-} && ${setting[bucket.mode]-} = @(tier|primary) ]] || return 0
	for ((i = 1; i <= option[gateways]; i++)); do
		process_runs "gateway-$i" && ! grep -qs '^bucket\.url = .' "$dir/run/gateway-$i.started" || continue
		say "starting with bucket.mode=copy, until all gateways can read from the bucket"
		until_keys[bucket.mode]=copy
		write_config
		start_cluster
		unset 'until_keys[bucket.mode]'
		return
	done
}
