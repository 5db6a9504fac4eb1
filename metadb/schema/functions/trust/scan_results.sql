-- Scan results: parts, components and findings, and the removal of unused components.
--
-- The gateway has validated and escaped a part (gateway/api/scanner/result.h). Storing a part creates its components,
-- which nothing refers to yet. Finishing the job stores the findings, one batch per transaction, and then the image's
-- list of components.

-- Serializes all changes to components, findings and vulnerabilities. Images share most of these rows, so row locks
-- would allow little more concurrency, and could deadlock.
CREATE OR REPLACE FUNCTION scan_components_lock() RETURNS void LANGUAGE sql AS $$
	SELECT pg_advisory_xact_lock(:LOCK_CLASS_SCANS, :LOCK_FINDINGS)
$$;

-- Returns the distribution's ID, and the IDs of a part's components in order. Creates those that are new.
CREATE OR REPLACE FUNCTION components_store(p_distro jsonb, p_components jsonb, p_built_at timestamptz,
	OUT o_distro_id integer, OUT o_ids integer[])
LANGUAGE plpgsql AS $$
DECLARE
	distro_hash bytea := sha256(convert_to(p_distro::text, 'UTF8'));
	hashes bytea[] := ARRAY(SELECT sha256(distro_hash || convert_to((e.value -> 'record')::text, 'UTF8'))
		FROM jsonb_array_elements(p_components) WITH ORDINALITY e ORDER BY e.ordinality);
BEGIN
	PERFORM scan_components_lock();
	SELECT id INTO o_distro_id FROM distro WHERE hash = distro_hash;
	IF NOT FOUND THEN
		INSERT INTO distro (hash, record) VALUES (distro_hash, p_distro) RETURNING id INTO o_distro_id;
	END IF;
	-- ON CONFLICT would use up an ID for each known component.
	WITH added AS (
		INSERT INTO component (hash, distro_id, name, version, type, purl, record)
		SELECT n.hash, o_distro_id, e ->> 'name', e ->> 'version', e ->> 'type', e ->> 'purl', e -> 'record'
		FROM (SELECT h.hash, min(h.place)::integer AS place FROM unnest(hashes) WITH ORDINALITY h(hash, place)
			WHERE (SELECT c.id FROM component c WHERE c.hash = h.hash) IS NULL GROUP BY h.hash ORDER BY 2) n
		CROSS JOIN LATERAL (SELECT p_components -> (n.place - 1) OFFSET 0) x(e)
		RETURNING id
	)
	INSERT INTO component_match (component_id, distro_id, matched_with, tried_with)
	SELECT id, o_distro_id, '-infinity', p_built_at FROM added;
	o_ids := ARRAY(SELECT (SELECT c.id FROM component c WHERE c.hash = h.hash)
		FROM unnest(hashes) WITH ORDINALITY h(hash, place) ORDER BY h.place);
	UPDATE component_match SET unused_since = NULL WHERE component_id = ANY (o_ids) AND unused_since IS NOT NULL;
END $$;

-- Stores a part. Returns NULL, or the reason why it is rejected.
CREATE OR REPLACE FUNCTION scan_part_put(p_scanner_id bigint, p_job text, p_lease interval, p_number integer,
	p_part jsonb, p_max_components integer)
RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	j scan_job := scan_job_hold(p_scanner_id, p_job, p_lease);
	list jsonb := p_part -> 'components';
	part scan_part := ROW(j.id, p_number, NULL, NULL, NULL, NULL);
	problem text;
BEGIN
	IF j.type = 'match' THEN
		part.components := ARRAY(SELECT (e.value ->> 'id')::integer
			FROM jsonb_array_elements(list) WITH ORDINALITY e ORDER BY e.ordinality);
		IF EXISTS (SELECT unnest(part.components) EXCEPT SELECT unnest(j.components)) THEN
			RETURN 'the part lists a component that does not belong to the job';
		END IF;
	END IF;
	IF jsonb_array_length(list) + (SELECT coalesce(sum(cardinality(components)), 0) FROM scan_part
		WHERE job_id = j.id AND number <> p_number) > p_max_components THEN
		problem := format('the result has more than %s components', p_max_components);
		PERFORM scan_job_fail(j, problem, false);
		RETURN problem;
	END IF;
	IF j.type = 'read' THEN
		part.paths := ARRAY(SELECT e.value ->> 'path'
			FROM jsonb_array_elements(list) WITH ORDINALITY e ORDER BY e.ordinality);
		SELECT * INTO part.distro_id, part.components
		FROM components_store(p_part -> 'distro', list, j.database_built_at);
	END IF;
	SELECT jsonb_agg(jsonb_build_object('id', e.id, 'findings', e.value -> 'findings')) INTO part.findings
	FROM ROWS FROM (unnest(part.components), jsonb_array_elements(list)) e(id, value)
	WHERE (SELECT m.matched_with FROM component_match m WHERE m.component_id = e.id) < j.database_built_at;
	DELETE FROM scan_part WHERE job_id = j.id AND number = p_number;
	INSERT INTO scan_part SELECT (part).*;
	RETURN NULL;
