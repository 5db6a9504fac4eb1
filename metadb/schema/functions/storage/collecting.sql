-- Garbage collection, in independent steps:
--
--   upload ──24 h without progress──▶ instance and object marked dead
--   deleted package ──window──▶ its tags are removed, its manifests are marked deleted
--   deleted manifest ──window──▶ row removed; its links are queued for review
--   link ──unprotected, in no manifest──▶ row removed; its blob is queued for review
--   blob ──without a link──▶ row removed, instance and object marked dead
--   dead instance ──window──▶ its replicas are deleted on every node ──▶ chunk and instance rows removed
--
-- Each step locks a row, checks it again in a NEW statement, and then deletes it. Batches are in key order, locked rows
-- are skipped, and each function handles one kind of row, which preserves the global lock order. Purged objects have a
-- deletion time in the distant past, so they are collected immediately.
--
-- A push that was in progress when its package was deleted may still add rows. Each package is therefore checked once
-- more, after longer than any statement can run.

-- Expires uploads. An append updates expires_at, so the row lock serializes the two and the later one sees the change.
CREATE OR REPLACE FUNCTION uploads_expire(most integer) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	gens bigint[];
	left_in smallint[];
BEGIN
	WITH late AS (
		SELECT id FROM upload WHERE expires_at <= deletion_time()
		ORDER BY expires_at LIMIT most FOR UPDATE SKIP LOCKED
	), gone AS (
		DELETE FROM upload u USING late WHERE u.id = late.id
		RETURNING u.gen, u.quota_home, u.package_id, u.unrecorded
	), counted AS (
		INSERT INTO quota_change (kind, id) SELECT DISTINCT k.kind, k.id FROM gone g
		CROSS JOIN LATERAL (VALUES (1, g.package_id), (2, g.quota_home)) k(kind, id)
		WHERE g.quota_home IS NOT NULL
	)
	SELECT array_agg(gen), ARRAY(SELECT unnest(unrecorded) FROM gone) INTO gens, left_in FROM gone;
	PERFORM objects_end(gens);
	UPDATE instance SET dead_at = now() WHERE gen = ANY (gens);
	PERFORM partitions_due(left_in, 0, false);
	RETURN coalesce(cardinality(gens), 0);
END $$;

-- Removes manifests that were deleted more than `trash` ago, unless a tag or an index (even a deleted one) references
-- them. The children of a removed index follow in the next round.
CREATE OR REPLACE FUNCTION manifests_collect(trash interval, most integer) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	ids bigint[];
BEGIN
	IF NOT adopted() THEN
		RETURN 0;
	END IF;
	ids := ARRAY(SELECT m.id FROM manifest m WHERE m.deleted_at <= deletion_time() - trash
		AND NOT EXISTS (SELECT FROM manifest_child c WHERE c.package_id = m.package_id
			AND c.algorithm = m.algorithm AND c.digest = m.digest)
		AND CASE WHEN m.kind = :MANIFEST_INDEX THEN NOT block_needs_index(m.id, m.digest) ELSE true END
		ORDER BY m.deleted_at LIMIT most);
	IF cardinality(ids) = 0 THEN
		RETURN 0;
	END IF;
	PERFORM FROM package_blob l
	WHERE (l.package_id, l.algorithm, l.digest) IN (
		SELECT r.package_id, r.algorithm, r.digest FROM manifest_blob r
		WHERE r.manifest_id = ANY (ids))
	ORDER BY l.package_id, l.algorithm, l.digest FOR NO KEY UPDATE;
	ids := ARRAY(SELECT m.id FROM manifest m WHERE m.id = ANY (ids)
		ORDER BY m.package_id, m.algorithm, m.digest FOR UPDATE SKIP LOCKED);
	ids := ARRAY(SELECT m.id FROM manifest m
		WHERE m.id = ANY (ids) AND m.deleted_at <= deletion_time() - trash
		AND NOT EXISTS (SELECT FROM tag t WHERE t.manifest_id = m.id)
		AND NOT EXISTS (SELECT FROM manifest_child c WHERE c.package_id = m.package_id
			AND c.algorithm = m.algorithm AND c.digest = m.digest));
	UPDATE package_blob l SET review_at = now(), released_at = now() FROM manifest_blob r
	WHERE r.manifest_id = ANY (ids) AND l.package_id = r.package_id
	AND l.algorithm = r.algorithm AND l.digest = r.digest;
	DELETE FROM manifest WHERE id = ANY (ids);
	RETURN cardinality(ids);
END $$;

-- Removes blob links whose protection has expired and that no manifest references. A referenced link leaves the review
-- queue until that manifest is removed. seen: the number of links examined.
CREATE OR REPLACE FUNCTION links_collect(most integer, OUT seen bigint, OUT gone bigint) LANGUAGE plpgsql AS $$
DECLARE
	packages bigint[];
	algs smallint[];
	digs bytea[];
