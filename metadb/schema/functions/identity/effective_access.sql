-- The list of who can access which package. This file only finds the candidates; rights.sql decides their roles.
--
-- The list is ordered by namespace ID, package name and key. A key is an enum access_holder followed by an ID. The
-- empty name holds a namespace's roles on patterns, and namespace 0 holds the site administrators and auditors.
--
-- The full form has an entry for each account with a role. The compact form has one for the owners, one for all members
-- and one for each team with a grant, and names only the accounts that have a grant of their own.

CREATE OR REPLACE FUNCTION access_key(p_holder integer, p_id bigint) RETURNS bigint LANGUAGE sql IMMUTABLE AS $$
	SELECT (p_holder::bigint << 52) + p_id
$$;

-- The candidates of both forms. Each source reads at most p_limit rows. The function is inlined.
CREATE OR REPLACE FUNCTION access_grantees(p package, p_after bigint, p_limit integer)
RETURNS TABLE (holder integer, id bigint) LANGUAGE sql STABLE AS $$
	VALUES (:HOLDER_EVERYONE, 0), (:HOLDER_ACCOUNT, p.namespace_id), (:HOLDER_CODESPACE, p.repository_id)
	UNION ALL (SELECT :HOLDER_WORKFLOW, repository_id FROM package_actions WHERE package_id = p.id
		AND repository_id > p_after - access_key(:HOLDER_WORKFLOW, 0) ORDER BY 2 LIMIT p_limit)
	UNION ALL (SELECT :HOLDER_CODESPACE, repository_id FROM package_codespace WHERE package_id = p.id
		AND repository_id > p_after - access_key(:HOLDER_CODESPACE, 0) ORDER BY 2 LIMIT p_limit)
	UNION ALL SELECT :HOLDER_ACCOUNT, robot_id FROM package_role
		WHERE organization_id = p.namespace_id AND robot_id IS NOT NULL AND p.name LIKE glob_like(pattern)
	UNION ALL (SELECT :HOLDER_ACCOUNT, account_id FROM package_grant WHERE package_id = p.id
		AND account_id > p_after - access_key(:HOLDER_ACCOUNT, 0) ORDER BY 2 LIMIT p_limit)
	UNION ALL (SELECT :HOLDER_ACCOUNT, account_id FROM repository_grant
		WHERE p.inherits AND repository_id = p.repository_id
		AND account_id > p_after - access_key(:HOLDER_ACCOUNT, 0) ORDER BY 2 LIMIT p_limit)
$$;

-- The next keys that may have a role on a package in the compact form.
CREATE OR REPLACE FUNCTION access_compact_candidates(p package, p_after bigint, p_limit integer)
RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN ARRAY(SELECT DISTINCT access_key(c.holder, c.id) FROM (
		SELECT * FROM access_grantees(p, p_after, p_limit)
		UNION ALL SELECT :HOLDER_TEAM, g.team_id FROM team_grants(p) g
		UNION ALL VALUES (:HOLDER_OWNERS, p.namespace_id), (:HOLDER_MEMBERS, p.namespace_id)
	) c (holder, id) WHERE access_key(c.holder, c.id) > p_after ORDER BY 1 LIMIT p_limit);
END $$;

-- The same in the full form. If too many teams have a role to merge their members, the whole organization is a
-- candidate.
CREATE OR REPLACE FUNCTION access_candidates(p package, p_after bigint, p_limit integer)
RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
DECLARE
	teams bigint[] := ARRAY(SELECT w.team_id FROM team_grants(p) g
		CROSS JOIN LATERAL (SELECT team_id FROM team_path WHERE ancestor_id = g.team_id OFFSET 0) w LIMIT 101);
	many boolean := cardinality(teams) > 100;
	all_members boolean := many
		OR p.inherits AND (SELECT base_role > :REPOSITORY_NONE FROM account WHERE id = p.namespace_id);
	last_account bigint := p_after - access_key(:HOLDER_ACCOUNT, 0);