END $$;

-- Creates or updates the vulnerabilities that [{"id", "findings"}] names. Distributions describe one CVE differently,
-- so aliases accumulate, and the description changes at most once for each database.
CREATE OR REPLACE FUNCTION vulnerabilities_store(p_list jsonb, p_built_at timestamptz)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	r record;
	v vulnerability;
	more text[];
BEGIN
	FOR r IN SELECT f.id, max(f.url) AS url, max(f.summary) AS summary, bool_or(f.exploited) AS exploited,
			coalesce(array_agg(DISTINCT a.name) FILTER (WHERE a.name <> f.id), '{}') AS aliases
		FROM jsonb_array_elements(p_list) c
		CROSS JOIN LATERAL jsonb_to_recordset(c -> 'findings')
			AS f(id text, aliases text[], url text, summary text, exploited boolean)
		LEFT JOIN LATERAL unnest(f.aliases) a(name) ON true GROUP BY f.id
	LOOP
		SELECT * INTO v FROM vulnerability WHERE name = r.id;
		IF NOT FOUND THEN
			INSERT INTO vulnerability (name, aliases, url, summary, exploited, described_with)
			VALUES (r.id, r.aliases[:500], r.url, r.summary, r.exploited, p_built_at);
			CONTINUE;
		END IF;
		IF NOT r.aliases <@ v.aliases AND cardinality(v.aliases) < 500 THEN
			more := ARRAY(SELECT a FROM unnest(r.aliases) a WHERE a <> ALL (v.aliases));
			UPDATE vulnerability SET aliases = (aliases || more)[:500] WHERE id = v.id;
			-- An exception or a VEX statement may name the new alias.
			INSERT INTO component_change (component_id) SELECT component_id FROM finding
			WHERE vulnerability_id = v.id;
		END IF;
		IF p_built_at <= v.described_with THEN
			r.url := coalesce(v.url, r.url);
			r.summary := coalesce(v.summary, r.summary);
			r.exploited := v.exploited OR (r.exploited AND p_built_at = v.described_with);
		ELSE
			r.url := coalesce(r.url, v.url);
			r.summary := coalesce(r.summary, v.summary);
		END IF;
		IF (r.url, r.summary, r.exploited) IS DISTINCT FROM (v.url, v.summary, v.exploited) THEN
			UPDATE vulnerability SET url = r.url, summary = r.summary, exploited = r.exploited,
				described_with = greatest(described_with, p_built_at) WHERE id = v.id;
		END IF;
	END LOOP;
END $$;

