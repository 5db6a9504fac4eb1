-- Selects, restores and purges deleted images with their parts, and explains why a reference is missing.
--
--   restorable   deleted or deferred, and not purged
--   holder       an index that lists a version, or a restorable subject whose restore would also restore it
--   run          the deletions of one command or one round of retention rules: manifest.deletion_run

-- The subjects of a deleted version, by its subject field or by former tags such as sha256-HEX.sig.
CREATE OR REPLACE FUNCTION deleted_subjects(m manifest) RETURNS TABLE (id bigint, restorable boolean, revoked boolean)
LANGUAGE plpgsql STABLE ROWS 1 AS $$
BEGIN
	RETURN QUERY SELECT s.id, s.deleted_at > to_timestamp(0),
		attachment_revoked(m, coalesce(s.deleted_at, s.deferred_at))
	FROM (SELECT m.subject_algorithm AS algorithm, m.subject_digest AS digest WHERE m.subject_digest IS NOT NULL
		UNION ALL SELECT CASE WHEN t.name LIKE 'sha256-%' THEN 1 ELSE 2 END,
			decode(substring(t.name FROM '^sha[0-9]+-([0-9a-f]+)'), 'hex')
		FROM unnest(m.deleted_tags) AS t(name)
		WHERE m.subject_digest IS NULL AND NOT tag_counts(t.name) AND NOT version_standalone(m.id)) d
	CROSS JOIN LATERAL (SELECT l.id, l.deleted_at, l.deferred_at FROM manifest l WHERE l.package_id = m.package_id
		AND l.algorithm = d.algorithm AND l.digest = d.digest LIMIT 1) s
	WHERE s.id <> m.id;
END $$;

-- The holders that are not purged. An index with a subject is not held by it, because it may also list it.
CREATE OR REPLACE FUNCTION deleted_holders(m manifest) RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 2 AS $$
BEGIN
	RETURN QUERY SELECT version_parents(ARRAY[m.id], to_timestamp(1), NULL);
	IF m.subject_digest IS NOT NULL AND m.kind = :MANIFEST_IMAGE OR m.deleted_tags[1] LIKE 'sha%' THEN
		RETURN QUERY SELECT s.id FROM deleted_subjects(m) s WHERE s.restorable AND NOT s.revoked;
	END IF;
END $$;

-- Did the version have an ordinary tag? It is then an image of its own, even if it has a holder.
CREATE OR REPLACE FUNCTION deleted_tagged(p_tags text[]) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
	SELECT EXISTS (SELECT FROM unnest(p_tags) AS t(name) WHERE tag_counts(t.name))
$$;

-- The restorable images that meet all conditions, among p_most versions below p_before, by descending ID. Parts are
-- omitted if a holder meets the conditions too. NULL is no condition. The former tags must all match p_like and none
-- may match p_unlike. next: the next p_before, or 0.
CREATE OR REPLACE FUNCTION deleted_images(p_package bigint, p_ids bigint[], p_run text, p_since timestamptz,
	p_like text[], p_unlike text[], p_before bigint, p_most integer, OUT ids bigint[], OUT next bigint)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	page bigint[] := CASE WHEN p_ids IS NULL THEN ARRAY(SELECT walk_versions(p_package, true, 0, p_before, p_most))
		ELSE ARRAY(SELECT DISTINCT v FROM unnest(p_ids) v WHERE v < p_before ORDER BY v DESC LIMIT p_most) END;
BEGIN
	next := coalesce(page[p_most], 0);
	ids := ARRAY(SELECT q.id FROM unnest(page) AS q(id)
		CROSS JOIN LATERAL (SELECT l AS m FROM manifest l WHERE l.id = q.id LIMIT 1) v
		WHERE (m).package_id = p_package AND (p_run IS NULL OR (m).deletion_run = p_run)
		AND coalesce((m).deleted_at, (m).deferred_at) >= greatest(p_since, to_timestamp(1))
		AND CASE WHEN p_like IS NOT NULL THEN
				(SELECT bool_and(t LIKE ANY (p_like) AND t NOT LIKE ALL (p_unlike))
				FROM unnest((m).deleted_tags) t WHERE tag_counts(t))
			WHEN (m).deleted_at IS NULL OR deleted_tagged((m).deleted_tags) THEN true
			ELSE NOT EXISTS (SELECT FROM deleted_holders(m) AS h(id)
				CROSS JOIN LATERAL (SELECT l.deleted_at, l.deletion_run FROM manifest l
					WHERE l.id = h.id LIMIT 1) o
				WHERE o.deleted_at >= greatest(p_since, to_timestamp(1))
				AND (p_run IS NULL OR o.deletion_run = p_run)
				AND (p_ids IS NULL OR h.id = ANY (p_ids))) END
		ORDER BY q.id DESC);
