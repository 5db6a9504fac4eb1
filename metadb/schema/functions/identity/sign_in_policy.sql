-- The site's sign-in policy, and the audit of failed sign-ins.

CREATE OR REPLACE FUNCTION password_allowed(p_account bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT p.password_sign_in OR p_account = ANY (p.emergency_accounts) FROM sign_in_policy p);
END $$;

-- Can a site admin sign in and elevate the session if only these accounts may use a password? An identity counts once
-- it has opened a session with an auth_time. The newest session of an account is never deleted.
CREATE OR REPLACE FUNCTION site_admin_can_sign_in(p_emergency bigint[]) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM account a WHERE a.site_admin AND a.suspended_at IS NULL AND a.deleted_at IS NULL
		AND (a.id = ANY (p_emergency) AND EXISTS (SELECT FROM account_password p WHERE p.account_id = a.id)
			OR EXISTS (SELECT FROM account_identity i JOIN issuer x ON x.id = i.issuer_id
				JOIN session s ON s.identity_id = i.id
				WHERE i.account_id = a.id AND x.enabled AND sign_in_issuer(x.url) = x.id
				AND i.ended_at IS NULL AND s.auth_time IS NOT NULL)));
END $$;

-- The policy as the API and the audit log show it.
CREATE OR REPLACE FUNCTION sign_in_policy_json() RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT (to_jsonb(p) - 'one' - 'sign_ins_end') || jsonb_build_object('emergency_accounts',
		ARRAY(SELECT a.login FROM account a
		WHERE a.id = ANY (p.emergency_accounts) AND a.deleted_at IS NULL ORDER BY a.login))
		FROM sign_in_policy p);
END $$;

-- Changes the given columns; emergency_accounts are usernames. Ends the sessions, password links and invitations that
-- the new policy does not allow. With SIGN_IN_POLICY_NO_USER, `unknown` is the username.
CREATE OR REPLACE FUNCTION sign_in_policy_set(who actor, p_changes jsonb, OUT status smallint, OUT unknown text)
LANGUAGE plpgsql AS $$
DECLARE
	logins text[] := ARRAY(SELECT lower(jsonb_array_elements_text(p_changes -> 'emergency_accounts') COLLATE "C"));
	was sign_in_policy;
	p sign_in_policy;
BEGIN
	PERFORM logins_lock();
	SELECT * INTO was FROM sign_in_policy FOR UPDATE;
	p := jsonb_populate_record(was, p_changes - 'emergency_accounts');
	IF p_changes ? 'emergency_accounts' THEN
		SELECT min(l.login) FILTER (WHERE a.id IS NULL), coalesce(array_agg(DISTINCT a.id), '{}')
		INTO unknown, p.emergency_accounts FROM unnest(logins) l(login)
		LEFT JOIN account a ON a.login = l.login AND a.kind = :ACCOUNT_USER AND a.deleted_at IS NULL;
	END IF;
	-- A change that takes no password away is always allowed, so that it can repair a lockout.
	status := CASE WHEN unknown IS NOT NULL THEN :SIGN_IN_POLICY_NO_USER
		WHEN p.password_sign_in OR (NOT was.password_sign_in AND p.emergency_accounts @> was.emergency_accounts)
			OR site_admin_can_sign_in(p.emergency_accounts) THEN :SIGN_IN_POLICY_SET
		ELSE :SIGN_IN_POLICY_LOCKOUT END;
	IF status <> :SIGN_IN_POLICY_SET OR p IS NOT DISTINCT FROM was THEN
		RETURN;
	END IF;
	UPDATE sign_in_policy SET max_sign_in_age = p.max_sign_in_age, max_token_lifetime = p.max_token_lifetime,
		password_sign_in = p.password_sign_in, emergency_accounts = p.emergency_accounts,
		two_factor = p.two_factor,
		strong_passwords = p.strong_passwords,
		owner_invitations = p.owner_invitations, device_login = p.device_login;
	PERFORM two_factor_sign_out_unenrolled(NULL) WHERE p.two_factor <> was.two_factor;
	DELETE FROM device_login WHERE NOT p.device_login;
	IF NOT p.password_sign_in THEN
		DELETE FROM password_setup WHERE account_id <> ALL (p.emergency_accounts);
		UPDATE token t SET revoked_at = now() FROM session s
		WHERE s.token_id = t.id AND s.identity_id IS NULL AND t.revoked_at IS NULL AND t.expires_at > now()
		AND t.account_id <> ALL (p.emergency_accounts);
	END IF;
	DELETE FROM invitation WHERE NOT p.owner_invitations;
	PERFORM record(who, 'registry.sign_in_policy', NULL, NULL, sign_in_policy_json());
END $$;

-- For the server's operator.
CREATE OR REPLACE FUNCTION emergency_account_add(p_login text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM logins_lock();
	UPDATE sign_in_policy p SET emergency_accounts = p.emergency_accounts || a.id FROM account a
	WHERE a.login = p_login AND a.deleted_at IS NULL AND a.id <> ALL (p.emergency_accounts);
	IF FOUND THEN
		PERFORM record(NULL, 'registry.sign_in_policy', NULL, NULL, sign_in_policy_json());
	END IF;
END $$;

-- Audits a failed sign-in of an account, of an issuer's subject, or (all NULL) of nobody in particular.
--
-- Within 15 minutes, it records the first five failures of each, and then the 10th, the 100th and so on. Of those it
-- records 200 in total, and then one entry that says so. Site admins and emergency accounts do not count toward the
-- total, so a flood cannot hide an attack on them.
CREATE OR REPLACE FUNCTION sign_in_failed(who actor, p_account bigint, p_issuer bigint, p_subject text, p_reason text)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	span interval := '15 minutes';
	target bigint := coalesce(p_account,
		(SELECT i.account_id FROM account_identity i WHERE i.issuer_id = p_issuer AND i.subject = p_subject));
	failures integer := (sign_in_try_count('# failures',
		coalesce(target::text, p_issuer || ' ' || coalesce(p_subject, ''), ''), span)).tries;
	entries integer := 0;
BEGIN
	IF failures <= 5 OR failures::text ~ '^10+$' THEN
		IF NOT EXISTS (SELECT FROM account a, sign_in_policy p
				WHERE a.id = target AND (a.site_admin OR a.id = ANY (p.emergency_accounts))) THEN
			entries := (sign_in_try_count('# entries', '', span)).tries;
		END IF;
		IF entries <= 200 THEN
			PERFORM record(who, 'user.sign_in_failed', target, NULL, jsonb_strip_nulls(jsonb_build_object(
				'reason', p_reason, 'failures', failures, 'issuer', p_issuer, 'subject', p_subject)));
		ELSIF entries = 201 THEN
			PERFORM record(NULL, 'registry.sign_in_flood', NULL, NULL, '{}');
		END IF;
	END IF;
	PERFORM sign_in_tries_expire();
END $$;

-- Audits a rejected password. A login that is not a user's is not stored, because it may be a password.
CREATE OR REPLACE FUNCTION password_failed(who actor, p_login text) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	a account;
BEGIN
	SELECT * INTO a FROM account WHERE login = p_login AND kind = :ACCOUNT_USER AND deleted_at IS NULL;
	PERFORM sign_in_failed(who, a.id, NULL, NULL, CASE WHEN a.id IS NULL THEN 'unknown_user'
		WHEN a.suspended_at IS NOT NULL THEN 'suspended'
		WHEN NOT password_allowed(a.id) AND EXISTS (SELECT FROM account_password p WHERE p.account_id = a.id)
			THEN 'passwords_off'
		ELSE 'wrong_password' END);
END $$;
