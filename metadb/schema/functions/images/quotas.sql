-- Quotas on the bytes of an account or package, and on the number of versions in a package.
--
--   push, mount, finished upload ──▶ quota_change ──quota_step(), every two seconds──▶ quota_sum
--   usage_sum changes ──▶ quota_change without bytes ──quota_step()──▶ quota_sum, recounted
--
-- Gateways check the quota before they accept data, so data that is already in flight may exceed it. A check reads the
-- stored sum plus the changes since, so its cost does not depend on how much was pushed earlier. Each push appends a
-- row, so pushes never wait for each other. A sum's `seen` column records which transactions it includes, so each
-- change counts exactly once.
--
-- Usage is the sum of the layers in usage_sum (usage.sql), the manifests of live versions, and layers that are in no
-- counted version yet. Unfinished uploads count too, or they could fill the disks until they expire. Recorded changes
-- can be wrong when two clients push the same blob at once, and older programs or another server may have recorded
-- none; the recount corrects that seconds later.
--
-- Mounts, manifests, restores and transfers add bytes without an upload. They record their changes first and then call
-- quota_enforce(), which rolls them back if they added something that does not fit. Deletions are never rejected.

-- Returns the package's account if either of the two has a quota.
CREATE OR REPLACE FUNCTION quota_home(of_package bigint) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT p.namespace_id FROM package p WHERE p.id = of_package
		AND (EXISTS (SELECT FROM quota q WHERE q.kind = :USAGE_ACCOUNT AND q.id = p.namespace_id OFFSET 0)
			OR EXISTS (SELECT FROM quota q WHERE q.kind = :USAGE_PACKAGE AND q.id = p.id OFFSET 0)));
END $$;

-- Records bytes that were added to an account and its package, or removed if negative, for those that have a quota.
CREATE OR REPLACE FUNCTION quota_add(home bigint, to_home bigint, in_package bigint, to_package bigint)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO quota_change (kind, id, bytes) SELECT c.kind, c.id, c.bytes
	FROM (VALUES (:USAGE_PACKAGE::smallint, in_package, to_package),
		(:USAGE_ACCOUNT::smallint, home, to_home)) c(kind, id, bytes)
	WHERE c.bytes <> 0 AND EXISTS (SELECT FROM quota q WHERE q.kind = c.kind AND q.id = c.id OFFSET 0);
END $$;

-- Has a row if the account's usage_sum includes the blob as live. Callers inline it.
CREATE OR REPLACE FUNCTION quota_share(p_home bigint, p_algorithm smallint, p_digest bytea) RETURNS SETOF usage_share
LANGUAGE sql STABLE AS $$
	SELECT * FROM usage_share
	WHERE algorithm = p_algorithm AND digest = p_digest AND namespace_id = p_home AND live > 0 OFFSET 0
$$;

-- Records that these distinct blobs count for a package and its account from now on, as far as they did not already.
-- p_noted bytes were recorded during their upload.
CREATE OR REPLACE FUNCTION quota_blobs(p_package_id bigint, p_algorithms smallint[], p_digests bytea[], p_noted bigint)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	home bigint := quota_home(p_package_id);
	added record;
BEGIN
	IF home IS NULL THEN
		RETURN;
	END IF;
	WITH b AS MATERIALIZED (SELECT d.alg, d.dig, l.size, k.counted_in,
			EXISTS (SELECT FROM quota_share(home, d.alg, d.dig))
			OR EXISTS (SELECT FROM quota_begun q WHERE q.namespace_id = home AND q.algorithm = d.alg
				AND q.digest = d.dig OFFSET 0) AS in_account,
			EXISTS (SELECT FROM quota_begun q WHERE q.namespace_id = home AND q.algorithm = d.alg
				AND q.digest = d.dig AND q.package_id = p_package_id OFFSET 0) AS begun
		FROM unnest(p_algorithms, p_digests) AS d(alg, dig)
		CROSS JOIN LATERAL (SELECT l.size FROM blob l WHERE l.algorithm = d.alg AND l.digest = d.dig LIMIT 1) l
		LEFT JOIN LATERAL (SELECT l.counted_in FROM package_blob l WHERE l.package_id = p_package_id
			AND l.algorithm = d.alg AND l.digest = d.dig AND l.counted_for > 0 LIMIT 1) k ON true
	), inserted AS (
		INSERT INTO quota_begun (namespace_id, algorithm, digest, package_id, size)
		SELECT home, b.alg, b.dig, p_package_id, b.size FROM b
		WHERE NOT b.begun AND b.counted_in IS DISTINCT FROM home ORDER BY b.alg, b.dig
		ON CONFLICT (namespace_id, algorithm, digest, package_id) DO NOTHING
	)
	SELECT coalesce(sum(b.size) FILTER (WHERE NOT b.in_account), 0)::bigint AS account,
		coalesce(sum(b.size) FILTER (WHERE NOT b.begun AND b.counted_in IS NULL), 0)::bigint AS package
	INTO added FROM b;
	PERFORM quota_add(home, added.account - p_noted, p_package_id, added.package - p_noted);
