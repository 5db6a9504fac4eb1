-- The effect of a change: the difference between the facts that hold before and after it, in a dry run. No route
-- describes its own effect, so the result cannot disagree with the rules that decide real requests.
--
-- Facts are read in three passes, each in a fixed order and with a time limit. Only the part that both readings of a
-- pass have covered is compared.

-- What a request can concern, as far as its caller may see it. p_names has the parameters of its path, and p_viewer is
-- NULL for a site administrator. `holders` narrows the facts about access to these keys of access_key().
CREATE OR REPLACE FUNCTION effect_scope(p_caller bigint, p_token bigint, p_viewer bigint, p_reads_packages boolean,
	p_package bigint, p_route text, p_names jsonb, p_body jsonb)
RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
	most CONSTANT integer := 5000;
	home bigint := coalesce((SELECT p.namespace_id FROM package p WHERE p.id = p_package),
		(p_names ->> 'org_id')::bigint, CASE WHEN p_route LIKE '/api/v3/user/%' THEN p_caller END,
		(namespace_find(lower(coalesce(p_names ->> 'org', p_names ->> 'owner', p_names ->> 'username')))).id);
	owns boolean := p_viewer IS NULL OR namespace_owned(home, p_caller) AND token_counts(p_token, home);
	whole_user boolean := p_route ~ '/(suspended|site_admin|auditor|admin/users/\{username\})$';
	repo bigint := repository_named(NULL, lower(p_names ->> 'owner'), p_names ->> 'repo', true);
	person bigint := (namespace_find(lower(coalesce(p_names ->> 'member',
		(p_names ->> 'org') || '+' || regexp_replace(p_names ->> 'robot', '.*\+', ''),
		CASE WHEN whole_user OR p_names ?| '{org,org_id,owner}' AND p_package = 0
			THEN p_names ->> 'username' END)))).id;
	teams bigint[] := ARRAY(SELECT w.team_id FROM team t JOIN team_path w ON w.ancestor_id = t.id
		WHERE t.organization_id = home
		AND (t.slug = lower(p_names ->> 'team_slug') OR t.id::text = p_names ->> 'team_id'));
	pattern text := CASE WHEN p_route LIKE '%/package-roles%' THEN coalesce(
		(SELECT r.pattern FROM package_role r WHERE r.organization_id = home AND r.id::text = p_names ->> 'id'),
		regexp_replace(p_body ->> 'pattern', '^\./|[^a-z0-9._/*?-]', '', 'g')) END;
	holders bigint[];
	ids bigint[];
	packages jsonb;
