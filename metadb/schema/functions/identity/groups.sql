-- Group mappings: the roles that follow the groups of a user's identities.
--
-- A user's role is the higher of the one that was set directly (by a person or by sync) and the one that the groups of
-- all the user's identities give. membership and team_member store that result, so authorization does not read groups.
-- While a mapping raises a role, unmapped_role holds the direct one, to which the user returns.
--
-- The lock order is issuer, identity, logins_lock(), organizations by ID. logins_lock() serializes changes of groups
-- with changes of mappings. A sign-in that changes nothing does not take it.
--
-- In these functions, team 0 means the organization itself, and organization 0 the site, where role 2 is site admin.
-- Auditors count as the members of the site's only team, AUDITORS_TEAM, so that the two roles are independent.
-- greatest(organization_id, 0) is 0 for the mappings to both roles.

-- The roles that these groups of an issuer give. A role in a team includes membership of its organization.
CREATE OR REPLACE FUNCTION group_roles(p_issuer bigint, p_groups text[])
RETURNS TABLE (organization_id bigint, team_id bigint, role smallint) LANGUAGE sql STABLE AS $$
	SELECT greatest(g.organization_id, 0), r.team_id, max(r.role)
	FROM unnest(p_groups) n (name)
	CROSS JOIN LATERAL (SELECT * FROM group_mapping m
		WHERE m.issuer_id = p_issuer AND m.group_name = n.name COLLATE "C" OFFSET 0) g
	CROSS JOIN LATERAL (SELECT CASE WHEN g.organization_id = :AUDITORS_ORGANIZATION
			THEN :AUDITORS_TEAM ELSE coalesce(g.team_id, 0) END, g.role
		UNION ALL SELECT 0, :MEMBERSHIP_MEMBER::smallint WHERE g.team_id IS NOT NULL) r (team_id, role)
	GROUP BY 1, 2
$$;

-- The resulting role and direct role when the actor sets p_new. A person's change always takes effect, but lowering a
-- mapped role does not make it direct, nor does setting one's own role again. Sync (no actor) sets only the direct
-- role, and leaves what the groups give.
CREATE OR REPLACE FUNCTION direct_role_change(who actor, p_account bigint, p_organization bigint, p_team bigint,
	p_old smallint, p_unmapped smallint, p_new smallint, OUT role smallint, OUT direct smallint)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	role := p_new;
	direct := p_new;
	IF (p_new < p_old AND who.account_id IS NOT NULL) OR (p_new = p_old AND who.account_id = p_account) THEN
		direct := least(p_new, p_unmapped);
	ELSIF p_new < p_old THEN
		SELECT greatest(p_new, max(least(p_old, r.role))) INTO role
		FROM account_identity i, group_roles(i.issuer_id, i.groups) r
		WHERE i.account_id = p_account AND r.organization_id = p_organization AND r.team_id = p_team;
	END IF;
END $$;

-- Sets only the direct role, and leaves what the groups give. Actors cannot make their own mapped role direct.
-- 0 done, 1 not found, 2 the only owner, or a team's new member is not in the organization, 3 denied
CREATE OR REPLACE FUNCTION direct_role_set(who actor, p_site boolean, p_organization bigint, p_team bigint,
	p_account bigint, p_role smallint)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	held record;
	new_role smallint;
	status smallint;
