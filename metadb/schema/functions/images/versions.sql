-- Paginated lists of a package's versions, newest first, and version counts.
--
-- The ORDER BY lists every column of the index, the bounds are row comparisons, and sorting is disabled, so that no
-- other index qualifies. The index on IDs alone looks equally good to the planner, but would scan other packages' rows.
--
-- A version's metadata, which the gateway reads and limits (gateway/registry/labels.h), comes from:
--   image              the labels of its config, then its annotations
--   artifact           its annotations
--   index              its annotations, then the values that all its images share
--
-- Up to 2,000 versions are counted on request. For a larger package, the keeper stores the count up to a certain ID,
-- and a request counts only newer versions. Pushes create new IDs and never update the stored count, so they do not
-- wait for each other. Deleting a counted version decrements the count in the same transaction.

-- The summary for a package's page. The texts come from package_labels(). Deferred versions are not counted.
CREATE OR REPLACE FUNCTION package_summary(in_package bigint, OUT updated_at timestamptz, OUT versions bigint,
	OUT description text, OUT licenses text)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	versions := package_versions(in_package);
	SELECT greatest(p.published_at, (SELECT m.created_at FROM list_versions(in_package, false, 1, 0) AS v(id)
		CROSS JOIN LATERAL (SELECT l.created_at FROM manifest l WHERE l.id = v.id LIMIT 1) m))
	INTO updated_at FROM package p WHERE p.id = in_package;
	SELECT l.description, l.licenses INTO description, licenses FROM package_labels(in_package) l;
END $$;

-- The version of the default tag and its labels; all NULL if there is no tag.
CREATE OR REPLACE FUNCTION package_labels(which bigint, OUT manifest_id bigint, OUT description text,
	OUT licenses text, OUT source text, OUT labels jsonb)
LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
BEGIN
	SELECT t.manifest_id INTO package_labels.manifest_id FROM default_tag(which) t;
	SELECT m.labels INTO package_labels.labels FROM manifest m WHERE m.id = package_labels.manifest_id;
	description := labels ->> 'org.opencontainers.image.description';
	licenses := labels ->> 'org.opencontainers.image.licenses';
	source := labels ->> 'org.opencontainers.image.source';
END $$;

