-- Maintains the security summary of each package (tables/security.sql).
--
--   verdicts, holds, pulls ──▶ security_change ──security_claim()──▶ package_security.due_at ──▶ security_summarize()
--
-- A summary is always rebuilt from the stored facts. It also changes with time, when a hold, a grace period or the
-- period after a pull ends, so each summary schedules the next one.

-- How long an image counts as in use after a pull.
CREATE OR REPLACE FUNCTION in_use_period() RETURNS interval LANGUAGE sql IMMUTABLE AS $$
	SELECT interval '168 hours'
$$;

-- Queues a package. The lock keeps the keeper from taking an existing row before the caller has committed its change.
CREATE OR REPLACE FUNCTION security_mark(p_package_id bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM FROM security_change c WHERE c.package_id = p_package_id LIMIT 1 FOR KEY SHARE SKIP LOCKED;
	IF NOT FOUND THEN
		INSERT INTO security_change VALUES (p_package_id);
	END IF;
END $$;

CREATE OR REPLACE FUNCTION security_hold_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
DECLARE
	id bigint := coalesce(NEW.package_id, OLD.package_id);
BEGIN
	PERFORM security_mark(id) WHERE trust_applies(id);
	RETURN NULL;
END $$;

-- Follows the first pull of a version, and the first one after a pause.
CREATE OR REPLACE FUNCTION security_pull_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	IF (NEW.last_at BETWEEN OLD.last_at AND OLD.last_at + in_use_period()) IS NOT TRUE THEN
		PERFORM security_mark(t.package_id) FROM version_trust t WHERE t.manifest_id = NEW.manifest_id;
	END IF;
	RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION security_pending() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM security_change) OR EXISTS (SELECT FROM package_security s WHERE s.due_at <= now());
END $$;

-- Schedules the queued packages, and returns one that is due, or 0. The claim is committed before the work begins, so a
-- package whose summary fails is tried again later and does not block the others.
CREATE OR REPLACE FUNCTION security_claim() RETURNS bigint LANGUAGE plpgsql
SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	claimed bigint;
BEGIN
	IF NOT security_pending() OR NOT adopted() THEN
		RETURN 0;
	END IF;
	WITH taken AS (DELETE FROM security_change c WHERE c.ctid = ANY (ARRAY(SELECT l.ctid FROM security_change l
		ORDER BY l.package_id LIMIT 1000 FOR UPDATE SKIP LOCKED)) RETURNING c.package_id)
	INSERT INTO package_security AS s (package_id, due_at) SELECT DISTINCT t.package_id, now() FROM taken t
	ORDER BY 1
	ON CONFLICT (package_id) DO UPDATE SET changed = true, due_at = least(s.due_at, greatest(s.not_before, now()));
	UPDATE package_security s SET due_at = now() + interval '5 minutes'
	WHERE s.package_id = (SELECT l.package_id FROM package_security l WHERE l.due_at <= now()
		ORDER BY l.due_at LIMIT 1 FOR UPDATE SKIP LOCKED)
	RETURNING s.package_id INTO claimed;
	RETURN coalesce(claimed, 0);
END $$;

-- image_security.severities for version_trust.counts.
CREATE OR REPLACE FUNCTION severity_bits(p_counts integer[]) RETURNS integer LANGUAGE sql IMMUTABLE AS $$
	SELECT least(p_counts[1], 1) << :SEVERITY_CRITICAL | (least(p_counts[2], 1) << :SEVERITY_HIGH)
		| (least(p_counts[3], 1) << :SEVERITY_MEDIUM) | (least(p_counts[4], 1) << :SEVERITY_LOW)
		| (least(p_counts[5], 1) << :SEVERITY_UNKNOWN)
$$;

-- Replaces a package's rows in image_security with those of these versions, and writes only the differences. Returns
-- the time at which a row will change by itself, or NULL.
CREATE OR REPLACE FUNCTION security_store_images(p_package_id bigint, p_versions bigint[]) RETURNS timestamptz
LANGUAGE plpgsql SET enable_bitmapscan = off AS $$
DECLARE
	expiry timestamptz := (SELECT min(h.until) FROM retention_hold h WHERE h.package_id = p_package_id
		AND h.until > now() AND h.since IS NOT NULL);
	held boolean := expiry IS NOT NULL;
	image image_security;
	changes_at timestamptz;
	rows image_security[];
