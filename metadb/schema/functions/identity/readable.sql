-- Lists the packages that a caller can read, by inverting the rules of rights.sql. Names are listed in byte order and
-- IDs newest first, at a cost proportional to the page.
--
-- A namespace's names are merged from several index scans in name order: packages that are open to the caller, granted
-- to the caller, granted to each of the caller's teams, or inheriting from a repository on which the caller has a role.
-- The cost depends on the page size, the number of namespaces in which the caller can read anything, and the caller's
-- teams and repositories there, but not on the number of packages. A role on a pattern is the exception: it may have
-- to skip the packages that do not match.

CREATE OR REPLACE FUNCTION granted_namespaces(whose bigint)
RETURNS SETOF bigint LANGUAGE sql STABLE SET enable_sort = off AS $$
	WITH RECURSIVE step(id) AS (
		(SELECT namespace_id FROM package_grant WHERE account_id = whose
			ORDER BY namespace_id LIMIT 1)
		UNION ALL
		SELECT (SELECT g.namespace_id FROM package_grant g WHERE g.account_id = whose
			AND g.namespace_id > step.id ORDER BY g.namespace_id LIMIT 1)
		FROM step WHERE step.id IS NOT NULL)
	SELECT id FROM step WHERE id IS NOT NULL
$$;

CREATE OR REPLACE FUNCTION given_names(person bigint, in_namespace bigint, after text, most bigint)
RETURNS SETOF text LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
BEGIN
	RETURN QUERY
	SELECT g.name FROM package_grant g
	CROSS JOIN LATERAL (SELECT * FROM package WHERE package.id = g.package_id LIMIT 1) p
	WHERE g.account_id = person AND g.namespace_id = in_namespace AND g.name > after
	AND p.deleted_at IS NULL AND p.published_at IS NOT NULL AND NOT p.inherits
	ORDER BY g.name LIMIT most;
END $$;

CREATE OR REPLACE FUNCTION list_all(in_namespace bigint, after text, most bigint)
RETURNS SETOF text LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
BEGIN
	RETURN QUERY SELECT p.name FROM package p WHERE p.namespace_id = in_namespace
	AND p.name > after AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
	ORDER BY p.name LIMIT most;
END $$;

CREATE OR REPLACE FUNCTION open_names(in_namespace bigint, at_least smallint, after text, most bigint)
RETURNS SETOF text LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
BEGIN
	IF at_least = 2 THEN
		RETURN QUERY
		SELECT p.name FROM package p WHERE p.namespace_id = in_namespace AND p.name > after
		AND p.visibility = :VISIBILITY_PUBLIC AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
		ORDER BY p.name LIMIT most;
		RETURN;
	END IF;
	RETURN QUERY
	SELECT p.name FROM package p WHERE p.namespace_id = in_namespace AND p.name > after
	AND p.visibility > :VISIBILITY_PRIVATE AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
	ORDER BY p.name LIMIT most;
END $$;

-- The packages that inherit from one repository, and those that inherit from any.
CREATE OR REPLACE FUNCTION repository_names(repository bigint, after text, most bigint)
RETURNS SETOF text LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
BEGIN
	RETURN QUERY
	SELECT p.name FROM package p WHERE p.repository_id = repository AND p.name > after
	AND p.inherits AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
	ORDER BY p.name LIMIT most;
END $$;

CREATE OR REPLACE FUNCTION inheriting_names(in_namespace bigint, after text, most bigint)
RETURNS SETOF text LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
BEGIN
	RETURN QUERY
	SELECT p.name FROM package p WHERE p.namespace_id = in_namespace AND p.name > after
	AND p.inherits AND p.repository_id IS NOT NULL AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
	AND p.repository_id <> ALL (ARRAY(SELECT r.id FROM repository r WHERE r.releasing))
	ORDER BY p.name LIMIT most;
END $$;

-- The packages that are granted to one team.
CREATE OR REPLACE FUNCTION team_names(team bigint, in_namespace bigint, after text, most bigint)
RETURNS SETOF text LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
BEGIN
	RETURN QUERY
	SELECT g.name FROM package_team g
	CROSS JOIN LATERAL (SELECT * FROM package WHERE package.id = g.package_id LIMIT 1) p
	WHERE g.team_id = team AND g.namespace_id = in_namespace AND g.name > after
	AND p.deleted_at IS NULL AND p.published_at IS NOT NULL AND NOT p.inherits
	ORDER BY g.name LIMIT most;
