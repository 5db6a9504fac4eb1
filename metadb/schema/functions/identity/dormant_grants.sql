-- Dormant grants: the direct grants of a user whose membership a group mapping has ended. They move to a table that
-- authorization never reads, and move back if the user becomes a member again within 30 days.
--
-- Whatever would have changed or deleted a grant deletes the dormant one. Both moves lock the organization, the
-- repositories and the packages, so a concurrent revocation finds the grant in one of the two places.

-- Copies the grants that membership_end() is about to delete. Forge sync restores its own grants if they are still due.
CREATE OR REPLACE FUNCTION dormant_grants_save(p_organization bigint, p_account bigint)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO dormant_grant (organization_id, account_id, team_id, role)
	SELECT p_organization, p_account, t.id, coalesce(m.unmapped_role, m.role)
	FROM team_member m JOIN team t ON t.id = m.team_id
	WHERE m.account_id = p_account AND t.organization_id = p_organization AND NOT m.followed
	AND m.unmapped_role IS DISTINCT FROM :TEAM_NONE;
	INSERT INTO dormant_grant (organization_id, account_id, repository_id, role)
	SELECT p_organization, p_account, r.id, g.role
	FROM repository r JOIN repository_grant g ON g.repository_id = r.id
	WHERE g.account_id = p_account AND r.owner_id = p_organization AND NOT g.followed ORDER BY r.id FOR SHARE;
	INSERT INTO dormant_grant (organization_id, account_id, repository_id, package_id, role)
	SELECT p_organization, p_account, r.id, p.id, g.role FROM repository r, package p, package_actions g
	WHERE r.owner_id = p_account AND r.deleted_at IS NULL AND g.repository_id = r.id AND p.id = g.package_id
	AND p.namespace_id = p_organization ORDER BY r.id, p.id FOR SHARE;
	INSERT INTO dormant_grant (organization_id, account_id, package_id, role)
	SELECT p_organization, p_account, p.id, g.role FROM package p JOIN package_grant g ON g.package_id = p.id
	WHERE g.account_id = p_account AND g.namespace_id = p_organization ORDER BY p.id FOR SHARE;
END $$;

-- Returns a new member's dormant grants to their tables. A mapping may already have added the user to a team.
CREATE OR REPLACE FUNCTION dormant_grants_restore(who actor, p_organization bigint, p_account bigint)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	d dormant_grant;
BEGIN
	FOR d IN SELECT * FROM dormant_grant WHERE organization_id = p_organization AND account_id = p_account
		AND expires_at > now() ORDER BY id
	LOOP
		PERFORM FROM repository WHERE id = d.repository_id FOR SHARE;
		PERFORM FROM package WHERE id = d.package_id FOR SHARE;
		CONTINUE WHEN NOT dormant_grant_take(who, d.id, 'org.dormant_grant_restore');
		IF d.team_id IS NOT NULL THEN
			INSERT INTO team_member AS m (team_id, account_id, role) VALUES (d.team_id, p_account, d.role)
			ON CONFLICT (team_id, account_id) DO UPDATE
			SET role = greatest(m.role, d.role), unmapped_role = CASE WHEN m.role > d.role THEN d.role END;
		ELSIF d.package_id IS NULL THEN
			INSERT INTO repository_grant (repository_id, account_id, role)
			VALUES (d.repository_id, p_account, d.role) ON CONFLICT DO NOTHING;
		ELSIF d.repository_id IS NULL THEN
			INSERT INTO package_grant (package_id, account_id, role)
			VALUES (d.package_id, p_account, d.role) ON CONFLICT DO NOTHING;
		ELSE
			INSERT INTO package_actions (package_id, repository_id, role)
			VALUES (d.package_id, d.repository_id, d.role) ON CONFLICT DO NOTHING;
		END IF;
	END LOOP;
END $$;

-- The names of a grant's objects and role in the REST API.
CREATE OR REPLACE FUNCTION dormant_grant_names(d dormant_grant, OUT team text, OUT repository text, OUT package text,
	OUT actions_repository text, OUT role text)
