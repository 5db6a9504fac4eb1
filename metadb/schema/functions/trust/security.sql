-- The security overview of the packages that a caller can read, as the JSON of the REST API. It reads the keeper's
-- summaries (security_summary.sql).
--
-- Every number, order and limit depends only on packages whose reports the caller may see. Holds count only in packages
-- on which the caller has a role. p_public is the setting gateway.public_reports.

-- Returns one row if the caller may see the reports of a readable package although gateway.public_reports is off.
CREATE OR REPLACE FUNCTION reports_open(p_scope read_scope, p_token bigint, p_package package)
RETURNS SETOF boolean LANGUAGE sql STABLE ROWS 1 AS $$
	SELECT true WHERE CASE WHEN p_scope.everything OR p_package.visibility = :VISIBILITY_PRIVATE
			OR p_package.namespace_id = ANY (p_scope.owned)
			OR p_package.namespace_id IN (SELECT m.organization_id FROM membership m
				WHERE m.account_id = p_scope.account_id AND m.organization_id = ANY (p_scope.reached))
		THEN true
		WHEN p_package.namespace_id IN (SELECT reading_namespaces(p_scope.account_id, p_token))
		THEN deleted_role(p_scope.account_id, p_token, p_package) > :ROLE_NONE END
$$;

CREATE OR REPLACE FUNCTION reader_scope(p_reader package_query) RETURNS read_scope LANGUAGE plpgsql STABLE AS $$
DECLARE
	s read_scope := read_scope_of(p_reader.whose, p_reader.token, p_reader.namespace_id, :ROLE_READ);
BEGIN
	s.everything := p_reader.whole;
	RETURN s;
END $$;

-- The live packages whose reports the caller may see. The planner inlines it.
CREATE OR REPLACE FUNCTION reported_packages(p_reader package_query, p_scope read_scope, p_public boolean)
RETURNS SETOF package LANGUAGE sql STABLE AS $$
	SELECT p.* FROM package p, in_scope(p_scope, p)
	WHERE p.deleted_at IS NULL AND p.published_at IS NOT NULL
	AND (p_reader.namespace_id IS NULL OR p.namespace_id = p_reader.namespace_id)
	AND (p_public OR (SELECT true FROM reports_open(p_scope, p_reader.token, p)))
$$;

-- The summaries as the caller may see them. `running` is 0 without a role, so it also tells whether holds count.
-- It reads one owner or the whole registry, so it is planned for each call.
CREATE OR REPLACE FUNCTION security_summaries(p_reader package_query, p_public boolean)
RETURNS TABLE (package_id bigint, counts integer[], images integer, scanned integer, signed integer, refused integer,
	violating integer, running integer, in_use integer, critical_in_use integer, truncated boolean, changed boolean)
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_custom_plan SET enable_seqscan = on SET work_mem = '32MB' AS $$
DECLARE
	s read_scope := reader_scope(p_reader);
BEGIN
	RETURN QUERY SELECT x.package_id, ARRAY[x.critical, x.high, x.medium, x.low, x.unknown], x.images, x.scanned,
		x.signed, x.refused, x.violating, CASE WHEN x.holds THEN x.running ELSE 0 END,
		CASE WHEN x.holds THEN x.in_use ELSE x.pulled END,
		CASE WHEN x.holds THEN x.critical_in_use ELSE x.critical_pulled END, x.truncated, x.changed
	FROM (SELECT l.*, CASE WHEN l.running = 0 OR s.everything OR p.visibility = :VISIBILITY_PRIVATE
			OR p.namespace_id = ANY (s.owned) THEN true
			WHEN p.namespace_id IN (SELECT reading_namespaces(p_reader.whose, p_reader.token))
			THEN deleted_role(p_reader.whose, p_reader.token, p) > :ROLE_NONE END AS holds
		FROM reported_packages(p_reader, s, p_public) p
		JOIN package_security l ON l.package_id = p.id OFFSET 0) x;
END $$;