BEGIN
	PERFORM logins_lock() WHERE p_organization = 0;
	PERFORM FROM account WHERE id = p_organization FOR NO KEY UPDATE;
	SELECT * INTO held FROM group_changes(p_account, NULL, NULL) c
	WHERE c.organization_id = p_organization AND c.team_id = p_team;
	SELECT greatest(p_role, max(least(held.old_role, r.role))) INTO new_role
	FROM account_identity i, group_roles(i.issuer_id, i.groups) r
	WHERE i.account_id = p_account AND r.organization_id = p_organization AND r.team_id = p_team
	AND (p_organization <> 0 OR i.ended_at IS NULL);
	IF p_organization = 0 THEN
		status := site_admin_set(who, p_account, new_role > 0 AND p_account <> who.account_id);
		PERFORM site_admin_store(who, p_account, true, true) WHERE status = 0 AND new_role > p_role;
		RETURN CASE status WHEN 2 THEN 3 ELSE status END;
	END IF;
	IF p_account = who.account_id AND p_role <= held.old_role THEN
		p_role := least(p_role, held.direct_role);
	END IF;
	IF p_team = 0 THEN
		status := membership_set(who, p_organization, p_account, new_role);
		UPDATE membership SET unmapped_role = nullif(p_role, role)
		WHERE status = 0 AND organization_id = p_organization AND account_id = p_account;
		RETURN status;
	END IF;
	status := team_member_set(who, p_site, p_team, p_account, new_role);
	IF status <> 0 THEN
		RETURN greatest(1, status - 1);
	END IF;
	UPDATE team_member SET unmapped_role = nullif(p_role, role) WHERE team_id = p_team AND account_id = p_account;
	-- The role would otherwise end with a mapped membership of the organization.
	PERFORM direct_role_set(who, p_site, p_organization, 0, p_account, :MEMBERSHIP_MEMBER::smallint)
	FROM membership m WHERE m.organization_id = p_organization AND m.account_id = p_account AND p_role > 0
	AND m.unmapped_role = :MEMBERSHIP_NONE AND team_power(who, p_site, p_team) = :TEAM_OWNS;
	RETURN 0;
END $$;

-- Whether only a mapping makes the user an owner. Such a user gets no direct role by creating a team or a package,
-- because that role would outlast the group.
CREATE OR REPLACE FUNCTION is_mapped_owner(p_account bigint, p_organization bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM membership m WHERE m.organization_id = p_organization AND m.account_id = p_account
		AND m.role = :MEMBERSHIP_OWNER AND m.unmapped_role IS NOT NULL);
END $$;

-- Every role that a user has or that the user's groups give: the current one, the one that is due, and the direct one.
-- With p_identity, the result is what it would be if that identity had p_groups. An ended sign-in gives no role in
-- the site, because no organization's single sign-on restricts those roles.
CREATE OR REPLACE FUNCTION group_changes(p_account bigint, p_identity bigint, p_groups text[])
RETURNS TABLE (organization_id bigint, team_id bigint, old_role smallint, new_role smallint, direct_role smallint,
	retained boolean)
LANGUAGE sql STABLE AS $$
	SELECT organization_id, team_id, max(held), max(greatest(direct, mapped)), max(direct), bool_or(retained) FROM (
		SELECT r.organization_id, r.team_id, 0::smallint, 0::smallint, r.role, false
		FROM account_identity i,
			group_roles(i.issuer_id, CASE WHEN i.id = p_identity THEN p_groups ELSE i.groups END) r
		WHERE i.account_id = p_account AND (r.organization_id <> 0 OR i.ended_at IS NULL)
		UNION ALL
		SELECT m.organization_id, 0, m.role, coalesce(m.unmapped_role, m.role), NULL, m.retained
		FROM membership m WHERE m.account_id = p_account
		UNION ALL
		SELECT (SELECT t.organization_id FROM team t WHERE t.id = m.team_id), m.team_id, m.role,
			coalesce(m.unmapped_role, m.role), NULL, false
		FROM team_member m WHERE m.account_id = p_account
		UNION ALL
		SELECT 0, 0, 2::smallint, (CASE WHEN d.account_id IS NULL THEN 2 ELSE 0 END)::smallint, NULL,
			d.retained IS TRUE
		FROM account a LEFT JOIN mapped_admin d ON d.account_id = a.id WHERE a.id = p_account AND a.site_admin
		UNION ALL
		SELECT 0, :AUDITORS_TEAM, 1::smallint, (NOT a.auditor_mapped)::integer::smallint, NULL, false
		FROM account a WHERE a.id = p_account AND a.auditor
	) r (organization_id, team_id, held, direct, mapped, retained) GROUP BY 1, 2
$$;