END $$;

-- A user's teams in an organization, and their ancestors.
CREATE OR REPLACE FUNCTION teams_of(person bigint, organization bigint) RETURNS SETOF bigint LANGUAGE sql STABLE AS $$
	SELECT DISTINCT p.ancestor_id FROM team_member m
	CROSS JOIN LATERAL (SELECT ancestor_id FROM team_path WHERE team_path.team_id = m.team_id OFFSET 0) p
	CROSS JOIN LATERAL (SELECT organization_id FROM team WHERE team.id = p.ancestor_id LIMIT 1) t
	WHERE m.account_id = person AND t.organization_id = organization
$$;

-- The access paths of a user (or a robot of `employer`) to the private packages of a namespace: the inverse of
-- person_rights(). `way` is an enum access_path, and `id` is its team or repository.
CREATE OR REPLACE FUNCTION reading_ways(person bigint, employer bigint, in_namespace bigint)
RETURNS TABLE (way integer, id bigint) LANGUAGE plpgsql STABLE ROWS 5 AS $$
DECLARE
	n record;
	insider boolean;
BEGIN
	SELECT a.kind, a.base_role, (SELECT m.role FROM membership m
		WHERE m.organization_id = in_namespace AND m.account_id = person) AS member
	INTO n FROM account a WHERE a.id = in_namespace;
	IF in_namespace = person OR n.member = :MEMBERSHIP_OWNER THEN
		RETURN QUERY SELECT :ACCESS_OWNER, NULL::bigint;
		RETURN;
	END IF;
	insider := n.member IS NOT NULL OR coalesce(employer = in_namespace, false);
	IF insider OR n.kind = :ACCOUNT_USER THEN
		RETURN QUERY SELECT :ACCESS_GRANT, NULL::bigint;
	END IF;
	IF insider THEN
		RETURN QUERY SELECT :ACCESS_TEAM, t FROM teams_of(person, in_namespace) t;
	END IF;
	IF n.member IS NOT NULL AND n.base_role > :REPOSITORY_NONE THEN
		RETURN QUERY SELECT :ACCESS_BASE_ROLE, NULL::bigint;
	ELSE
		RETURN QUERY SELECT :ACCESS_REPOSITORY, r FROM repositories_of(person, in_namespace) r;
	END IF;
END $$;

-- The packages that a user can read in one namespace through a role.
CREATE OR REPLACE FUNCTION person_names(person bigint, employer bigint, in_namespace bigint, after text,
	most bigint)
RETURNS SETOF text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT s.name FROM reading_ways(person, employer, in_namespace) w CROSS JOIN LATERAL (
		SELECT list_all(in_namespace, after, most) WHERE w.way = :ACCESS_OWNER
		UNION ALL SELECT given_names(person, in_namespace, after, most) WHERE w.way = :ACCESS_GRANT
		UNION ALL SELECT team_names(w.id, in_namespace, after, most) WHERE w.way = :ACCESS_TEAM
		UNION ALL SELECT repository_names(w.id, after, most) WHERE w.way = :ACCESS_REPOSITORY
		UNION ALL SELECT inheriting_names(in_namespace, after, most) WHERE w.way = :ACCESS_BASE_ROLE) s(name);
END $$;

-- The packages that a token's repository can read in one namespace through a role. They are few.
CREATE OR REPLACE FUNCTION acting_names(acting bigint, kind smallint, in_namespace bigint, after text,
	most bigint)
RETURNS SETOF text LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF (SELECT r.deleted_at IS NULL FROM repository r WHERE r.id = acting) IS NOT TRUE THEN
		RETURN;
	END IF;
	RETURN QUERY
	SELECT p.name FROM (
		SELECT a.package_id FROM package_actions a WHERE a.repository_id = acting AND kind = :TOKEN_WORKFLOW
		UNION SELECT c.package_id FROM package_codespace c
			WHERE c.repository_id = acting AND kind = :TOKEN_CODESPACE) l
	CROSS JOIN LATERAL (SELECT * FROM package WHERE package.id = l.package_id LIMIT 1) p
	WHERE p.namespace_id = in_namespace AND p.name > after
	AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
	ORDER BY p.name LIMIT most;
	IF kind = :TOKEN_CODESPACE AND (SELECT r.owner_id FROM repository r WHERE r.id = acting) = in_namespace THEN
		RETURN QUERY SELECT repository_names(acting, after, most);
	END IF;
