-- Finds the patterns in policies, retention settings, remotes and roles, counts their matches, and recognizes those
-- that begin with the name of the owner or of a registry by mistake. These are refused or reported, never rewritten.

-- The patterns of a document of any of these kinds, which need not be valid. Each has a glob for packages, and may have
-- one for tags. `among` is the list of package patterns beside a list of tags.
CREATE OR REPLACE FUNCTION document_patterns(p_document jsonb)
RETURNS TABLE (field text, entry text, package_glob text, tag_glob text, among jsonb) LANGUAGE sql IMMUTABLE AS $$
	SELECT o.path || l.name, entry,
		CASE WHEN l.of_tags THEN coalesce(substring(glob FROM '^(.*):'), '*') ELSE glob END,
		CASE WHEN l.of_tags THEN substring(glob FROM '[^:]*$') END,
		CASE WHEN l.name = 'tags' THEN o.object -> 'packages' END
	FROM (SELECT '', p_document UNION ALL SELECT k || '[' || (e.n - 1)::text || '].', e.object
		FROM unnest('{rules,exceptions}'::text[]) k,
			jsonb_path_query(p_document -> k, '$[*]') WITH ORDINALITY e (object, n)) o (path, object),
		(VALUES ('packages', false), ('pattern', false), ('tags', true), ('delay_tags', true),
			('protect', true), ('fixed_tags', true)) l (name, of_tags),
		jsonb_array_elements_text('[]' || (o.object -> l.name)) entry, ltrim(entry, '!') glob
	WHERE glob ~ '^[\w.*?/:-]+$' AND glob <> '*' AND length(glob) < 400 LIMIT 5000
$$;

-- The patterns of p_package or, if that is NULL, of the account. `name` is a remote's ID or a role's grantee.
CREATE OR REPLACE FUNCTION stored_patterns(p_account bigint, p_package bigint)
RETURNS TABLE (setting text, name text, url text, field text, entry text, package_glob text, tag_glob text, among jsonb,
	confirmed boolean) LANGUAGE plpgsql STABLE AS $$
DECLARE
	owner_id bigint := CASE WHEN p_package IS NULL THEN p_account END;
BEGIN
	RETURN QUERY SELECT s.setting, s.name, s.url, d.*,
		EXISTS (SELECT FROM literal_pattern l WHERE l.account_id = owner_id AND l.entry = d.entry)
	FROM (
		SELECT 'policy', NULL, NULL, y.document FROM policy y WHERE y.account_id = owner_id
		UNION ALL SELECT 'retention', NULL, NULL, retention_document(p_account, p_package)
		UNION ALL SELECT 'remote', r.id::text, r.url,
			jsonb_build_object('packages', r.packages, 'tags', r.tags, 'delay_tags', r.delay_tags)
		FROM remote r WHERE r.account_id = owner_id AND NOT r.packages && '{packhouse-import,packhouse-export}'
		UNION ALL SELECT 'role', coalesce((SELECT t.slug FROM team t WHERE t.id = g.team_id),
				(SELECT a.login FROM account a WHERE a.id = g.robot_id)) COLLATE "default",
			NULL, jsonb_build_object('pattern', g.pattern)
		FROM package_role g WHERE g.organization_id = owner_id AND g.pattern <> '*'
	) s (setting, name, url, document), document_patterns(s.document) d;
END $$;

-- Up to 1,001 of the account's packages that begin with the text before the glob's first wildcard.
CREATE OR REPLACE FUNCTION pattern_candidates(p_account bigint, p_glob text)
RETURNS TABLE (id bigint, name text, matches boolean) LANGUAGE plpgsql STABLE
SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	prefix text := substring(p_glob FROM '^[^*?]*');
BEGIN
	RETURN QUERY SELECT p.id, p.name COLLATE "default", p.published_at IS NOT NULL AND p.name LIKE glob_like(p_glob)
	FROM package p WHERE p.namespace_id = p_account AND p.deleted_at IS NULL AND p.name >= prefix
	AND p.name < prefix || CASE prefix WHEN p_glob THEN ' ' ELSE '~' END ORDER BY p.name LIMIT 1001;
END $$;

