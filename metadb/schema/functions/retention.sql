-- Stored retention rules and immutable tags.
--
-- An immutable ("fixed") tag always points to the same version. The trigger tag_stays() raises PH423 for any operation
-- that would move or delete it, such as a push, a deletion by digest or a cleanup. Operations that do not touch tag
-- rows, such as deleting or transferring a package, call tags_stay(). Tags that clients create for signatures and
-- referrers are never immutable.
--
-- Anyone who may change a rule may also remove it: the account's owners or the package's admins. Deleting an account
-- does not check for immutable tags.

-- The globs and LIKE patterns that make tags of a live package immutable.
CREATE OR REPLACE FUNCTION tag_rules(in_package bigint)
RETURNS TABLE (rule text, pattern text, of_package boolean) LANGUAGE plpgsql STABLE ROWS 5 AS $$
#variable_conflict use_column
DECLARE
	home bigint := (SELECT p.namespace_id FROM package p WHERE p.id = in_package AND p.deleted_at IS NULL);
BEGIN
	RETURN QUERY SELECT f.rule, f.pattern, false FROM account_retention r
	CROSS JOIN LATERAL unnest(r.fixed_tags, r.fixed_patterns) f(rule, pattern) WHERE r.account_id = home;
	RETURN QUERY SELECT f.rule, f.pattern, true FROM package_retention r
	CROSS JOIN LATERAL unnest(r.fixed_tags, r.fixed_patterns) f(rule, pattern)
	WHERE r.package_id = in_package AND home IS NOT NULL;
	-- rules that followed the package from a former namespace
	RETURN QUERY SELECT f.rule, f.pattern, false FROM package_alias a
	CROSS JOIN LATERAL (SELECT * FROM account_retention l WHERE l.account_id = a.namespace_id LIMIT 1) r
	CROSS JOIN LATERAL unnest(r.fixed_tags, r.fixed_patterns) f(rule, pattern)
	WHERE a.package_id = in_package AND a.namespace_id <> home AND NOT a.disabled AND f.rule = ANY (a.fixed_tags);
END $$;

-- The glob that makes this tag immutable, or NULL.
CREATE OR REPLACE FUNCTION tag_rule(in_package bigint, its_name text) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT r.rule FROM tag_rules(in_package) r WHERE its_name LIKE r.pattern AND tag_counts(its_name)
		LIMIT 1);
END $$;

CREATE OR REPLACE FUNCTION tag_stays() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	IF tag_rule(OLD.package_id, OLD.name) IS NOT NULL THEN
		RAISE EXCEPTION 'the tag % of package % is immutable', OLD.name, OLD.package_id USING ERRCODE = 'PH423';
	END IF;
	RETURN CASE TG_OP WHEN 'DELETE' THEN OLD ELSE NEW END;
END $$;

-- An ordinary tag of a package that matches one of the LIKE patterns, or NULL. It reads only the tags that start with
-- the text before a pattern's first wildcard or escape.
CREATE OR REPLACE FUNCTION tag_matching(p_package bigint, p_patterns text[]) RETURNS text LANGUAGE plpgsql STABLE
SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	RETURN (SELECT t.name FROM unnest(p_patterns) AS p(pattern)
		CROSS JOIN LATERAL substring(p.pattern FROM '^[A-Za-z0-9.-]*') AS s(prefix)
		CROSS JOIN LATERAL (SELECT l.name FROM tag l WHERE l.package_id = p_package
			AND l.name >= s.prefix AND l.name < s.prefix || '~' AND NOT l.aside AND l.name LIKE p.pattern
			ORDER BY l.name LIMIT 1) t LIMIT 1);
END $$;

-- Finds an immutable tag and its rule for an error message, or NULL. With `names`, it finds one of those that points to
-- another digest. Without names, it finds one that points to the digest. With neither, it finds any in the package.
CREATE OR REPLACE FUNCTION fixed_tag(in_package bigint, names text[], alg smallint, dig bytea,
	OUT name text, OUT rule text, OUT of_package boolean)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	patterns text[] := ARRAY(SELECT r.pattern FROM tag_rules(in_package) r);
	version bigint := (SELECT m.id FROM manifest m WHERE m.package_id = in_package AND m.algorithm = alg
		AND m.digest = dig);
BEGIN
	IF names IS NOT NULL THEN
		name := (SELECT t.name FROM unnest(names) AS n(name)
			CROSS JOIN LATERAL (SELECT * FROM tag l WHERE l.package_id = in_package
				AND l.name = n.name LIMIT 1) t
			WHERE NOT t.aside AND t.name LIKE ANY (patterns)
			AND t.manifest_id IS DISTINCT FROM version LIMIT 1);
	ELSIF version IS NOT NULL THEN
		name := (SELECT t.name FROM tag t WHERE t.manifest_id = version AND NOT t.aside
			AND t.name LIKE ANY (patterns) ORDER BY t.name LIMIT 1);
	ELSE
		name := tag_matching(in_package, patterns);
	END IF;
	SELECT r.rule, r.of_package INTO fixed_tag.rule, fixed_tag.of_package FROM tag_rules(in_package) r
	WHERE fixed_tag.name LIKE r.pattern LIMIT 1;
END $$;

-- Rejects an operation that would remove all tags of a package if one is immutable. `own` includes the package's rules.
CREATE OR REPLACE FUNCTION tags_stay(in_package bigint, own boolean) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	patterns text[] := ARRAY(SELECT r.pattern FROM tag_rules(in_package) r WHERE own OR NOT r.of_package);
BEGIN
	IF tag_matching(in_package, patterns) IS NOT NULL THEN
		RAISE EXCEPTION 'package % has an immutable tag', in_package USING ERRCODE = 'PH423';
	END IF;
