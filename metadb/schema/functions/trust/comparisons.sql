-- Compares the scan results of two versions, as the JSON of the REST API.
--
-- Only platforms that both versions have are compared, because dropping a platform fixes nothing. Whatever could hide
-- a finding is reported as a gap, and a comparison with a gap never has a favorable verdict.

-- A version's images, each with a name that identifies its platform. Builders differ in whether they name the default
-- variant, and an index can list several images for one platform.
CREATE OR REPLACE FUNCTION comparison_images(p_manifest_id bigint) RETURNS TABLE (platform text, id bigint)
LANGUAGE sql STABLE ROWS 2 AS $$
	SELECT m.name || coalesce(' #' || nullif(row_number() OVER (PARTITION BY m.name ORDER BY i.id), 1), ''), i.id
	FROM version_images(p_manifest_id) i(id)
	CROSS JOIN LATERAL (SELECT concat_ws('/', regexp_replace(coalesce(l.platform, 'unknown'),
			'(?<=/arm64)/v8$|(?<=/amd64)/v1$', ''),
			substring(l.os_details ->> 'os.version' FROM '^[0-9]+[.][0-9]+[.][0-9]+')) AS name
		FROM manifest l WHERE l.id = i.id LIMIT 1) m
$$;

-- The components of the images that are compared. The arrays have one element for each platform.
CREATE OR REPLACE FUNCTION comparison_components(p_platforms text[], p_base bigint[], p_head bigint[])
RETURNS TABLE (platform text, in_head boolean, id integer, type text, name text, version text)
LANGUAGE sql STABLE ROWS 800 AS $$
	SELECT p.platform, side.in_head, c.id, c.type, c.name, c.version
	FROM unnest(p_platforms, p_base, p_head) p(platform, base, head)
	CROSS JOIN LATERAL (VALUES (false, p.base), (true, p.head)) side(in_head, id)
	CROSS JOIN LATERAL unnest((SELECT s.components FROM version_scan s WHERE s.manifest_id = side.id)) e(id)
	CROSS JOIN LATERAL (SELECT l.id, l.type, l.name, l.version FROM component l WHERE l.id = e.id LIMIT 1) c
$$;

-- A vulnerability is introduced if any platform gains it, and fixed only if no platform keeps it.
CREATE OR REPLACE FUNCTION vulnerability_changes(p_platforms text[], p_base bigint[], p_head bigint[], p_limit integer)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (WITH found AS (
		SELECT c.*, f.vulnerability_id, f.severity, f.fixed_in, bool_or(NOT c.in_head)
			OVER (PARTITION BY f.vulnerability_id, c.platform) AS had
		FROM comparison_components(p_platforms, p_base, p_head) c
		CROSS JOIN LATERAL (SELECT * FROM finding l WHERE l.component_id = c.id OFFSET 0) f),
	classified AS (
		SELECT f.*, CASE WHEN NOT bool_or(f.in_head) OVER w THEN 'fixed'
			WHEN bool_and(f.had) OVER w THEN 'remaining' ELSE 'introduced' END AS change
		FROM found f WINDOW w AS (PARTITION BY f.vulnerability_id)),
	changed AS (
		SELECT c.change, c.vulnerability_id, max(c.severity) AS severity,
			bool_or(c.fixed_in IS NOT NULL) AS fixable,
			array_agg(DISTINCT rtrim(c.name || ' ' || c.version)) AS components,
			array_agg(DISTINCT c.platform) AS platforms
		FROM classified c WHERE c.change = 'fixed' OR c.in_head AND (c.change = 'remaining' OR NOT c.had)
		GROUP BY 1, 2)
	SELECT jsonb_object_agg(k.change, jsonb_build_object(
		'total', (SELECT count(*) FROM changed c WHERE c.change = k.change),
		'counts', (SELECT counts_json(severity_counts(array_agg(c.severity), count(*) FILTER (WHERE c.fixable)))
			FROM changed c WHERE c.change = k.change),
		'items', ARRAY(SELECT jsonb_build_object('id', v.name, 'severity', severity_name(c.severity),
				'exploited', v.exploited, 'url', v.url, 'summary', v.summary,
				'components', c.components[:20], 'component_count', cardinality(c.components),
				'platforms', c.platforms[:100], 'platform_count', cardinality(c.platforms))
			FROM changed c
			CROSS JOIN LATERAL (SELECT * FROM vulnerability l WHERE l.id = c.vulnerability_id LIMIT 1) v
			WHERE c.change = k.change
			ORDER BY c.severity DESC, v.exploited DESC, v.name DESC LIMIT p_limit)))
	FROM unnest('{fixed,introduced,remaining}'::text[]) k(change));
END $$;