-- The names that a pattern seems to have in front by mistake, or NULL. They are a registry's host, the account's
-- present or former login, and the host and path of p_url or else of the account's cache. Stored packages are
-- irrelevant: one push would otherwise end the check, and its result would reveal them. p_login names an account that
-- does not exist yet.
CREATE OR REPLACE FUNCTION pattern_prefix(p_account bigint, p_login text, p_url text, p_glob text)
RETURNS text LANGUAGE plpgsql STABLE AS $$
DECLARE
	host CONSTANT text := '(([a-z0-9-]+\.)+[a-z]{2,}|[0-9]+(\.[0-9]+){3}|localhost)/';
	rest text := p_glob;
	upstream text[];
BEGIN
	IF strpos(p_glob, '/') = 0 THEN
		RETURN NULL;
	END IF;
	upstream := regexp_match(coalesce(p_url, (SELECT r.url FROM account a JOIN remote r ON r.id = a.cache_id
		WHERE a.id = p_account)) || '/', '//([^/]+/)(.*)');
	IF starts_with(rest, upstream[1]) IS NOT TRUE THEN
		rest := regexp_replace(rest, '^' || host, '');
		IF split_part(rest, '/', 1) IN (SELECT p_login
			UNION ALL SELECT a.login FROM account a WHERE a.id = p_account
			UNION ALL SELECT a.login FROM account_alias a WHERE a.account_id = p_account) THEN
			rest := substr(rest, strpos(rest, '/') + 1);
		END IF;
	END IF;
	FOR i IN 1..2 LOOP
		CONTINUE WHEN starts_with(rest, upstream[i]) IS NOT TRUE;
		rest := substr(rest, length(upstream[i]) + 1);
	END LOOP;
	RETURN nullif(left(p_glob, length(p_glob) - length(rest)), '');
END $$;

-- A mistaken pattern that p_document would add to a setting. Stored ones are accepted, so that they prevent no other
-- change. p_literal is an array of the entries that the request confirms. `corrected` is NULL if the rest of the
-- pattern would be refused too, or names no package. `full_name` is what the pattern means literally.
CREATE OR REPLACE FUNCTION pattern_mistake(p_account bigint, p_login text, p_setting text, p_name text, p_url text,
	p_document jsonb, p_literal jsonb)
RETURNS TABLE (field text, entry text, prefix text, corrected text, full_name text) LANGUAGE plpgsql STABLE ROWS 1 AS $$
BEGIN
	RETURN QUERY SELECT d.field, d.entry, p,
		CASE WHEN rest ~ '[a-z0-9]' AND pattern_prefix(p_account, p_login, p_url, rest) IS NULL
			THEN overlay(d.entry PLACING '' FROM strpos(d.entry, p) FOR length(p)) END,
		concat(coalesce(p_login, (SELECT a.login FROM account a WHERE a.id = p_account)), '/', d.package_glob)
			COLLATE "default"
	FROM document_patterns(p_document) d, pattern_prefix(p_account, p_login, p_url, d.package_glob) p,
		substr(d.package_glob, length(p) + 1) rest
	WHERE p IS NOT NULL AND NOT p_literal ? d.entry AND (regexp_replace(d.field, '\d+', ''), d.entry) NOT IN (
		SELECT regexp_replace(s.field, '\d+', ''), s.entry FROM stored_patterns(p_account, NULL) s
		WHERE s.setting = p_setting AND s.name IS NOT DISTINCT FROM lower(p_name)) LIMIT 1;
END $$;

-- The stored patterns that a request must confirm in order to add them again.
CREATE OR REPLACE FUNCTION literal_patterns(p_account bigint) RETURNS TABLE (pattern text) LANGUAGE sql STABLE AS $$
	SELECT DISTINCT s.entry FROM stored_patterns(p_account, NULL) s
	WHERE pattern_prefix(p_account, NULL, s.url, s.package_glob) IS NOT NULL
$$;

-- Records the stored patterns in the array p_literal as confirmed, and forgets those that are no longer stored.
CREATE OR REPLACE FUNCTION patterns_confirm(p_account bigint, p_literal jsonb) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	stored text[] := ARRAY(SELECT s.entry FROM stored_patterns(p_account, NULL) s);
BEGIN
	DELETE FROM literal_pattern l WHERE l.account_id = p_account AND l.entry <> ALL (stored);
	INSERT INTO literal_pattern SELECT p_account, e FROM unnest(stored) e WHERE p_literal ? e
	ON CONFLICT DO NOTHING;
END $$;