END $$;

-- quota_blobs() for one blob.
CREATE OR REPLACE FUNCTION quota_blob(into_package bigint, alg smallint, dig bytea, noted bigint)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM quota_blobs(into_package, ARRAY[alg], ARRAY[dig], noted);
END $$;

-- Records manifest bytes that were added to an account and a package (NULL: none), or removed if negative.
CREATE OR REPLACE FUNCTION quota_manifests_add(p_home bigint, p_package_id bigint, p_bytes bigint)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO quota_change (kind, id, bytes, manifests) SELECT c.kind, c.id, p_bytes, true
	FROM (VALUES (:USAGE_PACKAGE::smallint, p_package_id), (:USAGE_ACCOUNT::smallint, p_home)) c(kind, id)
	WHERE EXISTS (SELECT FROM quota q WHERE q.kind = c.kind AND q.id = c.id OFFSET 0);
END $$;

-- Bytes of the live manifests of an account (p_package_id 0) or a package: the stored sum plus the queued changes.
-- Until manifests_counted(), it lacks the versions that the keeper has not reached, except for 10,000 of a package.
CREATE OR REPLACE FUNCTION quota_manifests_count(p_home bigint, p_package_id bigint)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
	upto bigint := coalesce((SELECT manifests_upto FROM usage_place), 0);
BEGIN
	IF p_package_id <> 0 THEN
		RETURN (SELECT coalesce(sum(bytes), 0) FROM (
			SELECT bytes FROM manifest_sum WHERE kind = :USAGE_PACKAGE AND id = p_package_id
			UNION ALL SELECT bytes FROM manifest_change
				WHERE package_id = p_package_id AND manifest_id <= upto
			UNION ALL (SELECT size FROM manifest WHERE NOT coalesce(manifests_counted(), false)
				AND (package_id, id) > (p_package_id, upto) AND package_id <= p_package_id
				AND deleted_at IS NULL ORDER BY package_id, id LIMIT 10000)) parts);
	END IF;
	RETURN (SELECT coalesce(sum(bytes), 0) FROM (
		SELECT bytes FROM manifest_sum WHERE kind = :USAGE_ACCOUNT AND id = p_home
		UNION ALL SELECT CASE WHEN (SELECT p.namespace_id <> p_home OR p.deleted_at IS NOT NULL FROM package p
				WHERE p.id = c.package_id) THEN -coalesce(s.bytes, 0)
			WHEN c.moved THEN quota_manifests_count(p_home, c.package_id) - coalesce(s.bytes, 0)
			ELSE c.bytes END
		FROM (SELECT package_id, sum(bytes) AS bytes, bool_or(manifest_id = 0) AS moved FROM manifest_change
			WHERE namespace_id = p_home AND manifest_id <= upto GROUP BY package_id) c
		LEFT JOIN LATERAL (SELECT l.bytes FROM manifest_sum l
			WHERE l.kind = :USAGE_PACKAGE AND l.id = c.package_id AND l.home = p_home LIMIT 1) s ON true
	) parts);
END $$;

