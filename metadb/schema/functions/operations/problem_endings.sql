-- Decides what it means that a problem has left the list. Its cause may be gone, but another problem may also hide it,
-- or the evidence for it may have expired. problems_track() keeps the problem open in the second case, and records the
-- third.

-- While the problem `mask` is listed, `code` cannot be observed, or has turned into `mask`. Problems that hide all
-- others are not here: they make the list `stale`. `implied`: the two are listed together, and only `mask` is sent.
CREATE OR REPLACE FUNCTION problem_masks() RETURNS TABLE (code text, mask text, same_object boolean, implied boolean)
LANGUAGE sql IMMUTABLE AS $$
	SELECT c, m, same_object, c IN ('disk_nearly_full', 'certificate_expiring') FROM (VALUES
		('{disk_nearly_full}', '{disk_full}', true),
		('{daemon_unreachable}', '{daemon_marked_out}', true),
		('{disk_full,disk_write_failed,disk_reserve_missing}', '{daemon_unreachable,daemon_marked_out}', true),
		('{certificate_expiring}', '{certificate_invalid}', false),
		('{secrets_key_missing}', '{gateway_silent}', false),
		('{standby_lagging}', '{standby_unusable}', false),
		('{clock_jumped}', '{deletion_paused}', false),
		('{bucket_error,bucket_marker_wrong}', '{bucket_unreachable}', false),
		('{bucket_error,bucket_unreachable}', '{bucket_marker_wrong}', false),
		('{bucket_error,bucket_shared}', '{bucket_taken}', false),
		('{bucket_backlog}', '{bucket_read_only}', false),
		('{bucket_objects_damaged,bucket_objects_archived}', '{layers_lost}', false),
		('{bucket_objects_damaged}', '{bucket_objects_archived}', false),
		('{forge_removals_held}', '{forge_sync_failing}', false),
		('{forge_removals_held,forge_sync_failing}', '{forge_list_missing}', false),
		('{scanner_database_stale}', '{scanner_silent}', true),
		('{scan_backlog}', '{scanner_missing}', false)
	) v (codes, masks, same_object), unnest(codes::text[]) c, unnest(masks::text[]) m
$$;

-- When the problem was last reported by a process that has not seen it end, or NULL. That process either has withdrawn
-- its details (see problems_report()), or has stopped reporting and has no successor. Any keeper succeeds any other,
-- and only the reporters of gateways end with a worker's number.
CREATE OR REPLACE FUNCTION problem_unobserved_since(o problem_object) RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT max(r.reported_at) FROM problem_report r
	WHERE o.account_id = 0 AND r.code = o.code AND r.reported_at > o.since - interval '1 minute'
	AND (r.details = '{}' OR r.reporter ~ '/\d+$' AND r.reported_at <= now() - interval '30 seconds'
		AND NOT EXISTS (SELECT FROM process_reports() p WHERE NOT p.keeper AND NOT p.stopping
			AND p.seen_at > now() - interval '15 seconds'
			AND p.started_at > r.reported_at - interval '5 minutes'))
$$;

