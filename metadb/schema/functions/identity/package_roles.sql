-- Changes to the roles on all packages of an organization that match a pattern, made by its owners. assigned_role()
-- applies them. The results are those of enum package_role_result (metadb/packages/package_roles.h).

CREATE OR REPLACE FUNCTION package_role_record(p_who actor, r package_role) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM record(p_who, 'org.package_role_set', r.organization_id, NULL, jsonb_strip_nulls(jsonb_build_object(
		'team', r.team_id, 'slug', (SELECT t.slug FROM team t WHERE t.id = r.team_id),
		'account', r.robot_id, 'login', (SELECT a.login FROM account a WHERE a.id = r.robot_id),
		'pattern', r.pattern, 'role', role_word(r.role))));
END $$;

-- Sets the role of a team or a robot (the other is NULL) on a pattern. The organization's lock serializes this with
-- the deletion of the team, and the robot's lock with its own.
CREATE OR REPLACE FUNCTION package_role_set(p_who actor, p_organization bigint, p_team text, p_robot text,
	p_pattern text, p_role smallint, p_max integer, OUT status smallint, OUT id bigint)
LANGUAGE plpgsql AS $$
DECLARE
	wanted package_role;
	old package_role;
BEGIN
	IF organization_power(p_who, true, p_organization) <> :MEMBERSHIP_OWNER THEN
		status := :PACKAGE_ROLE_DENIED;
		RETURN;
	END IF;
	SELECT t.id INTO wanted.team_id FROM team t WHERE t.organization_id = p_organization AND t.slug = p_team;
	SELECT a.id INTO wanted.robot_id FROM account a
	WHERE a.login = p_robot AND a.kind = :ACCOUNT_ROBOT AND a.deleted_at IS NULL FOR SHARE;
	SELECT * INTO old FROM package_role r WHERE r.organization_id = p_organization AND r.pattern = p_pattern
	AND (r.team_id = wanted.team_id OR r.robot_id = wanted.robot_id);
	status := CASE WHEN FOUND THEN :PACKAGE_ROLE_REPLACED
		WHEN wanted.team_id IS NULL AND wanted.robot_id IS NULL THEN :PACKAGE_ROLE_NO_GRANTEE
		WHEN (SELECT count(*) FROM package_role r WHERE r.organization_id = p_organization) >= p_max
		THEN :PACKAGE_ROLE_TOO_MANY ELSE :PACKAGE_ROLE_CREATED END;
	id := old.id;
	IF status = :PACKAGE_ROLE_CREATED THEN
		INSERT INTO package_role (organization_id, team_id, robot_id, role, pattern)
		VALUES (p_organization, wanted.team_id, wanted.robot_id, p_role, p_pattern) RETURNING * INTO wanted;
	ELSIF old.role <> p_role THEN
		UPDATE package_role r SET role = p_role WHERE r.id = old.id RETURNING * INTO wanted;
	ELSE
		RETURN;
	END IF;
	id := wanted.id;
	PERFORM package_role_record(p_who, wanted);
END $$;

-- Returns false if the organization has no such role, or if the actor is no longer an owner.
CREATE OR REPLACE FUNCTION package_role_delete(p_who actor, p_organization bigint, p_id bigint)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	old package_role;
BEGIN
	IF organization_power(p_who, true, p_organization) <> :MEMBERSHIP_OWNER THEN
		RETURN false;
	END IF;
	DELETE FROM package_role r WHERE r.id = p_id AND r.organization_id = p_organization RETURNING * INTO old;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	old.role := :ROLE_NONE;
	PERFORM package_role_record(p_who, old);
	RETURN true;
END $$;
