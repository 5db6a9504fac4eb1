-- Changes to teams. Each one first locks the organization's row, which serializes changes to the team tree, its members
-- and their permissions, and then authorizes the actor.
--
-- Owners may make any change. A team's maintainers may change the team and its members, and any member may create a
-- team. Child teams inherit their parent's grants, so nesting one team under another requires maintaining both.

-- The actor's permission on a team: 3 all, 2 maintainer, 1 can see it, 0 cannot see it. `site`: the request is made as
-- a site admin.
CREATE OR REPLACE FUNCTION team_power(who actor, site boolean, which bigint)
RETURNS smallint LANGUAGE plpgsql STABLE AS $$
DECLARE
	t team;
	member smallint;
	mine smallint;
BEGIN
	SELECT * INTO t FROM team WHERE id = which;
	IF NOT FOUND THEN
		RETURN :TEAM_UNSEEN;
	ELSIF who.account_id IS NULL OR (site AND is_site_admin(who)) THEN
		RETURN :TEAM_OWNS;
	END IF;
	SELECT m.role INTO member FROM membership m
	WHERE m.organization_id = t.organization_id AND m.account_id = who.account_id;
	SELECT m.role INTO mine FROM team_member m
	WHERE m.team_id = which AND m.account_id = who.account_id;
	RETURN CASE WHEN member = :MEMBERSHIP_OWNER THEN :TEAM_OWNS
		WHEN member IS NOT NULL AND mine = :TEAM_MAINTAINER THEN :TEAM_MAINTAINS
		WHEN site AND (SELECT a.auditor FROM account a WHERE a.id = who.account_id) THEN :TEAM_SEES
		WHEN member IS NULL THEN :TEAM_UNSEEN
		WHEN mine = :TEAM_MEMBER OR t.privacy = :PRIVACY_CLOSED THEN :TEAM_SEES ELSE :TEAM_UNSEEN END;
END $$;

-- "My TEam Näme" → "my-team-name". Returns '' if no character is left.
CREATE OR REPLACE FUNCTION team_slug(name text) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT trim(both '-.' FROM left(trim(both '-.' FROM regexp_replace(lower(regexp_replace(
		normalize(name, NFKD), '[\u0300-\u036f]', '', 'g') COLLATE "C"), '[^a-z0-9._]+', '-', 'g')),
		100))
$$;

-- team_slug() drops all scripts but Latin. This adds a hash for a name in another script: "运维A组" → "team-a-" and
-- eight hex digits. Returns '' for a name of only ASCII punctuation.
CREATE OR REPLACE FUNCTION team_hashed_slug(p_name text) RETURNS text LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN n.plain ~ '[\u0370-\u1fff\u2c00-\ud7ff\U00020000-\U0003ffff]'
			OR (n.latin = '' AND n.plain ~ '[^\u0001-\u007f]')
		THEN team_slug(concat_ws('-', 'team', left(n.latin, 80),
			left(encode(sha256(convert_to(n.plain, 'UTF8')), 'hex'), 8)))
		ELSE n.latin END
	FROM (SELECT lower(normalize(p_name, NFKD) COLLATE "C"), team_slug(p_name)) AS n(plain, latin)
$$;

-- The slug of a team for which none was chosen. Scripts rely on team_slug(), so it applies unless it is empty or taken.
CREATE OR REPLACE FUNCTION team_generated_slug(p_organization bigint, p_team team, p_suggested text)
RETURNS text LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN latin = team_hashed_slug(p_team.name) OR latin <> '' AND NOT EXISTS (SELECT FROM team o
			WHERE o.organization_id = p_organization AND o.slug = latin AND o.id IS DISTINCT FROM p_team.id)
		THEN latin ELSE team_hashed_slug(coalesce(p_suggested, p_team.name)) END
	FROM team_slug(p_team.name) latin
$$;

