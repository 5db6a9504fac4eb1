-- The members of the organizations that a GitHub App syncs: their roles at a sign-in, and their offboarding.
--
-- p_members is {user ID: github_member.repositories}, and p_read_at is when the sync began. A sign-in checks the
-- memberships itself, so a later one takes precedence over what the sync has read.

-- The identities that are in none of the App's organizations, given the members of this one. An identity that an
-- administrator has linked counts only if it was a member. `member`: sync has given it a membership in the registry.
CREATE OR REPLACE FUNCTION github_leavers(p_organization bigint, p_members jsonb, p_read_at timestamptz)
RETURNS TABLE (identity bigint, login text, member boolean) LANGUAGE sql STABLE AS $$
	SELECT i.id, a.login, EXISTS (SELECT FROM membership m
		WHERE m.organization_id = p_organization AND m.account_id = a.id AND m.followed)
	FROM github_organization g JOIN account_identity i ON i.issuer_id = g.issuer_id
	JOIN account a ON a.id = i.account_id AND a.deleted_at IS NULL
	WHERE g.organization_id = p_organization AND i.ended_at IS NULL AND NOT p_members ? i.subject
	AND (i.last_used_at < p_read_at OR i.last_used_at IS NULL AND EXISTS (SELECT FROM github_member m
		WHERE m.organization_id = p_organization AND m.subject = i.subject))
	AND NOT EXISTS (SELECT FROM github_organization o
		JOIN account x ON x.id = o.organization_id AND x.deleted_at IS NULL
		JOIN github_member m ON m.organization_id = o.organization_id AND m.subject = i.subject
		WHERE o.issuer_id = g.issuer_id AND o.organization_id <> p_organization)
	ORDER BY a.login
$$;

CREATE OR REPLACE FUNCTION github_sign_in_end(p_identity bigint, p_read_at timestamptz)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM FROM account_identity WHERE id = p_identity AND (last_used_at >= p_read_at) IS NOT TRUE
	FOR NO KEY UPDATE;
	IF FOUND THEN
		PERFORM identity_sign_in_end(p_identity, 'left_organization');
	END IF;
END $$;

-- Records who is suspended on GitHub, ends their sign-ins, and returns the accounts that this blocks. p_users is
-- described at await_forge_read(). Unless it is complete, the users whom it omits keep their state.
CREATE OR REPLACE FUNCTION github_suspensions_store(p_organization bigint, p_users jsonb, p_complete boolean,
	p_dry_run boolean)
RETURNS TABLE (login text, hashed boolean) LANGUAGE plpgsql AS $$
DECLARE
	subjects text[] := '{}';
	one record;
BEGIN
	PERFORM FROM github_organization WHERE organization_id = p_organization AND NOT p_dry_run FOR NO KEY UPDATE;
	FOR one IN SELECT i.id, i.subject, a.login, u.value <> 'true' AS hashed,
			i.ends_delegations AND EXISTS (SELECT FROM account_block b WHERE b.account_id = a.id) AS blocked
		FROM github_organization g, jsonb_each_text(p_users) u
		JOIN account_identity i ON i.subject = u.key JOIN account a ON a.id = i.account_id
		WHERE g.organization_id = p_organization AND i.issuer_id = g.issuer_id AND a.deleted_at IS NULL
		AND (u.value = 'true' OR u.value <> 'false' AND NOT starts_with(a.login, u.value)) ORDER BY i.id
	LOOP
		subjects := subjects || one.subject;
		CONTINUE WHEN one.blocked;
		RETURN QUERY SELECT one.login::text COLLATE "default", one.hashed;
		CONTINUE WHEN p_dry_run;
		-- A sign-in that has already ended may have left the account or its delegations active.
		UPDATE account_identity SET ended_at = NULL WHERE id = one.id AND ended_at IS NOT NULL;
		PERFORM identity_sign_in_end(one.id, 'github_suspended');
	END LOOP;
	UPDATE github_organization g
	SET suspended = subjects || ARRAY(SELECT s FROM unnest(g.suspended) s WHERE NOT p_complete AND NOT p_users ? s)
	WHERE g.organization_id = p_organization AND NOT p_dry_run AND g.suspended || subjects <> '{}';
END $$;

-- p_keep: the sync's removals await confirmation.
CREATE OR REPLACE FUNCTION github_members_store(p_organization bigint, p_members jsonb, p_read_at timestamptz,
	p_keep boolean)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	g github_organization;