BEGIN
	FOR image.package_id, image.manifest_id, image.severities, image.scanned, image.signed, image.violating,
		image.refused, image.running, image.pulled, changes_at IN
	SELECT p_package_id, q.id, severity_bits(coalesce(t.counts, images_finding_counts(v.tree))),
		CASE WHEN v.scannable THEN t.scan_state = 'done' AND NOT t.partial END,
		t.signer_ids <> '{}', v.state NOT IN ('none', 'passed'), v.state = 'refused',
		held AND version_clusters(q.id) <> '{}', coalesce(u.until > now(), false),
		least(CASE WHEN u.until > now() THEN u.until END, v.begins)
	FROM unnest(inventory_listed(p_versions)) AS q(id)
	CROSS JOIN LATERAL (SELECT * FROM version_trust l WHERE l.manifest_id = q.id LIMIT 1) t
	CROSS JOIN LATERAL (SELECT NOT t.attachment AND t.scan_state <> 'unsupported' AS scannable,
		coalesce(CASE WHEN EXISTS (SELECT FROM manifest_child c WHERE c.manifest_id = q.id OFFSET 0)
			THEN versions_below(ARRAY[q.id], 1000) END, ARRAY[q.id]) AS tree,
		CASE WHEN t.violations IS NULL THEN 'passed' ELSE policy_state(q.id) END AS state,
		(SELECT min(e."from") FROM jsonb_to_recordset(t.violations) AS e("from" timestamptz)
			WHERE e."from" > now()) AS begins OFFSET 0) v
	CROSS JOIN LATERAL (SELECT w.pulled + in_use_period() FROM versions_used(v.tree) w) AS u(until)
	WHERE v.scannable OR v.state NOT IN ('none', 'passed') LOOP
		rows := rows || image;
		expiry := least(expiry, changes_at);
	END LOOP;
	DELETE FROM image_security i WHERE i.package_id = p_package_id AND i.manifest_id = ANY (ARRAY(
		SELECT o.manifest_id FROM (SELECT * FROM image_security l WHERE l.package_id = p_package_id
			EXCEPT SELECT * FROM unnest(rows)) o));
	INSERT INTO image_security (package_id, manifest_id, severities, scanned, signed, violating, refused, running,
		pulled)
	SELECT r.package_id, r.manifest_id, r.severities, r.scanned, r.signed, r.violating, r.refused, r.running,
		r.pulled
	FROM unnest(rows) r ON CONFLICT DO NOTHING;
	RETURN expiry;
END $$;

-- Stores package_findings from the package's rows in image_security. It reads the scans of up to 1,000 images, those in
-- use and the newest first, and 500,000 components. `counts` has the distinct vulnerabilities, critical ones first.
CREATE OR REPLACE FUNCTION security_store_findings(p_package_id bigint, OUT counts integer[], OUT truncated boolean)
LANGUAGE plpgsql SET work_mem = '64MB' SET enable_mergejoin = off AS $$
DECLARE
	most_images CONSTANT integer := 1000;
	most_components CONSTANT integer := 500000;
	listed vulnerability_count[];
	names text;
	name_counts integer[];
BEGIN
	WITH image AS MATERIALIZED (
		SELECT i.manifest_id AS id, i.running OR i.pulled AS in_use, i.pulled FROM image_security i
		WHERE i.package_id = p_package_id AND i.scanned IS NOT NULL ORDER BY 2 DESC, 1 DESC
		LIMIT most_images + 1),
	scan AS MATERIALIZED (
		SELECT i.*, s.components, sum(cardinality(s.components)) OVER (ROWS UNBOUNDED PRECEDING) AS spent
		FROM image i CROSS JOIN LATERAL unnest(coalesce(versions_below(ARRAY[i.id], 1000), '{}')) AS q(id)
		CROSS JOIN LATERAL (SELECT l.components FROM version_scan l WHERE l.manifest_id = q.id LIMIT 1) s),
	used AS MATERIALIZED (
		SELECT e.component_id, array_agg(e.id) AS images,
			(SELECT c.name FROM component c WHERE c.id = e.component_id) AS name
		FROM (SELECT s.id, unnest(s.components) AS component_id FROM scan s WHERE s.spent <= most_components) e
		GROUP BY 1),
	affected AS MATERIALIZED (
		SELECT f.vulnerability_id AS id, max(f.severity) AS severity, array_agg(u.component_id
			ORDER BY f.fixed_in IS NULL, f.severity DESC, u.component_id) AS components,
			count(DISTINCT u.name) AS name_count
		FROM used u
		CROSS JOIN LATERAL (SELECT * FROM finding l WHERE l.component_id = u.component_id OFFSET 0) f
		GROUP BY 1),
	worst AS MATERIALIZED (
		SELECT a.*, (SELECT v.exploited FROM vulnerability v WHERE v.id = a.id) AS exploited FROM affected a
		ORDER BY a.severity DESC, exploited DESC, a.id DESC LIMIT 1000),
	hit AS MATERIALIZED (
		SELECT DISTINCT e.id, e.image FROM (SELECT w.id, unnest(u.images) AS image
			FROM (SELECT l.id, unnest(l.components) AS component_id FROM worst l) w
			JOIN used u USING (component_id)) e)
	SELECT (SELECT ARRAY[count(*) FILTER (WHERE a.severity = :SEVERITY_CRITICAL),
			count(*) FILTER (WHERE a.severity = :SEVERITY_HIGH),
			count(*) FILTER (WHERE a.severity = :SEVERITY_MEDIUM),
			count(*) FILTER (WHERE a.severity = :SEVERITY_LOW),
			count(*) FILTER (WHERE a.severity = :SEVERITY_UNKNOWN)] FROM affected a),
		(SELECT count(*) > most_images FROM image)
			OR EXISTS (SELECT FROM scan s WHERE s.spent > most_components),
		ARRAY(SELECT (w.id, w.components[1], w.severity, n.images, n.in_use, n.pulled)::vulnerability_count
			FROM worst w JOIN (SELECT h.id, count(*) AS images, count(*) FILTER (WHERE i.in_use) AS in_use,
					count(*) FILTER (WHERE i.pulled) AS pulled
				FROM hit h JOIN image i ON i.id = h.image GROUP BY 1) n USING (id)
			ORDER BY w.severity DESC, w.exploited DESC, w.id DESC),
		array_to_string(ARRAY(SELECT DISTINCT lower(u.name) FROM used u
			WHERE length(u.name) <= 128 AND strpos(u.name, E'\n') = 0 ORDER BY 1 LIMIT 5000), E'\n'),
		ARRAY(SELECT w.name_count FROM worst w ORDER BY w.severity DESC, w.exploited DESC, w.id DESC)
	INTO counts, truncated, listed, names, name_counts;
	INSERT INTO package_findings AS f VALUES (p_package_id, listed, names, name_counts)
	ON CONFLICT (package_id) DO UPDATE SET vulnerabilities = listed, component_names = names,
		component_counts = name_counts
	WHERE (f.vulnerabilities, f.component_names, f.component_counts) IS DISTINCT FROM (listed, names, name_counts);