BEGIN
	RETURN ARRAY(SELECT DISTINCT access_key(c.holder, c.id) FROM (
		SELECT * FROM access_grantees(p, p_after, p_limit)
		UNION ALL SELECT :HOLDER_TEAM, unnest(teams)
		UNION ALL SELECT :HOLDER_TEAM, id FROM team WHERE many AND organization_id = p.namespace_id
			AND p_after < access_key(:HOLDER_TEAM + 1, 0)
		UNION ALL SELECT :HOLDER_ACCOUNT, m.account_id
			FROM unnest(ARRAY[:MEMBERSHIP_OWNER, CASE WHEN all_members THEN :MEMBERSHIP_MEMBER END]) r
			CROSS JOIN LATERAL (SELECT account_id FROM membership WHERE organization_id = p.namespace_id
				AND (role, account_id) > (r, last_account) AND role <= r
				ORDER BY role, account_id LIMIT p_limit) m
		UNION ALL SELECT :HOLDER_ACCOUNT, m.account_id FROM unnest(teams) t
			CROSS JOIN LATERAL (SELECT account_id FROM team_member
				WHERE NOT many AND team_id = t AND account_id > last_account ORDER BY 1 LIMIT p_limit) m
		UNION ALL SELECT :HOLDER_ACCOUNT, id FROM account WHERE many AND organization_id = p.namespace_id
	) c (holder, id) WHERE access_key(c.holder, c.id) > p_after ORDER BY 1 LIMIT p_limit);
END $$;

-- A candidate's role; NULL is none.
CREATE OR REPLACE FUNCTION access_role(p package, p_holder integer, p_id bigint)
RETURNS smallint LANGUAGE plpgsql STABLE AS $$
BEGIN
	CASE p_holder WHEN :HOLDER_EVERYONE THEN
		RETURN CASE WHEN p.visibility <> :VISIBILITY_PRIVATE THEN :ROLE_READ END;
	WHEN :HOLDER_PATTERN THEN
		RETURN (SELECT role FROM package_role WHERE id = p_id);
	WHEN :HOLDER_TEAM THEN
		RETURN (SELECT max(role) FROM team_reasons(p_id, p));
	WHEN :HOLDER_OWNERS THEN
		RETURN (SELECT :ROLE_ADMIN FROM account WHERE id = p_id AND kind = :ACCOUNT_ORGANIZATION);
	WHEN :HOLDER_MEMBERS THEN
		RETURN (SELECT role FROM base_reasons(p));
	WHEN :HOLDER_PUSH_RULE THEN
		RETURN :ROLE_READ;
	WHEN :HOLDER_ACCOUNT THEN
		RETURN (SELECT account_role(a, p) FROM account a
			WHERE a.id = p_id AND a.kind <> :ACCOUNT_ORGANIZATION AND is_live(a.deleted_at));
	WHEN :HOLDER_WORKFLOW, :HOLDER_CODESPACE THEN
		-- A negated repository ID stands for any token of that repository, as in unstored_token().
		RETURN (SELECT r.role FROM account n,
			CAST(CASE p_holder WHEN :HOLDER_WORKFLOW THEN :TOKEN_WORKFLOW
				ELSE :TOKEN_CODESPACE END AS smallint) k,
			repository_rights(p_id, k, n.id, n.creators, p.id, true, p.inherits, p.repository_id) r
			WHERE n.id = p.namespace_id AND (account_state(repository_owner_id(p_id))).state <> 'suspended'
			AND organization_restriction(-p_id, k, n.id, n.sso_required) = :RESTRICTION_NONE);
	ELSE
		RETURN NULL;
	END CASE;
END $$;

-- The candidates at one place in the list. p_only: the keys that a filter selects, or NULL.
CREATE OR REPLACE FUNCTION access_keys(p_namespace bigint, p package, p_only bigint[], p_after bigint, p_limit integer)
RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
DECLARE
	only_account bigint := p_only[1] - access_key(:HOLDER_ACCOUNT, 0);
	only_team bigint := p_only[1] - access_key(:HOLDER_TEAM, 0);
