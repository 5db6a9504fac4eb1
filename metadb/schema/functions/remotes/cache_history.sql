-- Remembers what a cached tag has pointed to upstream, in order to know which images upstream has withdrawn.
--
-- Upstream withdraws an image by deleting it or its tag, or by moving the tag back to a digest that the package knew
-- before. The cache learns of this through its lookups, and asks upstream once more before an operator acts on a tag.
-- The history outlives the tag and its manifests.

-- Records that upstream's tag points to p_digest ('': the tag is deleted). If that is a move back, returns the digests
-- to which the tag has moved since the package first knew p_digest.
CREATE OR REPLACE FUNCTION cache_history_record(p_package bigint, p_tag text, p_digest text) RETURNS text[]
LANGUAGE plpgsql AS $$
DECLARE
	most CONSTANT integer := 200;
	seen upstream_image := (SELECT h FROM upstream_image h
		WHERE h.package_id = p_package AND h.tag = p_tag AND h.digest = p_digest);
	stored text;
	known_at timestamptz;
	withdrawn text[];
BEGIN
	IF seen.since IS NOT NULL AND seen.until IS NULL THEN
		RETURN NULL;
	END IF;
	UPDATE upstream_image h SET until = now(), deleted = h.deleted OR p_digest = ''
	WHERE h.package_id = p_package AND h.tag = p_tag AND h.until IS NULL;
	stored := (SELECT digest_text(m.algorithm, m.digest) FROM tag t JOIN manifest m ON m.id = t.manifest_id
		WHERE t.package_id = p_package AND t.name = p_tag);
	-- Tags that are only relayed get no history, because no quota would limit it.
	IF p_digest = '' OR stored IS NULL AND NOT FOUND THEN
		RETURN NULL;
	END IF;
	known_at := least(
		(SELECT min(h.first_at) FROM upstream_image h WHERE h.digest = p_digest AND h.package_id = p_package),
		(SELECT m.created_at FROM manifest m WHERE m.package_id = p_package
			AND m.algorithm = digest_algorithm(p_digest) AND m.digest = digest_bytes(p_digest)));
	-- A tag moves forward if it takes a step that another tag has taken before, as `stable` does behind `edge`.
	WITH left_behind AS (
		UPDATE upstream_image h SET abandoned = h.abandoned OR h.first_at > known_at
		WHERE h.package_id = p_package AND h.tag = p_tag AND h.digest <> p_digest AND h.since > known_at
		AND (seen.since IS NOT NULL OR NOT EXISTS (SELECT FROM upstream_image n JOIN upstream_image o
			ON o.package_id = p_package AND o.tag = n.tag AND o.digest = h.digest
			WHERE n.digest = p_digest AND n.package_id = p_package AND o.first_at < n.first_at
			AND NOT (o.abandoned OR o.deleted)))
		RETURNING h.digest)
	SELECT array_agg(l.digest) INTO withdrawn FROM left_behind l;
	INSERT INTO upstream_image (package_id, tag, digest) VALUES (p_package, p_tag, p_digest)
	ON CONFLICT (package_id, tag, digest) DO UPDATE SET since = now(), until = NULL, deleted = false;
	DELETE FROM upstream_image h WHERE h.package_id = p_package AND h.tag = p_tag AND h.digest IN (
		SELECT l.digest FROM upstream_image l WHERE l.package_id = p_package AND l.tag = p_tag
		AND l.digest IS DISTINCT FROM stored ORDER BY l.since DESC OFFSET most);
	RETURN withdrawn;
END $$;

-- Whether a tag may return from one version to another: that one is not blocked, upstream has not withdrawn it, and it
-- had the tag before p_from first did. Every route back depends on this, including upstream's own rollback.
CREATE OR REPLACE FUNCTION cache_tag_may_return(p_tag text, p_from bigint, p_to bigint) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM manifest m JOIN upstream_image h ON h.package_id = m.package_id AND h.tag = p_tag
			AND h.digest = digest_text(m.algorithm, m.digest)
		WHERE m.id = p_to AND p_to <> p_from AND NOT (h.abandoned OR h.deleted)
		AND h.first_at < coalesce((SELECT f.first_at FROM manifest l JOIN upstream_image f
			ON f.package_id = l.package_id AND f.tag = p_tag
			AND f.digest = digest_text(l.algorithm, l.digest) WHERE l.id = p_from), 'infinity'))
		AND NOT version_blocked(p_to);
END $$;

-- The last stored version that the tag has left and to which it may return, or NULL.
CREATE OR REPLACE FUNCTION cache_tag_previous(p_package bigint, p_tag text) RETURNS bigint
LANGUAGE plpgsql STABLE AS $$
DECLARE
	stored bigint := (SELECT t.manifest_id FROM tag t WHERE t.package_id = p_package AND t.name = p_tag);
BEGIN
	RETURN (SELECT l.id FROM tag_former_versions(p_package, p_tag, 200) l
		WHERE EXISTS (SELECT FROM upstream_image h WHERE h.package_id = p_package AND h.tag = p_tag)
		AND cache_tag_may_return(p_tag, stored, l.id) LIMIT 1);
END $$;

-- Where to ask upstream about a cached tag, the image to which it would return, and the newest one that waits for it
-- ('': none).
CREATE OR REPLACE FUNCTION cache_tag_upstream(p_package bigint, p_tag text)
RETURNS TABLE (remote_id bigint, name text, visibility smallint, previous text, waiting text)
LANGUAGE plpgsql STABLE ROWS 1 AS $$
BEGIN
	RETURN QUERY SELECT a.cache_id, p.name COLLATE "default", p.visibility,
		coalesce((SELECT digest_text(m.algorithm, m.digest) FROM manifest m
			WHERE m.id = (SELECT cache_tag_previous(p_package, p_tag))), ''),
		coalesce((SELECT w.digest COLLATE "default" FROM waiting_image w
			WHERE w.package_id = p_package AND w.tag = p_tag ORDER BY w.id DESC LIMIT 1), '')
	FROM package p JOIN account a ON a.id = p.namespace_id JOIN tag t ON t.package_id = p.id AND t.name = p_tag
	WHERE p.id = p_package AND a.cache_id IS NOT NULL;
END $$;
