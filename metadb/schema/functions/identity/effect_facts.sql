-- The facts that effects.sql compares. Each comes from the function that decides real requests, and only for the scope
-- of effect_scope().

-- A fact has an `id`, which a rename does not change. `rank` orders its values; it is 0 where the fact does not hold.
-- `kind` selects the sections for a loss and a gain. The other arguments are shown.
CREATE OR REPLACE FUNCTION effect_fact(p_kind text, p_id text, p_rank bigint, p_type text, p_name text,
	p_target_type text DEFAULT NULL, p_target text DEFAULT NULL, p_value text DEFAULT NULL,
	p_reason text DEFAULT NULL)
RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT jsonb_build_array(p_kind, p_id, p_rank, p_type, p_name, p_target_type, p_target, p_value, p_reason)
$$;

CREATE OR REPLACE FUNCTION effect_account_type(p_kind smallint) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE p_kind WHEN :ACCOUNT_USER THEN 'user' WHEN :ACCOUNT_ROBOT THEN 'robot' ELSE 'organization' END
$$;

-- The members of a scope as columns.
CREATE OR REPLACE FUNCTION effect_scope_row(p_scope jsonb, OUT caller bigint, OUT token bigint, OUT viewer bigint,
	OUT route text, OUT home bigint, OUT owns boolean, OUT whole boolean, OUT package bigint, OUT repository bigint,
	OUT account bigint, OUT teams bigint[], OUT holders bigint[])
LANGUAGE sql STABLE AS $$
	SELECT * FROM jsonb_to_record(p_scope) r (caller bigint, token bigint, viewer bigint, route text, home bigint,
		owns boolean, whole boolean, package bigint, repository bigint, account bigint, teams bigint[],
		holders bigint[])
$$;

-- The roles in the namespace o: on itself, its teams, patterns and the scope's repository, and on the site.
CREATE OR REPLACE FUNCTION effect_role_facts(p_scope jsonb, o account) RETURNS SETOF jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	s record := effect_scope_row(p_scope);
	mapping boolean := s.route LIKE '%/group-mappings%';
	repo text := (SELECT o.login || '/' || r.name FROM repository r
		WHERE r.id = s.repository AND is_live(r.deleted_at));
BEGIN
	RETURN QUERY SELECT effect_fact('access', concat_ws(' ', g.target_type, g.id, a.id, t.id), g.rank,
		CASE WHEN a.id IS NULL THEN 'team' ELSE effect_account_type(a.kind) END, coalesce(a.login, t.slug),
		g.target_type, g.target, g.role)
	FROM (SELECT m.account_id, NULL::bigint, m.role::integer, 'organization', m.organization_id::text,
			(SELECT n.login FROM account n WHERE n.id = m.organization_id),
			('{member,owner}'::text[])[m.role]
		FROM membership m WHERE m.organization_id = o.id AND (s.whole OR m.account_id = s.account)
			OR s.account = o.id AND m.account_id = o.id
		UNION ALL
		SELECT m.account_id, NULL, m.role, 'team', l.id::text, l.slug, ('{member,maintainer}'::text[])[m.role]
		FROM team l JOIN team_member m ON m.team_id = l.id AND m.account_id = coalesce(s.account, m.account_id)
		WHERE l.organization_id = o.id
		AND (l.id = ANY (s.teams) OR s.account = s.caller OR s.owns AND s.account IS NOT NULL OR mapping)
		UNION ALL
		SELECT r.robot_id, r.team_id, r.role, 'pattern', r.id::text, o.login || '/' || r.pattern,
			role_word(r.role)
		FROM package_role r WHERE s.owns AND r.organization_id = o.id
		UNION ALL
		SELECT h.account_id, h.team_id, h.role, 'repository', '', repo, repository_role_word(h.role) FROM (
			SELECT u.id, NULL::bigint, repository_role(u.id, s.repository)
			FROM (SELECT s.account UNION SELECT l.account_id FROM repository_grant l
				WHERE l.repository_id = s.repository AND s.account IS NULL) u (id)
			UNION ALL SELECT NULL, l.team_id, l.role FROM repository_team l
			WHERE l.repository_id = s.repository AND (s.owns OR l.team_id = ANY (s.teams))
		) h (account_id, team_id, role) WHERE repo IS NOT NULL AND h.role > :REPOSITORY_NONE
		UNION ALL
		SELECT w.id, NULL, 1, 'site', w.word, NULL, w.word
		FROM (SELECT l.id, 'admin' FROM account l WHERE l.site_admin AND l.deleted_at IS NULL
			UNION ALL SELECT l.id, 'auditor' FROM account l WHERE l.auditor) w (id, word)
		WHERE w.id = o.id OR mapping AND o.id IS NULL
	) g (account_id, team_id, rank, target_type, id, target, role)
	LEFT JOIN account a ON a.id = g.account_id AND is_live(a.deleted_at) LEFT JOIN team t ON t.id = g.team_id
	WHERE coalesce(a.id, t.id) IS NOT NULL;
