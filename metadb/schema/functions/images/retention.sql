-- Stored retention rules and immutable tags.
--
-- An immutable ("fixed") tag always points to the same version. The trigger tag_stays() raises PH423 for any operation
-- that would move or delete it, such as a push, a deletion by digest or a cleanup. Operations that do not touch tag
-- rows call tags_stay(), as a transfer does, or deletion_admit(). Tags that clients create for signatures and referrers
-- are never immutable.
--
-- Anyone who may change a rule may also remove it: the account's owners or the package's admins.

-- The entries of one list that make tags immutable in a package of this name. Each has the list's exclusions, as LIKE
-- patterns. An entry is [!][PACKAGE:]TAG, and p_patterns has the LIKE form of each TAG.
CREATE OR REPLACE FUNCTION immutable_entries(p_globs text[], p_patterns text[], p_name text)
RETURNS TABLE (rule text, pattern text, excluded text[]) LANGUAGE plpgsql IMMUTABLE ROWS 2 AS $$
BEGIN
	RETURN QUERY WITH e AS (SELECT f.*, starts_with(f.glob, '!') AS excludes
		FROM unnest(p_globs, p_patterns) f(glob, tag)
		WHERE strpos(f.glob, ':') = 0 OR p_name LIKE glob_like(ltrim(split_part(f.glob, ':', 1), '!')))
	SELECT e.glob, e.tag, ARRAY(SELECT x.tag FROM e x WHERE x.excludes) FROM e WHERE NOT e.excludes;
END $$;

-- The entries that make tags of a live package immutable.
CREATE OR REPLACE FUNCTION immutable_rules(in_package bigint)
RETURNS TABLE (rule text, pattern text, excluded text[], of_package boolean) LANGUAGE plpgsql STABLE ROWS 5 AS $$
DECLARE
	p record;
BEGIN
	SELECT l.namespace_id, l.name INTO p FROM package l WHERE l.id = in_package AND is_live(l.deleted_at);
	IF NOT FOUND THEN
		RETURN;
	END IF;
	RETURN QUERY SELECT f.*, false FROM account_retention r
	CROSS JOIN LATERAL immutable_entries(r.fixed_tags, r.fixed_patterns, p.name) f
	WHERE r.account_id = p.namespace_id;
	RETURN QUERY SELECT f.*, true FROM package_retention r
	CROSS JOIN LATERAL immutable_entries(r.fixed_tags, r.fixed_patterns, p.name) f WHERE r.package_id = in_package;
	-- An alias serves the same tags, so the entries for its name apply too: in a former namespace, only those that
	-- followed the package.
	RETURN QUERY SELECT DISTINCT f.*, false FROM package_alias a
	CROSS JOIN LATERAL (SELECT * FROM account_retention l WHERE l.account_id = a.namespace_id LIMIT 1) r
	CROSS JOIN LATERAL immutable_entries(r.fixed_tags, r.fixed_patterns, a.name) f
	WHERE a.package_id = in_package AND NOT a.disabled
	AND (a.namespace_id = p.namespace_id OR f.rule = ANY (a.fixed_tags));
END $$;

-- The immutable tags of these versions: at most p_most for each version and entry.
CREATE OR REPLACE FUNCTION versions_immutable_tags(p_package bigint, p_versions bigint[], p_most integer)
RETURNS SETOF text LANGUAGE plpgsql STABLE ROWS 5 AS $$
BEGIN
	RETURN QUERY SELECT DISTINCT t.name FROM immutable_rules(p_package) r CROSS JOIN unnest(p_versions) AS q(id)
	CROSS JOIN LATERAL (SELECT l.name FROM tag l WHERE l.manifest_id = q.id AND NOT l.aside
		AND l.name LIKE r.pattern AND l.name NOT LIKE ALL (r.excluded) LIMIT p_most) t;
END $$;

-- The glob that makes this tag immutable, or NULL.
CREATE OR REPLACE FUNCTION tag_rule(in_package bigint, its_name text) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT r.rule FROM immutable_rules(in_package) r
		WHERE its_name LIKE r.pattern AND its_name NOT LIKE ALL (r.excluded) AND tag_counts(its_name) LIMIT 1);
END $$;

