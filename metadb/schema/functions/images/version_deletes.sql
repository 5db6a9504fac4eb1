-- Deletes and restores versions by ID. A version that a live index references is deleted with the last such index.
-- A protected referrer (referrer_protected_by()) is likewise deleted with its subject, and keeps its signature tags.
-- A held version without a tag is deleted when its hold ends (protections.sql).
--
--   deferred   deleted_at NULL, deferred_at set: untagged, and hidden from lists and from lookups by ID. All other code
--              treats it as live, so clients that pull the index still get it
--   deleted    deleted_at set, in the transaction that deletes its last index or its subject
--
-- Deletions and restores within a package are serialized by its advisory lock, so each sees the
-- results of the others. Pushes do not take that lock. A deletion locks versions FOR UPDATE, children before their
-- indexes as pushes do, and then plans again in a NEW statement, which accounts for an index that was pushed meanwhile.

-- An attachment is revoked if it was deleted while its subject was live. Cleanup scripts delete an untagged image and
-- its referrers in any order. A referrer that was deleted with VERSION_DEFER
-- (deleted_unused) therefore counts as deleted with its subject, once that is deleted too. A purge erases the subject's
-- time, so every other deletion then counts as a revocation.
CREATE OR REPLACE FUNCTION attachment_revoked(a manifest, p_subject_deleted timestamptz)
RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT a.deleted_at IS NOT NULL
		AND (a.deleted_unused AND a.deleted_at > to_timestamp(0) AND p_subject_deleted IS NOT NULL
			OR p_subject_deleted > to_timestamp(0) AND a.deleted_at >= p_subject_deleted) IS NOT TRUE
$$;

-- The deleted versions that versions_about() would find for p_version, except those that were revoked before its
-- deletion was requested. The transaction that began at p_together revoked nothing. At most 3,000, signatures first.
CREATE OR REPLACE FUNCTION version_deleted_attachments(p_version bigint, p_together timestamptz)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 2
SET enable_bitmapscan = off SET enable_sort = off SET jit = off AS $$
DECLARE
	m record;
BEGIN
	SELECT l.package_id, l.digest, coalesce(l.deleted_at, l.deferred_at) AS since,
		replace(digest_text(l.algorithm, l.digest), ':', '-') AS prefix
	INTO m FROM manifest l WHERE l.id = p_version;
	-- Only manifest_deleted_attachments has this order. While the table is small, other indexes look as cheap.
	RETURN QUERY WITH deleted AS NOT MATERIALIZED (
		SELECT l.id, l.variety, l.deleted_at, l.subject_digest, l.deleted_tags AS tags,
			attachment_revoked(l, m.since) AS revoked FROM manifest l
		WHERE l.package_id = m.package_id AND l.deleted_at IS NOT NULL)
	SELECT a.id FROM (
		(SELECT * FROM deleted d WHERE d.subject_digest = m.digest ORDER BY d.tags[2], d.tags[1])
		UNION ALL (SELECT * FROM deleted d WHERE d.subject_digest IS NULL AND d.tags[1] LIKE 'sha%'
			AND d.tags[2] IS NULL AND d.tags[1] >= m.prefix AND d.tags[1] < m.prefix || '/'
			ORDER BY d.subject_digest, d.tags[2])
		-- rare: the same SBOM is attached to several images
		UNION ALL (SELECT * FROM deleted d WHERE d.subject_digest IS NULL AND d.tags[1] LIKE 'sha%'
			AND d.tags[2] >= 'sha'
			AND EXISTS (SELECT FROM unnest(d.tags) AS t(name) WHERE starts_with(t.name, m.prefix))
			ORDER BY d.subject_digest, d.tags[2])
		OFFSET 0) a
	WHERE (NOT a.revoked OR a.deleted_at = p_together)
	AND (a.subject_digest IS NOT NULL
		OR NOT EXISTS (SELECT FROM unnest(a.tags) AS t(name) WHERE tag_counts(t.name))
		AND NOT version_standalone(a.id))
	ORDER BY a.variety DESC, a.id DESC LIMIT 3000;