BEGIN
	SELECT * INTO g FROM github_organization WHERE organization_id = p_organization FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN;
	END IF;
	INSERT INTO github_member (organization_id, subject, repositories)
	SELECT p_organization, n.key, n.value FROM jsonb_each(p_members) n
	WHERE NOT EXISTS (SELECT FROM github_member m
		WHERE m.organization_id = p_organization AND m.subject = n.key AND m.repositories = n.value)
	ON CONFLICT (organization_id, subject) DO UPDATE SET repositories = excluded.repositories;
	DELETE FROM github_member m WHERE m.organization_id = p_organization AND NOT p_keep
	AND NOT p_members ? m.subject
	AND NOT EXISTS (SELECT FROM account_identity i
		WHERE i.issuer_id = g.issuer_id AND i.subject = m.subject AND i.last_used_at >= p_read_at);
END $$;

-- Adds the teams and the collaborator roles of a member. A team's ancestors are left out, as in a sync.
CREATE OR REPLACE FUNCTION github_access_grant(who actor, p_organization bigint, p_account account, p_teams bigint[],
	p_repositories jsonb)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	one record;
BEGIN
	FOR one IN SELECT t.id FROM team t WHERE t.organization_id = p_organization AND t.forge_id = ANY (p_teams)
		AND NOT EXISTS (SELECT FROM team c WHERE c.parent_id = t.id AND c.forge_id = ANY (p_teams))
		AND NOT EXISTS (SELECT FROM team_member m WHERE m.team_id = t.id AND m.account_id = p_account.id)
		ORDER BY t.id LOOP
		PERFORM team_member_set(who, false, one.id, p_account.id, :TEAM_MEMBER::smallint);
		UPDATE team_member SET followed = true WHERE team_id = one.id AND account_id = p_account.id;
	END LOOP;
	FOR one IN SELECT r.id, n.value::smallint AS role FROM jsonb_each(p_repositories) n
		JOIN repository r ON r.owner_id = p_organization AND r.forge_id = n.key::bigint AND r.deleted_at IS NULL
		WHERE n.value::smallint > coalesce((SELECT g.role FROM repository_grant g
			WHERE g.repository_id = r.id AND g.account_id = p_account.id), :REPOSITORY_NONE)
		ORDER BY r.id LOOP
		PERFORM repository_grant_set(who, one.id, p_account.login, one.role);
		UPDATE repository_grant SET followed = true WHERE repository_id = one.id AND account_id = p_account.id;
	END LOOP;
END $$;

-- See await_github_roles_grant(). It lowers no role; that is left to the sync.
CREATE OR REPLACE FUNCTION github_roles_grant(p_issuer bigint, p_subject text, p_organizations jsonb, p_teams jsonb)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	person account;
	o record;
	who actor;
BEGIN
	SELECT a.* INTO person FROM account_identity i JOIN account a ON a.id = i.account_id
	WHERE i.issuer_id = p_issuer AND i.subject = p_subject;
	FOR o IN SELECT g.organization_id AS id, substring(x.api_url FROM '://([^:/]*)') || '/' || g.name AS place,
			CASE p_organizations ->> g.github_id::text WHEN 'admin' THEN :MEMBERSHIP_OWNER
				ELSE :MEMBERSHIP_MEMBER END::smallint AS role,
			-- Otherwise the IDs of its teams and repositories are still those of another forge.
			github_synced_api(g.organization_id) IS NOT NULL AS synced
		FROM github_organization g JOIN github_app x USING (issuer_id)
		WHERE g.issuer_id = p_issuer AND p_organizations ? g.github_id::text AND person.id IS NOT NULL
		ORDER BY g.organization_id FOR KEY SHARE OF g LOOP
		who.remote := o.place;
		INSERT INTO github_member (organization_id, subject) VALUES (o.id, p_subject) ON CONFLICT DO NOTHING;
		IF FOUND THEN	-- only a sync finds a new member's roles as a collaborator
			UPDATE organization_forge SET due_at = now() WHERE organization_id = o.id;
		END IF;
		IF NOT EXISTS (SELECT FROM membership m
				WHERE m.organization_id = o.id AND m.account_id = person.id AND m.role >= o.role) THEN
			PERFORM membership_set(who, o.id, person.id, o.role);
			UPDATE membership SET followed = true WHERE organization_id = o.id AND account_id = person.id;
		END IF;
		PERFORM github_access_grant(who, o.id, person,
			ARRAY(SELECT jsonb_array_elements_text(p_teams)::bigint), m.repositories)
		FROM github_member m WHERE m.organization_id = o.id AND m.subject = p_subject AND o.synced;
	END LOOP;
END $$;
