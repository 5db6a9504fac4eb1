-- Uploads with bucket.mode=primary, which become a blob only together with a stored object:
--
--   upload_seal() ──▶ the gateway completes the object ──▶ upload_commit_stored()

-- Is the blob complete in the bucket? An empty blob needs no object. With p_hot, a cold blob does not count.
CREATE OR REPLACE FUNCTION blob_in_bucket(p_algorithm smallint, p_digest bytea, p_hot boolean) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
DECLARE
	b blob;
BEGIN
	SELECT * INTO b FROM blob WHERE algorithm = p_algorithm AND digest = p_digest;
	IF NOT FOUND OR b.lost_at IS NOT NULL OR (p_hot AND b.cold) THEN
		RETURN false;
	END IF;
	RETURN b.size = 0 OR EXISTS (SELECT FROM object WHERE id = b.object AND stored_at IS NOT NULL);
END $$;

-- Records the last chunks and makes the upload's bytes final, so that all gateways write the same bytes to its object.
-- An upload may be sealed again without chunks. That keeps its version, so concurrent closing requests all succeed.
-- status: 0 the object must be written, 1 the blob is already in the bucket, 2 a concurrent request changed or ended
-- the upload. For status 0, p_open creates the object and returns its key.
CREATE OR REPLACE FUNCTION upload_seal(p_id uuid, p_version bigint, p_state bytea, p_life interval,
	p_parts smallint[], p_digests bytea[], p_lens integer[], p_epochs bigint[], p_missing_parts smallint[],
	p_missing_nodes integer[], p_algorithm smallint, p_digest bytea, p_open boolean,
	OUT status smallint, OUT key text)
LANGUAGE plpgsql AS $$
DECLARE
	upload_gen bigint;
BEGIN
	status := 2;
	IF cardinality(p_digests) > 0 THEN
		IF NOT upload_record(p_id, p_version, p_state, p_life, p_parts, p_digests, p_lens, p_epochs,
				     p_missing_parts, p_missing_nodes) THEN
			RETURN;
		END IF;
		p_version := p_version + 1;
	END IF;
	UPDATE upload SET sealed = true, expires_at = greatest(expires_at, now() + p_life)
	WHERE id = p_id AND version = p_version RETURNING gen INTO upload_gen;
	IF NOT FOUND THEN
		RETURN;
	END IF;
	-- The object of a cold blob is its only copy and may be damaged, so the push replaces it.
	status := CASE WHEN blob_in_bucket(p_algorithm, p_digest, true) THEN 1 ELSE 0 END;
	IF status = 0 AND p_open THEN
		key := object_open(upload_gen);
	END IF;
END $$;

-- Follows the commit of the upload p_gen in the same transaction. p_key is the object that the caller has completed, or
-- NULL. The blob takes that object, unless it kept both its own chunks and a stored object. Raises PH409 if the blob
-- would have no stored object, because it has lost one since upload_seal().
CREATE OR REPLACE FUNCTION upload_object_attach(p_gen bigint, p_key text, p_algorithm smallint, p_digest bytea)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	b blob;
	has_stored boolean := false;
BEGIN
	SELECT * INTO b FROM blob WHERE algorithm = p_algorithm AND digest = p_digest FOR NO KEY UPDATE;
	IF b.object IS NOT NULL THEN
		has_stored := blob_in_bucket(p_algorithm, p_digest, false);
	END IF;
	IF has_stored AND (p_key IS NULL OR b.gen <> p_gen) THEN
		PERFORM objects_end(ARRAY[p_gen]);
		RETURN;
	END IF;
	IF b.object IS NOT NULL THEN
		PERFORM objects_end(ARRAY[b.object]);
	END IF;
	IF p_key IS NULL OR NOT object_stored(p_gen, p_key, b.size) THEN
		RAISE EXCEPTION 'gen %: the blob has no stored object', p_gen USING ERRCODE = 'PH409';
	END IF;
	UPDATE object SET algorithm = p_algorithm, digest = p_digest WHERE id = p_gen;
	UPDATE blob SET object = p_gen WHERE algorithm = p_algorithm AND digest = p_digest;
END $$;

-- upload_commit() for a sealed upload. Status 1 (already done) requires that the blob is in the bucket.
CREATE OR REPLACE FUNCTION upload_commit_stored(p_id uuid, p_version bigint, p_package bigint, p_gen bigint, p_key text,
	p_algorithm smallint, p_digest bytea, p_protection interval, OUT status smallint, OUT gen bigint,
	OUT existed boolean)
LANGUAGE plpgsql AS $$
DECLARE
	result record;
BEGIN
	result := upload_commit(p_id, p_version, p_package, '{}', '{}', '{}', '{}', '{}', '{}', p_algorithm, p_digest,
		p_protection);
	status := result.status;
	gen := result.gen;
	existed := result.existed;
	IF status = 0 THEN
		PERFORM upload_object_attach(p_gen, p_key, p_algorithm, p_digest);
		RETURN;
	END IF;
	-- If the object has died, the caller's write may have followed its deletion. This schedules another one.
	IF p_key IS NOT NULL AND NOT EXISTS (SELECT FROM object WHERE id = p_gen AND dead_at IS NULL) THEN
		PERFORM object_stored(p_gen, p_key, 0);
	END IF;
	IF status = 1 AND NOT blob_in_bucket(p_algorithm, p_digest, false) THEN
		status := 3;
	END IF;
