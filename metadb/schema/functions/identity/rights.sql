-- Authentication and authorization: the role rules, and the single lookup that every package request makes. The rules
-- are defined only here.
--
-- A caller is either a user (a robot counts as a kind of member) or acts for a repository (a workflow or a codespace).
-- person_rights() with assigned_role(), and repository_rights(), hold the rules for each, and all permission checks
-- call them. access_decide() in proto/model adds the effects of scopes and visibility.
--
-- Starting a plan with many nodes takes as long as running it for a dozen lookups. Small batches, which usually concern
-- one caller and one package, are therefore processed one by one, with only the small statements that they need. All
-- statements of a STABLE function see the same snapshot.

-- `deleted_at IS NULL` for a lookup by ID, in a form that matches no partial index. A plan that was cached while the
-- table was small could otherwise scan the whole index of live rows instead of probing the primary key.
CREATE OR REPLACE FUNCTION is_live(p_deleted_at timestamptz) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
	SELECT num_nulls(p_deleted_at) = 1
$$;

-- Callers turn CALLER_ACTIVE into CALLER_DISABLED unless token_enabled().
CREATE OR REPLACE FUNCTION caller_state(account_id bigint, suspended_at timestamptz, revoked_at timestamptz,
	expires_at timestamptz)
RETURNS smallint LANGUAGE sql STABLE AS $$
	SELECT (CASE WHEN account_id IS NULL THEN :CALLER_UNKNOWN
		WHEN revoked_at IS NOT NULL THEN :CALLER_REVOKED
		WHEN suspended_at IS NOT NULL THEN :CALLER_SUSPENDED
		WHEN expires_at <= now() THEN :CALLER_EXPIRED
		ELSE :CALLER_ACTIVE END)::smallint
$$;

CREATE OR REPLACE FUNCTION site_has_limits(p sign_in_policy) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
	SELECT p.sign_ins_end OR coalesce(p.max_sign_in_age, p.max_token_lifetime) IS NOT NULL
$$;

-- Applies the site's limits to a token that is otherwise active. Callers skip it unless site_has_limits(). The state
-- holds until `deadline`.
CREATE OR REPLACE FUNCTION caller_limited(p_token bigint, OUT state smallint, OUT expires_at timestamptz,
	OUT deadline timestamptz)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	t token;
BEGIN
	SELECT * INTO t FROM token WHERE id = p_token;
	expires_at := token_expiry(t);
	deadline := least(expires_at, token_site_deadline(t));
	state := CASE WHEN expires_at <= now() THEN :CALLER_EXPIRED
		WHEN deadline <= now() THEN :CALLER_SIGN_IN_REQUIRED ELSE :CALLER_ACTIVE END;
END $$;

-- Maps a repository role to a package role.
CREATE OR REPLACE FUNCTION role_through(repository_role smallint) RETURNS smallint LANGUAGE sql IMMUTABLE AS $$
	SELECT (CASE WHEN repository_role >= :REPOSITORY_ADMIN THEN :ROLE_ADMIN
		WHEN repository_role >= :REPOSITORY_WRITE THEN :ROLE_WRITE
		WHEN repository_role >= :REPOSITORY_READ THEN :ROLE_READ ELSE :ROLE_NONE END)::smallint
$$;

-- The highest role that a user's teams and their ancestors have on a package. OFFSET keeps the subquery from being
-- flattened into a join for which another plan could be chosen.
CREATE OR REPLACE FUNCTION team_role(person bigint, package bigint) RETURNS smallint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN coalesce((SELECT max((SELECT g.role FROM package_team g
			WHERE g.package_id = package AND g.team_id = p.ancestor_id))
		FROM team_member m CROSS JOIN LATERAL (SELECT ancestor_id FROM team_path
			WHERE team_path.team_id = m.team_id OFFSET 0) p
		WHERE m.account_id = person), 0);
END $$;

-- Converts a glob for package names to a LIKE pattern.
CREATE OR REPLACE FUNCTION glob_like(p_glob text) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT translate(replace(p_glob, '_', '\_'), '*?', '%_')
$$;

-- The roles on patterns that an account holds, directly or through a team. own_team: the account's team, which may be
-- below the one with the role. The function is inlined.
CREATE OR REPLACE FUNCTION held_roles(p_account bigint)
RETURNS TABLE (organization_id bigint, role smallint, pattern text, team_id bigint, own_team bigint)
LANGUAGE sql STABLE AS $$
	SELECT r.organization_id, r.role, r.pattern, r.team_id, NULL FROM package_role r WHERE r.robot_id = p_account
	UNION ALL
	SELECT r.organization_id, r.role, r.pattern, r.team_id, m.team_id FROM team_member m
	CROSS JOIN LATERAL (SELECT w.ancestor_id FROM team_path w WHERE w.team_id = m.team_id OFFSET 0) p
	CROSS JOIN LATERAL (SELECT * FROM package_role l WHERE l.team_id = p.ancestor_id OFFSET 0) r
	WHERE m.account_id = p_account
$$;

-- The role that an organization's owners have assigned to an account for a name: through a pattern, or as an approved
-- grant on p_package, which is NULL unless that package is published and has its own grants.
--
-- It adds to person_rights(), whether or not the package exists or inherits access, and write includes creating the
-- package. For a robot of another organization it is the only role that single sign-on does not block.
CREATE OR REPLACE FUNCTION assigned_role(p_account bigint, p_namespace bigint, p_name text, p_package bigint)
RETURNS smallint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN greatest(:ROLE_NONE,
		(SELECT max(h.role) FROM held_roles(p_account) h
			WHERE h.organization_id = p_namespace AND p_name LIKE glob_like(h.pattern)),
		(SELECT CASE WHEN g.approved THEN g.role END FROM package_grant g
			WHERE g.package_id = p_package AND g.account_id = p_account));
END $$;

