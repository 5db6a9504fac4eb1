-- Password sign-in and sessions. A session is a token of kind 5 that is sent in a cookie.

-- Authorizes a personal token for an organization's single sign-on, through the same user's session from that issuer.
-- status: 0 done, 1 no such token, 2 the session did not come from the organization's issuer
CREATE OR REPLACE FUNCTION token_sso_authorize(who actor, which bigint, organization bigint)
RETURNS smallint LANGUAGE plpgsql AS $$
BEGIN
	PERFORM 1 FROM token WHERE id = which AND account_id = who.account_id AND kind = :TOKEN_PERSONAL
	AND revoked_at IS NULL FOR KEY SHARE;
	IF NOT FOUND THEN
		RETURN 1;
	END IF;
	-- Serializes with a change of the organization's issuer.
	PERFORM 1 FROM organization_sso WHERE organization_id = organization FOR SHARE;
	PERFORM 1 FROM token t WHERE t.id = who.token_id AND t.kind = :TOKEN_SESSION AND t.account_id = who.account_id
	AND sso_proved(t.id, t.kind, organization);
	IF NOT FOUND THEN
		RETURN 2;
	END IF;
	INSERT INTO token_sso (token_id, organization_id) VALUES (which, organization)
	ON CONFLICT DO NOTHING;
	IF FOUND THEN
		PERFORM record(who, 'org.credential_authorize', organization, NULL,
			       jsonb_build_object('token', which));
	END IF;
	RETURN 0;
END $$;

-- Revokes that authorization for a token of `owner`, or (NULL) of any account. Returns false if there was none.
CREATE OR REPLACE FUNCTION token_sso_withdraw(who actor, owner bigint, which bigint, organization bigint)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM token_sso s USING token t
	WHERE s.token_id = which AND s.organization_id = organization AND t.id = s.token_id
	AND t.account_id = coalesce(owner, t.account_id);
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	PERFORM record(who, 'org.credential_withdraw', organization, NULL,
		       jsonb_build_object('token', which));
	RETURN true;
END $$;

-- The counters that an attempt is charged to, narrowest first: each IPv4 address or IPv6 /64, each /48, and '' for all
-- addresses. p_remote lists the client's addresses, separated by spaces. The fixed order prevents deadlocks.
CREATE OR REPLACE FUNCTION sign_in_sources(p_remote text) RETURNS text[] LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	RETURN ARRAY(SELECT s.place FROM regexp_split_to_table(p_remote, ' ') a,
		unnest(CASE WHEN family(a::inet) = 6 AND NOT a::inet << '::ffff:0:0/96'
			THEN ARRAY[set_masklen(a::cidr, 64)::text, set_masklen(a::cidr, 48)::text]
			ELSE ARRAY[a] END) WITH ORDINALITY s (place, width)
		GROUP BY s.width, s.place ORDER BY s.width, s.place) || ''::text;
EXCEPTION WHEN invalid_text_representation THEN
	RETURN ARRAY['unknown', ''];
END $$;

-- Increments a counter, which starts over `p_span` after its first increment.
CREATE OR REPLACE FUNCTION sign_in_try_count(p_login text, p_place text, p_span interval)
RETURNS sign_in_try LANGUAGE sql AS $$
	INSERT INTO sign_in_try AS s (login, remote, tries, until) VALUES (p_login, p_place, 1, now() + p_span)
	ON CONFLICT (login, remote) DO UPDATE SET
		tries = CASE WHEN s.until < now() THEN 1 ELSE least(s.tries, 1000000) + 1 END,
		until = CASE WHEN s.until < now() THEN now() + p_span ELSE s.until END
	RETURNING *
$$;

-- Call it after counting, so that its locks cannot cause a deadlock.
CREATE OR REPLACE FUNCTION sign_in_tries_expire() RETURNS void LANGUAGE sql AS $$
	DELETE FROM sign_in_try WHERE ctid = ANY (ARRAY(SELECT o.ctid FROM sign_in_try o
		WHERE o.until < now() ORDER BY o.until LIMIT 20 FOR UPDATE SKIP LOCKED))
