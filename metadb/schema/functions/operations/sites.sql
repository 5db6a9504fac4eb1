-- Second sites, and the pause of cleanup while pull counts may be incomplete.
--
-- A gateway that serves pulls from a standby cannot record that it does, and may die before it can. Every worker that
-- has a standby therefore reports in advance, every five seconds, up to which time it has stored its counts. The pause
-- follows from the absence of a report, so it is in force at the moment the primary returns.

CREATE OR REPLACE FUNCTION site_silent(p_site second_site) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT p_site.reported_at < now() - interval '1 minute'
$$;

CREATE OR REPLACE FUNCTION pull_reporter_silent(p_reporter pull_reporter) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT p_reporter.reported_at < greatest(now() - interval '15 seconds', pg_postmaster_start_time())
$$;

-- How long the pause lasts after a possible loss. Images that are in use are pulled and counted again in this time.
CREATE OR REPLACE FUNCTION cleanup_pause_length() RETURNS interval LANGUAGE sql IMMUTABLE AS $$
	SELECT interval '24 hours'
$$;

-- The sites and workers that cause the pause, and when it ends for each: 'infinity' for a silent site.
CREATE OR REPLACE FUNCTION cleanup_pauses() RETURNS TABLE (until timestamptz, cause text) LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT * FROM (
		SELECT 'infinity'::timestamptz, s.name FROM second_site s WHERE site_silent(s)
		UNION ALL
		SELECT coalesce(r.missed_at, now()) + cleanup_pause_length(), r.name
		FROM pull_reporter r WHERE pull_reporter_silent(r)
		UNION ALL
		SELECT r.lost_at + cleanup_pause_length(), r.name FROM pull_reporter r
	) p (ends, text) WHERE p.ends > now();
END $$;

-- NULL unless retention by last pull and cache eviction are paused.
CREATE OR REPLACE FUNCTION cleanup_paused_until() RETURNS timestamptz LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT max(p.until) FROM cleanup_pauses() p);
END $$;

-- Records that a worker has stored all its counts up to p_until_ms (0: now), or has dropped some (p_lost). Returns the
-- server's time, or 0 if the database is read-only. The worker derives its next p_until_ms from that, so a statement
-- that was delayed in a frozen server does not pass for a current report.
--
-- At the first site, a gap of more than a minute counts as a loss, because other gateways may have started, served
-- pulls and died in that time. Row 0 detects such a gap if no registered gateway was running.
CREATE OR REPLACE FUNCTION pulls_report(p_id bigint, p_name text, p_site text, p_lag_ms bigint, p_until_ms bigint,
	p_lost boolean, p_exiting boolean) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	stored timestamptz := least(to_timestamp(nullif(p_until_ms, 0) / 1000.0), now());
BEGIN
	IF current_setting('transaction_read_only')::boolean THEN	-- an error would cost the caller its connection
		RETURN 0;
	ELSIF NOT p_lost THEN
		PERFORM set_config('synchronous_commit', 'off', true);
	END IF;
	INSERT INTO pull_batch (since, until, gap) SELECT r.reported_at, stored, 'outage' FROM pull_reporter r
	WHERE r.id = CASE p_site WHEN '' THEN 0 ELSE p_id END AND stored > r.reported_at + interval '15 seconds';
	INSERT INTO pull_reporter AS r (id, name, site, reported_at, lost_at)
	SELECT 0, 'the gateways', NULL, stored, NULL WHERE p_site = ''
	UNION ALL
	SELECT p_id, p_name, nullif(p_site, ''), stored, CASE WHEN p_lost THEN now() END
	ON CONFLICT (id) DO UPDATE SET reported_at = greatest(r.reported_at, stored), missed_at = NULL,
		lag_ms = nullif(p_lag_ms, -1),
		lost_at = CASE WHEN r.site IS NULL AND stored > r.reported_at + interval '1 minute' THEN now()
			ELSE coalesce(excluded.lost_at, r.lost_at) END;
	UPDATE pull_reporter SET reported_at = NULL WHERE id = p_id AND p_exiting;
	INSERT INTO second_site AS s (name, reported_at, lag_ms)
	SELECT p_site, stored, nullif(p_lag_ms, -1) WHERE p_site <> ''
	ON CONFLICT (name) DO UPDATE SET reported_at = greatest(s.reported_at, stored), lag_ms = excluded.lag_ms;
	RETURN floor(extract(epoch FROM clock_timestamp()) * 1000);
END $$;

-- For keepers: starts the pause of each worker that has become silent, and deletes the rows that no longer cause one.
-- For the workers of a silent site, the time starts when the site reports again or is removed.
CREATE OR REPLACE FUNCTION pull_reporters_check(p_has_standby boolean) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE pull_reporter SET missed_at = now() WHERE id IN (SELECT r.id FROM pull_reporter r
		WHERE pull_reporter_silent(r)
		AND (r.missed_at IS NULL OR (SELECT site_silent(s) FROM second_site s WHERE s.name = r.site))
		FOR UPDATE SKIP LOCKED);
	DELETE FROM pull_reporter WHERE id IN (SELECT r.id FROM pull_reporter r
		WHERE (r.reported_at IS NULL OR r.missed_at <= now() - cleanup_pause_length()
			OR r.id = 0 AND r.missed_at IS NOT NULL AND NOT p_has_standby)
		AND (r.lost_at > now() - cleanup_pause_length()) IS NOT TRUE
		FOR UPDATE SKIP LOCKED);
END $$;

-- Returns false if there is no such site. Workers that did not exit cleanly still cause their pause.
CREATE OR REPLACE FUNCTION site_delete(p_who actor, p_name text) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM second_site WHERE name = p_name;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	PERFORM record(p_who, 'site.delete', NULL, NULL, jsonb_build_object('site', p_name));
	RETURN true;
END $$;