BEGIN
	IF p_namespace = 0 THEN
		RETURN ARRAY((SELECT access_key(:HOLDER_SITE_ADMIN, id) FROM account
			WHERE site_admin AND deleted_at IS NULL AND id > p_after - access_key(:HOLDER_SITE_ADMIN, 0)
			AND (p_only IS NULL OR id = only_account) ORDER BY id LIMIT p_limit)
			UNION ALL (SELECT access_key(:HOLDER_AUDITOR, id) FROM account
			WHERE auditor AND id > p_after - access_key(:HOLDER_AUDITOR, 0)
			AND (p_only IS NULL OR id = only_account) ORDER BY id LIMIT p_limit)
			ORDER BY 1 LIMIT p_limit);
	ELSIF p.id IS NULL THEN
		RETURN ARRAY(SELECT access_key(:HOLDER_PATTERN, id) FROM package_role
			WHERE organization_id = p_namespace AND id > p_after - access_key(:HOLDER_PATTERN, 0)
			AND (p_only IS NULL OR robot_id = only_account OR team_id IN (
				SELECT h.team_id FROM held_roles(only_account) h
				UNION ALL SELECT w.ancestor_id FROM team_path w WHERE w.team_id = only_team))
			ORDER BY id LIMIT p_limit);
	ELSIF p.published_at IS NULL THEN
		RETURN '{}';
	ELSIF p_only IS NULL THEN
		RETURN access_candidates(p, p_after, p_limit);
	END IF;
	RETURN ARRAY(SELECT k FROM unnest(p_only) k WHERE k > p_after ORDER BY k LIMIT p_limit);
END $$;

-- Up to p_limit entries after a position, for the site, a namespace or one of its packages. Unless the list ends here,
-- a last row without a holder has the position from which to continue. The budget can make a page short or empty.
CREATE OR REPLACE FUNCTION access_page(p_namespace bigint, p_package text, p_only bigint[], p_after_namespace bigint,
	p_after_name text, p_after_key bigint, p_limit integer, p_compact boolean, p_push_rules boolean)
RETURNS TABLE (at_namespace bigint, at_name text, at_key bigint, holder integer, holder_id bigint, package_id bigint,
	role smallint)
LANGUAGE plpgsql STABLE ROWS 10 AS $$
DECLARE
	budget integer := 1500;
	p package;
	keys bigint[];
	wanted integer;
	all_holders boolean;
BEGIN
	-- The position comes from the client, and must not lead out of the namespace or the package.
	at_namespace := CASE WHEN p_after_namespace = 0 THEN 0 ELSE coalesce(p_namespace, p_after_namespace) END;
	at_name := coalesce(p_package, p_after_name);
	at_key := p_after_key;
	<<walk>> WHILE budget > 0 LOOP
		SELECT * INTO p FROM package l
		WHERE l.namespace_id = at_namespace AND l.name = at_name AND l.deleted_at IS NULL;
		wanted := greatest(p_limit + 1, 20);
		keys := '{}';
		IF at_namespace = 0 OR (p.id IS NOT NULL OR at_name = '')
		   AND (SELECT is_live(n.deleted_at) FROM account n WHERE n.id = at_namespace) THEN
			all_holders := p_only IS NULL AND p.published_at IS NOT NULL;
			keys := CASE WHEN p_compact AND all_holders THEN access_compact_candidates(p, at_key, wanted)
				ELSE access_keys(at_namespace, p, p_only, at_key, wanted) END;
			IF p_push_rules AND all_holders THEN	-- their keys are the highest
				keys := keys || ARRAY(SELECT access_key(:HOLDER_PUSH_RULE, r.id) FROM remote r
					WHERE r.account_id = at_namespace AND r.mode = :REMOTE_PUSH
					AND r.id > at_key - access_key(:HOLDER_PUSH_RULE, 0)
					AND remote_globs_match(r.packages, p.name)
					ORDER BY r.id LIMIT wanted - cardinality(keys));
			END IF;
		END IF;
		budget := budget - 3 - cardinality(keys);
		package_id := p.id;
		FOR i IN 1 .. cardinality(keys) LOOP
			holder := keys[i] >> 52;
			holder_id := keys[i] - access_key(holder, 0);
			role := access_role(p, holder, holder_id);
			IF role > :ROLE_NONE OR at_namespace = 0 THEN
				EXIT walk WHEN p_limit = 0;
				p_limit := p_limit - 1;
				RETURN NEXT;
			END IF;
			at_key := keys[i];
		END LOOP;
		CONTINUE WHEN cardinality(keys) = wanted;
		at_key := 0;
		at_name := (SELECT l.name FROM package l WHERE p_package IS NULL AND l.namespace_id = at_namespace
			AND l.name > at_name AND l.deleted_at IS NULL ORDER BY l.name LIMIT 1);
		CONTINUE WHEN at_name IS NOT NULL;
		at_name := coalesce(p_package, '');
		at_namespace := CASE WHEN p_namespace IS NOT NULL THEN nullif(p_namespace, at_namespace) ELSE least(
			(SELECT min(l.namespace_id) FROM package l WHERE l.namespace_id > at_namespace),
			(SELECT min(r.organization_id) FROM package_role r WHERE r.organization_id > at_namespace)) END;
		IF at_namespace IS NULL THEN
			RETURN;
		END IF;
	END LOOP;
	holder := NULL;
	RETURN NEXT;
