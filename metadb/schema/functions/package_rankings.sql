-- Package lists in the order of a figure, and the figures that lists show.
--
-- No index can hold such an order for every caller, so each page reads all packages that the caller can read. The
-- cursor is the figure and the ID of the page's last package, and therefore reveals nothing about other packages.

-- The first day of the period that lists and dashboards cover: 30 days, including today.
CREATE OR REPLACE FUNCTION recent_start() RETURNS date LANGUAGE sql STABLE AS $$
	SELECT (now() AT TIME ZONE 'UTC')::date - 29
$$;

-- The live packages of one namespace (NULL: of all) that are in a scope. The planner inlines it.
CREATE OR REPLACE FUNCTION packages_in(p_scope read_scope, p_namespace bigint) RETURNS SETOF package
LANGUAGE sql STABLE AS $$
	SELECT p.* FROM package p, in_scope(p_scope, p)
	WHERE p.deleted_at IS NULL AND p.published_at IS NOT NULL
	AND (p_namespace IS NULL OR p.namespace_id = p_namespace)
$$;

-- Returns one row, with the ID of a package's newest version. The planner inlines it.
CREATE OR REPLACE FUNCTION newest_version(p_package_id bigint) RETURNS TABLE (id bigint) LANGUAGE sql STABLE AS $$
	SELECT (SELECT m.id FROM manifest m WHERE m.package_id BETWEEN p_package_id AND p_package_id
		AND m.deleted_at IS NULL ORDER BY m.package_id DESC, m.id DESC LIMIT 1)
$$;

-- page_search() in descending order of p_sort: size, pulls, updated or severity. p_public is the setting
-- gateway.public_reports. A position that is not in this order restarts the list. The statement is planned for each
-- call, which removes the joins and filters that the call does not use.
CREATE OR REPLACE FUNCTION page_sorted(p_query package_query, p_text text, p_word text, p_id bigint, p_limit bigint,
	p_scan bigint, p_sort text, p_public boolean, OUT ids bigint[], OUT next_id bigint, OUT next_word text)
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_custom_plan SET enable_seqscan = on SET work_mem = '32MB' AS $$
DECLARE
	s read_scope;
	below bigint := substring(p_word FROM '^[0-9]{1,18}$');
	figures bigint[];
BEGIN
	IF p_sort IS NULL OR p_text ~* '^sha(256|512):' OR p_query.words = '{}' THEN
		SELECT * INTO ids, next_id, next_word FROM page_search(p_query, p_text, p_word, p_id, p_limit, p_scan);
		RETURN;
	END IF;
	s := reader_scope(p_query);
	SELECT coalesce(array_agg(r.id), '{}'), array_agg(r.figure) INTO ids, figures FROM (
		SELECT * FROM (SELECT p.id, coalesce(CASE p_sort
				WHEN 'size' THEN u.live
				WHEN 'pulls' THEN d.pulls
				WHEN 'updated' THEN v.id
				WHEN 'severity' THEN CASE WHEN x.images > 0
					AND (p_public OR (SELECT true FROM reports_open(s, p_query.token, p)))
					THEN least(x.critical, 2047)::bigint << 48
						| (least(x.high, 4095)::bigint << 36)
						| (least(x.medium, 4095)::bigint << 24)
						| (least(x.low, 4095) << 12) | least(x.unknown, 4095) END
				END, 0) AS figure
			FROM packages_in(s, p_query.namespace_id) p CROSS JOIN LATERAL newest_version(p.id) v
			LEFT JOIN usage_sum u ON u.kind = :USAGE_PACKAGE AND u.id = p.id
			LEFT JOIN package_security x ON x.package_id = p.id
			LEFT JOIN (SELECT l.package_id, sum(l.downloads - l.parts)::bigint AS pulls
				FROM download_package_day l WHERE l.day >= recent_start()
				GROUP BY l.package_id) d ON d.package_id = p.id
			WHERE (p_query.visibilities >> p.visibility) & 1 = 1
			AND (p_query.repository_id IS NULL OR p.repository_id = p_query.repository_id)
			AND (p_query.creator_id IS NULL OR p.publisher_id = p_query.creator_id)
			AND (p_query.since IS NULL OR p.published_at >= p_query.since
				OR (SELECT m.created_at >= p_query.since FROM manifest m WHERE m.id = v.id))
			AND (p_query.words IS NULL OR p.id IN (SELECT w.package_id FROM unnest(p_query.words) t(prefix)
				JOIN package_word w ON w.word >= t.prefix COLLATE "C"
					AND w.word < (t.prefix || chr(1114111)) COLLATE "C"
				GROUP BY w.package_id HAVING count(DISTINCT t.prefix) = cardinality(p_query.words)))
			OFFSET 0) c
		WHERE below IS NULL OR (c.figure, c.id) < (below, p_id)
		ORDER BY c.figure DESC, c.id DESC LIMIT p_limit + 1) r;
	next_id := CASE WHEN cardinality(ids) > p_limit THEN ids[p_limit] ELSE 0 END;
	next_word := coalesce(figures[p_limit]::text, '');
	ids := ids[:p_limit];
END $$;

-- A tag, preceded by the most specific release number of the same version if that is another tag.
CREATE OR REPLACE FUNCTION with_release_tag(p_name text, p_manifest_id bigint) RETURNS text[]
LANGUAGE plpgsql STABLE STRICT AS $$
BEGIN
	RETURN array_remove(ARRAY[(SELECT nullif(t.name, p_name)
		FROM (SELECT l.name FROM tag l WHERE l.manifest_id = p_manifest_id LIMIT 100) t
		WHERE t.name ~ '^(v[0-9]+$|v?[0-9]+[.][0-9])'
		ORDER BY length(t.name) - length(replace(t.name, '.', '')) DESC, t.name = p_name DESC,
			length(t.name), t.name LIMIT 1), p_name], NULL);
END $$;

-- The REST field `summary` of each of these packages, which the caller can read.
CREATE OR REPLACE FUNCTION package_figures(p_reader package_query, p_public boolean, p_ids bigint[])
RETURNS TABLE (size bigint, recent_pulls bigint, tags jsonb, vulnerabilities jsonb) LANGUAGE plpgsql STABLE AS $$
DECLARE
	s read_scope := reader_scope(p_reader);
BEGIN
	RETURN QUERY SELECT
		coalesce((SELECT u.live FROM usage_sum u WHERE u.kind = :USAGE_PACKAGE AND u.id = l.id), 0),
		(SELECT coalesce(sum(d.downloads - d.parts) FILTER (WHERE d.day >= recent_start()), 0)::bigint
			FROM download_package_day d WHERE d.package_id = l.id),
		(SELECT to_jsonb(coalesce(with_release_tag(t.name, t.manifest_id), '{}')) FROM default_tag(l.id) t),
		(SELECT counts_json(ARRAY[x.critical, x.high, x.medium, x.low, x.unknown]) - 'fixable'
			FROM package_security x WHERE x.package_id = l.id AND x.scanned > 0
			AND (p_public OR (SELECT true FROM package p, reports_open(s, p_reader.token, p)
				WHERE p.id = l.id)))
	FROM unnest(p_ids) WITH ORDINALITY l(id, place) ORDER BY l.place;
END $$;
