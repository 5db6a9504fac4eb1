-- Binds the names in CI tokens to the IDs behind them, because a forge lets others reuse the name of a renamed or
-- deleted repository or owner. The first exchange stores an ID, and only an admin can replace it.
--
-- p_names is a list of {kind, name, id}: what a token states about its repository and that repository's owner. `id` is
-- null if the token lacks the claim. The repository's element also has `register` if the matching rule does.

-- Converts p_names to rows. A name that equals the one here is stored as '', so that its ID follows a rename.
CREATE OR REPLACE FUNCTION ci_identities_of(p_repository bigint, p_issuer text, p_names jsonb)
RETURNS SETOF ci_identity LANGUAGE plpgsql STABLE ROWS 2 AS $$
DECLARE
	c ci_identity;
BEGIN
	FOR c.kind, c.target_id, c.issuer, c.name, c.outside_id IN
		SELECT n.kind, CASE n.kind WHEN 'owner' THEN o.id ELSE coalesce(r.public_id, r.id) END, p_issuer,
			coalesce(nullif(lower(n.name COLLATE "C"),
				CASE n.kind WHEN 'owner' THEN o.login ELSE o.login || '/' || r.key END), ''), n.id
		FROM jsonb_to_recordset(p_names) n (kind text, name text, id text),
			repository r JOIN account o ON o.id = r.owner_id
		WHERE r.id = p_repository ORDER BY n.kind
	LOOP
		RETURN NEXT c;
	END LOOP;
END $$;

-- The name at the issuer.
CREATE OR REPLACE FUNCTION ci_identity_name(c ci_identity, p_repository bigint) RETURNS text LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN c.name <> '' THEN c.name WHEN c.kind = 'owner' THEN o.login ELSE o.login || '/' || r.key END
	FROM repository r JOIN account o ON o.id = r.owner_id WHERE r.id = p_repository
$$;

-- Is the name at the issuer the current or a former name here?
CREATE OR REPLACE FUNCTION ci_identity_is_own(c ci_identity, p_repository bigint) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN c.name = '' OR EXISTS (SELECT FROM repository r
		WHERE r.id = p_repository AND r.owner_id = (namespace_find(split_part(c.name, '/', 1))).id
		AND (c.kind = 'owner' AND c.name !~ '/' OR substr(c.name, strpos(c.name, '/') + 1) IN (SELECT r.key
			UNION ALL SELECT a.key FROM repository_alias a
			WHERE a.repository_id = r.id AND a.owner_id = r.owner_id)));
END $$;

-- The host of the forge to which the URL of an API or a CI issuer belongs.
CREATE OR REPLACE FUNCTION forge_host(p_url text) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT regexp_replace(replace(split_part(p_url, '/', 3), '.githubusercontent.com', '.github.com'),
		'^(api|token\.actions)\.', '')
$$;

-- Is the account synced with the issuer's forge: through a GitHub App, or with the organization of the same name?
CREATE OR REPLACE FUNCTION ci_issuer_is_synced(p_owner bigint, p_issuer text) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT EXISTS (SELECT FROM account o JOIN organization_forge f ON f.organization_id = o.id
		WHERE o.id = p_owner
		AND (lower(split_part(f.place, ' ', 2)) = o.login OR github_synced_api(o.id) IS NOT NULL)
		AND forge_host(split_part(f.place, ' ', 1)) = forge_host(p_issuer))
$$;

-- The ID at the synced forge that CI tokens have stated for a repository which forge sync has not adopted yet.
CREATE OR REPLACE FUNCTION ci_identity_unsynced(r repository) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF r.forge_id > 0 THEN
		RETURN NULL;
	END IF;
	RETURN (SELECT min(k.outside_id::bigint) FROM ci_identity k
		WHERE (k.kind, k.target_id, k.name) = ('repository', coalesce(r.public_id, r.id), '')
		AND k.outside_id ~ '^[0-9]{1,18}$' AND ci_issuer_is_synced(r.owner_id, k.issuer));
END $$;

-- The ID that forge sync has for the same name, if it syncs with the issuer's forge.
CREATE OR REPLACE FUNCTION ci_identity_synced(c ci_identity, p_repository bigint)
RETURNS text LANGUAGE sql STABLE AS $$
	SELECT nullif(CASE c.kind WHEN 'owner' THEN f.forge_id ELSE r.forge_id END, -1)::text
	FROM repository r JOIN organization_forge f ON f.organization_id = r.owner_id
	WHERE r.id = p_repository AND c.name = '' AND ci_issuer_is_synced(r.owner_id, c.issuer)
$$;