-- Checks the name and slug of a new or changed team. p_chosen: the slug was not generated. The caller has locked the
-- organization.
CREATE OR REPLACE FUNCTION team_name_check(p_organization bigint, p_team team, p_chosen boolean)
RETURNS integer LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN p_team.slug = '' THEN :TEAM_NAME_EMPTY
		WHEN p_chosen AND p_team.slug <> team_slug(p_team.slug) THEN :TEAM_SLUG_INVALID
		WHEN bool_or(lower(o.name COLLATE "C") = lower(p_team.name COLLATE "C")) THEN :TEAM_NAME_TAKEN
		WHEN bool_or(o.slug = p_team.slug) IS NOT TRUE THEN :TEAM_DONE
		WHEN p_chosen THEN :TEAM_SLUG_TAKEN ELSE :TEAM_NAME_TAKEN END
	FROM team o WHERE o.organization_id = p_organization AND o.id IS DISTINCT FROM p_team.id
$$;

-- Checks a team's new parent: 0 allowed, 3 the actor cannot see the parent, 4 the actor does not maintain it, 5 it is
-- secret, 6 it is a descendant of the team, 7 the tree would be too deep.
CREATE OR REPLACE FUNCTION team_parent_check(who actor, site boolean, organization bigint, which bigint,
	parent bigint)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	above team;
	power smallint := team_power(who, site, parent);
BEGIN
	SELECT * INTO above FROM team WHERE id = parent AND organization_id = organization;
	IF NOT FOUND OR power = :TEAM_UNSEEN THEN
		RETURN :TEAM_PARENT_ABSENT;
	ELSIF power < :TEAM_MAINTAINS THEN
		RETURN :TEAM_PARENT_FOREIGN;
	ELSIF above.privacy = :PRIVACY_SECRET THEN
		RETURN :TEAM_PARENT_SECRET;
	ELSIF EXISTS (SELECT FROM team_path p WHERE p.team_id = parent AND p.ancestor_id = which) THEN
		RETURN :TEAM_PARENT_BELOW;
	ELSIF (SELECT max(depth) FROM team_path WHERE team_id = parent)
		+ coalesce((SELECT max(depth) FROM team_path WHERE ancestor_id = which), 0) + 1 >= 32 THEN
		RETURN :TEAM_TOO_DEEP;
	END IF;
	RETURN :TEAM_DONE;
END $$;

-- Stores the fields that need no checks, for a new team or a change.
CREATE OR REPLACE FUNCTION team_store(which bigint, changes jsonb) RETURNS void LANGUAGE sql AS $$
	UPDATE team SET description = coalesce(changes ->> 'description', description),
		kept = kept_merged(kept, changes), updated_at = now()
	WHERE id = which
$$;

-- Creates a team. An actor who is a member becomes a maintainer. `fields` has the values by column name, and may have
-- `maintainers` (logins) and `repositories` (IDs), on which the team gets `role`. The caller has checked that the actor
-- may grant it. Without a `slug`, the team gets a generated one, or `suggested_slug` instead of one with a hash.
-- status: 0 done, 1 the actor is not in the organization, 2 the name is taken, 3 to 7 as in team_parent_check(), 8 a
-- secret team cannot have a parent or children, 9 one of the maintainers is not a member, 10 too many teams, 11 the
-- name gives an empty slug, 14 the slug is invalid, 15 it is taken.
CREATE OR REPLACE FUNCTION team_add(who actor, site boolean, organization bigint, fields jsonb, most integer,
	OUT status smallint, OUT id bigint)
LANGUAGE plpgsql AS $$
DECLARE
	n team := jsonb_populate_record(NULL::team, fields);
	maintainers text[] := ARRAY(SELECT DISTINCT jsonb_array_elements_text(fields -> 'maintainers'));
	people bigint[];
	one bigint;
