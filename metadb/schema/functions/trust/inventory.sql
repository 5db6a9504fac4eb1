-- Searches the versions of many packages for a component, a vulnerability or a policy violation.
--
-- A search walks the packages that the caller can read, newest first, and their versions, newest first. A page ends
-- when it is full or has read a fixed number of versions and index entries. Its end therefore depends only on readable
-- packages. The GIN index covers the whole registry, so it only speeds up the test of an image, and never decides where
-- a page ends.

-- The components that have this name, or whose source package has it, in any case. p_type: NULL for all types.
CREATE OR REPLACE FUNCTION components_named(p_name text, p_type text)
RETURNS TABLE (id integer, version text) LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT c.id, c.version COLLATE "default" FROM component c WHERE (type = p_type OR p_type IS NULL)
	AND (lower(name) = lower(p_name COLLATE "C") OR lower(left(CASE type
		WHEN 'deb' THEN record #>> '{metadata,source}'
		WHEN 'apk' THEN record #>> '{metadata,originPackage}'
		WHEN 'alpm' THEN record #>> '{metadata,basepackage}'
		WHEN 'rpm' THEN substring(record #>> '{metadata,sourceRpm}' FROM '^(.+)-[^-]+-[^-]+$')
		END, 512) COLLATE "C") = lower(p_name COLLATE "C"));
END $$;

-- The distinct versions of the components with this name, for the gateway to compare.
CREATE OR REPLACE FUNCTION inventory_versions(p_name text, p_type text) RETURNS SETOF text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT DISTINCT c.version FROM components_named(p_name, p_type) c
	WHERE length(c.version) <= 128 LIMIT 20000;
END $$;

-- The vulnerabilities with this ID or alias, which may be in the wrong case: CVE-2021-44228, GHSA-jfh8-c2jp-5v3q.
CREATE OR REPLACE FUNCTION vulnerabilities_named(p_name text) RETURNS integer[] LANGUAGE plpgsql STABLE AS $$
DECLARE
	names text[] COLLATE "C" := ARRAY[p_name, upper(p_name), upper(left(p_name, 4)) || lower(substr(p_name, 5))];
BEGIN
	RETURN ARRAY(SELECT v.id FROM vulnerability v WHERE v.name = ANY (names)
		UNION SELECT v.id FROM vulnerability v WHERE v.aliases && names);
END $$;

-- All images of the registry that contain one of the components, or NULL if there are many. The cost of a GIN scan is
-- the product of its keys and its rows, so the keys are probed in small groups.
CREATE OR REPLACE FUNCTION inventory_rare_images(p_components integer[]) RETURNS bigint[] LANGUAGE plpgsql STABLE
SET enable_indexscan = off AS $$
DECLARE
	most CONSTANT integer := 5000;
	images bigint[] := '{}';
BEGIN
	IF cardinality(p_components) > most THEN
		RETURN NULL;
	END IF;
	FOR i IN 1 .. cardinality(p_components) BY 16 LOOP
		images := images || ARRAY(SELECT s.manifest_id FROM version_scan s
			WHERE s.components && p_components[i : i + 15] LIMIT most + 1);
		IF cardinality(images) > most THEN
			RETURN NULL;
		END IF;
	END LOOP;
	RETURN images;
END $$;

-- Those of the images that contain one of the components. `&&` compares every pair, so longer lists are hashed.
CREATE OR REPLACE FUNCTION inventory_containing(p_images bigint[], p_components integer[]) RETURNS bigint[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF cardinality(p_components) <= 8 THEN
		RETURN ARRAY(SELECT s.manifest_id FROM (SELECT l.manifest_id, l.components FROM version_scan l
			WHERE l.manifest_id = ANY (p_images) OFFSET 0) s WHERE p_components && s.components);
	END IF;
	RETURN ARRAY(SELECT DISTINCT e.manifest_id FROM (SELECT l.manifest_id, unnest(l.components) AS id
			FROM version_scan l WHERE l.manifest_id = ANY (p_images)) e
		WHERE (e.id IN (SELECT unnest(p_components))) IS TRUE);
END $$;

-- The next versions of the packages (in descending order), starting below version p_before of the first one. With
-- p_violating, only versions that violate a policy.
CREATE OR REPLACE FUNCTION inventory_next(p_packages bigint[], p_before bigint, p_violating boolean, p_limit integer,
	OUT packages bigint[], OUT versions bigint[])
LANGUAGE plpgsql STABLE SET enable_bitmapscan = off SET enable_sort = off AS $$
BEGIN
	SELECT array_agg(w.package_id), array_agg(w.id) INTO packages, versions FROM (
		SELECT p.id AS package_id, v.id FROM unnest(p_packages) p(id)
		CROSS JOIN LATERAL (SELECT CASE p.id WHEN p_packages[1] THEN p_before
			ELSE 9223372036854775807 END) b(id)
		CROSS JOIN LATERAL (
			(SELECT m.id FROM manifest m WHERE NOT p_violating AND m.package_id >= p.id
				AND (m.package_id, m.id) < (p.id, b.id) AND m.deleted_at IS NULL
				ORDER BY m.package_id DESC, m.id DESC LIMIT p_limit)
			UNION ALL (SELECT t.manifest_id FROM version_trust t WHERE p_violating AND t.package_id >= p.id
				AND (t.package_id, t.manifest_id) < (p.id, b.id) AND t.violations IS NOT NULL
				ORDER BY t.package_id DESC, t.manifest_id DESC LIMIT p_limit)) v
		LIMIT p_limit) w;
END $$;

-- Pairs each version with itself and with everything that it lists. The result ends with the first version at which it
-- has p_most pairs; `taken` is the number of versions up to there.
CREATE OR REPLACE FUNCTION inventory_trees(p_versions bigint[], p_most integer, OUT roots bigint[], OUT ids bigint[],
	OUT taken integer)
LANGUAGE plpgsql STABLE SET enable_bitmapscan = off AS $$
DECLARE
	v record;
	below bigint[];
BEGIN
	roots := '{}';
	ids := '{}';
	taken := cardinality(p_versions);
	FOR v IN SELECT q.id, q.place, ARRAY(SELECT CASE k.kind WHEN :MANIFEST_INDEX THEN -k.id ELSE k.id END
		FROM manifest_child c
			CROSS JOIN LATERAL (SELECT m.id, m.kind FROM manifest m WHERE m.package_id = c.package_id
				AND m.algorithm = c.algorithm AND m.digest = c.digest LIMIT 1) k
			WHERE c.manifest_id = q.id) AS entries	-- nested indexes are negative
		FROM unnest(p_versions) WITH ORDINALITY q(id, place)
		WHERE EXISTS (SELECT FROM manifest_child c WHERE c.manifest_id = q.id OFFSET 0)
	LOOP
		below := CASE WHEN 0 > ANY (v.entries) THEN (versions_below(ARRAY[v.id], 1000000))[2:]
			ELSE v.entries END;
		roots := roots || array_fill(v.id, ARRAY[coalesce(cardinality(below), 0)]);
		ids := ids || below;
		IF cardinality(ids) + v.place >= p_most THEN
			taken := v.place;
			EXIT;
		END IF;
	END LOOP;
	roots := roots || p_versions[:taken];
	ids := ids || p_versions[:taken];
END $$;

-- The roots that pass the filters. Holds and pulls of a part count for its index.
CREATE OR REPLACE FUNCTION inventory_filter(p_roots bigint[], p_ids bigint[], p_running boolean, p_tagged boolean,
	p_pulled_since timestamptz)
RETURNS bigint[] LANGUAGE plpgsql STABLE SET enable_bitmapscan = off AS $$
BEGIN
	RETURN ARRAY(SELECT t.root FROM unnest(p_roots, p_ids) t(root, id) GROUP BY t.root
		HAVING (NOT p_tagged
			OR EXISTS (SELECT FROM tag g WHERE g.manifest_id = t.root AND NOT g.aside OFFSET 0))
		AND bool_or(NOT p_running OR EXISTS (SELECT FROM manifest m CROSS JOIN LATERAL (
			SELECT FROM retention_hold h
			WHERE h.package_id = m.package_id AND h.algorithm = m.algorithm AND h.digest = m.digest
			AND h.until > now() AND h.since IS NOT NULL AND h.cluster <> 'restored' LIMIT 1) h
			WHERE m.id = t.id OFFSET 0))
		AND bool_or(p_pulled_since IS NULL
			OR (SELECT d.last_at FROM download_version d WHERE d.manifest_id = t.id) >= p_pulled_since
			OR (SELECT d.last_at FROM download_check d WHERE d.manifest_id = t.id) >= p_pulled_since
			OR EXISTS (SELECT FROM download d WHERE d.manifest_id = t.id OFFSET 0)));
END $$;

-- The roots that were pulled recently, or that are running in a package on which the caller has a role.
CREATE OR REPLACE FUNCTION inventory_in_use(p_reader package_query, p_roots bigint[], p_ids bigint[])
RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN inventory_filter(p_roots, p_ids, false, false, now() - in_use_period()) || ARRAY(
		SELECT q.id FROM unnest(inventory_filter(p_roots, p_ids, true, false, NULL)) q(id)
		WHERE p_reader.whole OR (SELECT deleted_role(p_reader.whose, p_reader.token, p) > :ROLE_NONE
			FROM manifest m JOIN package p ON p.id = m.package_id WHERE m.id = q.id));
END $$;

-- The versions that are listed themselves: those with a tag, and those that no live index lists.
CREATE OR REPLACE FUNCTION inventory_listed(p_versions bigint[]) RETURNS bigint[] LANGUAGE plpgsql STABLE
SET enable_bitmapscan = off AS $$
BEGIN
	RETURN ARRAY(SELECT q.id FROM unnest(p_versions) q(id)
		CROSS JOIN LATERAL (SELECT l.package_id, l.algorithm, l.digest, l.deleted_at FROM manifest l
			WHERE l.id = q.id LIMIT 1) m
		WHERE m.deleted_at IS NULL
		AND (EXISTS (SELECT FROM tag g WHERE g.manifest_id = q.id AND NOT g.aside OFFSET 0)
			OR NOT EXISTS (SELECT FROM manifest_child c WHERE c.package_id = m.package_id
				AND c.algorithm = m.algorithm AND c.digest = m.digest
				AND (SELECT i.deleted_at IS NULL FROM manifest i WHERE i.id = c.manifest_id)
				OFFSET 0)));
END $$;

-- The number of these versions that are listed, and whose scan is waiting, failed or partial. The keeper's state spares
-- most versions the closer look.
CREATE OR REPLACE FUNCTION inventory_unscanned(p_versions bigint[]) RETURNS integer LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT count(*) FROM unnest(inventory_listed(ARRAY(SELECT q.id FROM unnest(p_versions) q(id)
			WHERE coalesce((SELECT t.partial OR t.scan_state IN ('waiting', 'failed') FROM version_trust t
					WHERE t.manifest_id = q.id),
				(SELECT s.state = 'failed' FROM version_scan s WHERE s.manifest_id = q.id),
				true)))) q(id)
		WHERE CASE WHEN (SELECT t.partial FROM version_trust t WHERE t.manifest_id = q.id) THEN true
			ELSE (SELECT (images_scan_state(q.id, i.images)).state IN ('waiting', 'failed')
				OR version_partial(q.id, i.images)
				FROM (SELECT ARRAY(SELECT version_images(q.id)) OFFSET 0) i(images)) END);
END $$;

-- `components` and `component_count` of a match. p_vulnerabilities is NULL in a search for a component.
CREATE OR REPLACE FUNCTION inventory_components(p_images bigint[], p_components integer[], p_vulnerabilities integer[])
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (WITH found AS MATERIALIZED (
			SELECT e.id, min(e.path COLLATE "C") AS path FROM (SELECT unnest(s.components) AS id,
				unnest(s.paths) AS path FROM version_scan s WHERE s.manifest_id = ANY (p_images)) e
			WHERE (e.id IN (SELECT unnest(p_components))) IS TRUE GROUP BY e.id)
		SELECT jsonb_build_object('component_count', (SELECT count(*) FROM found), 'components', ARRAY(
			SELECT component_json(x.c, x.path) || jsonb_build_object('vulnerability', (
				SELECT jsonb_build_object('id', (SELECT v.name FROM vulnerability v
						WHERE v.id = g.vulnerability_id),
					'severity', severity_name(g.severity), 'fixed_in', g.fixed_in)
				FROM finding g WHERE g.component_id = (x.c).id
				AND g.vulnerability_id + 0 = ANY (p_vulnerabilities) ORDER BY g.severity DESC LIMIT 1))
			FROM (SELECT k.c, f.path FROM found f
				CROSS JOIN LATERAL (SELECT c FROM component c WHERE c.id = f.id LIMIT 1) k
				ORDER BY (k.c).name, (k.c).version, f.path LIMIT 20) x)));
END $$;

-- The members that all matches have. The gateway replaces `organization` with the URL of the version's page.
CREATE OR REPLACE FUNCTION inventory_match(p_manifest_id bigint, p_tree bigint[], p_images bigint[],
	p_has_role boolean)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT jsonb_build_object('package', a.login || '/'
		|| p.name, 'organization', a.kind = :ACCOUNT_ORGANIZATION,
			'version_id', m.id, 'digest', digest_text(m.algorithm, m.digest),
			'tags', ARRAY(SELECT t.name FROM tag t WHERE t.manifest_id = m.id AND NOT t.aside
				ORDER BY t.name LIMIT 100),
			'platforms', report_platforms(p_images),
			'last_pulled_at', rfc3339((versions_used(p_tree)).pulled),
			'running', CASE WHEN p_has_role THEN version_clusters(m.id) END,
			'status', version_status(m.id, true, p_has_role))
		FROM manifest m
		CROSS JOIN LATERAL (SELECT l.name, l.namespace_id FROM package l WHERE l.id = m.package_id LIMIT 1) p
		CROSS JOIN LATERAL (SELECT l.login, l.kind FROM account l WHERE l.id = p.namespace_id LIMIT 1) a
		WHERE m.id = p_manifest_id);
