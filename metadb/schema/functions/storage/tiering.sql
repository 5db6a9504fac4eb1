-- Moves blobs between the disks and the bucket. A hot blob has chunks; a cold one has only its object.
--
--   hot ──blob_evict(), or chunks are missing──▶ cold ──blob_warm(), or a push──▶ hot
--
-- Each transition gives the blob a new gen, so a delayed deletion of chunks cannot affect a later copy. A keeper
-- decides without locks, from the bucket's responses. The functions apply its decision only if the rows are unchanged.

-- Locks a blob and its object, if p_keeper still has the claim on the object and the blob still has this gen.
-- Otherwise returns NULL. Nothing changes on a server that is not adopted.
CREATE OR REPLACE FUNCTION tier_lock(p_object bigint, p_keeper bigint, p_gen bigint) RETURNS blob
LANGUAGE plpgsql AS $$
DECLARE
	b blob;
BEGIN
	SELECT * INTO b FROM blob WHERE gen = p_gen AND object + 0 = p_object AND adopted() FOR UPDATE;
	PERFORM FROM object WHERE id = b.object AND claimed_by = p_keeper AND dead_at IS NULL FOR NO KEY UPDATE;
	RETURN CASE WHEN FOUND THEN b END;
END $$;

-- The time of death for an instance whose bytes p_object also holds. If the disks are a cache, the object alone keeps
-- them during the deletion delay. That requires that it has been read back, and that every backup in which the blob has
-- p_gen can find it: it is named after that gen, or is older. p_gen is NULL for the instance of a duplicate, which no
-- blob ever had.
CREATE OR REPLACE FUNCTION instance_dead_at(p_gen bigint, p_object bigint) RETURNS timestamptz
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN CASE WHEN (SELECT o.stored_at IS NOT NULL AND (p_gen IS NULL OR (o.verified_at IS NOT NULL AND
			(o.id = p_gen OR o.stored_at <= (SELECT i.created_at FROM instance i WHERE i.gen = p_gen))))
		FROM object o WHERE o.id = p_object)
		AND (SELECT evicts FROM bucket_state) THEN to_timestamp(0) ELSE now() END;
END $$;

-- Gives a locked blob with a stored object an empty instance. The caller has called gens_begin().
CREATE OR REPLACE FUNCTION blob_cool(p_blob blob) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	empty_gen bigint;
BEGIN
	INSERT INTO instance DEFAULT VALUES RETURNING gen INTO empty_gen;
	UPDATE blob SET gen = empty_gen, cold = true, object = p_blob.object WHERE gen = p_blob.gen;
	UPDATE object SET cold = true WHERE id = p_blob.object;
	UPDATE instance SET dead_at = instance_dead_at(gen, p_blob.object) WHERE gen = p_blob.gen;
END $$;

-- Gives a locked blob that is cold or lost the chunks of p_gen. With p_keep_object false, its object dies and a keeper
-- creates a new one.
CREATE OR REPLACE FUNCTION blob_give_chunks(p_blob blob, p_gen bigint, p_keep_object boolean) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
	UPDATE blob SET gen = p_gen, cold = false, lost_at = NULL, object = CASE WHEN p_keep_object THEN object END
	WHERE gen = p_blob.gen;
	UPDATE instance SET dead_at = CASE WHEN p_blob.cold THEN to_timestamp(0) ELSE now() END WHERE gen = p_blob.gen;
	IF p_keep_object THEN
		UPDATE object SET cold = false, used_at = now() WHERE id = p_blob.object;
	ELSIF p_blob.object IS NOT NULL THEN
		PERFORM objects_end(ARRAY[p_blob.object]);
	END IF;
END $$;

-- The percentage to which the fullest active disk is filled. Daemons on one file system share its free space.
CREATE OR REPLACE FUNCTION disks_fullest() RETURNS integer LANGUAGE sql STABLE AS $$
	SELECT coalesce(max(100.0 * used_bytes / (used_bytes + free / sharers)), 0)::integer FROM (
		SELECT used_bytes, greatest(total_bytes - used_bytes, 0) AS free,
			CASE filesystem WHEN 0 THEN 1 ELSE count(*) OVER (PARTITION BY filesystem) END AS sharers
		FROM node WHERE retired_at IS NULL AND state = :NODE_ACTIVE) n
	WHERE used_bytes > 0
