-- Creates the tokens that users and organizations manage themselves, and deletes old ones.
--
-- A new token never has a scope or a package that the token used to create it lacks. A stolen token can therefore pass
-- on only the access that it already has.

-- NULL: no such active user.
CREATE OR REPLACE FUNCTION token_create(who actor, owner bigint, of_kind smallint, its_hash bytea,
	its_hint text, its_scopes integer, its_note text, ends timestamptz, OUT id bigint, OUT created_at timestamptz)
LANGUAGE plpgsql AS $$
BEGIN
	PERFORM 1 FROM account a WHERE a.id = owner AND a.kind = :ACCOUNT_USER AND a.deleted_at IS NULL
	AND a.suspended_at IS NULL;
	IF NOT FOUND THEN
		RETURN;
	END IF;
	INSERT INTO token (account_id, kind, hash, hint, scopes, note, expires_at, creator_id)
	VALUES (owner, of_kind, its_hash, its_hint, its_scopes, coalesce(its_note, ''), ends, who.account_id)
	RETURNING token.id, token.created_at INTO id, created_at;
	PERFORM token_record(who, owner, jsonb_build_object('token', id, 'account', owner,
		'scopes', its_scopes, 'token_last_eight', its_hint));
END $$;

-- The account whose audit log records a token's events: its user, its robot's organization or its repository's owner.
CREATE OR REPLACE FUNCTION token_home(its_account bigint, its_repository bigint)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF its_repository IS NOT NULL THEN
		RETURN (SELECT owner_id FROM repository WHERE id = its_repository);
	END IF;
	RETURN (SELECT coalesce(organization_id, id) FROM account WHERE id = its_account);
END $$;

-- Is each of these limits within one of the token's own? Always true for a token without limits.
CREATE OR REPLACE FUNCTION token_covers(maker bigint, namespaces bigint[], names text[])
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF (SELECT limited FROM token WHERE id = maker) IS NOT TRUE THEN
		RETURN true;
	END IF;
	RETURN cardinality(namespaces) > 0 AND NOT EXISTS (
		SELECT FROM unnest(namespaces, names) AS w(namespace_id, name)
		WHERE NOT EXISTS (SELECT FROM token_limit l WHERE l.token_id = maker
			AND l.namespace_id = w.namespace_id AND l.name IN ('', w.name)));
END $$;

-- Creates a token. logins and names are its limits, with '' for a whole namespace; without any, it inherits those of
-- the creating token. Repository tokens are counted per repository (token_count()).
-- status: 0 done, 1 no such active account of that kind, 2 a scope, 3 the expiry or 4 a limit exceeds that of the
-- creating token, 5 a limit names no namespace, 6 the account has too many tokens, 7 the creating token is no longer
-- valid, 9 the expiry exceeds the site's maximum lifetime, and `id` is that lifetime in seconds.
CREATE OR REPLACE FUNCTION token_issue(who actor, bounds token_bounds, owner bigint, of_kind smallint,
	of_repository bigint, its_hash bytea, its_hint text, its_scopes integer, its_note text, ends timestamptz,
	logins text[], names text[], most integer, OUT status smallint, OUT id bigint, OUT created_at timestamptz)
LANGUAGE plpgsql AS $$
BEGIN
	SELECT m.status, m.id, m.created_at INTO status, id, created_at
	FROM token_make(who, bounds, owner, of_kind, of_repository, its_hash, its_hint, its_scopes, its_note,
			ends, logins, names, most, '{}') m;
END $$;

