-- Organizations, their members and robots, and outside collaborators (non-members with a role on a repository).

-- status: 0 done, 1 the login is taken, 2 no such active user
CREATE OR REPLACE FUNCTION organization_create(who actor, its_login text, its_name text, admin_login text,
	OUT status smallint, OUT id bigint)
LANGUAGE plpgsql AS $$
DECLARE
	admin bigint;
BEGIN
	SELECT a.id INTO admin FROM account a
	WHERE a.login = admin_login AND a.deleted_at IS NULL AND a.kind = :ACCOUNT_USER
	AND a.suspended_at IS NULL FOR KEY SHARE;
	IF NOT FOUND THEN
		status := 2;
		RETURN;
	END IF;
	id := account_create(who, :ACCOUNT_ORGANIZATION::smallint, its_login, NULL, its_name);
	IF id IS NULL THEN
		status := 1;
		RETURN;
	END IF;
	INSERT INTO membership (organization_id, account_id, role) VALUES (id, admin, 2);
	PERFORM record(who, 'org.member_set', id, NULL,
		       jsonb_build_object('account', admin, 'role', 'owner'));
	status := 0;
END $$;

-- Sets or ends a membership. Only owners may change other members. Locking the organization's row serializes membership
-- changes, so that two owners cannot leave at once; locking the member's row waits for a concurrent deletion. A former
-- member loses all teams, and all grants on the organization's repositories and packages.
-- 0 done, 1 no such organization or user, 2 it would have no owner, 3 denied
CREATE OR REPLACE FUNCTION membership_set(who actor, organization bigint, member bigint, new_role smallint)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	old_role smallint;
	direct_role smallint;
BEGIN
	PERFORM 1 FROM account WHERE id = organization AND kind = :ACCOUNT_ORGANIZATION AND deleted_at IS NULL
	FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN 1;
	END IF;
	PERFORM 1 FROM account WHERE id = member AND kind = :ACCOUNT_USER AND deleted_at IS NULL FOR SHARE;
	IF NOT FOUND THEN
		RETURN 1;
	END IF;
	IF NOT is_owner(who, organization) AND NOT (new_role = :MEMBERSHIP_NONE AND member = who.account_id) THEN
		RETURN 3;
	END IF;
	SELECT role, unmapped_role INTO old_role, direct_role FROM membership
	WHERE organization_id = organization AND account_id = member;
	SELECT * INTO new_role, direct_role
	FROM direct_role_change(who, member, organization, 0, old_role, direct_role, new_role);
	IF old_role = :MEMBERSHIP_OWNER AND new_role <> :MEMBERSHIP_OWNER AND NOT EXISTS (
		SELECT FROM membership WHERE organization_id = organization AND role = :MEMBERSHIP_OWNER
		AND account_id <> member) THEN
		RETURN 2;
	END IF;
	PERFORM dormant_grant_take(who, d.id) FROM dormant_grant d
	WHERE new_role = :MEMBERSHIP_NONE AND d.organization_id = organization AND d.account_id = member;
	PERFORM membership_store(who, organization, member, old_role, new_role, direct_role, '{}');
	RETURN 0;
END $$;

-- Writes and audits a membership. p_direct is the role without group mappings, and p_detail is added to the audit
-- event. A new owner replaces one who was only retained. The caller has locked the organization's row.
CREATE OR REPLACE FUNCTION membership_store(who actor, p_organization bigint, p_account bigint, p_old smallint,
	p_new smallint, p_direct smallint, p_detail jsonb)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF p_new = :MEMBERSHIP_NONE THEN
		PERFORM membership_end(p_organization, p_account);
	ELSE
		INSERT INTO membership AS m (organization_id, account_id, role, unmapped_role)
		VALUES (p_organization, p_account, p_new, nullif(p_direct, p_new))
		ON CONFLICT (organization_id, account_id) DO UPDATE SET role = p_new, retained = false,
			unmapped_role = excluded.unmapped_role,
			followed = m.followed AND m.unmapped_role IS DISTINCT FROM :MEMBERSHIP_NONE;
	END IF;
	IF p_new <> coalesce(p_old, 0) THEN
		PERFORM record(who, 'org.member_set', p_organization, NULL, p_detail || jsonb_build_object(
			'account', p_account, 'role', (ARRAY['none', 'member', 'owner'])[p_new + 1])
			|| jsonb_strip_nulls(jsonb_build_object('before', (ARRAY['member', 'owner'])[p_old])));
	END IF;
	PERFORM dormant_grants_restore(who, p_organization, p_account) WHERE p_new > 0 AND coalesce(p_old, 0) = 0;
	IF p_new = :MEMBERSHIP_OWNER THEN
		PERFORM groups_apply(who, ARRAY[m.account_id], ARRAY[p_organization], false)
		FROM membership m WHERE m.organization_id = p_organization AND m.retained;
	END IF;
