-- Download counts of versions and tags.
--
--   pull ──▶ a worker's memory ──every second──▶ download ──keeper──▶ download_version, download_package: totals
--                                                                     download_…_day: daily counts
--
-- Workers only append what they have counted since their last batch, so a pull never waits for another pull or for the
-- keeper. The keeper deletes the appended rows in the transaction that aggregates them. Cleanup counts an appended row
-- as a pull made now (versions_used()), so it need not wait for a backlog.

-- Appends batch `which` of a worker. Returns false if it is already stored. Future dates from a fast clock are capped.
-- The worker's time is rounded, so that most batches do not write its index.
CREATE OR REPLACE FUNCTION downloads_append(source bigint, which bigint, packages bigint[], manifests bigint[],
	tags text[], days integer[], got bigint[], checked bigint[], last bigint[])
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO download_source AS s (id, number, at) VALUES (source, which, date_trunc('hour', now()))
	ON CONFLICT (id) DO UPDATE SET number = excluded.number, at = excluded.at WHERE s.number < excluded.number;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	INSERT INTO download (package_id, manifest_id, tag, day, downloads, checks, last_at)
	SELECT r.package_id, r.manifest_id, r.tag, least(date '1970-01-01' + r.day, (now() AT TIME ZONE 'UTC')::date),
		r.downloads, r.checks, CASE WHEN r.downloads > 0 THEN least(to_timestamp(r.last), now()) END
	FROM unnest(packages, manifests, tags, days, got, checked, last)
		AS r(package_id, manifest_id, tag, day, downloads, checks, last);
	RETURN true;
END $$;

-- Deletes the counts of removed manifests, starting with the row that downloads_hold() locks.
CREATE OR REPLACE FUNCTION downloads_forget() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
DECLARE
	ids bigint[] := ARRAY(SELECT g.id FROM gone g);
BEGIN
	DELETE FROM download_version WHERE manifest_id = ANY (ids);
	DELETE FROM download_version_day WHERE manifest_id = ANY (ids);
	DELETE FROM download_check WHERE manifest_id = ANY (ids);
	DELETE FROM tag_loss WHERE manifest_id = ANY (ids);
	DELETE FROM version_copy WHERE manifest_id = ANY (ids);
	RETURN NULL;
END $$;

-- Keeps these versions from being removed until the end of the transaction. `busy` lists those that a user or the
-- keeper is deleting. Locking a version's total is enough, and does not dirty the page of its manifest.
CREATE OR REPLACE FUNCTION downloads_hold(manifests bigint[], OUT held bigint[], OUT busy bigint[])
LANGUAGE plpgsql AS $$
BEGIN
	SELECT coalesce(array_agg(v.id) FILTER (WHERE v.locked), '{}'),
		coalesce(array_agg(v.id) FILTER (WHERE NOT v.locked), '{}')
	INTO held, busy FROM (SELECT q.id, coalesce(
			(SELECT true FROM download_version l WHERE l.manifest_id = q.id FOR NO KEY UPDATE SKIP LOCKED),
			(SELECT true FROM manifest l WHERE l.id = q.id FOR KEY SHARE SKIP LOCKED),
			(SELECT false FROM manifest l WHERE l.id = q.id)) AS locked
		FROM unnest(manifests) q(id) OFFSET 0) v;
END $$;

-- Is the version an untagged platform image or an attachment? A client downloads those as part of another pull.
CREATE OR REPLACE FUNCTION version_is_part(p_version bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM manifest m WHERE m.id = p_version
		AND (SELECT true FROM tag t WHERE t.manifest_id = m.id AND NOT t.aside LIMIT 1) IS NULL
		AND (m.subject_digest IS NOT NULL
			OR (SELECT true FROM tag t WHERE t.manifest_id = m.id LIMIT 1)
			OR (SELECT true FROM manifest_child c WHERE c.package_id = m.package_id
				AND c.algorithm = m.algorithm AND c.digest = m.digest LIMIT 1)));
END $$;

-- A package's daily pulls. The planner inlines it. The row comparison rules out the index on the day.
CREATE OR REPLACE FUNCTION pulls_since(p_package_id bigint, p_day date) RETURNS TABLE (day date, pulls bigint)
LANGUAGE sql STABLE AS $$
	SELECT d.day, d.downloads - d.parts FROM download_package_day d
	WHERE d.package_id = p_package_id AND (d.package_id, d.day) >= (p_package_id, p_day) OFFSET 0