END $$;

-- Does one of these versions have an immutable tag?
CREATE OR REPLACE FUNCTION versions_fixed(in_package bigint, ids bigint[]) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	patterns text[] := ARRAY(SELECT r.pattern FROM tag_rules(in_package) r);
BEGIN
	RETURN cardinality(patterns) > 0 AND EXISTS (SELECT FROM unnest(ids) AS q(id)
		CROSS JOIN LATERAL (SELECT FROM tag t WHERE t.manifest_id = q.id AND NOT t.aside
			AND t.name LIKE ANY (patterns) LIMIT 1) t);
END $$;

-- The effective protect_referrers of an account. It is off in a cache, whose referrers follow the upstream registry.
CREATE OR REPLACE FUNCTION referrers_protected(p_account_id bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT a.cache_id IS NULL FROM account a WHERE a.id = p_account_id) AND coalesce(
		(SELECT r.more ->> 'protect_referrers' FROM account_retention r
			WHERE r.account_id = p_account_id)::boolean,
		(SELECT d.protect_referrers FROM retention_default d), true);
END $$;

-- Recommends the setting to owners who verify signatures and have not chosen a value.
CREATE OR REPLACE FUNCTION problems_of_retention() RETURNS TABLE (code text, detail text) LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT 'referrers_unprotected', format('%s has signers, and has not set protect_referrers',
		a.login COLLATE "default")
	FROM (SELECT DISTINCT l.account_id FROM signer l) s
	CROSS JOIN LATERAL (SELECT * FROM account l WHERE l.id = s.account_id LIMIT 1) a
	WHERE NOT (SELECT d.protect_referrers FROM retention_default d) AND a.deleted_at IS NULL AND a.cache_id IS NULL
	AND NOT EXISTS (SELECT FROM account_retention r WHERE r.account_id = a.id AND r.more ? 'protect_referrers');
END $$;

-- A stored document as the user wrote it: see retention_rules_to_store() in metadb/retention/rules.h.
CREATE OR REPLACE FUNCTION retention_as_written(p_more jsonb) RETURNS jsonb LANGUAGE sql IMMUTABLE AS $$
	SELECT coalesce(p_more -> 'as_written', p_more)
$$;

-- Replaces the rules of an account or package. rest: the document's members other than fixed_tags, which
-- metadb/retention/rules.h interprets.
CREATE OR REPLACE FUNCTION account_retention_set(who actor, which bigint, globs text[], patterns text[], rest text)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	its_kind smallint;
BEGIN
	SELECT a.kind INTO its_kind FROM account a WHERE a.id = which AND a.deleted_at IS NULL FOR KEY SHARE;
	IF NOT FOUND THEN
		RAISE EXCEPTION 'account % no longer exists', which USING ERRCODE = 'PH404';
	END IF;
	INSERT INTO account_retention (account_id, fixed_tags, fixed_patterns, more)
	VALUES (which, globs, patterns, rest::jsonb)
	ON CONFLICT (account_id) DO UPDATE SET fixed_tags = globs, fixed_patterns = patterns, more = rest::jsonb,
		changed_at = now();
	PERFORM record(who, CASE its_kind WHEN :ACCOUNT_USER THEN 'user.retention_set' ELSE 'org.retention_set' END,
		which, NULL,
		retention_as_written(rest::jsonb) || jsonb_build_object('fixed_tags', globs));
END $$;

CREATE OR REPLACE FUNCTION package_retention_set(who actor, which bigint, globs text[], patterns text[], rest text)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	p package := package_lock(who, which);
BEGIN
	INSERT INTO package_retention (package_id, fixed_tags, fixed_patterns, more)
	VALUES (which, globs, patterns, rest::jsonb)
	ON CONFLICT (package_id) DO UPDATE SET fixed_tags = globs, fixed_patterns = patterns, more = rest::jsonb,
		changed_at = now();
	PERFORM record(who, 'package.retention_set', p.namespace_id, which,
		retention_as_written(rest::jsonb) || jsonb_build_object('name', p.name, 'fixed_tags', globs));
END $$;

-- The document of a package or, if p_package_id is NULL, of an account. Omitted members get their defaults.
CREATE OR REPLACE FUNCTION retention_document(p_account_id bigint, p_package_id bigint)
RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT '{"fixed_tags": [], "protect": [], "minimum_age": "24h", "rules": []}'::jsonb || coalesce((
		SELECT retention_as_written(r.more) || jsonb_build_object('fixed_tags', r.fixed_tags) FROM (
			SELECT more, fixed_tags FROM package_retention WHERE package_id = p_package_id
			UNION ALL
			SELECT more, fixed_tags FROM account_retention
			WHERE account_id = p_account_id AND p_package_id IS NULL) r), '{}')
$$;

-- Stores that document. Raises PH412 unless the previous one equals p_base, or p_base is NULL.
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
	IF p_base::jsonb <> retention_document(p_account_id, p_package_id) THEN
		RAISE EXCEPTION 'the retention settings have changed' USING ERRCODE = 'PH412';
	ELSIF p_package_id IS NOT NULL THEN
		PERFORM package_retention_set(p_who, p_package_id, p_globs, p_patterns, p_rest);
	ELSE
		PERFORM account_retention_set(p_who, p_account_id, p_globs, p_patterns, p_rest);
	END IF;
END $$;