END $$;

-- The components that a search is for, or NULL in a search for violations. `other_versions` are not below `below`.
CREATE OR REPLACE FUNCTION inventory_wanted(p_search jsonb, p_vulnerabilities integer[]) RETURNS integer[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF p_vulnerabilities IS NOT NULL THEN
		RETURN ARRAY(SELECT DISTINCT f.component_id FROM finding f
			WHERE f.vulnerability_id = ANY (p_vulnerabilities));
	ELSIF p_search ? 'component' THEN
		RETURN ARRAY(SELECT c.id FROM components_named(p_search ->> 'component', p_search ->> 'type') c
			WHERE c.version NOT IN (SELECT jsonb_array_elements_text(p_search -> 'other_versions')));
	END IF;
	RETURN NULL;
END $$;

-- A page of a search, which continues below version p_before of package p_at (0: from the start). p_reader selects the
-- packages, unless p_package_id names one. p_search has the members of the query; without `component` and
-- `vulnerability` it finds violations. `unscanned` continues the count p_unscanned, or is NULL if that is. `stale`: a
-- search for a vulnerability has read an image with findings older than p_stale, or such images are too many to list.
-- `private_reports` in p_search means that gateway.public_reports is off.
CREATE OR REPLACE FUNCTION inventory_page(p_reader package_query, p_package_id bigint, p_search jsonb, p_at bigint,
	p_before bigint, p_unscanned integer, p_limit integer, p_stale interval, OUT matches jsonb,
	OUT unscanned integer, OUT stale boolean, OUT next_package bigint, OUT next_before bigint)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	budget integer := 10000;
	running boolean := p_search ? 'running';
	vulnerabilities integer[] := CASE WHEN p_search ? 'vulnerability'
		THEN vulnerabilities_named(p_search ->> 'vulnerability') END;
	components integer[] := inventory_wanted(p_search, vulnerabilities);
	rare bigint[] := CASE WHEN components IS NOT NULL THEN inventory_rare_images(components) END;
	stale_images bigint[] := CASE WHEN vulnerabilities IS NULL THEN '{}'
		ELSE inventory_rare_images(stale_components(p_stale, 5001)) END;
	packages bigint[] := ARRAY[p_package_id];
	scope read_scope;
	last_package bigint := 0;	-- if more follow
	batch record;
	trees record;
	passing bigint[];
	hits bigint[];
	v record;
	details jsonb;
BEGIN
	matches := '[]';
	unscanned := p_unscanned;
	stale := false;
	IF p_package_id IS NULL THEN
		SELECT l.ids, l.next_id INTO packages, last_package
		FROM page_packages(p_reader, '', CASE p_at WHEN 0 THEN 0 ELSE p_at + 1 END, 500, 500) l;
		IF p_search ? 'private_reports' THEN
			scope := reader_scope(p_reader);
			packages := ARRAY(SELECT q.id FROM unnest(packages) q(id) WHERE (SELECT true
				FROM package p, reports_open(scope, p_reader.token, p) WHERE p.id = q.id));
		END IF;
		IF running AND NOT p_reader.whole THEN
			packages := ARRAY(SELECT q.id FROM unnest(packages) q(id) WHERE (SELECT
				deleted_role(p_reader.whose, p_reader.token, p) FROM package p WHERE p.id = q.id) > 0);
		END IF;
	END IF;
	next_before := CASE WHEN p_at = packages[1] THEN p_before ELSE 9223372036854775807 END;
	WHILE budget > 0 AND jsonb_array_length(matches) < p_limit LOOP
		batch := inventory_next(packages, next_before, components IS NULL, 250);
		IF batch.versions IS NULL THEN
			next_package := last_package;
			next_before := 0;
			RETURN;
		END IF;
		trees := inventory_trees(batch.versions, budget);
		budget := budget - cardinality(trees.ids) * CASE WHEN components IS NULL THEN 5 ELSE 1 END;
		passing := CASE WHEN p_search ?| '{running,tagged,pulled_within}'
			THEN inventory_filter(trees.roots, trees.ids, running, p_search ? 'tagged',
				now() - (p_search -> 'pulled_within')::bigint * interval '1 millisecond')
			ELSE batch.versions[:trees.taken] END;
		IF p_search ? 'in_use' THEN
			passing := ARRAY(SELECT unnest(passing)
				INTERSECT SELECT unnest(inventory_in_use(p_reader, trees.roots, trees.ids)));
		END IF;
		hits := ARRAY(SELECT t.id FROM unnest(trees.roots, trees.ids) t(root, id)
			WHERE (t.root IN (SELECT unnest(passing))) IS TRUE);
		stale := stale OR coalesce(hits && stale_images, hits <> '{}');
		hits := CASE WHEN components IS NULL THEN hits
			WHEN rare IS NULL THEN inventory_containing(hits, components)
			ELSE ARRAY(SELECT unnest(hits) INTERSECT SELECT unnest(rare)) END;
		FOR v IN WITH hit AS MATERIALIZED (
				SELECT t.root, array_agg(t.id) AS tree,
					array_agg(t.id) FILTER (WHERE t.id IN (SELECT unnest(hits))) AS images
				FROM unnest(trees.roots, trees.ids) t(root, id)
				WHERE hits <> '{}' AND (t.root IN (SELECT unnest(passing))) IS TRUE GROUP BY t.root)
			SELECT h.*, array_position(batch.versions, h.root) AS place FROM hit h
			WHERE (h.root IN (SELECT unnest(inventory_listed(ARRAY(SELECT l.root FROM hit l
				WHERE l.images IS NOT NULL))))) IS TRUE ORDER BY place
		LOOP
			IF components IS NULL THEN
				details := jsonb_build_object('policy', policy_report(v.root));
				CONTINUE WHEN details #> '{policy,violations}' = '[]';
				v.images := ARRAY(SELECT version_images(v.root));
			ELSE
				details := inventory_components(v.images, components, vulnerabilities);
			END IF;
			matches := matches || (details || inventory_match(v.root, v.tree, v.images, p_reader.whole
				OR (SELECT deleted_role(p_reader.whose, p_reader.token, p) > :ROLE_NONE FROM package p
					WHERE p.id = batch.packages[v.place])));
			IF jsonb_array_length(matches) = p_limit THEN
				trees.taken := v.place;
				passing := ARRAY(SELECT unnest(passing)
					INTERSECT SELECT unnest(batch.versions[:v.place]));
				EXIT;
			END IF;
		END LOOP;
		IF unscanned < 1000 THEN
			unscanned := least(1000, unscanned + inventory_unscanned(passing));
		END IF;
		next_package := batch.packages[trees.taken];
		next_before := batch.versions[trees.taken];
		packages := packages[array_position(packages, next_package):];
	END LOOP;
	IF last_package = 0 AND (inventory_next(packages, next_before, components IS NULL, 1)).versions IS NULL THEN
		next_package := 0;
	END IF;
END $$;