-- Whether the keeper has yet to evaluate or summarize one of the caller's packages.
CREATE OR REPLACE FUNCTION security_queued(p_reader package_query, p_public boolean) RETURNS boolean
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_custom_plan AS $$
DECLARE
	s read_scope := reader_scope(p_reader);
BEGIN
	RETURN EXISTS (SELECT FROM reported_packages(p_reader, s, p_public) p WHERE p.id IN (
		SELECT c.package_id FROM security_change c UNION ALL SELECT d.package_id FROM trust_due d));
END $$;

-- A page of vulnerabilities, the most urgent first, and their number by severity. p_severities has the bit
-- 1 << severity for each one to list; 0 lists all.
--
-- To bound the work, it reads the 2,000 worst packages, and at most 200,000 of their vulnerabilities in equal shares.
-- `truncated_at` is the highest severity of which it may have missed something.
CREATE OR REPLACE FUNCTION summaries_vulnerabilities(p_summaries package_summary[], p_severities integer,
	p_in_use boolean, p_offset bigint, p_limit bigint, OUT body jsonb, OUT counts integer[])
LANGUAGE plpgsql STABLE SET work_mem = '32MB' AS $$
DECLARE
	most_packages CONSTANT integer := 2000;
BEGIN
	WITH affected AS MATERIALIZED (
		SELECT x.*, row_number() OVER (ORDER BY x.counts DESC, x.package_id) AS place
		FROM unnest(p_summaries) x
		WHERE (x.counts > '{0,0,0,0,0}' OR x.truncated) AND (x.in_use > 0 OR NOT p_in_use)),
	shares AS MATERIALIZED (
		SELECT a.*, CASE WHEN a.place > most_packages THEN 0
			ELSE least(1000, 200000 / least(most_packages, (SELECT count(*) FROM affected)))::integer
			END AS share
		FROM affected a),
	total AS MATERIALIZED (
		SELECT (e.v).vulnerability_id AS id, max((e.v).severity) AS severity, count(*) AS packages,
			sum((e.v).images) AS images,
			sum(CASE WHEN e.running > 0 THEN (e.v).in_use ELSE (e.v).pulled END) AS in_use,
			max((e.v).component_id) AS component_id, max(e.component_count) AS component_count,
			array_agg((e.v).component_id) AS components
		FROM (SELECT s.running, unnest(f.vulnerabilities[:s.share]) AS v,
				unnest(f.component_counts[:s.share]) AS component_count
			FROM shares s CROSS JOIN LATERAL (SELECT * FROM package_findings l
				WHERE l.package_id = s.package_id LIMIT 1) f WHERE s.share > 0 OFFSET 0) e
		GROUP BY 1),
	wanted AS MATERIALIZED (
		SELECT t.*, (SELECT v.exploited FROM vulnerability v WHERE v.id = t.id) AS exploited FROM total t
		WHERE (p_severities = 0 OR (p_severities >> t.severity) & 1 = 1) AND (t.in_use > 0 OR NOT p_in_use))
	SELECT jsonb_build_object('total_count', (SELECT count(*) FROM wanted),
		'truncated_at', severity_name((SELECT max(CASE
				WHEN s.truncated OR s.counts[1] > s.share THEN :SEVERITY_CRITICAL
				WHEN s.counts[1] + s.counts[2] > s.share THEN :SEVERITY_HIGH
				WHEN s.counts[1] + s.counts[2] + s.counts[3] > s.share THEN :SEVERITY_MEDIUM
				WHEN s.counts[1] + s.counts[2] + s.counts[3] + s.counts[4] + s.counts[5] > s.share
				THEN :SEVERITY_LOW END)::smallint FROM shares s)),
		'vulnerabilities', ARRAY(SELECT jsonb_build_object('id', v.name, 'aliases', v.aliases,
				'severity', severity_name(w.severity), 'exploited', v.exploited, 'url', v.url,
				'summary', v.summary, 'packages', w.packages, 'images', w.images, 'in_use', w.in_use,
				'component', (SELECT c.name FROM component c WHERE c.id = w.component_id),
				'component_count', greatest(w.component_count, (SELECT count(DISTINCT c.name)
					FROM component c WHERE c.id = ANY (w.components))),
				'fixed_in', (SELECT f.fixed_in FROM finding f WHERE f.component_id = w.component_id
					AND f.vulnerability_id = w.id))
			FROM (SELECT * FROM wanted l ORDER BY l.severity DESC, l.exploited DESC, l.in_use DESC,
				l.images DESC, (SELECT k.name FROM vulnerability k WHERE k.id = l.id) DESC
				OFFSET p_offset LIMIT p_limit) w
			CROSS JOIN LATERAL (SELECT * FROM vulnerability l WHERE l.id = w.id LIMIT 1) v)),
		ARRAY(SELECT greatest((SELECT count(*) FROM total t WHERE t.severity = 5 - n),
			CASE n WHEN 1 THEN (SELECT max(a.counts[1]) FROM affected a) END) FROM generate_series(1, 5) n)
	INTO body, counts;