-- Returns a user's role on a package, and whether the user may create one with that name. For a robot, `employer` is
-- its organization and `creates` whether it may create packages; both are NULL for a user. The package's columns are
-- NULL if it does not exist.
--
-- Users are admins in their own namespace, and owners in their organization's. Until a package is published, anyone who
-- may create it may push to it. While it inherits access, only the role on its repository applies. On an organization's
-- packages that are not public, grants to a user or the user's teams apply only while the user is a member.
CREATE OR REPLACE FUNCTION person_rights(person bigint, employer bigint, creates boolean, namespace bigint,
	namespace_kind smallint, creators smallint, package bigint, published boolean, inherits boolean,
	repository bigint, visibility smallint, OUT role smallint, OUT may_create boolean)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	member smallint;
BEGIN
	role := :ROLE_NONE;
	may_create := namespace = person;
	IF may_create THEN
		role := :ROLE_ADMIN;
		RETURN;
	ELSIF employer IS NULL THEN
		SELECT (SELECT m.role FROM membership m
			WHERE m.organization_id = namespace AND m.account_id = person),
			(SELECT g.role FROM package_grant g
			WHERE g.package_id = package AND g.account_id = person AND published AND NOT inherits)
		INTO member, role;
		IF member = :MEMBERSHIP_OWNER THEN
			role := :ROLE_ADMIN;
			may_create := true;
			RETURN;
		END IF;
		may_create := member IS NOT NULL AND creators = :CREATORS_MEMBERS;
	ELSE
		member := CASE WHEN employer = namespace THEN :MEMBERSHIP_MEMBER END;
		may_create := member IS NOT NULL AND creates;
		SELECT g.role INTO role FROM package_grant g
		WHERE g.package_id = package AND g.account_id = person AND published AND NOT inherits;
	END IF;
	IF package IS NULL THEN
		role := :ROLE_NONE;
	ELSIF NOT published THEN
		role := CASE WHEN may_create THEN :ROLE_WRITE ELSE :ROLE_NONE END;
	ELSIF inherits THEN
		role := role_through(repository_role(person, repository));
	ELSIF namespace_kind = :ACCOUNT_ORGANIZATION AND member IS NULL AND visibility <> :VISIBILITY_PUBLIC THEN
		role := :ROLE_NONE;
	ELSIF member IS NOT NULL AND role IS DISTINCT FROM :ROLE_ADMIN THEN
		role := greatest(role, team_role(person, package));
	ELSE
		role := coalesce(role, 0);
	END IF;
END $$;

-- A user's role on a published package.
CREATE OR REPLACE FUNCTION person_role(person bigint, p package) RETURNS smallint LANGUAGE plpgsql STABLE AS $$
DECLARE
	n record;
	role smallint;
BEGIN
	SELECT a.kind, a.creators, (SELECT r.organization_id FROM account r WHERE r.id = person) AS employer,
		EXISTS (SELECT FROM package_role r WHERE r.organization_id = a.id) AS patterns
	INTO n FROM account a WHERE a.id = p.namespace_id;
	role := (person_rights(person, n.employer, false, p.namespace_id, n.kind, n.creators, p.id, true, p.inherits,
		p.repository_id, p.visibility)).role;
	IF role < :ROLE_ADMIN AND (n.patterns OR n.employer <> p.namespace_id) THEN
		role := greatest(role,
			assigned_role(person, p.namespace_id, p.name, CASE WHEN NOT p.inherits THEN p.id END));
	END IF;
	RETURN role;
END $$;

-- The highest role that any credential of an account can have. Single sign-on leaves another organization's robot only
-- its assigned role.
CREATE OR REPLACE FUNCTION account_role(a account, p package) RETURNS smallint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN CASE WHEN a.organization_id <> p.namespace_id
			AND (SELECT n.sso_required FROM account n WHERE n.id = p.namespace_id)
		THEN assigned_role(a.id, p.namespace_id, p.name, CASE WHEN NOT p.inherits THEN p.id END)
		ELSE person_role(a.id, p) END;
END $$;

-- The grants to teams that apply to a package. The columns are those of role_reasons(). The function is inlined.
CREATE OR REPLACE FUNCTION team_grants(p package)
RETURNS TABLE (team_id bigint, kind integer, role smallint, given integer, pattern text) LANGUAGE sql STABLE AS $$
	SELECT g.team_id, :REASON_TEAM, g.role, 0, '' FROM package_team g WHERE g.package_id = p.id AND NOT p.inherits
	UNION ALL
	SELECT g.team_id, :REASON_TEAM, g.role, 0, g.pattern FROM package_role g
	WHERE g.organization_id = p.namespace_id AND g.team_id IS NOT NULL AND p.name LIKE glob_like(g.pattern)
	UNION ALL
	SELECT g.team_id, :REASON_REPOSITORY_TEAM, role_through(g.role), g.role::integer, '' FROM repository_team g
	WHERE g.repository_id = p.repository_id AND p.inherits
	AND (SELECT is_live(r.deleted_at) FROM repository r WHERE r.id = p.repository_id)
$$;

-- The rows that membership in a team adds to role_reasons().
CREATE OR REPLACE FUNCTION team_reasons(p_team bigint, p package)
RETURNS TABLE (kind integer, role smallint, slug text, own text, given integer, pattern text, effective boolean)
LANGUAGE sql STABLE AS $$
	SELECT g.kind, g.role, (SELECT t.slug FROM team t WHERE t.id = w.ancestor_id),
		(SELECT t.slug FROM team t WHERE t.id = p_team), g.given, g.pattern, true
	FROM team_path w CROSS JOIN LATERAL (SELECT * FROM team_grants(p) l WHERE l.team_id = w.ancestor_id OFFSET 0) g
	WHERE w.team_id = p_team OFFSET 0
$$;