BEGIN
	-- changes_overdue() cancels the statements of such a transaction if they keep another one waiting.
	PERFORM pg_advisory_xact_lock_shared(:LOCK_CLASS_SITE, :LOCK_EFFECTS);
	holders := CASE WHEN person IS NOT NULL THEN ARRAY[access_key(:HOLDER_ACCOUNT, person)]
		WHEN teams <> '{}' THEN ARRAY(SELECT access_key(:HOLDER_TEAM, t) FROM unnest(teams) t UNION
			SELECT access_key(:HOLDER_ACCOUNT, m.account_id) FROM team_member m WHERE m.team_id = ANY (teams))
		WHEN p_package <> 0 AND repo IS NOT NULL
		THEN ARRAY[access_key(:HOLDER_WORKFLOW, repo), access_key(:HOLDER_CODESPACE, repo)] END;
	IF p_package <> 0 THEN
		ids := ARRAY[p_package];
	ELSIF repo IS NOT NULL THEN
		ids := ARRAY(SELECT id FROM package WHERE repository_id = repo
			UNION SELECT package_id FROM package_actions WHERE repository_id = repo
			UNION SELECT package_id FROM package_codespace WHERE repository_id = repo LIMIT most + 1);
	ELSIF p_route LIKE '/api/v3/admin/policy/%' THEN
		ids := ARRAY(SELECT id FROM package WHERE deleted_at IS NULL AND published_at IS NOT NULL LIMIT most + 1);
	ELSIF p_route !~ '/(hooks|tokens)/' THEN
		ids := ARRAY(SELECT p.id FROM (SELECT home
				UNION ALL SELECT organization_id FROM membership WHERE whole_user AND account_id = person) n (id)
			JOIN package p ON p.namespace_id = n.id AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
			AND p.name LIKE coalesce(glob_like(pattern), '%') LIMIT most + 1);
		ids := ids || ARRAY(SELECT a.package_id FROM package_alias a JOIN package p ON p.id = a.package_id
			WHERE a.namespace_id = home AND p.namespace_id <> home AND pattern IS NULL LIMIT most + 1);
		IF whole_user OR p_names ? 'robot' THEN
			ids := ids || ARRAY(SELECT package_id FROM package_grant WHERE account_id = person
				UNION ALL SELECT p.id FROM repository_grant g JOIN package p USING (repository_id)
				WHERE g.account_id = person LIMIT most + 1);
		END IF;
	END IF;
	-- Only an admin of a package may know the roles of others on it.
	SELECT jsonb_agg(jsonb_build_array(p.id, r.role = :ROLE_ADMIN) ORDER BY p.namespace_id <> home, p.name, p.id)
	INTO packages FROM package p, LATERAL (SELECT CASE WHEN owns AND (p_viewer IS NULL OR p.namespace_id = home)
		THEN :ROLE_ADMIN ELSE deleted_role(p_caller, p_token, p) END AS role OFFSET 0) r
	WHERE p.id = ANY (ids[:most]) AND is_live(p.deleted_at) AND p.published_at IS NOT NULL
	AND (p_reads_packages OR p_package <> 0) AND (r.role > :ROLE_NONE OR p.visibility = :VISIBILITY_PUBLIC);
	RETURN jsonb_build_object('caller', p_caller, 'token', p_token, 'viewer', p_viewer, 'route', p_route,
		'home', home, 'owns', owns, 'package', p_package, 'repository', repo, 'account', person, 'teams', teams,
		'holders', holders, 'packages', coalesce(packages, '[]'), 'complete', coalesce(cardinality(ids), 0) <= most,
		'restricted', p_package = 0 AND NOT (owns AND p_reads_packages));
END $$;

-- A fact has an `id`, which a rename does not change. `rank` orders its values; it is 0 where the fact does not hold.
-- `kind` selects the sections of a loss and a gain. The other arguments are shown.
CREATE OR REPLACE FUNCTION effect_fact(p_kind text, p_id text, p_rank bigint, p_type text, p_name text,
	p_target_type text DEFAULT NULL, p_target text DEFAULT NULL, p_value text DEFAULT NULL, p_reason text DEFAULT NULL)
RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT jsonb_build_array(p_kind, p_id, p_rank, p_type, p_name, p_target_type, p_target, p_value, p_reason)
$$;

CREATE OR REPLACE FUNCTION effect_account_type(p_kind smallint) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE p_kind WHEN :ACCOUNT_USER THEN 'user' WHEN :ACCOUNT_ROBOT THEN 'robot' ELSE 'organization' END
$$;

-- The facts that concern no single package: roles, objects, CI logins and tokens.
CREATE OR REPLACE FUNCTION effect_account_facts(p_scope jsonb) RETURNS SETOF jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	s record;
	o account;
	whole boolean;