END $$;

-- The packages that are checked one by one, because they are few: those in a token's limits, and those on which a robot
-- of another organization has an approved grant. p_view is the token_view(). Roles are as in read_scope_of().
CREATE OR REPLACE FUNCTION listed_packages(p_account bigint, p_token bigint, p_namespace bigint, p_view smallint,
	p_role integer)
RETURNS SETOF package LANGUAGE plpgsql STABLE ROWS 10 AS $$
BEGIN
	IF p_view IN (:VIEW_LIMITED, :VIEW_LIMITED_GUEST) THEN
		RETURN QUERY SELECT (x.p).* FROM token_limit l
		CROSS JOIN LATERAL (SELECT p FROM package p WHERE p.namespace_id = p_namespace AND p.name = l.name
			AND p.published_at IS NOT NULL AND (p_role = :ROLE_ADMIN OR p.deleted_at IS NULL) OFFSET 0) x
		WHERE l.token_id = p_token AND l.namespace_id = p_namespace
		AND ((p_role = :ROLE_READ AND p_view = :VIEW_LIMITED AND (x.p).visibility > :VISIBILITY_PRIVATE)
			OR deleted_role(p_account, p_token, x.p) >= p_role);
	ELSIF p_view IN (:VIEW_USER, :VIEW_GUEST)
	      AND (SELECT a.organization_id <> p_namespace FROM account a WHERE a.id = p_account) THEN
		RETURN QUERY SELECT p.* FROM package_grant g
		CROSS JOIN LATERAL (SELECT * FROM package WHERE package.id = g.package_id LIMIT 1) p
		WHERE g.account_id = p_account AND g.namespace_id = p_namespace AND g.approved AND g.role >= p_role
		AND p.published_at IS NOT NULL AND NOT p.inherits AND (p_role = :ROLE_ADMIN OR p.deleted_at IS NULL);
	END IF;
END $$;

-- An account's patterns in a namespace, for LIKE, grouped by the text before the first wildcard. All names with that
-- prefix sort before prefix || '~'.
CREATE OR REPLACE FUNCTION held_patterns(p_account bigint, p_namespace bigint)
RETURNS TABLE (prefix text, patterns text[]) LANGUAGE plpgsql STABLE ROWS 2 AS $$
BEGIN
	RETURN QUERY SELECT split_part(replace(h.pattern, '?', '*'), '*', 1), array_agg(DISTINCT glob_like(h.pattern))
	FROM held_roles(p_account) h WHERE h.organization_id = p_namespace GROUP BY 1;
END $$;

-- The packages that match one such group.
CREATE OR REPLACE FUNCTION matching_names(p_namespace bigint, p_prefix text, p_patterns text[], p_after text,
	p_limit bigint)
RETURNS SETOF text LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
BEGIN
	RETURN QUERY SELECT p.name FROM package p WHERE p.namespace_id = p_namespace
	AND p.name >= greatest(p_prefix, p_after COLLATE "C") AND p.name < p_prefix || '~' AND p.name <> p_after
	AND p.name LIKE ANY (p_patterns) AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
	ORDER BY p.name LIMIT p_limit;
END $$;

-- The lowest visibility of which a token with this view reads every package.
CREATE OR REPLACE FUNCTION view_visibility(p_view smallint) RETURNS smallint LANGUAGE sql IMMUTABLE AS $$
	SELECT (CASE WHEN p_view IN (:VIEW_USER, :VIEW_WORKFLOW, :VIEW_CODESPACE) THEN :VISIBILITY_INTERNAL
		ELSE :VISIBILITY_PUBLIC END)::smallint
$$;

-- The packages of one namespace that a caller can read. whose: 0 if anonymous; token: NULL for a session.
CREATE OR REPLACE FUNCTION readable_names(whose bigint, token bigint, in_namespace bigint, after text,
	most bigint)
RETURNS SETOF text LANGUAGE plpgsql STABLE AS $$
DECLARE
	view smallint := CASE WHEN whose = 0 THEN :VIEW_PUBLIC ELSE token_view(token, in_namespace) END;
	acting bigint;
	employer bigint;