END $$;

-- The tokens that work, followed by NULL if there are too many. A CI login stands for the tokens of its jobs.
CREATE OR REPLACE FUNCTION effect_token_facts(p_scope jsonb, o account) RETURNS SETOF jsonb
LANGUAGE plpgsql STABLE AS $$
DECLARE
	most CONSTANT integer := 2000;
	s record := effect_scope_row(p_scope);
	ids bigint[] := ARRAY(SELECT t.id FROM (SELECT l.* FROM token l WHERE l.account_id = s.account
			UNION ALL SELECT l.* FROM token l
			WHERE l.creator_id = s.account AND l.creator_id <> l.account_id AND l.revoked_at IS NULL
			UNION ALL SELECT l.* FROM account a JOIN token l ON l.account_id = a.id
			WHERE s.whole AND a.organization_id = o.id
			UNION ALL SELECT l.* FROM repository r
			JOIN token l ON l.repository_id = r.id AND l.expires_at > now()
			WHERE r.id = s.repository OR s.owns AND r.owner_id = o.id AND (s.whole OR s.teams <> '{}')) t
		WHERE t.kind <> :TOKEN_SESSION AND t.issuer_id IS NULL AND t.revoked_at IS NULL
		AND coalesce(t.expires_at > now(), true) AND (s.viewer IS NULL OR t.creator_id = s.caller
			OR s.owns AND token_home(t.account_id, t.repository_id) = o.id)
		ORDER BY t.id LIMIT most);
BEGIN
	RETURN QUERY SELECT effect_fact('login', 'token ' || t.id, 1, 'token',
		coalesce(nullif(t.note, ''), '…' || t.hint), 'account', a.login || coalesce('/' || r.name, ''))
	FROM token t LEFT JOIN repository r ON r.id = t.repository_id
	JOIN account a ON a.id = coalesce(r.owner_id, t.account_id),
	find_callers(ARRAY[NULL::bytea], ARRAY[t.id], ARRAY[t.account_id]) c
	WHERE t.id = ANY (ids) AND c.state = :CALLER_ACTIVE
	UNION ALL SELECT NULL WHERE cardinality(ids) = most;
END $$;

-- The facts that concern no single package.
CREATE OR REPLACE FUNCTION effect_account_facts(p_scope jsonb) RETURNS SETOF jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	s record := effect_scope_row(p_scope);
	o account := (SELECT a FROM account a WHERE a.id = s.home AND is_live(a.deleted_at));
	-- A transfer gives a repository a new row.
	repo bigint := (SELECT coalesce((SELECT max(r.id) FROM repository r WHERE l.deleted_at IS NOT NULL
			AND r.id > l.id AND r.public_id = coalesce(l.public_id, l.id)), l.id)
		FROM repository l WHERE l.id = s.repository);
