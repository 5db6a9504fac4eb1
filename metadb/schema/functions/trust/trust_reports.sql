-- Reports about one version, as the JSON of the REST API.

-- The clusters that run a version or a part of it. A hold for a pod that has not started does not count.
CREATE OR REPLACE FUNCTION version_clusters(p_manifest_id bigint) RETURNS text[] LANGUAGE plpgsql STABLE AS $$
DECLARE
	m record;
BEGIN
	SELECT l.package_id, l.kind INTO m FROM manifest l WHERE l.id = p_manifest_id;
	IF NOT EXISTS (SELECT FROM retention_hold h WHERE h.package_id = m.package_id) THEN
		RETURN '{}';
	END IF;
	RETURN ARRAY(SELECT DISTINCT h.cluster FROM unnest(coalesce(CASE m.kind
			WHEN :MANIFEST_INDEX THEN versions_below(ARRAY[p_manifest_id], 5000) END,
				ARRAY[p_manifest_id])) t(id)
		CROSS JOIN LATERAL (SELECT l.algorithm, l.digest FROM manifest l WHERE l.id = t.id LIMIT 1) v
		CROSS JOIN LATERAL (SELECT * FROM retention_hold l WHERE l.package_id = m.package_id
			AND l.algorithm = v.algorithm AND l.digest = v.digest OFFSET 0) h
		WHERE h.until > now() AND h.since IS NOT NULL AND h.cluster <> 'restored' ORDER BY 1 LIMIT 100);
END $$;