-- Raises PH403 if this transaction has added bytes to the account, or to the package (NULL: ignore its quota), and
-- that quota is now exceeded.
CREATE OR REPLACE FUNCTION quota_enforce(p_home bigint, p_package_id bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF EXISTS (SELECT FROM (SELECT k.package_id
			FROM (VALUES (:USAGE_PACKAGE::smallint, p_package_id, p_package_id),
				(:USAGE_ACCOUNT::smallint, p_home, 0)) k(kind, id, package_id)
			WHERE (SELECT sum(c.bytes) FROM quota_change c WHERE c.kind = k.kind AND c.id = k.id
				AND c.xact = pg_current_xact_id()) > 0 OFFSET 0) grown
		CROSS JOIN LATERAL quota_find(p_home, grown.package_id) q
		WHERE q.used > q.bytes AND (grown.package_id <> 0 OR NOT import_may_exceed_quota(p_package_id))) THEN
		RAISE EXCEPTION 'quota exceeded in account %', p_home USING ERRCODE = 'PH403';
	END IF;
END $$;

-- Records that the limit p_bytes of an account (p_package_id 0) or a package has rejected a push at this usage.
-- Repeated rejections write nothing, and none waits for a lock.
CREATE OR REPLACE FUNCTION quota_rejected(p_home bigint, p_package_id bigint, p_bytes bigint, p_used bigint)
RETURNS void LANGUAGE sql AS $$
	UPDATE quota SET rejected_at_bytes = p_used WHERE (kind, id) = (SELECT q.kind, q.id FROM quota q
		WHERE q.kind = CASE p_package_id WHEN 0 THEN :USAGE_ACCOUNT ELSE :USAGE_PACKAGE END
		AND q.id = coalesce(nullif(p_package_id, 0), p_home) AND q.bytes = p_bytes
		AND p_used < coalesce(q.rejected_at_bytes, q.bytes) FOR NO KEY UPDATE SKIP LOCKED)
$$;

-- Admits a mounted blob, or a pushed manifest with its layers, which count anew if only deleted versions had them.
-- p_new_bytes is the size of a new manifest; a trigger records that of a revived one.
CREATE OR REPLACE FUNCTION quota_admit_push(p_package_id bigint, p_new_bytes bigint, p_algorithms smallint[],
	p_digests bytea[])
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	home bigint := quota_home(p_package_id);
BEGIN
	IF home IS NOT NULL THEN
		PERFORM quota_manifests_add(home, p_package_id, p_new_bytes) WHERE p_new_bytes > 0;
		PERFORM quota_blobs(p_package_id, p_algorithms, p_digests, 0);
		PERFORM quota_enforce(home, p_package_id);
	END IF;
END $$;

-- Does this blob count if its package is live?
CREATE OR REPLACE FUNCTION quota_link_counts(l package_blob) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT l.deleted_at IS NULL
		AND (l.counted_for IS DISTINCT FROM 0 OR usage_version(l.package_id, l.algorithm, l.digest) > 0)
$$;

-- The layer bytes that are reserved for an account (p_package_id 0) or a package, or NULL.
CREATE OR REPLACE FUNCTION quota_floor(p_home bigint, p_package_id bigint) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT max(CASE p_package_id WHEN 0 THEN d.account_floor WHEN d.package_id THEN d.package_floor END)
		FROM usage_due d WHERE d.namespace_id = p_home AND d.account_floor IS NOT NULL);
END $$;

-- Would the package be under a quota in this account, and has it too many blobs to be admitted by one statement?
CREATE OR REPLACE FUNCTION quota_needs_steps(p_package_id bigint, p_home bigint) RETURNS boolean
LANGUAGE sql STABLE AS $$
	SELECT EXISTS (SELECT FROM quota WHERE (kind, id) IN ((:USAGE_ACCOUNT, p_home), (:USAGE_PACKAGE, p_package_id)))
		AND cardinality(usage_walk(p_package_id, 0::smallint, '', p_package_id, 200)) = 200
$$;

-- Measures what the next 500 blobs of such a package would add to an account. Returns false at the end, or as soon as
-- the package cannot fit. The state lasts for the transaction, during which keepers skip the affected accounts.
CREATE OR REPLACE FUNCTION quota_measure(p_package_id bigint, p_home bigint) RETURNS boolean LANGUAGE plpgsql
SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	m quota_measurement := nullif(current_setting('packhouse.measurement', true), '')::quota_measurement;
	p package;