BEGIN
	IF view IN (:VIEW_WORKFLOW, :VIEW_CODESPACE) THEN
		SELECT t.repository_id INTO acting FROM token t WHERE t.id = readable_names.token;
	ELSIF view <> :VIEW_PUBLIC THEN
		SELECT a.organization_id INTO employer FROM account a WHERE a.id = whose;
	END IF;
	RETURN QUERY SELECT DISTINCT u.name COLLATE "C" FROM (
		SELECT s.name FROM open_names(in_namespace, view_visibility(view), after, most) AS s(name)
		UNION ALL SELECT s.name FROM person_names(whose, employer, in_namespace, after, most) AS s(name)
			WHERE view = :VIEW_USER
		UNION ALL SELECT matching_names(in_namespace, h.prefix, h.patterns, after, most)
			FROM held_patterns(whose, in_namespace) h WHERE view IN (:VIEW_USER, :VIEW_GUEST)
		UNION ALL SELECT l.name FROM listed_packages(whose, token, in_namespace, view, :ROLE_READ) l
			WHERE l.name > after
		UNION ALL SELECT s.name FROM acting_names(acting, view, in_namespace, after, most) AS s(name)
			WHERE view IN (:VIEW_WORKFLOW, :VIEW_CODESPACE)) u
	ORDER BY 1 LIMIT most;
END $$;

-- The namespaces in which a caller may be able to read private packages, regardless of the token's restrictions.
CREATE OR REPLACE FUNCTION reading_namespaces(whose bigint, token bigint)
RETURNS SETOF bigint LANGUAGE sql STABLE AS $$
	SELECT whose
	UNION SELECT o.organization_id FROM membership o WHERE o.account_id = whose
	UNION SELECT a.organization_id FROM account a WHERE a.id = whose AND a.organization_id IS NOT NULL
	UNION SELECT t.organization_id FROM team_member m
		CROSS JOIN LATERAL (SELECT organization_id FROM team WHERE team.id = m.team_id LIMIT 1) t
		WHERE m.account_id = whose
	UNION SELECT granted_namespaces(whose)
	UNION SELECT r.organization_id FROM package_role r WHERE r.robot_id = whose
	UNION SELECT r.owner_id FROM repository_grant g
		CROSS JOIN LATERAL (SELECT owner_id FROM repository
			WHERE repository.id = g.repository_id LIMIT 1) r
		WHERE g.account_id = whose
	UNION SELECT l.namespace_id FROM token_limit l WHERE l.token_id = token
	UNION SELECT p.namespace_id FROM token t
		CROSS JOIN LATERAL (SELECT a.package_id FROM package_actions a
				WHERE a.repository_id = t.repository_id AND t.kind = :TOKEN_WORKFLOW
			UNION SELECT c.package_id FROM package_codespace c
				WHERE c.repository_id = t.repository_id AND t.kind = :TOKEN_CODESPACE
			OFFSET 0) l
		CROSS JOIN LATERAL (SELECT namespace_id FROM package
			WHERE package.id = l.package_id LIMIT 1) p
		WHERE t.id = token
	UNION SELECT r.owner_id FROM token t
		CROSS JOIN LATERAL (SELECT owner_id FROM repository
			WHERE repository.id = t.repository_id LIMIT 1) r
		WHERE t.id = token AND t.kind = :TOKEN_CODESPACE
$$;

-- Returns at most `most` names after NAMESPACE/NAME `last`, or from the start for ''. Whole paths are compared, so
-- "a-b/x" comes before "a/x". It merges two scans in that order: the namespaces in which the caller may have a role,
-- and those with public or internal packages.
CREATE OR REPLACE FUNCTION readable_catalog(whose bigint, token bigint, last text, most bigint)
RETURNS SETOF text LANGUAGE plpgsql STABLE AS $$
DECLARE
	place text COLLATE "C" := CASE WHEN last = '' THEN '' ELSE split_part(last, '/', 1) || '/' END;
	his record;
	i integer := 1;
	open record;
	at text COLLATE "C";
	after text;
	names text[];