BEGIN
	RETURN QUERY SELECT effect_fact('object', 'hook ' || h.id, 1, 'webhook', format('%s (%s)', h.id, h.receiver))
	FROM hook h
	WHERE s.route LIKE '%/hooks/%' AND (h.package_id = s.package
		OR s.package = 0 AND h.package_id IS NULL AND coalesce(h.account_id, 0) = coalesce(s.home, 0));
	IF s.package <> 0 OR o.id IS NULL AND s.route !~ '/admin/(issuers|group-mappings)' THEN
		RETURN;
	END IF;
	RETURN QUERY SELECT effect_fact('object', x.type || ' ' || x.id, 1, x.type, x.name) FROM (
		SELECT effect_account_type(a.kind), a.id::text, a.login FROM account a
		WHERE (a.id IN (o.id, s.account) OR s.whole AND a.organization_id = o.id) AND is_live(a.deleted_at)
		UNION ALL SELECT 'team', t.id::text, t.slug FROM team t
		WHERE t.organization_id = o.id AND (s.whole OR t.id = ANY (s.teams))
		UNION ALL SELECT 'repository', coalesce(r.public_id, r.id)::text, o.login || '/' || r.name
		FROM repository r WHERE r.deleted_at IS NULL AND (s.whole AND r.owner_id = o.id OR r.id = repo)
		UNION ALL SELECT 'alias', a.name, o.login || '/' || a.name FROM package_alias a
		JOIN package p ON p.id = a.package_id AND p.namespace_id <> o.id AND is_live(p.deleted_at)
		WHERE s.owns AND a.namespace_id = o.id AND alias_active(a)) x (type, id, name)
	UNION ALL SELECT effect_fact('login', concat_ws(' ', l.issuer, l.type,
			CASE l.type WHEN 'robot' THEN l.account_id::text ELSE l.name END),
		1, l.type, l.name, 'issuer', l.issuer)
	FROM ci_logins(CASE WHEN repo IS NULL THEN o.id END, repo) l
	WHERE (s.owns OR repo IS NOT NULL) AND s.route NOT LIKE '%/group-mappings%'
	UNION ALL SELECT effect_fact('push', o.login, 1, effect_account_type(o.kind), o.login) WHERE o.id IS NOT NULL
	UNION ALL SELECT effect_fact('rule', 'creation ' || a.id, 1, 'creation', a.login) FROM account a
	WHERE s.owns AND a.id = coalesce(s.account, o.id) AND a.kind <> :ACCOUNT_USER AND a.creators = :CREATORS_MEMBERS
	AND is_live(a.deleted_at)
	UNION ALL SELECT effect_fact('rule', 'remote ' || r.id, 1, 'remote', r.url) FROM remote r
	WHERE s.whole AND r.account_id = o.id AND r.active AND s.route LIKE '%/remotes/%'
	UNION ALL SELECT * FROM effect_token_facts(p_scope, o)
	UNION ALL SELECT * FROM effect_role_facts(p_scope, o);
END $$;

-- The names by which a package can be pulled. Its admins may know all aliases, and an owner those in its namespace.
CREATE OR REPLACE FUNCTION effect_names(p_scope jsonb, p package, p_admin boolean)
RETURNS TABLE (namespace_id bigint, name text, shown text, current boolean) LANGUAGE sql STABLE AS $$
	SELECT n.namespace_id, n.name, a.login || '/' || n.name, n.current FROM (
		VALUES (p.namespace_id, p.name, true)
		UNION ALL (SELECT l.namespace_id, l.name, false FROM package_alias l
			WHERE l.package_id = p.id AND alias_active(l)
			AND (p_admin OR p_scope @> jsonb_build_object('owns', true, 'home', l.namespace_id))
			ORDER BY 1, 2 LIMIT 100)
	) n (namespace_id, name, current) JOIN account a ON a.id = n.namespace_id AND is_live(a.deleted_at)
$$;

-- The package itself, its names, and the rules that apply to it.
CREATE OR REPLACE FUNCTION effect_package_facts(p_scope jsonb, p package, p_admin boolean, p_shown text)
RETURNS SETOF jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	versions bigint := (SELECT count(*) FROM (SELECT FROM manifest m
		WHERE m.package_id = p.id AND m.deleted_at IS NULL LIMIT 1000000) l);