END $$;

-- The former tags of p_versions that another version had later, if a restore of the selection covers that version or an
-- index that lists it. The condition repeats the definition of manifest_deleted_tags.
CREATE OR REPLACE FUNCTION deleted_tags_ceded(p_package bigint, p_versions bigint[], p_ids bigint[], p_run text,
	p_since timestamptz, p_like text[], p_unlike text[])
RETURNS text[] LANGUAGE plpgsql STABLE SET enable_bitmapscan = on AS $$
DECLARE
	ceded text[] := '{}';
	lost record;
	rival manifest;
BEGIN
	FOR lost IN SELECT t.name, max(version_untagged_at(v.m)) AS at FROM unnest(p_versions) AS q(id)
		CROSS JOIN LATERAL (SELECT l AS m FROM manifest l WHERE l.id = q.id LIMIT 1) v,
			unnest((v.m).deleted_tags) AS t(name) GROUP BY t.name
	LOOP
		FOR rival IN SELECT (r.m).* FROM (SELECT l AS m FROM manifest l WHERE l.deleted_tags <> '{}'
				AND l.deleted_tags || ('/' || l.package_id::text) @> ARRAY[lost.name, '/' || p_package]
				OFFSET 0) r
			WHERE version_untagged_at(r.m) > lost.at AND (p_run IS NULL OR (r.m).deletion_run = p_run)
			AND coalesce((r.m).deleted_at, (r.m).deferred_at) > to_timestamp(0) LIMIT 1000
		LOOP
			CONTINUE WHEN p_ids IS NULL AND p_run IS NULL
				AND EXISTS (SELECT FROM deleted_subjects(rival) s WHERE s.revoked);
			CONTINUE WHEN (deleted_images(p_package, ARRAY(SELECT c FROM unnest(rival.id
					|| ARRAY(SELECT version_parents(ARRAY[rival.id], to_timestamp(1), 1000))) c
					WHERE p_ids IS NULL OR c = ANY (p_ids)),
				p_run, p_since, p_like, p_unlike, 9223372036854775807, 1001)).ids = '{}';
			ceded := ceded || lost.name;
			EXIT;
		END LOOP;
	END LOOP;
	RETURN ceded;
END $$;

-- The image and the deleted parts that have no other holder, treating p_without as purged.
CREATE OR REPLACE FUNCTION purge_plan(p_image manifest, p_force boolean, p_without bigint[], OUT refusal text,
	OUT ids bigint[])
LANGUAGE plpgsql STABLE AS $$
DECLARE
	owner bigint := version_owner(p_image.id);
	level bigint[] := ARRAY[p_image.id];
	family bigint[] := ARRAY(SELECT q.id FROM unnest(version_restore_plan(p_image.package_id, p_image.id)) AS q(id)
		WHERE NOT p_force AND (SELECT m.deleted_at IS NOT NULL FROM manifest m WHERE m.id = q.id));
	kept bigint[] := versions_blocked(owner, family) || versions_last_good(owner, p_image.package_id, family);
BEGIN
	ids := '{}';
	refusal := CASE WHEN p_image.deleted_at IS NULL THEN 'deferred'
		WHEN EXISTS (SELECT FROM version_parents(level, to_timestamp(1), NULL) AS i(id)
			WHERE i.id <> ALL (p_without)) THEN 'needed'
		WHEN p_image.id = ANY (kept) THEN 'blocked'
		WHEN NOT p_force THEN (deletion_obstacle(p_image.package_id, level, NULL)).kind END;
	-- A part has no tag that could be protected.
	kept := kept || versions_under_hold(p_image.package_id, family);
	WHILE refusal IS NULL AND level <> '{}' LOOP
		ids := ids || level;
		p_without := p_without || level;
		level := ARRAY(SELECT k.id FROM (SELECT index_entries(level, NULL)
				UNION SELECT version_deleted_attachments(unnest(level), p_image.deleted_at)
				EXCEPT SELECT unnest(p_without || kept)) AS k(id)
			CROSS JOIN LATERAL (SELECT l AS m FROM manifest l WHERE l.id = k.id LIMIT 1) v
			WHERE (m).deleted_at > to_timestamp(0) AND NOT deleted_tagged((m).deleted_tags)
			AND NOT EXISTS (SELECT FROM deleted_holders(m) AS h(id) WHERE h.id <> ALL (p_without)));
	END LOOP;
END $$;

-- Restores or purges an image with its parts; a dry run treats p_without as done. Returns no row if the image is no
-- longer restorable. The last five parameters are the selection of deleted_images(). A revoked attachment is refused
-- unless that names IDs or a run, so that a broad selection undoes no revocation. A purge forgets a revocation, which
-- matters only while the subject is live. The restore of a run defers the parts whose tags another run has deleted.
CREATE OR REPLACE FUNCTION deleted_image_apply(p_who actor, p_package bigint, p_image bigint, p_purge boolean,
	p_force boolean, p_dry boolean, p_without bigint[], p_ids bigint[], p_run text, p_since timestamptz,
	p_like text[], p_unlike text[])
