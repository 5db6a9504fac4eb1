-- The previous image of a cached tag, which is served while the tag's new image cannot be fetched. remote_ref records
-- it when the tag moves. An image is complete if the cache has its manifest and all its blobs.

-- The version itself, or the children of an index that have a platform. `id` is NULL for a child that is not stored.
CREATE OR REPLACE FUNCTION cache_images(p_version bigint)
RETURNS TABLE (platform text, id bigint, algorithm smallint, digest bytea, complete boolean)
LANGUAGE plpgsql STABLE ROWS 4 AS $$
BEGIN
	RETURN QUERY SELECT regexp_replace(s.platform, '/arm64/v8$', '/arm64'), c.id, s.alg, s.dig,
		c.kind IS NOT DISTINCT FROM :MANIFEST_IMAGE
		AND NOT EXISTS (SELECT FROM manifest_missing_blob b WHERE b.manifest_id = c.id OFFSET 0)
	FROM manifest m
	CROSS JOIN LATERAL (SELECT coalesce(m.platform, ''), m.algorithm, m.digest WHERE m.kind = :MANIFEST_IMAGE
		UNION SELECT version_platform(d -> 'platform'),
			CASE WHEN d ->> 'digest' LIKE 'sha256:%' THEN 1 ELSE 2 END::smallint,
			decode(split_part(d ->> 'digest', ':', 2), 'hex')
		FROM jsonb_path_query(CASE WHEN m.kind = :MANIFEST_INDEX THEN manifest_json(m.bytes) END,
			'$.manifests[*]') AS d
	) AS s(platform, alg, dig)
	LEFT JOIN LATERAL (SELECT l.id, l.kind, l.deleted_at FROM manifest l WHERE l.package_id = m.package_id
		AND l.algorithm = s.alg AND l.digest = s.dig LIMIT 1) c ON c.deleted_at IS NULL
	WHERE m.id = p_version AND m.deleted_at IS NULL AND s.platform IS NOT NULL;
END $$;

-- Whether the tag has pointed to this version, and some client could pull the version without upstream.
CREATE OR REPLACE FUNCTION cache_can_fall_back(p_version bigint, p_tag text) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM tag_loss l WHERE l.manifest_id = p_version AND l.name = p_tag)
	AND EXISTS (SELECT FROM cache_images(p_version) i WHERE i.complete) AND NOT version_blocked(p_version);
END $$;

-- For up to 8 platforms that are complete in the tag's previous version but not in p_version: the missing manifest, or
-- one missing blob. A blob whose download has just failed comes first, with the reason. There are no rows if the
-- previous version lacks a platform that is complete in p_version, because serving it would break other clients.
-- partial: p_version has a complete image.
CREATE OR REPLACE FUNCTION cache_tag_gaps(p_remote bigint, p_name text, p_tag text, p_version bigint)
RETURNS TABLE (previous_algorithm smallint, previous_digest bytea, partial boolean, is_blob boolean,
	algorithm smallint, digest bytea, failure text)
LANGUAGE plpgsql STABLE ROWS 2 AS $$
DECLARE
	former manifest := (SELECT m FROM manifest m WHERE m.id = (SELECT f.previous_id FROM remote_ref f
		WHERE f.remote_id = p_remote AND f.name = p_name AND f.reference = p_tag AND f.manifest_id = p_version
		AND f.previous_id IS NOT NULL LIMIT 1));
	had text[];
	has text[];
BEGIN
	IF former.id IS NULL OR tag_rule(former.package_id, p_tag) IS NOT NULL
	   OR NOT cache_tag_may_return(p_tag, p_version, former.id) OR version_blocked(p_version) THEN
		RETURN;
	END IF;
	had := ARRAY(SELECT i.platform FROM cache_images(former.id) i WHERE i.complete);
	has := ARRAY(SELECT i.platform FROM cache_images(p_version) i WHERE i.complete);
	RETURN QUERY SELECT DISTINCT ON (i.platform) former.algorithm, former.digest, has <> '{}', i.id IS NOT NULL,
		coalesce(b.algorithm, i.algorithm), coalesce(b.digest, i.digest), f.message
	FROM cache_images(p_version) i
	LEFT JOIN LATERAL (SELECT * FROM manifest_missing_blob l WHERE l.manifest_id = i.id OFFSET 0) b ON true
	LEFT JOIN (SELECT * FROM fill l WHERE l.claimed_until > now() - interval '30 seconds'
		AND l.package_id = former.package_id
		AND l.status IN (:FILL_NOT_FOUND, :FILL_UPSTREAM_FAILED, :FILL_BAD_CONTENT)) f
		ON f.algorithm = b.algorithm AND f.digest = b.digest
	WHERE had <> '{}' AND had @> has AND i.platform <> ALL (has) AND (i.platform = ANY (had) OR i.id = p_version)
	AND (i.id IS NULL OR b.digest IS NOT NULL)
	ORDER BY i.platform, f.message, i.id, b.size DESC LIMIT 8;
END $$;