-- The row that an organization's base role adds to role_reasons() for each of its members. The function is inlined.
CREATE OR REPLACE FUNCTION base_reasons(p package)
RETURNS TABLE (kind integer, role smallint, slug text, own text, given integer, pattern text, effective boolean)
LANGUAGE sql STABLE AS $$
	SELECT :REASON_BASE, role_through(a.base_role), '', '', a.base_role::integer, '', true
	FROM repository r JOIN account a ON a.id = r.owner_id
	WHERE p.inherits AND r.id = p.repository_id AND is_live(r.deleted_at)
	AND a.kind = :ACCOUNT_ORGANIZATION AND a.base_role > :REPOSITORY_NONE
$$;

-- The sources of a role, highest first. kind: enum reason_kind (metadb/packages/explain.h). slug: the team that has
-- the grant. own: the user's team, which may be below it. given: the role on the package's repository.
-- pattern: of a role on many packages, or ''. effective: false for a dormant grant.
CREATE OR REPLACE FUNCTION role_reasons(person bigint, p package)
RETURNS TABLE (kind integer, role smallint, slug text, own text, given integer, pattern text, effective boolean)
LANGUAGE plpgsql STABLE AS $$
#variable_conflict use_column
DECLARE
	o record;
BEGIN
	SELECT r.id, r.owner_id AS owner INTO o FROM repository r
	WHERE p.inherits AND r.id = p.repository_id AND r.deleted_at IS NULL;
	RETURN QUERY SELECT w.* FROM (
		SELECT :REASON_OWNER, :ROLE_ADMIN::smallint, '', '', 0, '', true
			WHERE namespace_owned(p.namespace_id, person)
		UNION ALL SELECT :REASON_GRANT, g.role, '', '', 0, '',
				g.approved OR grant_counts(p.namespace_id, p.visibility, person)
			FROM package_grant g WHERE g.package_id = p.id AND g.account_id = person AND NOT p.inherits
		UNION ALL SELECT :REASON_GRANT, g.role, '', '', 0, g.pattern, true FROM package_role g
			WHERE g.robot_id = person AND g.organization_id = p.namespace_id
			AND p.name LIKE glob_like(g.pattern)
		UNION ALL SELECT t.* FROM team_member m, team_reasons(m.team_id, p) t WHERE m.account_id = person
		UNION ALL SELECT :REASON_REPOSITORY, role_through(g.role), '', '', g.role, '', true
			FROM repository_grant g WHERE g.repository_id = o.id AND g.account_id = person
		UNION ALL SELECT b.* FROM membership m, base_reasons(p) b
			WHERE m.organization_id = o.owner AND m.account_id = person
	) w(kind, role, slug, own, given, pattern, effective)
	ORDER BY w.role DESC, w.kind, w.slug, w.own, w.pattern LIMIT 100;
END $$;

-- The permissions of a workflow or codespace token on a package of any namespace. A workflow has
-- the role that *Actions access* lists for its repository, and may create packages in its repository's namespace if
-- members may. A codespace can read the packages that list its repository or inherit from it.
CREATE OR REPLACE FUNCTION repository_rights(acting bigint, kind smallint, namespace bigint, creators smallint,
	package bigint, published boolean, inherits boolean, repository bigint, OUT role smallint,
	OUT may_create boolean)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	owner bigint;
BEGIN
	role := :ROLE_NONE;
	may_create := false;
	SELECT CASE WHEN r.deleted_at IS NULL THEN r.owner_id END INTO owner FROM repository r WHERE r.id = acting;
	IF owner IS NULL THEN
		RETURN;
	ELSIF kind = :TOKEN_CODESPACE THEN
		IF published AND ((inherits AND repository = acting) OR EXISTS (SELECT FROM package_codespace c
				WHERE c.package_id = package AND c.repository_id = acting)) THEN
			role := :ROLE_READ;
		END IF;
		RETURN;
	END IF;
	may_create := owner = namespace AND creators = :CREATORS_MEMBERS;
	IF package IS NULL THEN
		RETURN;
	ELSIF NOT published THEN
		role := CASE WHEN may_create THEN :ROLE_WRITE ELSE :ROLE_NONE END;
	ELSE
		SELECT a.role INTO role FROM package_actions a
		WHERE a.package_id = package AND a.repository_id = acting;
		role := coalesce(role, 0);
	END IF;
END $$;

-- Why a token is treated as anonymous here: an enum token_restriction.
CREATE OR REPLACE FUNCTION token_outside(token bigint, kind smallint, limited boolean, namespace bigint,
	name text, sso_required boolean)
RETURNS smallint LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF limited AND NOT EXISTS (SELECT FROM token_limit l WHERE l.token_id = token
			AND l.namespace_id = namespace AND (l.name = '' OR l.name = token_outside.name)) THEN
		RETURN :RESTRICTION_LIMITS;
	END IF;
	RETURN organization_restriction(token, kind, namespace, sso_required);
END $$;

-- Why an organization does not accept a token: an enum token_restriction.
CREATE OR REPLACE FUNCTION organization_restriction(p_token bigint, p_kind smallint, p_organization bigint,
	p_sso_required boolean)
RETURNS smallint LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF p_kind = :TOKEN_PERSONAL AND (SELECT (SELECT token_lifetime_end(t, o.max_token_lifetime) <= now()
			FROM token t WHERE t.id = p_token)
		FROM account o WHERE o.id = p_organization AND o.max_token_lifetime IS NOT NULL) THEN
		RETURN :RESTRICTION_LIFETIME;
	ELSIF p_sso_required IS NOT TRUE OR sso_proved(p_token, p_kind, p_organization) THEN
		RETURN :RESTRICTION_NONE;
	END IF;
	RETURN CASE WHEN p_kind IN (:TOKEN_PERSONAL, :TOKEN_SESSION)
		AND sso_lapsed((SELECT t.account_id FROM token t WHERE t.id = p_token), p_organization)
		THEN :RESTRICTION_SIGN_IN ELSE :RESTRICTION_SSO END;
END $$;