RETURNS TABLE (refusal text, ids bigint[], name text, tags text[], tags_in_use text[]) LANGUAGE plpgsql ROWS 1 AS $$
DECLARE
	namespace bigint := (SELECT p.namespace_id FROM package p WHERE p.id = p_package);
	m manifest;
	forced jsonb;
	deferred bigint[];
	ceded text[];
BEGIN
	IF NOT p_dry THEN
		PERFORM deletion_check();
		PERFORM deletions_lock(p_package);
		-- A push can bring a version back, so the plan is made after the locks.
		PERFORM versions_lock(version_restore_plan(p_package, p_image)) WHERE p_purge;
	END IF;
	SELECT * INTO m FROM manifest l WHERE l.id = p_image;
	IF (m.package_id = p_package AND coalesce(m.deleted_at, m.deferred_at) > to_timestamp(0)
		AND p_image <> ALL (p_without)) IS NOT TRUE THEN
		RETURN;
	END IF;
	name := digest_text(m.algorithm, m.digest);
	tags := coalesce(m.deleted_tags[1:1000], '{}');
	ids := '{}';
	IF p_ids IS NULL AND p_run IS NULL AND EXISTS (SELECT FROM deleted_subjects(m) s WHERE s.revoked
			AND NOT (p_purge AND s.restorable IS NOT NULL)) THEN
		refusal := 'revoked';
	ELSIF p_purge THEN
		SELECT p.refusal, p.ids INTO refusal, ids FROM purge_plan(m, p_force, p_without) p;
		IF NOT p_dry THEN
			forced := deletion_admit(p_package, ids, NULL, p_force);
			UPDATE manifest l SET deleted_at = to_timestamp(0) WHERE l.id = ANY (ids);
			PERFORM purged_blobs_unlink(p_package, ids);
			PERFORM record(p_who, 'manifest.purge', namespace, p_package, forced || jsonb_build_object(
				'tags', l.deleted_tags, 'digest', digest_text(l.algorithm, l.digest)))
			FROM manifest l WHERE l.id = ANY (ids);
		END IF;
	ELSE
		ids := version_restore_plan(p_package, p_image);
		ids := ARRAY(SELECT l.id FROM manifest l WHERE l.id = ANY (ids)
			AND num_nonnulls(l.deleted_at, l.deferred_at) > 0 EXCEPT SELECT unnest(p_without));
		deferred := ARRAY(SELECT l.id FROM manifest l WHERE p_run IS NOT NULL AND l.id = ANY (ids)
			AND l.id <> p_image AND l.deletion_run IS DISTINCT FROM p_run
			AND deleted_tagged(l.deleted_tags));
		ids := ARRAY(SELECT unnest(ids) EXCEPT SELECT unnest(deferred));
		ceded := deleted_tags_ceded(p_package, ids, p_ids, p_run, p_since, p_like, p_unlike);
		tags_in_use := nullif(ARRAY(SELECT t.name FROM tag t WHERE t.package_id = p_package
			AND t.name = ANY (tags) AND t.manifest_id <> p_image
			UNION SELECT c FROM unnest(ceded) c WHERE c = ANY (tags) ORDER BY 1), '{}');
		IF NOT p_dry THEN
			IF version_restore(p_who, p_package, p_image, deferred, ceded) <> 0 THEN
				RETURN;
			END IF;
		END IF;
	END IF;
	RETURN NEXT;
END $$;

-- An upper limit of what purging these versions frees: the bytes of their blobs that no other live or restorable
-- version of the namespace references. p_who owns the namespace. Other accounts' packages, and all other packages if
-- the token is limited, are ignored, because the result would reveal their contents.
CREATE OR REPLACE FUNCTION purge_frees(p_who actor, p_package bigint, p_versions bigint[]) RETURNS bigint
LANGUAGE plpgsql STABLE SET enable_bitmapscan = off AS $$
DECLARE
	namespace bigint := (SELECT p.namespace_id FROM package p WHERE p.id = p_package
		AND NOT EXISTS (SELECT FROM token t WHERE t.id = p_who.token_id AND t.limited));