BEGIN
	IF organization_power(who, site, organization) = 0 THEN
		status := :TEAM_ABSENT;
		RETURN;
	END IF;
	people := ARRAY(SELECT a.id FROM account a JOIN membership m
		ON m.account_id = a.id AND m.organization_id = organization
		WHERE a.login = ANY (maintainers) AND a.deleted_at IS NULL ORDER BY a.id);
	n.slug := coalesce(nullif(n.slug, ''), team_generated_slug(organization, n, fields ->> 'suggested_slug'));
	status := CASE
		WHEN cardinality(people) <> cardinality(maintainers) THEN :TEAM_NO_MEMBER
		WHEN n.parent_id IS NOT NULL AND n.privacy = :PRIVACY_SECRET THEN :TEAM_SECRET_NESTED
		WHEN n.parent_id IS NOT NULL THEN team_parent_check(who, site, organization, 0, n.parent_id)
		WHEN (SELECT count(*) FROM team t WHERE t.organization_id = organization) >= most THEN :TEAM_TOO_MANY
		ELSE :TEAM_DONE END;
	status := coalesce(nullif(status, :TEAM_DONE), team_name_check(organization, n, fields ->> 'slug' <> ''));
	IF status <> :TEAM_DONE THEN
		RETURN;
	END IF;
	INSERT INTO team (organization_id, slug, name, privacy, parent_id)
	VALUES (organization, n.slug, n.name, coalesce(n.privacy, :PRIVACY_CLOSED), n.parent_id)
	ON CONFLICT (organization_id, slug) DO NOTHING RETURNING team.id INTO id;
	IF NOT FOUND THEN
		status := :TEAM_NAME_TAKEN;
		RETURN;
	END IF;
	PERFORM team_store(id, fields);
	INSERT INTO team_path (team_id, ancestor_id, depth) VALUES (id, id, 0);
	INSERT INTO team_path (team_id, ancestor_id, depth)
	SELECT id, p.ancestor_id, p.depth + 1 FROM team_path p WHERE p.team_id = n.parent_id;
	INSERT INTO team_member (team_id, account_id, role)
	SELECT id, m.account_id, :TEAM_MAINTAINER FROM membership m WHERE m.organization_id = organization
	AND (m.account_id = ANY (people)
		OR (m.account_id = who.account_id AND NOT is_mapped_owner(who.account_id, organization)));
	PERFORM record(who, 'team.create', organization, NULL, jsonb_build_object('team', id,
		'slug', n.slug, 'parent', n.parent_id, 'maintainers', people));
	FOR one IN SELECT jsonb_array_elements_text(fields -> 'repositories') LOOP
		IF repository_team_set(who, one, id, (fields ->> 'role')::smallint) <> 0 THEN
			RAISE EXCEPTION 'repository % was transferred to another owner', one USING ERRCODE = 'PH404';
		END IF;
	END LOOP;
END $$;

-- Updates a team. `changes` has the new values by column name; a parent_id of null moves it to the top level.
-- A generated slug follows the name, and a chosen one stays; a slug of '' generates one.
-- 0 done, 1 the actor cannot see the team, 12 the actor does not maintain it; the others are those of team_add().
CREATE OR REPLACE FUNCTION team_edit(who actor, site boolean, which bigint, changes jsonb)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	t team;
	n team;
	power smallint;
	refused smallint := :TEAM_DONE;