END $$;

CREATE OR REPLACE FUNCTION security_summary_list(p_reader package_query, p_public boolean) RETURNS package_summary[]
LANGUAGE sql STABLE SET work_mem = '32MB' AS $$
	SELECT ARRAY(SELECT ROW(x.*)::package_summary FROM security_summaries(p_reader, p_public) x)
$$;

-- Whether image_security lacks the oldest images of one of these packages.
CREATE OR REPLACE FUNCTION summaries_omit_images(p_summaries package_summary[]) RETURNS boolean
LANGUAGE sql STABLE AS $$
	SELECT EXISTS (SELECT FROM unnest(p_summaries) x WHERE x.truncated
		AND (SELECT s.images_truncated FROM package_security s WHERE s.package_id = x.package_id))
$$;

-- GET /security. The gateway replaces `organization` with the URL of the package's page.
CREATE OR REPLACE FUNCTION security_overview(p_reader package_query, p_public boolean, p_stale interval) RETURNS jsonb
LANGUAGE plpgsql STABLE SET work_mem = '32MB' AS $$
DECLARE
	summaries package_summary[] := security_summary_list(p_reader, p_public);
	worst record := summaries_vulnerabilities(summaries, 0, false, 0, 10);
BEGIN
	RETURN (WITH x AS MATERIALIZED (SELECT * FROM unnest(summaries))
		SELECT jsonb_build_object('scanner', EXISTS (SELECT FROM scanner),
			'stale', coalesce((SELECT max(s.database_built_at) FROM scanner s) < now() - p_stale, false),
			'pending', coalesce(bool_or(x.changed), false) OR security_queued(p_reader, p_public),
			'vulnerabilities', counts_json(worst.counts) - 'fixable',
			'truncated_at', worst.body -> 'truncated_at',
			'images', jsonb_build_object('total', coalesce(sum(x.images), 0),
				'scanned', coalesce(sum(x.scanned), 0), 'signed', coalesce(sum(x.signed), 0),
				'refused', coalesce(sum(x.refused), 0), 'violating', coalesce(sum(x.violating), 0),
				'in_use', coalesce(sum(x.in_use), 0), 'truncated', summaries_omit_images(summaries),
				'critical_in_use', coalesce(sum(x.critical_in_use), 0)),
			'top_vulnerabilities', worst.body -> 'vulnerabilities',
			'top_packages', ARRAY(SELECT jsonb_build_object('package', a.login || '/' || p.name,
					'organization', a.kind = :ACCOUNT_ORGANIZATION, 'truncated', w.truncated,
					'vulnerabilities', counts_json(w.counts) - 'fixable', 'images', w.images,
					'in_use', w.in_use, 'critical_in_use', w.critical_in_use, 'refused', w.refused)
				FROM (SELECT * FROM x l WHERE l.counts > '{0,0,0,0,0}'
					ORDER BY l.critical_in_use > 0 DESC, l.counts DESC, l.package_id DESC
					LIMIT 10) w
				CROSS JOIN LATERAL (SELECT * FROM package l WHERE l.id = w.package_id LIMIT 1) p
				CROSS JOIN LATERAL (SELECT * FROM account l WHERE l.id = p.namespace_id LIMIT 1) a))
		FROM x);