-- Replaces the findings of a component, and writes only the differences. Returns whether there were any.
--
-- An advisory that has received a CVE is the same finding under a new name, and keeps its times.
CREATE OR REPLACE FUNCTION findings_replace(p_component_id integer, p_findings jsonb, p_first boolean)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	changed boolean;
BEGIN
	WITH reported AS MATERIALIZED (
		SELECT DISTINCT ON (f.id) (SELECT v.id FROM vulnerability v WHERE v.name = f.id) AS vulnerability_id,
			f.severity, f.fixed_in, f.aliases
		FROM jsonb_to_recordset(p_findings) AS f(id text, severity smallint, fixed_in text, aliases text[])
		ORDER BY f.id, f.severity DESC, f.fixed_in COLLATE "C"
	), compared AS MATERIALIZED (
		SELECT r.*, o.vulnerability_id AS old_id, o.severity AS old_severity, o.fixed_in AS old_fixed_in,
			o.since, o.reached_at
		FROM reported r FULL JOIN (SELECT * FROM finding WHERE component_id = p_component_id) o
			ON o.vulnerability_id = r.vulnerability_id
		WHERE (r.severity, r.fixed_in) IS DISTINCT FROM (o.severity, o.fixed_in)
	), removed AS (
		DELETE FROM finding WHERE component_id = p_component_id
		AND vulnerability_id = ANY (ARRAY(SELECT old_id FROM compared WHERE vulnerability_id IS NULL))
	), written AS (
		INSERT INTO finding (component_id, vulnerability_id, severity, fixed_in, since, reached_at)
		SELECT p_component_id, c.vulnerability_id, c.severity, c.fixed_in, CASE
			WHEN p_first THEN NULL
			WHEN c.severity <= o.severity AND (c.fixed_in IS NULL OR o.fixed_in IS NOT NULL) THEN o.since
			ELSE now() END,
			CASE WHEN NOT p_first THEN ARRAY(SELECT CASE WHEN o.severity >= level THEN o.reached_at[level]
					WHEN c.severity >= level THEN now() END FROM generate_series(1, 4) level)
				|| CASE WHEN o.fixed_in IS NOT NULL THEN o.reached_at[5]
					WHEN c.fixed_in IS NOT NULL THEN now() END END
		FROM compared c LEFT JOIN LATERAL (
			SELECT c.old_severity, c.old_fixed_in, c.since, c.reached_at WHERE c.old_id IS NOT NULL
			UNION ALL
			SELECT f.severity, f.fixed_in, f.since, f.reached_at FROM unnest(c.aliases) a(name)
			CROSS JOIN LATERAL (SELECT * FROM finding WHERE component_id = p_component_id
				AND vulnerability_id = (SELECT v.id FROM vulnerability v
					WHERE v.name = a.name) LIMIT 1) f
			WHERE NOT p_first LIMIT 1) o(severity, fixed_in, since, reached_at) ON true
		WHERE c.vulnerability_id IS NOT NULL
		ON CONFLICT (component_id, vulnerability_id)
		DO UPDATE SET severity = excluded.severity, fixed_in = excluded.fixed_in, since = excluded.since,
			reached_at = excluded.reached_at
	)
	SELECT EXISTS (SELECT FROM compared) INTO changed;
	RETURN changed;
END $$;

-- Stores [{"id", "findings"}] for the components whose findings come from an older database.
CREATE OR REPLACE FUNCTION findings_store(p_list jsonb, p_built_at timestamptz) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	c record;
	previous timestamptz;
	rematched boolean := false;
BEGIN
	PERFORM scan_components_lock();
	PERFORM vulnerabilities_store(p_list, p_built_at);
	FOR c IN SELECT * FROM jsonb_to_recordset(p_list) AS e(id integer, findings jsonb) LOOP
		SELECT matched_with INTO previous FROM component_match
		WHERE component_id = c.id AND matched_with < p_built_at;
		CONTINUE WHEN NOT FOUND;
		rematched := rematched OR previous > '-infinity';
		UPDATE component_match SET matched_with = p_built_at, tried_with = greatest(tried_with, p_built_at)
		WHERE component_id = c.id;
		CONTINUE WHEN c.findings = '[]' AND NOT EXISTS (SELECT FROM finding WHERE component_id = c.id);
		IF findings_replace(c.id, c.findings, previous = '-infinity') THEN
			INSERT INTO component_change (component_id) SELECT c.id WHERE previous > '-infinity';
		END IF;
	END LOOP;
	INSERT INTO scan_rematch (built_at) SELECT p_built_at WHERE rematched;
END $$;

-- Stores the image's components from the parts of its job. A component with several paths keeps the first in sort
-- order.
CREATE OR REPLACE FUNCTION scan_store(p_job scan_job) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	written_package bigint;
BEGIN
	INSERT INTO version_scan AS s (manifest_id, package_id, digest, state, components, paths)
	SELECT m.id, m.package_id, m.digest, 'done', coalesce(l.components, '{}'), coalesce(l.paths, '{}')
	FROM manifest m, (SELECT array_agg(u.id ORDER BY u.id) AS components, array_agg(u.path ORDER BY u.id) AS paths
		FROM (SELECT e.id, min(e.path COLLATE "C") AS path
			FROM scan_part p, unnest(p.components, p.paths) e(id, path)
			WHERE p.job_id = p_job.id GROUP BY e.id) u) l
	WHERE m.id = p_job.manifest_id
	ON CONFLICT (manifest_id) DO UPDATE
	SET state = 'done', error = NULL, scanned_at = now(), components = excluded.components, paths = excluded.paths
	WHERE s.state <> 'done' OR s.components <> excluded.components OR s.paths <> excluded.paths
	RETURNING s.package_id INTO written_package;
	IF FOUND THEN
		PERFORM trust_mark(written_package, p_job.manifest_id);
	ELSE
		-- scanned_at stays, because vulnerability_event_notice() reports the findings that are newer.
		UPDATE version_scan SET error = NULL, repeated_at = now() WHERE manifest_id = p_job.manifest_id;
	END IF;
