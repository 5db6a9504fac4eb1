-- Paginated lists of repositories and their collaborators, as visible to one caller.
--
-- `scoped` means that the caller's credential may see more than public repositories. This applies only where `token`
-- (NULL if the caller has none) is not treated as anonymous. Roles are computed only for the rows of the page, unless
-- they determine which rows are on it. With `most` NULL, a list returns all rows without roles, for counting.

-- The repositories of a namespace on which a user has a role, directly or through a team.
CREATE OR REPLACE FUNCTION repositories_of(person bigint, owner bigint) RETURNS SETOF bigint LANGUAGE sql STABLE AS $$
	SELECT r.id FROM (SELECT g.repository_id AS id FROM repository_grant g WHERE g.account_id = person
		UNION SELECT t.repository_id FROM team_member m
			CROSS JOIN LATERAL (SELECT ancestor_id FROM team_path
				WHERE team_path.team_id = m.team_id OFFSET 0) p
			CROSS JOIN LATERAL (SELECT repository_id FROM repository_team
				WHERE repository_team.team_id = p.ancestor_id OFFSET 0) t
			WHERE m.account_id = person) r
	CROSS JOIN LATERAL (SELECT owner_id, deleted_at FROM repository
		WHERE repository.id = r.id LIMIT 1) o
	WHERE o.owner_id = owner AND o.deleted_at IS NULL
$$;

-- The repositories on which a user has a role. `how` is a bit mask: 1 owner, 2 direct grant, 4 through an organization.
CREATE OR REPLACE FUNCTION repositories_of(person bigint, how integer)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY
	SELECT r.id FROM repository r
	WHERE how & :AFFILIATION_OWNER <> 0 AND r.owner_id = person AND r.deleted_at IS NULL
	UNION
	SELECT g.repository_id FROM repository_grant g
	WHERE how & :AFFILIATION_COLLABORATOR <> 0 AND g.account_id = person
	UNION
	SELECT r.id FROM membership m CROSS JOIN LATERAL (SELECT id FROM repository
		WHERE repository.owner_id = m.organization_id AND repository.deleted_at IS NULL
		AND repository_role_floor(person, m.organization_id) > :REPOSITORY_NONE OFFSET 0) r
	WHERE how & :AFFILIATION_MEMBER <> 0 AND m.account_id = person
	UNION
	SELECT t.repository_id FROM team_member m
	CROSS JOIN LATERAL (SELECT ancestor_id FROM team_path
		WHERE team_path.team_id = m.team_id OFFSET 0) p
	CROSS JOIN LATERAL (SELECT repository_id FROM repository_team
		WHERE repository_team.team_id = p.ancestor_id OFFSET 0) t
	WHERE how & :AFFILIATION_MEMBER <> 0 AND m.account_id = person;
END $$;

-- Lists the repositories of one owner, or (NULL) those on which the user has a role according to `how`. visibilities:
-- bit 1 << visibility. sorting: 1 created, 2 updated, 3 owner/name.
CREATE OR REPLACE FUNCTION list_repositories(person bigint, token bigint, scoped boolean, of_owner bigint,
	how integer, visibilities integer, sorting integer, descending boolean, most bigint, skip bigint)
RETURNS TABLE (id bigint, role smallint) LANGUAGE plpgsql STABLE AS $$
#variable_conflict use_column
DECLARE
	seeing boolean := scoped AND (of_owner IS NULL OR token_counts(token, of_owner));
	least smallint := CASE WHEN of_owner IS NULL OR how = :AFFILIATION_AUDITOR THEN 1
		ELSE repository_role_floor(person, of_owner) END;
BEGIN
	RETURN QUERY
	SELECT s.id, CASE WHEN most IS NOT NULL THEN repository_role(person, s.id) END FROM (
		SELECT r.id, o.login, r.key, extract(epoch FROM CASE sorting WHEN 1 THEN r.created_at
			WHEN 2 THEN r.updated_at END) * CASE WHEN descending THEN -1 ELSE 1 END AS moment
		FROM (SELECT x.id FROM repository x
			WHERE of_owner IS NOT NULL AND x.owner_id = of_owner AND x.deleted_at IS NULL
			UNION ALL
			SELECT y FROM repositories_of(person, how) y WHERE of_owner IS NULL) c
		CROSS JOIN LATERAL (SELECT * FROM repository WHERE repository.id = c.id
			AND repository.deleted_at IS NULL LIMIT 1) r
		CROSS JOIN LATERAL (SELECT login FROM account WHERE account.id = r.owner_id LIMIT 1) o
		WHERE (visibilities >> r.visibility) & 1 = 1 AND (r.visibility = :VISIBILITY_PUBLIC OR (seeing
			AND (of_owner IS NOT NULL OR token_counts(token, r.owner_id))
			AND (r.visibility = :VISIBILITY_INTERNAL OR least > 0
				OR repository_role(person, r.id) > :REPOSITORY_NONE)))
		ORDER BY moment, CASE WHEN NOT descending THEN o.login END,
			CASE WHEN descending THEN o.login END DESC,
			CASE WHEN NOT descending THEN r.key END, CASE WHEN descending THEN r.key END DESC
		LIMIT most OFFSET skip) s
	ORDER BY s.moment, CASE WHEN NOT descending THEN s.login END,
		CASE WHEN descending THEN s.login END DESC,
		CASE WHEN NOT descending THEN s.key END, CASE WHEN descending THEN s.key END DESC;