END $$;

-- A page of images, the most urgent first. An image must have a finding of one of p_severities, and be in one of
-- p_states (1 unscanned, 2 unsigned, 4 refused, 8 violating). 0 matches all.
CREATE OR REPLACE FUNCTION security_images(p_reader package_query, p_public boolean, p_severities integer,
	p_states integer, p_in_use boolean, p_offset bigint, p_limit bigint, p_stale interval)
RETURNS jsonb LANGUAGE plpgsql STABLE SET work_mem = '32MB' AS $$
DECLARE
	summaries package_summary[] := security_summary_list(p_reader, p_public);
BEGIN
	RETURN (WITH wanted AS MATERIALIZED (
			SELECT i.package_id, i.manifest_id, i.severities, i.pulled,
				i.running AND x.running > 0 AS running
			FROM unnest(summaries) x
			CROSS JOIN LATERAL (SELECT * FROM image_security l WHERE l.package_id = x.package_id OFFSET 0) i
			WHERE (p_severities = 0 OR i.severities & p_severities <> 0)
			AND (NOT p_in_use OR i.pulled OR i.running AND x.running > 0)
			AND CASE p_states WHEN 0 THEN i.scanned IS NOT NULL
				ELSE p_states & 1 <> 0 AND NOT i.scanned
				OR p_states & 2 <> 0 AND NOT i.signed AND i.scanned IS NOT NULL
				OR p_states & 4 <> 0 AND i.refused OR p_states & 8 <> 0 AND i.violating END)
		SELECT jsonb_build_object('total_count', (SELECT count(*) FROM wanted),
			'truncated', summaries_omit_images(summaries), 'images', ARRAY(
			SELECT inventory_match(w.manifest_id,
					coalesce(version_tree(w.manifest_id), ARRAY[w.manifest_id]),
					ARRAY(SELECT version_images(w.manifest_id)), p_reader.whole
					OR (SELECT deleted_role(p_reader.whose, p_reader.token, p) > :ROLE_NONE
						FROM package p WHERE p.id = w.package_id))
				|| jsonb_build_object('trust', trust_summary(w.package_id, w.manifest_id, p_stale),
					'signed', (version_marks(w.package_id, w.manifest_id)).signed,
					'policy', policy_report(w.manifest_id))
			FROM (SELECT * FROM wanted l ORDER BY l.severities >> :SEVERITY_CRITICAL DESC,
				l.severities >> :SEVERITY_HIGH > 0 DESC, l.running DESC,
				l.pulled DESC, l.severities DESC, l.manifest_id DESC OFFSET p_offset LIMIT p_limit) w
			WHERE (SELECT m.deleted_at IS NULL FROM manifest m WHERE m.id = w.manifest_id))));
END $$;

-- Up to 20 names of components that contain a text, the shortest first. It reads the 1,000 packages with the most
-- images in use, and stops after 5,000 matches.
CREATE OR REPLACE FUNCTION security_components(p_reader package_query, p_public boolean, p_part text) RETURNS jsonb
LANGUAGE plpgsql STABLE SET work_mem = '32MB' AS $$
DECLARE
	part text COLLATE "C" := lower(p_part COLLATE "C");
BEGIN
	RETURN to_jsonb(ARRAY(SELECT m.name FROM (
		SELECT n.name FROM (SELECT x.package_id FROM security_summaries(p_reader, p_public) x
			ORDER BY x.in_use DESC, x.package_id DESC LIMIT 1000) w
		CROSS JOIN LATERAL (SELECT l.component_names FROM package_findings l WHERE l.package_id = w.package_id
			AND strpos(l.component_names, part) > 0 LIMIT 1) f
		CROSS JOIN LATERAL string_to_table(f.component_names, E'\n') AS n(name)
		WHERE strpos(n.name, part) > 0 LIMIT 5000) m
		GROUP BY m.name ORDER BY length(m.name), m.name LIMIT 20));
END $$;