-- The components whose versions differ. Platforms with the same change share an item.
CREATE OR REPLACE FUNCTION component_changes(p_platforms text[], p_base bigint[], p_head bigint[], p_limit integer)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (WITH changed AS (
		SELECT p.name, p.type, p.before, p.after, array_agg(p.platform ORDER BY p.platform) AS platforms
		FROM (SELECT c.platform, c.type, c.name,
				coalesce(array_agg(DISTINCT c.version) FILTER (WHERE NOT c.in_head), '{}') AS before,
				coalesce(array_agg(DISTINCT c.version) FILTER (WHERE c.in_head), '{}') AS after
			FROM comparison_components(p_platforms, p_base, p_head) c GROUP BY 1, 2, 3) p
		WHERE p.before <> p.after GROUP BY 1, 2, 3, 4)
	SELECT jsonb_build_object('total', (SELECT count(*) FROM changed), 'items', ARRAY(
		SELECT jsonb_build_object('name', c.name, 'type', c.type, 'before', c.before[:20],
			'after', c.after[:20], 'platforms', c.platforms[:100], 'before_count', cardinality(c.before),
			'after_count', cardinality(c.after), 'platform_count', cardinality(c.platforms),
			'change', CASE WHEN c.before = '{}' THEN 'added' WHEN c.after = '{}' THEN 'removed'
				ELSE 'changed' END)
		FROM changed c ORDER BY lower(c.name), c.type, c.platforms LIMIT p_limit)));
END $$;

-- Why the findings of one side may be incomplete. p_images: those that are compared.
CREATE OR REPLACE FUNCTION comparison_gaps(p_side text, p_manifest_id bigint, p_state text, p_images bigint[],
	p_stale interval)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN to_jsonb(ARRAY(SELECT jsonb_build_object('side', p_side, 'code', g.code, 'platforms', '[]'::jsonb)
		FROM (VALUES (p_state, p_state <> 'done'),
			('partial', p_state = 'done' AND version_partial(p_manifest_id, p_images)),
			('stale', p_state = 'done' AND images_matched_with(p_images) < now() - p_stale),
			('no_components', p_state = 'done' AND EXISTS (SELECT FROM version_scan s
				WHERE s.manifest_id = ANY (p_images) AND s.components = '{}'))) g(code, applies)
		WHERE g.applies));
END $$;

-- GET …/comparison, or NULL unless both versions exist. p_hidden: a side whose reports the caller may not read.
CREATE OR REPLACE FUNCTION versions_compare(p_base_package bigint, p_base_id bigint, p_head_package bigint,
	p_head_id bigint, p_hidden text, p_stale interval)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	most CONSTANT integer := 1000;
	base_state text := (report_subject(p_base_package, p_base_id)).state;
	head_state text := (report_subject(p_head_package, p_head_id)).state;
	pairs record;
	gaps jsonb;
	findings jsonb;
	components jsonb;
	fixes boolean;
BEGIN
	IF base_state IS NULL OR head_state IS NULL THEN
		RETURN NULL;
	END IF;
	SELECT coalesce(array_agg(p.platform) FILTER (WHERE p.base + p.head > 0), '{}') AS platforms,
		array_agg(p.base) FILTER (WHERE p.base + p.head > 0) AS base,
		array_agg(p.head) FILTER (WHERE p.base + p.head > 0) AS head,
		array_agg(p.platform) FILTER (WHERE p.head IS NULL) AS only_base,
		array_agg(p.platform) FILTER (WHERE p.base IS NULL) AS only_head
	INTO pairs FROM (SELECT platform, b.id AS base, h.id AS head
		FROM comparison_images(p_base_id) b FULL JOIN comparison_images(p_head_id) h USING (platform)
		ORDER BY 1) p;
	gaps := to_jsonb(ARRAY(SELECT jsonb_build_object('side', g.side, 'code', 'platforms',
			'platforms', g.names[:100])
		FROM (VALUES ('base', pairs.only_base), ('head', pairs.only_head)) g(side, names)
		WHERE g.names IS NOT NULL));
	IF p_hidden IS NOT NULL THEN
		gaps := gaps || jsonb_build_object('side', p_hidden, 'code', 'hidden', 'platforms', '[]'::jsonb);
	ELSE
		gaps := comparison_gaps('base', p_base_id, base_state, pairs.base, p_stale)
			|| comparison_gaps('head', p_head_id, head_state, pairs.head, p_stale) || gaps;
	END IF;
	IF p_hidden IS NULL AND base_state = 'done' AND head_state = 'done' AND pairs.platforms <> '{}' THEN
		findings := vulnerability_changes(pairs.platforms, pairs.base, pairs.head, most);
		components := component_changes(pairs.platforms, pairs.base, pairs.head, most);
		fixes := findings #> '{fixed,total}' <> '0';
		-- A new database reaches the components in batches, and the newer version may not have had its turn.
		IF fixes AND images_matched_with(pairs.head) < images_matched_with(pairs.base) THEN
			gaps := gaps || '{"side": "head", "code": "older_database", "platforms": []}';
		END IF;
	END IF;
	RETURN jsonb_build_object('verdict', CASE WHEN findings IS NULL THEN 'unknown'
			WHEN findings #> '{introduced,total}' <> '0'
			THEN CASE WHEN fixes AND gaps = '[]' THEN 'mixed' ELSE 'worse' END
			WHEN gaps <> '[]' THEN 'incomplete' WHEN fixes THEN 'better' ELSE 'same' END,
		'gaps', gaps, 'vulnerabilities', findings, 'components', components,
		'policy', CASE WHEN p_hidden IS DISTINCT FROM 'head' THEN policy_state(p_head_id) END,
		'images', ARRAY(SELECT jsonb_build_object('platform', p.platform, 'base_id', p.base, 'head_id', p.head)
			FROM unnest(pairs.platforms, pairs.base, pairs.head) p(platform, base, head) LIMIT 100));
END $$;