$$;

-- The used_at up to which objects must be evicted so that p_keep bytes remain, including the blobs that wait to be
-- copied; NULL if they fit. Unlike a number of bytes to evict, the result can be applied repeatedly and by all keepers.
CREATE OR REPLACE FUNCTION eviction_horizon(p_keep bigint) RETURNS timestamptz LANGUAGE plpgsql STABLE
SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	allowed bigint := p_keep - coalesce((SELECT (figures->>'waiting_bytes')::bigint FROM bucket_state), 0);
BEGIN
	RETURN (SELECT h.used_at FROM (
		SELECT o.used_at, sum(o.size) OVER (ORDER BY o.used_at DESC ROWS UNBOUNDED PRECEDING) AS bytes
		FROM object o WHERE o.stored_at IS NOT NULL AND NOT o.cold AND o.dead_at IS NULL
		AND o.digest IS NOT NULL) h
		WHERE h.bytes > allowed LIMIT 1);
END $$;

-- Makes hot objects due that were not used after p_horizon, until p_most stored objects are due. Returns their number.
CREATE OR REPLACE FUNCTION evictions_enqueue(p_horizon timestamptz, p_most integer) RETURNS bigint LANGUAGE plpgsql
SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	due bigint;
	ids bigint[];
BEGIN
	IF (SELECT used_at <= p_horizon FROM object WHERE stored_at IS NOT NULL AND NOT cold AND dead_at IS NULL
	    ORDER BY used_at LIMIT 1) IS NOT TRUE THEN
		RETURN 0;
	END IF;
	SELECT count(*) INTO due FROM (SELECT FROM object WHERE due_at <= now() AND dead_at IS NULL
		AND stored_at IS NOT NULL ORDER BY due_at LIMIT p_most) q;
	ids := ARRAY(SELECT o.id FROM object o WHERE o.stored_at IS NOT NULL AND NOT o.cold AND o.dead_at IS NULL
		AND o.used_at <= p_horizon AND o.due_at IS NULL AND o.digest IS NOT NULL
		AND NOT EXISTS (SELECT FROM blob b WHERE b.algorithm = o.algorithm AND b.digest = o.digest
			AND b.lost_at IS NOT NULL OFFSET 0)
		ORDER BY o.used_at LIMIT p_most - due FOR NO KEY UPDATE SKIP LOCKED);
	UPDATE object SET due_at = now() WHERE id = ANY (ids);
	RETURN cardinality(ids);
END $$;

-- Makes cold objects due, the most recently used first, until p_most are queued. Those that wait for a retry count, so
-- that a lasting failure is not repeated for every blob. Returns their number.
CREATE OR REPLACE FUNCTION warmings_enqueue(p_most integer) RETURNS bigint LANGUAGE plpgsql
SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	queued bigint;
	ids bigint[];
BEGIN
	SELECT count(*) INTO queued FROM (SELECT FROM object WHERE due_at IS NOT NULL AND dead_at IS NULL
		AND stored_at IS NOT NULL AND cold ORDER BY due_at LIMIT p_most) q;
	ids := ARRAY(SELECT id FROM object WHERE cold AND due_at IS NULL AND dead_at IS NULL
		ORDER BY used_at DESC LIMIT p_most - queued FOR NO KEY UPDATE SKIP LOCKED);
	UPDATE object SET due_at = now() WHERE id = ANY (ids);
	RETURN cardinality(ids);
END $$;

-- Records that an object had its blob's digest when it was read back. A lost cold blob is available again.
CREATE OR REPLACE FUNCTION object_verified(p_object bigint, p_keeper bigint, p_gen bigint) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
	b blob := tier_lock(p_object, p_keeper, p_gen);
