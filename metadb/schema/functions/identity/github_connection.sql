-- The site's connection to GitHub (tables/github.sql), and the trust in GitHub Actions that comes with it.

-- The rules of an issuer that name this owner's ID.
CREATE OR REPLACE FUNCTION github_ci_rules(p_issuer issuer, p_owner bigint) RETURNS SETOF jsonb
LANGUAGE sql STABLE AS $$
	SELECT r FROM jsonb_array_elements(p_issuer.rules::jsonb) r
	WHERE r -> 'match' -> 'repository_owner_id' @> to_jsonb(p_owner::text)
$$;

-- The rule that connecting adds for an organization.
CREATE OR REPLACE FUNCTION github_ci_rule(p_owner bigint, p_name text) RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT jsonb_build_object('match',
		jsonb_build_object('repository_owner_id', p_owner::text, 'repository', p_name || '/*'),
		'repository', '{repository}', 'packages', 'write', 'register', true)
$$;

-- Is this that rule, unchanged except for a rename?
CREATE OR REPLACE FUNCTION github_ci_rule_added(g github_organization, p_rule jsonb) RETURNS boolean
LANGUAGE sql STABLE AS $$
	SELECT p_rule IN (github_ci_rule(g.github_id, g.name), github_ci_rule(g.github_id, g.original_name))
$$;

-- Deletes the rule that connecting added from all issuers but those with the URL p_except, which may be NULL. Revokes
-- the tokens of running jobs unless another rule of their issuer names the organization.
CREATE OR REPLACE FUNCTION github_ci_rule_delete(who actor, g github_organization, p_except text)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	i issuer;
BEGIN
	FOR i IN SELECT * FROM issuer x WHERE x.url IS DISTINCT FROM p_except
		AND EXISTS (SELECT FROM github_ci_rules(x, g.github_id) r WHERE github_ci_rule_added(g, r))
		ORDER BY x.id FOR NO KEY UPDATE
	LOOP
		i.rules := (SELECT coalesce(jsonb_agg(e.rule ORDER BY e.place), '[]')::text
			FROM jsonb_array_elements(i.rules::jsonb) WITH ORDINALITY e (rule, place)
			WHERE NOT github_ci_rule_added(g, e.rule));
		PERFORM issuer_update(who, i.id, i.version, jsonb_build_object('rules', i.rules));
		UPDATE token t SET revoked_at = now() WHERE t.issuer_id = i.id AND t.expires_at > now()
		AND t.account_id = g.organization_id AND t.revoked_at IS NULL
		AND NOT EXISTS (SELECT FROM github_ci_rules(i, g.github_id));
	END LOOP;
END $$;

-- Runs when an organization leaves the connection, or the connection ends.
CREATE OR REPLACE FUNCTION github_ci_distrust() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	PERFORM github_ci_rule_delete(NULL, OLD, NULL);
	RETURN NULL;
END $$;