-- Counts the valid tokens of one kind, of a repository or else of an account. A repository gets a token for every job,
-- so this also deletes some of its tokens that expired more than a day ago.
CREATE OR REPLACE FUNCTION token_count(owner bigint, of_kind smallint, of_repository bigint, most integer)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	old bigint[];
BEGIN
	IF of_repository IS NULL THEN
		RETURN (SELECT count(*) FROM (SELECT FROM token t WHERE t.account_id = owner
			AND t.kind = of_kind AND t.revoked_at IS NULL AND t.issuer_id IS NULL
			AND coalesce(token_expiry(t) > now(), true) LIMIT most) n);
	END IF;
	old := ARRAY(SELECT t.id FROM token t WHERE t.repository_id = of_repository
		AND t.expires_at < deletion_time() - interval '1 day' ORDER BY t.expires_at LIMIT 20
		FOR UPDATE SKIP LOCKED);
	IF cardinality(old) > 0 THEN
		DELETE FROM token_limit WHERE token_id = ANY (old);
		DELETE FROM token WHERE id = ANY (old);
	END IF;
	RETURN (SELECT count(*) FROM (SELECT FROM token t WHERE t.repository_id = of_repository
		AND t.kind = of_kind AND t.revoked_at IS NULL AND t.expires_at > now() LIMIT most) n);
END $$;

-- Audits the creation of a token, and indexes that event in token_made.
CREATE OR REPLACE FUNCTION token_record(who actor, in_namespace bigint, how jsonb) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM record(who, 'token.create', in_namespace, NULL, how);
	INSERT INTO token_made (token_id, audit_id, hint)
	VALUES ((how ->> 'token')::bigint, currval('audit_id_seq'), how ->> 'token_last_eight');
END $$;

-- token_issue() that adds `more` to the audit event.
CREATE OR REPLACE FUNCTION token_make(who actor, bounds token_bounds, owner bigint, of_kind smallint,
	of_repository bigint, its_hash bytea, its_hint text, its_scopes integer, its_note text, ends timestamptz,
	logins text[], names text[], most integer, more jsonb, OUT status smallint, OUT id bigint,
	OUT created_at timestamptz)
LANGUAGE plpgsql AS $$
DECLARE
	maker token;
	namespaces bigint[];
	lifetime integer := (SELECT p.max_token_lifetime FROM sign_in_policy p WHERE of_kind = :TOKEN_PERSONAL);
