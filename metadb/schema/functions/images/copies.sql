-- Copies a version to another package. gateway/api/copy stores the blobs and manifests as a push would; this file
-- finds them, and completes each manifest_push().

-- The tags sha256-HEX.sig, .att and .sbom that name these versions as their subject.
CREATE OR REPLACE FUNCTION copy_attachment_tags(p_versions bigint[]) RETURNS SETOF tag LANGUAGE sql STABLE AS $$
	SELECT t.* FROM unnest(p_versions) AS q(id) CROSS JOIN unnest(ARRAY['.sig', '.att', '.sbom']) AS s(suffix)
	CROSS JOIN LATERAL (SELECT * FROM manifest l WHERE l.id = q.id LIMIT 1) m
	CROSS JOIN LATERAL (SELECT * FROM tag l WHERE l.package_id = m.package_id
		AND l.name = replace(digest_text(m.algorithm, m.digest), ':', '-') || s.suffix LIMIT 1) t
$$;

-- Would a copy of this attachment of p_subject undo a revocation in p_target? p_tag is its cosign tag, or NULL. cosign
-- adds a signature by repeating the earlier ones in a new manifest, so the layers are compared too.
CREATE OR REPLACE FUNCTION copy_is_revoked(p_attachment bigint, p_tag text, p_subject bigint, p_target bigint)
RETURNS boolean LANGUAGE plpgsql STABLE SET enable_bitmapscan = off AS $$
DECLARE
	a manifest := (SELECT l FROM manifest l WHERE l.id = p_attachment);
	subject_deleted timestamptz := (SELECT (SELECT l.deleted_at FROM manifest l WHERE l.package_id = p_target
		AND l.algorithm = s.algorithm AND l.digest = s.digest) FROM manifest s WHERE s.id = p_subject);
BEGIN
	RETURN (SELECT attachment_revoked(l, subject_deleted) FROM manifest l WHERE l.package_id = p_target
		AND l.algorithm = a.algorithm AND l.digest = a.digest) IS TRUE
	OR p_tag IS NOT NULL AND EXISTS (
		SELECT jsonb_path_query(manifest_json(l.bytes), '$.layers[*]') FROM manifest l
		WHERE l.package_id = p_target AND l.deleted_at IS NOT NULL AND l.subject_digest IS NULL
		AND l.deleted_tags[1] LIKE 'sha%' AND l.deleted_tags[2] IS NULL AND l.deleted_tags[1] = p_tag
		AND attachment_revoked(l, subject_deleted)
		INTERSECT SELECT jsonb_path_query(manifest_json(a.bytes), '$.layers[*]')
		EXCEPT SELECT jsonb_path_query(manifest_json(l.bytes), '$.layers[*]') FROM manifest l
		WHERE l.id = (SELECT t.manifest_id FROM tag t WHERE t.package_id = p_target AND t.name = p_tag));
END $$;

-- A version and, recursively, its children and attachments. Children precede their indexes. The version is the last
-- element, and also occurs earlier if one of its attachments lists it. NULL if the graph is too large.
-- `skipped` has the attachments that are left out because p_target has revoked them.
CREATE OR REPLACE FUNCTION copy_versions(p_version bigint, p_target bigint, p_most integer, OUT versions bigint[],
	OUT skipped bigint[])
LANGUAGE plpgsql STABLE AS $$
DECLARE
	most_entries CONSTANT integer := 20000;	-- as in index_check_limits()
	ids bigint[] := '{}';
	level bigint[] := ARRAY[p_version];
	attached bigint[];
	listed bigint[];
	entries integer := 0;
	depth integer := 0;
	edge record;