-- Whether the affected object was deleted, revoked or disabled.
CREATE OR REPLACE FUNCTION problem_object_removed(o problem_object) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	number bigint := substring(o.object FROM '^\d{1,18}$');
BEGIN
	RETURN o.object !~ '^(#|$)' AND NOT CASE
		WHEN o.code ~ '^(daemon|disk)_' THEN EXISTS (SELECT FROM node n
			WHERE n.name = o.object AND n.retired_at IS NULL AND NOT (n.state = :NODE_OUT AND n.leaves))
		WHEN o.code ~ '^scanner_' THEN EXISTS (SELECT FROM scanner s WHERE s.name = o.object)
		WHEN o.code = 'site_silent' THEN EXISTS (SELECT FROM second_site s WHERE s.name = o.object)
		WHEN o.code = 'holds_not_renewed' THEN EXISTS (SELECT FROM hold_cluster c WHERE c.name = o.object)
		WHEN o.code IN ('groups_unknown', 'sign_in_renewal_failing', 'refresh_token_missing')
		THEN EXISTS (SELECT FROM issuer x WHERE x.url = o.object AND x.enabled)
		WHEN o.code = 'organization_alerts_failing' THEN EXISTS (SELECT FROM account a, hook_channels(a.id)
			WHERE a.login = o.object AND a.deleted_at IS NULL AND a.suspended_at IS NULL)
		WHEN number IS NULL THEN true
		WHEN o.code ~ '^directory_' THEN EXISTS (SELECT FROM issuer x WHERE x.id = number AND x.enabled)
		WHEN o.code = 'webhook_failing' THEN EXISTS (SELECT FROM hook h WHERE h.id = number AND h.active)
		WHEN o.code = 'remote_failing' THEN EXISTS (SELECT FROM remote r WHERE r.id = number AND r.active)
		WHEN o.code = 'token_expiring' THEN EXISTS (SELECT FROM token t JOIN account a ON a.id = t.account_id
			WHERE t.id = number AND t.revoked_at IS NULL AND a.deleted_at IS NULL)
		ELSE true END;
END $$;

-- Whether something shows that the problem has ended. The listed codes also leave the list as time passes.
CREATE OR REPLACE FUNCTION problem_end_observed(o problem_object) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN CASE o.code
		WHEN 'gateway_silent' THEN EXISTS (SELECT FROM process_reports() p WHERE NOT p.keeper
			GROUP BY p.label, p.host HAVING min(p.started_at) > o.since
				OR p.label = o.object AND max(p.since) > o.since)
		WHEN 'probe_failed' THEN EXISTS (SELECT FROM self_probe_results() p
			WHERE p.passed_at > o.since AND (p.is_public OR o.object IN (p.target, '')))
		WHEN 'public_address_unconfirmed' THEN EXISTS (SELECT FROM self_probe_results() p
			WHERE p.is_public AND (p.passed_at > o.since OR p.client_seen))
		WHEN 'backup_no_recipient' THEN NOT EXISTS (SELECT FROM backup_without_recipient b
			WHERE b.destination = coalesce(nullif(o.object, ''), 'bucket'))
		WHEN 'clock_set_back' THEN (SELECT c.accepted FROM clock c)
		WHEN 'sign_in_renewal_failing' THEN EXISTS (SELECT FROM issuer x
			JOIN account_identity i ON i.issuer_id = x.id
			WHERE x.url = o.object AND i.verified_at > o.absent_since - interval '5 minutes')
		WHEN 'token_expiring' THEN EXISTS (SELECT FROM token t WHERE t.id = o.object::bigint
			AND (coalesce(least(token_expiry(t), (SELECT l.deadline FROM token_member_limit(t, o.since
				- interval '168 hours') l)), 'infinity') > now() + interval '168 hours'
			OR t.note <> '' AND EXISTS (SELECT FROM token n WHERE n.account_id = t.account_id
				AND n.id > t.id AND n.note = t.note AND n.revoked_at IS NULL
				AND n.created_at > t.last_used_at)))
		ELSE problem_unobserved_since(o) IS NULL END;
END $$;

-- Forgets a problem of one object, and notes the reason for the final message about its code. Of several objects, the
-- one with the least certain end decides.
CREATE OR REPLACE FUNCTION problem_end(o problem_object) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	why text := CASE WHEN NOT o.confirmed THEN NULL WHEN problem_object_removed(o) THEN 'removed'
		WHEN NOT problem_end_observed(o) THEN 'unobserved' END;
BEGIN
	DELETE FROM problem_object l WHERE (l.account_id, l.code, l.object) = (o.account_id, o.code, o.object);
	UPDATE hook_problem t SET reason = why FROM hook h
	WHERE why IS NOT NULL AND coalesce(h.account_id, 0) = o.account_id AND h.events @> '{problem}'
	AND t.hook_id = h.id AND t.code = o.code AND t.objects IS NOT NULL AND t.reason NOT IN (why, 'unobserved');
END $$;