-- A CI job that logs in with its OIDC token has no row in `token`, because that login must write nothing. In place of
-- a token and an account, its credential has the negated ID of its repository and the ID of its issuer. This returns
-- the read-only workflow token that an exchange would have stored.
CREATE OR REPLACE FUNCTION unstored_token(p_id bigint, p_issuer bigint) RETURNS SETOF token
LANGUAGE plpgsql STABLE ROWS 1 AS $$
DECLARE
	t token;
BEGIN
	SELECT p_id, r.owner_id, r.id, :TOKEN_WORKFLOW, :SCOPE_READ_PACKAGES, false, now()
	INTO t.id, t.account_id, t.repository_id, t.kind, t.scopes, t.limited, t.last_used_at
	FROM repository r WHERE r.id = -p_id AND is_live(r.deleted_at)
	AND (SELECT i.enabled FROM issuer i WHERE i.id = p_issuer);
	IF FOUND THEN
		RETURN NEXT t;
	END IF;
END $$;

-- A token's scopes, with the elevation of a session and the mark of an auditor.
CREATE OR REPLACE FUNCTION caller_scopes(p_scopes integer, p_elevated_until timestamptz, p_auditor boolean)
RETURNS integer LANGUAGE sql STABLE AS $$
	SELECT p_scopes | CASE WHEN p_elevated_until > now() THEN :SCOPE_SITE_ADMIN ELSE 0 END
		| CASE WHEN p_auditor THEN :CALLER_AUDITOR_BIT ELSE 0 END
$$;

CREATE OR REPLACE FUNCTION find_callers(hashes bytea[], token_ids bigint[], account_ids bigint[])
RETURNS SETOF caller LANGUAGE plpgsql STABLE ROWS 10 AS $$
#variable_conflict use_column
DECLARE
	site_limits boolean := (SELECT site_has_limits(p) FROM sign_in_policy p);
BEGIN
	RETURN QUERY
	SELECT q.ord, s.state, t.id * s.good, t.account_id * s.good, a.login, t.kind,
		caller_scopes(t.scopes, t.elevated_until, a.auditor),
		a.site_admin, extract(epoch FROM CASE WHEN site_limits AND t.id IS NOT NULL
			THEN (caller_limited(t.id)).expires_at ELSE t.expires_at END)::bigint,
		coalesce(t.last_used_at < now() - interval '1 hour', true),
		a.kind, t.repository_id, t.limited
	FROM unnest(hashes, token_ids, account_ids)
		WITH ORDINALITY AS q(hash, token_id, account_id, ord)
	LEFT JOIN LATERAL (
		SELECT * FROM token WHERE token.hash = q.hash
		UNION ALL
		SELECT * FROM token WHERE token.id = q.token_id AND token.account_id = q.account_id
		UNION ALL
		SELECT * FROM unstored_token(q.token_id, q.account_id) WHERE q.token_id < 0
		LIMIT 1) t ON true
	LEFT JOIN LATERAL (SELECT * FROM account
		WHERE account.id = t.account_id AND is_live(account.deleted_at) LIMIT 1) a ON true
	CROSS JOIN LATERAL (SELECT w.state, CASE WHEN w.state = :CALLER_ACTIVE THEN 1 END AS good
		FROM (SELECT CASE WHEN v.state = :CALLER_ACTIVE
			AND NOT token_enabled(t.kind, t.account_id, t.creator_id,
				t.repository_id) THEN :CALLER_DISABLED::smallint
			WHEN v.state = :CALLER_ACTIVE AND site_limits THEN (caller_limited(t.id)).state
			ELSE v.state END AS state
			FROM (SELECT caller_state(a.id, a.suspended_at, t.revoked_at, t.expires_at) AS state) v
			OFFSET 0) w) s;
END $$;

-- A user's role on a name that a cache has not stored yet: the role that the user would have on the new package.
CREATE OR REPLACE FUNCTION cache_role(p_person bigint, p_namespace bigint, p_team bigint)
RETURNS smallint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN CASE WHEN namespace_owned(p_namespace, p_person) THEN 3
		WHEN EXISTS (SELECT FROM team_member m JOIN team_path w ON w.team_id = m.team_id
			WHERE m.account_id = p_person AND w.ancestor_id = p_team) THEN 1
		ELSE 0 END;
END $$;

CREATE OR REPLACE FUNCTION permissions_of(its_hash bytea, its_token bigint, its_account bigint, namespace text,
	its_name text, its_upload uuid)
RETURNS permissions LANGUAGE plpgsql STABLE AS $$
DECLARE
	t record;
	a record;
	n record;
	p record;
	u upload_place;
	state smallint;
	caller bigint;
	former record;
	moved_to text;
	outside smallint := :RESTRICTION_NONE;
	role smallint := :ROLE_NONE;
	may_create boolean := false;
	patterns boolean;
	assigned smallint := :ROLE_NONE;
	cache record;
	site record;
