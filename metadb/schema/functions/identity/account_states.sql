-- The state of an account: active, suspended, or blocked until its user signs in through an identity provider.

-- An account's state and its reason, which is NULL for an active one. `deadline` is when the account is blocked, or
-- NULL. Emergency accounts are never blocked, nor are accounts that never had an identity. All NULL: no such account.
CREATE OR REPLACE FUNCTION account_state(p_account bigint, OUT state text, OUT reason text, OUT deadline timestamptz,
	OUT site_admin boolean)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	a record;
	aged timestamptz;
BEGIN
	SELECT l.site_admin, l.suspended_at, l.unlinked_verified_at, p.max_sign_in_age,
		l.id <> ALL (p.emergency_accounts) AND (p.sign_ins_end OR p.max_sign_in_age IS NOT NULL) AS limited
	INTO a FROM account l, sign_in_policy p WHERE l.id = p_account AND is_live(l.deleted_at);
	IF NOT FOUND THEN
		RETURN;
	ELSIF a.limited THEN
		SELECT b.reason, b.starts_at INTO reason, deadline FROM account_block b WHERE b.account_id = p_account;
		IF a.max_sign_in_age IS NOT NULL THEN
			SELECT coalesce(max(identity_deadline(i, a.max_sign_in_age)),
				a.unlinked_verified_at + make_interval(secs => a.max_sign_in_age))
			INTO aged FROM account_identity i WHERE i.account_id = p_account AND i.issuer_id IS NOT NULL;
		END IF;
	END IF;
	IF aged < coalesce(deadline, 'infinity') THEN
		reason := 'max_sign_in_age';
		deadline := aged;
	END IF;
	site_admin := a.site_admin;
	IF a.suspended_at IS NOT NULL THEN
		state := 'suspended';
		reason := CASE WHEN EXISTS (SELECT FROM directory_refusals(p_account))
			THEN 'directory' ELSE 'administrator' END;
	ELSIF deadline <= now() THEN
		state := 'blocked';
	ELSE
		state := 'active';
		reason := NULL;
	END IF;
END $$;

CREATE OR REPLACE FUNCTION site_deadline(p_account bigint) RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT (account_state(p_account)).deadline
$$;

-- Whether an account has a sign-in, at this issuer or (NULL) at any, that at worst has grown too old.
CREATE OR REPLACE FUNCTION sign_in_unrefused(p_account bigint, p_issuer bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM account_identity i WHERE i.account_id = p_account
		AND i.issuer_id = coalesce(p_issuer, i.issuer_id) AND NOT i.ends_delegations);
END $$;

-- The enabled issuers that keep verifying their users, by renewals or by a directory sync.
CREATE OR REPLACE FUNCTION verifying_issuers() RETURNS SETOF bigint LANGUAGE sql STABLE AS $$
	SELECT x.id FROM issuer x WHERE x.enabled AND x.id IN (
		SELECT s.issuer_id FROM issuer_sign_in s WHERE s.renewal UNION ALL SELECT d.issuer_id FROM directory d)
$$;