END $$;

-- Returns the reason why the job's parts are not a complete result, or NULL.
CREATE OR REPLACE FUNCTION scan_parts_check(p_job scan_job, p_parts integer) RETURNS text LANGUAGE plpgsql STABLE AS $$
DECLARE
	stored record;
BEGIN
	SELECT count(*) AS parts, coalesce(max(number), -1) AS last, count(DISTINCT distro_id) AS distros INTO stored
	FROM scan_part WHERE job_id = p_job.id;
	IF stored.parts <> p_parts OR stored.last <> p_parts - 1 THEN
		RETURN format('expected %s parts numbered from 0, but received %s', p_parts,
			CASE WHEN stored.parts = 0 THEN 'none'
				ELSE format('%s, up to number %s', stored.parts, stored.last) END);
	ELSIF stored.distros > 1 THEN
		RETURN 'the parts have different values for distro';
	ELSIF EXISTS (SELECT id FROM component WHERE id = ANY (p_job.components)
		EXCEPT SELECT unnest(components) FROM scan_part WHERE job_id = p_job.id) THEN
		RETURN 'the parts must list every component of the job, including those without findings';
	END IF;
	RETURN NULL;
END $$;

-- Stores the findings of a part's next components, about 2,000 rows, so that the statement stays short.
CREATE OR REPLACE FUNCTION scan_part_advance(p_part scan_part, p_built_at timestamptz)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	batch jsonb;
	rest jsonb;
BEGIN
	SELECT jsonb_agg(s.value) FILTER (WHERE s.before < 2000), jsonb_agg(s.value) FILTER (WHERE s.before >= 2000)
	INTO batch, rest
	FROM (SELECT e.value, coalesce(sum(1 + jsonb_array_length(e.value -> 'findings'))
			OVER (ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING), 0) AS before
		FROM jsonb_array_elements(p_part.findings) e) s;
	PERFORM findings_store(batch, p_built_at);
	UPDATE scan_part SET findings = rest WHERE job_id = p_part.job_id AND number = p_part.number;
END $$;

-- One step of finishing a job. The caller repeats it while `more` is true. `problem`: why the result is rejected.
CREATE OR REPLACE FUNCTION scan_job_finish(p_scanner_id bigint, p_job text, p_lease interval, p_result jsonb,
	OUT more boolean, OUT problem text)
LANGUAGE plpgsql AS $$
DECLARE
	j scan_job := scan_job_hold(p_scanner_id, p_job, p_lease);
	part scan_part;
BEGIN
	more := false;
	IF j.type = 'verify' THEN
		PERFORM FROM scan_job WHERE id = j.id FOR UPDATE;	-- see verify_enqueue()
	END IF;
	IF p_result ? 'error' THEN
		PERFORM scan_job_fail(j, p_result ->> 'error', coalesce((p_result ->> 'retry')::boolean, false));
		RETURN;
	ELSIF j.type = 'verify' THEN
		PERFORM attachment_finish(j.manifest_id, p_result);
	ELSE
		problem := scan_parts_check(j, (p_result ->> 'parts')::integer);
		IF problem IS NOT NULL THEN
			RETURN;
		END IF;
		SELECT * INTO part FROM scan_part WHERE job_id = j.id AND findings IS NOT NULL ORDER BY number LIMIT 1;
		more := FOUND;
		IF more THEN
			PERFORM scan_part_advance(part, j.database_built_at);
			RETURN;
		END IF;
		PERFORM scan_store(j) WHERE j.type = 'read';
		PERFORM scan_coverage_store(j, p_result);
	END IF;
	DELETE FROM scan_job WHERE id = j.id;
END $$;

-- Queues a batch of the versions that contain changed components. The GIN index finds them. If they exceed one batch,
-- all scans are searched in ID order instead, once for all pending changes, because a GIN scan cannot be resumed.
CREATE OR REPLACE FUNCTION scan_changes_spread() RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	batch CONSTANT integer := 1000;
	p scan_progress;
	ids integer[];
	page bigint[];
	affected bigint[];