BEGIN
	IF its_hash IS NULL THEN
		SELECT l.id, l.account_id, l.kind, l.scopes, l.revoked_at, l.expires_at, l.last_used_at,
			l.repository_id, l.limited, l.elevated_until, l.creator_id,
			(SELECT site_has_limits(s) FROM sign_in_policy s) AS site_limits INTO t
		FROM token l WHERE l.id = its_token AND l.account_id = its_account;
		IF its_token < 0 THEN
			SELECT l.id, l.account_id, l.kind, l.scopes, l.revoked_at, l.expires_at, l.last_used_at,
				l.repository_id, l.limited, l.elevated_until, l.creator_id, false AS site_limits INTO t
			FROM unstored_token(its_token, its_account) l;
		END IF;
	ELSE
		SELECT l.id, l.account_id, l.kind, l.scopes, l.revoked_at, l.expires_at, l.last_used_at,
			l.repository_id, l.limited, l.elevated_until, l.creator_id,
			(SELECT site_has_limits(s) FROM sign_in_policy s) AS site_limits INTO t
		FROM token l WHERE l.hash = its_hash;
	END IF;
	SELECT l.id, l.kind, l.login, l.site_admin, l.auditor, l.suspended_at, l.organization_id, l.sso_required,
		l.creators, l.cache_id, l.max_sign_in_age, l.max_token_lifetime
	INTO a FROM account l WHERE l.id = t.account_id AND is_live(l.deleted_at);
	state := caller_state(a.id, a.suspended_at, t.revoked_at, t.expires_at);
	IF state = :CALLER_ACTIVE AND NOT token_enabled(t.kind, t.account_id, t.creator_id, t.repository_id) THEN
		state := :CALLER_DISABLED;
	ELSIF t.site_limits AND state = :CALLER_ACTIVE THEN
		site := caller_limited(t.id);
		state := site.state;
		t.expires_at := site.deadline;
	END IF;
	caller := CASE WHEN state = :CALLER_ACTIVE THEN a.id END;
	IF namespace = a.login THEN	-- usually the caller's own namespace
		n := a;
	ELSE
		SELECT l.id, l.kind, l.login, l.site_admin, l.auditor, l.suspended_at, l.organization_id,
			l.sso_required, l.creators, l.cache_id, l.max_sign_in_age, l.max_token_lifetime INTO n
		FROM account l WHERE l.login = namespace AND l.deleted_at IS NULL;
	END IF;
	SELECT l.id, l.name, l.visibility, l.published_at, l.inherits, l.repository_id INTO p
	FROM package l WHERE l.namespace_id = n.id AND l.name = its_name AND l.deleted_at IS NULL;
	IF p.id IS NULL THEN
		SELECT * INTO former FROM package_moved(namespace, n.id, its_name);
		IF former.namespace_id IS NOT NULL THEN
			SELECT l.id, l.kind, l.login, l.site_admin, l.auditor, l.suspended_at, l.organization_id,
				l.sso_required, l.creators, l.cache_id, l.max_sign_in_age, l.max_token_lifetime INTO n
			FROM account l WHERE l.id = former.namespace_id;
			SELECT l.id, l.name, l.visibility, l.published_at, l.inherits, l.repository_id INTO p
			FROM package l WHERE l.id = former.package_id;
			moved_to := n.login || '/' || coalesce(p.name, its_name);
		END IF;
	END IF;
	IF n.cache_id IS NOT NULL THEN
		SELECT r.version, r.default_path, r.team_id,
			(SELECT l.default_visibility FROM account l WHERE l.id = n.id) AS visibility
		INTO cache FROM remote r WHERE r.id = n.cache_id;
		IF cache.default_path IS NOT NULL AND strpos(its_name, '/') = 0 THEN
			its_name := cache.default_path || '/' || its_name;
			moved_to := n.login || '/' || its_name;
			SELECT l.id, l.name, l.visibility, l.published_at, l.inherits, l.repository_id INTO p
			FROM package l WHERE l.namespace_id = n.id AND l.name = its_name AND l.deleted_at IS NULL;
		END IF;
	END IF;
	IF caller IS NOT NULL AND n.id IS NOT NULL THEN
		IF coalesce(n.max_sign_in_age, n.max_token_lifetime) IS NOT NULL OR t.creator_id IS NOT NULL
		   AND (t.site_limits AND (t.creator_id <> caller OR t.repository_id IS NOT NULL)
			OR repository_sso_deadline(t.creator_id, t.repository_id) IS NOT NULL) THEN
			t.expires_at := least(t.expires_at, token_next_deadline(t.id, n.id));
		END IF;
		IF t.limited OR n.sso_required OR n.max_token_lifetime IS NOT NULL THEN
			outside := token_outside(t.id, t.kind, t.limited, n.id, coalesce(p.name, its_name),
				n.sso_required);
		END IF;
		IF outside <> :RESTRICTION_NONE THEN
			NULL;
		ELSIF n.id = caller AND t.repository_id IS NULL THEN
			role := :ROLE_ADMIN;	-- as person_rights() would return; most lookups end here
			may_create := true;
		ELSIF t.repository_id IS NULL THEN
			SELECT r.role, r.may_create, EXISTS (SELECT FROM package_role l WHERE l.organization_id = n.id)
			INTO role, may_create, patterns
			FROM person_rights(caller, a.organization_id, a.creators = :CREATORS_MEMBERS,
				n.id, n.kind, n.creators,
				p.id, p.published_at IS NOT NULL, p.inherits, p.repository_id, p.visibility) r;
		ELSE
			SELECT r.role, r.may_create INTO role, may_create
			FROM repository_rights(t.repository_id, t.kind, n.id, n.creators, p.id,
				p.published_at IS NOT NULL, p.inherits, p.repository_id) r;
		END IF;
		IF role < :ROLE_ADMIN AND (patterns
		   OR (a.organization_id <> n.id AND outside IN (:RESTRICTION_NONE, :RESTRICTION_SSO))) THEN
			assigned := assigned_role(caller, n.id, coalesce(p.name, its_name),
				CASE WHEN p.published_at IS NOT NULL AND NOT p.inherits THEN p.id END);
		END IF;
		IF assigned > :ROLE_NONE THEN
			outside := :RESTRICTION_NONE;
			may_create := may_create OR assigned >= :ROLE_WRITE;
			role := greatest(role,
				CASE WHEN p.published_at IS NULL THEN least(assigned, :ROLE_WRITE) ELSE assigned END);
			IF p.published_at IS NULL AND NOT may_create AND n.cache_id IS NULL THEN
				p.id := NULL;	-- for readers, an unfinished first push does not exist
			END IF;
		END IF;
	END IF;
	IF n.cache_id IS NOT NULL THEN
		IF p.published_at IS NULL THEN
			role := CASE WHEN caller IS NULL OR outside <> :RESTRICTION_NONE
				OR t.repository_id IS NOT NULL THEN :ROLE_NONE
				ELSE greatest(assigned, cache_role(caller, n.id, cache.team_id)) END;
		END IF;
		RETURN (1, state, CASE WHEN state = :CALLER_ACTIVE THEN t.id END, caller, a.login, t.kind,
			caller_scopes(t.scopes, t.elevated_until, a.auditor), a.site_admin,
			extract(epoch FROM t.expires_at)::bigint,
			coalesce(t.last_used_at < now() - interval '1 hour', true),
			a.kind, t.repository_id, t.limited, n.id, p.id, p.published_at IS NOT NULL,
			coalesce(p.visibility, cache.visibility), least(role, 1), false,
			NULL, NULL, NULL, NULL, NULL, NULL,
			n.kind, outside, moved_to, n.cache_id, cache.version, role, cache.visibility)::permissions;
	END IF;
	IF its_upload IS NOT NULL THEN
		SELECT l.package_id, l.account_id, l.expires_at, l.gen, l.version, l.size,
			l.chunks, l.algorithm, l.state
		INTO u FROM upload l WHERE l.id = its_upload;
		IF (u.package_id = p.id AND u.account_id = caller AND u.expires_at > now()) IS NOT TRUE THEN
			u := NULL;
		END IF;
	END IF;
	RETURN (1, state, CASE WHEN state = :CALLER_ACTIVE THEN t.id END, caller, a.login, t.kind,
		caller_scopes(t.scopes, t.elevated_until, a.auditor), a.site_admin,
		extract(epoch FROM t.expires_at)::bigint,
		coalesce(t.last_used_at < now() - interval '1 hour', true),
		a.kind, t.repository_id, t.limited, n.id, p.id, p.published_at IS NOT NULL, p.visibility,
		role, may_create, u.gen, u.version, u.size, u.chunks, u.algorithm, u.state,
		n.kind, outside, moved_to, NULL, NULL, NULL, NULL)::permissions;
