-- `packhouse reclaim` frees purged data without the two delays of collecting.sql. Each step is a transaction:
--
--   reclaim_preview()   describes the data, and returns a confirmation that limits the other steps
--   reclaim_select()    checks the confirmation, and lists the instances
--   reclaim_collect()   ends the protection of links that removed versions left behind, and collects them in batches
--   reclaim_finish()    ends the deletion delay of the dead instances, which the keeper then deletes
--
-- The instances are dead and committed before the last step looks for backups. A backup that it does not see therefore
-- does not refer to them. Objects in the bucket keep their delay.

-- Whether a link is only the remnant of a version that was removed by p_cutoff. A client that has asked for the blob
-- again may still be pushing: for an hour, and then for as long as the package has an upload.
CREATE OR REPLACE FUNCTION link_reclaimable(l package_blob, p_cutoff timestamptz) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (l.released_at <= p_cutoff) IS TRUE AND NOT link_referenced(l) AND (l.reused_at IS NULL
		OR l.reused_at < now() - interval '70 minutes'
		AND NOT EXISTS (SELECT FROM upload u WHERE u.package_id = l.package_id));
END $$;

-- The data that nothing has used since p_cutoff: up to p_most dead instances, and as many blobs that are only
-- protected. dead_at is when the deletion delay began or will begin.
CREATE OR REPLACE FUNCTION reclaimable(p_cutoff timestamptz, p_most integer)
RETURNS TABLE (gen bigint, size bigint, dead_at timestamptz) LANGUAGE sql STABLE AS $$
	SELECT w.gen, (SELECT coalesce(sum(c.len), 0) FROM chunk c WHERE c.gen = w.gen), max(w.dead_at) FROM (
		(SELECT i.gen, i.dead_at FROM instance i WHERE i.dead_at > to_timestamp(0) AND i.dead_at <= p_cutoff
		ORDER BY i.dead_at LIMIT p_most)
		UNION ALL
		(SELECT (SELECT b.gen FROM blob b WHERE (b.algorithm, b.digest) = (l.algorithm, l.digest)),
			l.protect_until
		FROM (SELECT * FROM package_blob WHERE released_at <= p_cutoff ORDER BY released_at LIMIT 5 * p_most) l
		WHERE NOT EXISTS (SELECT FROM package_blob o WHERE (o.algorithm, o.digest) = (l.algorithm, l.digest)
			AND NOT link_reclaimable(o, p_cutoff) OFFSET 0) LIMIT p_most)) w
	GROUP BY w.gen
$$;

-- The end of the details of disk_full and disk_nearly_full.
CREATE OR REPLACE FUNCTION reclaimable_text() RETURNS text LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN sum(size) > 0 THEN format('; %s%s of deleted layers will be freed by %s',
			CASE WHEN count(*) >= 1000 THEN 'at least ' END, size_text(sum(size)),
			rfc3339(greatest(max(dead_at) + deletion_delay('0'), (SELECT paused_until FROM clock))))
		ELSE '; no deleted layers can be freed yet' END
	FROM reclaimable(now(), 1000)
$$;

-- The time up to which all standbys that serve pulls have replayed changes, and the one that is furthest behind.
CREATE OR REPLACE FUNCTION reclaim_horizon(OUT cutoff timestamptz, OUT standby text) LANGUAGE sql STABLE AS $$
	SELECT coalesce(reported_at - lag_ms * interval '1 millisecond', to_timestamp(0)), name FROM (
		SELECT reported_at, lag_ms, name FROM second_site
		UNION ALL SELECT reported_at, lag_ms, 'database.standby_url' FROM pull_reporter WHERE id = 0
		UNION ALL SELECT now(), 0, NULL) s
	ORDER BY 1 LIMIT 1
$$;

-- Changes with every recorded backup.
CREATE OR REPLACE FUNCTION backup_stamp() RETURNS bigint LANGUAGE sql STABLE AS $$
	SELECT coalesce(sum(extract(epoch FROM made_at)) * 1000, 0)::bigint FROM last_backup
$$;

-- Returns 'backup' while a backup runs, 'outdated' if one has finished since p_stamp, and otherwise NULL.
CREATE OR REPLACE FUNCTION reclaim_refusal(p_stamp bigint) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
	PERFORM deletion_check();
	IF backup_running() THEN
		RETURN 'backup';
	END IF;
	RETURN CASE WHEN backup_stamp() <> p_stamp THEN 'outdated' END;
END $$;

-- `result` has the OpenAPI schema Reclaim.
CREATE OR REPLACE FUNCTION reclaim_preview(p_most integer, OUT refusal text, OUT result json) LANGUAGE plpgsql AS $$
DECLARE
	h record := reclaim_horizon();
