-- The identity of the bucket, and its figures.

-- Returns the identity that a marker must have. The marker's ID distinguishes a bucket that the cluster used earlier,
-- in which every object would appear to be lost. It changes only while there are no objects: to that of a marker of
-- this cluster found at p_url, or with p_create to a new one. Callers that race for one URL receive the same ID.
CREATE OR REPLACE FUNCTION bucket_identity(p_url text, p_cluster uuid, p_marker_id uuid, p_create boolean,
	OUT cluster text, OUT marker_id text, OUT url text, OUT has_objects boolean)
LANGUAGE plpgsql AS $$
BEGIN
	cluster := (SELECT c.uuid FROM cluster c);
	has_objects := EXISTS (SELECT FROM object);
	IF NOT has_objects AND p_cluster::text = cluster THEN
		UPDATE bucket_state s SET marker_id = p_marker_id, marker_url = p_url WHERE s.marker_id <> p_marker_id;
	ELSIF NOT has_objects AND p_create THEN
		PERFORM deletion_check();
		UPDATE bucket_state s SET marker_id = gen_random_uuid(), marker_url = p_url, marked_at = '-infinity'
		WHERE s.marker_url <> p_url;
	END IF;
	SELECT s.marker_id, s.marker_url INTO marker_id, url FROM bucket_state s;
END $$;

-- Counts about p_rows objects and waiting blobs, so that the statement's duration is bounded. If more remain, the
-- result has the field `after`, and must be passed as p_counted to continue. Lost blobs are neither stored nor waiting.
-- `object_error` is the reason for a failure of work that has not succeeded since.
CREATE OR REPLACE FUNCTION bucket_count(p_counted jsonb, p_rows integer) RETURNS jsonb LANGUAGE plpgsql STABLE
SET plan_cache_mode = force_custom_plan AS $$
DECLARE
	after bigint := coalesce((p_counted ->> 'after')::bigint, 0);
	stop bigint := least((SELECT id FROM object WHERE id > after ORDER BY id OFFSET p_rows - 1 LIMIT 1),
		(SELECT gen FROM blob WHERE gen > after AND object IS NULL AND size > 0
			ORDER BY gen OFFSET p_rows - 1 LIMIT 1));
	upto bigint := coalesce(stop, 9223372036854775807);
	waiting record;
	counted record;
	totals jsonb;
BEGIN
	SELECT count(*) AS waiting_blobs, coalesce(sum(w.size), 0) AS waiting_bytes,
		greatest(floor(extract(epoch FROM now() - min(w.created_at))), 0) AS oldest_waiting_seconds
	INTO waiting FROM (
		SELECT b.size, b.created_at FROM blob b
		WHERE b.gen > after AND b.gen <= upto AND b.object IS NULL AND b.size > 0 AND b.lost_at IS NULL
		UNION ALL
		SELECT b.size, b.created_at FROM object o CROSS JOIN LATERAL (SELECT l.* FROM blob l
			WHERE l.algorithm = o.algorithm AND l.digest = o.digest LIMIT 1) b
		WHERE o.id > after AND o.id <= upto AND o.stored_at IS NULL AND o.dead_at IS NULL AND b.lost_at IS NULL
	) w;
	SELECT count(*) FILTER (WHERE stored) AS stored_blobs,
		coalesce(sum(size) FILTER (WHERE stored), 0) AS stored_bytes,
		coalesce(sum(size) FILTER (WHERE stored AND NOT cold), 0) + waiting.waiting_bytes AS hot_bytes,
		count(*) FILTER (WHERE stored AND cold) AS cold_blobs,
		coalesce(sum(size) FILTER (WHERE stored AND cold), 0) AS cold_bytes,
		count(*) FILTER (WHERE stored AND adopted) AS adopted_blobs,
		count(dead_at) FILTER (WHERE NOT adopted) AS dead_objects, max(error) AS object_error
	INTO counted FROM (SELECT o.*, o.stored_at IS NOT NULL AND o.dead_at IS NULL AND o.digest IS NOT NULL AS stored
		FROM object o WHERE o.id > after AND o.id <= upto) o;
	SELECT jsonb_object_agg(key, CASE key WHEN 'object_error' THEN to_jsonb(coalesce(value, p_counted ->> key))
		WHEN 'oldest_waiting_seconds' THEN to_jsonb(greatest(value::numeric, (p_counted ->> key)::numeric))
		ELSE to_jsonb(value::numeric + coalesce((p_counted ->> key)::numeric, 0)) END)
	INTO totals FROM jsonb_each_text(to_jsonb(waiting) || to_jsonb(counted));
	RETURN jsonb_strip_nulls(totals || jsonb_build_object('after', stop));
END $$;

-- Stores and returns the figures for the status. p_keeper has the fields that are not counted; its `error` takes
-- precedence. All keepers together spend at most 1% of the time on counting, and otherwise reuse the last counts. Only
-- the very first count is not paced, and is published before it is complete.
CREATE OR REPLACE FUNCTION bucket_figures_update(p_keeper jsonb, p_evicts boolean) RETURNS jsonb
LANGUAGE plpgsql AS $$
DECLARE
	s bucket_state;
BEGIN
	SELECT * INTO s FROM bucket_state;
	IF s.figures IS NULL OR s.figures ? 'after' OR s.recount_at NOT BETWEEN now() AND now() + interval '1 hour' THEN
		s.counting := bucket_count(s.counting, 200000);
		IF s.figures IS NULL OR s.figures ? 'after' OR NOT s.counting ? 'after' THEN
			s.figures := s.counting;
		END IF;
		s.counting := CASE WHEN s.counting ? 'after' THEN s.counting END;
		s.recount_at := now() + (clock_timestamp() - now()) * 100;
	END IF;
	s.figures := s.figures || p_keeper
		|| jsonb_build_object('error', coalesce(p_keeper ->> 'error', s.figures ->> 'object_error'));
	UPDATE bucket_state SET figures = s.figures, counting = s.counting, recount_at = s.recount_at,
		evicts = p_evicts, counted_at = now();
	RETURN s.figures;
END $$;

-- For a keeper that has no bucket. Returns true if there are objects nevertheless, and otherwise clears the figures.
CREATE OR REPLACE FUNCTION bucket_unset() RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	IF EXISTS (SELECT FROM object) THEN
		RETURN true;
	END IF;
	UPDATE bucket_state SET figures = NULL, counting = NULL, evicts = false WHERE figures IS NOT NULL;
	RETURN false;
END $$;