-- Would whoever controls the repository get access to an existing package?
CREATE OR REPLACE FUNCTION repository_reaches_packages(p_repository bigint) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT EXISTS (SELECT FROM package WHERE repository_id = p_repository AND purged_at IS NULL)
		OR EXISTS (SELECT FROM package_actions WHERE repository_id = p_repository)
		OR EXISTS (SELECT FROM package_codespace WHERE repository_id = p_repository)
$$;

-- The elements of p_names whose name is known with another ID. A rule with `register` admits repositories that nobody
-- here has seen, so under it a name without a known ID also conflicts, if the repository reaches packages and its
-- source URL is not the job's repository.
CREATE OR REPLACE FUNCTION ci_identity_conflicts(p_repository bigint, p_issuer text, p_names jsonb)
RETURNS SETOF ci_identity LANGUAGE plpgsql STABLE ROWS 1 AS $$
BEGIN
	RETURN QUERY SELECT c.* FROM ci_identities_of(p_repository, p_issuer, p_names) c
	WHERE coalesce((SELECT k.outside_id IS DISTINCT FROM c.outside_id FROM ci_identity k
			WHERE (k.kind, k.target_id, k.issuer, k.name) = (c.kind, c.target_id, c.issuer, c.name)),
		ci_identity_synced(c, p_repository) <> c.outside_id,
		c.kind = 'repository' AND p_names @> '[{"register": true}]'
			AND repository_reaches_packages(p_repository)
			AND NOT EXISTS (SELECT FROM repository_source s WHERE s.repository_id = p_repository
				AND s.source = forge_host(p_issuer) || '/' || ci_identity_name(c, p_repository)));
END $$;

CREATE OR REPLACE FUNCTION ci_identity_record(who actor, p_action text, c ci_identity, p_repository bigint,
	p_more jsonb)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM record(who, p_action, r.owner_id, NULL, p_more || jsonb_build_object('repository', r.id, 'name', r.name,
		'url', c.issuer, 'outside_name', ci_identity_name(c, r.id), 'outside_id', c.outside_id))
	FROM repository r WHERE r.id = p_repository;
END $$;

-- Stores the new IDs of a token, in the transaction that exchanges it. Raises PH409 if there is a conflict, or if the
-- repository is no longer p_full_name. The row locks make a deletion, a transfer and ci_identity_accept() wait for the
-- new token, which they then revoke.
CREATE OR REPLACE FUNCTION ci_identities_bind(who actor, p_repository bigint, p_full_name text, p_issuer_id bigint,
	p_names jsonb)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	issuer_url text;
	c ci_identity;
	stated text;
BEGIN
	SELECT i.url INTO issuer_url FROM issuer i WHERE i.id = p_issuer_id AND i.enabled;
	IF NOT FOUND THEN
		RETURN;	-- token_exchange_for() refuses the token
	END IF;
	-- A rename of the owner must see a new ID, to keep it for the former name.
	PERFORM FROM account WHERE id = repository_owner_id(p_repository) AND EXISTS (
		SELECT FROM ci_identities_of(p_repository, issuer_url, p_names) n
		WHERE n.outside_id IS NOT NULL AND NOT EXISTS (SELECT FROM ci_identity k
			WHERE (k.kind, k.target_id, k.issuer, k.name) = (n.kind, n.target_id, n.issuer, n.name)))
	FOR SHARE;
	PERFORM FROM repository WHERE id = p_repository FOR KEY SHARE;
	IF repository_named(NULL, split_part(p_full_name, '/', 1), split_part(p_full_name, '/', 2), true)
			IS DISTINCT FROM p_repository THEN
		RAISE EXCEPTION 'the repository was renamed, transferred or deleted' USING ERRCODE = 'PH409';
	END IF;
	FOR c IN SELECT * FROM ci_identities_of(p_repository, issuer_url, p_names) LOOP
		INSERT INTO ci_identity SELECT c.*
		WHERE c.outside_id = coalesce(ci_identity_synced(c, p_repository), c.outside_id) ON CONFLICT DO NOTHING;
		IF FOUND THEN
			PERFORM ci_identity_record(who, 'repo.identity_learn', c, p_repository, '{}');
		END IF;
		IF c.outside_id IS NOT NULL AND ci_identity_is_own(c, p_repository) THEN
			stated := ci_identity_name(c, p_repository);
			INSERT INTO ci_identity SELECT c.kind, c.target_id, c.issuer, '', c.outside_id
			WHERE c.name <> '' ON CONFLICT DO NOTHING;
			UPDATE ci_identity k SET job_name = stated
			WHERE (k.kind, k.target_id, k.issuer, k.name, k.outside_id)
				= ('repository', c.target_id, c.issuer, '', c.outside_id)
			AND c.kind = 'repository' AND k.job_name IS DISTINCT FROM stated;
		END IF;
		PERFORM FROM ci_identity k
		WHERE (k.kind, k.target_id, k.issuer, k.name) = (c.kind, c.target_id, c.issuer, c.name) FOR SHARE;
	END LOOP;
	IF EXISTS (SELECT FROM ci_identity_conflicts(p_repository, issuer_url, p_names)) THEN
		RAISE EXCEPTION 'a name in the token is bound to another ID' USING ERRCODE = 'PH409';
	END IF;
	-- The issuer is locked last, as a rename does.
	PERFORM FROM issuer i WHERE i.id = p_issuer_id AND i.enabled FOR SHARE;
	IF NOT FOUND THEN
		RAISE EXCEPTION 'the issuer was disabled' USING ERRCODE = 'PH409';
	END IF;