END $$;

-- The versions that version_restore() covers, including live ones.
CREATE OR REPLACE FUNCTION version_restore_plan(p_package bigint, p_version bigint)
RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN ARRAY(WITH RECURSIVE needed(id, together) AS (
			SELECT l.id, l.deleted_at FROM manifest l WHERE l.id = p_version AND l.package_id = p_package
			AND (l.deleted_at > to_timestamp(0) OR l.deferred_at IS NOT NULL)
		UNION
			SELECT k.id, n.together FROM needed n
			CROSS JOIN LATERAL (SELECT index_entries(ARRAY[n.id], NULL)
				UNION ALL SELECT version_deleted_attachments(n.id, n.together)) AS k(id))
		SELECT n.id FROM needed n);
END $$;

-- When a deleted or deferred version lost its deleted_tags.
CREATE OR REPLACE FUNCTION version_untagged_at(m manifest) RETURNS timestamptz LANGUAGE sql IMMUTABLE AS $$
	SELECT coalesce(m.deferred_at, m.untagged_at, m.deleted_at)
$$;

-- Restores a version with its children, also deferred ones, the attachments of all these, recursively, and the blob
-- links that were deleted meanwhile. Tags are restored with their original age, unless they point elsewhere now. If
-- several versions lost the same tag, the requested version gets it, or else its last holder.
-- p_defer: parts that stay or become deferred. p_ceded: tags that are not restored.
-- 0 done, 1 there is none to be restored
CREATE OR REPLACE FUNCTION version_restore(who actor, in_package bigint, which bigint, p_defer bigint[], p_ceded text[])
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	ids bigint[];
	m manifest;
	names text[];
BEGIN
	PERFORM deletion_check();
	PERFORM deletions_lock(in_package);
	ids := version_restore_plan(in_package, which);
	IF cardinality(ids) = 0 THEN
		RETURN 1;
	END IF;
	PERFORM FROM package_blob l
	WHERE l.deleted_at IS NOT NULL AND (l.package_id, l.algorithm, l.digest) IN (
		SELECT r.package_id, r.algorithm, r.digest FROM manifest_blob r WHERE r.manifest_id = ANY (ids))
	ORDER BY l.package_id, l.algorithm, l.digest FOR NO KEY UPDATE;
	PERFORM versions_lock(ids);
	SELECT * INTO m FROM manifest l WHERE l.id = which
	AND (l.deleted_at > to_timestamp(0) OR l.deferred_at IS NOT NULL);
	IF NOT FOUND THEN	-- it was collected or pushed again
		RETURN 1;
	END IF;
	UPDATE package_blob l SET deleted_at = NULL FROM manifest_blob r
	WHERE r.manifest_id = ANY (ids) AND l.package_id = r.package_id AND l.algorithm = r.algorithm
	AND l.digest = r.digest AND l.deleted_at IS NOT NULL;
	-- One version per tag. Live versions are skipped: their deleted_tags are left from an earlier deletion.
	WITH lost AS (
		SELECT DISTINCT ON (t.name) t.name, l.id, l.pushed_by, l.created_at
		FROM manifest l CROSS JOIN LATERAL unnest(l.deleted_tags) AS t(name)
		WHERE l.id = ANY (ids) AND (l.deleted_at IS NOT NULL OR l.deferred_at IS NOT NULL)
		AND l.id <> ALL (p_defer) AND t.name <> ALL (p_ceded)
		ORDER BY t.name, l.id <> which, version_untagged_at(l) DESC, l.id DESC),
	back AS (
		INSERT INTO tag (package_id, name, manifest_id, updated_by, updated_at, aside)
		SELECT in_package, b.name, b.id, coalesce(who.account_id, b.pushed_by), b.created_at,
			NOT tag_counts(b.name)
		FROM lost b ORDER BY b.name
		ON CONFLICT (package_id, name) DO NOTHING RETURNING name, manifest_id)
	SELECT coalesce(array_agg(b.name ORDER BY b.name) FILTER (WHERE b.manifest_id = which), '{}')
	INTO names FROM back b;
	UPDATE manifest l SET deleted_at = NULL, deferred_at = version_untagged_at(l)
	WHERE l.id = ANY (p_defer) AND l.deleted_at IS NOT NULL;
	PERFORM retention_runs_note_restore(in_package, ARRAY(SELECT unnest(ids) EXCEPT SELECT unnest(p_defer)));
	UPDATE manifest l SET deleted_at = NULL, deferred_at = NULL, deleted_by = NULL, deleted_tags = NULL,
		deletion_rule = NULL
	WHERE l.id = ANY (ids) AND l.id <> ALL (p_defer) AND (l.deleted_at IS NOT NULL OR l.deferred_at IS NOT NULL);
	UPDATE version_count c SET counted_at = '-infinity' WHERE c.package_id = in_package;
	PERFORM quota_admit(in_package, ids);
	PERFORM retention_spares(in_package, m.algorithm, m.digest);
	PERFORM record(who, 'manifest.restore', (SELECT p.namespace_id FROM package p WHERE p.id = in_package),
		       in_package, jsonb_build_object('tags', names, 'digest',
		       digest_text(m.algorithm, m.digest)));
	RETURN 0;
