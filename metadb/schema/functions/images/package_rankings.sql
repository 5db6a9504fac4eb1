-- Package lists in the order of a figure, and the figures that lists show.
--
-- No index can hold such an order for every caller, so each page reads all packages that the caller can read. The
-- cursor is the figure and the ID of the page's last package, and therefore reveals nothing about other packages.
--
-- A statement reads one slice of the packages, and merges its result into a JSON state. The gateway passes the state to
-- the next statement until its member `next` is null. Clients never see it.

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

-- The readable packages that match a query, among the next 500. A search with few matches needs only one slice.
CREATE OR REPLACE FUNCTION package_slice(p_scope read_scope, p_query package_query, p_state jsonb,
	OUT packages package[], OUT next text)
LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET enable_bitmapscan = off AS $$
<<slice>>
DECLARE
	size CONSTANT integer := 500;
	after bigint[] := coalesce((p_state ->> 'next')::bigint[], ARRAY[coalesce(p_query.namespace_id, 0), 0, 0]);
	ids bigint[];
BEGIN
	IF p_state IS NULL AND p_query.words IS NOT NULL THEN
		ids := ARRAY(SELECT w.package_id FROM package_word w WHERE w.word >= p_query.words[1] COLLATE "C"
			AND w.word < (p_query.words[1] || chr(1114111)) COLLATE "C" ORDER BY w.word LIMIT slice.size);
	END IF;
	IF cardinality(ids) < size THEN
		packages := ARRAY(SELECT p FROM package p WHERE p.id = ANY (slice.ids));
	ELSE
		packages := ARRAY(SELECT p FROM package p WHERE p.deleted_at IS NULL AND p.published_at IS NOT NULL
			AND (p.namespace_id, p.visibility, p.id)
				> (slice.after[1], slice.after[2]::smallint, slice.after[3])
			AND p.namespace_id <= coalesce(p_query.namespace_id, 9223372036854775807)
			ORDER BY p.namespace_id, p.visibility, p.id LIMIT slice.size);
		next := (SELECT ARRAY[p.namespace_id, p.visibility, p.id] FROM unnest(packages[slice.size:]) p);
	END IF;
	packages := ARRAY(SELECT p FROM unnest(packages) p, in_scope(p_scope, p)
		WHERE p.deleted_at IS NULL AND p.published_at IS NOT NULL
		AND (p_query.namespace_id IS NULL OR p.namespace_id = p_query.namespace_id)
		AND (p_query.visibilities >> p.visibility) & 1 = 1
		AND (p_query.repository_id IS NULL OR p.repository_id = p_query.repository_id)
		AND (p_query.creator_id IS NULL OR p.publisher_id = p_query.creator_id)
		AND (p_query.since IS NULL OR p.published_at >= p_query.since OR (SELECT m.created_at >= p_query.since
			FROM manifest m WHERE m.id = (SELECT v.id FROM newest_version(p.id) v)))
		AND (p_query.words IS NULL OR NOT EXISTS (SELECT FROM unnest(p_query.words) t(prefix)
			WHERE (SELECT bool_or(starts_with(w.word, t.prefix)) FROM package_word w
				WHERE w.package_id = p.id) IS NOT TRUE)));
END $$;

-- A package's recent daily pulls that have not expired. The planner inlines it.
CREATE OR REPLACE FUNCTION recent_pulls(p_package_id bigint) RETURNS TABLE (day date, pulls bigint)
LANGUAGE sql STABLE AS $$
	SELECT d.* FROM (SELECT) one LEFT JOIN (SELECT * FROM download_package l WHERE l.package_id = p_package_id
		AND l.history IS NOT NULL LIMIT 1) t ON true
	CROSS JOIN LATERAL (SELECT * FROM pulls_since(p_package_id, greatest(t.history_end, recent_start()))
		UNION ALL SELECT t.history_end - generate_subscripts(t.history, 1), unnest(t.history)) d
	WHERE d.day + 0 >= (SELECT greatest(recent_start(), coalesce(min(l.day), 'infinity'))
		FROM download_package_day l)
$$;

-- The leading packages of a state. The planner inlines it.
CREATE OR REPLACE FUNCTION ranking_top(p_state jsonb) RETURNS TABLE (id bigint, figure bigint)
LANGUAGE sql STABLE AS $$
	SELECT * FROM jsonb_to_recordset(p_state -> 'top') t(id bigint, figure bigint)
$$;

-- Ranks one more slice by p_sort: name, or in descending order size, pulls, updated, severity or tag_severity.
-- p_public is the setting gateway.public_reports. A position that is not in this order restarts the list.
CREATE OR REPLACE FUNCTION ranking_step(p_query package_query, p_text text, p_word text, p_id bigint, p_limit bigint,
	p_sort text, p_public boolean, INOUT state jsonb)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	s read_scope;
	part record;
	below bigint := substring(p_word FROM '^[0-9]{1,18}$');