BEGIN
	IF b.gen IS NULL THEN
		RETURN false;
	END IF;
	UPDATE object SET verified_at = now(), suspect = false, stored_at = coalesce(stored_at, now())
	WHERE id = p_object;
	IF b.cold THEN
		PERFORM blob_recovered(b);
	END IF;
	RETURN true;
END $$;

-- Evicts a blob whose object the keeper has just found in the bucket, or with p_hashed has read back. Returns false
-- unless the object has been verified and was not used after p_horizon.
CREATE OR REPLACE FUNCTION blob_evict(p_object bigint, p_keeper bigint, p_gen bigint, p_hashed boolean,
	p_horizon timestamptz)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	b blob;
BEGIN
	PERFORM gens_begin();
	b := tier_lock(p_object, p_keeper, p_gen);
	IF b.gen IS NOT NULL AND p_hashed THEN
		UPDATE object SET verified_at = now(), suspect = false WHERE id = p_object;
	END IF;
	IF (NOT b.cold AND b.lost_at IS NULL AND (SELECT mode FROM registry_mode) = :MODE_NORMAL
	    AND (SELECT evicts FROM bucket_state)
	    AND (SELECT stored_at IS NOT NULL AND verified_at IS NOT NULL AND used_at <= p_horizon
		FROM object WHERE id = p_object)) IS NOT TRUE THEN
		RETURN false;
	END IF;
	PERFORM blob_cool(b);
	RETURN true;
END $$;

-- Records that an object is missing or corrupt. A cold blob becomes lost. The object of a hot blob is written again
-- or replaced. Returns false if the rows have changed or the registry is read-only.
CREATE OR REPLACE FUNCTION object_damaged(p_object bigint, p_keeper bigint, p_gen bigint) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
	b blob := tier_lock(p_object, p_keeper, p_gen);
BEGIN
	IF b.gen IS NULL OR (SELECT mode FROM registry_mode) <> :MODE_NORMAL THEN
		RETURN false;
	END IF;
	UPDATE object SET stored_at = NULL, verified_at = NULL, etag = NULL, suspect = false,
		due_at = CASE WHEN b.cold THEN due_at ELSE now() END
	WHERE id = p_object;
	IF b.cold THEN
		PERFORM blobs_lose(ARRAY[p_gen]);
	END IF;
	PERFORM listing_request();
	RETURN true;
END $$;

-- Ends the damaged object of a hot blob, so that a keeper creates another one. It is for another registry's file, which
-- cannot be written again. The caller has read the blob from the disks.
CREATE OR REPLACE FUNCTION object_replace(p_object bigint, p_keeper bigint, p_gen bigint) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
	b blob := tier_lock(p_object, p_keeper, p_gen);
BEGIN
	IF NOT b.cold AND b.lost_at IS NULL THEN
		UPDATE blob SET object = NULL WHERE gen = p_gen;
		PERFORM objects_end(ARRAY[p_object]);
	END IF;
END $$;

-- Opens the upload that receives the chunks of a cold blob. Its package is 0, and its account is the keeper.
-- The probe opens such uploads too, with the account 0.
CREATE OR REPLACE FUNCTION warming_start(p_keeper bigint, p_algorithm smallint, OUT upload_id text, OUT gen bigint)
LANGUAGE plpgsql AS $$
BEGIN
	PERFORM deletion_check();
	PERFORM gens_begin();
	INSERT INTO instance AS i DEFAULT VALUES RETURNING i.gen INTO gen;
	INSERT INTO upload (package_id, account_id, gen, algorithm, expires_at)
	VALUES (0, p_keeper, warming_start.gen, p_algorithm, now() + interval '1 hour') RETURNING id INTO upload_id;
END $$;

