-- The keepers' queues of objects: those to copy, warm, repair or evict (due_at), and those to delete (dead_at).

-- Creates due objects for blobs that have none, oldest first, until p_most copies are due. Pushes therefore write no
-- queue. An object that a gateway began for the upload keeps its parts. Returns the number of blobs.
CREATE OR REPLACE FUNCTION objects_enqueue(p_most integer) RETURNS bigint LANGUAGE plpgsql
SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	n bigint;
BEGIN
	IF NOT adopted() THEN
		RETURN 0;
	END IF;
	SELECT least(count(*), p_most) INTO n FROM (SELECT stored_at FROM object
		WHERE due_at <= now() AND dead_at IS NULL ORDER BY due_at LIMIT 4 * p_most) q WHERE q.stored_at IS NULL;
	WITH waiting AS (
		SELECT b.algorithm, b.digest, b.gen, b.size FROM blob b
		WHERE b.object IS NULL AND b.size > 0 AND b.lost_at IS NULL
		ORDER BY b.gen LIMIT p_most - n FOR NO KEY UPDATE SKIP LOCKED
	), created AS (
		INSERT INTO object AS o (id, key, algorithm, digest, size, due_at)
		SELECT w.gen, object_key(w.gen), w.algorithm, w.digest, w.size, now() FROM waiting w
		ON CONFLICT (id) DO UPDATE SET algorithm = excluded.algorithm, digest = excluded.digest,
			size = excluded.size, due_at = now()
		WHERE o.dead_at IS NULL
		RETURNING o.id
	)
	UPDATE blob b SET object = b.gen WHERE b.gen = ANY (ARRAY(SELECT id FROM created));
	GET DIAGNOSTICS n = ROW_COUNT;
	RETURN n;
END $$;

-- May p_keeper claim the object? p_running lists the objects that it is processing; it may take its other claims again,
-- which remain if it could not release them.
CREATE OR REPLACE FUNCTION object_claimable(p_id bigint, p_claimed_by bigint, p_keeper bigint, p_running bigint[])
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN p_id <> ALL (p_running) AND (p_claimed_by IS NULL OR p_claimed_by = p_keeper
		OR NOT EXISTS (SELECT FROM keeper WHERE incarnation = p_claimed_by));
END $$;

-- Claims due objects. Without p_copy, it skips those that wait to be copied from the disks.
CREATE OR REPLACE FUNCTION objects_claim(p_keeper bigint, p_running bigint[], p_copy boolean, p_most integer)
RETURNS SETOF object LANGUAGE plpgsql SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY UPDATE object o SET claimed_by = p_keeper, due_at = '-infinity'
	WHERE o.id = ANY (ARRAY(SELECT d.id FROM object d
		WHERE d.due_at <= now() AND d.dead_at IS NULL AND d.digest IS NOT NULL
		AND (p_copy OR d.stored_at IS NOT NULL OR d.cold OR (SELECT b.lost_at IS NOT NULL FROM blob b
			WHERE b.algorithm = d.algorithm AND b.digest = d.digest))
		AND object_claimable(d.id, d.claimed_by, p_keeper, p_running) AND adopted()
		ORDER BY d.due_at LIMIT p_most FOR NO KEY UPDATE SKIP LOCKED))
	RETURNING o.*;
END $$;

-- Releases a claim. After a failure (p_error), the object is due after 1 second, doubled up to 5 minutes. Otherwise it
-- is due after p_again, or only on request if that is NULL.
CREATE OR REPLACE FUNCTION object_release(p_id bigint, p_keeper bigint, p_error text, p_again interval)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	-- The result does not matter if the object has died during the work.
	UPDATE object SET claimed_by = NULL
	WHERE id = p_id AND claimed_by = p_keeper AND dead_at IS NOT NULL AND due_at IS NULL;
	UPDATE object SET claimed_by = NULL, error = p_error,
		tries = CASE WHEN p_error IS NULL THEN 0 ELSE tries + 1 END,
		due_at = CASE WHEN p_error IS NOT NULL
			THEN now() + retry_delay('1 second', tries, '5 minutes')
			ELSE least(nullif(due_at, '-infinity'), now() + p_again) END
	WHERE id = p_id AND claimed_by = p_keeper;
END $$;

-- Claims objects that have been dead for p_delay.
CREATE OR REPLACE FUNCTION objects_claim_dead(p_keeper bigint, p_running bigint[], p_delay interval, p_most integer)
RETURNS SETOF object LANGUAGE plpgsql SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	IF NOT adopted() OR (SELECT mode FROM registry_mode) <> :MODE_NORMAL
	   OR (bucket_writer_state()).rival <> :RIVAL_NONE THEN
		RETURN;
	END IF;
	p_delay := deletion_delay(p_delay);
	RETURN QUERY UPDATE object o SET claimed_by = p_keeper, due_at = '-infinity'
	WHERE o.id = ANY (ARRAY(SELECT d.id FROM object d
		WHERE d.dead_at <= deletion_time() - p_delay AND NOT d.adopted
		AND (d.due_at IS NULL OR d.due_at <= now())
		AND object_claimable(d.id, d.claimed_by, p_keeper, p_running)
		ORDER BY d.dead_at LIMIT p_most FOR NO KEY UPDATE SKIP LOCKED))
	RETURNING o.*;
END $$;

-- Removes the rows of objects that were deleted from the bucket. p_deaths has the dead_at of each when it was claimed,
-- in microseconds. A row whose value has changed since stays: see object_stored(). Returns the number removed.
CREATE OR REPLACE FUNCTION objects_forget(p_ids bigint[], p_deaths bigint[]) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	ids bigint[] := ARRAY(SELECT o.id FROM object o WHERE o.id = ANY (p_ids)
		AND (extract(epoch FROM o.dead_at) * 1000000)::bigint = p_deaths[array_position(p_ids, o.id)]
		ORDER BY o.id FOR UPDATE);
BEGIN
	DELETE FROM object_part WHERE object = ANY (ids);
	DELETE FROM object WHERE id = ANY (ids);
	RETURN cardinality(ids);
END $$;