BEGIN
	IF p_sort IS NULL OR p_text ~* '^sha(256|512):' OR p_query.words = '{}' THEN
		RETURN;
	END IF;
	s := reader_scope(p_query);
	part := package_slice(s, p_query, state);
	state := jsonb_build_object('next', part.next, 'top', ARRAY(
		SELECT jsonb_build_object('id', c.id, 'figure', max(c.figure), 'name', min(c.name))
		FROM (SELECT p.id, coalesce(CASE p_sort
			WHEN 'size' THEN (SELECT u.live FROM usage_sum u WHERE u.kind = :USAGE_PACKAGE AND u.id = p.id)
			WHEN 'pulls' THEN (SELECT sum(d.pulls)::bigint FROM recent_pulls(p.id) d)
			WHEN 'updated' THEN (SELECT v.id FROM newest_version(p.id) v)
			WHEN 'name' THEN 0
			ELSE (SELECT CASE p_sort WHEN 'severity'
				THEN severity_rank(ARRAY[x.critical, x.high, x.medium, x.low, x.unknown])
				ELSE (SELECT v.rank + 1 FROM default_tag(p.id) t, version_severity(t.manifest_id) v) END
				FROM package_security x WHERE x.package_id = p.id AND CASE WHEN x.images > 0
					THEN p_public OR (SELECT true FROM reports_open(s, p_query.token, p)) END)
			END, 0) AS figure,
			CASE p_sort WHEN 'name' THEN (SELECT a.login || ' ' || p.name FROM account a
				WHERE a.id = p.namespace_id) END COLLATE "C" AS name
			FROM unnest(part.packages) p UNION ALL
			SELECT * FROM jsonb_to_recordset(state -> 'top')
				t(id bigint, figure bigint, name text) OFFSET 0) c
		WHERE CASE p_sort WHEN 'name' THEN strpos(p_word, ' ') = 0 OR c.name > p_word
			ELSE below IS NULL OR (c.figure, c.id) < (below, p_id) END
		GROUP BY c.id ORDER BY max(c.figure) DESC, min(c.name), c.id DESC LIMIT p_limit + 1));
END $$;

-- The page for the last state of ranking_step(), or that of page_search() if there is none.
CREATE OR REPLACE FUNCTION page_ranked(p_query package_query, p_text text, p_word text, p_id bigint, p_limit bigint,
	p_scan bigint, p_state jsonb, OUT ids bigint[], OUT next_id bigint, OUT next_word text)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF p_state -> 'top' IS NULL THEN
		SELECT * INTO ids, next_id, next_word FROM page_search(p_query, p_text, p_word, p_id, p_limit, p_scan);
		RETURN;
	END IF;
	ids := ARRAY(SELECT t.id FROM ranking_top(p_state) t);
	next_id := CASE WHEN cardinality(ids) > p_limit THEN ids[p_limit] ELSE 0 END;
	next_word := coalesce(p_state -> 'top' -> p_limit::integer - 1 ->> 'name',
		p_state -> 'top' -> p_limit::integer - 1 ->> 'figure', '');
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

-- The figures of each of these packages, which the caller can read.
CREATE OR REPLACE FUNCTION package_figures(p_reader package_query, p_public boolean, p_ids bigint[])
RETURNS TABLE (size bigint, recent_pulls bigint, tags jsonb, vulnerabilities jsonb) LANGUAGE plpgsql STABLE AS $$
DECLARE
	s read_scope := reader_scope(p_reader);
BEGIN
	RETURN QUERY SELECT
		coalesce((SELECT u.live FROM usage_sum u WHERE u.kind = :USAGE_PACKAGE AND u.id = l.id), 0),
		(SELECT coalesce(sum(d.pulls), 0)::bigint FROM recent_pulls(l.id) d),
		(SELECT to_jsonb(coalesce(with_release_tag(t.name, t.manifest_id), '{}')) FROM default_tag(l.id) t),
		(SELECT counts_json(ARRAY[x.critical, x.high, x.medium, x.low, x.unknown]) - 'fixable'
			FROM package_security x WHERE x.package_id = l.id AND x.scanned > 0
			AND (p_public OR (SELECT true FROM package p, reports_open(s, p_reader.token, p)
				WHERE p.id = l.id)))
	FROM unnest(p_ids) WITH ORDINALITY l(id, place) ORDER BY l.place;
END $$;

-- The REST field `summary`: these figures, and the report on the default tag.
CREATE OR REPLACE FUNCTION package_list_summaries(p_reader package_query, p_public boolean, p_ids bigint[],
	p_stale interval)
RETURNS TABLE (size bigint, recent_pulls bigint, tags jsonb, vulnerabilities jsonb, truncated boolean,
	version_id bigint, trust jsonb)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	s read_scope := reader_scope(p_reader);
BEGIN
	RETURN QUERY SELECT f.size, f.recent_pulls, f.tags, f.vulnerabilities, coalesce(x.truncated, false), t.id,
		CASE WHEN x.package_id IS NOT NULL AND t.id IS NOT NULL THEN trust_summary(f.id, t.id, p_stale) END
	FROM ROWS FROM (unnest(p_ids), package_figures(p_reader, p_public, p_ids)) WITH ORDINALITY f(id)
	LEFT JOIN LATERAL (SELECT l.manifest_id FROM tag l WHERE l.package_id = f.id AND l.name = f.tags ->> 0
		LIMIT 1) t(id) ON true
	LEFT JOIN LATERAL (SELECT * FROM package_security l WHERE l.package_id = f.id AND (p_public
		OR (SELECT true FROM package p, reports_open(s, p_reader.token, p) WHERE p.id = f.id))
		LIMIT 1) x ON true
	ORDER BY f.ordinality;
END $$;