-- Counts the packages or tags that a pattern matches. It examines at most 1,001 of each.
CREATE OR REPLACE FUNCTION pattern_count(p_account bigint, p_package bigint, p_packages text, p_tags text,
	p_among jsonb, OUT matches bigint, OUT complete boolean)
LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	prefix text := substring(p_tags FROM '^[^*?]*');
	among text[] := ARRAY(SELECT g FROM jsonb_array_elements_text(p_among) g WHERE g NOT LIKE '!%');
	ids bigint[] := ARRAY[p_package];
BEGIN
	complete := true;
	IF p_package IS NULL THEN
		SELECT array_agg(c.id) FILTER (WHERE c.matches AND (among = '{}' OR remote_globs_match(among, c.name))),
			count(*) <= 1000 INTO ids, complete FROM pattern_candidates(p_account, p_packages) c;
	END IF;
	matches := coalesce(cardinality(ids), 0);
	IF p_tags IS NOT NULL THEN
		SELECT count(*) FILTER (WHERE NOT c.aside AND c.name LIKE glob_like(p_tags)),
			complete AND count(*) <= 1000 INTO matches, complete
		FROM (SELECT t.* FROM unnest(ids) p (id) CROSS JOIN LATERAL (SELECT l.name, l.aside FROM tag l
			WHERE l.package_id = p.id AND l.name >= prefix
			AND l.name < prefix || CASE prefix WHEN p_tags THEN ' ' ELSE '~' END
			ORDER BY l.name LIMIT 1001) t LIMIT 1001) c;
	END IF;
END $$;

-- The REST form of the first 200 patterns of p_draft or, if that is NULL, of the stored ones with the setting, name and
-- text that are not NULL.
CREATE OR REPLACE FUNCTION pattern_list(p_account bigint, p_package bigint, p_setting text, p_name text, p_entry text,
	p_draft jsonb)
RETURNS TABLE (setting text, name text, field text, pattern text, unit text, matches bigint, complete boolean,
	prefix text) LANGUAGE plpgsql STABLE AS $$
DECLARE
	default_path text := (SELECT r.default_path FROM account a JOIN remote r ON r.id = a.cache_id
		WHERE a.id = p_account);
BEGIN
	RETURN QUERY SELECT s.setting, s.name, s.field, s.entry,
		CASE WHEN s.tag_glob IS NULL THEN 'package' ELSE 'tag' END, c.matches, c.complete,
		CASE WHEN NOT s.confirmed THEN pattern_prefix(p_account, NULL, s.url, s.package_glob) END
	FROM (SELECT * FROM stored_patterns(p_account, p_package) l WHERE p_draft IS NULL
			AND coalesce(l.setting = p_setting, true) AND (p_name IS NULL OR l.name = lower(p_name))
			AND coalesce(l.entry = p_entry, true)
		UNION ALL SELECT p_setting, NULL, NULL, d.*, true FROM document_patterns(p_draft) d LIMIT 200) s,
		pattern_count(p_account, p_package, concat(CASE WHEN s.package_glob !~ '[/*?]'
			AND (s.field = 'delay_tags' OR p_draft ->> 'mode' = 'cache') THEN default_path || '/' END,
			s.package_glob), s.tag_glob, s.among) c;
END $$;

-- The same as an array, for the `packages` of a policy that is not stored.
CREATE OR REPLACE FUNCTION policy_pattern_list(p_account bigint, p_document jsonb) RETURNS jsonb
LANGUAGE sql STABLE AS $$
	SELECT to_jsonb(ARRAY(SELECT l FROM pattern_list(p_account, NULL, 'policy', NULL, NULL,
		coalesce(p_document - 'exceptions', '{}')) l))
$$;

-- The mistaken patterns that these accounts have stored.
CREATE OR REPLACE FUNCTION dashboard_patterns(p_accounts bigint[], p_limit integer) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN to_jsonb(ARRAY(SELECT jsonb_build_object('owner', (SELECT a.login FROM account a WHERE a.id = o.id),
			'setting', s.setting, 'name', s.name, 'field', s.field, 'pattern', s.entry, 'prefix', c)
		FROM unnest(p_accounts) o (id), stored_patterns(o.id, NULL) s,
			pattern_prefix(o.id, NULL, s.url, s.package_glob) c
		WHERE NOT s.confirmed AND c IS NOT NULL LIMIT p_limit));
END $$;