BEGIN
	PERFORM 1 FROM account a WHERE a.id = owner AND a.deleted_at IS NULL AND a.suspended_at IS NULL
	AND CASE of_kind WHEN :TOKEN_ROBOT THEN a.kind = :ACCOUNT_ROBOT WHEN :TOKEN_WORKFLOW THEN true
	WHEN :TOKEN_CODESPACE THEN true ELSE a.kind = :ACCOUNT_USER END;
	IF NOT FOUND THEN
		status := :TOKEN_NO_ACCOUNT;
		RETURN;
	END IF;
	IF its_scopes & ~bounds.scopes <> 0 THEN
		status := :TOKEN_BEYOND_SCOPES;
		RETURN;
	END IF;
	-- Serializes with a revocation of the creating token.
	SELECT * INTO maker FROM token t WHERE t.id = who.token_id FOR SHARE;
	IF maker.revoked_at IS NOT NULL OR token_expiry(maker) <= now() THEN
		status := :TOKEN_MAKER_INVALID;
		RETURN;
	END IF;
	-- The site's maximum lifetime does not bound a robot's token. A user's own token without an expiry
	-- follows that limit through lifetime_from.
	IF of_kind <> :TOKEN_ROBOT AND NOT (of_kind = :TOKEN_PERSONAL AND owner = who.account_id AND ends IS NULL) THEN
		maker.expires_at := token_expiry(maker);
	END IF;
	-- Gateways know expiries only to the second.
	IF bounds.lifetime AND maker.expires_at::timestamptz(0) < coalesce(ends, 'infinity') THEN
		status := :TOKEN_BEYOND_LIFETIME;
		RETURN;
	END IF;
	-- The margin is for the client's clock; token_expiry() applies the exact limit.
	IF ends > now() + make_interval(secs => lifetime) + interval '5 minutes' THEN
		status := :TOKEN_BEYOND_MAXIMUM;
		id := lifetime;
		RETURN;
	END IF;
	SELECT coalesce(array_agg(a.id ORDER BY w.ord), '{}') INTO namespaces
	FROM unnest(logins) WITH ORDINALITY AS w(login, ord)
	JOIN account a ON a.login = w.login AND a.deleted_at IS NULL
		AND a.kind IN (:ACCOUNT_USER, :ACCOUNT_ORGANIZATION);
	IF cardinality(namespaces) <> cardinality(logins) THEN
		status := :TOKEN_NO_NAMESPACE;
		RETURN;
	END IF;
	IF bounds.limits AND maker.limited AND cardinality(namespaces) = 0 THEN
		SELECT array_agg(l.namespace_id), array_agg(l.name) INTO namespaces, names
		FROM token_limit l WHERE l.token_id = maker.id;
	END IF;
	IF bounds.limits AND NOT token_covers(maker.id, namespaces, names) THEN
		status := :TOKEN_BEYOND_LIMITS;
		RETURN;
	END IF;
	IF token_count(owner, of_kind, of_repository, most) >= most THEN
		status := :TOKEN_TOO_MANY;
		RETURN;
	END IF;
	-- A site admin who issued a user's token may have kept it, so derived tokens depend on that admin too.
	INSERT INTO token (account_id, kind, repository_id, hash, hint, scopes, note, expires_at, limited, creator_id,
		lifetime_from, parent_id)
	VALUES (owner, of_kind, of_repository, its_hash, its_hint, its_scopes, coalesce(its_note, ''),
		ends, cardinality(namespaces) > 0,
		coalesce(CASE WHEN of_kind = :TOKEN_PERSONAL AND owner = who.account_id THEN maker.creator_id END,
			who.account_id),
		CASE WHEN owner = who.account_id THEN token_lifetime_end(maker, 0) END, maker.id)
	RETURNING token.id, token.created_at INTO id, created_at;
	INSERT INTO token_limit (token_id, namespace_id, name)
	SELECT DISTINCT token_make.id, w.namespace_id, w.name
	FROM unnest(namespaces, names) AS w(namespace_id, name);
	PERFORM token_record(who, token_home(owner, of_repository), jsonb_build_object(
		'token', id, 'account', owner, 'kind', of_kind, 'scopes', its_scopes,
		'repository', of_repository, 'note', its_note, 'token_last_eight', its_hint,
		'limits', cardinality(coalesce(namespaces, '{}'))) || more);
	status := :TOKEN_MADE;
END $$;

-- token_issue() in exchange for an issuer's token. The audit log keeps its claims about the job. status 8: the issuer
-- is no longer enabled. The row lock serializes this with disabling or deleting the issuer.
CREATE OR REPLACE FUNCTION token_exchange_for(who actor, bounds token_bounds, owner bigint, of_kind smallint,
	of_repository bigint, its_hash bytea, its_hint text, its_scopes integer, its_note text, ends timestamptz,
	logins text[], names text[], most integer, of_issuer bigint, its_claims jsonb, OUT status smallint,
	OUT id bigint, OUT created_at timestamptz)
LANGUAGE plpgsql AS $$
BEGIN
	PERFORM 1 FROM issuer i WHERE i.id = of_issuer AND i.enabled FOR SHARE;
	IF NOT FOUND THEN
		status := :TOKEN_NO_ISSUER;
		RETURN;
	END IF;
	SELECT m.status, m.id, m.created_at INTO status, id, created_at
	FROM token_make(who, bounds, owner, of_kind, of_repository, its_hash, its_hint, its_scopes, its_note,
			ends, logins, names, most, jsonb_build_object('claims', its_claims)) m;
	UPDATE token SET issuer_id = of_issuer WHERE token.id = token_exchange_for.id;
END $$;

-- Creates a robot's token for an imported secret, and revokes the earlier ones with that username. The actor's token
-- does not bound it. Returns a status of token_issue(), or 10 if another robot, `holder`, has an active token with
-- that username.
CREATE OR REPLACE FUNCTION token_import(who actor, p_robot bigint, p_username text, p_salt text, p_hash bytea,
	p_scopes integer, p_note text, p_expires_at timestamptz, p_most integer, OUT status smallint, OUT id bigint,
	OUT holder text)
LANGUAGE plpgsql AS $$
DECLARE
	earlier token;
	active boolean;