BEGIN
	WHILE level <> '{}' LOOP
		ids := level || ids;
		depth := depth + 1;
		IF cardinality(ids || skipped) > p_most OR depth > 32 THEN
			RETURN;
		END IF;
		listed := ARRAY(SELECT index_entries(level, most_entries - entries + 1));
		entries := entries + cardinality(listed);
		IF entries > most_entries THEN
			RETURN;
		END IF;
		SELECT array_agg(a.id),
			skipped || array_agg(a.id) FILTER (WHERE copy_is_revoked(a.id, a.tag, a.subject, p_target))
		INTO attached, skipped FROM (
			SELECT t.manifest_id, t.name, q.id FROM unnest(level) AS q(id)
				CROSS JOIN LATERAL copy_attachment_tags(ARRAY[q.id]) t
			UNION ALL (SELECT r.id, NULL, q.id FROM unnest(level) AS q(id)
				CROSS JOIN LATERAL (SELECT * FROM manifest l WHERE l.id = q.id LIMIT 1) m
				CROSS JOIN subject_referrers(m.package_id, m.algorithm, m.digest, 0, p_most + 1) r(id)
				LIMIT p_most + 1)) a(id, tag, subject);
		IF cardinality(skipped) > p_most THEN
			RETURN;
		END IF;
		level := ARRAY(SELECT unnest(attached) EXCEPT SELECT unnest(skipped)
			UNION SELECT unnest(listed) EXCEPT SELECT unnest(ids) ORDER BY 1);
	END LOOP;
	edge := index_edges(ids);
	level := ids;
	ids := array_remove(ids, p_version);
	FOR i IN 1 .. 16 LOOP
		level := ARRAY(SELECT DISTINCT e.child FROM unnest(edge.parents, edge.children) AS e(parent, child)
			WHERE (e.parent IN (SELECT unnest(level))) IS TRUE ORDER BY 1);
		ids := level || ids;
	END LOOP;
	versions := ARRAY(SELECT q.id FROM unnest(ids) WITH ORDINALITY AS q(id, n) GROUP BY 1 ORDER BY min(q.n))
		|| p_version;
END $$;

-- What a copy stores in the package p_target (0: a new one), as metadb/packages/copies.h describes it.
CREATE OR REPLACE FUNCTION copy_plan(p_source bigint, p_version bigint, p_target bigint, p_most_manifests integer,
	p_most_bytes integer, p_most_blobs integer)
RETURNS TABLE (too_large boolean, missing text, manifests jsonb, blobs jsonb, tags jsonb, kept_tags jsonb,
	revoked jsonb, new_versions bigint, new_bytes bigint)
LANGUAGE plpgsql STABLE ROWS 1 AS $$
DECLARE
	ids bigint[];
	skipped bigint[];