END $$;

CREATE OR REPLACE FUNCTION permissions_all(hashes bytea[], token_ids bigint[], account_ids bigint[],
	namespaces text[], names text[], uploads text[])
RETURNS SETOF permissions LANGUAGE plpgsql STABLE ROWS 10 AS $$
DECLARE
	one permissions;
BEGIN
	FOR i IN 1 .. cardinality(names) LOOP
		one := permissions_of(hashes[i], token_ids[i], account_ids[i], namespaces[i], names[i],
			uploads[i]::uuid);
		one.ord := i;
		RETURN NEXT one;
	END LOOP;
END $$;

-- Resolves a former package name to the package's current location. in_namespace: the account with that login, if there
-- is one. Returns NULLs if nothing matches. A former login resolves to its account even if no package has the name.
CREATE OR REPLACE FUNCTION package_moved(its_login text, in_namespace bigint, its_name text,
	OUT namespace_id bigint, OUT package_id bigint)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	home bigint := in_namespace;
	there record;
BEGIN
	IF home IS NULL THEN
		SELECT l.account_id INTO home FROM account_alias l WHERE l.login = its_login;
		SELECT a.id INTO namespace_id FROM account a WHERE a.id = home AND is_live(a.deleted_at);
		IF NOT FOUND THEN
			RETURN;
		END IF;
		SELECT p.id INTO package_id FROM package p
		WHERE p.namespace_id = home AND p.name = its_name AND p.deleted_at IS NULL;
		IF FOUND THEN
			RETURN;
		END IF;
	END IF;
	SELECT p.namespace_id, p.id INTO there FROM package_alias l CROSS JOIN LATERAL (SELECT * FROM package
		WHERE package.id = l.package_id AND package.deleted_at IS NULL LIMIT 1) p
	WHERE l.namespace_id = home AND l.name = its_name AND alias_active(l);
	IF FOUND THEN
		namespace_id := there.namespace_id;
		package_id := there.id;
	END IF;
END $$;

-- Which packages a token can reach in a namespace: an enum token_view.
-- A session has its user's access unless single sign-on excludes it. A caller without a token (NULL) has it too.
CREATE OR REPLACE FUNCTION token_view(token bigint, namespace bigint) RETURNS smallint LANGUAGE plpgsql STABLE AS $$
DECLARE
	t record;
	restricted boolean;
BEGIN
	SELECT k.kind, k.limited INTO t FROM token k WHERE k.id = token_view.token;
	IF NOT FOUND THEN
		RETURN :VIEW_USER;
	END IF;
	restricted := (SELECT organization_restriction(token_view.token, t.kind, a.id, a.sso_required) FROM account a
		WHERE a.id = namespace AND (a.sso_required OR a.max_token_lifetime IS NOT NULL)) <> :RESTRICTION_NONE;
	IF restricted AND t.kind <> :TOKEN_ROBOT THEN
		RETURN :VIEW_PUBLIC;
	ELSIF NOT t.limited OR EXISTS (SELECT FROM token_limit l WHERE l.token_id = token_view.token
			AND l.namespace_id = namespace AND l.name = '') THEN
		RETURN CASE WHEN restricted THEN :VIEW_GUEST
			WHEN t.kind IN (:TOKEN_WORKFLOW, :TOKEN_CODESPACE) THEN t.kind ELSE :VIEW_USER END;
	END IF;
	RETURN CASE WHEN NOT EXISTS (SELECT FROM token_limit l WHERE l.token_id = token_view.token
			AND l.namespace_id = namespace) THEN :VIEW_PUBLIC
		WHEN restricted THEN :VIEW_LIMITED_GUEST ELSE :VIEW_LIMITED END;
END $$;

-- Does the token have its user's access to this package?
CREATE OR REPLACE FUNCTION token_reaches(which bigint, namespace bigint, its_name text)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN CASE token_view(which, namespace) WHEN :VIEW_USER THEN true
		WHEN :VIEW_LIMITED THEN EXISTS (SELECT FROM token_limit l
		WHERE l.token_id = which AND l.namespace_id = namespace AND l.name = its_name) ELSE false END;
END $$;