$$;

-- Adds counts to the totals, and returns those that must wait. After an error, it bisects the accounts, so that only
-- the failing ones wait. A check is not recorded beside a download that has just been made.
CREATE OR REPLACE FUNCTION downloads_add(p_counts download[], OUT postponed download[], OUT error text)
LANGUAGE plpgsql SET lock_timeout = '100ms' AS $$
DECLARE
	versions record;
	half record;
BEGIN
	versions := downloads_hold(ARRAY(SELECT DISTINCT c.manifest_id FROM unnest(p_counts) c ORDER BY 1));
	WITH counts AS MATERIALIZED (
		SELECT c.*, c.manifest_id IN (SELECT unnest(versions.held)) AS held, CASE WHEN c.downloads = 0
			OR (SELECT true FROM tag t WHERE t.manifest_id = c.manifest_id AND NOT t.aside LIMIT 1)
			OR NOT version_is_part(c.manifest_id) THEN 0 ELSE c.downloads END AS parts
		FROM unnest(p_counts) c WHERE c.manifest_id <> ALL (versions.busy)),
	version_totals AS (
		INSERT INTO download_version AS v (manifest_id, package_id, downloads, last_at, popular)
		SELECT r.manifest_id, r.package_id, sum(r.downloads), max(r.last_at), sum(r.downloads) > 5000
		FROM counts r WHERE r.downloads > 0 AND r.held GROUP BY 1, 2
		ON CONFLICT (manifest_id) DO UPDATE SET downloads = v.downloads + excluded.downloads,
			last_at = greatest(v.last_at, excluded.last_at),
			popular = v.downloads + excluded.downloads > 5000),
	version_checks AS (
		INSERT INTO download_check AS v (manifest_id, last_at)
		SELECT r.manifest_id, now() FROM counts r WHERE r.held GROUP BY 1
		HAVING max(r.checks) > 0 AND (max(r.last_at) > now() - interval '10 seconds') IS NOT TRUE
		ON CONFLICT (manifest_id) DO UPDATE SET last_at = greatest(v.last_at, excluded.last_at)),
	version_days AS (
		INSERT INTO download_version_day AS v (manifest_id, day, downloads)
		SELECT r.manifest_id, r.day, sum(r.downloads) FROM counts r
		WHERE r.downloads > 0 AND r.held GROUP BY 1, 2
		ON CONFLICT (manifest_id, day) DO UPDATE SET downloads = v.downloads + excluded.downloads),
	package_totals AS (
		INSERT INTO download_package AS v (package_id, downloads, last_at, parts, history_end)
		SELECT r.package_id, sum(r.downloads), max(r.last_at), sum(r.parts), min(r.day) FROM counts r
		WHERE r.downloads > 0 GROUP BY 1
		ON CONFLICT (package_id) DO UPDATE SET downloads = v.downloads + excluded.downloads,
			last_at = greatest(v.last_at, excluded.last_at), parts = v.parts + excluded.parts,
			history_end = excluded.history_end,
			history = coalesce(CASE v.history_end WHEN excluded.history_end THEN v.history END,
				ARRAY(SELECT d.pulls FROM generate_series(1, 29) age
					LEFT JOIN pulls_since(v.package_id, excluded.history_end - 29) d
					ON d.day = excluded.history_end - age ORDER BY age))),
	package_days AS (
		INSERT INTO download_package_day AS v (package_id, day, downloads, parts)
		SELECT r.package_id, r.day, sum(r.downloads), sum(r.parts) FROM counts r
		WHERE r.downloads > 0 GROUP BY 1, 2
		ON CONFLICT (package_id, day) DO UPDATE SET downloads = v.downloads + excluded.downloads,
			parts = v.parts + excluded.parts)
	INSERT INTO download_tag_day AS v (package_id, tag, day, downloads, checks)
	SELECT r.package_id, r.tag, r.day, sum(r.downloads), sum(r.checks) FROM counts r
	WHERE r.tag IS NOT NULL GROUP BY 1, 2, 3
	ON CONFLICT (package_id, tag, day) DO UPDATE SET downloads = v.downloads + excluded.downloads,
		checks = v.checks + excluded.checks;
	postponed := ARRAY(SELECT c FROM unnest(p_counts) c WHERE c.manifest_id = ANY (versions.busy));