BEGIN
	IF (SELECT m.package_id = p_source AND m.deleted_at IS NULL FROM manifest m WHERE m.id = p_version)
	   IS NOT TRUE THEN
		RETURN;
	END IF;
	SELECT * INTO ids, skipped FROM copy_versions(p_version, p_target, p_most_manifests);
	SELECT jsonb_agg(digest_text(m.algorithm, m.digest) ORDER BY q.n), ids IS NULL OR sum(m.size) > p_most_bytes
	INTO manifests, too_large FROM unnest(ids) WITH ORDINALITY AS q(id, n)
	CROSS JOIN LATERAL (SELECT * FROM manifest l WHERE l.id = q.id LIMIT 1) m;
	IF too_large THEN
		RETURN NEXT;
		RETURN;
	END IF;
	ids := ARRAY(SELECT DISTINCT unnest(ids));
	revoked := to_jsonb(ARRAY(SELECT digest_text(m.algorithm, m.digest) FROM manifest m
		WHERE m.id = ANY (skipped) AND m.id <> ALL (ids) ORDER BY 1));
	SELECT count(*) FILTER (WHERE o.id IS NULL OR coalesce(o.deleted_at, o.deferred_at) IS NOT NULL),
		coalesce(sum(m.size) FILTER (WHERE o.id IS NULL), 0)
	INTO new_versions, new_bytes FROM unnest(ids) AS q(id)
	CROSS JOIN LATERAL (SELECT * FROM manifest l WHERE l.id = q.id LIMIT 1) m
	LEFT JOIN LATERAL (SELECT * FROM manifest l WHERE l.package_id = p_target AND l.algorithm = m.algorithm
		AND l.digest = m.digest LIMIT 1) o ON true;
	blobs := to_jsonb(ARRAY(SELECT DISTINCT digest_text(b.algorithm, b.digest) FROM unnest(ids) AS q(id)
		CROSS JOIN LATERAL (SELECT l.algorithm, l.digest FROM manifest_blob l WHERE l.manifest_id = q.id
			UNION ALL SELECT l.algorithm, l.digest FROM manifest_foreign_blob l
			WHERE l.manifest_id = q.id AND foreign_layer_stored(l) OFFSET 0) b
		LIMIT p_most_blobs + 1));
	too_large := jsonb_array_length(blobs) > p_most_blobs;
	missing := (SELECT digest_text(a.algorithm, a.digest) FROM unnest(ids) AS q(id) CROSS JOIN LATERAL (
		SELECT l.algorithm, l.digest FROM manifest_absent l WHERE l.manifest_id = q.id UNION ALL
		SELECT l.algorithm, l.digest FROM manifest_missing_blob l WHERE l.manifest_id = q.id LIMIT 1) a
		LIMIT 1);
	-- cosign keeps all signatures of a digest in one manifest. Moving its tag must not drop any from the target.
	SELECT jsonb_agg(to_jsonb(t) ORDER BY t.name) FILTER (WHERE t.moves),
		coalesce(jsonb_agg(t.name ORDER BY t.name) FILTER (WHERE NOT t.moves), '[]')
	INTO tags, kept_tags FROM (
		SELECT g.name, m.algorithm, m.digest, coalesce(digest_text(o.algorithm, o.digest), '') AS base,
			(o.id IS NULL OR o.digest = m.digest OR o.size <= 2 * m.size AND NOT EXISTS (
				SELECT jsonb_path_query(manifest_json(o.bytes), '$.layers[*]')
				EXCEPT SELECT jsonb_path_query(manifest_json(m.bytes), '$.layers[*]'))) AS moves
		FROM copy_attachment_tags(ids) g
		CROSS JOIN LATERAL (SELECT * FROM manifest l WHERE l.id = g.manifest_id LIMIT 1) m
		LEFT JOIN LATERAL (SELECT * FROM manifest l WHERE l.id = (SELECT k.manifest_id FROM tag k
			WHERE k.package_id = p_target AND k.name = g.name) LIMIT 1) o ON true
		WHERE g.manifest_id <> ALL (coalesce(skipped, '{}')) OFFSET 0) t;
	RETURN NEXT;
END $$;

-- Completes a manifest_push() by a copy: sets the tags of copy_plan() in p_copy.tags, and marks the audit events, so
-- that push_origin() ignores them. The events name p_copy.source, if it is given. p_mark: the package's newest audit
-- ID before the push. Raises PH412 if one of the tags or their versions has changed since the plan.
CREATE OR REPLACE FUNCTION copy_finish(who actor, p_pushed manifest_pushed, p_mark bigint, p_copy jsonb)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	t record;
BEGIN
	IF p_pushed.status <> 0 THEN
		RETURN;
	END IF;
	FOR t IN SELECT * FROM jsonb_to_recordset(nullif(p_copy -> 'tags', 'null'))
		AS x(name text, algorithm smallint, digest bytea, base text)
	LOOP
		-- A concurrent copy, or an earlier attempt of this statement, may have set it.
		CONTINUE WHEN t.digest = (SELECT m.digest FROM manifest m WHERE m.id = (SELECT g.manifest_id FROM tag g
			WHERE g.package_id = p_pushed.package_id AND g.name = t.name));
		IF (tag_replace(who, p_pushed.package_id, t.name, NULL, t.algorithm, t.digest, NULL,
			:ROLE_NONE::smallint, t.base)).status <> 0 THEN
			RAISE EXCEPTION 'the version of the tag % was deleted', t.name USING ERRCODE = 'PH412';
		END IF;
	END LOOP;
	UPDATE audit SET detail = detail || '{"copied": true}' || (p_copy - 'tags')
	WHERE package_id = p_pushed.package_id AND id > p_mark AND action = 'manifest.push'
	AND xmin = pg_current_xact_id()::xid;
END $$;
