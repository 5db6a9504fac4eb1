-- Cursor-paginated lists and searches of the packages in a repository, a namespace or the whole registry, and lists of
-- deleted packages.
--
-- A page examines a bounded number of candidates, so it can be short or empty although more follow. Every candidate is
-- a package that the caller can read. Otherwise the length of a page and its cursor would reveal other packages.
--
-- A row comparison ends an index scan only by its first column: a descending scan with (a, b) >= (x, y) reads all
-- entries with a = x, however far below y. `a = ANY (ARRAY[x])` acts as an equality for the bounds on the following
-- columns. Those bounds must not mention a again, or the scan does not start at them. The ORDER BY still lists every
-- column of the index, so that no other index qualifies.

-- Can this account read the package with this token? Applies the rules of readable_packages() to one package.
CREATE OR REPLACE FUNCTION package_readable(whose bigint, token bigint, p package)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN CASE WHEN p.visibility = :VISIBILITY_PUBLIC THEN true
		WHEN token_reaches(token, p.namespace_id, p.name)
		THEN p.visibility = :VISIBILITY_INTERNAL OR person_role(whose, p) > :ROLE_NONE
		ELSE token_view(token, p.namespace_id) IN (:VIEW_GUEST, :VIEW_LIMITED_GUEST)
			AND deleted_role(whose, token, p) > :ROLE_NONE END;
END $$;