-- Blocks an account until its next sign-in. The first reason stays, unless a refusal follows.
CREATE OR REPLACE FUNCTION account_block_add(p_account bigint, p_reason text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO account_block AS b VALUES (p_account, p_reason)
	ON CONFLICT (account_id) DO UPDATE SET reason = p_reason, starts_at = DEFAULT
	WHERE b.starts_at > now() OR p_reason = 'provider_refused';
	UPDATE sign_in_policy SET sign_ins_end = true WHERE NOT sign_ins_end;
END $$;

-- Blocks an account with an ended sign-in, unless another one keeps it active: the latest, if its issuer is enabled, or
-- one that an issuer keeps verifying.
CREATE OR REPLACE FUNCTION account_block_unverified(p_account bigint, p_reason text)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	latest timestamptz := (SELECT max(last_used_at) FROM account_identity WHERE account_id = p_account);
BEGIN
	PERFORM account_block_add(p_account, p_reason) WHERE NOT EXISTS (
		SELECT FROM account_identity i JOIN issuer x ON x.id = i.issuer_id AND x.enabled
		WHERE i.account_id = p_account AND i.ended_at IS NULL AND (i.last_used_at = latest
			OR i.verified_at >= coalesce(latest, 'epoch') AND x.id IN (SELECT * FROM verifying_issuers())));
END $$;

-- Repeats that check for an account whose latest sign-in has ended, after it may have lost what kept it active.
CREATE OR REPLACE FUNCTION account_recheck(p_account bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM account_block_unverified(p_account, 'sign_in_ended') WHERE (SELECT i.ended_at IS NOT NULL
		FROM account_identity i WHERE i.account_id = p_account AND i.issuer_id IS NOT NULL
		ORDER BY i.last_used_at DESC NULLS LAST, i.ended_at LIMIT 1);
END $$;

-- The same for the users of an issuer that has stopped verifying them.
CREATE OR REPLACE FUNCTION issuer_accounts_recheck(p_issuer bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM logins_lock();
	PERFORM account_recheck(i.account_id) FROM account_identity i WHERE i.issuer_id = p_issuer
	AND i.ended_at IS NULL
	AND EXISTS (SELECT FROM account_identity e WHERE e.account_id = i.account_id AND e.ended_at IS NOT NULL);
END $$;

CREATE OR REPLACE FUNCTION issuer_disabled() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	PERFORM issuer_accounts_recheck(NEW.id);
	RETURN NULL;
END $$;

-- Revokes what a person may still hold when the account passes to somebody else. It spares the actor's own token, and
-- those of the operator and of robots. Webhooks and replication rules that an inactive account has disabled are turned
-- off, because the person may control their targets.
CREATE OR REPLACE FUNCTION credentials_revoke(who actor, p_account bigint, p_reason text)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	revoked bigint;
BEGIN
	UPDATE token t SET revoked_at = now()
	WHERE (t.account_id = p_account OR t.creator_id = p_account AND t.creator_id <> t.account_id)
	AND t.revoked_at IS NULL AND t.kind <> :TOKEN_ROBOT AND NOT is_operator_token(t)
	AND t.id IS DISTINCT FROM who.token_id;
	GET DIAGNOSTICS revoked = ROW_COUNT;
	DELETE FROM account_password WHERE account_id = p_account;
	DELETE FROM password_setup WHERE p_account IN (account_id, creator_id);
	DELETE FROM invitation WHERE creator_id = p_account;
	IF (account_state(p_account)).state <> 'active' THEN
		UPDATE hook SET active = false WHERE creator_id = p_account AND active;
		UPDATE remote SET active = false, version = version + 1
		WHERE creator_id = p_account AND active AND mode <> :REMOTE_CACHE;
		DELETE FROM restore_disabled WHERE (kind, id) IN (
			SELECT 'hook', h.id FROM hook h WHERE h.creator_id = p_account
			UNION ALL SELECT 'remote', r.id FROM remote r WHERE r.creator_id = p_account);
	END IF;
	PERFORM record(who, 'user.credentials_revoke', p_account, NULL,
		jsonb_build_object('reason', p_reason, 'tokens', revoked));
END $$;

-- Turns an account that has no identity left into a local one. If it was blocked, it loses its credentials.
CREATE OR REPLACE FUNCTION account_unblock_unlinked(who actor, p_account bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF NOT EXISTS (SELECT FROM account_identity WHERE account_id = p_account AND issuer_id IS NOT NULL) THEN
		PERFORM credentials_revoke(who, p_account, 'unblocked') WHERE site_deadline(p_account) <= now();
		DELETE FROM account_block WHERE account_id = p_account;
		UPDATE account SET unlinked_verified_at = NULL WHERE id = p_account;
	END IF;
END $$;

-- A new identity counts as a sign-in for the maximum age, but it must not unblock the account.
CREATE OR REPLACE FUNCTION identity_linking() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	PERFORM account_block_add(NEW.account_id, 'max_sign_in_age') WHERE site_deadline(NEW.account_id) <= now();
	RETURN NEW;
END $$;

-- Runs after a link and after an interactive sign-in.
CREATE OR REPLACE FUNCTION identity_started() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	DELETE FROM account_block WHERE account_id = NEW.account_id AND NEW.last_used_at IS NOT NULL;
	PERFORM renewal_expect(NEW, s) FROM issuer_sign_in s WHERE s.issuer_id = NEW.issuer_id;
	RETURN NULL;
END $$;

-- The site's maximum age stays in force for an unlinked account, and so do its other sign-ins that have ended. If the
-- last identity of a blocked account had ended, the tokens are revoked, because nothing ties them to the next one.
CREATE OR REPLACE FUNCTION identity_unlinked() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	UPDATE account a SET unlinked_verified_at = greatest(a.unlinked_verified_at,
		identity_deadline(OLD, p.max_age) - make_interval(secs => p.max_age))
	FROM (SELECT coalesce(max_sign_in_age, 0) AS max_age FROM sign_in_policy) p WHERE a.id = OLD.account_id;
	PERFORM account_recheck(OLD.account_id);
	IF OLD.ended_at IS NOT NULL AND EXISTS (SELECT FROM account_block WHERE account_id = OLD.account_id)
		AND NOT EXISTS (SELECT FROM account_identity i
			WHERE i.account_id = OLD.account_id AND i.issuer_id IS NOT NULL) THEN
		UPDATE token t SET revoked_at = now() WHERE t.account_id = OLD.account_id AND t.revoked_at IS NULL
		AND t.kind = :TOKEN_PERSONAL AND NOT is_operator_token(t);
	END IF;
	RETURN NULL;
END $$;