END $$;

CREATE OR REPLACE FUNCTION membership_end(organization bigint, member bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM membership m WHERE m.organization_id = organization AND m.account_id = member;
	DELETE FROM team_member m USING team t
	WHERE m.account_id = member AND t.id = m.team_id AND t.organization_id = organization;
	DELETE FROM repository_grant g USING repository r
	WHERE g.account_id = member AND r.id = g.repository_id AND r.owner_id = organization;
	DELETE FROM package_grant g WHERE g.account_id = member AND g.namespace_id = organization;
	-- Public packages may list the member's own repositories, whose workflows could otherwise keep pushing.
	DELETE FROM package_actions g USING repository r, package p WHERE r.owner_id = member AND g.repository_id = r.id
	AND p.id = g.package_id AND p.namespace_id = organization;
	UPDATE repository SET deleted_by = NULL	-- a pending unlink must not make the member an admin
	WHERE releasing AND owner_id = organization AND deleted_by = member;
END $$;

-- 0 done, 1 no such organization, 2 denied
CREATE OR REPLACE FUNCTION organization_delete(who actor, which bigint, p_force boolean)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	forced jsonb;
	its_login text;
BEGIN
	PERFORM deletion_check();
	PERFORM logins_lock();
	SELECT login INTO its_login FROM account
	WHERE id = which AND kind = :ACCOUNT_ORGANIZATION AND deleted_at IS NULL
	FOR UPDATE;
	IF NOT FOUND THEN
		RETURN 1;
	ELSIF NOT is_owner(who, which) THEN
		RETURN 2;
	END IF;
	forced := account_deletion_admit(which, p_force);
	DELETE FROM team_member m USING team t WHERE t.organization_id = which AND m.team_id = t.id;
	DELETE FROM membership WHERE organization_id = which;
	PERFORM account_close(who, which);
	PERFORM record(who, 'org.delete', which, NULL, forced || jsonb_build_object('login', its_login));
	RETURN 0;
END $$;

-- Updates an organization. `changes` has the new values by column name.
-- 0 done, 1 no such organization, 2 denied, 3 the default visibility is not among the allowed ones, 4 a maximum age
-- is set without requiring single sign-on
CREATE OR REPLACE FUNCTION organization_edit(who actor, which bigint, changes jsonb)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	a account;
	b account;
BEGIN
	SELECT * INTO a FROM account WHERE id = which AND kind = :ACCOUNT_ORGANIZATION AND deleted_at IS NULL
	FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN 1;
	ELSIF NOT is_owner(who, which) THEN
		RETURN 2;
	END IF;
	b := jsonb_populate_record(a, changes);
	IF (b.visibilities >> b.default_visibility) & 1 = 0 THEN
		RETURN 3;
	ELSIF b.max_sign_in_age <> coalesce(a.max_sign_in_age, 0) AND NOT b.sso_required THEN
		RETURN 4;
	END IF;
	UPDATE account SET name = b.name, description = b.description, email = b.email, base_role = b.base_role,
		creators = b.creators, visibilities = b.visibilities, default_visibility = b.default_visibility,
		default_inherits = b.default_inherits, sso_required = b.sso_required,
		max_sign_in_age = b.max_sign_in_age, max_token_lifetime = b.max_token_lifetime,
		kept = kept_merged(a.kept, changes), updated_at = now()
	WHERE id = which;
	PERFORM record(who, 'org.update', which, NULL, jsonb_build_object('base_role', b.base_role,
		'creators', b.creators, 'visibilities', b.visibilities,
		'default_visibility', b.default_visibility, 'default_inherits', b.default_inherits,
		'sso_required', b.sso_required) || jsonb_strip_nulls(jsonb_build_object(
		'max_sign_in_age', b.max_sign_in_age, 'max_token_lifetime', b.max_token_lifetime)));
	RETURN 0;
END $$;

-- of_role 0: all
CREATE OR REPLACE FUNCTION list_members(organization bigint, of_role smallint, most bigint, skipped bigint)
RETURNS TABLE (account_id bigint, role smallint) LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_bitmapscan =
off AS $$
#variable_conflict use_column
BEGIN
	IF of_role = :MEMBERSHIP_NONE THEN
		RETURN QUERY SELECT m.account_id, m.role FROM membership m
		WHERE m.organization_id = organization ORDER BY m.account_id LIMIT most OFFSET skipped;
	ELSE
		RETURN QUERY SELECT m.account_id, m.role FROM membership m
		WHERE m.organization_id = organization AND m.role = of_role
		ORDER BY m.account_id LIMIT most OFFSET skipped;
	END IF;
END $$;

-- Locks an organization's row and returns the actor's role in it: 2 owner (or acting as one), 1 member, 0 none or no
-- such organization.
CREATE OR REPLACE FUNCTION organization_power(who actor, site boolean, which bigint)
RETURNS smallint LANGUAGE plpgsql AS $$
BEGIN
	PERFORM FROM account WHERE id = which AND kind = :ACCOUNT_ORGANIZATION AND deleted_at IS NULL FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN 0;
	ELSIF who.account_id IS NULL OR (site AND is_site_admin(who)) THEN
		RETURN 2;
	END IF;
	RETURN coalesce((SELECT m.role FROM membership m
		WHERE m.organization_id = which AND m.account_id = who.account_id), 0);
END $$;

-- Changes the given fields of a robot, or creates one if p_id is NULL, and returns its ID. Its only name is
-- ORGANIZATION+NAME, which grants it nothing. Returns NULL if there is no such organization or robot, or if the name is
-- taken.
CREATE OR REPLACE FUNCTION robot_set(who actor, p_organization_id bigint, p_id bigint, p_fields jsonb)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	was account;
	r account;
BEGIN
	IF p_id IS NULL THEN
		INSERT INTO account (kind, login, organization_id, creators)
		SELECT :ACCOUNT_ROBOT, o.login || '+' || (p_fields ->> 'name'), o.id, 0
		FROM account o WHERE o.id = p_organization_id AND o.kind = :ACCOUNT_ORGANIZATION
		AND o.deleted_at IS NULL
		ON CONFLICT (login) WHERE deleted_at IS NULL DO NOTHING
		RETURNING * INTO was;
	ELSE
		SELECT * INTO was FROM account WHERE id = p_id AND organization_id = p_organization_id
		AND deleted_at IS NULL FOR NO KEY UPDATE;
	END IF;
	IF NOT FOUND THEN
		RETURN NULL;
	END IF;
	UPDATE account SET description = coalesce(p_fields ->> 'description', description),
		creators = coalesce((p_fields ->> 'may_create_packages')::boolean::integer, creators)
	WHERE id = was.id RETURNING * INTO r;
	IF p_id IS NULL THEN
		PERFORM record(who, 'robot.create', p_organization_id, NULL, jsonb_build_object(
			'robot', r.id, 'name', p_fields -> 'name', 'may_create_packages',
				r.creators = :CREATORS_MEMBERS));
	ELSIF r IS DISTINCT FROM was THEN
		UPDATE account SET updated_at = now() WHERE id = r.id;
		PERFORM record(who, 'robot.change', p_organization_id, NULL,
			p_fields || jsonb_build_object('robot', r.id));
	END IF;
	RETURN r.id;
END $$;

-- Deletes a robot with its tokens and grants. A new robot with the same name inherits nothing.
CREATE OR REPLACE FUNCTION robot_delete(who actor, organization bigint, robot bigint)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	UPDATE account SET deleted_at = now()
	WHERE id = robot AND organization_id = organization AND kind = :ACCOUNT_ROBOT AND deleted_at IS NULL;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	UPDATE token SET revoked_at = now() WHERE account_id = robot AND revoked_at IS NULL;
	DELETE FROM team_member WHERE account_id = robot;
	DELETE FROM repository_grant WHERE account_id = robot;
	DELETE FROM package_role WHERE robot_id = robot;
	IF account_empty(who, robot, 500) = 500 THEN
		UPDATE account SET closing = true WHERE id = robot;
	END IF;
	PERFORM record(who, 'robot.delete', organization, NULL, jsonb_build_object('robot', robot));
	RETURN true;
END $$;

-- Converts a member to an outside collaborator, who keeps the repository roles that were granted directly or through a
-- team. Everything else is removed as in membership_end().
-- status: 0 done, 1 not a member, 2 the only owner, 3 the actor is not an owner
CREATE OR REPLACE FUNCTION outsider_make(who actor, organization bigint, person bigint)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	old_role smallint;
	repositories bigint[];
	roles smallint[];
BEGIN
	PERFORM 1 FROM account WHERE id = organization AND kind = :ACCOUNT_ORGANIZATION AND deleted_at IS NULL
	FOR NO KEY UPDATE;
	PERFORM 1 FROM account WHERE id = person AND kind = :ACCOUNT_USER AND deleted_at IS NULL FOR SHARE;
	IF NOT is_owner(who, organization) THEN
		RETURN 3;
	END IF;
	SELECT m.role INTO old_role FROM membership m
	WHERE m.organization_id = organization AND m.account_id = person;
	IF NOT FOUND THEN
		RETURN 1;
	ELSIF old_role = :MEMBERSHIP_OWNER AND NOT EXISTS (SELECT FROM membership m
		WHERE m.organization_id = organization
		AND m.role = :MEMBERSHIP_OWNER AND m.account_id <> person) THEN
		RETURN 2;
	END IF;
	SELECT coalesce(array_agg(k.id), '{}'), array_agg(k.role) INTO repositories, roles FROM (
		SELECT h.id, max(h.role) AS role FROM (
			SELECT g.repository_id AS id, g.role FROM repository_grant g WHERE g.account_id = person
			UNION ALL
			SELECT t.repository_id, t.role FROM team_member m
			JOIN team_path p ON p.team_id = m.team_id
			JOIN repository_team t ON t.team_id = p.ancestor_id WHERE m.account_id = person) h
		JOIN repository r ON r.id = h.id
		WHERE r.owner_id = organization AND r.deleted_at IS NULL GROUP BY h.id) k;
	PERFORM membership_end(organization, person);
	INSERT INTO repository_grant (repository_id, account_id, role)
	SELECT k.id, person, k.role FROM unnest(repositories, roles) AS k(id, role) ORDER BY k.id;
	PERFORM record(who, 'org.member_set', organization, NULL, jsonb_build_object(
		'account', person, 'role', 'none', 'repositories', cardinality(repositories)));
	RETURN 0;
END $$;

-- Removes all of an outside collaborator's roles on the organization's repositories.
-- status: 0 done, 1 there were none, 2 the user is a member, 3 the actor is not an owner
CREATE OR REPLACE FUNCTION outsider_end(who actor, organization bigint, person bigint)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	ended bigint;
BEGIN
	PERFORM 1 FROM account WHERE id = organization AND kind = :ACCOUNT_ORGANIZATION AND deleted_at IS NULL
	FOR NO KEY UPDATE;
	IF NOT is_owner(who, organization) THEN
		RETURN 3;
	ELSIF EXISTS (SELECT FROM membership m WHERE m.organization_id = organization
		AND m.account_id = person) THEN
		RETURN 2;
	END IF;
	PERFORM dormant_grant_take(who, d.id) FROM dormant_grant d WHERE d.organization_id = organization
	AND d.account_id = person AND d.team_id IS NULL AND d.package_id IS NULL;
	DELETE FROM repository_grant g USING repository r
	WHERE g.account_id = person AND r.id = g.repository_id AND r.owner_id = organization;
	GET DIAGNOSTICS ended = ROW_COUNT;
	IF ended = 0 THEN
		RETURN 1;
	END IF;
	PERFORM record(who, 'org.outsider_end', organization, NULL, jsonb_build_object(
		'account', person, 'repositories', ended));
	RETURN 0;
END $$;