-- Does a rule of this issuer register the organization's repositories under a name that its jobs match?
CREATE OR REPLACE FUNCTION github_ci_registers(g github_organization, p_url text) RETURNS boolean
LANGUAGE sql STABLE AS $$
	SELECT EXISTS (SELECT FROM issuer i, github_ci_rules(i, g.github_id) r,
			jsonb_path_query(r, '$.match.repository[*]') pattern
		WHERE i.url = p_url AND i.enabled AND r -> 'register' = 'true'
		AND split_part(pattern #>> '{}', '/', 1) IN (g.name, g.original_name))
$$;

-- The App's API URL, if the organization is connected and its stored forge IDs come from that connection.
CREATE OR REPLACE FUNCTION github_synced_api(p_organization bigint) RETURNS text LANGUAGE sql STABLE AS $$
	SELECT x.api_url FROM github_organization g JOIN github_app x USING (issuer_id)
	JOIN organization_forge f USING (organization_id)
	WHERE g.organization_id = p_organization AND f.forge_id = g.github_id
	AND split_part(f.place, ' ', 1) = x.api_url
$$;

-- Stores an organization's current name on GitHub.
CREATE OR REPLACE FUNCTION github_name_set(who actor, p_organization bigint, p_name text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
	UPDATE github_organization SET name = p_name, original_name = nullif(coalesce(original_name, name), p_name)
	WHERE organization_id = p_organization AND name <> p_name;
	IF FOUND THEN
		PERFORM record(who, 'github.rename', p_organization, NULL, jsonb_build_object('name', p_name));
	END IF;
END $$;

-- Warns about the settings that still use the original name of a renamed organization and do not follow the rename.
CREATE OR REPLACE FUNCTION github_rename_warning(p_organization bigint) RETURNS text LANGUAGE sql STABLE AS $$
	SELECT format('%s was renamed to %s on GitHub, and anybody can take the former name; replace it in %s',
		g.original_name, g.name, string_agg(DISTINCT u.place, ', '))
	FROM github_organization g, (
		SELECT 'the rules of the issuer ' || i.id, ((r -> 'match') - 'repository')::text
		FROM issuer i, jsonb_array_elements(i.rules::jsonb) r
		UNION ALL SELECT 'the signers', s.document::text FROM signer s
		UNION ALL SELECT 'the pull policies', p.document::text FROM policy p) u (place, setting)
	WHERE g.organization_id = p_organization AND u.setting ~* ('["/:]' || g.original_name || '[/@]')
	GROUP BY g.original_name, g.name
$$;

-- Describes who would gain or keep access if the connection had these organizations, a list of {name, id}.
CREATE OR REPLACE FUNCTION github_connect_warnings(p_organizations jsonb) RETURNS SETOF text LANGUAGE sql STABLE AS $$
	SELECT format('The organization %s already exists in this registry (owners: %s). Its owners and members keep '
		'their roles, also on new packages. The owners on GitHub become owners of its packages, and its '
		'teams and repositories follow those with the same names on GitHub.', a.login,
		(SELECT string_agg(u.login, ', ' ORDER BY u.login) FROM membership m
			JOIN account u ON u.id = m.account_id
			WHERE m.organization_id = a.id AND m.role = :MEMBERSHIP_OWNER))
		|| CASE WHEN a.creators = :CREATORS_MEMBERS THEN '' ELSE format(' Its jobs cannot create packages, '
			'because its setting Package creation is Owners only; an owner can change that with '
			'`packhouse org set %s --members-create on`.', a.login) END
	FROM jsonb_to_recordset(p_organizations) w (name text, id bigint)
	JOIN account a ON a.login = lower(w.name) AND a.deleted_at IS NULL AND a.kind = :ACCOUNT_ORGANIZATION
	WHERE NOT EXISTS (SELECT FROM github_organization g JOIN account o ON o.id = g.organization_id
		WHERE g.github_id = w.id AND o.deleted_at IS NULL)
	UNION ALL
	SELECT format('%s will no longer be synced, and its members who are in no other connected organization will be '
		'blocked. The others keep their roles in %s until you remove them.', g.name, a.login)
		|| coalesce((SELECT ' Its jobs keep their access until you delete their rules from the issuer '
			|| string_agg(DISTINCT i.id::text, ', ') || '.'
			FROM issuer i, github_ci_rules(i, g.github_id) r WHERE NOT github_ci_rule_added(g, r)), '')
		|| coalesce((SELECT ' The rule that connecting added for its jobs will be deleted.'
			FROM issuer i, github_ci_rules(i, g.github_id) r WHERE github_ci_rule_added(g, r) LIMIT 1), '')
	FROM github_organization g JOIN account a ON a.id = g.organization_id AND a.deleted_at IS NULL
	WHERE NOT p_organizations @> jsonb_build_array(jsonb_build_object('id', g.github_id))
$$;

-- Lets the jobs of each connected organization push, and register their repositories. Existing rules for an
-- organization are somebody's decision, so they are not widened.
CREATE OR REPLACE FUNCTION github_ci_trust(who actor, p_url text, p_audience text) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	i issuer;
	added jsonb;
BEGIN
	SELECT * INTO i FROM issuer WHERE url = p_url AND audience = p_audience FOR NO KEY UPDATE;
	SELECT jsonb_agg(github_ci_rule(g.github_id, coalesce(g.original_name, g.name)) ORDER BY g.name)
	INTO added FROM github_organization g JOIN account o ON o.id = g.organization_id
	WHERE o.deleted_at IS NULL AND NOT EXISTS (SELECT FROM issuer x, github_ci_rules(x, g.github_id)
		WHERE x.url = p_url);
	IF added IS NOT NULL AND i.id IS NULL THEN
		PERFORM issuer_add(who, jsonb_build_object('url', p_url, 'audience', p_audience, 'rules', added::text));
	ELSIF jsonb_array_length(i.rules::jsonb || added) <= 100 THEN	-- OIDC_RULES_MAX
		PERFORM issuer_update(who, i.id, i.version,
			jsonb_build_object('rules', (i.rules::jsonb || added)::text));
	END IF;
END $$;

-- Creates or replaces the connection. p has the fields of the REST request and api_url; a NULL secret stays as it is.
-- An organization that is new to the connection is the one with the same name here, which is created if necessary.
-- Returns NULL, or a name that is not available for that. Raises PH409 if a concurrent change invalidated the request.
CREATE OR REPLACE FUNCTION github_connect(who actor, p jsonb, p_secret text, p_key text)
RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	base text := p ->> 'url' || '/login/oauth';
	it bigint := identity_issuer(base);
	wanted github_organization[] := '{}';
	g github_organization;
BEGIN
	IF EXISTS (SELECT FROM github_app WHERE issuer_id IS DISTINCT FROM it)
		OR (p_secret IS NULL OR p_key IS NULL) AND NOT EXISTS (SELECT FROM github_app) THEN
		RAISE EXCEPTION 'the connection to GitHub has changed' USING ERRCODE = 'PH409';
	END IF;
	PERFORM FROM issuer WHERE id = it FOR NO KEY UPDATE;
	PERFORM logins_lock();
	FOR g.name, g.github_id IN SELECT o ->> 'name', o -> 'id' FROM jsonb_array_elements(p -> 'organizations') o LOOP
		g.organization_id := coalesce(
			(SELECT a.id FROM github_organization c JOIN account a ON a.id = c.organization_id
				WHERE c.github_id = g.github_id AND a.deleted_at IS NULL),
			(SELECT a.id FROM account a WHERE a.login = lower(g.name) AND a.deleted_at IS NULL
				AND a.kind = :ACCOUNT_ORGANIZATION));
		IF g.organization_id IS NULL AND login_taken(lower(g.name), NULL)
			OR g.organization_id IN (SELECT w.organization_id FROM unnest(wanted) w) THEN
			RETURN g.name;
		END IF;
		wanted := wanted || g;
	END LOOP;

	it := coalesce(it, issuer_add(who, jsonb_build_object('url', base, 'audience', 'github')));
	UPDATE issuer SET enabled = true, version = version + 1 WHERE id = it AND NOT enabled;
	-- The defaults neither create nor match accounts, so a gateway that cannot check membership admits nobody new.
	DELETE FROM issuer_sign_in WHERE issuer_id = it AND NOT EXISTS (SELECT FROM github_app);
	INSERT INTO issuer_sign_in AS s (issuer_id, client_id, client_secret, authorization_url, token_url, scopes,
		subject_claim, renewal_limit)
	VALUES (it, p ->> 'client_id', coalesce(p_secret, ''), base || '/authorize', base || '/access_token', '', 'sub',
		coalesce((p ->> 'renewal_limit')::integer, 2592000))
	ON CONFLICT (issuer_id) DO UPDATE
	SET client_id = excluded.client_id, client_secret = coalesce(p_secret, s.client_secret), updated_at = now(),
		renewal_limit = CASE WHEN p ? 'renewal_limit' THEN excluded.renewal_limit ELSE s.renewal_limit END;
	PERFORM renewal_limits_start(s) FROM issuer_sign_in s WHERE s.issuer_id = it;
	PERFORM github_ci_rule_delete(who, c, p ->> 'ci_issuer') FROM github_organization c, github_app a
	WHERE p ? 'enterprise' AND a.enterprise IS DISTINCT FROM p ->> 'enterprise';
	INSERT INTO github_app AS a (issuer_id, api_url, app_id, private_key, enterprise)
	VALUES (it, p ->> 'api_url', (p -> 'app_id')::bigint, coalesce(p_key, ''), p ->> 'enterprise')
	ON CONFLICT (issuer_id) DO UPDATE SET app_id = excluded.app_id, private_key = coalesce(p_key, a.private_key),
		enterprise = CASE WHEN p ? 'enterprise' THEN excluded.enterprise ELSE a.enterprise END;

	DELETE FROM github_organization c WHERE NOT EXISTS (SELECT FROM unnest(wanted) w
		WHERE (w.organization_id, w.github_id) = (c.organization_id, c.github_id));
	FOREACH g IN ARRAY wanted LOOP
		IF g.organization_id IS NULL THEN
			g.organization_id := (organization_create(who, lower(g.name), NULL,
				(SELECT login FROM account WHERE id = who.account_id))).id;
			-- Until a sync has read GitHub's base permission, it may be none.
			UPDATE account SET base_role = :REPOSITORY_NONE WHERE id = g.organization_id;
		END IF;
		INSERT INTO github_organization (organization_id, issuer_id, name, github_id)
		VALUES (g.organization_id, it, g.name, g.github_id) ON CONFLICT (organization_id) DO NOTHING;
		PERFORM github_name_set(who, g.organization_id, g.name);
	END LOOP;
	PERFORM record(who, 'github.connect', NULL, NULL, jsonb_build_object('issuer', it, 'url', p -> 'url',
		'app_id', p -> 'app_id', 'client_id', p -> 'client_id', 'organizations', p -> 'organizations',
		'secret', p_secret IS NOT NULL, 'key', p_key IS NOT NULL, 'enterprise', p -> 'enterprise',
		'renewal_limit', p -> 'renewal_limit'));
	PERFORM github_ci_trust(who, p ->> 'ci_issuer', p ->> 'ci_audience') WHERE p -> 'ci' = 'true';
	RETURN NULL;
END $$;

-- Ends sign-in and sync. The identities remain for a later connection. Returns false if there is no connection.
CREATE OR REPLACE FUNCTION github_disconnect(who actor) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	it bigint := (SELECT issuer_id FROM github_app);
BEGIN
	IF NOT issuer_sign_in_unset(who, it) THEN
		RETURN false;
	END IF;
	PERFORM record(who, 'github.disconnect', NULL, NULL, jsonb_build_object('issuer', it));
	RETURN true;
END $$;

-- May the actor link a GitHub user to their own account? The link opens sessions without a password or a code, so a
-- session that was left open is not enough.
CREATE OR REPLACE FUNCTION github_link_allowed(p_token bigint, p_issuer bigint) RETURNS boolean
LANGUAGE sql STABLE AS $$
	SELECT EXISTS (SELECT FROM token t, github_app g WHERE t.id = p_token AND g.issuer_id = p_issuer
		AND t.kind = :TOKEN_SESSION AND t.created_at > now() - interval '10 minutes')
$$;
