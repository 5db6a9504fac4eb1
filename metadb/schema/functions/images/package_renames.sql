-- Updates the owner's settings that name a package exactly when it is renamed or transferred. Patterns with wildcards
-- are never changed. metadb/packages/README.md lists every place that stores a name.

-- Renames a package in a list of [!]NAME or, if the names end with a colon, of [!]NAME:TAG. A NULL p_new removes it.
-- Exclusions, and with p_keep all entries, also stay under the old name while the list has room: a rename must not
-- leave that name unprotected.
CREATE OR REPLACE FUNCTION entries_renamed(p_entries jsonb, p_old text, p_new text, p_keep boolean)
RETURNS jsonb LANGUAGE sql IMMUTABLE AS $$
	WITH e AS (SELECT l.*, substring(l.entry FROM '^!?([^:]*:?)') = p_old AS named
		FROM jsonb_array_elements_text(p_entries) WITH ORDINALITY l (entry, place)),
	renamed AS (SELECT entry, 2 * place AS place FROM e WHERE NOT named OR (p_keep OR entry LIKE '!%')
			AND (SELECT count(*) + count(*) FILTER (WHERE named) FROM e) <= :RETENTION_GLOBS_MAX
		UNION ALL SELECT overlay(entry PLACING p_new FROM strpos(entry, p_old) FOR length(p_old)), 2 * place + 1
		FROM e WHERE named AND p_new IS NOT NULL)
	SELECT CASE WHEN EXISTS (SELECT FROM e WHERE named)
		THEN to_jsonb(ARRAY(SELECT entry FROM renamed GROUP BY entry ORDER BY min(place))) ELSE p_entries END
$$;

-- Does that in the `packages` of each exception or retention rule, and removes those that have no package left.
CREATE OR REPLACE FUNCTION objects_renamed(p_objects jsonb, p_old text, p_new text) RETURNS jsonb
LANGUAGE sql IMMUTABLE AS $$
	SELECT jsonb_agg(o.object ORDER BY o.place) FROM (
		SELECT jsonb_set_lax(l.object, '{packages}',
			entries_renamed(l.object -> 'packages', p_old, p_new, false), false, 'return_target'), l.place
		FROM jsonb_array_elements(p_objects) WITH ORDINALITY l (object, place)) o (object, place)
	WHERE o.object -> 'packages' IS DISTINCT FROM '[]'
$$;

-- Renames a package in its owner's policy. A NULL p_name stands for a transfer, which ends its exceptions. So does a
-- rename that brings the package under the policy. Returns the subjects of the exceptions that have followed.
--
-- The policy keeps its stamp and time, because no other live package is concerned. The move queues this one.
CREATE OR REPLACE FUNCTION policy_follow(p_who actor, p package, p_name text) RETURNS text[] LANGUAGE plpgsql AS $$
DECLARE
	stored jsonb;
	d jsonb;
BEGIN
	PERFORM pg_advisory_xact_lock_shared(:LOCK_CLASS_POLICY, hashint8(p.namespace_id));
	SELECT y.document INTO stored FROM policy y WHERE y.account_id = p.namespace_id FOR NO KEY UPDATE;
	d := stored;
	IF p_name IS NOT NULL AND d ? 'packages' THEN
		d := jsonb_set(d, '{packages}', entries_renamed(d -> 'packages', p.name, p_name, true));
		p_name := CASE WHEN policy_covers(stored, p.name) OR NOT policy_covers(stored, p_name) THEN p_name END;
	END IF;
	d := jsonb_set(d, '{exceptions}', coalesce(objects_renamed(d -> 'exceptions', p.name, p_name), '[]'), false);
	IF d <> stored THEN
		UPDATE policy y SET document = d WHERE y.account_id = p.namespace_id;
		PERFORM record(p_who, CASE a.kind WHEN :ACCOUNT_USER THEN 'user.policy_set' ELSE 'org.policy_set' END,
			a.id, NULL, d) FROM account a WHERE a.id = p.namespace_id;
	END IF;
	RETURN ARRAY(SELECT DISTINCT exception_subject(e) FROM jsonb_array_elements(stored -> 'exceptions') e
		WHERE e -> 'packages' ? p.name AND p_name IS NOT NULL);