BEGIN
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_IMPORTED_NAME, hashtext(p_username));
	-- The lock serializes this with the robot's deletion, which revokes its tokens.
	PERFORM 1 FROM account a WHERE a.id = p_robot FOR SHARE;
	SELECT t.* INTO earlier FROM imported_secret s JOIN token t ON t.id = s.token_id
	WHERE s.username = p_username AND t.revoked_at IS NULL;
	active := FOUND AND coalesce(earlier.expires_at > now(), true);
	IF active AND earlier.account_id <> p_robot THEN
		status := :TOKEN_USERNAME_TAKEN;
		holder := (SELECT a.login FROM account a WHERE a.id = earlier.account_id);
		RETURN;
	END IF;
	SELECT m.status, m.id INTO status, id
	FROM token_make(who, ROW(-1, false, false)::token_bounds, p_robot, :TOKEN_ROBOT::smallint, NULL,
		uuid_send(gen_random_uuid()) || uuid_send(gen_random_uuid()), '', p_scopes, p_note, p_expires_at,
		'{}', '{}', p_most + active::integer, jsonb_build_object('imported_username', p_username)) m;
	IF status = :TOKEN_MADE THEN
		PERFORM token_end(who, earlier.id, '{}');
		INSERT INTO imported_secret (token_id, username, salt, hash) VALUES (id, p_username, p_salt, p_hash);
	END IF;
END $$;

-- The issuer's claims about the job for which a token was created, or NULL if there are none.
CREATE OR REPLACE FUNCTION token_claims(which bigint)
RETURNS jsonb LANGUAGE plpgsql STABLE SET enable_seqscan = off AS $$
BEGIN
	RETURN (SELECT a.detail -> 'claims' FROM token_made m JOIN audit a ON a.id = m.audit_id
		WHERE m.token_id = which);
END $$;

-- Deletes the tokens that were revoked or expired more than p_days ago, among the first p_most with IDs above p_past.
-- `upto` is the next p_past, or 0 at the end. A maximum lifetime is no expiry here, because it can be raised again.
CREATE OR REPLACE FUNCTION tokens_expire(p_days integer, p_past bigint, p_most integer, OUT gone bigint,
	OUT upto bigint)
LANGUAGE plpgsql SET enable_sort = off AS $$
DECLARE
	batch bigint[] := ARRAY(SELECT t.id FROM token t WHERE t.id > p_past AND adopted() ORDER BY t.id LIMIT p_most);
	old bigint[];
BEGIN
	old := ARRAY(SELECT t.id FROM token t WHERE t.id = ANY (batch)
		AND least(t.revoked_at, t.expires_at) < deletion_time() - p_days * interval '24 hours'
		-- `admin-token --file` would register a deleted token again.
		AND NOT (t.kind = :TOKEN_PERSONAL AND t.scopes & :SCOPE_SITE_ADMIN <> 0)
		-- The token of a robot rule is expired only while its issuer is disabled.
		AND (t.revoked_at IS NOT NULL
			OR NOT EXISTS (SELECT FROM issuer_robot_rule r WHERE r.token_id = t.id OFFSET 0))
		-- A later revocation must reach its descendants.
		AND NOT EXISTS (SELECT FROM token c WHERE c.parent_id = t.id OFFSET 0)
		-- Its audit events must not lose the hint.
		AND (t.hint = '' OR (SELECT m.hint IS NOT NULL FROM token_made m WHERE m.token_id = t.id)
			OR least(t.revoked_at, t.expires_at) < ALL (SELECT a.at FROM audit a ORDER BY a.id LIMIT 1))
		FOR UPDATE SKIP LOCKED);
	gone := cardinality(old);
	upto := coalesce(batch[p_most], 0);
	IF gone > 0 THEN
		DELETE FROM session WHERE token_id = ANY (old);
		DELETE FROM token_sso WHERE token_id = ANY (old);
		DELETE FROM token_limit WHERE token_id = ANY (old);
		DELETE FROM token WHERE id = ANY (old);
	END IF;
END $$;