BEGIN
	seen := 0;
	gone := 0;
	IF NOT adopted() THEN
		RETURN;
	END IF;
	WITH due AS (
		SELECT package_id, algorithm, digest FROM package_blob
		WHERE review_at <= deletion_time() ORDER BY review_at LIMIT most
	), locked AS (
		SELECT l.package_id, l.algorithm, l.digest FROM package_blob l
		JOIN due USING (package_id, algorithm, digest)
		ORDER BY l.package_id, l.algorithm, l.digest FOR UPDATE OF l SKIP LOCKED
	)
	SELECT count(*), array_agg(package_id), array_agg(algorithm), array_agg(digest)
	INTO seen, packages, algs, digs FROM locked;
	PERFORM blob_reference_awaited(k.package_id, k.algorithm, k.digest)
	FROM unnest(packages, algs, digs) AS k(package_id, algorithm, digest)
	CROSS JOIN LATERAL (SELECT FROM manifest_foreign_blob f WHERE f.package_id = k.package_id
		AND f.algorithm = k.algorithm AND f.digest = k.digest LIMIT 1) f;
	WITH freed AS (
		DELETE FROM package_blob l USING unnest(packages, algs, digs) AS k(package_id, algorithm, digest)
		WHERE l.package_id = k.package_id AND l.algorithm = k.algorithm AND l.digest = k.digest
		AND l.protect_until <= now()
		AND NOT EXISTS (SELECT FROM manifest_blob r WHERE r.package_id = k.package_id
			AND r.algorithm = k.algorithm AND r.digest = k.digest)
		RETURNING l.algorithm, l.digest, l.package_id, l.counted_in, l.counted_for
	), counted AS (
		INSERT INTO usage_change (package_id, algorithm, digest, size, old_home, old_version)
		SELECT f.package_id, f.algorithm, f.digest, b.size, f.counted_in, f.counted_for FROM freed f
		CROSS JOIN LATERAL (SELECT blob.size FROM blob WHERE blob.algorithm = f.algorithm
			AND blob.digest = f.digest LIMIT 1) b
		WHERE f.counted_in IS NOT NULL
	), changed AS (
		INSERT INTO rights_change (xid, subject)
		SELECT DISTINCT pg_current_xact_id(), package_id * 10 + :SUBJECT_PACKAGE FROM freed
		ON CONFLICT DO NOTHING
	), noted AS (
		INSERT INTO blob_review (algorithm, digest)
		SELECT DISTINCT algorithm, digest FROM freed ORDER BY 1, 2
		ON CONFLICT (algorithm, digest) DO UPDATE SET digest = excluded.digest
	)
	SELECT count(*) INTO gone FROM freed;
	UPDATE package_blob l SET (review_at, released_at) =
		(SELECT greatest(l.protect_until, now()), l.released_at WHERE NOT link_referenced(l))
	FROM unnest(packages, algs, digs) AS k(package_id, algorithm, digest)
	WHERE l.package_id = k.package_id AND l.algorithm = k.algorithm AND l.digest = k.digest;
END $$;

-- Removes blobs that have no links left. A blob that is locked by a commit of the same digest stays in the queue.
CREATE OR REPLACE FUNCTION blobs_collect(most integer, OUT seen bigint, OUT gone bigint) LANGUAGE plpgsql AS $$
DECLARE
	algs smallint[];
	digs bytea[];
	locked_algs smallint[];
	locked_digs bytea[];
	gens bigint[];
	objects bigint[];
BEGIN
	seen := 0;
	gone := 0;
	IF NOT adopted() THEN
		RETURN;
	END IF;
	SELECT count(*), array_agg(algorithm), array_agg(digest) INTO seen, algs, digs
	FROM (SELECT algorithm, digest FROM blob_review ORDER BY algorithm, digest LIMIT most
		FOR UPDATE SKIP LOCKED) AS q;
	SELECT array_agg(algorithm), array_agg(digest) INTO locked_algs, locked_digs
	FROM (SELECT b.algorithm, b.digest FROM blob b
		JOIN unnest(algs, digs) AS k(algorithm, digest) USING (algorithm, digest)
		ORDER BY b.algorithm, b.digest FOR UPDATE OF b SKIP LOCKED) AS q;
	WITH freed AS (
		DELETE FROM blob b USING unnest(locked_algs, locked_digs) AS k(algorithm, digest)
		WHERE b.algorithm = k.algorithm AND b.digest = k.digest
		AND NOT EXISTS (SELECT FROM package_blob l
			WHERE l.algorithm = k.algorithm AND l.digest = k.digest)
		RETURNING b.gen, b.object
	)
	SELECT array_agg(gen), array_agg(object) INTO gens, objects FROM freed;
	IF cardinality(array_remove(objects, NULL)) > 0 THEN
		PERFORM objects_end(objects);
	END IF;
	UPDATE instance SET dead_at = CASE WHEN objects[array_position(gens, gen)] IS NULL THEN now()
		ELSE instance_dead_at(gen, objects[array_position(gens, gen)]) END
	WHERE gen = ANY (gens);
	gone := coalesce(cardinality(gens), 0);
	DELETE FROM blob_review q USING (
		SELECT * FROM unnest(locked_algs, locked_digs)
		UNION ALL
		SELECT k.algorithm, k.digest FROM unnest(algs, digs) AS k(algorithm, digest)
		WHERE NOT EXISTS (SELECT FROM blob b
			WHERE b.algorithm = k.algorithm AND b.digest = k.digest)
	) AS k(algorithm, digest)
	WHERE q.algorithm = k.algorithm AND q.digest = k.digest;