BEGIN
	PERFORM organization_power(who, site, (SELECT organization_id FROM team WHERE id = which));
	SELECT * INTO t FROM team WHERE id = which;
	power := team_power(who, site, which);
	n := jsonb_populate_record(t, changes);
	IF n.slug = '' OR (NOT changes ? 'slug' AND n.name <> t.name
		AND t.slug IN (team_slug(t.name), team_hashed_slug(t.name))) THEN
		n.slug := team_generated_slug(t.organization_id, n, NULL);
	END IF;
	IF n.parent_id IS DISTINCT FROM t.parent_id AND n.parent_id IS NOT NULL THEN
		refused := team_parent_check(who, site, t.organization_id, which, n.parent_id);
	END IF;
	refused := CASE WHEN power = :TEAM_UNSEEN THEN :TEAM_ABSENT
		WHEN power < :TEAM_MAINTAINS THEN :TEAM_FOREIGN WHEN refused <> :TEAM_DONE THEN refused
		WHEN n.privacy = :PRIVACY_SECRET AND (n.parent_id IS NOT NULL
			OR EXISTS (SELECT FROM team c WHERE c.parent_id = which)) THEN :TEAM_SECRET_NESTED
		ELSE team_name_check(t.organization_id, n, changes ->> 'slug' <> '') END;
	IF refused <> :TEAM_DONE THEN
		RETURN refused;
	END IF;
	UPDATE team SET name = n.name, slug = n.slug, privacy = n.privacy, parent_id = n.parent_id WHERE id = which;
	PERFORM team_store(which, changes);
	IF n.parent_id IS DISTINCT FROM t.parent_id THEN
		PERFORM team_move(which, n.parent_id);
	END IF;
	PERFORM record(who, 'team.update', t.organization_id, NULL, jsonb_build_object('team', which,
		'slug', n.slug, 'parent', n.parent_id));
	RETURN 0;
END $$;

