-- The kind of every timestamp column, which determines how clock.sql repairs it after the clock was set back.
-- List a new column as table(column) under its kind. tests/db/test_clock.c checks that none is missing.
CREATE OR REPLACE FUNCTION time_columns() RETURNS TABLE (kind text, table_name text, column_name text)
LANGUAGE sql IMMUTABLE AS $$
	SELECT k.kind, m[1], regexp_split_to_table(m[2], '\s+') FROM (VALUES
	-- When work is due, a lease ends, or something was last checked or seen. Moved back at once.
	('schedule', '
		backup_lease(renewed_at) bucket_state(marked_at listed_at counted_at recount_at watched_at
		watched_since quiet_since foreign_until rival_at paused_until list_at) bucket_token(seen_at)
		cache_eviction(claimed_until scanned_at) cluster(grown_at keys_from silence_at)
		cluster_map(created_at) device_login(polled_at) directory(sync_due_at sync_started_at synced_at)
		downtime_clock(counted_at) fill(claimed_until) hook(rests_until claimed_until look_at)
		hook_delivery(next_at) hook_problem(sent_at) host_refresh(leased_at) identity_renewal(due_at)
		import_lock(expires_at) keeper(beat_at writer_since) keeper_delay(reported_at)
		keeper_report(reported_at) node(seen_at host_since registered_at) object(due_at)
		operation(expires_at) organization_forge(due_at) package_security(due_at not_before)
		partition_check(checked_at) partition_move(progress_at filled_at) partition_owes(since not_before)
		peer_key(seen_at replaced_at) problem_object(since absent_since) problem_report(reported_at)
		pull_reporter(reported_at missed_at lost_at) quota_begun(created_at) quota_sum(counted_at)
		pull_source(reported_at missed_at) pull_state(checked_at)
		rebuild_progress(started_at measured_at copied_at) remote(rests_until reported_at)
		remote_job(due_at compare_at) remote_ref(checked_at claimed_until) retention_place(began_at seen_at)
		retention_run(seen_at)
		rights_change(seen_at) rule_tag(due_at) rule_unsupported(expires_at) scan_job(due_at lease_until)
		scan_progress(sweep_at) scanner(seen_at) second_site(reported_at) secret_process(since seen_at)
		self_probe(expires_at checked_at passed_at failing_since) self_probe_attempt(started_at)
		sign_in_try(until) signing_key(signs_from encrypted_signs_from) trust_due(due_at)
		usage_due(queued_at) version_count(counted_at) version_inspection(due_at)
		vulnerability_event(written_at due_at)'),
	-- The start of a lifetime or a waiting period. Moved back once the new time is credible.
	('start', '
		account(unlinked_verified_at)
		account_identity(created_at last_used_at verified_at limit_from groups_unknown_since)
		hold_cluster(renewed_at) hook_attempt(sent_at) hook_delivery(created_at sent_at) instance(dead_at)
		issuer_sign_in(subjects_since) last_backup(made_at complete_at) backup_without_recipient(made_at)
		manifest(deleted_at deferred_at untagged_at)
		node(key_since)
		object(dead_at) operation(created_at started_at finished_at)
		package(deleted_at collect_at restored_at covered_at) package_blob(released_at reused_at)
		peer_key(made_at) policy(enforced_since created_at changed_at upgraded_at)
		registry_mode(read_only_since maintenance_since)
		remote(updated_at succeeded_at) remote_job(succeeded_at) retention_hold(since) scan_rematch(at)
		retention_run(started_at) session(auth_time) token(last_used_at lifetime_from) token_sso(authorized_at)
		version_scan(scanned_at repeated_at) waiting_image(seen_at)'),
	-- The end of a lifetime that began at the row's created_at. If it has passed, it stays in the past, unless
	-- only a fast clock had reached it. If created_at is in the future, both are moved back like a start.
	('expiry', '
		invitation(expires_at) signing_key(expires_at) token(expires_at) upload(expires_at)'),
	-- The same for a short lifetime in a row without created_at.
	('timeout', '
		cluster(moves_paused_until out_paused_until) device_login(expires_at) dormant_grant(expires_at)
		identity_request(ends_at) password_setup(ends_at) recent_push(until) session(ends_at)
		token(elevated_until)'),
	-- A time that is set in order to take access away. If it has passed, it stays in the past.
	('cutoff', '
		account_block(starts_at) directory_limit(shadow_grace_until) manifest(refused_from)
		signing_key(expires_at)'),
	-- Something is kept until then. Never changed, because keeping it longer is safe.
	('protection', '
		cluster(extras_kept_until) package_blob(protect_until review_at) retention_hold(until)
		rule_blob(expires_at) rule_manifest(expires_at) sign_in_state(ends_at)'),
	-- History, a time from another clock, or a flag that only matters as NULL or not. Never changed.
	('record', '
		account(created_at suspended_at deleted_at updated_at) account_alias(created_at)
		account_identity(ended_at) account_password(changed_at) account_retention(changed_at) audit(at)
		blob(created_at lost_at) clock(seen_at gap_from gap_to paused_until back_from back_to latest_from)
		cluster(created_at gens_since promoted_start) component_match(matched_with tried_with unused_since)
		digest_block(created_at) manifest(restored_at)
		distro(checked_with) download(last_at) download_check(last_at) download_package(last_at)
		download_source(at) download_version(last_at) event(at) finding(since reached_at)
		forge_link(unlinked_at) group_mapping(created_at) hook(created_at updated_at) instance(created_at)
		invitation(created_at) issuer(created_at updated_at) issuer_sign_in(updated_at) last_sign_in(at)
		managed_object(updated_at) manifest(created_at pushed_again_at) membership(since) node(retired_at)
		object(stored_at verified_at used_at) package(created_at published_at linked_at tagged_at
		unlinked_at purged_at moved_at) package_actions(created_at) package_alias(created_at)
		package_blob(created_at deleted_at) package_codespace(created_at) package_grant(created_at)
		package_retention(changed_at) package_role(created_at) package_team(created_at) public_login(since)
		pull_batch(since until) pull_gap(since until) pull_record(first_at last_at) pull_state(since)
		remote(created_at) repository(created_at updated_at deleted_at) repository_alias(created_at)
		repository_grant(created_at) repository_team(created_at) restore_disabled(updated_at)
		scan_job(database_built_at) scan_rematch(built_at) scanner(database_built_at created_at)
		schema_state(applied_at) schema_version(applied_at) second_site(created_at)
		secret_process(started_at) signer(updated_at) signing_key(created_at) tag(updated_at created_at)
		tag_loss(lost_at tagged_at) team(created_at updated_at) team_member(since) token(created_at revoked_at)
		upload(created_at) upstream_image(first_at since until) usage_place(since)
		version_copy(copied_at source_at moved_at tagged_before pushed_here_at) vex_document(pushed_at)
		vulnerability(described_with)')
	) k (kind, list), regexp_matches(k.list, '(\w+)\(([^)]+)\)', 'g') m
$$;