BEGIN
	SELECT array_agg(a.id ORDER BY a.login || '/') AS ids,
		array_agg(a.login || '/' ORDER BY a.login || '/') AS paths
	INTO his
	FROM reading_namespaces(whose, token) n(id)
	CROSS JOIN LATERAL (SELECT * FROM account WHERE account.id = n.id
		AND is_live(account.deleted_at) LIMIT 1) a
	WHERE a.login || '/' >= place;
	SELECT * INTO open FROM open_next(place, true);
	LOOP
		at := least(his.paths[i], open.path COLLATE "C");
		EXIT WHEN at IS NULL OR most <= 0;
		after := CASE WHEN at = place THEN substr(last, length(place) + 1) ELSE '' END;
		IF at = his.paths[i] THEN
			names := ARRAY(SELECT readable_names(whose, token, his.ids[i], after, most));
			i := i + 1;
		ELSE
			names := ARRAY(SELECT open_names(open.id, CASE WHEN whose = 0 THEN :VISIBILITY_PUBLIC::smallint
				ELSE view_visibility(token_view(token, open.id)) END, after, most));
		END IF;
		IF at = open.path THEN
			SELECT * INTO open FROM open_next(at, false);
		END IF;
		RETURN QUERY SELECT at || unnest(names);
		most := most - cardinality(names);
	END LOOP;
END $$;

-- Packages of a visibility, by walk_namespace().
CREATE OR REPLACE FUNCTION newest_packages(in_namespace bigint, of_visibility integer, most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT walk_namespace(in_namespace, of_visibility, 9223372036854775807, most);
END $$;

-- One namespace's packages that a person, by a token (NULL: without), may read. visibilities: bit 1 << visibility.
-- Tokens that act for a repository see what is public.
CREATE OR REPLACE FUNCTION readable_packages(whose bigint, token bigint, in_namespace bigint,
	visibilities integer, most bigint, skip bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 30 AS $$
DECLARE
	view smallint := token_view(token, in_namespace);
	reach bigint := most + skip;
BEGIN
	RETURN QUERY SELECT DISTINCT u.id FROM (
		SELECT s.id FROM newest_packages(in_namespace, 2, reach) AS s(id) WHERE visibilities & 4 <> 0
		UNION ALL SELECT s.id FROM newest_packages(in_namespace, 1, reach) AS s(id)
			WHERE visibilities & 2 <> 0 AND view = :VIEW_USER
		UNION ALL SELECT s.id FROM walk_private(whose, in_namespace, 9223372036854775807, reach) AS s(id)
			WHERE visibilities & 1 <> 0 AND view = :VIEW_USER
		UNION ALL SELECT walk_matching(whose, in_namespace, visibilities & 3, 9223372036854775807, reach)
			WHERE view = :VIEW_GUEST
		UNION ALL SELECT p.id FROM listed_packages(whose, token, in_namespace, view, :ROLE_READ) p
			WHERE (visibilities >> p.visibility) & 1 = 1) u
	ORDER BY 1 DESC LIMIT most OFFSET skip;
END $$;

CREATE OR REPLACE FUNCTION namespace_opens() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	UPDATE account SET opened = true WHERE id = NEW.namespace_id AND NOT opened;
	RETURN NULL;
END $$;

-- The first namespace with public or internal packages whose path follows `after`, or equals it if `counts` is set.
CREATE OR REPLACE FUNCTION open_next(after text, counts boolean, OUT id bigint, OUT path text)
LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
BEGIN
	SELECT a.id, a.login || '/' INTO id, path FROM account a
	WHERE a.opened AND a.deleted_at IS NULL AND a.login || '/' >= after
	AND (counts OR a.login || '/' > after)
	ORDER BY a.login || '/' LIMIT 1;
END $$;

-- A numbered page of readable_packages(). total: as computed by list_total().
CREATE OR REPLACE FUNCTION numbered_packages(whose bigint, token bigint, in_namespace bigint,
	visibilities integer, most bigint, skip bigint, reach bigint, OUT ids bigint[], OUT total bigint)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	found bigint;
BEGIN
	IF skip + most <= reach THEN
		ids := ARRAY(SELECT readable_packages(whose, token, in_namespace, visibilities, reach + 1, 0));
		total := list_whole(cardinality(ids), reach, 0);
		found := most + 1;
		ids := ids[skip + 1:skip + most];
	ELSE
		ids := ARRAY(SELECT readable_packages(whose, token, in_namespace, visibilities, most + 1, skip));
		found := cardinality(ids);
		total := list_whole(found, most, skip);
		ids := ids[:most];
	END IF;
	IF total IS NULL THEN
		total := list_total(found, most, skip,
			readable_at_most(whose, token, in_namespace, visibilities, 10 * reach));
	END IF;
END $$;