BEGIN
	SELECT * INTO s FROM jsonb_to_record(p_scope) r (caller bigint, token bigint, viewer bigint, route text, home bigint,
		owns boolean, package bigint, repository bigint, account bigint, teams bigint[]);
	RETURN QUERY SELECT effect_fact('object', 'hook ' || h.id, 1, 'webhook', h.id::text) FROM hook h
	WHERE s.route LIKE '%/hooks/%' AND (h.package_id = s.package
		OR s.package = 0 AND h.package_id IS NULL AND coalesce(h.account_id, 0) = coalesce(s.home, 0));
	SELECT * INTO o FROM account a WHERE a.id = s.home AND is_live(a.deleted_at);
	IF s.package <> 0 OR o.id IS NULL AND s.route NOT LIKE '%/admin/issuers/%' THEN
		RETURN;
	END IF;
	whole := s.owns AND s.repository IS NULL AND s.teams = '{}' AND coalesce(s.account, s.home) = s.home;

	RETURN QUERY SELECT effect_fact('object', 'account ' || a.id, 1, effect_account_type(a.kind), a.login)
	FROM account a WHERE (a.id IN (o.id, s.account) OR whole AND a.organization_id = o.id) AND is_live(a.deleted_at)
	UNION ALL SELECT effect_fact('object', 'team ' || t.id, 1, 'team', t.slug) FROM team t
	WHERE t.organization_id = o.id AND (whole OR t.id = ANY (s.teams))
	UNION ALL SELECT effect_fact('object', 'repository ' || coalesce(r.public_id, r.id), 1, 'repository',
		(SELECT a.login FROM account a WHERE a.id = r.owner_id) || '/' || r.name)
	FROM repository r WHERE r.deleted_at IS NULL AND (whole AND r.owner_id = o.id
		OR r.id = s.repository OR r.id > s.repository AND r.public_id = (
			SELECT coalesce(l.public_id, l.id) FROM repository l WHERE l.id = s.repository))
	UNION ALL SELECT effect_fact('object', format('alias %s/%s', o.id, a.name), 1, 'alias', o.login || '/' || a.name)
	FROM package_alias a JOIN package p ON p.id = a.package_id AND p.namespace_id <> o.id AND is_live(p.deleted_at)
	WHERE s.owns AND a.namespace_id = o.id AND alias_active(a);

	RETURN QUERY SELECT effect_fact('access', g.id || ' ' || a.id, g.rank, effect_account_type(a.kind), a.login,
		g.target_type, g.target, g.role)
	FROM (SELECT 'organization ' || m.organization_id, m.account_id, m.role::integer, 'organization',
			(SELECT n.login FROM account n WHERE n.id = m.organization_id), ('{member,owner}'::text[])[m.role]
		FROM membership m WHERE m.organization_id = o.id AND (whole OR m.account_id = s.account)
			OR s.account = o.id AND m.account_id = o.id
		UNION ALL SELECT 'team ' || t.id, m.account_id, m.role, 'team', t.slug, ('{member,maintainer}'::text[])[m.role]
		FROM team t JOIN team_member m ON m.team_id = t.id AND m.account_id = coalesce(s.account, m.account_id)
		WHERE t.organization_id = o.id AND (t.id = ANY (s.teams) OR s.account = s.caller
			OR s.owns AND s.account IS NOT NULL)
		UNION ALL SELECT 'pattern ' || r.pattern, r.robot_id, r.role, 'pattern', o.login || '/' || r.pattern,
			role_word(r.role)
		FROM package_role r WHERE s.owns AND r.organization_id = o.id
		UNION ALL SELECT 'repository', h.id, x.role, 'repository', o.login || '/' || r.name, repository_role_word(x.role)
		FROM repository r, (SELECT s.account UNION SELECT l.account_id FROM repository_grant l
			WHERE l.repository_id = s.repository AND s.account IS NULL) h (id), repository_role(h.id, r.id) x (role)
		WHERE r.id = s.repository AND r.deleted_at IS NULL AND x.role > :REPOSITORY_NONE
		UNION ALL SELECT 'site ' || w.word, o.id, 1, 'site', NULL, w.word
		FROM (SELECT 'admin' WHERE o.site_admin UNION ALL SELECT 'auditor' WHERE o.auditor) w (word)
	) g (id, account_id, rank, target_type, target, role) JOIN account a ON a.id = g.account_id AND is_live(a.deleted_at)
	UNION ALL SELECT effect_fact('access', g.id || ' team ' || t.id, g.rank, 'team', t.slug, g.target_type,
		o.login || '/' || g.target, g.role)
	FROM (SELECT 'pattern ' || r.pattern, r.team_id, r.role, 'pattern', r.pattern, role_word(r.role) FROM package_role r
		WHERE s.owns AND r.organization_id = o.id
		UNION ALL SELECT 'repository', l.team_id, l.role, 'repository', r.name, repository_role_word(l.role)
		FROM repository r JOIN repository_team l ON l.repository_id = r.id
		WHERE r.id = s.repository AND r.deleted_at IS NULL AND (s.owns OR l.team_id = ANY (s.teams))
	) g (id, team_id, rank, target_type, target, role) JOIN team t ON t.id = g.team_id;

	RETURN QUERY SELECT effect_fact('login', concat_ws(' ', l.issuer, l.type,
		CASE l.type WHEN 'robot' THEN l.account_id::text ELSE l.name END), 1, l.type, l.name, 'issuer', l.issuer)
	FROM ci_logins(CASE WHEN s.repository IS NULL THEN o.id END, (SELECT max(r.id) FROM repository r
		WHERE r.id = s.repository OR r.id > s.repository AND r.public_id = (
			SELECT coalesce(x.public_id, x.id) FROM repository x WHERE x.id = s.repository))) l
	WHERE s.owns OR s.repository IS NOT NULL;

	-- The tokens that an issuer's jobs hold expire within hours, and its login stands for them.
	RETURN QUERY SELECT effect_fact('login', 'token ' || t.id, 1, 'token', coalesce(nullif(t.note, ''), '…' || t.hint),
		'account', coalesce((SELECT a.login || '/' || r.name FROM repository r JOIN account a ON a.id = r.owner_id
			WHERE r.id = t.repository_id), (SELECT a.login FROM account a WHERE a.id = t.account_id)))
	FROM token t WHERE t.id = ANY (ARRAY(
		SELECT l.id FROM token l WHERE l.account_id = s.account AND l.revoked_at IS NULL
		UNION ALL SELECT l.id FROM token l WHERE l.creator_id = s.account AND l.creator_id <> l.account_id
			AND l.revoked_at IS NULL
		UNION ALL SELECT l.id FROM account a JOIN token l ON l.account_id = a.id AND l.revoked_at IS NULL
			WHERE whole AND a.organization_id = o.id
		UNION ALL SELECT l.id FROM repository r JOIN token l ON l.repository_id = r.id AND l.expires_at > now()
			WHERE r.id = s.repository OR s.owns AND r.owner_id = o.id AND (whole OR s.teams <> '{}')))
	AND t.kind <> :TOKEN_SESSION AND t.issuer_id IS NULL AND coalesce(t.expires_at > now(), true)
	AND (s.viewer IS NULL OR t.creator_id = s.caller OR s.owns AND token_home(t.account_id, t.repository_id) = o.id)
	AND (SELECT c.state FROM find_callers(ARRAY[NULL::bytea], ARRAY[t.id], ARRAY[t.account_id]) c) = :CALLER_ACTIVE;
