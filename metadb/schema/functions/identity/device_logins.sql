-- Device logins (RFC 8628). gateway/api/device/README.md describes the flow and its limits.

-- The lifetime of a new token in seconds.
CREATE OR REPLACE FUNCTION device_token_lifetime() RETURNS integer LANGUAGE sql STABLE AS $$
	SELECT least(max_token_lifetime, 30 * 86400) FROM sign_in_policy
$$;

-- The user's organizations that accept the token for a shorter time, with their limits in seconds.
CREATE OR REPLACE FUNCTION device_organization_lifetimes(p_account bigint) RETURNS json LANGUAGE sql STABLE AS $$
	SELECT coalesce(json_object_agg(l.login, l.max_token_lifetime), '{}') FROM (
		SELECT o.login, o.max_token_lifetime FROM membership m JOIN account o ON o.id = m.organization_id
		WHERE m.account_id = p_account AND o.deleted_at IS NULL
		AND o.max_token_lifetime < (SELECT device_token_lifetime()) ORDER BY 2, 1 LIMIT 20) l
$$;

CREATE OR REPLACE FUNCTION device_login_start(p_device bytea, p_user bytea, p_scopes integer, p_addresses text)
RETURNS smallint LANGUAGE plpgsql AS $$
BEGIN
	IF NOT (SELECT p.device_login FROM sign_in_policy p) THEN
		RETURN :DEVICE_DISABLED;
	END IF;
	-- All addresses together have no limit. The lock on their counter serializes the rest of this function.
	IF sign_in_try_add('# device logins', p_addresses, 30, 2147483647, '1 minute') > 0 THEN
		RETURN :DEVICE_THROTTLED;
	END IF;
	DELETE FROM device_login WHERE expires_at <= now();
	IF (SELECT count(*) FROM device_login) >= 5000 THEN
		DELETE FROM device_login WHERE device_hash = (SELECT d.device_hash FROM device_login d
			WHERE (SELECT n FROM device_login, unnest(networks) n GROUP BY n
				ORDER BY count(*) DESC, min(expires_at) LIMIT 1) = ANY (d.networks)
			ORDER BY d.expires_at LIMIT 1);
	END IF;
	INSERT INTO device_login (device_hash, user_hash, scopes, addresses, networks, expires_at)
	VALUES (p_device, p_user, p_scopes, p_addresses, array_remove(sign_in_sources(p_addresses), ''),
		now() + make_interval(secs => :DEVICE_CODE_SECONDS))
	ON CONFLICT DO NOTHING;
	RETURN CASE WHEN FOUND THEN :DEVICE_OK ELSE :DEVICE_THROTTLED END;
END $$;

-- Finds an undecided login by its user code, and stores the session's decision unless p_approve is NULL.
CREATE OR REPLACE FUNCTION device_login_review(who actor, p_user bytea, p_approve boolean, OUT status smallint,
	OUT scopes integer, OUT addresses text)
LANGUAGE plpgsql AS $$
BEGIN
	-- The attempt is counted first, so that concurrent guesses gain nothing.
	IF (sign_in_try_count('# user codes', who.account_id::text, '15 minutes')).tries > 10 THEN
		status := :DEVICE_THROTTLED;
		RETURN;
	END IF;
	UPDATE device_login d SET approved = p_approve, session_id = who.token_id FROM sign_in_policy p
	WHERE d.user_hash = p_user AND d.approved IS NULL AND d.expires_at > now() AND p.device_login
	RETURNING d.scopes, d.addresses INTO scopes, addresses;
	IF NOT FOUND THEN
		status := :DEVICE_EXPIRED;
		RETURN;
	END IF;
	status := :DEVICE_OK;
	UPDATE sign_in_try SET tries = tries - 1 WHERE login = '# user codes' AND remote = who.account_id::text;
	IF p_approve IS NOT NULL THEN
		PERFORM record(who, 'user.device_login', who.account_id, NULL,
			jsonb_build_object('approved', p_approve, 'address', addresses, 'scopes', scopes));
	END IF;
END $$;

-- Exchanges an approved device code for a personal token, which the approving session creates now.
CREATE OR REPLACE FUNCTION device_login_redeem(who actor, p_device bytea, p_hash bytea, p_hint text,
	p_max_tokens integer, OUT status smallint, OUT scopes integer)
LANGUAGE plpgsql AS $$
DECLARE
	d device_login;
	made record;
BEGIN
	SELECT * INTO d FROM device_login WHERE device_hash = p_device AND expires_at > now() FOR UPDATE;
	status := CASE WHEN NOT (SELECT p.device_login FROM sign_in_policy p) THEN :DEVICE_DISABLED
		WHEN d.device_hash IS NULL THEN :DEVICE_EXPIRED
		WHEN d.approved THEN :DEVICE_OK
		WHEN NOT d.approved THEN :DEVICE_DENIED
		WHEN d.polled_at > now() - make_interval(secs => :DEVICE_POLL_SECONDS / 2.0) THEN :DEVICE_SLOW_DOWN
		ELSE :DEVICE_PENDING END;
	IF status <> :DEVICE_OK THEN
		UPDATE device_login SET polled_at = now() WHERE device_hash = p_device AND status = :DEVICE_PENDING;
		RETURN;
	END IF;
	DELETE FROM device_login WHERE device_hash = p_device;
	scopes := d.scopes;
	who.token_id := d.session_id;
	-- token_make() refuses a NULL account, a suspended one, and a revoked session.
	who.account_id := (SELECT t.account_id FROM token t
		WHERE t.id = d.session_id AND (caller_limited(t.id)).state = :CALLER_ACTIVE);
	SELECT * INTO made FROM token_issue(who, ROW(d.scopes, true, false), who.account_id, :TOKEN_PERSONAL::smallint,
		NULL, p_hash, p_hint, d.scopes, 'packhouse login (' || d.addresses || ')',
		now() + make_interval(secs => device_token_lifetime()), '{}', '{}', p_max_tokens);
	status := CASE made.status WHEN :TOKEN_MADE THEN :DEVICE_OK WHEN :TOKEN_TOO_MANY THEN :DEVICE_TOO_MANY_TOKENS
		ELSE :DEVICE_SESSION_ENDED END;
	-- This has no effect where the session has not proved the organization's single sign-on.
	PERFORM token_sso_authorize(who, made.id, organization_id)
	FROM membership m JOIN organization_sso USING (organization_id)
	WHERE m.account_id = who.account_id AND status = :DEVICE_OK;
END $$;

-- Unlike tokens_revoke_exposed(), this leaves the tokens that were created with it.
CREATE OR REPLACE FUNCTION device_logout(who actor, p_hash bytea) RETURNS boolean LANGUAGE sql AS $$
	SELECT token_end(ROW(t.account_id, t.id, who.request_id, who.remote), t.id, '{}')
	FROM token t WHERE t.hash = p_hash
$$;