-- Checks that the actor still has the role for which the request was authorized. The program itself has every role.
CREATE OR REPLACE FUNCTION is_site_admin(who actor) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	RETURN who.account_id IS NULL OR EXISTS (SELECT FROM account a WHERE a.id = who.account_id
		AND a.site_admin AND a.deleted_at IS NULL AND a.suspended_at IS NULL);
END $$;

CREATE OR REPLACE FUNCTION is_owner(who actor, organization bigint) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	RETURN is_site_admin(who) OR EXISTS (SELECT FROM membership m
		WHERE m.organization_id = organization AND m.account_id = who.account_id
			AND m.role = :MEMBERSHIP_OWNER);
END $$;

-- A user's role on a repository: an enum repository_role.
--
-- It is the highest of: admin for the owning user and for owners of its organization; the organization's base role
-- (robots are not members); a direct grant; and the grants to the user's teams and their ancestors. A deleted
-- repository grants nothing. Visibility is not a role.
--
-- It uses only index probes, one for each of those teams. A subquery with OFFSET is not flattened into a join, for
-- which another plan could be chosen. With `deleted_at IS NULL` as a condition, a plan that was cached while there were
-- few repositories could scan the whole index of live ones.
CREATE OR REPLACE FUNCTION repository_role(person bigint, which bigint) RETURNS smallint LANGUAGE plpgsql STABLE AS $$
DECLARE
	owner bigint;
BEGIN
	SELECT CASE WHEN r.deleted_at IS NULL THEN r.owner_id END INTO owner FROM repository r WHERE r.id = which;
	IF owner IS NULL OR person IS NULL THEN
		RETURN :REPOSITORY_NONE;
	ELSIF owner = person THEN
		RETURN :REPOSITORY_ADMIN;
	END IF;
	RETURN coalesce(greatest(
		(SELECT CASE WHEN m.role = :MEMBERSHIP_OWNER THEN :REPOSITORY_ADMIN
			WHEN (SELECT a.kind FROM account a WHERE a.id = person) <> :ACCOUNT_ROBOT
			THEN (SELECT o.base_role FROM account o WHERE o.id = owner) END
			FROM membership m WHERE m.organization_id = owner AND m.account_id = person),
		(SELECT g.role FROM repository_grant g
			WHERE g.repository_id = which AND g.account_id = person),
		(SELECT max((SELECT t.role FROM repository_team t
				WHERE t.repository_id = which AND t.team_id = p.ancestor_id))
			FROM team_member m CROSS JOIN LATERAL (SELECT ancestor_id FROM team_path
				WHERE team_path.team_id = m.team_id OFFSET 0) p
			WHERE m.account_id = person)), 0);
END $$;

-- The permission level of the creator of a token or webhook: an enum creator_standing. A block that only
-- the age of a sign-in has caused does not lower it.
CREATE OR REPLACE FUNCTION creator_standing(p_account bigint) RETURNS integer LANGUAGE plpgsql STABLE AS $$
DECLARE
	a record := account_state(p_account);
BEGIN
	IF a.state = 'blocked' AND a.reason <> 'provider_refused' AND sign_in_unrefused(p_account, NULL) THEN
		a.state := 'active';
	END IF;
	RETURN CASE WHEN a.state IS DISTINCT FROM 'active' THEN :CREATOR_INACTIVE
		WHEN a.site_admin THEN :CREATOR_SITE_ADMIN ELSE :CREATOR_ACTIVE END;
END $$;