BEGIN
	RETURN NEXT effect_fact('package', '', 1, 'package', p_shown, p_value => versions::text);
	RETURN NEXT effect_fact('versions', '', versions, 'versions', p_shown);
	RETURN QUERY SELECT effect_fact('name', n.namespace_id || '/' || n.name, 1, 'alias', n.shown)
	FROM effect_names(p_scope, p, p_admin) n;
	RETURN NEXT effect_fact('push', p.namespace_id || '/' || p.name, 1, 'package', p_shown);
	-- A change of membership ends no rule, although it can hide some from the caller.
	IF p_admin AND p_scope ->> 'route' !~ '/(members|memberships|outside_collaborators)/' THEN
		RETURN QUERY SELECT effect_fact('rule', r.type || ' ' || r.key, 1, r.type, r.name, 'package', p_shown)
		FROM package_references(p, (p_scope ->> 'viewer')::bigint, (p_scope ->> 'token')::bigint) r;
	END IF;
END $$;

-- The tags after p_after. Each has a fact for each name, and one that follows the package to a new name.
CREATE OR REPLACE FUNCTION effect_tag_facts(p_scope jsonb, p package, p_admin boolean, p_after text, p_limit integer)
RETURNS TABLE (place text, fact jsonb) LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT t.name::text, effect_fact('tag', i.id, (r.reason IS NULL)::integer, 'tag',
		n.shown || ':' || t.name, p_value => digest_text(m.algorithm, m.digest), p_reason => r.reason)
	FROM (SELECT * FROM tag l WHERE l.package_id = p.id AND l.name > p_after AND NOT l.aside
		ORDER BY l.name LIMIT p_limit) t
	JOIN manifest m ON m.id = t.manifest_id, effect_names(p_scope, p, p_admin) n,
	pull_refusal_now(m.id, n.namespace_id, n.name) r (reason),
	LATERAL (SELECT n.namespace_id || '/' || n.name UNION ALL SELECT 'current' WHERE n.current) i (id);
END $$;

-- What the holders after p_after can do with a package. One without a fact has what the visibility gives to everyone.
-- Only an admin of the package may know the roles of others.
CREATE OR REPLACE FUNCTION effect_access_facts(p_scope jsonb, p package, p_admin boolean, p_shown text, p_after bigint,
	p_limit integer)
RETURNS TABLE (place text, fact jsonb) LANGUAGE plpgsql STABLE AS $$
DECLARE
	s record := effect_scope_row(p_scope);
	holders bigint[] := CASE WHEN NOT p_admin THEN ARRAY[access_key(:HOLDER_ACCOUNT, s.caller)]
		WHEN p.namespace_id IS DISTINCT FROM s.account THEN s.holders END;
	named boolean := cardinality(holders) <= 2;
	key bigint;
	holder integer;
	holder_id bigint;
	role smallint;
	h record;
BEGIN
	FOREACH key IN ARRAY CASE WHEN named THEN access_key(:HOLDER_EVERYONE, 0) || holders
		ELSE access_candidates(p, p_after, p_limit) END
	LOOP
		holder := key >> 52;
		holder_id := key - access_key(holder, 0);
		place := lpad(key::text, 18, '0');
		fact := NULL;
		IF holder = :HOLDER_EVERYONE THEN
			RETURN QUERY SELECT place, effect_fact('access', e, 1, e, NULL, 'package', p_shown, 'read')
			FROM unnest(CASE p.visibility WHEN :VISIBILITY_PUBLIC THEN '{anyone,all_accounts}'::text[]
				WHEN :VISIBILITY_INTERNAL THEN '{all_accounts}' END) e;
		ELSIF coalesce(key = ANY (holders), true) THEN
			role := nullif(access_role(p, holder, holder_id), :ROLE_NONE);
			IF holder = :HOLDER_ACCOUNT AND (role IS NOT NULL OR named)
			   AND (account_state(holder_id)).state IS DISTINCT FROM 'active' THEN
				-- It can have less than everyone, so it needs a fact in both readings or in neither.
				role := CASE WHEN named OR holder_id = p.namespace_id
					THEN (p.visibility = :VISIBILITY_PUBLIC)::integer END;
			END IF;
			IF role IS NOT NULL THEN
				h := access_holder_name(holder, holder_id, s.viewer, s.token);
				fact := effect_fact('role', '', role, h.type, h.name, 'package', p_shown,
					nullif(role_word(role), 'none'));
			END IF;
		END IF;
		RETURN NEXT;
	END LOOP;
END $$;