END $$;

-- The names by which a package can be pulled. Its admins may know all aliases, and an owner those in its namespace.
CREATE OR REPLACE FUNCTION effect_names(p package, p_admin boolean, p_scope jsonb)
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
CREATE OR REPLACE FUNCTION effect_package_facts(p package, p_shown text, p_admin boolean, p_scope jsonb)
RETURNS SETOF jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT effect_fact(k.kind, k.kind, k.rank, k.kind, p_shown, p_value => v.n::text)
	FROM (SELECT count(*) FROM (SELECT FROM manifest m WHERE m.package_id = p.id AND m.deleted_at IS NULL
		LIMIT 100000) l) v (n), LATERAL (VALUES ('package', 1), ('versions', v.n + 1)) k (kind, rank)
	UNION ALL SELECT effect_fact('name', n.namespace_id || '/' || n.name, 1, 'alias', n.shown)
	FROM effect_names(p, p_admin, p_scope) n
	UNION ALL SELECT effect_fact('rule', r.type || ' ' || r.key, 1, r.type, r.name, 'package', p_shown)
	FROM package_references(p, (p_scope ->> 'viewer')::bigint, (p_scope ->> 'token')::bigint) r
	-- A change of the caller's own membership would only hide rules.
	WHERE p_admin AND p_scope -> 'account' = 'null';
END $$;

-- The tags after p_after. Each has a fact for each name, and one that follows the package to a new name.
CREATE OR REPLACE FUNCTION effect_tag_facts(p package, p_admin boolean, p_scope jsonb, p_after text, p_limit integer)
RETURNS TABLE (place text, fact jsonb) LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT t.name::text, effect_fact('tag', i.id, (r.reason IS NULL)::integer, 'tag',
		n.shown || ':' || t.name, p_value => digest_text(m.algorithm, m.digest), p_reason => r.reason)
	FROM (SELECT * FROM tag l WHERE l.package_id = p.id AND l.name > p_after AND NOT l.aside
		ORDER BY l.name LIMIT p_limit) t
	JOIN manifest m ON m.id = t.manifest_id, effect_names(p, p_admin, p_scope) n,
	pull_refusal_now(m.id, n.namespace_id, n.name) r (reason),
	LATERAL (SELECT n.namespace_id || '/' || n.name UNION ALL SELECT 'current' WHERE n.current) i (id);