-- Is the version tagged, or running and not merely a part of an index?
CREATE OR REPLACE FUNCTION version_in_use(p_manifest_id bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF EXISTS (SELECT FROM tag t WHERE t.manifest_id = p_manifest_id AND NOT t.aside) THEN
		RETURN true;
	END IF;
	RETURN version_clusters(p_manifest_id) <> '{}'
		AND NOT EXISTS (SELECT FROM version_parents(ARRAY[p_manifest_id], 'infinity', 1));
END $$;

CREATE OR REPLACE FUNCTION severity_name(p_severity smallint) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT (ARRAY['unknown', 'low', 'medium', 'high', 'critical'])[p_severity + 1]
$$;

CREATE OR REPLACE FUNCTION signer_names(p_ids bigint[]) RETURNS text[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN ARRAY(SELECT s.name FROM signer s WHERE s.id = ANY (p_ids) ORDER BY s.name);
END $$;

-- The state that users see: without a scanner, nothing is waiting.
CREATE OR REPLACE FUNCTION report_shown_state(p_state text) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN CASE WHEN p_state IN ('done', 'failed') OR EXISTS (SELECT FROM scanner) THEN p_state ELSE 'off' END;
END $$;

-- The distinct components of these images, each with its first path and the images that contain it.
CREATE OR REPLACE FUNCTION report_components(p_images bigint[]) RETURNS TABLE (id integer, path text, images bigint[])
LANGUAGE sql STABLE ROWS 400 AS $$
	SELECT e.id, min(e.path COLLATE "C"), array_agg(i.id) FROM unnest(p_images) i(id)
	CROSS JOIN LATERAL (SELECT l.components, l.paths FROM version_scan l WHERE l.manifest_id = i.id LIMIT 1) s
	CROSS JOIN LATERAL unnest(s.components, s.paths) e(id, path) GROUP BY e.id
$$;

CREATE OR REPLACE FUNCTION report_component_ids(p_images bigint[]) RETURNS integer[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN ARRAY(SELECT DISTINCT unnest(s.components) FROM version_scan s WHERE s.manifest_id = ANY (p_images));
END $$;

CREATE OR REPLACE FUNCTION report_platforms(p_images bigint[]) RETURNS text[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN ARRAY(SELECT DISTINCT m.platform FROM manifest m WHERE m.id = ANY (p_images) AND m.platform <> ''
		ORDER BY 1 LIMIT 100);
END $$;

CREATE OR REPLACE FUNCTION component_json(c component, p_path text) RETURNS jsonb LANGUAGE sql IMMUTABLE AS $$
	SELECT jsonb_build_object('name', c.name, 'version', c.version, 'type', c.type, 'purl', nullif(c.purl, ''),
		'path', nullif(p_path, ''))
$$;

CREATE OR REPLACE FUNCTION counts_json(p_counts integer[]) RETURNS jsonb LANGUAGE sql IMMUTABLE STRICT AS $$
	SELECT jsonb_build_object('critical', p_counts[1], 'high', p_counts[2], 'medium', p_counts[3],
		'low', p_counts[4], 'unknown', p_counts[5], 'fixable', p_counts[6])
$$;

-- A number that sorts such counts by their critical entries, then by their high ones, and so on. NULL for NULL.
CREATE OR REPLACE FUNCTION severity_rank(p_counts integer[]) RETURNS bigint LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE WHEN p_counts IS NOT NULL THEN least(p_counts[1], 2047)::bigint << 48
		| (least(p_counts[2], 4095)::bigint << 36) | (least(p_counts[3], 4095)::bigint << 24)
		| (least(p_counts[4], 4095) << 12) | least(p_counts[5], 4095) END
$$;

-- The severity_rank() of a version, if the keeper has evaluated its scan. The planner inlines it.
CREATE OR REPLACE FUNCTION version_severity(p_manifest_id bigint) RETURNS TABLE (rank bigint) LANGUAGE sql STABLE AS $$
	SELECT severity_rank(coalesce(t.distinct_counts, t.counts)) FROM version_trust t
	WHERE t.manifest_id = p_manifest_id LIMIT 1
$$;

-- The argument of counts_json() for findings of these severities.
CREATE OR REPLACE FUNCTION severity_counts(p_severities smallint[], p_fixable bigint) RETURNS integer[]
LANGUAGE sql IMMUTABLE AS $$
	SELECT ARRAY(SELECT coalesce(cardinality(array_positions(p_severities, level::smallint)), 0)
		FROM generate_series(:SEVERITY_CRITICAL, :SEVERITY_UNKNOWN, -1) level) || p_fixable::integer
$$;

-- Up to p_limit components whose findings come from a database older than p_stale. Normally there are none.
CREATE OR REPLACE FUNCTION stale_components(p_stale interval, p_limit integer) RETURNS integer[]
LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
BEGIN
	RETURN ARRAY(SELECT c.component_id FROM component_match c
		WHERE c.matched_with > '-infinity' AND c.matched_with < now() - p_stale
		ORDER BY c.matched_with LIMIT p_limit);
END $$;

-- Whether a scanned version contains such a component.
CREATE OR REPLACE FUNCTION version_stale(p_manifest_id bigint, p_stale interval) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF stale_components(p_stale, 1) = '{}' THEN
		RETURN false;
	END IF;
	RETURN EXISTS (SELECT FROM unnest(report_component_ids(ARRAY(SELECT version_images(p_manifest_id)))) e(id)
		WHERE (SELECT c.matched_with FROM component_match c WHERE c.component_id = e.id) < now() - p_stale);
END $$;

-- The `trust` member of lists. It uses the keeper's counts, unless the version is queued for evaluation.
CREATE OR REPLACE FUNCTION trust_summary(p_package_id bigint, p_manifest_id bigint, p_stale interval) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
DECLARE
	t version_trust;
	images bigint[];
BEGIN
	SELECT * INTO t FROM version_trust l WHERE l.manifest_id = p_manifest_id AND l.scan_state = 'done'
	AND NOT EXISTS (SELECT FROM trust_due d WHERE d.package_id = p_package_id AND d.manifest_id = p_manifest_id);
	IF NOT FOUND THEN
		images := ARRAY(SELECT version_images(p_manifest_id));
		t.scan_state := (images_scan_state(p_manifest_id, images)).state;
		t.counts := CASE t.scan_state WHEN 'done' THEN images_finding_counts(images) END;
		t.partial := version_partial(p_manifest_id, images);
	END IF;
	IF t.distinct_counts IS NULL AND 0 < ANY (t.counts) THEN
		t.distinct_counts := images_vulnerability_counts(ARRAY(SELECT version_images(p_manifest_id)));
	END IF;
	RETURN jsonb_build_object('scan', report_shown_state(t.scan_state), 'vulnerabilities', counts_json(t.counts),
		'distinct_vulnerabilities', counts_json(coalesce(t.distinct_counts, t.counts)),
		'stale', CASE t.scan_state WHEN 'done' THEN version_stale(p_manifest_id, p_stale) ELSE false END,
		'partial', t.partial, 'empty', t.scan_state = 'done' AND 0 = ALL (t.counts) AND NOT EXISTS (
			SELECT FROM version_scan s WHERE s.components <> '{}'
			AND s.manifest_id = ANY ((SELECT versions_below(ARRAY[p_manifest_id], 1000))::bigint[])),
		'signed_by', signer_names(version_signers(p_manifest_id)), 'policy', policy_state(p_manifest_id));
END $$;

-- The images of a version, and the state of its scan. Both are NULL unless the package has such a live version.
CREATE OR REPLACE FUNCTION report_subject(p_package_id bigint, p_manifest_id bigint, OUT state text,
	OUT images bigint[])
LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF (SELECT m.package_id = p_package_id AND m.deleted_at IS NULL FROM manifest m WHERE m.id = p_manifest_id) THEN
		images := ARRAY(SELECT version_images(p_manifest_id));
		state := report_shown_state((images_scan_state(p_manifest_id, images)).state);
	END IF;
END $$;

-- GET …/trust, or NULL if there is no such version. p_has_role: the caller may see the origin and the clusters.
CREATE OR REPLACE FUNCTION trust_report(p_package_id bigint, p_manifest_id bigint, p_has_role boolean,
	p_stale interval)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	v record := report_subject(p_package_id, p_manifest_id);
	ids integer[];
	built_at timestamptz;
	counts integer[];
	scan jsonb;
	verdict jsonb;
BEGIN
	IF v.state IS NULL THEN
		RETURN NULL;
	ELSIF v.state = 'done' THEN
		ids := report_component_ids(v.images);
		built_at := images_matched_with(v.images);
		counts := images_finding_counts(v.images);
	END IF;
	verdict := policy_report(p_manifest_id);
	-- The findings have changed, and the keeper has not queued the version yet.
	IF counts <> (SELECT t.counts FROM version_trust t WHERE t.manifest_id = p_manifest_id)
		AND EXISTS (SELECT FROM policies_of(p_package_id) y WHERE y.document ? 'vulnerabilities') THEN
		verdict := verdict || '{"state": "waiting"}';
	END IF;
	SELECT jsonb_build_object('state', v.state, 'error', coalesce(min(s.error) FILTER (WHERE s.state = v.state),
			CASE v.state WHEN 'failed' THEN 'the index is too large; see the reports of its images' END),
		'scanned_at', rfc3339(max(greatest(s.scanned_at, s.repeated_at))
			FILTER (WHERE v.state IN ('done', 'failed'))),
		'database_built_at', rfc3339(built_at), 'stale', coalesce(built_at < now() - p_stale, false),
		'pending', EXISTS (SELECT FROM scan_job j WHERE j.manifest_id = ANY (v.images) AND j.type = 'read'),
		'components', cardinality(ids)) || coverage_report(p_manifest_id, v.images)
	INTO scan FROM version_scan s WHERE s.manifest_id = ANY (v.images);
	IF v.state = 'failed' THEN
		scan := scan || jsonb_build_object('images', ARRAY(SELECT jsonb_build_object('version_id', s.id,
			'platform', s.platform, 'state', s.state, 'distinct_vulnerabilities', counts_json(s.counts))
			FROM mixed_scans(v.images) s));
	END IF;
	RETURN jsonb_build_object('scan', scan, 'vulnerabilities', counts_json(counts),
		'distinct_vulnerabilities',
		CASE v.state WHEN 'done' THEN counts_json(images_vulnerability_counts(v.images)) END,
		'signed_by', signer_names(version_signers(p_manifest_id)),
		'verifying', EXISTS (SELECT FROM scanner) AND version_verifying(p_manifest_id),
		'origin', (SELECT jsonb_build_object('issuer', o.issuer, 'claims', o.claims, 'repository', (
				SELECT a.login || '/' || r.name FROM repository r JOIN account a ON a.id = r.owner_id
				WHERE r.id = o.repository_id AND r.deleted_at IS NULL))
			FROM version_origin o WHERE o.manifest_id = p_manifest_id AND p_has_role),
		'running', CASE WHEN p_has_role THEN version_clusters(p_manifest_id) END,
		'attachments', ARRAY(SELECT jsonb_build_object('version_id', a.manifest_id, 'subject', a.subject,
				'format', a.format, 'predicate_type', a.predicate_type, 'state', a.state,
				'error', a.error, 'signers', signer_names(a.signer_ids), 'provenance',
				CASE WHEN jsonb_typeof(a.provenance) = 'object'
				THEN '{"builder": null, "source": null, "commit": null}' || a.provenance END)
			FROM version_attachments(p_manifest_id) a),
		'policy', verdict);
END $$;

-- The findings of these images. p_part: a substring of the ID, an alias or the component's name.
CREATE OR REPLACE FUNCTION report_findings(p_images bigint[], p_severity smallint, p_fixable boolean, p_part text)
RETURNS TABLE (id integer, path text, images bigint[], vulnerability_id integer, severity smallint, fixed_in text,
	name text, exploited boolean)
LANGUAGE sql STABLE ROWS 400 AS $$
	SELECT e.*, f.vulnerability_id, f.severity, f.fixed_in, v.name, v.exploited
	FROM report_components(p_images) e
	CROSS JOIN LATERAL (SELECT * FROM finding l WHERE l.component_id = e.id OFFSET 0) f
	CROSS JOIN LATERAL (SELECT * FROM vulnerability l WHERE l.id = f.vulnerability_id LIMIT 1) v
	WHERE f.severity >= p_severity AND (f.fixed_in IS NOT NULL OR NOT p_fixable)
	AND (p_part IS NULL OR strpos(lower(concat_ws(E'\n', v.name, array_to_string(v.aliases, E'\n'),
		(SELECT c.name FROM component c WHERE c.id = e.id))), lower(p_part COLLATE "C")) > 0)
$$;

-- A finding with the columns that reports use.
CREATE OR REPLACE FUNCTION finding_row(p_component_id integer, p_vulnerability_id integer, p_severity smallint,
	p_fixed_in text, OUT f finding)
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	f.component_id := p_component_id;
	f.vulnerability_id := p_vulnerability_id;
	f.severity := p_severity;
	f.fixed_in := p_fixed_in;
END $$;

CREATE OR REPLACE FUNCTION finding_json(f finding, p_path text, p_images bigint[], p_excepted boolean) RETURNS jsonb
LANGUAGE sql STABLE AS $$
	SELECT jsonb_build_object('id', v.name, 'aliases', v.aliases, 'severity', severity_name(f.severity),
		'fixed_in', f.fixed_in, 'exploited', v.exploited, 'url', v.url, 'summary', v.summary,
		'component', (SELECT component_json(c, p_path) FROM component c WHERE c.id = f.component_id),
		'platforms', report_platforms(p_images), 'excepted', p_excepted)
	FROM vulnerability v WHERE v.id = f.vulnerability_id
$$;

-- Orders the versions of one component, in the "C" collation: by epoch, then by numbers and words. A tilde and a label
-- such as "rc" sort before the end of the version.
CREATE OR REPLACE FUNCTION component_version_key(p_version text) RETURNS text[] LANGUAGE sql IMMUTABLE STRICT AS $$
	SELECT ARRAY(SELECT CASE WHEN t[1] ~ '^[0-9]' THEN '3' || lpad(t[1], 20, '0')
			WHEN t[1] ~ '^(~|alpha|beta|rc|pre|preview|dev|snapshot)$' THEN '0' || t[1] ELSE '2' || t[1] END
		FROM regexp_matches(regexp_replace(lower(p_version), '^(?![0-9]+:)(go|v)?', '0:'),
			'[0-9]+|[a-z]+|~', 'g') t) || '1'::text
$$;

-- The next four functions return the scan's state (NULL: no such version) and, if it is done, the response.

-- A page of findings, the most severe first.
CREATE OR REPLACE FUNCTION report_findings_page(p_package_id bigint, p_manifest_id bigint, p_severity smallint,
	p_fixable boolean, p_part text, p_offset bigint, p_limit bigint, OUT state text, OUT body text,
	OUT total bigint)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	all_images bigint[];
BEGIN
	SELECT * INTO state, all_images FROM report_subject(p_package_id, p_manifest_id);
	IF state IS DISTINCT FROM 'done' THEN
		RETURN;
	END IF;
	WITH found AS MATERIALIZED (SELECT * FROM report_findings(all_images, p_severity, p_fixable, p_part)),
	page AS MATERIALIZED (
		SELECT l.*, finding_row(l.id, l.vulnerability_id, l.severity, l.fixed_in) AS finding
		FROM found l
		ORDER BY l.severity DESC, l.exploited DESC, l.name COLLATE "C" DESC, l.id OFFSET p_offset LIMIT p_limit)
	SELECT (SELECT count(*) FROM found), to_jsonb(ARRAY(
		SELECT finding_json(f.finding, f.path, f.images, (f.id, f.vulnerability_id) IN (SELECT *
			FROM images_findings_excepted(p_package_id, all_images, ARRAY(SELECT l.finding FROM page l))))
		FROM page f))
	INTO total, body;
END $$;

-- A page of vulnerable components, each with the version that has all its fixes. Builds of a component for several
-- platforms are one entry, in which each vulnerability counts once.
CREATE OR REPLACE FUNCTION report_upgrades_page(p_package_id bigint, p_manifest_id bigint, p_severity smallint,
	p_fixable boolean, p_part text, p_offset bigint, p_limit bigint, OUT state text, OUT body text,
	OUT total bigint)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	all_images bigint[];
BEGIN
	SELECT * INTO state, all_images FROM report_subject(p_package_id, p_manifest_id);
	IF state IS DISTINCT FROM 'done' THEN
		RETURN;
	END IF;
	WITH found AS MATERIALIZED (
		SELECT c.name AS component, c.version, c.type, f.vulnerability_id, max(f.severity) AS severity,
			max(f.fixed_in) AS fixed_in, bool_or(f.exploited) AS exploited, min(f.path) AS path,
			array_agg(DISTINCT f.id) AS ids, array_agg(i.id) AS images, row_number() OVER (
				PARTITION BY c.name, c.version, c.type
				ORDER BY max(f.severity) DESC, bool_or(f.exploited) DESC, min(f.name) DESC) AS rank
		FROM report_findings(all_images, p_severity, p_fixable, p_part) f
		CROSS JOIN LATERAL (SELECT l.name, l.version, l.type FROM component l WHERE l.id = f.id LIMIT 1) c
		CROSS JOIN LATERAL unnest(f.images) i(id) GROUP BY 1, 2, 3, 4),
	upgrades AS MATERIALIZED (
		SELECT f.component, f.version, f.type, max(f.severity) AS worst, bool_or(f.exploited) AS exploited,
			severity_counts(array_agg(f.severity), count(f.fixed_in)) AS counts,
			array_agg(DISTINCT f.fixed_in) AS fixes
		FROM found f GROUP BY 1, 2, 3),
	page AS MATERIALIZED (
		SELECT * FROM upgrades u
		ORDER BY u.counts[6] = 0, u.worst DESC, u.exploited DESC, u.counts DESC, 1, 2, 3
		OFFSET p_offset LIMIT p_limit),
	listed AS MATERIALIZED (
		SELECT f.* FROM found f JOIN page USING (component, version, type) WHERE f.rank <= 25),
	excepted AS MATERIALIZED (
		SELECT e.vulnerability_id, array_agg(e.component_id) AS ids
		FROM images_findings_excepted(p_package_id, all_images, ARRAY(
			SELECT finding_row(unnest(l.ids), l.vulnerability_id, l.severity, NULL)
			FROM listed l)) e GROUP BY 1)
	SELECT (SELECT count(*) FROM upgrades), to_jsonb(ARRAY(
		SELECT jsonb_build_object('name', u.component, 'version', u.version, 'type', u.type,
			'counts', counts_json(u.counts), 'exploited', u.exploited,
			'upgrade_to', (SELECT v FROM unnest(u.fixes) v
				ORDER BY component_version_key(v) COLLATE "C" DESC NULLS LAST LIMIT 1),
			'findings', ARRAY(SELECT finding_json(
					finding_row(f.ids[1], f.vulnerability_id, f.severity, f.fixed_in),
					f.path, f.images, coalesce(f.ids <@ e.ids, false))
				FROM listed f LEFT JOIN excepted e USING (vulnerability_id)
				WHERE (f.component, f.version, f.type) = (u.component, u.version, u.type)
				ORDER BY f.rank))
		FROM page u))
	INTO total, body;
END $$;

CREATE OR REPLACE FUNCTION report_components_page(p_package_id bigint, p_manifest_id bigint, p_part text,
	p_offset bigint, p_limit bigint, OUT state text, OUT body text, OUT total bigint)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	images bigint[];
BEGIN
	SELECT * INTO state, images FROM report_subject(p_package_id, p_manifest_id);
	IF state IS DISTINCT FROM 'done' THEN
		RETURN;
	END IF;
	WITH found AS MATERIALIZED (
		SELECT e.id, e.path, lower(c.name) AS name, c.version FROM report_components(images) e
		CROSS JOIN LATERAL (SELECT l.name, l.version FROM component l WHERE l.id = e.id LIMIT 1) c
		WHERE p_part IS NULL OR strpos(lower(c.name), lower(p_part COLLATE "C")) > 0)
	SELECT (SELECT count(*) FROM found), to_jsonb(ARRAY(
		SELECT (SELECT component_json(c, f.path) FROM component c WHERE c.id = f.id)
		FROM (SELECT * FROM found l ORDER BY l.name,
			-- The key is expensive, so it is computed only for this page's names of up to 1,000 rows.
			CASE WHEN l.name IN (SELECT g.name FROM found g WHERE g.name = ANY (ARRAY(
					SELECT n.name FROM found n ORDER BY 1 OFFSET p_offset LIMIT p_limit))
				GROUP BY 1 HAVING count(*) <= 1000)
				THEN component_version_key(l.version) END COLLATE "C",
			l.version, l.id OFFSET p_offset LIMIT p_limit) f))
	INTO total, body;
END $$;

-- CycloneDX properties from an object's nonempty text members.
CREATE OR REPLACE FUNCTION sbom_properties(p_members jsonb) RETURNS jsonb LANGUAGE sql IMMUTABLE AS $$
	SELECT coalesce(jsonb_agg(jsonb_build_object('name', m.key, 'value', m.value)), '[]')
	FROM jsonb_each(p_members) m WHERE jsonb_typeof(m.value) = 'string' AND m.value <> '""'
$$;

-- A CycloneDX 1.6 document. The distribution and the properties are written as syft writes them, so that grype can
-- match the components. The state is `index` for an index, and `large` if the components exceed p_max_bytes.
CREATE OR REPLACE FUNCTION report_sbom(p_package_id bigint, p_manifest_id bigint, p_max_bytes integer, OUT state text,
	OUT body text, OUT total bigint)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	m record;
	s version_scan;
	list json[];
	os jsonb;
BEGIN
	state := (report_subject(p_package_id, p_manifest_id)).state;
	SELECT l.kind, digest_text(l.algorithm, l.digest) AS digest, a.login || '/' || p.name AS name INTO m
	FROM manifest l, package p JOIN account a ON a.id = p.namespace_id
	WHERE l.id = p_manifest_id AND p.id = p_package_id;
	IF state IS NOT NULL AND m.kind = :MANIFEST_INDEX THEN
		state := 'index';
	END IF;
	IF state IS DISTINCT FROM 'done' THEN
		RETURN;
	END IF;
	SELECT * INTO s FROM version_scan l WHERE l.manifest_id = p_manifest_id;
	-- The references are positions, because component IDs would show what else the registry has stored.
	SELECT coalesce(array_agg(x.one) FILTER (WHERE x.bytes <= p_max_bytes), '{}'), max(x.bytes) INTO list, total
	FROM (SELECT y.one::json, sum(octet_length(y.one)) OVER (ROWS UNBOUNDED PRECEDING) AS bytes FROM (
		SELECT jsonb_strip_nulls(jsonb_build_object('type', 'library',
			'bom-ref', 'component-' || row_number() OVER (ORDER BY c.name, c.version, e.path, e.id),
			'name', c.name, 'version', nullif(c.version, ''), 'purl', nullif(c.purl, ''),
			'cpe', c.cpes[1], 'properties', sbom_properties(jsonb_build_object(
				'syft:package:type', c.type, 'syft:package:language', c.record -> 'language',
				'syft:location:0:path', e.path))
			|| to_jsonb(ARRAY(SELECT jsonb_build_object('name', 'syft:cpe23', 'value', k)
				FROM unnest(c.cpes[2:]) k))))::text AS one
		FROM unnest(s.components, s.paths) e(id, path)
		CROSS JOIN LATERAL (SELECT l.*, ARRAY(SELECT coalesce(k ->> 'cpe', k #>> '{}')
				FROM jsonb_path_query(l.record, '$.cpes[*] ? (@ != null || exists(@.cpe))') k) AS cpes
			FROM component l WHERE l.id = e.id LIMIT 1) c) y) x;
	IF total > p_max_bytes THEN
		state := 'large';
		RETURN;
	END IF;
	os := (SELECT d.record FROM component c JOIN distro d ON d.id = c.distro_id WHERE c.id = s.components[1]);
	IF os ->> 'id' <> '' THEN
		list := list || jsonb_strip_nulls(jsonb_build_object('type', 'operating-system', 'bom-ref', 'os',
			'name', os ->> 'id', 'version', os ->> 'versionID', 'properties', sbom_properties(
				jsonb_build_object('syft:distro:id', os -> 'id', 'syft:distro:versionID',
					os -> 'versionID', 'syft:distro:idLike:0', os #> '{idLike,0}'))))::json;
	END IF;
	body := json_build_object('bomFormat', 'CycloneDX', 'specVersion', '1.6', 'version', 1,
		'metadata', json_build_object('timestamp', rfc3339(s.scanned_at),
			'tools', '{"components": [{"type": "application", "name": "Packhouse"}]}'::json,
			'component', json_build_object('type', 'container', 'bom-ref', 'image', 'name', m.name,
				'version', m.digest)),
		'components', list);
END $$;