BEGIN
	IF (m.package_id, m.home) IS DISTINCT FROM (p_package_id, p_home) THEN
		SELECT * INTO p FROM package WHERE id = p_package_id;
		PERFORM usage_lock(:LOCK_CLASS_ACCOUNT_USAGE, ARRAY[hashint8(p_home), hashint8(p.namespace_id)]);
		m := ROW(p.id, p_home, 0, '', 0, 0,
			coalesce((SELECT live FROM usage_sum WHERE kind = :USAGE_ACCOUNT AND id = p_home), 0), NULL);
		m.room := (SELECT bytes FROM quota WHERE kind = :USAGE_ACCOUNT AND id = p_home) - m.base
			- quota_manifests_count(p_home, 0) - CASE WHEN p.namespace_id = p_home AND p.deleted_at IS NULL
				THEN 0 ELSE quota_manifests_count(p_home, p.id) END;
	END IF;
	SELECT (array_agg(k.algorithm))[500], (array_agg(k.digest))[500], m.total + coalesce(sum(k.size), 0),
		m.added + coalesce(sum(k.size)
			FILTER (WHERE NOT EXISTS (SELECT FROM quota_share(p_home, k.algorithm, k.digest))), 0)
	INTO m.algorithm, m.digest, m.total, m.added
	FROM (SELECT l.algorithm, l.digest, CASE WHEN l.counted_for = 0 AND l.deleted_at IS NULL
				-- A shortcut: the first version that has the blob is usually live.
				AND (SELECT (SELECT v.deleted_at IS NULL FROM manifest v WHERE v.id = r.manifest_id)
					FROM manifest_blob r WHERE r.package_id = l.package_id
					AND r.algorithm = l.algorithm AND r.digest = l.digest LIMIT 1)
				OR quota_link_counts(l)
			THEN (SELECT b.size FROM blob b WHERE b.algorithm = l.algorithm AND b.digest = l.digest)
			END AS size
		FROM package_blob l WHERE (l.package_id, l.algorithm, l.digest) > (p_package_id, m.algorithm, m.digest)
		AND l.package_id <= p_package_id AND m.digest IS NOT NULL
		ORDER BY l.package_id, l.algorithm, l.digest LIMIT 500) k;
	PERFORM set_config('packhouse.measurement', m::text, true);
	RETURN m.digest IS NOT NULL AND (m.added > m.room) IS NOT TRUE;
END $$;

-- Admits such a package, and reserves its bytes until the keeper has counted them.
CREATE OR REPLACE FUNCTION quota_reserve(p_package_id bigint, p_home bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	m quota_measurement;
	late bigint;
	reserved bigint;
BEGIN
	WHILE quota_measure(p_package_id, p_home) LOOP	-- completes any measurement of the caller
	END LOOP;
	m := current_setting('packhouse.measurement')::quota_measurement;
	IF m.added > m.room THEN
		RAISE EXCEPTION 'quota exceeded in account %', p_home USING ERRCODE = 'PH403';
	END IF;
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_QUOTA, hashint8(p_home));
	-- The measurement may have missed the versions that were pushed or restored meanwhile.
	late := (SELECT coalesce(sum((SELECT b.size FROM blob b
			WHERE (b.algorithm, b.digest) = (r.algorithm, r.digest))), 0)
		FROM (SELECT DISTINCT algorithm, digest FROM manifest_blob WHERE manifest_id = ANY (ARRAY(
			SELECT manifest_id FROM usage_due WHERE package_id = p_package_id AND queued_at > now()))) r);
	DELETE FROM quota_begun WHERE namespace_id = p_home AND package_id = p_package_id;
	DELETE FROM usage_due WHERE namespace_id = p_home AND package_id = p_package_id AND manifest_id IS NULL;
	reserved := greatest(m.base, quota_floor(p_home, 0)) + m.added + late;
	UPDATE usage_due SET account_floor = reserved WHERE namespace_id = p_home AND account_floor IS NOT NULL;
	INSERT INTO usage_due (package_id, account_floor, package_floor)
	VALUES (p_package_id, reserved, m.total + late);
	PERFORM quota_keep(s.kind, s.id, true) FROM (SELECT kind, id FROM quota_sum
		WHERE (kind, id) IN ((:USAGE_ACCOUNT, p_home), (:USAGE_PACKAGE, p_package_id)) FOR NO KEY UPDATE) s;
	-- Blobs that uncounted pushes have, too, are subtracted. Those that two reservations share are not known, so
	-- the client must retry later.
	IF (SELECT q.used - q.bytes FROM quota_find(p_home, 0) q) > (SELECT coalesce(sum(b.size), 0)
		FROM (SELECT DISTINCT algorithm, digest, size FROM quota_begun WHERE namespace_id = p_home) b
		WHERE (SELECT quota_link_counts(l) FROM package_blob l
			WHERE (l.package_id, l.algorithm, l.digest) = (p_package_id, b.algorithm, b.digest))
		AND NOT EXISTS (SELECT FROM quota_share(p_home, b.algorithm, b.digest))) THEN
		RAISE EXCEPTION 'quota exceeded in account %', p_home USING ERRCODE =
			CASE WHEN reserved > m.base + m.added THEN 'PH425' ELSE 'PH403' END;
	END IF;
END $$;

-- The number of versions that a package can add under this limit; negative if it has too many. Unlike quota_full(),
-- which every push calls, it counts as far as the limit however far the keeper's count lags.
CREATE OR REPLACE FUNCTION quota_versions_left(p_package_id bigint, p_limit bigint)
RETURNS bigint LANGUAGE sql STABLE STRICT AS $$
	SELECT p_limit - coalesce(versions_at_most(p_package_id, false, p_limit + 2000), 0)