END $$;

-- What the holders after p_after can do with a package. One without a fact has what the visibility gives to everyone.
CREATE OR REPLACE FUNCTION effect_access_facts(p package, p_shown text, p_holders bigint[], p_viewer bigint,
	p_token bigint, p_after bigint, p_limit integer)
RETURNS TABLE (place text, fact jsonb) LANGUAGE plpgsql STABLE AS $$
DECLARE
	open integer := (p.visibility <> :VISIBILITY_PRIVATE)::integer;
	named boolean := cardinality(p_holders) <= 2;
	key bigint;
	holder integer;
	holder_id bigint;
	role smallint;
	h record;
BEGIN
	FOREACH key IN ARRAY CASE WHEN named
		THEN ARRAY(SELECT k FROM unnest(access_key(:HOLDER_EVERYONE, 0) || p_holders) k WHERE k > p_after)
		ELSE access_candidates(p, p_after, p_limit) END
	LOOP
		holder := key >> 52;
		holder_id := key - access_key(holder, 0);
		place := lpad(key::text, 18, '0');
		fact := NULL;
		IF holder = :HOLDER_EVERYONE THEN
			RETURN QUERY SELECT place, effect_fact('access', e.type, 1, e.type, NULL, 'package', p_shown, 'read')
			FROM (SELECT 'all_accounts' WHERE open = 1
				UNION ALL SELECT 'anyone' WHERE p.visibility = :VISIBILITY_PUBLIC) e (type);
		ELSIF coalesce(key = ANY (p_holders), true) THEN
			role := coalesce(access_role(p, holder, holder_id), :ROLE_NONE);
			IF holder = :HOLDER_ACCOUNT AND (role > :ROLE_NONE OR open = 1)
			   AND (account_state(holder_id)).state IS DISTINCT FROM 'active' THEN
				-- It has less than everyone, so it must have a fact in both readings or in neither.
				role := CASE WHEN named OR holder_id = p.namespace_id
					THEN (p.visibility = :VISIBILITY_PUBLIC)::integer END;
			ELSIF role = :ROLE_NONE THEN
				role := NULL;
			END IF;
			IF role IS NOT NULL THEN
				SELECT * INTO h FROM access_holder_name(holder, holder_id, p_viewer, p_token);
				fact := effect_fact('role', '', role, h.type, h.name, 'package', p_shown,
					nullif(role_word(role), 'none'));
			END IF;
		END IF;
		RETURN NEXT;
	END LOOP;
END $$;

-- Reads the facts of a scope. Returns {pass: {"upto": place, "facts": [[place, fact], …]}}; `upto` is '~' for a pass
-- that is complete. The second reading gets the first as p_before, and goes no further. It holds the locks of the
-- change, so it also ends as soon as another transaction waits for them.
CREATE OR REPLACE FUNCTION effect_facts(p_scope jsonb, p_before jsonb) RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
	most CONSTANT integer := 30000;
	slice CONSTANT integer := 100;
	viewer bigint := p_scope ->> 'viewer';
	token bigint := p_scope ->> 'token';
	person bigint := p_scope ->> 'account';
	holders bigint[] := (SELECT r.holders FROM jsonb_to_record(p_scope) r (holders bigint[]));
	own bigint[] := ARRAY[access_key(:HOLDER_ACCOUNT, (p_scope ->> 'caller')::bigint)];
	result jsonb := '{}';
	next_check timestamptz := clock_timestamp() + interval '50 ms';
	waited_for boolean := false;
	pass text;
	deadline timestamptz;
	last text COLLATE "C";
	upto text COLLATE "C";
	facts jsonb[];
	more jsonb[];
	e record;
	p package;
	shown text;
	prefix text;
	after text;
	places integer;