-- Marks a user as retained and returns true if no other active user is an owner of the organization, or a site admin.
CREATE OR REPLACE FUNCTION group_role_retain(who actor, p_account bigint, p_organization bigint)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	IF p_organization = 0 THEN
		IF EXISTS (SELECT FROM account WHERE site_admin AND suspended_at IS NULL AND id <> p_account) THEN
			RETURN false;
		END IF;
		UPDATE mapped_admin SET retained = true WHERE account_id = p_account AND NOT retained;
		PERFORM record(who, 'user.admin_retain', p_account, NULL, '{}') WHERE FOUND;
	ELSIF EXISTS (SELECT FROM membership m WHERE m.organization_id = p_organization AND m.role = :MEMBERSHIP_OWNER
			AND m.account_id <> p_account AND (account_state(m.account_id)).state = 'active') THEN
		RETURN false;
	-- An UPDATE of membership invalidates the authorization caches even if it matches no row.
	ELSIF EXISTS (SELECT FROM membership WHERE organization_id = p_organization AND account_id = p_account
			AND NOT retained) THEN
		UPDATE membership SET retained = true WHERE organization_id = p_organization AND account_id = p_account;
		PERFORM record(who, 'org.owner_retain', p_organization, NULL, jsonb_build_object('account', p_account));
	END IF;
	RETURN true;
END $$;

-- Gives these users the roles that are due in these organizations, which the caller has locked. Without p_raise, roles
-- are only lowered, so that members who were removed by hand do not return.
CREATE OR REPLACE FUNCTION groups_apply(who actor, p_accounts bigint[], p_organizations bigint[], p_raise boolean)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	c record;
	cause jsonb := '{"by": "group_mapping"}';
BEGIN
	-- The actor comes last, and is thus the one who is retained. Teams precede their organization, because a
	-- membership that ends or begins also moves the direct roles in teams.
	FOR c IN SELECT a.id, g.* FROM (SELECT DISTINCT unnest(p_accounts)) a (id), group_changes(a.id, NULL, NULL) g
		WHERE g.organization_id = ANY (p_organizations)
		AND (g.new_role < g.old_role OR (p_raise AND g.new_role > g.old_role) OR g.retained)
		ORDER BY g.new_role < g.old_role, a.id = who.account_id, a.id, g.organization_id, g.team_id DESC
	LOOP
		IF c.team_id = :AUDITORS_TEAM THEN
			PERFORM auditor_store(who, c.id, c.new_role > 0, true);
		ELSIF c.team_id <> 0 THEN
			PERFORM team_member_store(who, c.team_id, c.id, c.old_role, c.new_role, c.direct_role, cause);
		ELSIF c.old_role = :MEMBERSHIP_OWNER AND c.new_role < c.old_role
			AND group_role_retain(who, c.id, c.organization_id) THEN
			CONTINUE;
		ELSIF c.organization_id <> 0 THEN
			PERFORM dormant_grants_save(c.organization_id, c.id) WHERE c.new_role = :MEMBERSHIP_NONE;
			PERFORM membership_store(who, c.organization_id, c.id, c.old_role, c.new_role, c.direct_role,
				cause);
		ELSE
			PERFORM site_admin_store(who, c.id, c.new_role > 0, true);
		END IF;
	END LOOP;
END $$;

-- Brings all of a user's roles in line with the user's groups.
CREATE OR REPLACE FUNCTION groups_reconcile(who actor, p_account bigint, p_raise boolean)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM logins_lock();
	PERFORM groups_apply(who, ARRAY[p_account], 0::bigint || ARRAY(SELECT o.id FROM account o
		WHERE o.id = ANY (ARRAY(SELECT g.organization_id FROM group_changes(p_account, NULL, NULL) g
			WHERE greatest(g.old_role, g.new_role) > g.direct_role))
		ORDER BY o.id FOR NO KEY UPDATE), p_raise);
END $$;

-- Whether users can no longer sign in through an issuer, so that nothing updates the groups that it reported.
CREATE OR REPLACE FUNCTION issuer_retired(p_issuer bigint) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT NOT EXISTS (SELECT FROM issuer x WHERE x.id = p_issuer AND x.enabled AND x.id = sign_in_issuer(x.url))
$$;

-- Stores the groups that an issuer has reported for an identity, and applies them. NULL means that the issuer did not
-- reveal them: the stored groups and the roles stay, and problems_of_groups() reports it. In the transaction of an
-- interactive sign-in, the user also loses the groups of retired issuers and of sign-ins that have ended.
CREATE OR REPLACE FUNCTION identity_groups_set(p_identity bigint, p_groups text[]) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	nobody actor;
	retired boolean;
	i account_identity;
	names text[] := ARRAY(SELECT DISTINCT n COLLATE "C" FROM unnest(p_groups) n
		WHERE octet_length(n) BETWEEN 1 AND 1024 ORDER BY 1);