END $$;

CREATE OR REPLACE FUNCTION version_restore(who actor, in_package bigint, which bigint)
RETURNS smallint LANGUAGE sql AS $$
	SELECT version_restore(who, in_package, which, '{}', '{}')
$$;

CREATE OR REPLACE FUNCTION deletions_lock(in_package bigint) RETURNS void LANGUAGE sql AS $$
	SELECT pg_advisory_xact_lock(:LOCK_CLASS_VERSIONS, hashint8(in_package))
$$;

-- The live indexes that list one of these versions.
CREATE OR REPLACE FUNCTION versions_needing(ids bigint[]) RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 10 AS $$
BEGIN
	RETURN QUERY SELECT DISTINCT i.id FROM unnest(ids) AS q(id)
	CROSS JOIN LATERAL (SELECT l.package_id, l.algorithm, l.digest FROM manifest l WHERE l.id = q.id LIMIT 1) m
	CROSS JOIN LATERAL (SELECT l.manifest_id FROM manifest_child l WHERE l.package_id = m.package_id
		AND l.algorithm = m.algorithm AND l.digest = m.digest OFFSET 0) c
	CROSS JOIN LATERAL (SELECT l.id FROM manifest l WHERE l.id = c.manifest_id
		AND l.deleted_at IS NULL LIMIT 1) i;
END $$;

-- Does a live index other than p_without list the version? Stops at the first one.
CREATE OR REPLACE FUNCTION version_needed(p_version bigint, p_without bigint[])
RETURNS boolean LANGUAGE plpgsql STABLE SET enable_bitmapscan = off AS $$
BEGIN
	RETURN EXISTS (SELECT FROM (SELECT l.package_id, l.algorithm, l.digest FROM manifest l
			WHERE l.id = p_version LIMIT 1) m
		CROSS JOIN LATERAL (SELECT l.manifest_id FROM manifest_child l WHERE l.package_id = m.package_id
			AND l.algorithm = m.algorithm AND l.digest = m.digest OFFSET 0) c
		CROSS JOIN LATERAL (SELECT FROM manifest l WHERE l.id = c.manifest_id
			AND l.deleted_at IS NULL LIMIT 1) i
		WHERE c.manifest_id <> ALL (p_without));
END $$;