BEGIN
	SELECT * INTO p FROM scan_progress;
	IF p.changed_after IS NULL THEN
		WITH taken AS (
			DELETE FROM component_change
			WHERE id = ANY (ARRAY(SELECT id FROM component_change ORDER BY id LIMIT 100))
			RETURNING component_id
		)
		SELECT array_agg(DISTINCT component_id) INTO ids FROM taken;
		IF ids IS NULL THEN
			RETURN 0;
		END IF;
		affected := ARRAY(SELECT manifest_id FROM version_scan WHERE components && ids LIMIT batch + 1);
		IF cardinality(affected) > batch THEN
			WITH taken AS (
				DELETE FROM component_change
				WHERE id = ANY (ARRAY(SELECT id FROM component_change ORDER BY id LIMIT 50000))
				RETURNING component_id
			)
			UPDATE scan_progress SET changed = ids || ARRAY(SELECT DISTINCT component_id
				FROM taken), changed_after = 0;
			RETURN 1;
		END IF;
	ELSE
		page := ARRAY(SELECT manifest_id FROM version_scan WHERE manifest_id > p.changed_after
			ORDER BY manifest_id LIMIT batch);
		-- IS TRUE keeps the subquery a hash table that is built once.
		affected := ARRAY(SELECT DISTINCT e.manifest_id
			FROM (SELECT manifest_id, unnest(components) AS id FROM version_scan
				WHERE manifest_id = ANY (page)) e
			WHERE (e.id IN (SELECT unnest(p.changed))) IS TRUE);
		UPDATE scan_progress SET changed_after = page[batch],
			changed = CASE WHEN page[batch] IS NOT NULL THEN changed END;
	END IF;
	PERFORM trust_mark_later(s.package_id, s.manifest_id) FROM (SELECT package_id, manifest_id FROM version_scan
		WHERE manifest_id = ANY (affected) ORDER BY package_id, manifest_id) s;
	RETURN 1 + cardinality(affected);
END $$;

-- Checks a batch of components for use, in a daily pass over all of them, and deletes those that have been unused for a
-- week. components_store() restarts the week, so the components of a running job are safe. The end of the pass also
-- deletes vulnerabilities without findings.
CREATE OR REPLACE FUNCTION components_sweep() RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	batch CONSTANT integer := 200;
	start integer := (SELECT sweep_after FROM scan_progress WHERE sweep_at <= now());
	page integer[];
	unused integer[];
	expired integer[];
	distros integer[];
BEGIN
	IF start IS NULL THEN
		RETURN 0;
	END IF;
	PERFORM scan_components_lock();
	page := ARRAY(SELECT component_id FROM component_match
		WHERE component_id > start ORDER BY component_id LIMIT batch);
	unused := ARRAY(SELECT id FROM unnest(page) id
		WHERE (SELECT true FROM version_scan s WHERE s.components @> ARRAY[id] LIMIT 1) IS NULL);
	UPDATE component_match SET unused_since = CASE WHEN component_id = ANY (unused) THEN now() END
	WHERE component_id = ANY (page) AND (unused_since IS NULL) = (component_id = ANY (unused));
	WITH deleted AS (
		DELETE FROM component_match
		WHERE component_id = ANY (unused) AND unused_since < deletion_time() - interval '7 days'
		RETURNING component_id, distro_id
	)
	SELECT array_agg(component_id), array_agg(DISTINCT distro_id) INTO expired, distros FROM deleted;
	DELETE FROM finding WHERE component_id = ANY (expired);
	DELETE FROM component WHERE id = ANY (expired);
	DELETE FROM distro d WHERE d.id = ANY (distros) AND NOT EXISTS (SELECT FROM component_match m
		WHERE m.distro_id = d.id);
	IF page[batch] IS NULL THEN
		DELETE FROM vulnerability WHERE id = ANY (ARRAY(SELECT v.id FROM vulnerability v
			WHERE NOT EXISTS (SELECT FROM finding f WHERE f.vulnerability_id = v.id OFFSET 0) LIMIT 10000));
	END IF;
	UPDATE scan_progress SET sweep_after = coalesce(page[batch], 0),
		sweep_at = CASE WHEN page[batch] IS NULL THEN now() + interval '1 day' ELSE sweep_at END;
	RETURN cardinality(page);
END $$;