EXCEPTION WHEN OTHERS THEN
	FOR half IN WITH owned AS (SELECT c, (SELECT p.namespace_id FROM package p WHERE p.id = c.package_id) AS account
			FROM unnest(p_counts) c)
		SELECT array_agg(o.c) AS counts, min(o.account) AS account FROM owned o
		GROUP BY o.account > (SELECT avg(DISTINCT l.account) FROM owned l)
	LOOP
		IF cardinality(half.counts) = cardinality(p_counts) THEN
			postponed := p_counts;
			error := format('could not count the downloads of account %s: %s', half.account, SQLERRM);
		ELSE
			SELECT postponed || a.left_over, coalesce(error, a.message) INTO postponed, error
			FROM downloads_add(half.counts) a(left_over, message);
		END IF;
	END LOOP;
END $$;

-- Aggregates about p_most appended rows, and at most twice as many, up to the ID `upto` (NULL: the newest one).
--
-- The packages form 16 shards, which a keeper locks one by one. Keepers therefore never update the same total, and a
-- batch combines the pulls of a version from a 16 times longer part of the queue.
CREATE OR REPLACE FUNCTION downloads_aggregate(p_most integer, INOUT upto bigint, OUT counted bigint, OUT more boolean,
	OUT error text)
LANGUAGE plpgsql SET enable_bitmapscan = off SET work_mem = '16MB' AS $$
DECLARE
	shards CONSTANT integer := 16;
	head download;
	total download;	-- its `id` is the number of combined rows
	counts download[];
	postponed download[];
BEGIN
	upto := coalesce(upto, (SELECT max(d.id) FROM download d));
	counted := 0;
	head.id := 0;
	LOOP
		SELECT * INTO head FROM (SELECT * FROM download d WHERE d.id > head.id AND d.id <= upto
			ORDER BY d.id LIMIT p_most * shards) d
		WHERE pg_try_advisory_xact_lock(:LOCK_CLASS_DOWNLOADS, (d.package_id % shards)::integer) LIMIT 1;
		more := FOUND;
		EXIT WHEN NOT more;
		FOR total.id, total.package_id, total.manifest_id, total.tag, total.day, total.downloads, total.checks,
			total.last_at IN
		WITH taken AS (DELETE FROM download d WHERE d.ctid = ANY (ARRAY(SELECT l.ctid FROM download l
			WHERE l.id BETWEEN head.id AND least(upto, head.id + p_most * shards)
			AND l.package_id % shards = head.package_id % shards ORDER BY l.id LIMIT p_most)) RETURNING d.*)
		SELECT count(*), t.package_id, t.manifest_id, t.tag, t.day, sum(t.downloads)::bigint,
			sum(t.checks)::bigint, max(t.last_at)
		FROM taken t GROUP BY 2, 3, 4, 5 LOOP
			counts := counts || total;
			counted := counted + total.id;
		END LOOP;
		EXIT WHEN counted >= p_most;
	END LOOP;
	IF counted > 0 THEN
		SELECT * INTO postponed, error FROM downloads_add(counts);
		INSERT INTO download (package_id, manifest_id, tag, day, downloads, checks, last_at)
		SELECT c.package_id, c.manifest_id, c.tag, c.day, c.downloads, c.checks, c.last_at
		FROM unnest(postponed) c;
		counted := counted - (SELECT coalesce(sum(c.id), 0) FROM unnest(postponed) c);
	END IF;
END $$;

-- Deletes daily counts before the last `kept` days, and the rows of workers that exited long ago. Deletes at most
-- `most` rows per table, and returns the largest number deleted from one table.
CREATE OR REPLACE FUNCTION downloads_expire(kept integer, most integer) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	beginning date := (deletion_time() AT TIME ZONE 'UTC')::date - kept + 1;
	old tid[];
	highest bigint := 0;