-- The live manifests that are attached to one of these versions: by their subject, or by the tag that older clients
-- use, unless they also have an ordinary tag. The queries force the subject index and the tag name index. Others look
-- equally good to the planner, but would read the whole package for each version. For each version it returns the
-- oldest `most` by subject, and 3,000 by tag.
CREATE OR REPLACE FUNCTION versions_about(in_package bigint, ids bigint[], most integer)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 10 SET enable_sort = off SET enable_incremental_sort = off SET
enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT r.id FROM unnest(ids) AS q(id)
	CROSS JOIN LATERAL (SELECT l.algorithm, l.digest FROM manifest l WHERE l.id = q.id LIMIT 1) m
	CROSS JOIN LATERAL (SELECT l.id FROM manifest l
		WHERE l.package_id = in_package AND l.subject_algorithm = m.algorithm
		AND l.subject_digest BETWEEN m.digest AND m.digest AND l.deleted_at IS NULL
		ORDER BY l.subject_digest, l.id LIMIT most) r
	UNION
	SELECT t.manifest_id FROM unnest(ids) AS q(id)
	CROSS JOIN LATERAL (SELECT replace(digest_text(l.algorithm, l.digest), ':', '-') AS name
		FROM manifest l WHERE l.id = q.id LIMIT 1) m
	CROSS JOIN LATERAL (SELECT l.manifest_id, l.name FROM tag l
		WHERE l.package_id = in_package AND l.name >= m.name AND l.name < m.name || '/'
		ORDER BY l.name LIMIT 3000) t
	WHERE NOT tag_counts(t.name) AND NOT EXISTS (SELECT FROM tag o
		WHERE o.manifest_id = t.manifest_id AND tag_counts(o.name))
	AND NOT version_standalone(t.manifest_id);
END $$;

-- The same with the default limit.
CREATE OR REPLACE FUNCTION versions_about(in_package bigint, ids bigint[])
RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 10 AS $$
BEGIN
	RETURN QUERY SELECT versions_about(in_package, ids, 3000);
END $$;

-- The deferred versions that no index, subject or hold needs once `gone` are deleted. `without` count as already
-- deleted, and release nothing themselves. p_unheld: no cluster holds `gone`, and therefore none holds what they list.
CREATE OR REPLACE FUNCTION deferred_released(gone bigint[], without bigint[], p_unheld boolean)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 10 AS $$
DECLARE
	all_gone bigint[] := gone || without;
	in_package bigint := (SELECT m.package_id FROM manifest m WHERE m.id = gone[1]);
	unused record;
BEGIN
	-- Most packages have no deferred version, and an image can have thousands of attachments.
	PERFORM FROM manifest m WHERE m.package_id BETWEEN in_package AND in_package AND m.deferred_at IS NOT NULL
	ORDER BY m.package_id, m.id LIMIT 1;
	IF NOT FOUND THEN
		RETURN;
	END IF;
	SELECT array_agg(d.id) AS ids,
		coalesce(array_agg(d.id) FILTER (WHERE NOT (p_unheld AND d.listed)), '{}') AS unsure
	INTO unused FROM (SELECT k.id, bool_or(k.listed) AS listed FROM (
		SELECT m.*, true AS listed FROM unnest(gone) AS q(id)
		CROSS JOIN LATERAL (SELECT * FROM manifest_child l WHERE l.manifest_id = q.id OFFSET 0) c
		CROSS JOIN LATERAL (SELECT l.id, l.deleted_at, l.deferred_at FROM manifest l
			WHERE l.package_id = c.package_id AND l.algorithm = c.algorithm AND l.digest = c.digest
			LIMIT 1) m
		UNION ALL SELECT m.*, false FROM versions_about(in_package, gone) AS q(id)
		CROSS JOIN LATERAL (SELECT l.id, l.deleted_at, l.deferred_at FROM manifest l
			WHERE l.id = q.id LIMIT 1) m) k
	-- Filtered outside the probes, or they might scan the index of all deferred versions.
	WHERE k.deleted_at IS NULL AND k.deferred_at IS NOT NULL AND k.id NOT IN (SELECT unnest(all_gone))
	GROUP BY k.id OFFSET 0) d
	WHERE NOT version_needed(d.id, all_gone) AND referrer_protected_by(d.id, all_gone) IS NULL;
	RETURN QUERY SELECT unnest(unused.ids) EXCEPT SELECT unnest(versions_under_hold(in_package, unused.unsure))
	ORDER BY 1;
END $$;

