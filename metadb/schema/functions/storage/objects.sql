-- The life cycle of objects in the bucket:
--
--   object_open() or objects_enqueue() ──▶ parts ──▶ object_stored() ──▶ objects_end() ──delay──▶ objects_forget()
--
-- Objects are locked after uploads and blobs, in the order of their IDs, and before their parts.

-- The key of the object that is created from a gen; NULL if the gen has been purged. It includes the creation time,
-- because a database that was restored from a dump may repeat a gen.
CREATE OR REPLACE FUNCTION object_key(p_gen bigint) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT concat('blobs/', lpad(to_hex(i.gen & 255), 2, '0'), '/', to_hex(i.gen), '-',
		(extract(epoch FROM i.created_at) * 1000000)::bigint) FROM instance i WHERE i.gen = p_gen);
END $$;

-- Creates the object of an upload, unless it exists, and returns its key. Returns NULL if the upload has ended.
CREATE OR REPLACE FUNCTION object_open(p_gen bigint) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	new_key text;
BEGIN
	PERFORM FROM upload WHERE gen = p_gen FOR KEY SHARE;
	IF NOT FOUND THEN
		RETURN NULL;
	END IF;
	new_key := object_key(p_gen);
	INSERT INTO object (id, key) VALUES (p_gen, new_key) ON CONFLICT DO NOTHING;
	RETURN new_key;
END $$;

-- Replaces the object's multipart upload if it is still p_old, and forgets its parts. NULL means none. Returns the
-- current one, so a caller that receives another ID than p_new has lost a race. A dead or stored object gets none.
CREATE OR REPLACE FUNCTION object_multipart_swap(p_id bigint, p_old text, p_new text) RETURNS text
LANGUAGE plpgsql AS $$
BEGIN
	UPDATE object SET multipart = p_new WHERE id = p_id AND multipart IS NOT DISTINCT FROM p_old
	AND (p_new IS NULL OR (dead_at IS NULL AND stored_at IS NULL));
	IF FOUND THEN
		DELETE FROM object_part WHERE object = p_id;
	END IF;
	RETURN (SELECT multipart FROM object WHERE id = p_id);
END $$;

-- Returns false if the object is dead or no longer has this multipart upload.
CREATE OR REPLACE FUNCTION object_part_add(p_id bigint, p_multipart text, p_number integer, p_etag text)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM FROM object WHERE id = p_id AND multipart = p_multipart AND dead_at IS NULL FOR SHARE;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	INSERT INTO object_part VALUES (p_id, p_number, p_etag)
	ON CONFLICT (object, number) DO UPDATE SET etag = p_etag;
	RETURN true;
END $$;

-- Records that the object is complete in the bucket. Returns false if it has died meanwhile. The write may then have
-- followed the DELETE request, so the deletion is scheduled again.
CREATE OR REPLACE FUNCTION object_stored(p_id bigint, p_key text, p_size bigint) RETURNS boolean
LANGUAGE plpgsql AS $$
BEGIN
	UPDATE object SET size = p_size, stored_at = coalesce(stored_at, now()), used_at = coalesce(used_at, now()),
		multipart = NULL
	WHERE id = p_id AND dead_at IS NULL;
	IF NOT FOUND THEN
		INSERT INTO object (id, key, size, dead_at) VALUES (p_id, p_key, p_size, now())
		ON CONFLICT (id) DO UPDATE SET dead_at = now();
		RETURN false;
	END IF;
	DELETE FROM object_part WHERE object = p_id;
	RETURN true;
END $$;

-- Records the ETag that a write returned, unless it is empty. It follows object_stored() in the same statement.
CREATE OR REPLACE FUNCTION object_written(p_id bigint, p_etag text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF p_etag <> '' THEN
		UPDATE object SET etag = p_etag WHERE id = p_id;
	END IF;
END $$;

-- Marks objects as dead. The caller removes the blobs or uploads that own them in the same transaction.
CREATE OR REPLACE FUNCTION objects_end(p_ids bigint[]) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE object o SET dead_at = now(), due_at = NULL, tries = 0, error = NULL
	FROM (SELECT id FROM object WHERE id = ANY (p_ids) AND dead_at IS NULL ORDER BY id FOR NO KEY UPDATE) l
	WHERE o.id = l.id;
END $$;

-- Asks keepers to process live objects. A request that arrives during a run causes another run. It does not shorten the
-- delay after a failure. A client is waiting, so the request precedes the background work of the last minute.
CREATE OR REPLACE FUNCTION objects_make_due(p_ids bigint[]) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE object o SET due_at = now() - interval '1 minute'
	FROM (SELECT id FROM object WHERE id = ANY (p_ids) AND dead_at IS NULL
		AND (due_at IS NULL OR due_at = '-infinity') ORDER BY id FOR NO KEY UPDATE) l
	WHERE o.id = l.id;
END $$;

-- Makes live objects due at once, even if they wait for a retry.
CREATE OR REPLACE FUNCTION objects_retry(p_ids bigint[]) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE object o SET due_at = now()
	FROM (SELECT id FROM object WHERE id = ANY (p_ids) AND dead_at IS NULL ORDER BY id FOR NO KEY UPDATE) l
	WHERE o.id = l.id;
END $$;