END $$;

-- The keys that the filter user, robot, team or repository selects, or NULL if the viewer knows of no such object.
-- p_owner is the owner of the team or repository. p_viewer is NULL for a viewer of the whole site.
CREATE OR REPLACE FUNCTION access_filter(p_filter text, p_owner bigint, p_name text, p_viewer bigint, p_token bigint)
RETURNS bigint[] LANGUAGE sql STABLE AS $$
	SELECT ARRAY[access_key(:HOLDER_ACCOUNT, id), access_key(:HOLDER_EVERYONE, 0)] FROM account
	WHERE login = p_name AND deleted_at IS NULL
	AND kind = CASE p_filter WHEN 'user' THEN :ACCOUNT_USER WHEN 'robot' THEN :ACCOUNT_ROBOT END
	UNION ALL
	SELECT ARRAY[access_key(:HOLDER_TEAM, id)] FROM team
	WHERE p_filter = 'team' AND organization_id = p_owner AND slug = p_name
	AND (p_viewer IS NULL OR namespace_owned(p_owner, p_viewer) AND token_counts(p_token, p_owner))
	UNION ALL
	SELECT ARRAY[access_key(:HOLDER_WORKFLOW, id), access_key(:HOLDER_CODESPACE, id),
		access_key(:HOLDER_EVERYONE, 0)] FROM repository
	WHERE p_filter = 'repository' AND owner_id = p_owner AND key = p_name AND deleted_at IS NULL
	AND (p_viewer IS NULL OR repository_visible(p_viewer, p_token, id))
$$;

CREATE OR REPLACE FUNCTION sign_in_note() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	INSERT INTO last_sign_in (account_id, at) SELECT t.account_id, now() FROM token t WHERE t.id = NEW.token_id
	ON CONFLICT (account_id) DO UPDATE SET at = excluded.at;
	RETURN NULL;
END $$;

-- When an account last signed in and used a token. Sessions and identities supply the sign-ins that are older than the
-- table last_sign_in. Of very many tokens, it reads the newest, and the oldest, which are the long-lived ones.
CREATE OR REPLACE FUNCTION account_activity(p_account bigint) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT jsonb_build_object(
		'last_sign_in_at', rfc3339(coalesce((SELECT s.at FROM last_sign_in s WHERE s.account_id = p_account),
			greatest(max(t.created_at) FILTER (WHERE t.kind = :TOKEN_SESSION),
				(SELECT max(i.last_used_at) FROM account_identity i WHERE i.account_id = p_account)))),
		'last_token_use_at', rfc3339(max(t.last_used_at)
			FILTER (WHERE t.kind IN (:TOKEN_PERSONAL, :TOKEN_ROBOT) AND isfinite(t.last_used_at))))
		FROM ((SELECT * FROM token WHERE account_id = ANY (ARRAY[p_account]) ORDER BY account_id, id LIMIT 500)
			UNION ALL (SELECT * FROM token WHERE account_id = ANY (ARRAY[p_account])
				ORDER BY account_id DESC, id DESC LIMIT 500)) t);
END $$;

-- Each enabled issuer, with LIKE patterns for the repositories that its rules can select.
CREATE OR REPLACE FUNCTION issuer_repositories() RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT jsonb_agg(DISTINCT jsonb_build_array(i.url,
		glob_like(regexp_replace(lower(r ->> 'repository'), '\{[^}]*\}', '*', 'g'))))
	FROM issuer i, json_array_elements(i.rules::json) r WHERE i.enabled
$$;