BEGIN
	FOREACH pass IN ARRAY '{objects,access,tags}'::text[] LOOP
		deadline := clock_timestamp() + CASE WHEN p_before IS NULL THEN interval '800 ms' ELSE '1100 ms' END;
		last := coalesce(p_before -> pass ->> 'upto', '~');
		facts := ARRAY(SELECT jsonb_build_array('', f) FROM effect_account_facts(p_scope) f
			WHERE pass = 'objects' LIMIT most);
		upto := CASE WHEN cardinality(facts) < most THEN '' END;
		<<walk>> FOR e IN SELECT (x ->> 0)::bigint AS id, (x -> 1)::boolean AS admin, i
			FROM jsonb_array_elements(p_scope -> 'packages') WITH ORDINALITY l (x, i)
			-- These changes cannot affect the pass.
			WHERE p_scope ->> 'route' !~ CASE pass WHEN 'access' THEN '/(policy|signers|retention|holds|tags|versions)'
				ELSE '/(access|teams|team|package-roles|collaborators|robots)(/|$)' END
			UNION ALL SELECT NULL, NULL, NULL
		LOOP
			upto := CASE WHEN e.id IS NULL AND upto IS NOT NULL THEN '~' ELSE upto END;
			EXIT WHEN e.id IS NULL OR upto IS NULL;
			SELECT l.* INTO p FROM package l JOIN account n ON n.id = l.namespace_id AND is_live(n.deleted_at)
			WHERE l.id = e.id AND is_live(l.deleted_at);
			shown := (SELECT n.login || '/' || p.name FROM account n WHERE n.id = p.namespace_id);
			prefix := lpad(e.i::text, 5, '0');
			after := '';
			LOOP
				IF p_before IS NOT NULL AND clock_timestamp() > next_check AND NOT waited_for THEN
					waited_for := EXISTS (SELECT FROM transactions_delaying() d WHERE d = pg_backend_pid());
					next_check := clock_timestamp() + interval '50 ms';
				END IF;
				EXIT walk WHEN waited_for OR upto >= last OR cardinality(facts) >= most
					OR clock_timestamp() > deadline;
				SELECT array_agg(jsonb_build_array(prefix || f.place, f.fact)) FILTER (WHERE f.fact IS NOT NULL),
					max(f.place COLLATE "C"), count(DISTINCT f.place)
				INTO more, after, places FROM (
					SELECT '', x FROM effect_package_facts(p, shown, e.admin, p_scope) x
					WHERE pass = 'objects' AND p.id IS NOT NULL
					UNION ALL SELECT * FROM effect_tag_facts(p, e.admin, p_scope, after, slice)
					WHERE pass = 'tags' AND p.id IS NOT NULL
					UNION ALL SELECT * FROM effect_access_facts(p, shown, CASE WHEN NOT e.admin THEN own
						WHEN p.namespace_id IS DISTINCT FROM person THEN holders END, viewer, token,
						CASE pass WHEN 'access' THEN ('0' || after)::bigint END, slice)
					WHERE pass = 'access' AND p.id IS NOT NULL) f (place, fact);
				facts := facts || more;
				upto := prefix || CASE WHEN places < slice THEN '~' ELSE after END;
				EXIT WHEN places < slice;
			END LOOP;
		END LOOP;
		result := result || jsonb_build_object(pass, jsonb_build_object('upto', upto, 'facts', facts));
	END LOOP;
	RETURN result;
END $$;

-- The response of the REST API. p_after is NULL if the dry run had to give way to another request.
CREATE OR REPLACE FUNCTION effect_compare(p_scope jsonb, p_before jsonb, p_after jsonb) RETURNS json
LANGUAGE plpgsql STABLE SET enable_nestloop = off AS $$
DECLARE
	complete boolean := (p_scope -> 'complete')::boolean AND (SELECT bool_and(coalesce(b.value ->> 'upto' = '~'
		AND p_after -> b.key ->> 'upto' = '~', false)) FROM jsonb_each(p_before) b);
	caller text := (SELECT a.login FROM account a WHERE a.id = (p_scope ->> 'caller')::bigint);