END $$;

CREATE OR REPLACE FUNCTION retention_follow(p_who actor, p package, p_name text) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	r account_retention;
	globs text[];
	more jsonb;
BEGIN
	SELECT * INTO r FROM account_retention l WHERE l.account_id = p.namespace_id FOR NO KEY UPDATE;
	globs := ARRAY(SELECT jsonb_array_elements_text(
		entries_renamed(to_jsonb(r.fixed_tags), p.name || ':', p_name || ':', true)));
	more := r.more || jsonb_strip_nulls(jsonb_build_object(
		'protect', entries_renamed(r.more -> 'protect', p.name || ':', p_name || ':', true)));
	more := jsonb_set(more, '{rules}', coalesce(objects_renamed(more -> 'rules', p.name, p_name), '[]'), false);
	IF (globs, more) <> (r.fixed_tags, r.more) THEN
		PERFORM account_retention_set(p_who, p.namespace_id, globs,
			ARRAY(SELECT glob_like(substring(g FROM '[^!:]*$')) FROM unnest(globs) g), more::text);
	END IF;
END $$;

-- A role gets a new ID, because the plan of `packhouse apply` may delete the old one after the rename. A role that
-- a configuration manages stays: the configuration knows it by its pattern, and could no longer revoke it.
CREATE OR REPLACE FUNCTION package_roles_follow(p_who actor, p package, p_name text) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
	r package_role;
	moved package_role;
BEGIN
	FOR r IN DELETE FROM package_role l WHERE l.organization_id = p.namespace_id AND l.pattern = p.name
		AND NOT EXISTS (SELECT FROM managed_object m WHERE m.scope = p.namespace_id
			AND m.name LIKE glob_like('organizations/*/package_roles/* ' || p.name)) RETURNING *
	LOOP
		UPDATE package_role l SET role = greatest(l.role, r.role) WHERE l.organization_id = r.organization_id
		AND l.pattern = p_name AND (l.team_id = r.team_id OR l.robot_id = r.robot_id) RETURNING * INTO moved;
		IF NOT FOUND THEN
			INSERT INTO package_role (organization_id, team_id, robot_id, role, pattern)
			VALUES (r.organization_id, r.team_id, r.robot_id, r.role, p_name) RETURNING * INTO moved;
		END IF;
		r.role := :ROLE_NONE;
		PERFORM package_role_record(p_who, r), package_role_record(p_who, moved);
	END LOOP;
END $$;

-- Everything but the policy; p is the package's row before the rename. A push rule writes to the same name in the other
-- registry, so it follows only for those who could have changed it.
CREATE OR REPLACE FUNCTION settings_follow(p_who actor, p package, p_name text) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	r remote;
BEGIN
	PERFORM retention_follow(p_who, p, p_name);
	PERFORM package_roles_follow(p_who, p, p_name);
	FOR r IN SELECT * FROM remote l WHERE l.account_id = p.namespace_id AND l.mode = :REMOTE_PUSH
		AND p.name = ANY (l.packages) AND namespace_owned(p.namespace_id, p_who.account_id)
		AND token_counts(p_who.token_id, p.namespace_id) ORDER BY l.id FOR NO KEY UPDATE
	LOOP
		PERFORM remote_set(p_who, r.account_id, r.id, r.version, r.mode, jsonb_build_object('packages',
			entries_renamed(to_jsonb(r.packages), p.name, p_name, false)), NULL, false);
	END LOOP;
	IF pattern_prefix(p.namespace_id, NULL, NULL, p_name) IS NOT NULL THEN	-- such as acme/tool in acme
		PERFORM patterns_confirm(p.namespace_id, to_jsonb(ARRAY(SELECT s.entry
			FROM stored_patterns(p.namespace_id, NULL) s WHERE s.package_glob = p_name)));
	END IF;
END $$;
