-- Scheduling of background work.

-- The delay before the next attempt: p_first, doubled for each of p_failures earlier failures, at most p_longest.
CREATE OR REPLACE FUNCTION retry_delay(p_first interval, p_failures integer, p_longest interval) RETURNS interval
LANGUAGE sql IMMUTABLE AS $$
	SELECT least(p_first * 2 ^ least(p_failures, 20), p_longest)
$$;

-- Whether a job of the keeper may have work. p_kind is an enum work_kind of cluster/pending_work.h.
--
-- An idle keeper calls this instead of the jobs' own functions, which are much more expensive. Each condition must be
-- true whenever one of those functions would do anything; it may also be true when they would not. NULL means false.
CREATE OR REPLACE FUNCTION work_pending(p_kind integer, p_restore_window interval, p_deletion_delay interval,
	p_retention_interval interval)
RETURNS boolean LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	CASE p_kind
	WHEN :WORK_REPAIRS THEN	-- partitions_claim()
		RETURN EXISTS (SELECT FROM partition_owes);
	WHEN :WORK_GARBAGE THEN	-- collecting.sql, accounts_collect(), versions_describe() and versions_count()
		p_deletion_delay := deletion_delay(p_deletion_delay);
		RETURN (SELECT true FROM upload WHERE expires_at <= now() ORDER BY expires_at LIMIT 1)
		OR (SELECT true FROM account WHERE closing ORDER BY id LIMIT 1)
		OR (SELECT true FROM repository WHERE releasing ORDER BY id LIMIT 1)
		OR (SELECT true FROM package WHERE collect_at <= now() - p_restore_window ORDER BY collect_at LIMIT 1)
		OR (SELECT true FROM manifest WHERE deleted_at <= now() - p_restore_window ORDER BY deleted_at LIMIT 1)
		OR (SELECT true FROM package_blob WHERE review_at <= now() ORDER BY review_at LIMIT 1)
		OR EXISTS (SELECT FROM blob_review)
		OR (SELECT true FROM instance WHERE dead_at <= now() - p_deletion_delay ORDER BY dead_at LIMIT 1)
		OR (SELECT true FROM manifest WHERE variety IS NULL ORDER BY id LIMIT 1)
		OR EXISTS (SELECT FROM version_size_due)
		OR (SELECT p.reclassify_upto > 0 OR (SELECT m.created_at FROM manifest m WHERE m.id > p.id
			ORDER BY m.id LIMIT 1) <= now() - interval '10 minutes' FROM version_count_place p)
		OR (SELECT true FROM version_count WHERE counted_at < now() - interval '1 hour'
			ORDER BY counted_at LIMIT 1);
	WHEN :WORK_RETENTION THEN	-- retention_next()
		RETURN EXISTS (SELECT FROM retention_place
			WHERE account_id IS NOT NULL OR began_at <= now() - p_retention_interval)
		OR EXISTS (SELECT FROM ended_hold) OR EXISTS (SELECT FROM retention_run WHERE after_name IS NOT NULL);
	WHEN :WORK_QUOTAS THEN	-- quota_step()
		RETURN EXISTS (SELECT FROM quota_change WHERE bytes IS NOT NULL);
	WHEN :WORK_WEBHOOK_EVENTS THEN	-- hooks_read()
		RETURN EXISTS (SELECT FROM hook_unread) OR EXISTS (SELECT FROM hook_backlog)
		OR NOT EXISTS (SELECT FROM hook_place p
			WHERE p.done = p.upto AND p.upto >= coalesce((SELECT max(a.id) FROM audit a), 0));
	WHEN :WORK_WEBHOOK_DELIVERIES THEN	-- hook_claim_message()
		RETURN EXISTS (SELECT FROM hook_told) OR EXISTS (SELECT FROM hook WHERE look_at = '-infinity')
		OR EXISTS (SELECT FROM hook WHERE look_at > '-infinity' AND look_at <= now());
	WHEN :WORK_RESTARTS THEN	-- node_resume()
		RETURN EXISTS (SELECT FROM node WHERE retired_at IS NULL AND incarnation <> compared_incarnation);
	WHEN :WORK_PROGRESS THEN	-- rebuild_record()
		RETURN EXISTS (SELECT FROM rebuild_progress) OR EXISTS (SELECT FROM partition_move)
		OR (SELECT moves_paused_until > now() FROM cluster)	-- only the planner knows what is waiting
		OR EXISTS (SELECT FROM partition_owes WHERE node > 0 AND urgent
			AND since < now() - interval '15 seconds');
	WHEN :WORK_OPERATIONS THEN	-- await_operation_claim()
		RETURN EXISTS (SELECT FROM operation WHERE started_at IS NULL AND expires_at > now());
	WHEN :WORK_CACHES THEN	-- cache_eviction_claim()
		RETURN EXISTS (SELECT FROM remote WHERE mode = :REMOTE_CACHE);
	WHEN :WORK_GITHUB THEN	-- await_github_organizations()
		RETURN EXISTS (SELECT FROM github_organization);
	WHEN :WORK_GROUPS THEN	-- group_backlog_apply() and dormant_grants_expire()
		RETURN EXISTS (SELECT FROM group_backlog)
		OR (SELECT true FROM dormant_grant WHERE expires_at <= now() ORDER BY expires_at LIMIT 1);
	WHEN :WORK_RENEWALS THEN	-- renewals_claim()
		RETURN renewals_pending();
	WHEN :WORK_DIRECTORIES THEN	-- directory_sync_claim()
		RETURN EXISTS (SELECT FROM directories_due());
	WHEN :WORK_VERDICTS THEN	-- trust_next_turn()
		RETURN trust_pending();
	WHEN :WORK_SCANS THEN	-- scans_maintain(), vulnerability_events_write() and security_claim()
		RETURN scans_pending() OR security_pending()
		OR (SELECT true FROM vulnerability_event WHERE due_at <= now() ORDER BY due_at LIMIT 1);
	END CASE;
END $$;