-- The type and the name of a team, an account, or a repository's workflows or codespaces.
CREATE OR REPLACE FUNCTION access_holder_name(p_holder integer, p_id bigint, p_viewer bigint, p_token bigint,
	OUT type text, OUT name text)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF p_holder = :HOLDER_TEAM THEN
		SELECT 'team', t.slug INTO type, name FROM team t WHERE t.id = p_id;
	ELSIF p_holder IN (:HOLDER_ACCOUNT, :HOLDER_SITE_ADMIN, :HOLDER_AUDITOR) THEN
		SELECT CASE WHEN p_holder = :HOLDER_SITE_ADMIN THEN 'site_admin'
				WHEN p_holder = :HOLDER_AUDITOR THEN 'auditor'
				WHEN a.kind = :ACCOUNT_ROBOT THEN 'robot' ELSE 'user' END, a.login
		INTO type, name FROM account a WHERE a.id = p_id AND a.kind <> :ACCOUNT_ORGANIZATION;
	ELSIF p_holder IN (:HOLDER_WORKFLOW, :HOLDER_CODESPACE) THEN
		SELECT CASE p_holder WHEN :HOLDER_WORKFLOW THEN 'workflow' ELSE 'codespace' END,
			CASE WHEN p_viewer IS NULL OR repository_visible(p_viewer, p_token, p_id)
				THEN o.login || '/' || r.name ELSE '(hidden)' END
		INTO type, name FROM repository r JOIN account o ON o.id = r.owner_id WHERE r.id = p_id;
	END IF;
END $$;

-- What the list shows about an entry's holder. `activity` is only for viewers of the site (p_viewer is NULL) and for
-- the owners of the holder's namespace; otherwise anyone could watch an account by granting it a role. An owner can
-- also add a member without consent, so such a membership does not count.
CREATE OR REPLACE FUNCTION access_holder(p_holder integer, p_id bigint, p package, p_namespace bigint, p_viewer bigint,
	p_token bigint, p_issuers jsonb, OUT type text, OUT name text, OUT pattern text, OUT reasons json,
	OUT activity jsonb)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	owns boolean := namespace_owned(p_namespace, p_viewer) AND token_counts(p_token, p_namespace);
BEGIN
	IF p_holder = :HOLDER_PATTERN THEN
		SELECT r.pattern, CASE WHEN r.team_id IS NULL THEN :HOLDER_ACCOUNT ELSE :HOLDER_TEAM END,
			coalesce(r.team_id, r.robot_id)
		INTO pattern, p_holder, p_id FROM package_role r WHERE r.id = p_id;
	END IF;
	SELECT * INTO type, name FROM access_holder_name(p_holder, p_id, p_viewer, p_token);
	IF p_holder = :HOLDER_EVERYONE THEN
		type := CASE p.visibility WHEN :VISIBILITY_PUBLIC THEN 'anyone' ELSE 'all_accounts' END;
	ELSIF p_holder = :HOLDER_TEAM THEN
		reasons := (SELECT json_agg(w ORDER BY w.role DESC, w.kind, w.slug, w.pattern)
			FROM (SELECT * FROM team_reasons(p_id, p) r ORDER BY r.role DESC LIMIT 100) w);
	ELSIF p_holder = :HOLDER_OWNERS THEN
		type := 'owners';
		reasons := (SELECT json_agg(w) FROM (VALUES (:REASON_OWNER, :ROLE_ADMIN, '', '', 0, '', true))
			w (kind, role, slug, own, given, pattern, effective));
	ELSIF p_holder = :HOLDER_MEMBERS THEN
		type := 'members';
		reasons := (SELECT json_agg(w) FROM base_reasons(p) w);
	ELSIF p_holder = :HOLDER_PUSH_RULE THEN
		SELECT 'push_rule', CASE WHEN p_viewer IS NULL OR owns THEN r.url || '/' || p.name ELSE '(hidden)' END
		INTO type, name FROM remote r WHERE r.id = p_id;
	ELSIF p_holder IN (:HOLDER_ACCOUNT, :HOLDER_SITE_ADMIN, :HOLDER_AUDITOR) THEN
		SELECT (SELECT json_agg(w) FROM role_reasons(p_id, p) w),
			CASE WHEN p_viewer IS NULL OR owns AND (p_namespace IN (a.id, a.organization_id) OR EXISTS (
				SELECT FROM membership m WHERE m.organization_id = p_namespace AND m.account_id = p_id)
				AND (p_id = p_viewer OR NOT membership_imposed(p_namespace, p_id)))
			THEN account_activity(p_id) || jsonb_build_object('issuers', ARRAY(
				SELECT DISTINCT i.url FROM issuer i, robot_rules_of(i.id) r
				WHERE a.kind = :ACCOUNT_ROBOT AND i.enabled AND r.account_id = p_id)) END
		INTO reasons, activity FROM account a WHERE a.id = p_id;
	ELSIF p_holder IS NOT NULL THEN
		SELECT CASE WHEN p_viewer IS NULL OR owns AND o.id = p_namespace THEN jsonb_build_object(
				'last_sign_in_at', NULL,
				'last_token_use_at', (SELECT rfc3339(max(t.last_used_at)) FROM (SELECT * FROM token
						WHERE repository_id = p_id ORDER BY expires_at DESC LIMIT 500) t
					WHERE (t.kind = :TOKEN_WORKFLOW) = (p_holder = :HOLDER_WORKFLOW)),
				'issuers', ARRAY(SELECT DISTINCT i ->> 0 FROM jsonb_array_elements(p_issuers) i
					WHERE p_holder = :HOLDER_WORKFLOW AND o.login || '/' || r.key LIKE i ->> 1)) END
		INTO activity FROM repository r JOIN account o ON o.id = r.owner_id WHERE r.id = p_id;
	END IF;