-- Cancels the warming upload of p_gen or, if that is NULL, those of dead keepers. Their chunks are purged at once.
CREATE OR REPLACE FUNCTION warmings_cancel(p_gen bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	u upload;
BEGIN
	FOR u IN SELECT * FROM upload l WHERE l.package_id = 0 AND coalesce(l.gen = p_gen, l.account_id <> 0
		AND NOT EXISTS (SELECT FROM keeper k WHERE k.incarnation = l.account_id)) FOR UPDATE SKIP LOCKED
	LOOP
		PERFORM upload_cancel(u.id, 0, u.account_id);
		UPDATE instance SET dead_at = to_timestamp(0) WHERE gen = u.gen;
	END LOOP;
END $$;

-- Gives a cold blob the chunks of a warming upload, whose bytes had the blob's digest. Returns false if the upload or
-- the blob has changed; the caller then cancels the upload.
CREATE OR REPLACE FUNCTION blob_warm(p_object bigint, p_keeper bigint, p_gen bigint, p_upload_gen bigint)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	u upload;
	b blob;
	compared smallint[];
BEGIN
	SELECT * INTO u FROM upload WHERE gen = p_upload_gen AND package_id = 0 FOR UPDATE;
	b := tier_lock(p_object, p_keeper, p_gen);
	IF (b.cold AND u.size = b.size) IS NOT TRUE THEN
		RETURN false;
	END IF;
	DELETE FROM upload WHERE id = u.id;
	PERFORM object_verified(p_object, p_keeper, p_gen);
	PERFORM blob_give_chunks(b, u.gen, true);
	-- Pulls during the transfer have asked for what is now done.
	UPDATE object SET due_at = NULL WHERE id = p_object;
	-- As in upload_commit(): chunks that were written under an older map, and those without rows.
	compared := u.unrecorded || ARRAY(SELECT DISTINCT c.part FROM chunk c
		WHERE c.gen = u.gen AND c.epoch <> (SELECT max(epoch) FROM cluster_map));
	PERFORM owes_add(compared, array_fill(0, ARRAY[cardinality(compared)]));
	RETURN true;
END $$;

-- The key of the blob's object. A database that was restored from a dump may lack the row of an object that exists.
CREATE OR REPLACE FUNCTION blob_object_key(p_blob blob) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN coalesce((SELECT key FROM object WHERE id = p_blob.object), object_key(p_blob.gen));
END $$;

-- Was the object found missing or corrupt, and has it been neither written nor read back since?
CREATE OR REPLACE FUNCTION object_is_damaged(p_object bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM object WHERE id = p_object AND stored_at IS NULL AND used_at IS NOT NULL);
END $$;

-- Called for gens of which a chunk is on no disk. Cancels their uploads, which can never be completed, and returns
-- their blobs.
CREATE OR REPLACE FUNCTION chunks_missing(p_gens bigint[])
RETURNS TABLE (gen bigint, size bigint, key text, damaged boolean) LANGUAGE plpgsql AS $$
BEGIN
	PERFORM deletion_check();
	PERFORM upload_cancel(u.id, u.package_id, u.account_id) FROM upload u WHERE u.gen = ANY (p_gens);
	RETURN QUERY SELECT b.gen, b.size, blob_object_key(b), object_is_damaged(b.object) FROM blob b
	WHERE b.gen = ANY (p_gens) AND b.lost_at IS NULL;
END $$;

-- Locks the hot blobs that still have these gens and keys, and then their objects.
CREATE OR REPLACE FUNCTION missing_blobs_lock(p_gens bigint[], p_keys text[]) RETURNS blob[] LANGUAGE plpgsql AS $$
DECLARE
	blobs blob[] := ARRAY(SELECT b FROM blob b WHERE b.gen = ANY (p_gens) AND NOT b.cold
		AND blob_object_key(b) = p_keys[array_position(p_gens, b.gen)]
		AND adopted() AND (SELECT mode FROM registry_mode) = :MODE_NORMAL
		ORDER BY b.algorithm, b.digest FOR UPDATE OF b);
BEGIN
	PERFORM FROM object WHERE id = ANY (ARRAY(SELECT coalesce(b.object, b.gen) FROM unnest(blobs) b))
	ORDER BY id FOR NO KEY UPDATE;
	RETURN blobs;
END $$;

-- Makes blobs cold that miss chunks, because their objects exist with the right size. Returns their number. The
-- size proves nothing about a damaged or suspect object, so its blob keeps the remaining chunks.
CREATE OR REPLACE FUNCTION blobs_mark_cold(p_gens bigint[], p_keys text[]) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	b blob;
	n bigint := 0;
BEGIN
	PERFORM gens_begin();
	FOREACH b IN ARRAY missing_blobs_lock(p_gens, p_keys) LOOP
		CONTINUE WHEN object_is_damaged(b.object) OR (SELECT suspect FROM object WHERE id = b.object);
		-- A multipart upload that the row still names is aborted when the object is deleted.
		INSERT INTO object AS o (id, key, algorithm, digest, size, stored_at, used_at)
		VALUES (coalesce(b.object, b.gen), p_keys[array_position(p_gens, b.gen)], b.algorithm, b.digest, b.size,
			now(), b.created_at)
		ON CONFLICT (id) DO UPDATE SET algorithm = b.algorithm, digest = b.digest, size = b.size,
			stored_at = coalesce(o.stored_at, now()), used_at = coalesce(o.used_at, b.created_at)
		WHERE o.dead_at IS NULL
		RETURNING o.id INTO b.object;
		CONTINUE WHEN NOT FOUND;
		DELETE FROM object_part WHERE object = b.object;
		PERFORM blob_recovered(b);
		PERFORM blob_cool(b);
		n := n + 1;
	END LOOP;
	RETURN n;
END $$;

-- Marks blobs as lost that miss chunks and have no intact object in the bucket. They stay hot, so that they recover if
-- a disk returns. Returns their number.
CREATE OR REPLACE FUNCTION blobs_mark_absent(p_gens bigint[], p_keys text[]) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	blobs blob[] := missing_blobs_lock(p_gens, p_keys);
BEGIN
	UPDATE object SET stored_at = NULL, verified_at = NULL, suspect = false, due_at = now()
	WHERE id = ANY (ARRAY(SELECT b.object FROM unnest(blobs) b));
	RETURN blobs_lose(ARRAY(SELECT b.gen FROM unnest(blobs) b));
END $$;

-- Objects rarely vanish alone, so damage to one requests an early listing. Such listings are at least an hour apart.
CREATE OR REPLACE FUNCTION listing_request() RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE bucket_state SET list_at = greatest(now(), list_at + interval '1 hour') WHERE list_at <= listed_at;
END $$;

-- Returns true if p_keeper may list the bucket now, because it was last listed p_interval ago or a request is due.
CREATE OR REPLACE FUNCTION listing_claim(p_keeper bigint, p_interval interval) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	UPDATE bucket_state SET listed_by = p_keeper
	WHERE (listed_at NOT BETWEEN now() - p_interval AND now() OR list_at > listed_at AND list_at <= now())
	AND object_claimable(0, listed_by, p_keeper, '{}');
	RETURN FOUND;
END $$;

-- Compares a page of the listing, which follows the key p_after, with the rows. Listings may lag, so a stored object
-- that is omitted or has another size or ETag only becomes due. Returns their number.
CREATE OR REPLACE FUNCTION listing_check(p_after text, p_keys text[], p_sizes bigint[], p_etags text[], p_last boolean)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	-- 'blobs0' follows all keys that start with 'blobs/'.
	upto text := CASE WHEN p_last THEN 'blobs0' ELSE p_keys[cardinality(p_keys)] END;
	ids bigint[] := ARRAY(SELECT o.id FROM object o WHERE o.key > p_after AND o.key <= upto
		AND o.stored_at IS NOT NULL AND o.dead_at IS NULL AND o.digest IS NOT NULL
		AND (o.size IS DISTINCT FROM p_sizes[array_position(p_keys, o.key COLLATE "C")]
			OR nullif(o.etag, '') <> nullif(p_etags[array_position(p_keys, o.key COLLATE "C")], '')));
BEGIN
	UPDATE object SET due_at = now() WHERE id = ANY (ARRAY(SELECT id FROM object
		WHERE id = ANY (ids) AND due_at IS NULL AND dead_at IS NULL FOR NO KEY UPDATE SKIP LOCKED));
	UPDATE bucket_state SET listed_at = now(), listed_by = NULL WHERE p_last;
	RETURN cardinality(ids);
END $$;
