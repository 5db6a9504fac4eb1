-- Functions of `packhouse-metadb bucket`.

-- Returns the keys, among those listed below blobs/, that have no row and are of no known gen. After a restore, a blob
-- finds its object by object_key() alone. A key in another format may belong to a registry with a longer prefix.
CREATE OR REPLACE FUNCTION object_keys_unknown(p_keys text[]) RETURNS SETOF text LANGUAGE plpgsql AS $$
BEGIN
	PERFORM deletion_check();
	RETURN QUERY WITH rowless AS MATERIALIZED (	-- one index probe per key, before the costlier tests
		SELECT u.* FROM unnest(p_keys) WITH ORDINALITY u(key, place)
		WHERE (SELECT o.id FROM object o WHERE o.key = u.key COLLATE "C") IS NULL
	)
	SELECT l.key FROM rowless l
	WHERE l.key ~ '^blobs/[0-9a-f]{2}/[0-9a-f]{1,16}-[0-9]+$' AND l.key IS DISTINCT FROM object_key(
		('x' || lpad(substring(l.key FROM '^blobs/../([0-9a-f]{1,16})-'), 16, '0'))::bit(64)::bigint)
	ORDER BY l.place;
END $$;

-- Makes a keeper read an object back that was found missing or changed. Until then, its blob is not evicted.
CREATE OR REPLACE FUNCTION object_suspect(p_key text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE object o SET verified_at = NULL, suspect = o.stored_at IS NOT NULL,
		due_at = CASE WHEN o.suspect THEN coalesce(o.due_at, now()) ELSE now() END
	WHERE o.key = p_key COLLATE "C" AND o.dead_at IS NULL
	AND (SELECT b.object FROM blob b WHERE b.algorithm = o.algorithm AND b.digest = o.digest) = o.id;
END $$;

-- Is the blob part of an image that is not deleted, or of a push whose manifest may still arrive?
CREATE OR REPLACE FUNCTION blob_is_needed(p_algorithm smallint, p_digest bytea) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM package_blob l JOIN package p ON p.id = l.package_id
		WHERE l.algorithm = p_algorithm AND l.digest = p_digest AND p.deleted_at IS NULL AND coalesce(
			(SELECT bool_or(m.deleted_at IS NULL) FROM manifest_blob r
			JOIN manifest m ON m.id = r.manifest_id
			WHERE r.package_id = l.package_id AND r.algorithm = l.algorithm AND r.digest = l.digest),
			l.deleted_at IS NULL AND l.protect_until > now()));
END $$;

-- The images that use a blob and are not deleted, newest first. Each has one name: by a tag, by a tag of its index, or
-- else by its digest.
CREATE OR REPLACE FUNCTION blob_images(p_algorithm smallint, p_digest bytea) RETURNS SETOF text
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT lower(a.login) || '/' || p.name || coalesce(
		':' || (SELECT min(t.name) FROM tag t WHERE t.manifest_id = m.id),
		':' || (SELECT min(t.name) FROM manifest_child c JOIN tag t ON t.manifest_id = c.manifest_id
			WHERE c.package_id = m.package_id AND c.algorithm = m.algorithm AND c.digest = m.digest),
		'@' || digest_text(m.algorithm, m.digest))
	FROM package_blob l JOIN manifest_blob r USING (package_id, algorithm, digest)
	JOIN manifest m ON m.id = r.manifest_id JOIN package p ON p.id = l.package_id
	JOIN account a ON a.id = p.namespace_id
	WHERE l.algorithm = p_algorithm AND l.digest = p_digest AND m.deleted_at IS NULL AND p.deleted_at IS NULL
	ORDER BY m.id DESC;
END $$;

-- Deletes the rows of up to p_most objects, except those of cold or locked blobs. Returns their number, or -1 if there
-- are no objects.
CREATE OR REPLACE FUNCTION objects_detach(p_most integer) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	ids bigint[] := ARRAY(SELECT id FROM object ORDER BY id LIMIT p_most);
BEGIN
	PERFORM deletion_check();
	IF ids = '{}' THEN
		RETURN -1;
	END IF;
	UPDATE blob b SET object = NULL
	FROM (SELECT l.algorithm, l.digest FROM object o JOIN blob l USING (algorithm, digest)
		WHERE o.id = ANY (ids) AND l.object = o.id AND (NOT l.cold OR l.lost_at IS NOT NULL)
		FOR NO KEY UPDATE OF l SKIP LOCKED) l
	WHERE b.algorithm = l.algorithm AND b.digest = l.digest;
	ids := ARRAY(SELECT o.id FROM object o WHERE o.id = ANY (ids) AND NOT EXISTS (SELECT FROM blob b
		WHERE b.algorithm = o.algorithm AND b.digest = o.digest AND b.object = o.id) ORDER BY o.id FOR UPDATE);
	DELETE FROM object_part WHERE object = ANY (ids);
	DELETE FROM object WHERE id = ANY (ids);
	RETURN cardinality(ids);
END $$;