END $$;

-- Provides the repository p_owner/p_name for a job whose rule has `register`: renames the owner's repository with the
-- token's ID, or else creates a private one without roles. forge_id stays unset, or a sync that listed the forge a
-- moment earlier would delete the repository. Returns NULL, or the reason for a refusal as part of a sentence.
-- Raises PH409 if the owner is known with another ID.
CREATE OR REPLACE FUNCTION ci_repository_register(who actor, p_owner text, p_name text, p_issuer_id bigint,
	p_names jsonb)
RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	job_id text := ci_stated(p_names, 'repository') ->> 'id';
	fields jsonb := jsonb_build_object('name', p_name);
	issuer_url text;
	owner bigint;
	owner_login text;
	synced boolean;
	known repository;
BEGIN
	SELECT i.url INTO issuer_url FROM issuer i WHERE i.id = p_issuer_id AND i.enabled;
	-- This lock serializes concurrent first jobs.
	SELECT a.id, a.login INTO owner, owner_login FROM account a
	WHERE a.id = (SELECT f.id FROM namespace_find(p_owner) f) AND a.deleted_at IS NULL
	AND a.kind IN (:ACCOUNT_USER, :ACCOUNT_ORGANIZATION) AND a.suspended_at IS NULL FOR NO KEY UPDATE;
	IF issuer_url IS NULL THEN
		RETURN 'the issuer is disabled';
	ELSIF owner IS NULL THEN
		RETURN 'its owner does not exist or is suspended';
	ELSIF job_id IS NULL THEN
		RETURN 'the token has no repository ID';
	ELSIF owner_login <> p_owner AND ci_bound_id('owner', owner, issuer_url, p_owner)
			<> ci_stated(p_names, 'owner') ->> 'id' THEN
		RAISE EXCEPTION 'the owner is bound to another ID' USING ERRCODE = 'PH409';
	ELSIF repository_named(NULL, owner_login, p_name, true) IS NOT NULL THEN
		RETURN NULL;
	END IF;
	synced := ci_issuer_is_synced(owner, issuer_url);
	SELECT r.* INTO known FROM repository r LEFT JOIN ci_identity k
		ON (k.kind, k.target_id, k.issuer, k.name) = ('repository', coalesce(r.public_id, r.id), issuer_url, '')
	WHERE r.owner_id = owner AND job_id = coalesce(k.outside_id, CASE WHEN synced THEN r.forge_id::text END)
	ORDER BY r.deleted_at IS NOT NULL, r.id DESC LIMIT 1;
	IF known.deleted_at IS NOT NULL THEN
		RETURN 'it was deleted from this registry';
	ELSIF known.id IS NOT NULL THEN
		PERFORM repository_edit(who, known.id, fields);
	ELSE
		SELECT n.id INTO known.id FROM repository_add(who, owner, fields) n;
	END IF;
	-- Forge sync or a transfer, which do not take the lock, may have used the name meanwhile.
	IF repository_named(NULL, owner_login, p_name, true) = known.id THEN
		PERFORM ci_identities_bind(who, known.id, owner_login || '/' || p_name, p_issuer_id, p_names);
	END IF;
	-- The members need their roles. A failing sync keeps its schedule.
	UPDATE organization_forge SET due_at = least(due_at, now()) WHERE organization_id = owner AND problem = '';
	RETURN NULL;
END $$;

