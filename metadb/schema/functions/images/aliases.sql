-- Aliases: former names of a package, through which it can still be pulled.
--
-- An alias within the package's namespace belongs to that namespace's owners. An alias that points to another namespace
-- lends its name to content that others control, so it resolves only while its creator is an owner of the alias's
-- namespace.
--
-- A name with an immutable tag must never serve another image under that tag:
--   - Its alias cannot be removed.
--   - Rules that made a tag immutable when the package left a namespace (package_alias.fixed_tags) follow it; see
--     immutable_rules().
--   - While such a rule exists the name stays reserved, even if the alias no longer resolves.

-- Does the alias resolve, provided that its package is not deleted?
CREATE OR REPLACE FUNCTION alias_active(a package_alias) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF a.disabled THEN
		RETURN false;
	ELSIF a.creator_id IS NULL
	      OR a.namespace_id = (SELECT p.namespace_id FROM package p WHERE p.id = a.package_id) THEN
		RETURN true;
	END IF;
	RETURN CASE WHEN a.needs_owner THEN namespace_owned(a.namespace_id, a.creator_id)
			ELSE grant_counts(a.namespace_id, :VISIBILITY_PRIVATE::smallint, a.creator_id) END
		AND (a.creator_id = a.namespace_id OR creator_standing(a.creator_id) > :CREATOR_INACTIVE
			AND NOT sso_refused(a.creator_id, a.namespace_id));
END $$;

-- Does the namespace still have a rule that followed the package?
CREATE OR REPLACE FUNCTION alias_pinned(a package_alias) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM account_retention r WHERE r.account_id = a.namespace_id
		AND r.fixed_tags && a.fixed_tags);
END $$;

-- Is the name reserved for immutable tags, so that this package must not take it?
CREATE OR REPLACE FUNCTION alias_reserves(p_namespace_id bigint, p_name text, p_package_id bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM package_alias a WHERE a.namespace_id = p_namespace_id AND a.name = p_name
		AND (a.disabled OR a.package_id <> p_package_id) AND alias_pinned(a));
END $$;

-- The package to which a name resolves as an alias, or NULL.
CREATE OR REPLACE FUNCTION package_aliased(in_namespace bigint, its_name text)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT p.id FROM package_alias l CROSS JOIN LATERAL (SELECT * FROM package
			WHERE package.id = l.package_id AND package.deleted_at IS NULL LIMIT 1) p
		WHERE l.namespace_id = in_namespace AND l.name = its_name AND alias_active(l));
END $$;

-- Turns the name in p, which the package has just given up, into an alias.
CREATE OR REPLACE FUNCTION alias_create(p_who actor, p package) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM package_alias a WHERE a.namespace_id = p.namespace_id AND a.name = p.name;
	INSERT INTO package_alias (namespace_id, name, package_id, creator_id)
	VALUES (p.namespace_id, p.name, p.id, p_who.account_id);
END $$;

-- Deletes an alias. A pinned alias is disabled instead, and keeps its name reserved.
CREATE OR REPLACE FUNCTION alias_revoke(p_who actor, a package_alias) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF alias_pinned(a) THEN
		UPDATE package_alias l SET disabled = true WHERE l.namespace_id = a.namespace_id AND l.name = a.name;
	ELSE
		DELETE FROM package_alias l WHERE l.namespace_id = a.namespace_id AND l.name = a.name;
	END IF;
	PERFORM record(p_who, 'package.alias_end', a.namespace_id, a.package_id, jsonb_build_object('name', a.name));
END $$;

-- Updates the aliases of a package that has just moved to p_target; p is its row before the move. Outside p_target,
-- aliases remain only in namespaces that the actor owns.
CREATE OR REPLACE FUNCTION aliases_transfer(p_who actor, p package, p_target bigint)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	a package_alias;
	rules text[];
BEGIN
	IF namespace_owned(p.namespace_id, p_who.account_id) THEN
		PERFORM alias_create(p_who, p);
	END IF;
	FOR a IN SELECT * FROM package_alias l WHERE l.package_id = p.id AND NOT l.disabled FOR UPDATE LOOP
		IF a.namespace_id <> p_target AND NOT namespace_owned(a.namespace_id, p_who.account_id) THEN
			PERFORM alias_revoke(p_who, a);
		ELSIF a.namespace_id = p.namespace_id OR alias_active(a) THEN
			rules := ARRAY(SELECT f.rule FROM account_retention r
				CROSS JOIN LATERAL immutable_entries(r.fixed_tags, r.fixed_patterns, a.name) f
				WHERE r.account_id = p.namespace_id
				AND tag_matching(p.id, f.pattern, f.excluded) IS NOT NULL);
			UPDATE package_alias l SET creator_id = p_who.account_id, needs_owner = true,
				fixed_tags = CASE l.namespace_id WHEN p.namespace_id THEN rules
					WHEN p_target THEN '{}' ELSE l.fixed_tags END
			WHERE l.namespace_id = a.namespace_id AND l.name = a.name;
		END IF;
	END LOOP;
END $$;

-- Removes an alias, for an admin of the package led_to or (NULL) an owner of the namespace. Returns false if there is
-- no such alias. Raises PH423 if that would take an immutable tag from the name. When the alias and the package have
-- different owners, however, either owner may disable the alias: neither is tied to the other.
CREATE OR REPLACE FUNCTION package_alias_end(who actor, in_namespace bigint, its_name text, led_to bigint)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	a package_alias;
	home bigint;
BEGIN
	SELECT * INTO a FROM package_alias l WHERE l.namespace_id = in_namespace AND l.name = its_name
	AND (led_to IS NULL OR l.package_id = led_to) FOR UPDATE;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	home := (SELECT p.namespace_id FROM package p WHERE p.id = a.package_id);
	IF a.disabled OR namespace_owned(home, who.account_id) = namespace_owned(in_namespace, who.account_id) THEN
		IF alias_pinned(a) THEN
			RAISE EXCEPTION 'the name % has immutable tags', its_name USING ERRCODE = 'PH423';
		ELSIF alias_active(a) THEN
			PERFORM tags_stay(a.package_id, true);
		END IF;
	END IF;
	PERFORM alias_revoke(who, a);
	RETURN true;
END $$;

-- The current name of the package that last gave up a name, also after its alias was removed; no row if it has left the
-- namespace. A cached plan could prefer another index to audit_former_names.
CREATE OR REPLACE FUNCTION package_renamed(p_namespace bigint, p_name text) RETURNS SETOF text LANGUAGE plpgsql STABLE
ROWS 1 SET plan_cache_mode = force_custom_plan AS $$
BEGIN
	RETURN QUERY SELECT p.name FROM package p WHERE p.id = (SELECT e.package_id FROM (
			SELECT a.id, a.package_id FROM audit a WHERE a.action IN ('package.rename', 'package.transfer')
			AND a.namespace_id = p_namespace
			AND coalesce(a.detail ->> 'before', a.detail ->> 'name') = p_name OFFSET 0) e
		ORDER BY e.id DESC LIMIT 1)
	AND p.namespace_id = p_namespace AND is_live(p.deleted_at) AND p.name <> p_name;
END $$;