END $$;

-- Summarizes a package from its newest 20,000 versions and those that a cluster holds. The next summary waits twenty
-- times as long as this one took, but at most a minute.
CREATE OR REPLACE FUNCTION security_summarize(p_package_id bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	most CONSTANT integer := 20000;
	versions bigint[];
	expiry timestamptz;
	findings record;
BEGIN
	PERFORM FROM package_security s WHERE s.package_id = p_package_id FOR UPDATE;
	versions := ARRAY(SELECT m.id FROM manifest m WHERE m.package_id = ANY (ARRAY[p_package_id])
		AND m.deleted_at IS NULL AND (SELECT NOT p.emptied FROM package p WHERE p.id = p_package_id)
		ORDER BY m.package_id DESC, m.id DESC LIMIT most + 1);
	IF cardinality(versions) > most THEN
		versions := ARRAY(SELECT unnest(versions) UNION SELECT unnest(versions_above(ARRAY(
			SELECT m.id FROM retention_hold h JOIN manifest m USING (package_id, algorithm, digest)
			WHERE h.package_id = p_package_id AND h.until > now() LIMIT most))));
	END IF;
	expiry := security_store_images(p_package_id, versions);
	IF NOT EXISTS (SELECT FROM image_security i WHERE i.package_id = p_package_id) THEN
		DELETE FROM package_findings f WHERE f.package_id = p_package_id;
		DELETE FROM package_security s WHERE s.package_id = p_package_id;
		RETURN;
	END IF;
	findings := security_store_findings(p_package_id);
	UPDATE package_security s SET critical = findings.counts[1], high = findings.counts[2],
		medium = findings.counts[3], low = findings.counts[4], unknown = findings.counts[5],
		(images, scanned, signed, refused, violating, running, in_use, pulled, critical_in_use,
			critical_pulled) = (
			SELECT count(i.scanned), count(*) FILTER (WHERE i.scanned),
				count(i.scanned) FILTER (WHERE i.signed), count(*) FILTER (WHERE i.refused),
				count(*) FILTER (WHERE i.violating), count(*) FILTER (WHERE i.running),
				count(i.scanned) FILTER (WHERE i.running OR i.pulled),
				count(i.scanned) FILTER (WHERE i.pulled),
				count(*) FILTER (WHERE c.critical AND (i.running OR i.pulled)),
				count(*) FILTER (WHERE c.critical AND i.pulled)
			FROM image_security i, LATERAL (SELECT i.severities >> :SEVERITY_CRITICAL = 1) AS c(critical)
			WHERE i.package_id = p_package_id),
		truncated = findings.truncated OR cardinality(versions) > most, changed = false, due_at = expiry,
		images_truncated = cardinality(versions) > most,
		not_before = clock_timestamp() + least(20 * (clock_timestamp() - now()), interval '1 minute')
	WHERE s.package_id = p_package_id;
END $$;