END $$;

-- Lists the chunks of instances that have been dead for `trash`: whole instances, about `most` chunks. An instance
-- without chunks yields one row without a digest. A dead instance is never revived, so nothing is locked while the
-- nodes delete.
CREATE OR REPLACE FUNCTION purge_list(trash interval, most bigint)
RETURNS TABLE (gen bigint, part smallint, digest bytea) LANGUAGE sql STABLE AS $$
	SELECT t.gen, c.part, c.digest FROM (
		SELECT s.gen, sum(s.chunks) OVER (ORDER BY s.dead_at, s.gen) - s.chunks AS before FROM (
			SELECT i.gen, i.dead_at,
				(SELECT count(*) FROM chunk c WHERE c.gen = i.gen) AS chunks
			FROM instance i WHERE i.dead_at <= deletion_time() - (SELECT deletion_delay(trash))
			ORDER BY i.dead_at, i.gen LIMIT 200) s) t
	LEFT JOIN chunk c ON c.gen = t.gen
	WHERE t.before < most AND adopted()
	ORDER BY t.gen, c.idx
$$;

-- Removes these gens after all nodes were sent their deletions. Nodes that did not confirm are queued for repair.
-- The result omits the probe's gens, which died before 1970, so that they are neither logged nor counted as activity.
CREATE OR REPLACE FUNCTION purge_finish(gens bigint[], owing_parts smallint[], owing_nodes integer[])
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	n bigint;
BEGIN
	IF NOT adopted() THEN
		RETURN 0;
	END IF;
	-- A gateway in another mode may have committed an upload that has an object as a duplicate of an existing blob.
	PERFORM objects_end(ARRAY(SELECT id FROM object WHERE id = ANY (gens) AND digest IS NULL));
	PERFORM FROM instance i WHERE i.gen = ANY (gens) AND i.dead_at IS NOT NULL
	ORDER BY i.gen FOR UPDATE;
	DELETE FROM chunk c USING instance i
	WHERE c.gen = ANY (gens) AND i.gen = c.gen AND i.dead_at IS NOT NULL;
	WITH gone AS (DELETE FROM instance i WHERE i.gen = ANY (gens) AND i.dead_at IS NOT NULL RETURNING i.dead_at)
	SELECT count(*) INTO n FROM gone WHERE dead_at >= to_timestamp(0);
	IF cardinality(owing_parts) > 0 THEN
		PERFORM owes_add(owing_parts, owing_nodes);
	END IF;
	RETURN n;
END $$;

-- Deletes at most `most` manifests of one deleted package, each index before its children. seen: the packages examined;
-- gone: the manifests deleted. A purged package is collected immediately, including versions that were deleted earlier,
-- and is also checked once more.
CREATE OR REPLACE FUNCTION packages_collect(trash interval, most integer, OUT seen bigint, OUT gone bigint)
LANGUAGE plpgsql AS $$
DECLARE
	p package;
	ids bigint[];
	links integer;
