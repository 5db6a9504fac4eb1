-- Two-factor sign-in. gateway/api/sign_in/README.md has the rules.
--
-- The gateway checks a code and then passes a proof, in JSON, to the statement that needs it: `account` if that
-- account's code was accepted, and `secret`, `step` and `recovery_hashes` for a new authenticator. Triggers enforce the
-- rules, so that they also hold for statements that pass no proof.

CREATE OR REPLACE FUNCTION two_factor_enrolled(p_account bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM two_factor WHERE account_id = p_account);
END $$;

CREATE OR REPLACE FUNCTION two_factor_required(p_account bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM sign_in_policy p, account a WHERE a.id = p_account
		AND (p.two_factor = 'everyone' OR p.two_factor = 'administrators' AND (a.site_admin OR a.auditor)));
END $$;

-- Makes a proof, or NULL, known to the rest of the transaction.
CREATE OR REPLACE FUNCTION two_factor_present(p_proof jsonb) RETURNS text LANGUAGE sql AS $$
	SELECT set_config('packhouse.two_factor', coalesce(p_proof::text, ''), true)
$$;

CREATE OR REPLACE FUNCTION two_factor_proof() RETURNS jsonb LANGUAGE sql AS $$
	SELECT coalesce(nullif(current_setting('packhouse.two_factor', true), ''), '{}')::jsonb
$$;