CREATE OR REPLACE FUNCTION tag_stays() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	IF tag_rule(OLD.package_id, OLD.name) IS NOT NULL THEN
		RAISE EXCEPTION 'the tag % of package % is immutable', OLD.name, OLD.package_id USING ERRCODE = 'PH423';
	END IF;
	RETURN CASE TG_OP WHEN 'DELETE' THEN OLD ELSE NEW END;
END $$;

-- An ordinary tag of a package that matches the LIKE pattern and no exclusion, or NULL. It reads only the tags that
-- start with the text before the pattern's first wildcard or escape.
CREATE OR REPLACE FUNCTION tag_matching(p_package bigint, p_pattern text, p_excluded text[])
RETURNS text LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	prefix text := substring(p_pattern FROM '^[A-Za-z0-9.-]*');
BEGIN
	RETURN (SELECT l.name FROM tag l WHERE l.package_id = p_package AND l.name >= prefix AND l.name < prefix || '~'
		AND NOT l.aside AND l.name LIKE p_pattern AND l.name NOT LIKE ALL (p_excluded) ORDER BY l.name LIMIT 1);
END $$;

-- Finds an immutable tag and its rule for an error message, or NULL. With `names`, it finds one of those that points to
-- another digest. Without names, it finds one that points to the digest. With neither, it finds any in the package.
CREATE OR REPLACE FUNCTION fixed_tag(in_package bigint, names text[], alg smallint, dig bytea,
	OUT name text, OUT rule text, OUT of_package boolean)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	version bigint := (SELECT m.id FROM manifest m WHERE m.package_id = in_package AND m.algorithm = alg
		AND m.digest = dig);
BEGIN
	IF names IS NOT NULL THEN
		name := (SELECT t.name FROM unnest(names) AS n(name) JOIN immutable_rules(in_package) r
			ON n.name LIKE r.pattern AND n.name NOT LIKE ALL (r.excluded) AND tag_counts(n.name)
			CROSS JOIN LATERAL (SELECT * FROM tag l WHERE l.package_id = in_package
				AND l.name = n.name LIMIT 1) t
			WHERE t.manifest_id IS DISTINCT FROM version LIMIT 1);
	ELSIF version IS NOT NULL THEN
		name := (SELECT min(t COLLATE "C") FROM versions_immutable_tags(in_package, ARRAY[version], 1000) t);
	ELSE
		name := (SELECT min(tag_matching(in_package, r.pattern, r.excluded))
			FROM immutable_rules(in_package) r);
	END IF;
	SELECT r.rule, r.of_package INTO fixed_tag.rule, fixed_tag.of_package FROM immutable_rules(in_package) r
	WHERE fixed_tag.name LIKE r.pattern AND fixed_tag.name NOT LIKE ALL (r.excluded) LIMIT 1;
END $$;

-- Rejects an operation that would remove all tags of a package if one is immutable. `own` includes the package's rules.
CREATE OR REPLACE FUNCTION tags_stay(in_package bigint, own boolean) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM pushes_lock(in_package);
	IF EXISTS (SELECT FROM immutable_rules(in_package) r
		WHERE (own OR NOT r.of_package) AND tag_matching(in_package, r.pattern, r.excluded) IS NOT NULL) THEN
		RAISE EXCEPTION 'package % has an immutable tag', in_package USING ERRCODE = 'PH423';
	END IF;
END $$;

-- Does one of these versions have an immutable tag?
CREATE OR REPLACE FUNCTION versions_fixed(in_package bigint, ids bigint[]) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM versions_immutable_tags(in_package, ids, 1));
END $$;

-- Gateways of release 0.7.0 round durations, and send the original document in a member. The next release drops this.
CREATE OR REPLACE FUNCTION retention_as_written(p_more jsonb) RETURNS jsonb LANGUAGE sql IMMUTABLE AS $$
	SELECT coalesce(p_more -> 'as_written', p_more)
$$;

-- Replaces the rules of an account or package. rest: the document's members other than fixed_tags, which
-- metadb/retention/rules.h interprets.
CREATE OR REPLACE FUNCTION account_retention_set(who actor, which bigint, globs text[], patterns text[], rest text)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	its_kind smallint;
	written jsonb := retention_as_written(rest::jsonb);