END $$;

-- Summarizes a robot's access in its own organization; other organizations' grants are not for its owners to see.
-- `creates` follows person_rights() and assigned_role(). Grants and tokens are read up to a limit.
CREATE OR REPLACE FUNCTION robot_access(p_robot account) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (WITH roles AS (
		SELECT h.pattern, max(h.role) AS role FROM held_roles(p_robot.id) h
		WHERE h.organization_id = p_robot.organization_id GROUP BY h.pattern),
	packages AS (SELECT g.role FROM package_grant g
		WHERE g.account_id = p_robot.id AND g.namespace_id = p_robot.organization_id
		AND (SELECT p.deleted_at IS NULL AND NOT p.inherits FROM package p WHERE p.id = g.package_id)
		LIMIT 1000),
	repositories AS (SELECT g.role FROM repository_grant g WHERE g.account_id = p_robot.id
		AND (SELECT o.deleted_at IS NULL FROM repository o WHERE o.id = g.repository_id) LIMIT 1000),
	tokens AS (SELECT l.scopes, l.revoked_at, coalesce(l.expires_at, 'infinity') AS expiry, l.last_used_at
		FROM token l WHERE l.account_id = p_robot.id ORDER BY l.id DESC LIMIT 1000),
	usable AS (SELECT * FROM tokens t WHERE t.revoked_at IS NULL AND t.expiry > now())
	SELECT jsonb_build_object(
		'roles', ARRAY(SELECT jsonb_build_object('pattern', r.pattern, 'role', role_word(r.role))
			FROM roles r ORDER BY r.role DESC, r.pattern),
		'creates', CASE WHEN p_robot.creators = :CREATORS_MEMBERS THEN '{*}'
			ELSE ARRAY(SELECT r.pattern FROM roles r WHERE r.role >= :ROLE_WRITE ORDER BY r.pattern) END,
		'teams', ARRAY(SELECT t.slug FROM team_member m JOIN team t ON t.id = m.team_id
			WHERE m.account_id = p_robot.id AND t.organization_id = p_robot.organization_id
			ORDER BY t.slug LIMIT 100),
		'package_count', (SELECT count(*) FROM packages),
		'package_role', (SELECT role_word(max(g.role)) FROM packages g),
		'repository_count', (SELECT count(*) FROM repositories),
		'repository_role', (SELECT role_word(max(role_through(g.role))) FROM repositories g),
		'token_scopes', ARRAY(SELECT s.name FROM (VALUES
				('read:packages', :SCOPE_READ_PACKAGES | :SCOPE_WRITE_PACKAGES),
				('write:packages', :SCOPE_WRITE_PACKAGES),
				('delete:packages', :SCOPE_DELETE_PACKAGES)) s(name, bits)
			WHERE EXISTS (SELECT FROM usable t WHERE t.scopes & s.bits <> 0)),
		'tokens_expire_at', (SELECT rfc3339(nullif(max(t.expiry), 'infinity')) FROM usable t),
		'last_used_at', (SELECT rfc3339(max(t.last_used_at)) FROM tokens t WHERE isfinite(t.last_used_at))));
END $$;