BEGIN
	seen := 0;
	gone := 0;
	IF NOT adopted() THEN
		RETURN;
	END IF;
	SELECT * INTO p FROM package WHERE collect_at <= deletion_time() - trash AND NOT hooks_need_versions(package)
	ORDER BY collect_at LIMIT 1 FOR UPDATE SKIP LOCKED;
	IF NOT FOUND THEN
		RETURN;
	END IF;
	seen := 1;
	DELETE FROM package_readme WHERE package_id = p.id;
	DELETE FROM package_retention WHERE package_id = p.id;
	DELETE FROM quota WHERE kind = :USAGE_PACKAGE AND id = p.id;
	IF NOT p.emptied THEN
		UPDATE package SET emptied = true WHERE id = p.id;
	END IF;
	ids := ARRAY(SELECT m.id FROM manifest m WHERE m.package_id = p.id
		AND (m.deleted_at IS NULL OR (p.purged_at IS NOT NULL AND m.deleted_at > to_timestamp(0)))
		AND NOT EXISTS (SELECT FROM manifest_child c JOIN manifest i ON i.id = c.manifest_id
			WHERE c.package_id = m.package_id AND c.algorithm = m.algorithm
			AND c.digest = m.digest AND i.deleted_at IS NULL)
		ORDER BY m.algorithm, m.digest LIMIT most FOR UPDATE OF m);
	gone := cardinality(ids);
	IF gone > 0 THEN
		DELETE FROM tag WHERE manifest_id = ANY (ids);
		UPDATE manifest SET deferred_at = NULL, deleted_by = p.deleted_by, deleted_tags = '{}',
			untagged_at = NULL,
			deleted_at = CASE WHEN p.purged_at IS NULL THEN p.deleted_at ELSE to_timestamp(0) END
		WHERE id = ANY (ids);
		RETURN;
	END IF;
	-- No push to a purged package can finish, so its links need no protection.
	UPDATE package_blob SET protect_until = now(), review_at = to_timestamp(0) WHERE ctid = ANY (ARRAY(
		SELECT l.ctid FROM package_blob l WHERE p.purged_at IS NOT NULL AND l.package_id = p.id
		AND l.protect_until > now() LIMIT most FOR NO KEY UPDATE SKIP LOCKED));
	GET DIAGNOSTICS links = ROW_COUNT;
	IF links < most THEN
		UPDATE package SET collect_at = CASE WHEN p.deleted_at > now() - interval '10 minutes'
			THEN CASE WHEN p.purged_at IS NULL THEN greatest(p.deleted_at, now() - trash)
				ELSE now() - trash END + interval '10 minutes' END
		WHERE id = p.id;
	END IF;
END $$;

-- If the keeper has not yet accounted for the blobs of a removed version, it recounts the whole package. The
-- temporary rows that children_absent() creates and deletes have no blobs.
CREATE OR REPLACE FUNCTION manifest_blobs_go() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
DECLARE
	ids bigint[] := ARRAY(SELECT g.id FROM gone g WHERE g.media_type <> '');
BEGIN
	IF cardinality(ids) = 0 THEN
		RETURN NULL;
	END IF;
	IF EXISTS (SELECT FROM quota_begun) THEN	-- usage_look() may not have seen these versions yet
		PERFORM quota_release(r.package_id, r.algorithm, r.digest) FROM manifest_blob r
		WHERE r.manifest_id = ANY (ids);
	END IF;
	DELETE FROM manifest_blob r WHERE r.manifest_id = ANY (ids);
	INSERT INTO usage_due (package_id)
	SELECT DISTINCT d.package_id FROM usage_due d WHERE d.manifest_id = ANY (ids);
	RETURN NULL;
END $$;

-- This trigger replaces foreign keys. A foreign key would look up, lock and write the referenced row for each new row,
-- although the writer already holds it:
--
--   manifest_blob → package_blob   manifest_push() locks the links: blobs_missing()
--   tag → manifest                 the transaction that sets a tag has stored or locked the manifest
--   package_blob → blob            a commit has created or locked the blob: blob_adopt(), blob_mount()
--   blob → instance                a commit deletes the upload that owned the instance
--
-- Deletions bear the cost instead. As with a foreign key, a deletion waits for the transactions that lock its rows and
-- then sees what they wrote, because a trigger's statements take a new snapshot. metadb/cluster/consistency.c also
-- checks these references.
CREATE OR REPLACE FUNCTION still_needed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
DECLARE
	needed boolean;
BEGIN	-- always index probes, whatever the size of the tables when the plan was cached
	IF TG_TABLE_NAME = 'package_blob' THEN
		needed := EXISTS (SELECT FROM gone g CROSS JOIN LATERAL (SELECT FROM manifest_blob r
			WHERE r.package_id = g.package_id AND r.algorithm = g.algorithm AND r.digest = g.digest
			LIMIT 1) r);
	ELSIF TG_TABLE_NAME = 'manifest' THEN
		needed := EXISTS (SELECT FROM gone g CROSS JOIN LATERAL (SELECT FROM tag r
			WHERE r.manifest_id = g.id LIMIT 1) r);
	ELSIF TG_TABLE_NAME = 'blob' THEN
		needed := EXISTS (SELECT FROM gone g CROSS JOIN LATERAL (SELECT FROM package_blob r
			WHERE r.algorithm = g.algorithm AND r.digest = g.digest LIMIT 1) r);
	ELSE
		needed := EXISTS (SELECT FROM gone g CROSS JOIN LATERAL (SELECT FROM blob r
			WHERE r.gen = g.gen LIMIT 1) r);
	END IF;
	IF needed THEN
		RAISE EXCEPTION 'cannot delete a row of % that is still referenced', TG_TABLE_NAME
			USING ERRCODE = 'foreign_key_violation';
	END IF;
	RETURN NULL;
END $$;