$$;

-- Up to 30 packages that the account's version limit closes to pushes. It examines the 1,000 largest.
CREATE OR REPLACE FUNCTION quota_full_packages(p_account bigint) RETURNS text[] LANGUAGE plpgsql STABLE
SET enable_sort = off AS $$
DECLARE
	most bigint := (SELECT q.versions FROM quota q WHERE q.kind = :USAGE_ACCOUNT AND q.id = p_account);
BEGIN
	RETURN ARRAY(SELECT p.name FROM (SELECT l.id FROM usage_sum l WHERE l.home = p_account AND most IS NOT NULL
			ORDER BY l.live DESC LIMIT 1000) s
		CROSS JOIN LATERAL (SELECT l.name FROM package l WHERE l.id = s.id AND l.deleted_at IS NULL
			AND l.namespace_id = p_account LIMIT 1) p
		WHERE versions_at_most(s.id, false, 2000) >= most LIMIT 30);
END $$;

-- Admits restored versions, or (NULL) a whole package that was restored or transferred. One request can add a lot, so
-- these wait for each other per account. A whole package is not checked against its own quota, which nobody could
-- raise while it is deleted.
CREATE OR REPLACE FUNCTION quota_admit(p_package_id bigint, p_versions bigint[]) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	home bigint := quota_home(p_package_id);
	own bigint := CASE WHEN p_versions IS NOT NULL THEN p_package_id END;
	most bigint := least((SELECT q.versions FROM quota q WHERE q.kind = :USAGE_ACCOUNT AND q.id = home),
		(SELECT q.versions FROM quota q WHERE q.kind = :USAGE_PACKAGE AND q.id = own));
BEGIN
	IF home IS NULL THEN
		RETURN;
	ELSIF quota_versions_left(p_package_id, most) < 0 THEN
		RAISE EXCEPTION 'too many versions in package %', p_package_id USING ERRCODE = 'PH403';
	ELSIF p_versions IS NULL AND quota_needs_steps(p_package_id, home) THEN
		PERFORM quota_reserve(p_package_id, home);
		RETURN;
	END IF;
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_QUOTA, hashint8(home));
	PERFORM quota_blobs(p_package_id, array_agg(b.algorithm), array_agg(b.digest), 0) FROM (
		SELECT r.algorithm, r.digest FROM unnest(p_versions) AS v(id)
		CROSS JOIN LATERAL (SELECT * FROM manifest_blob l WHERE l.manifest_id = v.id OFFSET 0) r
		UNION SELECT l.algorithm, l.digest FROM package_blob l
		WHERE p_versions IS NULL AND l.package_id = p_package_id AND quota_link_counts(l)) b;
	PERFORM quota_enforce(home, own);
END $$;

-- Counts the layer bytes of an account (in_package 0) or one of its packages, each blob once. The cost grows with the
-- blobs that are in no version yet. Hash and merge joins would scan the blobs of all accounts.
CREATE OR REPLACE FUNCTION quota_count(of_account bigint, in_package bigint) RETURNS bigint LANGUAGE plpgsql STABLE
SET enable_hashjoin = off SET enable_mergejoin = off AS $$
BEGIN
	RETURN greatest((SELECT s.live FROM usage_sum s WHERE s.kind = CASE in_package WHEN 0 THEN 2 ELSE 1 END
			AND s.id = CASE in_package WHEN 0 THEN of_account ELSE in_package END),
			quota_floor(of_account, in_package), 0)
		+ coalesce((SELECT sum(d.size) FROM (SELECT DISTINCT b.algorithm, b.digest, b.size FROM quota_begun b
			WHERE b.namespace_id = of_account AND (in_package = 0 OR b.package_id = in_package)) d
		WHERE in_package <> 0 OR NOT EXISTS (SELECT FROM quota_share(of_account, d.algorithm, d.digest))), 0)
		+ coalesce((SELECT sum(u.size) FROM upload u WHERE u.quota_home = of_account
			AND (in_package = 0 OR u.package_id = in_package)
			AND (SELECT p.deleted_at IS NULL FROM package p WHERE p.id = u.package_id)), 0);
END $$;

