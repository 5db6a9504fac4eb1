-- The progress of a rebuild or rebalance, which keeper/repair/eta.c measures.

-- Adds what one keeper has copied since its last call. A node that is absent from p_missing keeps its last figure.
-- p_chunk_bytes estimates the size of a chunk until some have been copied. p_resumed: the keeper has just started,
-- or its last call failed.
CREATE OR REPLACE FUNCTION rebuild_record(p_missing jsonb, p_chunk_bytes bigint, p_chunks bigint, p_bytes bigint,
	p_resumed boolean DEFAULT false)
RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
	r rebuild_progress;
	chunks numeric;
	seconds float8;
	decay float8;
	paused boolean := rebuild_status('2 minutes') @> '{"state": "paused"}';
BEGIN
	INSERT INTO rebuild_progress DEFAULT VALUES ON CONFLICT (one) DO UPDATE SET one = true RETURNING * INTO r;
	-- A replacement disk takes over the work of other nodes, so the figures are incomplete until it responds.
	IF EXISTS (SELECT FROM node WHERE registered_at > greatest(r.started_at, now() - interval '30 seconds')
		AND NOT (r.missing || p_missing) ? id::text) THEN
		p_missing := '{}';
	END IF;
	SELECT coalesce(sum(value::bigint), 0) INTO chunks FROM jsonb_each_text(r.missing || p_missing)
	WHERE key = '0' OR key::integer IN (SELECT id FROM node WHERE retired_at IS NULL);
	-- Downtime and pauses do not count toward the rate.
	seconds := CASE WHEN p_resumed OR paused THEN 0 ELSE greatest(extract(epoch FROM now() - r.measured_at), 0) END;
	-- The rate starts over after a stall, and omits the first report, whose period is unknown.
	decay := CASE WHEN r.missing = '{}' OR r.copied_at < now() - interval '2 minutes' THEN 0
		ELSE exp(-seconds / 600) END;
	UPDATE rebuild_progress SET missing = missing || p_missing, measured_at = now(),
		copied_at = CASE WHEN p_chunks > 0 OR paused THEN now() ELSE copied_at END,
		copied_bytes = copied_bytes + p_bytes, copied_chunks = copied_chunks + p_chunks,
		remaining_bytes = ceil(chunks * coalesce((copied_bytes + p_bytes) / nullif(copied_chunks + p_chunks, 0),
			p_chunk_bytes)),
		recent_bytes = (recent_bytes + CASE WHEN p_resumed OR paused THEN 0 ELSE p_bytes END) * decay,
		recent_seconds = (recent_seconds + seconds) * decay;
	DELETE FROM rebuild_progress WHERE chunks = 0;
	RETURN rebuild_status('2 minutes');
END $$;

-- The API's RebuildProgress, or NULL.
CREATE OR REPLACE FUNCTION rebuild_status(p_heartbeat interval) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT jsonb_build_object('state', state, 'started_at', rfc3339(started_at),
		'copied_bytes', copied_bytes, 'remaining_bytes', remaining_bytes, 'percent', percent,
		'remaining_seconds', seconds,
		'summary', format('Rebuild or rebalance: %s%% done, about %s left to copy; %s', percent,
			regexp_replace(replace(pg_size_pretty(remaining_bytes), 'k', 'K'), 'B', 'iB'), CASE
			WHEN state = 'unknown' THEN 'not measured since ' || rfc3339(measured_at)
			WHEN state = 'stalled' THEN 'stalled since ' || rfc3339(copied_at)
			WHEN state = 'paused' THEN 'rebalancing is paused'
			WHEN seconds IS NULL THEN 'no time estimate yet'
			ELSE format('about %s%s min remaining', nullif((seconds + 59) / 3600, 0) || ' h ',
				(seconds + 59) / 60 % 60) END))
	FROM rebuild_progress, LATERAL (SELECT div(100.0 * copied_bytes, greatest(copied_bytes + remaining_bytes, 1)),
		CASE WHEN measured_at < now() - interval '2 minutes' OR NOT keeper_running(p_heartbeat) THEN 'unknown'
		WHEN (SELECT moves_paused_until > now() FROM cluster)
			AND (missing -> '0' <> '0' OR EXISTS (SELECT FROM partition_move WHERE filled_at IS NULL))
		THEN 'paused'
		WHEN copied_at < now() - interval '2 minutes' THEN 'stalled' ELSE 'running' END) s(percent, state),
	LATERAL (SELECT CASE WHEN state = 'running' AND recent_seconds > 9 AND recent_bytes > 0
		THEN ceil(least(remaining_bytes / recent_bytes * recent_seconds, 1e9))::bigint END) e(seconds));
END $$;