BEGIN
	SELECT a.kind INTO its_kind FROM account a WHERE a.id = which AND a.deleted_at IS NULL FOR KEY SHARE;
	IF NOT FOUND THEN
		RAISE EXCEPTION 'account % no longer exists', which USING ERRCODE = 'PH404';
	END IF;
	INSERT INTO account_retention (account_id, fixed_tags, fixed_patterns, more)
	VALUES (which, globs, patterns, written)
	ON CONFLICT (account_id) DO UPDATE SET fixed_tags = globs, fixed_patterns = patterns, more = written,
		changed_at = now();
	PERFORM record(who, CASE its_kind WHEN :ACCOUNT_USER THEN 'user.retention_set' ELSE 'org.retention_set' END,
		which, NULL,
		written || jsonb_build_object('fixed_tags', globs));
END $$;

CREATE OR REPLACE FUNCTION package_retention_set(who actor, which bigint, globs text[], patterns text[], rest text)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	p package := package_lock(who, which);
	written jsonb := retention_as_written(rest::jsonb);
BEGIN
	INSERT INTO package_retention (package_id, fixed_tags, fixed_patterns, more)
	VALUES (which, globs, patterns, written)
	ON CONFLICT (package_id) DO UPDATE SET fixed_tags = globs, fixed_patterns = patterns, more = written,
		changed_at = now();
	PERFORM record(who, 'package.retention_set', p.namespace_id, which,
		written || jsonb_build_object('name', p.name, 'fixed_tags', globs));
END $$;

-- The document of a package or, if p_package_id is NULL, of an account. Omitted members get their defaults.
CREATE OR REPLACE FUNCTION retention_document(p_account_id bigint, p_package_id bigint)
RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT '{"fixed_tags": [], "protect": [], "minimum_age": "24h", "rules": []}'::jsonb || coalesce((
		SELECT r.more || jsonb_build_object('fixed_tags', r.fixed_tags) FROM (
			SELECT more, fixed_tags FROM package_retention WHERE package_id = p_package_id
			UNION ALL
			SELECT more, fixed_tags FROM account_retention
			WHERE account_id = p_account_id AND p_package_id IS NULL) r), '{}')
$$;

-- The `protect` patterns of a document that apply to a package of this name, without their package patterns.
CREATE OR REPLACE FUNCTION protected_globs(p_document jsonb, p_name text) RETURNS text[] LANGUAGE sql IMMUTABLE AS $$
	SELECT ARRAY(SELECT regexp_replace(e, '[^!]*:', '') FROM jsonb_array_elements_text(p_document -> 'protect') e
		WHERE strpos(e, ':') = 0 OR p_name LIKE glob_like(ltrim(split_part(e, ':', 1), '!')))
$$;

-- Keeps the tags of a package protected after a rename or transfer; p is its row before the move. Patterns of the
-- former name that match a tag are added to the package's own, unless they also apply to the new name. An exclusion
-- must not weaken the other list, so merging two lists drops the exclusions of both.
CREATE OR REPLACE FUNCTION protected_tags_follow(p_who actor, p package) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	former text[] := protected_globs(retention_document(p.namespace_id, NULL), p.name);
	present text[] := (SELECT protected_globs(retention_document(l.namespace_id, NULL), l.name)
		FROM package l WHERE l.id = p.id);
	exclusions text[] := ARRAY(SELECT g FROM unnest(former) g WHERE g LIKE '!%');
	excluded text[] := ARRAY(SELECT glob_like(ltrim(g, '!')) FROM unnest(exclusions) g);
	own text[] := protected_globs(retention_document(NULL, p.id), p.name);
	globs text[];
	r package_retention;