-- Would deleting these remove the package's last tagged version?
CREATE OR REPLACE FUNCTION versions_last(in_package bigint, gone bigint[])
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM tag t WHERE t.manifest_id = ANY (gone) AND tag_counts(t.name))
		AND NOT EXISTS (SELECT FROM tag t WHERE t.package_id = in_package
			AND NOT t.aside
			AND t.manifest_id <> ALL (gone));
END $$;

-- Does a hold defer its deletion? A deferred version loses its tags, by which the cluster may pull it.
CREATE OR REPLACE FUNCTION version_waits_for_hold(p_package bigint, p_version bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN NOT EXISTS (SELECT FROM tag t WHERE t.manifest_id = p_version AND NOT t.aside)
		AND cluster_holds(p_package, ARRAY[p_version]);
END $$;

-- Plans the deletion of a version, treating `without` as already deleted. mode: see enum version_mode.
--
-- status: 0 done, 1 no such version, 2 live indexes (`needs`) reference it or it is a protected referrer, 3 no tagged
-- version would be left and `anyway` is not set, 4 more than `most` would be deleted. goes: deleted; waits: deferred.
-- p_force: a hold does not defer the deletion. deletion_admit() may still refuse the plan.
CREATE OR REPLACE FUNCTION version_plan(in_package bigint, which bigint, mode smallint, anyway boolean,
	without bigint[], p_force boolean, OUT status smallint, OUT goes bigint[], OUT waits bigint[],
	OUT needs bigint[])
LANGUAGE plpgsql STABLE AS $$
DECLARE
	most CONSTANT integer := 1000;
	protected boolean := mode <> :VERSION_REVOKE AND referrer_protected_by(which, without) IS NOT NULL;
	held boolean := mode NOT IN (:VERSION_REFUSE, :VERSION_REVOKE)
		AND version_waits_for_hold(in_package, which);
	more bigint[];
BEGIN
	protected := protected OR held AND NOT p_force;
	IF protected AND mode = :VERSION_CASCADE THEN
		mode := :VERSION_DEFER;
	END IF;
	goes := ARRAY[which];
	waits := '{}';
	needs := '{}';
	status := 1;
	PERFORM FROM manifest l WHERE l.id = which AND l.package_id = in_package AND l.deleted_at IS NULL
	AND (l.deferred_at IS NULL OR mode > :VERSION_DEFER OR held AND p_force) AND l.id <> ALL (without);
	IF NOT FOUND THEN
		goes := '{}';
		RETURN;
	END IF;
	status := 0;
	more := goes;
	WHILE mode = :VERSION_CASCADE AND cardinality(more) > 0 LOOP
		more := ARRAY(SELECT n.id FROM versions_needing(more) AS n(id)
			UNION SELECT r.id FROM versions_about(in_package, more) AS r(id)
				WHERE referrer_protected_by(r.id, goes || without) IS NULL
			EXCEPT SELECT g.id FROM unnest(goes || without) AS g(id) LIMIT most + 1);
		goes := goes || more;
		IF cardinality(goes) > most THEN
			status := 4;
			goes := '{}';
			RETURN;
		END IF;
	END LOOP;
	IF mode <> :VERSION_CASCADE THEN
		needs := ARRAY(SELECT n.id FROM versions_needing(goes) AS n(id)
			WHERE n.id <> ALL (without) ORDER BY n.id DESC LIMIT most);
	END IF;
	IF protected OR cardinality(needs) > 0 THEN
		IF mode = :VERSION_DEFER OR mode = :VERSION_DEFER_UNLISTED AND needs = '{}' THEN
			waits := goes;
		ELSE
			status := 2;
		END IF;
		goes := '{}';
	END IF;
	more := goes;
	WHILE cardinality(more) > 0 LOOP
		more := ARRAY(SELECT k.id FROM deferred_released(more, goes || without, more <> goes) AS k(id));
		goes := goes || more;
	END LOOP;
	IF NOT anyway AND versions_last(in_package, goes || waits || without) THEN
		status := 3;
		goes := '{}';
		waits := '{}';
	END IF;
END $$;

-- The same for a selection, which has skipped the held versions.
CREATE OR REPLACE FUNCTION version_plan(in_package bigint, which bigint, mode smallint, anyway boolean,
	without bigint[], OUT status smallint, OUT goes bigint[], OUT waits bigint[], OUT needs bigint[])
LANGUAGE plpgsql STABLE AS $$
BEGIN
	SELECT p.* INTO status, goes, waits, needs FROM version_plan(in_package, which, mode, anyway, without, true) p;
END $$;

-- deletion_admit() for a plan. A version that is only deferred stays pullable, unless it loses a tag.
CREATE OR REPLACE FUNCTION plan_admit(p_package bigint, p_goes bigint[], p_waits bigint[], p_force boolean)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN deletion_admit(p_package, p_goes || ARRAY(SELECT w FROM unnest(p_waits) w
		WHERE EXISTS (SELECT FROM tag t WHERE t.manifest_id = w AND NOT t.aside OFFSET 0)), NULL, p_force);
END $$;

-- Locks children before their indexes, and otherwise in key order. Each level costs a pass over all IDs, so levels
-- beyond the limit of index_check_limits(), which older releases accepted, are locked in push order.
CREATE OR REPLACE FUNCTION versions_lock(ids bigint[]) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	edge record := index_edges(ids);
	waiting bigint[];
BEGIN
	FOR level IN 0 .. 16 LOOP
		waiting := ARRAY(SELECT DISTINCT e.parent FROM unnest(edge.parents, edge.children) AS e(parent, child)
			WHERE (e.child IN (SELECT unnest(ids))) IS TRUE);
		PERFORM FROM manifest m WHERE m.id = ANY (ARRAY(SELECT unnest(ids) EXCEPT SELECT unnest(waiting)))
		ORDER BY m.package_id, m.algorithm, m.digest FOR UPDATE;
		ids := waiting;
		IF ids = '{}' THEN
			RETURN;
		END IF;
	END LOOP;
	PERFORM FROM manifest m WHERE m.id = ANY (ids) ORDER BY m.id FOR UPDATE;
END $$;

-- Deletes `goes`, defers `waits`, and updates the version count. Each version stores the tags that it loses. A version
-- that was deferred earlier keeps its deleted_by and, if it lost ordinary tags then, that run and time.
-- why: more details for the audit log.
CREATE OR REPLACE FUNCTION versions_take(who actor, in_package bigint, goes bigint[], waits bigint[], why jsonb,
	p_force boolean)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	m record;
	namespace bigint := (SELECT p.namespace_id FROM package p WHERE p.id = in_package);
	attached bigint[] := ARRAY(SELECT w FROM unnest(waits) w WHERE referrer_protected_by(w, goes) IS NOT NULL);
	run text := CASE WHEN who.account_id IS NOT NULL THEN who.request_id ELSE retention_run_id(namespace) END;
BEGIN
	why := why || plan_admit(in_package, goes, waits, p_force);
	UPDATE version_count c SET versions = c.versions - (SELECT count(*) FROM manifest l
		WHERE l.id = ANY (goes || waits) AND l.id <= c.upto AND l.deleted_at IS NULL AND is_live(l.deferred_at))
	WHERE c.package_id = in_package;
	PERFORM FROM tag t WHERE t.manifest_id = ANY (goes || waits) ORDER BY t.package_id, t.name FOR UPDATE;
	FOR m IN WITH lost AS (DELETE FROM tag t WHERE t.manifest_id = ANY (goes || waits)
			AND NOT (t.aside AND t.manifest_id = ANY (attached)) RETURNING t.manifest_id, t.name)
		SELECT l.id, l.algorithm, l.digest, l.deferred_at, l.id = ANY (waits) AS waiting,
			ARRAY(SELECT t.name FROM lost t WHERE t.manifest_id = l.id ORDER BY t.name) AS names,
			l.deleted_tags, l.deleted_by,
			CASE WHEN deleted_tagged(l.deleted_tags) THEN l.deferred_at END AS untagged_at
		FROM manifest l WHERE l.id = ANY (goes || waits) ORDER BY l.id
	LOOP
		IF m.deferred_at IS NOT NULL THEN
			m.names := m.deleted_tags || m.names;
		ELSE
			m.deleted_by := who.account_id;
		END IF;
		UPDATE manifest l SET deleted_at = CASE WHEN NOT m.waiting THEN now() END,
			deferred_at = CASE WHEN m.waiting THEN now() END, deleted_by = m.deleted_by,
			deleted_tags = m.names, deleted_unused = NULL, untagged_at = m.untagged_at,
			deletion_run = CASE WHEN m.untagged_at IS NULL THEN run ELSE l.deletion_run END,
			deletion_rule = CASE WHEN m.deferred_at IS NULL THEN why ->> 'rule' ELSE l.deletion_rule END
		WHERE l.id = m.id;
		PERFORM record(who, CASE WHEN m.waiting THEN 'manifest.defer' ELSE 'manifest.delete' END, namespace,
			       in_package, why || jsonb_build_object('tags', m.names, 'digest',
			       digest_text(m.algorithm, m.digest)));
	END LOOP;
END $$;

CREATE OR REPLACE FUNCTION versions_take(who actor, in_package bigint, goes bigint[], waits bigint[], why jsonb)
RETURNS void LANGUAGE sql AS $$
	SELECT versions_take(who, in_package, goes, waits, why, false)
$$;

-- Executes version_plan(), and plans again after locking to account for concurrent pushes.
CREATE OR REPLACE FUNCTION versions_delete(who actor, in_package bigint, which bigint, mode smallint,
	anyway boolean, p_force boolean, OUT status smallint, OUT goes bigint[], OUT waits bigint[], OUT needs bigint[])
LANGUAGE plpgsql AS $$
DECLARE
	locked bigint[] := '{}';
BEGIN
	PERFORM deletion_check();
	PERFORM deletions_lock(in_package);
	FOR attempt IN 1 .. 4 LOOP
		SELECT p.* INTO status, goes, waits, needs
		FROM version_plan(in_package, which, mode, anyway, '{}', p_force) p;
		IF status <> 0 THEN
			RETURN;
		ELSIF goes || waits <@ locked THEN
			PERFORM versions_take(who, in_package, goes, waits, '{}', p_force);
			UPDATE manifest m SET deleted_unused = true
			WHERE m.id = which AND mode = :VERSION_DEFER AND waits = '{}' AND m.subject_digest IS NOT NULL;
			PERFORM vex_withdraw(in_package, which)
			WHERE waits = '{}' OR referrer_protected_by(which, '{}') IS NULL;
			RETURN;
		END IF;
		locked := goes || waits;
		PERFORM versions_lock(locked);
	END LOOP;
	RAISE EXCEPTION 'version % is being pushed', which USING ERRCODE = '40001';
END $$;

-- The same for the REST API, with one row per version. The first row has the status. effect: 1 deleted, 2 deferred, 3
-- an index that references it and keeps it, 4 an attachment of a deleted version that stays, 5 the image that protects
-- it as a referrer, 6 the version itself if it waits for a hold. `anyway` also forces it. `dry` changes nothing.
CREATE OR REPLACE FUNCTION version_remove(who actor, in_package bigint, which bigint, mode smallint,
	anyway boolean, dry boolean, without bigint[])
RETURNS TABLE (status smallint, effect smallint, id bigint, algorithm smallint, digest bytea, tags text) LANGUAGE
plpgsql ROWS 10 AS $$
#variable_conflict use_column
DECLARE
	p record;
	stays bigint[] := '{}';
BEGIN
	IF dry THEN
		SELECT * INTO p FROM version_plan(in_package, which, mode, anyway, without, anyway);
		PERFORM plan_admit(in_package, p.goes, p.waits, anyway);
	ELSE
		SELECT * INTO p FROM versions_delete(who, in_package, which, mode, anyway, anyway);
	END IF;
	-- A protection is reported first, because the remedy for the last tagged version would override it too.
	IF p.status = 3 THEN
		PERFORM plan_admit(in_package, q.goes, q.waits, false)
		FROM version_plan(in_package, which, mode, true, without, false) q;
	END IF;
	IF cardinality(p.goes) > 0 THEN
		stays := ARRAY(SELECT r.id FROM versions_about(in_package, p.goes) AS r(id)
			WHERE r.id <> ALL (p.goes || without) LIMIT 1000);
	END IF;
	RETURN QUERY SELECT p.status::smallint, 0::smallint, NULL::bigint, NULL::smallint, NULL::bytea, NULL::text;
	RETURN QUERY SELECT NULL::smallint, e.effect::smallint, m.id, m.algorithm, m.digest,
		CASE WHEN m.deleted_at IS NULL AND m.deferred_at IS NULL THEN (SELECT json_agg(t.name)
			FROM (SELECT t.name FROM tag t WHERE t.manifest_id = m.id ORDER BY t.name LIMIT 1000) t)
			ELSE to_json(m.deleted_tags[1:1000]) END::text
	FROM (SELECT 1 AS effect, unnest(p.goes) AS id UNION ALL SELECT 2, unnest(p.waits)
		UNION ALL SELECT 3, unnest(p.needs) UNION ALL SELECT 4, unnest(stays)
		UNION ALL SELECT 5, referrer_protected_by(which, without)
			WHERE mode <> :VERSION_REVOKE AND (p.status = 2 OR p.waits <> '{}')
		UNION ALL SELECT 6, which WHERE p.waits <> '{}' AND NOT anyway
			AND version_waits_for_hold(in_package, which)) e
	CROSS JOIN LATERAL (SELECT * FROM manifest WHERE manifest.id = e.id LIMIT 1) m
	ORDER BY e.effect, m.id DESC;
END $$;

-- status: 0 done, 1 no such deleted version, 2 denied, 3 a live or restorable index (needed_by) references it
CREATE OR REPLACE FUNCTION version_purge(who actor, in_package bigint, which bigint, p_force boolean,
	OUT status smallint, OUT needed_by_algorithm smallint, OUT needed_by_digest bytea)
LANGUAGE plpgsql AS $$
DECLARE
	namespace bigint := (SELECT p.namespace_id FROM package p WHERE p.id = in_package);
	m record;
	forced jsonb;
BEGIN
	PERFORM deletion_check();
	PERFORM deletions_lock(in_package);
	SELECT l.algorithm, l.digest, l.deleted_tags, l.deferred_at INTO m FROM manifest l
	WHERE l.id = which AND l.package_id = in_package
	AND (l.deleted_at > to_timestamp(0) OR l.deferred_at IS NOT NULL) FOR UPDATE;
	IF NOT FOUND THEN
		status := 1;
		RETURN;
	ELSIF NOT may_purge(who, namespace) THEN
		status := 2;
		RETURN;
	END IF;
	SELECT i.algorithm, i.digest INTO needed_by_algorithm, needed_by_digest FROM manifest_child c
	CROSS JOIN LATERAL (SELECT l.id, l.algorithm, l.digest, l.deleted_at FROM manifest l
		WHERE l.id = c.manifest_id LIMIT 1) i
	WHERE c.package_id = in_package AND c.algorithm = m.algorithm AND c.digest = m.digest
	AND (i.deleted_at IS NULL OR i.deleted_at > to_timestamp(0)) ORDER BY i.id LIMIT 1;
	IF NOT FOUND AND m.deferred_at IS NOT NULL THEN
		RAISE EXCEPTION 'version % is deferred', which USING ERRCODE = 'PH412';
	ELSIF FOUND THEN
		status := 3;
		RETURN;
	END IF;
	forced := deletion_admit(in_package, ARRAY[which], NULL, p_force);
	UPDATE manifest l SET deleted_at = to_timestamp(0) WHERE l.id = which;
	PERFORM purged_blobs_unlink(in_package, ARRAY[which]);
	PERFORM record(who, 'manifest.purge', namespace, in_package,
		forced || jsonb_build_object('tags', m.deleted_tags, 'digest',
		       digest_text(m.algorithm, m.digest)));
	status := 0;
END $$;