-- Returns the quota of an account (in_package 0) or one of its packages; `used` is NULL if there is none. any_quota and
-- any_package report whether the registry has any quota, and any package quota.
CREATE OR REPLACE FUNCTION quota_find(home bigint, in_package bigint, OUT bytes bigint, OUT warn_bytes bigint,
	OUT used bigint, OUT any_quota boolean, OUT any_package boolean, OUT versions bigint)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	its_kind smallint := CASE in_package WHEN 0 THEN :USAGE_ACCOUNT ELSE :USAGE_PACKAGE END;
	its_id bigint := CASE in_package WHEN 0 THEN home ELSE in_package END;
	kept quota_sum;
BEGIN
	any_quota := EXISTS (SELECT FROM quota);
	any_package := any_quota AND EXISTS (SELECT FROM quota q WHERE q.kind = :USAGE_PACKAGE);
	SELECT q.bytes, q.warn_bytes, q.versions INTO bytes, warn_bytes, versions FROM quota q
	WHERE q.kind = its_kind AND q.id = its_id;
	IF NOT FOUND THEN
		RETURN;
	END IF;
	SELECT * INTO kept FROM quota_sum s WHERE s.kind = its_kind AND s.id = its_id;
	IF quota_seen_here(kept.seen) THEN
		-- Read later and in-progress transactions separately: there may be millions since the oldest one.
		used := kept.used + coalesce((SELECT sum(c.bytes) FROM quota_change c WHERE c.kind = its_kind
				AND c.id = its_id AND c.xact >= pg_snapshot_xmax(kept.seen)), 0)
			+ coalesce((SELECT sum(l.bytes) FROM pg_snapshot_xip(kept.seen) x(id)
				CROSS JOIN LATERAL (SELECT sum(c.bytes) AS bytes FROM quota_change c
					WHERE c.kind = its_kind AND c.id = its_id AND c.xact = x.id) l), 0);
	ELSE
		used := quota_count(home, in_package) + quota_manifests_count(home, in_package);
	END IF;
END $$;

-- Was this snapshot taken on this server? Transaction IDs may start over after a restore.
CREATE OR REPLACE FUNCTION quota_seen_here(seen pg_snapshot) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN coalesce(pg_snapshot_xmax(seen) <= pg_snapshot_xmax(pg_current_snapshot()), false);
END $$;

-- Updates a sum by adding the recorded changes or, with `anew`, by recounting. One statement reads, deletes and writes,
-- so that it uses one snapshot. Adding changes schedules a later recount. Until manifests_counted(), a recount only
-- adds the recorded changes of manifests.
CREATE OR REPLACE FUNCTION quota_keep(its_kind smallint, its_id bigint, anew boolean)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	home bigint := CASE its_kind WHEN :USAGE_ACCOUNT THEN its_id
		ELSE (SELECT p.namespace_id FROM package p WHERE p.id = its_id) END;
	in_package bigint := CASE its_kind WHEN :USAGE_ACCOUNT THEN 0 ELSE its_id END;
	kept quota_sum;
	total bigint;
BEGIN
	SELECT * INTO kept FROM quota_sum s WHERE s.kind = its_kind AND s.id = its_id FOR NO KEY UPDATE SKIP LOCKED;
	IF NOT FOUND THEN	-- another keeper has the row, or the quota was removed
		DELETE FROM quota_change c WHERE c.kind = its_kind AND c.id = its_id
		AND NOT EXISTS (SELECT FROM quota_sum s WHERE s.kind = its_kind AND s.id = its_id);
		RETURN;
	ELSIF anew OR NOT quota_seen_here(kept.seen) THEN
		PERFORM quota_begun_prune(home, in_package);
		WITH taken AS (DELETE FROM quota_change c WHERE c.kind = its_kind AND c.id = its_id RETURNING c.*),
		m AS MATERIALIZED (SELECT CASE WHEN kept.manifest_bytes IS NULL OR NOT quota_seen_here(kept.seen)
				OR manifests_counted()
			THEN quota_manifests_count(home, in_package)
			ELSE kept.manifest_bytes + coalesce((SELECT sum(t.bytes) FROM taken t
				WHERE t.manifests AND NOT pg_visible_in_snapshot(t.xact, kept.seen)), 0) END AS bytes)
		UPDATE quota_sum s SET used = quota_count(home, in_package) + m.bytes, manifest_bytes = m.bytes,
			seen = pg_current_snapshot(), counted_at = now() FROM m
		WHERE s.kind = its_kind AND s.id = its_id RETURNING s.used INTO total;
	ELSE
		WITH taken AS (DELETE FROM quota_change c WHERE c.kind = its_kind AND c.id = its_id
			AND c.bytes IS NOT NULL RETURNING c.*)
		UPDATE quota_sum s SET (used, manifest_bytes) = (SELECT s.used + coalesce(sum(t.bytes), 0),
					s.manifest_bytes + coalesce(sum(t.bytes) FILTER (WHERE t.manifests), 0)
				FROM taken t WHERE NOT pg_visible_in_snapshot(t.xact, s.seen)),
			seen = pg_current_snapshot()
		WHERE s.kind = its_kind AND s.id = its_id RETURNING s.used INTO total;
		INSERT INTO quota_change (kind, id) SELECT its_kind, its_id WHERE NOT EXISTS (
			SELECT FROM quota_change c WHERE c.kind = its_kind AND c.id = its_id AND c.bytes IS NULL);
	END IF;
	PERFORM quota_warn(kept, home, total);