BEGIN
	old := ARRAY(SELECT d.ctid FROM download_version_day d WHERE d.day < beginning
		ORDER BY d.day LIMIT most FOR UPDATE SKIP LOCKED);
	DELETE FROM download_version_day WHERE ctid = ANY (old);
	highest := greatest(highest, cardinality(old));
	old := ARRAY(SELECT d.ctid FROM download_package_day d WHERE d.day < beginning
		ORDER BY d.day LIMIT most FOR UPDATE SKIP LOCKED);
	DELETE FROM download_package_day WHERE ctid = ANY (old);
	highest := greatest(highest, cardinality(old));
	old := ARRAY(SELECT d.ctid FROM download_tag_day d WHERE d.day < beginning
		ORDER BY d.day LIMIT most FOR UPDATE SKIP LOCKED);
	DELETE FROM download_tag_day WHERE ctid = ANY (old);
	highest := greatest(highest, cardinality(old));
	old := ARRAY(SELECT d.ctid FROM usage_day d WHERE d.day < beginning
		ORDER BY d.day LIMIT most FOR UPDATE SKIP LOCKED);
	DELETE FROM usage_day WHERE ctid = ANY (old);
	highest := greatest(highest, cardinality(old));
	old := ARRAY(SELECT s.ctid FROM download_source s WHERE s.at < now() - interval '7 days'
		ORDER BY s.at LIMIT most FOR UPDATE SKIP LOCKED);
	DELETE FROM download_source WHERE ctid = ANY (old);
	RETURN greatest(highest, cardinality(old));
END $$;

-- Returns {downloads, Unix time of the last one or 0}. In a select list it costs one index probe per row.
CREATE OR REPLACE FUNCTION version_downloads(which bigint) RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
DECLARE
	d record;
BEGIN
	SELECT v.downloads, v.last_at INTO d FROM download_version v WHERE v.manifest_id = which;
	RETURN ARRAY[coalesce(d.downloads, 0), coalesce(extract(epoch FROM d.last_at)::bigint, 0)];
END $$;

-- The same for a package, followed by the number of pulls.
CREATE OR REPLACE FUNCTION package_pulls(p_package bigint) RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
DECLARE
	d record;
BEGIN
	SELECT v.downloads, v.last_at, v.parts INTO d FROM download_package v WHERE v.package_id = p_package;
	RETURN ARRAY[coalesce(d.downloads, 0), coalesce(extract(epoch FROM d.last_at)::bigint, 0),
		coalesce(d.downloads - d.parts, 0)];
END $$;

-- Returns the daily counts of the last `most` days including today, oldest first. They are those of the version, or of
-- the tag if `version` is NULL, or of the package if both are NULL.
CREATE OR REPLACE FUNCTION downloads_by_day(in_package bigint, version bigint, its_tag text, most integer)
RETURNS TABLE (day text, downloads bigint, checks bigint) LANGUAGE plpgsql STABLE ROWS 30 AS $$
#variable_conflict use_column
DECLARE
	today date := (now() AT TIME ZONE 'UTC')::date;
BEGIN
	RETURN QUERY SELECT to_char(c.day, 'YYYY-MM-DD'), coalesce(d.downloads, 0), coalesce(d.checks, 0)
	FROM (SELECT today - n AS day FROM generate_series(most - 1, 0, -1) n) c
	LEFT JOIN LATERAL (
		SELECT v.downloads, 0::bigint AS checks FROM download_version_day v
			WHERE v.manifest_id = version AND v.day = c.day
		UNION ALL SELECT v.downloads, v.checks FROM download_tag_day v
			WHERE version IS NULL AND v.package_id = in_package AND v.tag = its_tag AND v.day = c.day
		UNION ALL SELECT v.downloads, 0 FROM download_package_day v
			WHERE version IS NULL AND its_tag IS NULL AND v.package_id = in_package AND v.day = c.day
		LIMIT 1) d ON true
	ORDER BY c.day;
END $$;

-- As on GitHub, a public version with many downloads is deleted only if its owner confirms it.
CREATE OR REPLACE FUNCTION version_popular(which bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM download_version v CROSS JOIN LATERAL (SELECT * FROM package
			WHERE package.id = v.package_id LIMIT 1) p
		WHERE v.manifest_id = which AND v.popular AND p.visibility = :VISIBILITY_PUBLIC);
END $$;

-- Does the package have a live version that is popular?
CREATE OR REPLACE FUNCTION package_popular(which bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT p.visibility FROM package p WHERE p.id = which) = 2 AND EXISTS (SELECT FROM download_version v
		CROSS JOIN LATERAL (SELECT * FROM manifest WHERE manifest.id = v.manifest_id LIMIT 1) m
		WHERE v.package_id = which AND v.popular AND m.deleted_at IS NULL);
END $$;