-- Raises PH403 unless a password is enough for the account, or the transaction has its proof.
CREATE OR REPLACE FUNCTION two_factor_enforce(p_account bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF (CASE WHEN two_factor_enrolled(p_account)
			THEN NOT two_factor_proof() @> jsonb_build_object('account', p_account)
			ELSE two_factor_required(p_account) END) THEN
		RAISE EXCEPTION 'account % needs a two-factor code', p_account USING ERRCODE = 'PH403';
	END IF;
END $$;

-- Was the session opened with a local or an LDAP password?
CREATE OR REPLACE FUNCTION session_by_password(s session) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT s.identity_id IS NULL OR EXISTS (SELECT FROM account_identity i JOIN directory d USING (issuer_id)
		WHERE i.id = s.identity_id)
$$;

-- May this session replace the authenticator without a code? Its sign-in needed one, which may have been the user's
-- last. The replacement creates recovery codes, and so ends the exception.
CREATE OR REPLACE FUNCTION two_factor_replaceable(p_token bigint) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT EXISTS (SELECT FROM token t JOIN session s ON s.token_id = t.id JOIN two_factor f USING (account_id)
		WHERE t.id = p_token AND t.revoked_at IS NULL AND session_by_password(s) AND f.recovery_hashes = '{}'
		AND t.created_at BETWEEN now() - interval '15 minutes' AND now())
$$;

-- Waits for the sign-ins in progress, so that the caller can revoke their sessions.
CREATE OR REPLACE FUNCTION two_factor_lock() RETURNS void LANGUAGE sql AS $$
	SELECT pg_advisory_xact_lock(:LOCK_CLASS_SITE, :LOCK_TWO_FACTOR)
$$;

CREATE OR REPLACE FUNCTION two_factor_check_session()
RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	IF session_by_password(NEW) THEN
		PERFORM pg_advisory_xact_lock_shared(:LOCK_CLASS_SITE, :LOCK_TWO_FACTOR);
		PERFORM two_factor_enforce(t.account_id) FROM token t WHERE t.id = NEW.token_id;
	END IF;
	RETURN NULL;
END $$;

-- An elevation needs no password, and therefore no code, for SESSION_LATELY_MS after the sign-in.
CREATE OR REPLACE FUNCTION two_factor_check_elevation()
RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	IF (session_authenticated_at(NEW) > now() - interval '5 minutes') IS NOT TRUE THEN
		PERFORM two_factor_enforce(NEW.account_id);
	END IF;
	RETURN NULL;
END $$;

-- Ends the password sessions of an account, or (NULL) of all accounts, that must enroll.
CREATE OR REPLACE FUNCTION two_factor_sign_out_unenrolled(p_account bigint) RETURNS void
LANGUAGE plpgsql SET plan_cache_mode = force_custom_plan AS $$
BEGIN
	PERFORM two_factor_lock();
	UPDATE token t SET revoked_at = now() FROM session s
	WHERE s.token_id = t.id AND t.revoked_at IS NULL AND t.account_id = coalesce(p_account, t.account_id)
	AND t.kind = :TOKEN_SESSION AND session_by_password(s) AND two_factor_required(t.account_id)
	AND NOT two_factor_enrolled(t.account_id);
END $$;

CREATE OR REPLACE FUNCTION two_factor_account_changed()
RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	IF NEW.deleted_at IS NOT NULL THEN
		DELETE FROM two_factor WHERE account_id = NEW.id;
	ELSIF two_factor_required(NEW.id) AND NOT two_factor_enrolled(NEW.id) THEN
		PERFORM two_factor_sign_out_unenrolled(NEW.id);
	END IF;
	RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION two_factor_forget_failures(p_account bigint) RETURNS void LANGUAGE sql AS $$
	DELETE FROM sign_in_try WHERE login = '# two-factor ' || p_account
$$;

-- Uses up the recovery code with p_hash or, if that is NULL, the time step in which the gateway found the code (NULL:
-- in none). Call it only after a correct password, so that nobody else can exhaust the limits. Recovery codes have
-- a limit for each address, so they work after a wrong clock or a thief of the password has exhausted the others.
CREATE OR REPLACE FUNCTION two_factor_use(who actor, p_account bigint, p_step bigint, p_hash text,
	OUT accepted boolean, OUT wait_seconds integer)
LANGUAGE plpgsql AS $$
DECLARE
	counter text := '# two-factor ' || p_account;
	address text := btrim(regexp_replace(who.remote, ':\d+$', ''), '[]');
	kinds text[] := CASE WHEN p_hash IS NULL THEN '{code,day}' ELSE (sign_in_sources(address))[:1] END;
	f two_factor;
BEGIN
	SELECT * INTO f FROM two_factor WHERE account_id = p_account FOR UPDATE;
	SELECT ceil(extract(epoch FROM max(t.until) - now())) INTO wait_seconds FROM sign_in_try t
	WHERE t.login = counter AND t.remote = ANY (kinds) AND t.until > now()
	AND t.tries >= CASE t.remote WHEN 'day' THEN 30 ELSE 5 END;
	accepted := (wait_seconds IS NULL AND (p_step <> ALL (f.used_steps) AND p_step IS NOT NULL
		OR p_hash = ANY (f.recovery_hashes))) IS TRUE;
	IF NOT accepted THEN
		PERFORM sign_in_try_count(counter, k, CASE k WHEN 'day' THEN interval '24 hours' ELSE '15 minutes' END)
		FROM unnest(kinds) k WHERE wait_seconds IS NULL;
		PERFORM sign_in_failed(who, p_account, NULL, NULL, 'wrong_code') WHERE wait_seconds IS NULL;
	ELSIF p_hash IS NULL THEN
		UPDATE two_factor SET used_steps = p_step || used_steps[:31] WHERE account_id = p_account;
	ELSE
		UPDATE two_factor SET recovery_hashes = array_remove(recovery_hashes, p_hash)
		WHERE account_id = p_account;
		PERFORM two_factor_forget_failures(p_account);
		who.account_id := p_account;
		PERFORM record(who, 'user.two_factor_recover', p_account, NULL,
			jsonb_build_object('remaining', cardinality(f.recovery_hashes) - 1));
	END IF;
END $$;

-- Audits a change of the authenticator, and ends the account's sessions except the actor's.
CREATE OR REPLACE FUNCTION two_factor_changed(who actor, p_account bigint, p_action text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
	PERFORM two_factor_forget_failures(p_account);
	UPDATE token SET revoked_at = now() WHERE account_id = p_account AND kind = :TOKEN_SESSION
	AND revoked_at IS NULL AND id IS DISTINCT FROM who.token_id;
	PERFORM record(who, p_action, p_account, NULL, '{}');
END $$;

-- Stores the authenticator or the recovery codes of the transaction's proof, if it has any.
CREATE OR REPLACE FUNCTION two_factor_store(who actor, p_account bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	proof jsonb := two_factor_proof();
	hashes text[] := ARRAY(SELECT jsonb_array_elements_text(proof -> 'recovery_hashes'));
BEGIN
	IF hashes = '{}' THEN
		RETURN;
	END IF;
	PERFORM two_factor_lock();
	PERFORM two_factor_enforce(p_account) WHERE two_factor_enrolled(p_account);
	who.account_id := p_account;
	IF proof ? 'secret' THEN
		INSERT INTO two_factor (account_id, secret, used_steps, recovery_hashes)
		VALUES (p_account, proof ->> 'secret', ARRAY[(proof -> 'step')::bigint], hashes)
		ON CONFLICT (account_id) DO UPDATE
		SET secret = excluded.secret, used_steps = excluded.used_steps, recovery_hashes = hashes;
		PERFORM two_factor_changed(who, p_account, 'user.two_factor_enroll');
		PERFORM two_factor_present(jsonb_build_object('account', p_account));
	ELSE
		UPDATE two_factor SET recovery_hashes = hashes WHERE account_id = p_account;
		PERFORM record(who, 'user.two_factor_codes', p_account, NULL, '{}');
	END IF;
END $$;

-- Returns false if the account was not enrolled.
CREATE OR REPLACE FUNCTION two_factor_remove(who actor, p_account bigint) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM two_factor_lock();
	DELETE FROM two_factor WHERE account_id = p_account;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	PERFORM two_factor_changed(who, p_account,
		CASE WHEN who.account_id = p_account THEN 'user.two_factor_disable' ELSE 'user.two_factor_reset' END);
	PERFORM two_factor_sign_out_unenrolled(p_account);
	RETURN true;
END $$;