BEGIN
	SELECT * INTO i FROM account_identity WHERE id = p_identity FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN;
	END IF;
	UPDATE account_identity o SET groups = '{}'
	WHERE i.last_used_at = now() AND o.account_id = i.account_id AND o.groups <> '{}' AND o.id <> i.id
	AND (o.ended_at IS NOT NULL OR issuer_retired(o.issuer_id));
	retired := FOUND;
	IF p_groups IS NULL THEN
		PERFORM groups_reconcile(nobody, i.account_id, false) WHERE retired;
		IF i.groups_unknown_since IS NULL THEN
			UPDATE account_identity SET groups_unknown_since = now() WHERE id = i.id;
			PERFORM record(nobody, 'user.groups_unknown', i.account_id, NULL,
				jsonb_build_object('identity', i.id, 'issuer', i.issuer_id));
		END IF;
		RETURN;
	ELSIF i.groups IS DISTINCT FROM names OR i.groups_unknown_since IS NOT NULL THEN
		UPDATE account_identity SET groups = names, groups_unknown_since = NULL WHERE id = i.id;
	ELSIF NOT EXISTS (SELECT FROM group_changes(i.account_id, NULL, NULL) g WHERE g.new_role <> g.old_role) THEN
		RETURN;
	END IF;
	PERFORM groups_reconcile(nobody, i.account_id, true);
END $$;

-- The users who have an identity in this group.
CREATE OR REPLACE FUNCTION group_accounts(p_issuer bigint, p_group text) RETURNS SETOF bigint LANGUAGE sql STABLE AS $$
	SELECT DISTINCT i.account_id FROM account_identity i
	WHERE i.issuer_id = p_issuer AND i.groups @> ARRAY[p_group COLLATE "C"]
$$;

-- Queues the users whom a mapping concerns. The caller holds logins_lock().
CREATE OR REPLACE FUNCTION group_backlog_add(g group_mapping, p_raise boolean) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO group_backlog AS b
	SELECT greatest(g.organization_id, 0), a.id, p_raise FROM group_accounts(g.issuer_id, g.group_name) a (id)
	ON CONFLICT (organization_id, account_id) DO UPDATE SET raises = true WHERE p_raise AND NOT b.raises;
END $$;

-- Updates one batch of the queued users of an organization, or (NULL) of any, and returns their number. A change of a
-- mapping calls it once, and the keeper does the rest, so that no transaction grows with the size of a group.
CREATE OR REPLACE FUNCTION group_backlog_apply(who actor, p_organization bigint) RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	batch record;
	applied integer := 0;
BEGIN
	PERFORM logins_lock();
	FOR batch IN WITH taken AS (DELETE FROM group_backlog WHERE ctid = ANY (ARRAY(SELECT b.ctid FROM group_backlog b
			WHERE b.organization_id BETWEEN coalesce(p_organization, 0)
				AND coalesce(p_organization, 9223372036854775807)
			ORDER BY b.organization_id LIMIT 200)) RETURNING *)
		SELECT organization_id, raises, array_agg(account_id) AS accounts FROM taken
		GROUP BY organization_id, raises ORDER BY organization_id, raises DESC
	LOOP
		PERFORM FROM account WHERE id = batch.organization_id FOR NO KEY UPDATE;
		PERFORM groups_apply(who, batch.accounts, ARRAY[batch.organization_id], batch.raises);
		applied := applied + cardinality(batch.accounts);
	END LOOP;
	RETURN applied;
END $$;

-- Audits a change of a mapping and applies it.
CREATE OR REPLACE FUNCTION group_mapping_changed(who actor, g group_mapping, p_exists boolean)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM record(who, CASE WHEN p_exists THEN 'group_mapping.set' ELSE 'group_mapping.delete' END,
		nullif(g.organization_id, :AUDITORS_ORGANIZATION), NULL,
		jsonb_build_object('mapping', g.id, 'issuer', g.issuer_id,
			'group', g.group_name, 'role', group_mapping_role(g),
			'team', g.team_id, 'slug', (SELECT t.slug FROM team t WHERE t.id = g.team_id)));
	PERFORM group_backlog_add(g, p_exists);
	PERFORM group_backlog_apply(who, greatest(g.organization_id, 0));
END $$;