$$;

-- The name under which attempts are counted. An unknown login may be a password in the wrong field, so only a hash is
-- stored, which is too short to confirm a guess.
CREATE OR REPLACE FUNCTION sign_in_try_name(p_login text) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN CASE WHEN EXISTS (SELECT FROM account a WHERE a.login = replace(p_login, ' signed in', '')
			AND a.deleted_at IS NULL) THEN p_login
		ELSE '#' || left(encode(sha256(convert_to(p_login, 'UTF8')), 'hex'), 6) END;
END $$;

-- Counts an attempt before the password is checked, so that concurrent attempts gain nothing. An attempt that one
-- counter refuses is not charged to the wider ones: one address cannot exhaust the limit of all. A /48 gets three times
-- the limit of an address. Returns the seconds to wait, or 0 if the attempt may proceed.
CREATE OR REPLACE FUNCTION sign_in_try_add(its_login text, its_remote text, most integer,
	most_everywhere integer, span interval)
RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	place text;
	t sign_in_try;
	waits integer := 0;
BEGIN
	FOREACH place IN ARRAY sign_in_sources(its_remote) LOOP
		t := sign_in_try_count(sign_in_try_name(its_login), place, span);
		IF t.tries > (CASE WHEN place = '' THEN most_everywhere WHEN place LIKE '%/48' THEN 3 * most
				ELSE most END) THEN
			waits := greatest(ceil(extract(epoch FROM t.until - now()))::integer, 1);
			EXIT;
		END IF;
	END LOOP;
	PERFORM sign_in_tries_expire();
	RETURN waits;
END $$;

-- After a correct password: clears the failures of this address, and removes this attempt from the wider counters.
CREATE OR REPLACE FUNCTION sign_in_try_refund(p_login text, p_remote text) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	place text;
BEGIN
	p_login := sign_in_try_name(p_login);
	FOREACH place IN ARRAY sign_in_sources(p_remote) LOOP
		IF place = '' OR place LIKE '%/48' THEN
			UPDATE sign_in_try SET tries = tries - 1 WHERE login = p_login AND remote = place AND tries > 0;
		ELSE
			DELETE FROM sign_in_try WHERE login = p_login AND remote = place;
		END IF;
	END LOOP;
END $$;

-- Removes an attempt whose password could not be checked from all counters. Earlier failures still count.
CREATE OR REPLACE FUNCTION sign_in_try_cancel(p_login text, p_remote text) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	place text;
BEGIN
	p_login := sign_in_try_name(p_login);
	FOREACH place IN ARRAY sign_in_sources(p_remote) LOOP
		UPDATE sign_in_try SET tries = tries - 1 WHERE login = p_login AND remote = place AND tries > 0;
	END LOOP;
END $$;

-- When the user of a session proved their identity: at a password sign-in, or at the provider's auth_time. NULL if
-- the provider did not report it.
CREATE OR REPLACE FUNCTION session_authenticated_at(p_token token) RETURNS timestamptz LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT CASE WHEN s.identity_id IS NULL THEN p_token.created_at ELSE s.auth_time END
		FROM session s WHERE s.token_id = p_token.id);
END $$;

-- Gives a site admin's session the scope site_admin for `life`. Unless `lately` is NULL, the user must have
-- authenticated within that interval. Returns the end of the elevation, or NULL if it is refused.
CREATE OR REPLACE FUNCTION session_elevate(who actor, life interval, lately interval)
RETURNS timestamptz LANGUAGE plpgsql AS $$
DECLARE
	ends timestamptz;
BEGIN
	UPDATE token t SET elevated_until = now() + life FROM account a
	WHERE t.id = who.token_id AND t.kind = :TOKEN_SESSION AND t.revoked_at IS NULL
		AND a.id = t.account_id AND a.site_admin
	AND (lately IS NULL OR session_authenticated_at(t) > now() - lately)
	RETURNING t.elevated_until INTO ends;
	IF FOUND THEN
		PERFORM record(who, 'user.elevate', who.account_id, NULL,
			       jsonb_build_object('session', who.token_id));
	END IF;
	RETURN ends;