END $$;

-- fill_commit() for a sealed upload.
CREATE OR REPLACE FUNCTION fill_commit_stored(p_fill bigint, p_claim integer, p_version bigint, p_complete boolean,
	p_protection interval, p_gen bigint, p_key text)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM fill_commit(p_fill, p_claim, p_version, NULL, p_complete, p_protection);
	PERFORM upload_object_attach(p_gen, p_key, f.algorithm, f.digest) FROM fill f WHERE f.id = p_fill;
END $$;

-- The objects of the given blobs, and of all blobs below the given manifests. With p_package, the blobs of other
-- packages are omitted. The limit bounds the requests that one push causes, and drops the safest objects first.
CREATE OR REPLACE FUNCTION pushed_objects(p_package bigint, p_algorithms smallint[], p_digests bytea[],
	p_manifest_algorithms smallint[], p_manifest_digests bytea[], p_cold_only boolean)
RETURNS TABLE (algorithm smallint, digest bytea, size bigint, cold boolean, lost boolean, stored boolean,
	suspect boolean, key text, etag text)
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan SET jit = off AS $$
BEGIN
	RETURN QUERY WITH RECURSIVE below (algorithm, digest) AS (
		SELECT * FROM unnest(p_manifest_algorithms, p_manifest_digests)
		UNION
		SELECT c.* FROM below q CROSS JOIN LATERAL (SELECT l.algorithm, l.digest FROM manifest_child l
			WHERE l.manifest_id = (SELECT m.id FROM manifest m WHERE m.package_id = p_package
				AND m.algorithm = q.algorithm AND m.digest = q.digest) OFFSET 0) c
	), wanted AS (
		SELECT * FROM unnest(p_algorithms, p_digests) q (algorithm, digest)
		WHERE p_package IS NULL OR (SELECT l.deleted_at IS NULL FROM package_blob l
			WHERE l.package_id = p_package AND l.algorithm = q.algorithm AND l.digest = q.digest)
		UNION
		SELECT r.* FROM below q CROSS JOIN LATERAL (SELECT l.algorithm, l.digest FROM manifest_blob l
			WHERE l.manifest_id = (SELECT m.id FROM manifest m WHERE m.package_id = p_package
				AND m.algorithm = q.algorithm AND m.digest = q.digest) OFFSET 0) r
	)
	SELECT b.algorithm, b.digest, b.size, b.cold, b.lost_at IS NOT NULL,
		b.lost_at IS NULL AND o.stored_at IS NOT NULL, o.suspect, o.key, o.etag
	FROM wanted q
	CROSS JOIN LATERAL (SELECT * FROM blob l WHERE l.algorithm = q.algorithm AND l.digest = q.digest LIMIT 1) b
	LEFT JOIN LATERAL (SELECT * FROM object l WHERE l.id = b.object LIMIT 1) o ON true
	WHERE b.size > 0 AND (b.cold OR NOT p_cold_only)
	ORDER BY o.stored_at NULLS FIRST LIMIT 10000;
END $$;

-- Gives a hot blob an object that is not stored, so that the caller can write it. A keeper does that if the caller
-- fails. Another registry's file is replaced. Returns no row if the blob is cold, lost or deleted.
CREATE OR REPLACE FUNCTION object_reopen(p_algorithm smallint, p_digest bytea)
RETURNS TABLE (object_id bigint, key text, gen bigint) LANGUAGE plpgsql AS $$
DECLARE
	b blob;
	was_stored boolean;
BEGIN
	PERFORM deletion_check();
	SELECT * INTO b FROM blob l WHERE l.algorithm = p_algorithm AND l.digest = p_digest AND NOT l.cold
	AND l.lost_at IS NULL FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN;
	END IF;
	was_stored := (SELECT o.stored_at IS NOT NULL FROM object o WHERE o.id = b.object);
	IF (SELECT starts_with(o.key, '/') FROM object o WHERE o.id = b.object) THEN
		PERFORM objects_end(ARRAY[b.object]);
		b.object := NULL;
	END IF;
	INSERT INTO object AS o (id, key, algorithm, digest, size, due_at)
	VALUES (coalesce(b.object, b.gen), blob_object_key(b), p_algorithm, p_digest, b.size,
		now() + interval '1 minute')
	ON CONFLICT (id) DO UPDATE SET algorithm = p_algorithm, digest = p_digest, size = b.size, stored_at = NULL,
		verified_at = NULL, etag = NULL, suspect = false, due_at = coalesce(o.due_at, excluded.due_at)
	WHERE o.dead_at IS NULL
	RETURNING o.id, o.key, b.gen INTO object_id, key, gen;
	IF FOUND THEN
		RETURN NEXT;
	END IF;
	UPDATE blob l SET object = object_id WHERE l.gen = b.gen AND l.object IS DISTINCT FROM object_id;
	IF was_stored THEN
		PERFORM listing_request();
	END IF;
END $$;