BEGIN
	globs := ARRAY(SELECT DISTINCT g FROM unnest(former) g WHERE g NOT LIKE '!%'
		AND NOT (g = ANY (present) AND ARRAY(SELECT x FROM unnest(present) x WHERE x LIKE '!%') <@ exclusions)
		AND tag_matching(p.id, glob_like(g), excluded) IS NOT NULL ORDER BY g);
	IF globs = '{}' THEN
		RETURN;
	END IF;
	globs := CASE WHEN own <@ (globs || exclusions) THEN globs || exclusions
		ELSE ARRAY(SELECT DISTINCT g FROM unnest(own || globs) g WHERE g NOT LIKE '!%' ORDER BY g) END;
	SELECT * INTO r FROM package_retention l WHERE l.package_id = p.id;
	r.more := jsonb_set(coalesce(r.more, '{}'), '{protect}',
		to_jsonb(CASE WHEN cardinality(globs) > :RETENTION_GLOBS_MAX THEN '{*}' ELSE globs END));
	PERFORM package_retention_set(p_who, p.id, coalesce(r.fixed_tags, '{}'), coalesce(r.fixed_patterns, '{}'),
		r.more::text);
END $$;

-- Does a package pattern in the account's document match only one of the two names?
CREATE OR REPLACE FUNCTION retention_names_differ(p_account_id bigint, p_name text, p_other text)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM retention_package_patterns(retention_document(p_account_id, NULL))
		WHERE (p_name LIKE pattern) <> (p_other LIKE pattern));
END $$;

-- The patterns of a document that name packages.
CREATE OR REPLACE FUNCTION retention_package_patterns(d jsonb) RETURNS TABLE (field text, entry text, pattern text)
LANGUAGE sql IMMUTABLE AS $$
	SELECT p.*, glob_like(ltrim(split_part(p.entry, ':', 1), '!')) FROM (
		SELECT 'rules[' || (r.n - 1)::text || '].packages', jsonb_array_elements_text(r.rule -> 'packages')
		FROM jsonb_array_elements(d -> 'rules') WITH ORDINALITY r(rule, n)
		UNION ALL SELECT f, e FROM unnest(ARRAY['fixed_tags', 'protect']) f, jsonb_array_elements_text(d -> f) e
		WHERE strpos(e, ':') > 0) p(field, entry)
$$;

-- Does p_rest replace a rule that has `packages` with one that omits them, under any name? An editor that does not know
-- the field, such as the web UI of 0.4.0, would extend the rule to all packages, even through a newer gateway.
CREATE OR REPLACE FUNCTION retention_drops_packages(p_account_id bigint, p_package_id bigint, p_rest text)
RETURNS boolean LANGUAGE sql STABLE AS $$
	WITH stored AS (SELECT r -> 'name' AS name, coalesce(r -> 'packages' <> '["*"]', false) AS limited
		FROM jsonb_array_elements(retention_document($1, $2) -> 'rules') r),
	sent AS (SELECT r -> 'name' AS name, r ? 'packages' AS explicit
		FROM jsonb_array_elements($3::jsonb -> 'rules') r)
	SELECT EXISTS (SELECT name FROM stored WHERE limited EXCEPT SELECT name FROM sent WHERE explicit)
	AND EXISTS (SELECT name FROM sent WHERE NOT explicit EXCEPT ALL SELECT name FROM stored WHERE NOT limited)
$$;

-- Stores a document. Raises PH412 if the previous one differs from a given p_base, or a rule would lose its packages.
CREATE OR REPLACE FUNCTION retention_replace(p_who actor, p_account_id bigint, p_package_id bigint, p_globs text[],
	p_patterns text[], p_rest text, p_base text)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF p_package_id IS NOT NULL THEN
		PERFORM package_lock(p_who, p_package_id);
	ELSE
		-- Locks the row. An account that has none gets an empty one, so that first writers also wait in turn.
		PERFORM FROM account a WHERE a.id = p_account_id FOR KEY SHARE;
		INSERT INTO account_retention AS r (account_id, fixed_tags, fixed_patterns)
		VALUES (p_account_id, '{}', '{}') ON CONFLICT (account_id) DO UPDATE SET more = r.more;
	END IF;
	IF p_base::jsonb <> retention_document(p_account_id, p_package_id)
	   OR retention_drops_packages(p_account_id, p_package_id, p_rest) THEN
		RAISE EXCEPTION 'the retention settings have changed' USING ERRCODE = 'PH412';
	ELSIF p_package_id IS NOT NULL THEN
		PERFORM package_retention_set(p_who, p_package_id, p_globs, p_patterns, p_rest);
	ELSE
		PERFORM account_retention_set(p_who, p_account_id, p_globs, p_patterns, p_rest);
	END IF;
END $$;