-- Replaces the ancestors above a subtree with the new parent and its ancestors, for every team in the subtree.
CREATE OR REPLACE FUNCTION team_move(which bigint, parent bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	subtree bigint[] := ARRAY(SELECT team_id FROM team_path WHERE ancestor_id = which);
BEGIN
	DELETE FROM team_path WHERE team_id = ANY (subtree) AND ancestor_id <> ALL (subtree);
	INSERT INTO team_path (team_id, ancestor_id, depth)
	SELECT b.team_id, a.ancestor_id, b.depth + a.depth + 1
	FROM team_path b CROSS JOIN team_path a WHERE b.ancestor_id = which AND a.team_id = parent;
END $$;

-- Deletes a team. Only an owner may delete one with children, which are deleted too.
-- 0 done, 1 the actor cannot see the team, 12 the actor does not maintain it, 13 it has children
CREATE OR REPLACE FUNCTION team_delete(who actor, site boolean, which bigint) RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	t team;
	power smallint;
	subtree bigint[];
BEGIN
	PERFORM logins_lock();	-- for its group mappings
	PERFORM organization_power(who, site, (SELECT organization_id FROM team WHERE id = which));
	SELECT * INTO t FROM team WHERE id = which;
	power := team_power(who, site, which);
	subtree := ARRAY(SELECT team_id FROM team_path WHERE ancestor_id = which ORDER BY depth, team_id);
	IF power < :TEAM_MAINTAINS THEN
		RETURN CASE power WHEN :TEAM_UNSEEN THEN :TEAM_ABSENT ELSE :TEAM_FOREIGN END;
	ELSIF power < :TEAM_OWNS AND cardinality(subtree) > 1 THEN
		RETURN :TEAM_HAS_CHILDREN;
	END IF;
	PERFORM record(who, 'team.delete', t.organization_id, NULL,
		       jsonb_build_object('team', o.id, 'slug', o.slug))
	FROM team o WHERE o.id = ANY (subtree);
	PERFORM group_backlog_add(g, false) FROM group_mapping g WHERE g.team_id = ANY (subtree);
	DELETE FROM team WHERE id = ANY (subtree);
	PERFORM group_backlog_apply(who, t.organization_id);
	RETURN :TEAM_DONE;
END $$;

-- Sets an account's role in a team; 0 removes it. Members and the organization's robots can join. If an owner adds
-- another user, that user becomes a member.
-- 0 done, 1 the actor cannot see the team, 2 no such user, 3 the user is not a member of the organization, 4 the actor
-- does not maintain the team
CREATE OR REPLACE FUNCTION team_member_set(who actor, site boolean, which bigint, person bigint,
	new_role smallint)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	t team;
	p account;
	power smallint;
	old_role smallint;
	direct_role smallint;
BEGIN
	PERFORM organization_power(who, site, (SELECT organization_id FROM team WHERE id = which));
	SELECT * INTO t FROM team WHERE id = which;
	power := team_power(who, site, which);
	IF power = :TEAM_UNSEEN THEN
		RETURN 1;
	ELSIF power < :TEAM_MAINTAINS AND NOT (new_role = :TEAM_NONE AND person = who.account_id) THEN
		RETURN 4;
	END IF;
	SELECT * INTO p FROM account WHERE id = person AND deleted_at IS NULL
	AND (kind = :ACCOUNT_USER OR organization_id = t.organization_id) FOR SHARE;
	IF NOT FOUND THEN
		RETURN 2;
	END IF;
	-- Sync makes a direct member of a user whose membership could otherwise end with a group.
	IF new_role <> :TEAM_NONE AND p.kind = :ACCOUNT_USER AND NOT EXISTS (SELECT FROM membership m
			WHERE m.organization_id = t.organization_id AND m.account_id = person
			AND (who.account_id IS NOT NULL OR m.unmapped_role IS DISTINCT FROM :MEMBERSHIP_NONE)) THEN
		IF power < :TEAM_OWNS THEN
			RETURN 3;
		END IF;
		PERFORM membership_set(who, t.organization_id, person, :MEMBERSHIP_MEMBER::smallint);
	END IF;
	PERFORM dormant_grant_take(who, d.id) FROM dormant_grant d WHERE d.team_id = which AND d.account_id = person;
	SELECT m.role, m.unmapped_role INTO old_role, direct_role FROM team_member m
	WHERE m.team_id = which AND m.account_id = person;
	PERFORM team_member_store(who, which, person, old_role, c.role, c.direct, '{}')
	FROM direct_role_change(who, person, t.organization_id, which, old_role, direct_role, new_role) c;
	RETURN 0;
END $$;

-- As membership_store(), for a team.
CREATE OR REPLACE FUNCTION team_member_store(who actor, p_team bigint, p_account bigint, p_old smallint,
	p_new smallint, p_direct smallint, p_detail jsonb)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF p_new = :TEAM_NONE THEN
		DELETE FROM team_member WHERE team_id = p_team AND account_id = p_account;
	ELSE
		INSERT INTO team_member AS m (team_id, account_id, role, unmapped_role)
		VALUES (p_team, p_account, p_new, nullif(p_direct, p_new))
		ON CONFLICT (team_id, account_id) DO UPDATE SET role = p_new, unmapped_role = excluded.unmapped_role,
			followed = m.followed AND m.unmapped_role IS DISTINCT FROM :TEAM_NONE;
	END IF;
	PERFORM record(who, 'team.member_set', t.organization_id, NULL, p_detail || jsonb_build_object('team', t.id,
		'slug', t.slug, 'account', p_account, 'role', (ARRAY['none', 'member', 'maintainer'])[p_new + 1])
		|| jsonb_strip_nulls(jsonb_build_object('before', (ARRAY['member', 'maintainer'])[p_old])))
	FROM team t WHERE t.id = p_team AND p_new <> coalesce(p_old, 0);
END $$;

-- A team's role on a repository, directly or through its ancestors; 0 if it has none.
CREATE OR REPLACE FUNCTION team_repository_role(which_team bigint, which bigint)
RETURNS smallint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN coalesce((SELECT max((SELECT t.role FROM repository_team t
			WHERE t.repository_id = which AND t.team_id = p.ancestor_id))
		FROM team_path p WHERE p.team_id = which_team), 0);
END $$;

CREATE OR REPLACE FUNCTION team_known(person bigint, which bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN coalesce((SELECT t.privacy = :PRIVACY_CLOSED FROM team t WHERE t.id = which), false)
		OR EXISTS (SELECT FROM team_path p JOIN team_member m ON m.team_id = p.team_id
			WHERE p.ancestor_id = which AND m.account_id = person)
		OR EXISTS (SELECT FROM team t JOIN membership m ON m.organization_id = t.organization_id
			WHERE t.id = which AND m.account_id = person AND m.role = :MEMBERSHIP_OWNER);
END $$;