END $$;

-- Lists the users with at least the role at_least on a repository, by login. among: 1 all, 2 direct collaborators, 3
-- direct collaborators who are not members of its organization.
CREATE OR REPLACE FUNCTION list_collaborators(which bigint, among integer, at_least smallint, most bigint,
	skip bigint)
RETURNS TABLE (id bigint, role smallint) LANGUAGE plpgsql STABLE AS $$
#variable_conflict use_column
DECLARE
	owner bigint := (SELECT r.owner_id FROM repository r WHERE r.id = which);
	base smallint := (SELECT o.base_role FROM account o WHERE o.id = owner AND o.kind = :ACCOUNT_ORGANIZATION);
BEGIN
	RETURN QUERY
	SELECT s.id, CASE WHEN most IS NOT NULL THEN repository_role(s.id, which) END FROM (
		SELECT c.id, a.login FROM (
			SELECT g.account_id AS id FROM repository_grant g WHERE g.repository_id = which
			AND (among <> :COLLABORATORS_OUTSIDE OR NOT EXISTS (SELECT FROM membership m
				WHERE m.organization_id = owner AND m.account_id = g.account_id))
			UNION
			SELECT owner WHERE base IS NULL AND among = :COLLABORATORS_ALL
			UNION
			SELECT m.account_id FROM membership m WHERE among = :COLLABORATORS_ALL
			AND m.organization_id = owner AND (m.role = :MEMBERSHIP_OWNER OR base >= greatest(at_least, 1))
			UNION
			SELECT m.account_id FROM repository_team t
			CROSS JOIN LATERAL (SELECT team_id FROM team_path
				WHERE team_path.ancestor_id = t.team_id OFFSET 0) p
			CROSS JOIN LATERAL (SELECT account_id FROM team_member
				WHERE team_member.team_id = p.team_id OFFSET 0) m
			WHERE among = :COLLABORATORS_ALL AND t.repository_id = which AND t.role >= at_least) c
		CROSS JOIN LATERAL (SELECT login FROM account WHERE account.id = c.id
			AND account.deleted_at IS NULL LIMIT 1) a
		WHERE at_least <= 1 OR repository_role(c.id, which) >= at_least
		ORDER BY a.login LIMIT most OFFSET skip) s
	ORDER BY s.login;
END $$;

-- Lists a team's repositories that the user can see, by name, with the team's role.
CREATE OR REPLACE FUNCTION list_team_repositories(person bigint, scoped boolean, which_team bigint, most bigint,
	skip bigint)
RETURNS TABLE (id bigint, role smallint) LANGUAGE plpgsql STABLE AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY
	SELECT s.id, CASE WHEN most IS NOT NULL THEN team_repository_role(which_team, s.id) END FROM (
		SELECT c.id, r.key FROM (SELECT DISTINCT t.repository_id AS id FROM team_path p
			CROSS JOIN LATERAL (SELECT repository_id FROM repository_team
				WHERE repository_team.team_id = p.ancestor_id OFFSET 0) t
			WHERE p.team_id = which_team) c
		CROSS JOIN LATERAL (SELECT * FROM repository WHERE repository.id = c.id
			AND repository.deleted_at IS NULL LIMIT 1) r
		WHERE r.visibility = :VISIBILITY_PUBLIC OR (scoped
			AND (r.visibility = :VISIBILITY_INTERNAL OR repository_role(person, c.id) > :REPOSITORY_NONE))
		ORDER BY r.key LIMIT most OFFSET skip) s
	ORDER BY s.key;
END $$;

-- The organizations for which a repository list shows only public ones, because the token is not authorized for their
-- single sign-on. of_owner and `how` select repositories as in list_repositories().
CREATE OR REPLACE FUNCTION sso_left_out(person bigint, token bigint, of_owner bigint, how integer,
	visibilities integer, most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY
	SELECT o.id FROM (
		SELECT of_owner AS id WHERE of_owner IS NOT NULL
		UNION
		SELECT r.owner_id FROM repositories_of(person, how) c
		CROSS JOIN LATERAL (SELECT * FROM repository WHERE repository.id = c
			AND repository.deleted_at IS NULL LIMIT 1) r
		WHERE of_owner IS NULL AND r.visibility < :VISIBILITY_PUBLIC
			AND (visibilities >> r.visibility) & 1 = 1) n
	CROSS JOIN LATERAL (SELECT * FROM account WHERE account.id = n.id AND account.sso_required LIMIT 1) o
	CROSS JOIN LATERAL (SELECT * FROM token k WHERE k.id = token LIMIT 1) t
	WHERE token_outside(t.id, t.kind, t.limited, o.id, '', true) IN (:RESTRICTION_SSO, :RESTRICTION_SIGN_IN)
	ORDER BY o.id LIMIT most;
END $$;
