-- Functions of `packhouse-metadb bucket`.

-- Returns the keys, among those listed below blobs/, that have no row and are of no known gen. After a restore, a blob
-- finds its object by object_key() alone. A key with more segments may belong to a registry with a longer prefix.
CREATE OR REPLACE FUNCTION object_keys_unknown(p_keys text[]) RETURNS SETOF text LANGUAGE plpgsql AS $$
BEGIN
	PERFORM deletion_check();
	RETURN QUERY WITH rowless AS MATERIALIZED (	-- one index probe per key, before the costlier tests
		SELECT u.* FROM unnest(p_keys) WITH ORDINALITY u(key, place)
		WHERE (SELECT o.id FROM object o WHERE o.key = u.key COLLATE "C") IS NULL
	)
	SELECT l.key FROM rowless l
	WHERE l.key ~ '^blobs/([^/]+/)?[^/]+$' AND l.key IS DISTINCT FROM object_key(
		('x' || lpad(substring(l.key FROM '^blobs/../([0-9a-f]{1,16})-'), 16, '0'))::bit(64)::bigint)
	ORDER BY l.place;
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