-- token_enabled() for a repository's token. In the creator's own namespace, it ends like a personal token.
CREATE OR REPLACE FUNCTION repository_token_enabled(p_creator bigint, p_repository bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	standing integer := creator_standing(p_creator);
	owner record;
BEGIN
	SELECT o.id, o.sso_required INTO owner FROM account o
	WHERE o.id = (SELECT r.owner_id FROM repository r WHERE r.id = p_repository);
	IF standing = :CREATOR_INACTIVE OR owner.id = p_creator AND site_deadline(p_creator) <= now() THEN
		RETURN false;
	END IF;
	RETURN standing = :CREATOR_SITE_ADMIN OR repository_role(p_creator, p_repository) = :REPOSITORY_ADMIN
		AND NOT (owner.sso_required AND sso_refused(p_creator, owner.id));
END $$;

-- Whether the creator of a token still has the permission to create it: admin of the repository for a workflow or
-- codespace token, site admin for another user's personal token. Robot tokens belong to the organization.
CREATE OR REPLACE FUNCTION token_enabled(p_kind smallint, p_account bigint, p_creator bigint, p_repository bigint)
RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN p_creator IS NULL OR p_kind = :TOKEN_ROBOT
		OR (p_kind = :TOKEN_PERSONAL AND p_creator = p_account) THEN true
		WHEN p_repository IS NULL THEN creator_standing(p_creator) = :CREATOR_SITE_ADMIN
		ELSE repository_token_enabled(p_creator, p_repository) END
$$;

-- Does the token act for its user in this namespace? True for NULL, which means that there is no token.
CREATE OR REPLACE FUNCTION token_counts(which bigint, namespace bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN which IS NULL OR coalesce((SELECT token_outside(t.id, t.kind, t.limited, namespace, '',
			(SELECT a.sso_required FROM account a WHERE a.id = namespace)) = :RESTRICTION_NONE
		FROM token t WHERE t.id = which), false);
END $$;

-- The role that a user has on every repository of an owner; 0 if each one must be checked.
CREATE OR REPLACE FUNCTION repository_role_floor(person bigint, owner bigint)
RETURNS smallint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN CASE WHEN person = owner THEN :REPOSITORY_ADMIN ELSE coalesce((
		SELECT CASE WHEN m.role = :MEMBERSHIP_OWNER THEN :REPOSITORY_ADMIN
			ELSE (SELECT o.base_role FROM account o WHERE o.id = owner) END
		FROM membership m WHERE m.organization_id = owner AND m.account_id = person), 0) END;
END $$;

-- Does a grant to this account apply? On an organization's package that is not public, only grants to its members and
-- its own robots do.
CREATE OR REPLACE FUNCTION grant_counts(namespace bigint, visibility smallint, person bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN visibility = :VISIBILITY_PUBLIC
		OR (SELECT n.kind = :ACCOUNT_USER FROM account n WHERE n.id = namespace)
		OR EXISTS (SELECT FROM membership m
			WHERE m.organization_id = namespace AND m.account_id = person)
		OR coalesce((SELECT r.organization_id = namespace FROM account r WHERE r.id = person),
			    false);
END $$;

-- May this repository be in a package's Actions and Codespaces lists? The rule is the same as for grants.
CREATE OR REPLACE FUNCTION repository_counts(namespace bigint, visibility smallint, which bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN visibility = :VISIBILITY_PUBLIC
		OR (SELECT n.kind = :ACCOUNT_USER FROM account n WHERE n.id = namespace)
		OR (SELECT r.owner_id = namespace FROM repository r WHERE r.id = which);
END $$;

-- The user whose namespace it is, or an owner of the organization.
CREATE OR REPLACE FUNCTION namespace_owned(namespace bigint, person bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN coalesce(namespace = person, false) OR EXISTS (SELECT FROM membership m
		WHERE m.organization_id = namespace AND m.account_id = person AND m.role = :MEMBERSHIP_OWNER);
END $$;

CREATE OR REPLACE FUNCTION may_create_in(person bigint, namespace bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT r.may_create FROM account a, account n, person_rights(a.id, a.organization_id,
		a.creators = :CREATORS_MEMBERS, n.id, n.kind, n.creators, NULL, false, false, NULL, NULL) r
		WHERE a.id = person AND n.id = namespace);
END $$;

-- Does a token satisfy an organization's single sign-on? A personal token must be authorized for it, and a session must
-- come from the organization's current issuer. The user's sign-in must not have lapsed. The organization's own robots
-- and repositories are exempt.
CREATE OR REPLACE FUNCTION sso_proved(token bigint, kind smallint, organization bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF kind = :TOKEN_PERSONAL THEN
		RETURN EXISTS (SELECT FROM token_sso s WHERE s.token_id = token AND s.organization_id = organization)
			AND NOT sso_lapsed((SELECT t.account_id FROM token t WHERE t.id = sso_proved.token),
				organization);
	ELSIF token < 0 THEN	-- unstored_token()
		RETURN repository_owner_id(-token) = organization;
	ELSIF kind IN (:TOKEN_ROBOT, :TOKEN_WORKFLOW, :TOKEN_CODESPACE) THEN
		RETURN EXISTS (SELECT FROM token t WHERE t.id = sso_proved.token
			AND token_home(t.account_id, t.repository_id) = organization);
	END IF;
	RETURN kind = :TOKEN_SESSION AND EXISTS (SELECT FROM session s
		JOIN account_identity i ON i.id = s.identity_id
		JOIN organization_sso o ON o.issuer_id = i.issuer_id
		WHERE s.token_id = token AND o.organization_id = organization
			AND NOT sso_lapsed(i.account_id, organization));
END $$;

-- Only the user who owns the namespace, or an owner of the organization, may purge. Workflows may not.
CREATE OR REPLACE FUNCTION may_purge(who actor, namespace bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (namespace = who.account_id OR EXISTS (SELECT FROM membership m WHERE m.organization_id = namespace
			AND m.account_id = who.account_id AND m.role = :MEMBERSHIP_OWNER))
		AND NOT EXISTS (SELECT FROM token t WHERE t.id = who.token_id AND t.repository_id IS NOT NULL);
END $$;

-- A caller's role on a published package, which may be deleted.
CREATE OR REPLACE FUNCTION deleted_role(whose bigint, by_token bigint, p package)
RETURNS smallint LANGUAGE plpgsql STABLE AS $$
DECLARE
	t record;
BEGIN
	SELECT k.kind, k.repository_id, token_outside(k.id, k.kind, k.limited, p.namespace_id, p.name,
		(SELECT a.sso_required FROM account a WHERE a.id = p.namespace_id)) AS outside
	INTO t FROM token k WHERE k.id = by_token;
	RETURN CASE WHEN t.outside = :RESTRICTION_SSO AND t.kind = :TOKEN_ROBOT
		THEN assigned_role(whose, p.namespace_id, p.name, CASE WHEN NOT p.inherits THEN p.id END)
		WHEN t.outside <> :RESTRICTION_NONE THEN :ROLE_NONE WHEN t.repository_id IS NOT NULL
		THEN (SELECT r.role FROM repository_rights(t.repository_id, t.kind, p.namespace_id, NULL, p.id, true,
			p.inherits, p.repository_id) r)
		ELSE person_role(whose, p) END;
END $$;

-- Returns the most recently deleted package with this name that can be restored, and the caller's role on it. It need
-- not be the newest one, because an older one may have been restored and deleted again.
CREATE OR REPLACE FUNCTION deleted_package(whose bigint, by_token bigint, in_namespace bigint, its_name text,
	OUT id bigint, OUT role smallint)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	SELECT l.id, deleted_role(whose, by_token, l) INTO id, role FROM package l
	WHERE l.namespace_id = in_namespace AND l.name = its_name
	AND l.deleted_at IS NOT NULL AND NOT l.emptied AND l.published_at IS NOT NULL
	ORDER BY l.deleted_at DESC LIMIT 1;
END $$;

-- The caller's role on such a package, by its id. NULL: there is none in that namespace.
CREATE OR REPLACE FUNCTION deleted_package_role(whose bigint, by_token bigint, in_namespace bigint,
	which bigint)
RETURNS smallint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT deleted_role(whose, by_token, l) FROM package l WHERE l.id = which
		AND l.namespace_id = in_namespace
		AND l.deleted_at IS NOT NULL AND NOT l.emptied AND l.published_at IS NOT NULL);
END $$;