-- The walk_ functions scan one index each, newest first, starting at `before`. The ORDER BY lists every column of the
-- index, so that no other index qualifies.
CREATE OR REPLACE FUNCTION walk_namespace(in_namespace bigint, of_visibility integer, before bigint,
	most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET
enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT p.id FROM package p
	WHERE p.namespace_id = ANY (ARRAY[in_namespace]) AND p.visibility >= of_visibility::smallint
	AND (p.visibility, p.id) < (of_visibility::smallint, before)
	AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
	ORDER BY p.namespace_id DESC, p.visibility DESC, p.id DESC LIMIT most;
END $$;

-- The readable packages of one visibility, of one repository, and of one creator.
CREATE OR REPLACE FUNCTION walk_open_in(p_scope read_scope, p_visibility integer, p_before bigint, p_limit bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off
SET enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT p.id FROM package p, in_scope(p_scope, p) WHERE p.visibility >= p_visibility::smallint
	AND (p.visibility, p.id) < (p_visibility::smallint, p_before) AND p.visibility > :VISIBILITY_PRIVATE
	AND p.deleted_at IS NULL AND p.published_at IS NOT NULL ORDER BY p.visibility DESC, p.id DESC LIMIT p_limit;
END $$;

CREATE OR REPLACE FUNCTION walk_linked_in(p_scope read_scope, p_repository bigint, p_before bigint, p_limit bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off
SET enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT p.id FROM package p, in_scope(p_scope, p) WHERE p.repository_id >= p_repository
	AND (p.repository_id, p.id) < (p_repository, p_before) AND p.repository_id IS NOT NULL
	AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
	ORDER BY p.repository_id DESC, p.id DESC LIMIT p_limit;
END $$;

CREATE OR REPLACE FUNCTION walk_created_in(p_scope read_scope, p_creator bigint, p_before bigint, p_limit bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off
SET enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT p.id FROM package p, in_scope(p_scope, p) WHERE p.publisher_id >= p_creator
	AND (p.publisher_id, p.id) < (p_creator, p_before) AND p.deleted_at IS NULL
	AND p.published_at IS NOT NULL ORDER BY p.publisher_id DESC, p.id DESC LIMIT p_limit;
END $$;

-- The private packages that inherit access from one repository.
CREATE OR REPLACE FUNCTION walk_repository(p_repository bigint, p_before bigint, p_limit bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off
SET enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT p.id FROM package p WHERE p.repository_id >= p_repository
	AND (p.repository_id, p.id) < (p_repository, p_before) AND p.inherits AND p.visibility = :VISIBILITY_PRIVATE
	AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
	ORDER BY p.repository_id DESC, p.id DESC LIMIT p_limit;
END $$;

CREATE OR REPLACE FUNCTION walk_all(before bigint, most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET
enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT p.id FROM package p WHERE p.id < before ORDER BY p.id DESC LIMIT most;
END $$;

CREATE OR REPLACE FUNCTION walk_granted(person bigint, in_namespace bigint, before bigint, most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET
enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT g.package_id FROM package_grant g
	CROSS JOIN LATERAL (SELECT * FROM package WHERE package.id = g.package_id LIMIT 1) p
	WHERE g.account_id = ANY (ARRAY[person]) AND g.namespace_id >= in_namespace
	AND (g.namespace_id, g.package_id) < (in_namespace, before)
	AND p.visibility = :VISIBILITY_PRIVATE AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
	AND NOT p.inherits
	ORDER BY g.account_id DESC, g.namespace_id DESC, g.package_id DESC LIMIT most;
END $$;

CREATE OR REPLACE FUNCTION walk_team(team bigint, in_namespace bigint, before bigint, most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET
enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT g.package_id FROM package_team g
	CROSS JOIN LATERAL (SELECT * FROM package WHERE package.id = g.package_id LIMIT 1) p
	WHERE g.team_id = ANY (ARRAY[team]) AND g.namespace_id >= in_namespace
	AND (g.namespace_id, g.package_id) < (in_namespace, before)
	AND p.visibility = :VISIBILITY_PRIVATE AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
	AND NOT p.inherits
	ORDER BY g.team_id DESC, g.namespace_id DESC, g.package_id DESC LIMIT most;
END $$;

CREATE OR REPLACE FUNCTION walk_inheriting(in_namespace bigint, before bigint, most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET
enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT p.id FROM package p WHERE p.namespace_id >= in_namespace
	AND (p.namespace_id, p.id) < (in_namespace, before) AND p.inherits AND p.repository_id IS NOT NULL
	AND p.visibility = :VISIBILITY_PRIVATE AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
	AND p.repository_id <> ALL (ARRAY(SELECT r.id FROM repository r WHERE r.releasing))
	ORDER BY p.namespace_id DESC, p.id DESC LIMIT most;
END $$;

CREATE OR REPLACE FUNCTION walk_filtered(p_namespace bigint, p_visibility integer, p_patterns text[], p_before bigint,
	p_limit bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off
SET enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT p.id FROM package p
	WHERE p.namespace_id = ANY (ARRAY[p_namespace]) AND p.visibility >= p_visibility::smallint
	AND (p.visibility, p.id) < (p_visibility::smallint, p_before) AND p.name LIKE ANY (p_patterns)
	AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
	ORDER BY p.namespace_id DESC, p.visibility DESC, p.id DESC LIMIT p_limit;
END $$;

-- The packages that match an account's patterns: at least the newest p_limit. p_visibilities: bit 1 << visibility. If
-- few names have the patterns' prefixes, it reads all of them; otherwise it filters the namespace's newest packages.
CREATE OR REPLACE FUNCTION walk_matching(p_account bigint, p_namespace bigint, p_visibilities integer,
	p_before bigint, p_limit bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
	few CONSTANT integer := 2000;
	prefixes text[];
	patterns text[];
	names text[];
BEGIN
	SELECT array_agg(DISTINCT h.prefix), array_agg(l.pattern) INTO prefixes, patterns
	FROM held_patterns(p_account, p_namespace) h, unnest(h.patterns) l(pattern);
	IF prefixes IS NULL THEN
		RETURN;
	ELSIF '' <> ALL (prefixes) THEN
		names := ARRAY(SELECT matching_names(p_namespace, l.prefix, '{%}', '', few)
			FROM unnest(prefixes) l(prefix) LIMIT few);
	END IF;
	IF cardinality(names) < few THEN
		RETURN QUERY SELECT DISTINCT p.id FROM unnest(names) l(name)
		CROSS JOIN LATERAL (SELECT k.id, k.visibility FROM package k
			WHERE k.namespace_id = p_namespace AND k.name = l.name AND k.deleted_at IS NULL LIMIT 1) p
		WHERE l.name LIKE ANY (patterns) AND p.id < p_before AND (p_visibilities >> p.visibility) & 1 = 1
		ORDER BY 1 DESC LIMIT p_limit;
	ELSE
		RETURN QUERY SELECT walk_filtered(p_namespace, v, patterns, p_before, p_limit)
		FROM generate_series(0, 2) v WHERE (p_visibilities >> v) & 1 = 1;
	END IF;
END $$;

-- The private packages that a user can read in a namespace: up to `most` for each access path, with duplicates.
CREATE OR REPLACE FUNCTION walk_private(person bigint, in_namespace bigint, before bigint, most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT s.id FROM reading_ways(person, (SELECT a.organization_id FROM account a
		WHERE a.id = person), in_namespace) w CROSS JOIN LATERAL (
		SELECT walk_namespace(in_namespace, 0, before, most) WHERE w.way = :ACCESS_OWNER
		UNION ALL SELECT walk_granted(person, in_namespace, before, most) WHERE w.way = :ACCESS_GRANT
		UNION ALL SELECT walk_team(w.id, in_namespace, before, most) WHERE w.way = :ACCESS_TEAM
		UNION ALL SELECT walk_repository(w.id, before, most) WHERE w.way = :ACCESS_REPOSITORY
		UNION ALL SELECT walk_inheriting(in_namespace, before, most) WHERE w.way = :ACCESS_BASE_ROLE) s(id)
	UNION ALL SELECT walk_matching(person, in_namespace, 1, before, most);
END $$;

-- Scans the words with this prefix in order, in one namespace or (NULL) in all.
CREATE OR REPLACE FUNCTION walk_words(in_namespace bigint, beginning text, after_word text, after_id bigint,
	most bigint)
RETURNS TABLE (id bigint, word text) LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off
SET enable_bitmapscan = off AS $$
#variable_conflict use_column
BEGIN
	IF in_namespace IS NULL THEN
		RETURN QUERY SELECT w.package_id, w.word FROM package_word w
		WHERE (w.word, w.package_id) > (after_word COLLATE "C", after_id)
		AND w.word < (beginning || chr(1114111)) COLLATE "C"
		ORDER BY w.word, w.package_id LIMIT most;
	ELSE
		RETURN QUERY SELECT w.package_id, w.word FROM package_word w WHERE w.namespace_id = in_namespace
		AND (w.word, w.package_id) > (after_word COLLATE "C", after_id)
		AND w.word < (beginning || chr(1114111)) COLLATE "C"
		ORDER BY w.word, w.package_id LIMIT most;
	END IF;
END $$;

-- The next three functions continue a search after the position (p_word, p_id) and return the words that begin with
-- p_prefix. This one covers the readable packages of one visibility that is not private.
CREATE OR REPLACE FUNCTION words_open(p_scope read_scope, p_namespace bigint, p_visibility integer, p_prefix text,
	p_word text, p_id bigint, p_limit bigint)
RETURNS TABLE (id bigint, word text) LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off
SET enable_bitmapscan = off AS $$
BEGIN
	IF p_namespace IS NOT NULL THEN
		RETURN QUERY SELECT w.package_id, w.word FROM package_word w
		CROSS JOIN LATERAL (SELECT p FROM package p WHERE p.id = w.package_id LIMIT 1) x, in_scope(p_scope, x.p)
		WHERE w.namespace_id = p_namespace AND w.visibility = p_visibility::smallint
			AND w.visibility > :VISIBILITY_PRIVATE
		AND (w.word, w.package_id) > (p_word COLLATE "C", p_id)
		AND w.word < (p_prefix || chr(1114111)) COLLATE "C" ORDER BY w.word, w.package_id LIMIT p_limit;
		RETURN;
	END IF;
	RETURN QUERY SELECT w.package_id, w.word FROM package_word w
	CROSS JOIN LATERAL (SELECT p FROM package p WHERE p.id = w.package_id LIMIT 1) x, in_scope(p_scope, x.p)
	WHERE w.visibility = p_visibility::smallint AND w.visibility > :VISIBILITY_PRIVATE
	AND (w.word, w.package_id) > (p_word COLLATE "C", p_id) AND w.word < (p_prefix || chr(1114111)) COLLATE "C"
	ORDER BY w.word, w.package_id LIMIT p_limit;
END $$;

CREATE OR REPLACE FUNCTION words_among(p_packages bigint[], p_prefix text, p_word text, p_id bigint)
RETURNS TABLE (id bigint, word text) LANGUAGE sql STABLE AS $$
	SELECT l.id, w.word FROM unnest(p_packages) l(id) CROSS JOIN LATERAL (SELECT k.word FROM package_word k
		WHERE k.package_id = l.id OFFSET 0) w
	WHERE starts_with(w.word, p_prefix) AND (w.word, l.id) > (p_word COLLATE "C", p_id)
$$;

-- The private packages of one namespace; the result contains at least the first p_limit words. Two plans give it:
-- filtering the namespace's words, or reading the words of the caller's packages. Both run with a growing budget until
-- one finishes, so the cost is bounded by what the caller can read, however many other packages match. Where only
-- roles on patterns apply, it also covers internal packages.
CREATE OR REPLACE FUNCTION words_private(p_scope read_scope, p_namespace bigint, p_prefix text, p_word text,
	p_id bigint, p_limit bigint)
RETURNS TABLE (id bigint, word text) LANGUAGE plpgsql STABLE AS $$
DECLARE
	guest boolean := p_namespace <> ALL (p_scope.reached);
	budget bigint := p_limit;
	scanned bigint;
	ids bigint[];
	words text[];
BEGIN
	LOOP
		SELECT count(*), array_agg(w.id) FILTER (WHERE r.readable), array_agg(w.word) FILTER (WHERE r.readable)
		INTO scanned, ids, words FROM walk_words(p_namespace, p_prefix, p_word, p_id, budget) w
		LEFT JOIN LATERAL (SELECT guest OR p.visibility = :VISIBILITY_PRIVATE AS readable
			FROM package p, in_scope(p_scope, p)
			WHERE p.id = w.id LIMIT 1) r ON true;
		IF scanned < budget OR cardinality(ids) >= p_limit THEN
			RETURN QUERY SELECT * FROM unnest(ids, words);
			RETURN;
		END IF;
		ids := ARRAY(SELECT walk_private(p_scope.account_id, p_namespace, 9223372036854775807, budget)
				WHERE NOT guest
			UNION ALL SELECT walk_matching(p_scope.account_id, p_namespace, 3, 9223372036854775807, budget)
				WHERE guest);
		IF cardinality(ids) < budget THEN
			RETURN QUERY SELECT * FROM words_among(ids, p_prefix, p_word, p_id);
			RETURN;
		END IF;
		budget := budget * 4;
	END LOOP;
END $$;

-- The candidates of a search, ordered by word. A position that is not in this search restarts it.
CREATE OR REPLACE FUNCTION search_packages(p_query package_query, p_scope read_scope, p_word text, p_id bigint,
	p_limit bigint)
RETURNS TABLE (id bigint, word text) LANGUAGE plpgsql STABLE AS $$
DECLARE
	prefix text := p_query.words[1];
BEGIN
	IF NOT starts_with(p_word, prefix) THEN
		p_word := prefix;
		p_id := 0;
	END IF;
	IF p_query.whole THEN
		RETURN QUERY SELECT * FROM walk_words(p_query.namespace_id, prefix, p_word, p_id, p_limit);
		RETURN;
	END IF;
	RETURN QUERY SELECT DISTINCT u.id, u.word COLLATE "C" FROM (
		SELECT w.* FROM open_visibilities(p_query, p_scope) v
			CROSS JOIN LATERAL words_open(p_scope, p_query.namespace_id, v, prefix, p_word, p_id, p_limit) w
		UNION ALL SELECT w.* FROM (SELECT unnest(p_scope.reached) WHERE p_query.visibilities & 1 = 1
				UNION ALL SELECT guest_namespaces(p_scope)) n(id)
			CROSS JOIN LATERAL words_private(p_scope, n.id, prefix, p_word, p_id, p_limit) w
		UNION ALL SELECT * FROM words_among(p_scope.listed, prefix, p_word, p_id)) u
	ORDER BY 2, 1 LIMIT p_limit;
END $$;

-- Which of internal (1) and public (2) the query selects and the caller can read in whole namespaces.
CREATE OR REPLACE FUNCTION open_visibilities(p_query package_query, p_scope read_scope)
RETURNS SETOF integer LANGUAGE sql IMMUTABLE AS $$
	SELECT v FROM generate_series(1, 2) v
	WHERE (p_query.visibilities >> v) & 1 = 1 AND (v = 2 OR p_scope.internal OR p_scope.reached <> '{}')
$$;

-- The candidates of a list in its order, after a position. The caller can read all of them.
CREATE OR REPLACE FUNCTION walk_packages(q package_query, at_word text, at_id bigint, most bigint)
RETURNS TABLE (id bigint, word text) LANGUAGE plpgsql STABLE AS $$
#variable_conflict use_column
DECLARE
	s read_scope := read_scope_of(q.whose, q.token, q.namespace_id, 1);
BEGIN
	s.everything := q.whole;
	IF cardinality(q.words) > 0 THEN
		RETURN QUERY SELECT * FROM search_packages(q, s, at_word, at_id, most);
	ELSIF cardinality(q.words) = 0 THEN
		RETURN;
	ELSIF q.repository_id IS NOT NULL THEN
		RETURN QUERY SELECT w, '' FROM walk_linked_in(s, q.repository_id, at_id, most) w;
	ELSIF q.creator_id IS NOT NULL THEN
		RETURN QUERY SELECT w, '' FROM walk_created_in(s, q.creator_id, at_id, most) w;
	ELSIF q.whole AND q.namespace_id IS NULL THEN
		RETURN QUERY SELECT w, '' FROM walk_all(at_id, most) w;
	ELSE
		RETURN QUERY SELECT DISTINCT u.id, '' FROM (
			SELECT w.id FROM generate_series(0, 2) v
				CROSS JOIN LATERAL walk_namespace(q.namespace_id, v, at_id, most) AS w(id)
				WHERE q.namespace_id IS NOT NULL AND (v = 2 OR (v = 1 AND s.internal) OR q.whole)
				AND (q.visibilities >> v) & 1 = 1
			UNION ALL SELECT w.id FROM open_visibilities(q, s) v
				CROSS JOIN LATERAL walk_open_in(s, v, at_id, most) AS w(id)
				WHERE q.namespace_id IS NULL
			UNION ALL SELECT w.id FROM unnest(s.reached) n
				CROSS JOIN LATERAL walk_private(q.whose, n, at_id, most) AS w(id)
				WHERE NOT q.whole AND q.visibilities & 1 = 1
			UNION ALL SELECT walk_matching(q.whose, n, q.visibilities & 3, at_id, most)
				FROM guest_namespaces(s) n
			UNION ALL SELECT l FROM unnest(s.listed) l WHERE l < at_id) u
		ORDER BY 1 DESC LIMIT most;
	END IF;
END $$;

-- Does the package match the query? If several of its words have the prefix, only the first counts, so that it is
-- listed once. by_word is '' if it was not found through a word.
CREATE OR REPLACE FUNCTION package_fits(q package_query, p package, by_word text)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF p.deleted_at IS NOT NULL OR p.published_at IS NULL OR (q.visibilities >> p.visibility) & 1 = 0
	   OR (q.namespace_id IS NOT NULL AND p.namespace_id <> q.namespace_id)
	   OR (q.repository_id IS NOT NULL AND p.repository_id IS DISTINCT FROM q.repository_id)
	   OR (q.creator_id IS NOT NULL AND p.publisher_id <> q.creator_id)
	   OR (q.since IS NOT NULL AND p.published_at < q.since AND NOT EXISTS (
			SELECT FROM list_versions(p.id, false, 1, 0) AS v(id)
			CROSS JOIN LATERAL (SELECT m.created_at FROM manifest m WHERE m.id = v.id LIMIT 1) newest
			WHERE newest.created_at >= q.since)) THEN
		RETURN false;
	END IF;
	FOR i IN 1 .. coalesce(cardinality(q.words), 0) LOOP
		PERFORM FROM package_word w WHERE w.package_id = p.id AND w.word >= q.words[i] COLLATE "C"
		AND w.word < CASE WHEN i = 1 AND by_word <> '' THEN by_word ELSE q.words[i] || chr(1114111) END
			COLLATE "C" LIMIT 1;
		IF FOUND = (i = 1 AND by_word <> '') THEN
			RETURN false;
		END IF;
	END LOOP;
	RETURN q.whole OR package_readable(q.whose, q.token, p);
END $$;

-- Returns at most `most` packages after a position (id 0: the start), from among the first `look` candidates, and the
-- position of the next page. next_id is 0 at the end.
CREATE OR REPLACE FUNCTION page_packages(q package_query, at_word text, at_id bigint, most bigint, look bigint,
	OUT ids bigint[], OUT next_id bigint, OUT next_word text)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	c record;
	p package;
	n bigint := 0;
BEGIN
	ids := '{}';
	next_id := 0;
	next_word := '';
	FOR c IN SELECT w.id, w.word FROM walk_packages(q, at_word,
		CASE at_id WHEN 0 THEN 9223372036854775807 ELSE at_id END, look) w
	LOOP
		IF cardinality(ids) = most THEN
			RETURN;
		END IF;
		n := n + 1;
		next_id := c.id;
		next_word := c.word;
		SELECT * INTO p FROM package l WHERE l.id = c.id;
		IF package_fits(q, p, c.word) THEN
			ids := ids || c.id;
		END IF;
	END LOOP;
	IF n < look THEN
		next_id := 0;
	END IF;
END $$;

-- page_packages(), unless the search text is a digest or its beginning. Then it probes up to p_scan readable packages
-- for such a version. An index on the digest alone would make the cost depend on packages that the caller cannot read.
CREATE OR REPLACE FUNCTION page_search(p_query package_query, p_text text, p_word text, p_id bigint, p_limit bigint,
	p_scan bigint, OUT ids bigint[], OUT next_id bigint, OUT next_word text)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	part text[] := regexp_match(lower(p_text), '^sha(256|512):([0-9a-f]{7,128})$');
	alg smallint := CASE part[1] WHEN '256' THEN 1 ELSE 2 END;
	low bytea := decode(part[2] || repeat('0', length(part[2]) % 2), 'hex');
	high bytea := decode(rpad(part[2], 128, 'f'), 'hex');
BEGIN
	IF part IS NULL THEN
		SELECT * INTO ids, next_id, next_word FROM page_packages(p_query, p_word, p_id, p_limit, p_scan);
		RETURN;
	END IF;
	p_query.words := NULL;
	SELECT * INTO ids, next_id, next_word FROM page_packages(p_query, '', p_id, p_scan, p_scan);
	ids := ARRAY(SELECT u.id FROM unnest(ids) u(id) CROSS JOIN LATERAL (SELECT FROM manifest m
		WHERE m.package_id = u.id AND m.algorithm = alg AND m.digest BETWEEN low AND high
		AND m.deleted_at IS NULL AND m.deferred_at IS NULL ORDER BY m.digest LIMIT 1) hit ORDER BY u.id DESC);
	IF cardinality(ids) > p_limit THEN
		ids := ids[:p_limit];
		next_id := ids[p_limit];
	END IF;
END $$;

-- The readable packages on which a team or one of its ancestors has a role, by name. `most` NULL: all of them.
CREATE OR REPLACE FUNCTION team_packages(whose bigint, by_token bigint, which_team bigint, most bigint, skip bigint)
RETURNS TABLE (id bigint, role smallint, place bigint) LANGUAGE plpgsql STABLE AS $$
#variable_conflict use_column
DECLARE
	s read_scope := read_scope_of(whose, by_token, (SELECT t.organization_id FROM team t
		WHERE t.id = which_team), 1);
BEGIN
	RETURN QUERY SELECT c.id, c.role, skip + row_number() OVER (ORDER BY c.name, c.id) FROM (
		SELECT g.* FROM (SELECT g.package_id AS id, g.name, max(g.role) AS role
			FROM team_path w CROSS JOIN LATERAL (SELECT * FROM package_team
				WHERE package_team.team_id = w.ancestor_id OFFSET 0) g
			WHERE w.team_id = which_team GROUP BY g.name, g.package_id ORDER BY g.name, g.package_id) g
		CROSS JOIN LATERAL (SELECT p FROM package p WHERE p.id = g.id LIMIT 1) x, in_scope(s, x.p)
		WHERE (x.p).deleted_at IS NULL AND (x.p).published_at IS NOT NULL
		ORDER BY g.name, g.id LIMIT most OFFSET skip) c;
END $$;

-- Deleted packages of a namespace that the caller may restore, newest first, as page_packages().
CREATE OR REPLACE FUNCTION page_deleted(whose bigint, by_token bigint, in_namespace bigint, at_id bigint,
	most bigint, look bigint, OUT ids bigint[], OUT next_id bigint)
LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	s read_scope := read_scope_of(whose, by_token, in_namespace, 3);
	p package;
	n bigint := 0;
BEGIN
	ids := '{}';
	next_id := 0;
	IF s.reached = '{}' AND s.inside = '{}' AND s.listed = '{}' THEN
		RETURN;
	END IF;
	FOR p IN SELECT l.* FROM package l, in_scope(s, l)
		WHERE l.namespace_id >= in_namespace AND (l.namespace_id, l.id) <
		(in_namespace, CASE at_id WHEN 0 THEN 9223372036854775807 ELSE at_id END)
		AND l.deleted_at IS NOT NULL AND NOT l.emptied AND l.published_at IS NOT NULL
		ORDER BY l.namespace_id DESC, l.id DESC LIMIT look
	LOOP
		IF cardinality(ids) = most THEN
			RETURN;
		END IF;
		n := n + 1;
		next_id := p.id;
		IF deleted_role(whose, by_token, p) = :ROLE_ADMIN THEN
			ids := ids || p.id;
		END IF;
	END LOOP;
	IF n < look THEN
		next_id := 0;
	END IF;
END $$;