END $$;

-- Writes an audit event when the sum exceeds warn_bytes, and no other until it has been below again.
CREATE OR REPLACE FUNCTION quota_warn(kept quota_sum, home bigint, total bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	bound bigint := (SELECT q.warn_bytes FROM quota q WHERE q.kind = kept.kind AND q.id = kept.id);
BEGIN
	IF kept.warned IS DISTINCT FROM coalesce(total > bound, false) THEN
		UPDATE quota_sum s SET warned = NOT kept.warned WHERE s.kind = kept.kind AND s.id = kept.id;
		IF NOT kept.warned THEN
			PERFORM record(NULL, quota_whose(kept.kind, home) || '.quota_warned', home,
				CASE kept.kind WHEN :USAGE_PACKAGE THEN kept.id END,
				jsonb_build_object('used_size', total, 'warn_size', bound));
		END IF;
	END IF;
END $$;

-- The next sums that have recorded changes or, with p_recount, need a recount. A key has the kind in its top byte.
CREATE OR REPLACE FUNCTION quota_keys(p_after bigint, most integer, p_recount boolean) RETURNS bigint[]
LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
BEGIN
	RETURN ARRAY(SELECT c.kind::bigint << 56 | c.id FROM (SELECT DISTINCT kind, id FROM quota_change
		WHERE (kind, id) > (p_after >> 56, p_after << 8 >> 8) AND (bytes IS NULL) = p_recount
		ORDER BY kind, id LIMIT most) c);
END $$;

-- Updates these sums. Returns false, because no work remains for them.
CREATE OR REPLACE FUNCTION quota_step(p_keys bigint[], p_recount boolean) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM quota_keep((k >> 56)::smallint, k << 8 >> 8, p_recount) FROM unnest(p_keys) k;
	RETURN false;
END $$;

-- Schedules recounts after usage_sum has changed.
CREATE OR REPLACE FUNCTION quota_usage_changed(changes usage_change[]) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO quota_change (kind, id) SELECT k.kind, k.id FROM (SELECT DISTINCT l.kind, l.id
		FROM unnest(changes) c CROSS JOIN LATERAL (VALUES (:USAGE_PACKAGE::smallint, c.package_id),
			(:USAGE_ACCOUNT::smallint, c.old_home), (:USAGE_ACCOUNT::smallint, c.new_home)) l(kind, id)) k
	WHERE EXISTS (SELECT FROM quota q WHERE q.kind = k.kind AND q.id = k.id OFFSET 0);
END $$;

-- Deletes the rows of quota_begun, of an account (p_package_id 0) or a package, that usage_look() would leave behind:
-- the package was moved or deleted, the blob is counted already, or its versions were deleted again before it was.
CREATE OR REPLACE FUNCTION quota_begun_prune(p_home bigint, p_package_id bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM quota_begun q WHERE q.namespace_id = p_home AND p_package_id IN (0, q.package_id)
	AND (SELECT p.namespace_id <> p_home OR p.deleted_at IS NOT NULL
		OR (SELECT CASE WHEN l.counted_for > 0 THEN l.counted_in = p_home
			WHEN l.counted_for = 0
				THEN coalesce(usage_version(l.package_id, l.algorithm, l.digest), 0) = 0 END
		FROM package_blob l WHERE l.package_id = p.id AND l.algorithm = q.algorithm AND l.digest = q.digest)
		FROM package p WHERE p.id = q.package_id);
END $$;

-- Removes a blob from quota_begun, because it was deleted or its version was purged, and requests a recount. A locked
-- row is skipped: its holder is deleting it or reviewing it.
CREATE OR REPLACE FUNCTION quota_release(p_package_id bigint, p_algorithm smallint, p_digest bytea)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	home bigint := (SELECT p.namespace_id FROM package p WHERE p.id = p_package_id);
BEGIN
	DELETE FROM quota_begun q WHERE q.ctid = (SELECT l.ctid FROM quota_begun l WHERE l.namespace_id = home
		AND l.algorithm = p_algorithm AND l.digest = p_digest AND l.package_id = p_package_id
		FOR UPDATE SKIP LOCKED);
	IF FOUND THEN
		INSERT INTO quota_change (kind, id) VALUES (1, p_package_id), (2, home);
	END IF;
END $$;

-- Reviews blobs that were pushed an hour ago and are in no version yet. Those that still exist continue to count.
CREATE OR REPLACE FUNCTION quota_begun_review() RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE quota_begun q SET created_at = now() WHERE q.created_at < now() - interval '1 hour'
	AND EXISTS (SELECT FROM package_blob l WHERE l.package_id = q.package_id AND l.algorithm = q.algorithm
		AND l.digest = q.digest AND l.deleted_at IS NULL AND l.counted_for IS NULL
		OFFSET 0);	-- a join would scan all blobs
	WITH gone AS (
		DELETE FROM quota_begun q WHERE q.created_at < now() - interval '1 hour'
		RETURNING q.namespace_id, q.package_id
	)
	INSERT INTO quota_change (kind, id) SELECT DISTINCT k.kind, k.id FROM gone g
	CROSS JOIN LATERAL (VALUES (1, g.package_id), (2, g.namespace_id)) k(kind, id);
END $$;

-- Would this manifest exceed the version limit?
CREATE OR REPLACE FUNCTION quota_full(in_package bigint, alg smallint, dig bytea, most bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN NOT EXISTS (SELECT FROM manifest m WHERE m.package_id = in_package AND m.algorithm = alg
		AND m.digest = dig AND m.deleted_at IS NULL)
	AND versions_at_most(in_package, false, 2000) >= most;
END $$;

-- The prefix of the audit action for this quota.
CREATE OR REPLACE FUNCTION quota_whose(its_kind smallint, home bigint) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN CASE WHEN its_kind = :USAGE_PACKAGE THEN 'package'
		WHEN (SELECT a.kind FROM account a WHERE a.id = home) = :ACCOUNT_USER THEN 'user' ELSE 'org' END;
END $$;

-- Sets the quota of an account or package; all NULL removes it.
CREATE OR REPLACE FUNCTION quota_set(who actor, its_kind smallint, which bigint, its_bytes bigint, its_warning bigint,
	its_versions bigint)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	in_package bigint := CASE its_kind WHEN :USAGE_ACCOUNT THEN 0 ELSE which END;
	home bigint := CASE its_kind WHEN :USAGE_ACCOUNT THEN which
		ELSE (SELECT p.namespace_id FROM package p WHERE p.id = which AND p.deleted_at IS NULL) END;
	before jsonb := (SELECT jsonb_build_object('before', jsonb_build_object('size', q.bytes,
		'warn_size', q.warn_bytes, 'versions', q.versions))
		FROM quota q WHERE q.kind = its_kind AND q.id = which);
BEGIN
	IF NOT EXISTS (SELECT FROM account a WHERE a.id = home AND a.deleted_at IS NULL) THEN
		RAISE EXCEPTION 'account or package % no longer exists', which USING ERRCODE = 'PH404';
	ELSIF coalesce(its_bytes, its_warning, its_versions) IS NULL THEN
		DELETE FROM quota q WHERE q.kind = its_kind AND q.id = which;
	ELSE
		INSERT INTO quota (kind, id, bytes, warn_bytes, versions)
		VALUES (its_kind, which, its_bytes, its_warning, its_versions)
		ON CONFLICT (kind, id) DO UPDATE SET bytes = its_bytes, warn_bytes = its_warning,
			versions = its_versions,
			rejected_at_bytes = CASE quota.bytes WHEN its_bytes THEN quota.rejected_at_bytes END;
		INSERT INTO quota_sum (kind, id, used, seen) VALUES (its_kind, which,
			quota_count(home, in_package) + quota_manifests_count(home, in_package), pg_current_snapshot())
		ON CONFLICT (kind, id) DO NOTHING;
		-- Recount, because pushes in progress record nothing for it, and warn_bytes may already be exceeded.
		INSERT INTO quota_change (kind, id) VALUES (its_kind, which);
	END IF;
	PERFORM record(who, quota_whose(its_kind, home) || '.quota_set', home,
		CASE its_kind WHEN :USAGE_PACKAGE THEN which END,
		jsonb_build_object('size', its_bytes, 'warn_size', its_warning, 'versions', its_versions)
		|| coalesce(before, '{}'));
END $$;