BEGIN
	refusal := reclaim_refusal(NULL);
	SELECT json_build_object('layers', count(*), 'bytes', coalesce(sum(r.size), 0), 'more', count(*) >= p_most,
		'backups_from', rfc3339(min(i.created_at)),
		'backups_until', rfc3339(max(coalesce(i.dead_at, now())) + interval '1 second'),
		'last_backup_at', rfc3339((backup_latest()).made_at),
		'lagging_standby', CASE WHEN EXISTS (SELECT FROM instance WHERE dead_at > h.cutoff)
			OR EXISTS (SELECT FROM package_blob WHERE released_at > h.cutoff) THEN h.standby END,
		'collecting', EXISTS (SELECT FROM package WHERE collect_at = to_timestamp(0))
			OR EXISTS (SELECT FROM manifest WHERE deleted_at = to_timestamp(0))
			OR EXISTS (SELECT FROM package_blob WHERE review_at = to_timestamp(0))
			OR EXISTS (SELECT FROM blob_review)
			-- The keeper has removed a version since this transaction began, and so after the cutoff.
			OR EXISTS (SELECT FROM package_blob WHERE released_at > now()
				AND released_at <= clock_timestamp()),
		'confirmation', concat_ws('-', (extract(epoch FROM h.cutoff) * 1e6)::bigint, backup_stamp(),
			coalesce(sum(r.size), 0)))
	INTO result FROM reclaimable(h.cutoff, p_most) r
	CROSS JOIN LATERAL (SELECT * FROM instance WHERE gen = r.gen LIMIT 1) i;
END $$;

-- The later steps get `cutoff` and `gens` back as text.
CREATE OR REPLACE FUNCTION reclaim_select(p_confirmation text, p_most integer, OUT refusal text, OUT stamp bigint,
	OUT cutoff text, OUT gens text, OUT layers bigint) LANGUAGE plpgsql AS $$
DECLARE
	shown bigint[] := regexp_match(p_confirmation, '^([0-9]{1,17})-([0-9]{1,18})-([0-9]{1,18})$');
	bytes bigint;
BEGIN
	stamp := shown[2];
	cutoff := to_json(least(to_timestamp(shown[1] / 1e6), (reclaim_horizon()).cutoff)) #>> '{}';
	SELECT coalesce(array_agg(gen), '{}'), count(*), sum(size) INTO gens, layers, bytes
	FROM reclaimable(cutoff::timestamptz, p_most);
	refusal := coalesce(reclaim_refusal(stamp), CASE WHEN shown IS NULL OR bytes > shown[3] THEN 'outdated' END);
END $$;

CREATE OR REPLACE FUNCTION reclaim_collect(p_cutoff timestamptz, p_gens bigint[]) RETURNS void LANGUAGE plpgsql
SET plan_cache_mode = force_custom_plan AS $$
DECLARE
	links tid[] := ARRAY(SELECT l.ctid FROM blob b CROSS JOIN LATERAL (SELECT ctid FROM package_blob
		WHERE (algorithm, digest) = (b.algorithm, b.digest) FOR UPDATE SKIP LOCKED) l
		WHERE b.gen = ANY (p_gens));
BEGIN
	UPDATE package_blob l SET protect_until = now(), review_at = to_timestamp(0)
	WHERE l.ctid = ANY (links) AND link_reclaimable(l, p_cutoff);
	PERFORM links_collect(cardinality(links));
	PERFORM blobs_collect(2 * cardinality(links));
END $$;

CREATE OR REPLACE FUNCTION reclaim_finish(p_who actor, p_stamp bigint, p_gens bigint[], OUT refusal text,
	OUT result json) LANGUAGE plpgsql SET plan_cache_mode = force_custom_plan AS $$
DECLARE
	dead bigint[] := ARRAY(SELECT gen FROM instance WHERE gen = ANY (p_gens) AND dead_at > to_timestamp(0)
		ORDER BY gen FOR UPDATE SKIP LOCKED);
BEGIN
	refusal := reclaim_refusal(p_stamp);
	IF refusal IS NULL THEN
		UPDATE instance SET dead_at = to_timestamp(0) WHERE gen = ANY (dead);
		SELECT json_build_object('layers', cardinality(dead), 'bytes', coalesce(sum(len), 0)) INTO result
		FROM chunk WHERE gen = ANY (dead);
		PERFORM record(p_who, 'registry.reclaim', NULL, NULL, result::jsonb);
	END IF;
END $$;