BEGIN
	RETURN (WITH fact AS MATERIALIZED (
		SELECT r.later, f ->> 0 AS place, f -> 1 ->> 0 AS kind, f -> 1 ->> 1 AS id, (f -> 1 -> 2)::bigint AS rank,
			f -> 1 AS shown
		FROM (VALUES (false, p_before), (true, p_after)) r (later, reading), jsonb_each(r.reading) pass,
			LATERAL (SELECT p_before -> pass.key ->> 'upto', p_after -> pass.key ->> 'upto' OFFSET 0) u (b, a),
			jsonb_array_elements(pass.value -> 'facts') f
		WHERE (f ->> 0) COLLATE "C" <= u.b AND (f ->> 0) COLLATE "C" <= u.a),
	-- Whether a package exists, and whether every account can read it.
	package AS (SELECT left(place, 5) AS place, bool_or(later AND kind = 'package') AS remains,
		bool_or(NOT later AND id = 'all_accounts') AS was_open, bool_or(later AND id = 'all_accounts') AS is_open
		FROM fact WHERE place <> '' GROUP BY 1),
	pair AS (SELECT place, kind, id, b.shown AS b, a.shown AS a, coalesce(p.remains, true) AS remains,
		coalesce(b.rank, (kind = 'role' AND p.was_open)::integer) AS b_rank,
		coalesce(a.rank, (kind = 'role' AND p.is_open)::integer) AS a_rank
		FROM ((SELECT * FROM fact WHERE NOT later) b FULL JOIN (SELECT * FROM fact WHERE later) a
			USING (place, kind, id)) LEFT JOIN package p (at, remains, was_open, is_open) ON p.at = left(place, 5)),
	change AS (SELECT DISTINCT c.section, c.type, c.name, c.target_type, c.target, c.before, c.after, c.reason
		FROM pair x, LATERAL (SELECT x.a_rank < x.b_rank) l (lost),
		LATERAL (SELECT CASE WHEN l.lost AND (x.kind <> 'tag' OR x.a IS NULL) THEN coalesce(x.b, x.a)
			ELSE coalesce(x.a, x.b) END) n (shown),
		LATERAL (SELECT CASE WHEN x.kind IN ('access', 'role')
				THEN CASE WHEN l.lost THEN 'access_lost' ELSE 'access_gained' END
			WHEN x.kind = 'tag' THEN CASE WHEN l.lost THEN 'tags_stopped' WHEN x.a_rank = x.b_rank THEN 'tags_moved'
				WHEN x.b IS NOT NULL THEN 'tags_served' END
			WHEN x.kind = 'rule' THEN CASE WHEN NOT l.lost THEN 'rules_started' WHEN x.remains THEN 'rules_ended' END
			WHEN x.kind = 'login' AND l.lost THEN 'logins_stopped'
			WHEN l.lost AND (x.kind NOT IN ('name', 'versions') OR x.remains) THEN 'deleted' END,
			n.shown ->> 3, n.shown ->> 4, n.shown ->> 5, n.shown ->> 6,
			CASE WHEN x.kind = 'versions' THEN (x.b_rank - x.a_rank)::text
				WHEN x.b IS NULL AND x.b_rank = 1 THEN 'read' ELSE x.b ->> 7 END,
			CASE WHEN x.kind = 'versions' OR x.kind = 'tag' AND l.lost THEN NULL
				WHEN x.a IS NULL AND x.a_rank = 1 THEN 'read' ELSE x.a ->> 7 END,
			x.a ->> 8) c (section, type, name, target_type, target, before, after, reason)
		WHERE x.a_rank <> x.b_rank OR x.kind = 'tag' AND x.a_rank = 1 AND x.a -> 7 <> x.b -> 7),
	section AS (SELECT k.kind, k.i, count(*), (array_agg(to_jsonb(c) - 'section' ORDER BY c.name IS DISTINCT FROM caller,
			c.name IS NOT NULL, c.target_type = 'package', c.target, c.type, c.name))[:100] AS entries
		FROM change c JOIN unnest('{deleted,access_lost,logins_stopped,tags_stopped,rules_ended,
			tags_moved,access_gained,tags_served,rules_started}'::text[]) WITH ORDINALITY k (kind, i)
		ON k.kind = c.section GROUP BY k.kind, k.i)
	SELECT json_build_object('takes_away', NOT complete OR coalesce(min(s.i) <= 5, false), 'complete', complete,
		'restricted', p_scope -> 'restricted', 'sections', coalesce(json_agg(json_build_object('kind', s.kind,
			'count', s.count, 'entries', s.entries) ORDER BY s.i), '[]'))
	FROM section s);
END $$;