END $$;

-- Signs an account out everywhere. Its tokens are not affected.
CREATE OR REPLACE FUNCTION sessions_revoke(who actor, p_account_id bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	ended bigint;
BEGIN
	UPDATE token SET revoked_at = now()
	WHERE account_id = p_account_id AND kind = :TOKEN_SESSION AND revoked_at IS NULL AND expires_at > now();
	GET DIAGNOSTICS ended = ROW_COUNT;
	PERFORM record(who, 'user.sign_out_everywhere', p_account_id, NULL, jsonb_build_object('sessions', ended));
END $$;

-- A password link works until it expires, and only while its creator is an active site admin.
CREATE OR REPLACE FUNCTION password_setup_valid(p_link password_setup) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN p_link.ends_at > now() AND (p_link.creator_id IS NULL
		OR creator_standing(p_link.creator_id) = :CREATOR_SITE_ADMIN
		AND NOT sign_in_lapsed(p_link.creator_id, NULL));
END $$;

-- Runs when an account is suspended, resumed, promoted, demoted or deleted, and ends what was granted under the
-- previous status. Resuming and promoting also end what a concurrent request or an older release left.
CREATE OR REPLACE FUNCTION account_status_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
DECLARE
	only_role boolean := (OLD.suspended_at, OLD.deleted_at) IS NOT DISTINCT FROM (NEW.suspended_at, NEW.deleted_at);
BEGIN
	DELETE FROM password_setup WHERE account_id = NEW.id
	AND (NEW.site_admin > OLD.site_admin OR NEW.auditor > OLD.auditor OR NOT only_role);
	IF only_role AND OLD.site_admin = NEW.site_admin THEN	-- an auditor neither creates links nor elevates
		RETURN NULL;
	END IF;
	IF OLD.site_admin OR NEW.site_admin THEN
		DELETE FROM password_setup WHERE creator_id = NEW.id;
	END IF;
	UPDATE token SET elevated_until = NULL, revoked_at = CASE WHEN NOT only_role THEN now() END
	WHERE account_id = NEW.id AND kind = :TOKEN_SESSION AND revoked_at IS NULL;
	RETURN NULL;
END $$;

-- Sets a password, given either the previous hash (`before`) or a password link (`setup`). Returns false if that does
-- not match. Revokes all sessions except the actor's.
CREATE OR REPLACE FUNCTION password_store(who actor, owner bigint, its_secret text, before text, setup bytea)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	IF setup IS NOT NULL THEN
		DELETE FROM password_setup p WHERE account_id = owner AND hash = setup AND password_setup_valid(p);
		IF NOT FOUND THEN
			RETURN false;
		END IF;
		INSERT INTO account_password (account_id, secret) VALUES (owner, its_secret)
		ON CONFLICT (account_id) DO UPDATE SET secret = its_secret, changed_at = now();
	ELSE
		UPDATE account_password SET secret = its_secret, changed_at = now()
		WHERE account_id = owner AND secret = before;
		IF NOT FOUND THEN
			RETURN false;
		END IF;
		DELETE FROM password_setup WHERE account_id = owner;
	END IF;
	UPDATE token SET revoked_at = now() WHERE account_id = owner AND kind = :TOKEN_SESSION AND revoked_at IS NULL
	AND id IS DISTINCT FROM who.token_id;
	who.account_id := coalesce(who.account_id, owner);
	PERFORM record(who, 'user.password', owner, NULL, '{}');
	RETURN true;
END $$;

-- Returns false if there is no such active user.
CREATE OR REPLACE FUNCTION password_setup_make(who actor, owner bigint, its_hash bytea, life interval)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	-- The link does not outlive the token that creates it. It may outlive a session.
	expiry timestamptz := least(now() + life,
		(SELECT token_expiry(t) FROM token t WHERE t.id = who.token_id AND t.kind <> :TOKEN_SESSION));
BEGIN
	PERFORM 1 FROM account WHERE id = owner AND kind = :ACCOUNT_USER AND deleted_at IS NULL
	AND suspended_at IS NULL FOR SHARE;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	INSERT INTO password_setup (account_id, hash, ends_at, creator_id)
	VALUES (owner, its_hash, expiry, who.account_id)
	ON CONFLICT (account_id) DO UPDATE SET hash = its_hash, ends_at = expiry, creator_id = who.account_id;
	PERFORM record(who, 'user.password_setup', owner, NULL, '{}');
	RETURN true;
END $$;

-- Opens a session for an identity, or (NULL) after a password sign-in. Returns NULL if there is no such active user,
-- or if the user may not sign in with a password.
CREATE OR REPLACE FUNCTION session_make(who actor, owner bigint, by_identity bigint, its_hash bytea,
	its_scopes integer, its_idle interval, its_life interval, its_login text, its_remote text, its_agent text)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	old bigint[];
	made bigint;
BEGIN
	IF by_identity IS NULL THEN
		PERFORM FROM sign_in_policy FOR SHARE;	-- a concurrent change then revokes this session
		IF NOT password_allowed(owner) THEN
			RETURN NULL;
		END IF;
	END IF;
	PERFORM 1 FROM account WHERE id = owner AND kind = :ACCOUNT_USER AND deleted_at IS NULL
	AND suspended_at IS NULL FOR NO KEY UPDATE;	-- as change_guard() does
	IF NOT FOUND THEN
		RETURN NULL;
	END IF;
	PERFORM two_factor_store(who, owner);
	old := ARRAY(SELECT t.id FROM token t WHERE t.account_id = owner AND t.kind = :TOKEN_SESSION
		AND coalesce(t.revoked_at, t.expires_at) < deletion_time() - interval '1 day' ORDER BY t.id LIMIT 20
		FOR UPDATE SKIP LOCKED);
	DELETE FROM session WHERE token_id = ANY (old);
	DELETE FROM token_sso WHERE token_id = ANY (old);
	DELETE FROM token WHERE id = ANY (old);
	UPDATE token SET revoked_at = now() WHERE id IN (SELECT t.id FROM token t
		WHERE t.account_id = owner AND t.kind = :TOKEN_SESSION AND t.revoked_at IS NULL AND t.expires_at > now()
		ORDER BY t.id DESC OFFSET 99);
	INSERT INTO token (account_id, kind, hash, hint, scopes, expires_at, last_used_at)
	VALUES (owner, 5, its_hash, '', its_scopes, now() + least(its_idle, its_life), now())
	RETURNING id INTO made;
	INSERT INTO session (token_id, ends_at, idle, remote, agent, identity_id)
	VALUES (made, now() + its_life, its_idle, split_part(its_remote, ' ', 1), its_agent, by_identity);
	IF by_identity IS NULL THEN
		PERFORM sign_in_try_refund(its_login, its_remote);
	END IF;
	who.account_id := owner;
	PERFORM record(who, 'user.sign_in', owner, NULL, jsonb_strip_nulls(jsonb_build_object('session', made,
		'issuer', (SELECT i.issuer_id FROM account_identity i WHERE i.id = by_identity))));
	RETURN made;
END $$;

-- Accepts an issuer's response only once. Returns false if it was already used.
CREATE OR REPLACE FUNCTION sign_in_state_take(its_hash bytea, life interval) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM sign_in_state WHERE ctid = ANY (ARRAY(SELECT o.ctid FROM sign_in_state o
		WHERE o.ends_at < deletion_time() ORDER BY o.ends_at LIMIT 20 FOR UPDATE SKIP LOCKED));
	INSERT INTO sign_in_state (hash, ends_at) VALUES (its_hash, now() + life) ON CONFLICT DO NOTHING;
	RETURN FOUND;
END $$;