-- The name of a mapping's role in the REST API.
CREATE OR REPLACE FUNCTION group_mapping_role(g group_mapping) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE WHEN g.organization_id IS NULL THEN 'site_admin'
		WHEN g.organization_id = :AUDITORS_ORGANIZATION THEN 'auditor'
		WHEN g.role = :MEMBERSHIP_MEMBER THEN 'member' WHEN g.team_id IS NULL THEN 'admin' ELSE 'maintainer' END
$$;

-- Locks the mappings of an organization or (0) of the site, and returns whether the actor may change them.
CREATE OR REPLACE FUNCTION group_mappings_lock(who actor, p_organization bigint) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM logins_lock();
	PERFORM FROM account WHERE id = p_organization AND deleted_at IS NULL FOR NO KEY UPDATE;
	RETURN (FOUND OR p_organization = 0) AND is_owner(who, p_organization);
END $$;

-- Creates a mapping, or changes the role of the one with this group and team. status: an enum group_mapping_status.
CREATE OR REPLACE FUNCTION group_mapping_set(who actor, p_organization bigint, p_issuer text, p_group text,
	p_team text, p_role smallint, p_limit integer, OUT status smallint, OUT id bigint)
LANGUAGE plpgsql AS $$
DECLARE
	g group_mapping;
	place bigint := CASE WHEN p_organization <> 0 THEN p_organization
		WHEN p_role = :MEMBERSHIP_MEMBER THEN :AUDITORS_ORGANIZATION END;
BEGIN
	SELECT i.id INTO g.issuer_id FROM issuer i WHERE i.id = sign_in_issuer(p_issuer) FOR SHARE;
	IF NOT group_mappings_lock(who, p_organization) THEN
		status := :MAPPING_DENIED;
		RETURN;
	END IF;
	SELECT t.id INTO g.team_id FROM team t WHERE t.organization_id = p_organization AND t.slug = p_team;
	SELECT m.id, m.role INTO id, g.role FROM group_mapping m
	WHERE m.issuer_id = g.issuer_id AND m.group_name = p_group
	AND greatest(m.organization_id, 0) = p_organization AND coalesce(m.team_id, 0) = coalesce(g.team_id, 0);
	status := CASE WHEN g.issuer_id IS NULL THEN :MAPPING_NO_ISSUER
		WHEN g.team_id IS NULL AND p_team IS NOT NULL THEN :MAPPING_NO_TEAM
		WHEN id IS NOT NULL THEN :MAPPING_EXISTED
		WHEN (SELECT count(*) FROM group_mapping m WHERE coalesce(m.organization_id, 0) = coalesce(place, 0))
			>= p_limit THEN :MAPPING_TOO_MANY
		ELSE :MAPPING_CREATED END;
	IF status = :MAPPING_CREATED THEN
		INSERT INTO group_mapping (issuer_id, group_name, organization_id, team_id, role, creator_id)
		VALUES (g.issuer_id, p_group, place, g.team_id, p_role, who.account_id)
		RETURNING * INTO g;
		id := g.id;
	ELSIF status = :MAPPING_EXISTED AND g.role <> p_role THEN
		UPDATE group_mapping m SET role = p_role, organization_id = place, creator_id = who.account_id
		WHERE m.id = group_mapping_set.id RETURNING * INTO g;
	ELSE
		RETURN;
	END IF;
	PERFORM group_mapping_changed(who, g, true);
END $$;

-- Deletes a mapping for an actor who is already authorized.
CREATE OR REPLACE FUNCTION group_mapping_drop(who actor, p_id bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	g group_mapping;
BEGIN
	PERFORM logins_lock();
	DELETE FROM group_mapping WHERE id = p_id RETURNING * INTO g;
	PERFORM group_mapping_changed(who, g, false) WHERE FOUND;
END $$;

-- 0 done, 1 no such mapping, 2 denied
CREATE OR REPLACE FUNCTION group_mapping_delete(who actor, p_organization bigint, p_id bigint)
RETURNS smallint LANGUAGE plpgsql AS $$
BEGIN
	IF NOT group_mappings_lock(who, p_organization) THEN
		RETURN 2;
	ELSIF NOT EXISTS (SELECT FROM group_mapping WHERE id = p_id
			AND greatest(organization_id, 0) = p_organization) THEN
		RETURN 1;
	END IF;
	PERFORM group_mapping_drop(who, p_id);
	RETURN 0;
END $$;