-- With `gone`, lists the restorable deleted versions, including deferred ones. Purged versions are never listed.
CREATE OR REPLACE FUNCTION list_versions(in_package bigint, gone boolean, most bigint, skip bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 30 SET enable_sort = off SET enable_incremental_sort = off SET
enable_bitmapscan = off AS $$
BEGIN
	IF gone THEN
		RETURN QUERY SELECT m.id FROM manifest m WHERE m.package_id BETWEEN in_package AND in_package
		AND (m.deleted_at IS NOT NULL OR m.deferred_at IS NOT NULL)
		AND m.deleted_at IS DISTINCT FROM to_timestamp(0)
		ORDER BY m.package_id DESC, m.id DESC LIMIT most OFFSET skip;
	ELSE
		RETURN QUERY SELECT m.id FROM manifest m WHERE m.package_id BETWEEN in_package AND in_package
		AND m.deleted_at IS NULL AND m.deferred_at IS NULL
		ORDER BY m.package_id DESC, m.id DESC LIMIT most OFFSET skip;
	END IF;
END $$;

-- In the order of ids[]. tags: newest first, or the former tags of a deleted version. parents: the indexes that
-- reference it, including deferred ones. Both are JSON arrays of at most `few`. A deferred version has the time and the
-- tags of its deletion.
CREATE OR REPLACE FUNCTION find_versions(ids bigint[], few integer)
RETURNS TABLE (id bigint, algorithm smallint, digest bytea, kind smallint, media_type text, artifact_type text, size
integer, subject_algorithm smallint, subject_digest bytea, created_at bigint, updated_at bigint, deleted_at bigint,
description text, license text, tags text, parents text) LANGUAGE plpgsql STABLE ROWS 30 AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY
	SELECT m.id, m.algorithm, m.digest, m.kind, m.media_type, m.artifact_type, m.size, m.subject_algorithm,
		m.subject_digest,
		extract(epoch FROM least(m.created_at, (SELECT c.dated_at FROM version_copied(m.id) c)))::bigint,
		extract(epoch FROM greatest(m.created_at, g.gone_at, (SELECT max(t.updated_at) FROM tag t
			WHERE t.manifest_id = m.id)))::bigint,
		extract(epoch FROM g.gone_at)::bigint, m.labels ->> 'org.opencontainers.image.description',
		m.labels ->> 'org.opencontainers.image.licenses',
		CASE WHEN g.gone_at IS NULL THEN (SELECT json_agg(n.name) FROM (SELECT t.name FROM tag t
			WHERE t.manifest_id = m.id ORDER BY t.updated_at DESC, t.name LIMIT few) n)
			ELSE to_json(m.deleted_tags[1:few]) END::text,
		(SELECT json_agg(digest_text(n.algorithm, n.digest))
			FROM (SELECT i.algorithm, i.digest FROM manifest_child c
			CROSS JOIN LATERAL (SELECT * FROM manifest WHERE manifest.id = c.manifest_id LIMIT 1) i
			WHERE c.package_id = m.package_id AND c.algorithm = m.algorithm AND c.digest = m.digest
			AND i.deleted_at IS NULL LIMIT few) n)::text
	FROM unnest(ids) WITH ORDINALITY AS q(id, ord)
	CROSS JOIN LATERAL (SELECT * FROM manifest WHERE manifest.id = q.id LIMIT 1) m
	CROSS JOIN LATERAL (SELECT coalesce(m.deleted_at, m.deferred_at) AS gone_at) g
	ORDER BY q.ord;
END $$;

-- Candidates, newest first, with ids less than `before`. kinds: bits 1 << variety, 0: all
CREATE OR REPLACE FUNCTION walk_versions(in_package bigint, gone boolean, kinds integer, before bigint,
	most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 30 SET enable_sort = off SET enable_incremental_sort = off SET
enable_bitmapscan = off AS $$
BEGIN
	IF gone THEN
		RETURN QUERY SELECT m.id FROM manifest m WHERE m.package_id >= in_package
		AND (m.package_id, m.id) < (in_package, before)
		AND (m.deleted_at IS NOT NULL OR m.deferred_at IS NOT NULL)
		AND m.deleted_at IS DISTINCT FROM to_timestamp(0)
		ORDER BY m.package_id DESC, m.id DESC LIMIT most;
	ELSIF kinds = 0 THEN
		RETURN QUERY SELECT m.id FROM manifest m WHERE m.package_id >= in_package
		AND (m.package_id, m.id) < (in_package, before)
		AND m.deleted_at IS NULL AND m.deferred_at IS NULL
		ORDER BY m.package_id DESC, m.id DESC LIMIT most;
	ELSE
		RETURN QUERY SELECT w.id FROM generate_series(1, 5) k
		CROSS JOIN LATERAL (SELECT m.id FROM manifest m
			WHERE m.package_id = ANY (ARRAY[in_package]) AND m.variety >= k::smallint
			AND (m.variety, m.id) < (k::smallint, before)
			AND m.deleted_at IS NULL AND m.deferred_at IS NULL
			ORDER BY m.package_id DESC, m.variety DESC, m.id DESC LIMIT most) w
		WHERE kinds & (1 << k) <> 0 ORDER BY w.id DESC LIMIT most;
	END IF;
END $$;

-- Returns at most `most` versions with IDs below `before`, from among the first `look` candidates. tagged: NULL for
-- all. next: the cursor, or 0 at the end. If `tagged` matches few, a page may be short although more follow.
CREATE OR REPLACE FUNCTION page_versions(in_package bigint, gone boolean, kinds integer, tagged boolean,
	before bigint, most bigint, look bigint, OUT ids bigint[], OUT next bigint)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	sieved boolean := tagged IS NOT NULL OR (gone AND kinds <> 0);
	reach bigint := CASE WHEN sieved THEN look ELSE most + 1 END;
	seen bigint[] := ARRAY(SELECT walk_versions(in_package, gone, kinds, before, reach));
BEGIN
	ids := CASE WHEN NOT sieved THEN seen ELSE ARRAY(SELECT w.id
		FROM unnest(seen) WITH ORDINALITY AS w(id, ord)
		WHERE (tagged IS NULL OR tagged = EXISTS (SELECT FROM tag t WHERE t.manifest_id = w.id))
		AND (kinds = 0 OR NOT gone OR (SELECT kinds & (1 << coalesce(m.variety, m.kind))
			FROM manifest m WHERE m.id = w.id) <> 0)
		ORDER BY w.ord LIMIT most + 1) END;
	next := CASE WHEN cardinality(ids) > most THEN ids[most]
		WHEN cardinality(seen) = reach AND sieved THEN seen[reach] ELSE 0 END;
	ids := ids[:most];
END $$;

-- A numbered page. total: as computed by list_total() from the page's contents. With a filter, pages are full within
-- the newest `reach` versions. Each later page has the matches among the next `most` versions, and may be empty.
CREATE OR REPLACE FUNCTION numbered_versions(in_package bigint, gone boolean, kinds integer, tagged boolean,
	most bigint, skip bigint, reach bigint, OUT ids bigint[], OUT total bigint)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	below bigint;
	full_pages bigint;
	behind bigint;
	copied boolean := NOT gone AND (SELECT max(c.source_at) FROM version_copy c
		WHERE c.package_id = in_package AND c.image_id = c.manifest_id) IS NOT NULL;
BEGIN
	IF kinds = 0 AND tagged IS NULL THEN
		IF copied AND skip < 2000 THEN
			ids := versions_in_push_order(ARRAY(SELECT list_versions(in_package, gone, 2000 + most, 0)));
			ids := ids[skip + 1:skip + most + 1];
		ELSE
			ids := ARRAY(SELECT list_versions(in_package, gone, most + 1, skip));
		END IF;
		total := list_whole(cardinality(ids), most, skip);
		IF total IS NULL THEN
			total := list_total(cardinality(ids), most, skip, versions_at_most(in_package, gone, reach));
		END IF;
		ids := ids[:most];
		RETURN;
	END IF;
	SELECT p.ids, p.next INTO ids, below FROM page_versions(in_package, gone, kinds, tagged, 9223372036854775807,
		reach, reach) p;
	total := cardinality(ids);
	full_pages := (total + most - 1) / most;
	IF below > 0 THEN
		total := full_pages * most + greatest(versions_at_most(in_package, gone, reach) - reach, 1);
	END IF;
	behind := skip - full_pages * most;
	IF below = 0 OR behind < 0 THEN
		ids := (CASE WHEN copied THEN versions_in_push_order(ids) ELSE ids END)[skip + 1:skip + most];
	ELSE
		ids := ARRAY(SELECT w.id FROM walk_versions(in_package, gone, 0, below, behind + most)
				WITH ORDINALITY AS w(id, ord)
			WHERE w.ord > behind
			AND (tagged IS NULL OR tagged = EXISTS (SELECT FROM tag t WHERE t.manifest_id = w.id))
			AND (kinds = 0 OR (SELECT kinds & (1 << coalesce(m.variety, m.kind))
				FROM manifest m WHERE m.id = w.id) <> 0)
			ORDER BY w.ord);
	END IF;
END $$;

-- Counts the live versions with IDs above `above` and up to `upto`, at most `most`. It uses two index-only scans,
-- because the index of undeleted versions also contains the deferred ones.
CREATE OR REPLACE FUNCTION versions_between(in_package bigint, above bigint, upto bigint, most bigint)
RETURNS bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET enable_bitmapscan =
off AS $$
DECLARE
	n bigint;
	last bigint;
BEGIN
	SELECT count(*), max(s.id) INTO n, last FROM (SELECT m.id FROM manifest m
		WHERE (m.package_id, m.id) > (in_package, above) AND m.package_id <= in_package
		AND m.deleted_at IS NULL ORDER BY m.package_id, m.id LIMIT most) s WHERE s.id <= upto;
	RETURN n - (SELECT count(*) FROM (SELECT m.id FROM manifest m
		WHERE (m.package_id, m.id) > (in_package, above) AND m.package_id <= in_package
		AND m.deferred_at IS NOT NULL ORDER BY m.package_id, m.id LIMIT n) s WHERE s.id <= last);
END $$;

-- Counts a package's versions. This is a lower bound if it has more than 2,000 that the keeper has not counted yet.
CREATE OR REPLACE FUNCTION package_versions(in_package bigint) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
	known record;
BEGIN
	SELECT c.upto, c.versions INTO known FROM version_count c WHERE c.package_id = in_package;
	RETURN coalesce(known.versions, 0)
		+ CASE WHEN known.upto IS NULL THEN 0
			ELSE (SELECT count(*) FROM version_back b WHERE b.package_id = in_package) END
		+ versions_between(in_package, coalesce(known.upto, 0), 9223372036854775807, 2000);
END $$;

-- Are there at least `few` versions in this range, including deferred ones?
CREATE OR REPLACE FUNCTION versions_many(in_package bigint, above bigint, upto bigint, few bigint)
RETURNS boolean LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET enable_bitmapscan
= off AS $$
BEGIN
	RETURN EXISTS (SELECT FROM manifest m
		WHERE (m.package_id, m.id) > (in_package, above) AND m.package_id <= in_package AND m.id <= upto
		AND m.deleted_at IS NULL ORDER BY m.package_id, m.id OFFSET few - 1 LIMIT 1);
END $$;

-- Counts a package's versions up to an ID: all of them, or only the new ones if those are many. A package with fewer
-- than 500 needs no row. It is skipped while a deletion or restore holds its lock. A version that is restored during a
-- full count may be counted twice until the next one.
CREATE OR REPLACE FUNCTION versions_count_package(in_package bigint, place bigint, anew boolean)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	few CONSTANT bigint := 500;
	above bigint := 0;
	n bigint;
BEGIN
	IF NOT anew THEN
		above := coalesce((SELECT c.upto FROM version_count c WHERE c.package_id = in_package), 0);
		IF NOT versions_many(in_package, above, place, few) THEN
			RETURN;
		END IF;
	END IF;
	IF NOT pg_try_advisory_xact_lock(:LOCK_CLASS_VERSIONS, hashint8(in_package)) THEN
		RETURN;
	END IF;
	above := CASE WHEN anew THEN 0
		ELSE coalesce((SELECT c.upto FROM version_count c WHERE c.package_id = in_package), 0) END;
	IF above = 0 THEN
		DELETE FROM version_back b WHERE b.package_id = in_package;
	END IF;
	IF anew AND NOT versions_many(in_package, 0, place, few) THEN
		DELETE FROM version_count c WHERE c.package_id = in_package;
		RETURN;
	END IF;
	n := versions_between(in_package, above, place, NULL);
	INSERT INTO version_count AS c (package_id, upto, versions, counted_at, tags)
	VALUES (in_package, place, n, now(), CASE WHEN above = 0 THEN
		(SELECT count(*) FROM tag t WHERE t.package_id = in_package) END)
	ON CONFLICT (package_id) DO UPDATE SET upto = excluded.upto,
		versions = CASE WHEN anew THEN n ELSE c.versions + n END,
		counted_at = CASE WHEN anew THEN now() ELSE c.counted_at END,
		tags = CASE WHEN anew THEN excluded.tags ELSE c.tags END;
END $$;

-- Runs one batch for the keeper: counts the packages of the next `most` manifests, and fully recounts one package.
-- Returns true if more may be waiting. IDs are assigned before their commit, so manifests wait for ten minutes, which
-- is longer than any push.
CREATE OR REPLACE FUNCTION versions_count(most integer)
RETURNS boolean LANGUAGE plpgsql SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	place bigint;
	m record;
	ids bigint[] := '{}';
BEGIN
	IF NOT adopted() THEN
		RETURN false;
	END IF;
	SELECT p.id INTO place FROM version_count_place p;
	IF NOT EXISTS (SELECT FROM (SELECT l.created_at FROM manifest l WHERE l.id > place ORDER BY l.id LIMIT 1) f
			WHERE f.created_at <= now() - interval '10 minutes')
	   AND NOT EXISTS (SELECT FROM version_count c WHERE c.counted_at < now() - interval '1 hour') THEN
		RETURN false;	-- the usual case, which writes nothing
	END IF;
	SELECT p.id INTO place FROM version_count_place p FOR UPDATE SKIP LOCKED;
	IF NOT FOUND THEN
		RETURN false;	-- another keeper is running this
	END IF;
	FOR m IN SELECT l.id, l.package_id, l.created_at FROM manifest l WHERE l.id > place ORDER BY l.id LIMIT most
	LOOP
		EXIT WHEN m.created_at > now() - interval '10 minutes';
		place := m.id;
		ids := ids || m.package_id;
	END LOOP;
	IF cardinality(ids) > 0 THEN
		UPDATE version_count_place SET id = place;
		PERFORM versions_count_package(d.id, place, false) FROM (SELECT DISTINCT unnest(ids) AS id) d;
	END IF;
	PERFORM versions_count_package(c.package_id, c.upto, true)
		FROM (SELECT l.package_id, l.upto FROM version_count l
		WHERE l.counted_at < now() - interval '1 hour' ORDER BY l.counted_at LIMIT 1) c;
	RETURN cardinality(ids) = most;
END $$;