BEGIN
	RETURN (SELECT coalesce(sum(s.size), 0) FROM (
			SELECT DISTINCT r.algorithm, r.digest FROM unnest(p_versions) AS g(id)
			CROSS JOIN LATERAL (SELECT * FROM manifest_blob l WHERE l.manifest_id = g.id OFFSET 0) r) b
		CROSS JOIN LATERAL (SELECT l.size FROM blob l WHERE l.algorithm = b.algorithm AND l.digest = b.digest
			LIMIT 1) s
		WHERE NOT EXISTS (SELECT FROM (SELECT p_package UNION ALL
				SELECT k.package_id FROM (SELECT l.package_id FROM package_blob l
					WHERE l.algorithm = b.algorithm AND l.digest = b.digest LIMIT 1000) k
				WHERE k.package_id <> p_package AND (SELECT p.namespace_id = namespace
					AND p.purged_at IS NULL FROM package p WHERE p.id = k.package_id)) AS u(id)
			CROSS JOIN LATERAL (SELECT l.manifest_id FROM manifest_blob l WHERE l.package_id = u.id
				AND l.algorithm = b.algorithm AND l.digest = b.digest OFFSET 0) r
			WHERE r.manifest_id NOT IN (SELECT unnest(p_versions))
			AND (SELECT m.deleted_at FROM manifest m WHERE m.id = r.manifest_id)
				IS DISTINCT FROM to_timestamp(0) OFFSET 0));
END $$;

-- The p_most latest runs among the newest p_reach restorable versions, with the first tag of three versions each.
-- An automatic run has no deleted_by, even if it completed a deletion that a user had requested.
CREATE OR REPLACE FUNCTION package_deletion_runs(p_package bigint, p_most integer, p_reach integer)
RETURNS TABLE (id text, deleted_at timestamptz, deleted_by bigint, versions bigint, tags text[], complete boolean,
	rules text[], images bigint)
LANGUAGE plpgsql STABLE ROWS 10 AS $$
DECLARE
	page bigint[] := ARRAY(SELECT list_versions(p_package, true, p_reach, 0));
BEGIN
	RETURN QUERY SELECT m.deletion_run, max(coalesce(m.deferred_at, m.untagged_at, m.deleted_at)),
		CASE WHEN count(m.deleted_by) = count(*) THEN max(m.deleted_by) END,
		count(*), coalesce((array_agg(m.deleted_tags[1] ORDER BY q.id DESC)
			FILTER (WHERE tag_counts(m.deleted_tags[1])))[1:3], '{}'), cardinality(page) < p_reach,
		array_remove(array_agg(DISTINCT m.deletion_rule), NULL), count(*) FILTER (WHERE m.is_image)
	FROM unnest(page) AS q(id) CROSS JOIN LATERAL (SELECT l.deletion_run, l.deleted_at, l.deferred_at, l.deleted_by,
		l.deleted_tags, l.untagged_at, l.deletion_rule, CASE WHEN l.deleted_tags <> '{}'
			THEN deleted_tagged(l.deleted_tags) ELSE l.subject_digest IS NULL AND NOT EXISTS (
			SELECT FROM manifest_child c WHERE c.package_id = p_package AND c.algorithm = l.algorithm
			AND c.digest = l.digest OFFSET 0) END AS is_image
		FROM manifest l WHERE l.id = q.id LIMIT 1) m
	WHERE m.deletion_run IS NOT NULL GROUP BY m.deletion_run ORDER BY 2 DESC LIMIT p_most;
END $$;

-- The audit log's latest deletion of a tag or digest, and the state of the version now: live, restorable or gone. The
-- condition repeats the definition of audit_removals. A cached plan could prefer to scan audit_quiet.
CREATE OR REPLACE FUNCTION reference_deletion(p_package bigint, p_reference text)
RETURNS TABLE (deleted_at timestamptz, digest text, version_id bigint, state text, version_deleted_at timestamptz)
LANGUAGE plpgsql STABLE ROWS 1 SET plan_cache_mode = force_custom_plan SET enable_bitmapscan = on AS $$
BEGIN
	RETURN QUERY SELECT e.at, e.digest, m.id, CASE WHEN m.id IS NULL OR m.deleted_at = to_timestamp(0) THEN 'gone'
		WHEN num_nonnulls(m.deleted_at, m.deferred_at) = 0 THEN 'live' ELSE 'restorable' END, m.deleted_at
	FROM (SELECT r.* FROM (SELECT a.id, a.at, a.detail ->> 'digest' AS digest FROM audit a
			WHERE a.action IN ('manifest.delete', 'manifest.defer', 'tag.delete')
			AND coalesce(a.detail -> 'tags', a.detail -> 'tag', '[]') || (a.detail -> 'digest')
				|| a.package_id::text::jsonb @> jsonb_build_array(p_reference, p_package) OFFSET 0) r
		ORDER BY r.id DESC LIMIT 1) e
	LEFT JOIN LATERAL (SELECT l.id, l.deleted_at, l.deferred_at FROM manifest l WHERE l.package_id = p_package
		AND l.algorithm = digest_algorithm(e.digest)
		AND l.digest = digest_bytes(e.digest) LIMIT 1) m ON true;
END $$;