-- When an owner or a repository is renamed or transferred here, stores its former names explicitly, because a rule
-- may still accept them. p_repository: its former row, or NULL if the owner is about to be renamed.
CREATE OR REPLACE FUNCTION ci_identities_keep_names(p_owner bigint, p_repository repository)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	WITH former AS (
		SELECT k.kind, k.target_id, k.issuer, o.login || n.suffix AS name, k.outside_id
		FROM account o, (SELECT 'owner', p_owner, '' WHERE p_repository.id IS NULL
			UNION ALL SELECT 'repository', coalesce(r.public_id, r.id), '/' || r.key FROM repository r
			WHERE p_repository.id IS NULL AND r.owner_id = p_owner AND r.deleted_at IS NULL
			UNION ALL SELECT 'repository', coalesce(p_repository.public_id, p_repository.id),
				'/' || p_repository.key
		) n (kind, target_id, suffix)
		JOIN ci_identity k ON (k.kind, k.target_id, k.name) = (n.kind, n.target_id, '') WHERE o.id = p_owner
	), stated AS (
		UPDATE ci_identity k SET job_name = f.name FROM former f
		WHERE (k.kind, k.target_id, k.issuer, k.name) = (f.kind, f.target_id, f.issuer, '')
		AND k.kind = 'repository' AND k.job_name IS NULL)
	INSERT INTO ci_identity SELECT * FROM former
	ON CONFLICT (kind, target_id, issuer, name) DO UPDATE SET outside_id = excluded.outside_id;
END $$;

-- Renames an owner (LOGIN) or a repository (LOGIN/NAME) where an issuer's rule selects it literally, so that the rule
-- does not pass to the next holder of the name. Conditions are about the issuer's names, and stay as they are.
CREATE OR REPLACE FUNCTION ci_rules_rename(p_from text, p_to text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE issuer i SET version = version + 1, updated_at = now(), rules = (
		SELECT jsonb_agg(CASE WHEN starts_with(lower(t.name COLLATE "C") || '/', p_from || '/')
			THEN jsonb_set(e.rule, '{repository}', to_jsonb(p_to || substr(t.name, length(p_from) + 1)))
			ELSE e.rule END ORDER BY e.place)::text
		FROM jsonb_array_elements(i.rules::jsonb) WITH ORDINALITY e (rule, place),
			LATERAL (SELECT e.rule ->> 'repository') t (name))
	WHERE EXISTS (SELECT FROM jsonb_array_elements(i.rules::jsonb) e
		WHERE starts_with(lower((e ->> 'repository') COLLATE "C") || '/', p_from || '/'));
END $$;

-- Replaces the ID of p_fields {issuer, kind, name, id}, or deletes it if `id` is null. A change revokes the tokens that
-- the issuer's jobs got for the repository, or for all repositories of the owner.
-- refusal: NULL, 'denied', or the field that is unknown.
CREATE OR REPLACE FUNCTION ci_identity_accept(who actor, p_repository bigint, p_fields jsonb, OUT refusal text,
	OUT outside_name text, OUT previous_id text, OUT revoked_tokens bigint)
LANGUAGE plpgsql AS $$
DECLARE
	r repository := repository_lock(p_repository);
	c ci_identity;
BEGIN
	SELECT * INTO c FROM ci_identities_of(r.id, p_fields ->> 'issuer', jsonb_build_array(p_fields));
	outside_name := ci_identity_name(c, r.id);
	revoked_tokens := 0;
	SELECT k.outside_id INTO previous_id FROM ci_identity k
	WHERE (k.kind, k.target_id, k.issuer, k.name) = (c.kind, c.target_id, c.issuer, c.name) FOR UPDATE;
	refusal := CASE WHEN NOT (is_owner(who, r.owner_id) OR who.account_id = r.owner_id
			OR c.kind = 'repository' AND repository_role(who.account_id, r.id) = :REPOSITORY_ADMIN)
			THEN 'denied'
		WHEN FOUND THEN NULL
		WHEN NOT EXISTS (SELECT FROM issuer i WHERE i.url = c.issuer) THEN 'issuer'
		WHEN NOT ci_identity_is_own(c, r.id) THEN 'name' END;
	IF refusal IS NOT NULL OR previous_id IS NOT DISTINCT FROM c.outside_id THEN
		RETURN;
	ELSIF c.outside_id IS NULL THEN
		DELETE FROM ci_identity k
		WHERE (k.kind, k.target_id, k.issuer, k.name) = (c.kind, c.target_id, c.issuer, c.name);
	ELSE
		INSERT INTO ci_identity SELECT c.*
		ON CONFLICT (kind, target_id, issuer, name) DO UPDATE SET outside_id = c.outside_id;
	END IF;
	UPDATE token t SET revoked_at = now() FROM issuer i
	WHERE i.url = c.issuer AND t.issuer_id = i.id AND t.expires_at > now() AND t.revoked_at IS NULL
	AND t.kind = :TOKEN_WORKFLOW AND t.account_id = r.owner_id AND (c.kind = 'owner' OR t.repository_id = r.id);
	GET DIAGNOSTICS revoked_tokens = ROW_COUNT;
	PERFORM ci_identity_record(who, CASE WHEN c.outside_id IS NULL THEN 'repo.identity_forget'
		ELSE 'repo.identity_accept' END, c, r.id,
		jsonb_build_object('before', previous_id, 'tokens_ended', revoked_tokens));
END $$;