LANGUAGE sql STABLE AS $$
	SELECT (SELECT t.slug FROM team t WHERE t.id = d.team_id),
		(SELECT r.name FROM repository r WHERE r.id = d.repository_id AND d.package_id IS NULL),
		(SELECT p.name FROM package p WHERE p.id = d.package_id),
		(SELECT a.login || '/' || r.name FROM repository r JOIN account a ON a.id = r.owner_id
			WHERE r.id = d.repository_id AND d.package_id IS NOT NULL),
		CASE WHEN d.team_id IS NOT NULL THEN (ARRAY['member', 'maintainer'])[d.role]
			WHEN d.package_id IS NULL THEN repository_role_word(d.role) ELSE role_word(d.role) END
$$;

-- Deletes a row and audits that as p_action. Returns false if it no longer exists or has expired.
CREATE OR REPLACE FUNCTION dormant_grant_take(who actor, p_id bigint, p_action text DEFAULT 'org.dormant_grant_delete')
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	d dormant_grant;
BEGIN
	DELETE FROM dormant_grant WHERE id = p_id AND expires_at > now() RETURNING * INTO d;
	PERFORM record(who, p_action, d.organization_id, d.package_id, jsonb_strip_nulls(jsonb_build_object(
		'account', d.account_id, 'team', d.team_id, 'repository', d.repository_id, 'role', n.role,
		'name', coalesce(n.team, n.repository, n.package))))
	FROM dormant_grant_names(d) n WHERE d.id IS NOT NULL;
	RETURN FOUND;
END $$;

-- An owner deletes one dormant grant, or all of one user. 0 done, 1 there is none, 2 denied
CREATE OR REPLACE FUNCTION dormant_grants_delete(who actor, p_organization bigint, p_id bigint, p_account bigint)
RETURNS smallint LANGUAGE plpgsql AS $$
BEGIN
	IF organization_power(who, true, p_organization) <> :MEMBERSHIP_OWNER THEN
		RETURN 2;
	END IF;
	RETURN (SELECT CASE WHEN bool_or(dormant_grant_take(who, d.id)) THEN 0 ELSE 1 END FROM dormant_grant d
		WHERE d.organization_id = p_organization AND (d.id = p_id OR d.account_id = p_account));
END $$;

-- Deletes the dormant role of a user or a repository (the other is NULL) on a package. Returns whether there was one.
CREATE OR REPLACE FUNCTION dormant_package_grant_delete(who actor, p_package bigint, p_account bigint,
	p_repository bigint)
RETURNS boolean LANGUAGE sql AS $$
	SELECT bool_or(dormant_grant_take(who, d.id)) IS TRUE FROM dormant_grant d WHERE d.package_id = p_package
	AND (d.repository_id = p_repository OR (d.repository_id IS NULL AND d.account_id = p_account))
$$;

-- A package loses users' roles when it starts to inherit, and other owners' repositories when it stops being public.
CREATE OR REPLACE FUNCTION dormant_target_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	IF TG_TABLE_NAME = 'repository' THEN
		DELETE FROM dormant_grant WHERE repository_id = NEW.id;
	ELSE
		DELETE FROM dormant_grant WHERE package_id = NEW.id AND (organization_id <> NEW.namespace_id OR CASE
			WHEN repository_id IS NULL THEN NEW.inherits ELSE NEW.visibility <> :VISIBILITY_PUBLIC END);
	END IF;
	RETURN NULL;
END $$;

-- Deletes one batch of expired grants, and returns their number.
CREATE OR REPLACE FUNCTION dormant_grants_expire() RETURNS integer LANGUAGE sql AS $$
	WITH deleted AS (DELETE FROM dormant_grant WHERE id = ANY (ARRAY(SELECT d.id FROM dormant_grant d
		WHERE d.expires_at <= deletion_time()
		ORDER BY d.expires_at LIMIT 1000 FOR UPDATE SKIP LOCKED)) RETURNING id)
	SELECT count(*)::integer FROM deleted
$$;
