-- The renewal of sign-ins with refresh tokens, and their end at the renewal limit, for metadb/keeper/jobs/renewal.c.
-- A sign-in that is not renewed waits in the same queue, without a token.
--
-- Many providers rotate refresh tokens, and revoke the whole grant if an old one is used again. A keeper therefore
-- claims a row before it contacts the provider, and no keeper uses a token that may be outdated or that belongs to
-- another registry: see renewals_claim() and renewals_discard(). If a keeper dies between the provider's response and
-- renewal_finish(), the next attempt may be refused. That ends the sign-in, because the refusal cannot be told from
-- that of a disabled user.

CREATE OR REPLACE FUNCTION renewal_limit_at(i account_identity, s issuer_sign_in)
RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT greatest(coalesce(i.last_used_at, i.created_at), i.limit_from) + make_interval(secs => s.renewal_limit)
$$;

-- The time of the next renewal: within the interval, and halfway to the token's expiry if that is known (not 0). The
-- random part spreads the renewals that became due together during an outage.
CREATE OR REPLACE FUNCTION renewal_due(i account_identity, s issuer_sign_in, p_expires_in integer)
RETURNS timestamptz LANGUAGE sql AS $$
	SELECT least(renewal_limit_at(i, s), now() + make_interval(secs =>
		greatest(least(s.renewal_interval, nullif(p_expires_in, 0) / 2), 30) * (1 - random() / 10)))
$$;

-- Queues an identity that has no refresh token yet, so that its sign-in ends at the limit.
CREATE OR REPLACE FUNCTION renewal_expect(i account_identity, s issuer_sign_in) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO identity_renewal (identity_id, issuer_id, refresh_token, subject, token_url, secret_in_form, due_at)
	VALUES (i.id, i.issuer_id, '', '', '', false, renewal_limit_at(i, s)) ON CONFLICT DO NOTHING;
END $$;

-- Starts the limit for those sign-ins of an issuer that have none.
CREATE OR REPLACE FUNCTION renewal_limits_start(s issuer_sign_in) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	WITH started AS (UPDATE account_identity i SET limit_from = now()
		WHERE i.issuer_id = s.issuer_id AND i.ended_at IS NULL
		AND NOT EXISTS (SELECT FROM identity_renewal r WHERE r.identity_id = i.id) RETURNING i.id, i)
	INSERT INTO identity_renewal (identity_id, issuer_id, refresh_token, subject, token_url, secret_in_form, due_at)
	SELECT n.id, s.issuer_id, '', '', '', false, renewal_limit_at(n.i, s) FROM started n ON CONFLICT DO NOTHING;
END $$;

-- Stores the refresh token ('': none) of the sign-in that opened the session with this hash, if there is one.
CREATE OR REPLACE FUNCTION renewal_start(p_session bytea, p_refresh_token text, p_expires_in integer, p_subject text,
	p_token_url text, p_secret_in_form boolean)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	i account_identity;
BEGIN
	SELECT l.* INTO i FROM token t JOIN session s ON s.token_id = t.id
	JOIN account_identity l ON l.id = s.identity_id WHERE t.hash = p_session;
	DELETE FROM identity_renewal WHERE identity_id = i.id;
	p_refresh_token := CASE WHEN (SELECT s.renewal FROM issuer_sign_in s WHERE s.issuer_id = i.issuer_id)
		THEN p_refresh_token ELSE '' END;
	INSERT INTO identity_renewal (identity_id, issuer_id, refresh_token, subject, token_url, secret_in_form, due_at)
	SELECT i.id, i.issuer_id, p_refresh_token, p_subject, p_token_url, p_secret_in_form,
		CASE p_refresh_token WHEN '' THEN renewal_limit_at(i, s) ELSE renewal_due(i, s, p_expires_in) END
	FROM issuer_sign_in s WHERE s.issuer_id = i.issuer_id;
END $$;

-- Discards the refresh tokens of an issuer, or (NULL) of all. The sign-ins still end at the renewal limit.
CREATE OR REPLACE FUNCTION renewals_discard(p_issuer bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE identity_renewal SET refresh_token = '', failures = 0, error = NULL
	WHERE issuer_id = coalesce(p_issuer, issuer_id) AND refresh_token <> '';
END $$;

CREATE OR REPLACE FUNCTION renewal_settings_changed()
RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	IF TG_OP = 'DELETE' THEN
		DELETE FROM identity_renewal WHERE issuer_id = OLD.issuer_id;
	ELSE
		-- The provider would refuse the tokens of another client, which would end every sign-in.
		PERFORM renewals_discard(NEW.issuer_id) WHERE NEW.client_id <> OLD.client_id OR NOT NEW.renewal;
		-- Applies a shorter interval or limit, and retries failures with what may be the corrected settings.
		UPDATE identity_renewal r SET token_url = coalesce(nullif(NEW.token_url, ''), r.token_url),
			due_at = least(r.due_at, renewal_limit_at(i, NEW), now() + make_interval(secs =>
				CASE WHEN r.failures > 0 THEN 30 ELSE NEW.renewal_interval END * (1 - random() / 2)))
		FROM account_identity i WHERE r.issuer_id = NEW.issuer_id AND i.id = r.identity_id;
	END IF;
	PERFORM renewal_limits_start(NEW) FROM issuer x WHERE x.id = NEW.issuer_id AND (x.enabled OR NEW.renewal);
	PERFORM issuer_accounts_recheck(OLD.issuer_id) WHERE OLD.renewal AND NEW.renewal IS NOT TRUE;
	RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION issuer_enabled() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	PERFORM renewal_limits_start(s) FROM issuer_sign_in s WHERE s.issuer_id = NEW.id;
	RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION renewals_pending() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM issuer_sign_in s WHERE (SELECT true FROM identity_renewal r
		WHERE r.issuer_id = s.issuer_id AND r.due_at <= now() ORDER BY r.due_at LIMIT 1));
END $$;

-- Claims due renewals for two minutes. p_busy has the issuer of each request that the caller has in progress; with the
-- new ones, no issuer has more than p_per_issuer. The tokens of a disabled issuer are withheld, so that the keeper
-- only applies the limit.
CREATE OR REPLACE FUNCTION renewals_claim(p_busy bigint[], p_per_issuer integer, p_most integer)
RETURNS SETOF identity_renewal LANGUAGE plpgsql AS $$
DECLARE
	claimed identity_renewal;
BEGIN
	IF NOT adopted() OR outbound_paused() THEN
		RETURN;
	END IF;
	FOR claimed IN UPDATE identity_renewal r SET due_at = now() + interval '2 minutes' WHERE r.id = ANY (ARRAY(
		SELECT d.id FROM issuer_sign_in s
		CROSS JOIN LATERAL (SELECT l.id FROM identity_renewal l
			WHERE l.issuer_id = s.issuer_id AND l.due_at <= now() ORDER BY l.due_at
			LIMIT greatest(p_per_issuer - cardinality(array_positions(p_busy, s.issuer_id)), 0)
			FOR UPDATE SKIP LOCKED) d
		LIMIT p_most))
	RETURNING r.* LOOP
		IF (SELECT x.enabled FROM issuer x WHERE x.id = claimed.issuer_id) IS NOT TRUE THEN
			claimed.refresh_token := '';
		END IF;
		RETURN NEXT claimed;
	END LOOP;
END $$;

-- Whether a renewal has failed for about an hour while the provider renews nearly everybody else. Some providers, such
-- as Dex, report a disabled user as a malformed request or a server error.
CREATE OR REPLACE FUNCTION renewal_fails_alone(r identity_renewal) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN r.failures >= 15
		AND EXISTS (SELECT FROM identity_renewal l JOIN account_identity i ON i.id = l.identity_id
			WHERE l.issuer_id = r.issuer_id AND l.due_at > now() AND l.failures = 0
			AND i.verified_at > greatest(i.last_used_at, now() - interval '6 minutes'))
		AND (SELECT count(*) FILTER (WHERE l.failures > 0) <= greatest(2, count(*) / 10)
			FROM identity_renewal l WHERE l.issuer_id = r.issuer_id);
END $$;

-- Whether no other site admin is active. The lock keeps two of them from counting on each other.
CREATE OR REPLACE FUNCTION is_last_site_admin(p_account bigint) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM logins_lock();
	RETURN (account_state(p_account)).site_admin IS TRUE AND NOT EXISTS (SELECT FROM account a
		WHERE a.site_admin AND a.id <> p_account AND (account_state(a.id)).state = 'active');
END $$;

-- Records the outcome of a claim, an enum renewal_outcome. p_refresh_token replaces the stored one unless it is NULL.
-- p_detail is the error, or the reason for ending the sign-in.
CREATE OR REPLACE FUNCTION renewal_finish(p_id bigint, p_outcome integer, p_detail text, p_refresh_token text,
	p_expires_in integer, p_groups text[])
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	i account_identity;
	s issuer_sign_in;
	claimed identity_renewal;
BEGIN
	-- A sign-in also locks the identity first.
	SELECT * INTO i FROM account_identity
	WHERE id = (SELECT r.identity_id FROM identity_renewal r WHERE r.id = p_id) FOR NO KEY UPDATE;
	UPDATE identity_renewal SET refresh_token = CASE refresh_token WHEN '' THEN ''
		ELSE coalesce(p_refresh_token, refresh_token) END WHERE id = p_id RETURNING * INTO claimed;
	IF NOT FOUND THEN
		RETURN;
	END IF;
	SELECT * INTO s FROM issuer_sign_in WHERE issuer_id = i.issuer_id;
	IF renewal_limit_at(i, s) <= deletion_time() THEN
		-- Without renewal, nothing shows that the provider still works, so the last site admin is spared.
		PERFORM identity_sign_in_end(i.id, 'renewal_limit')
		WHERE s.renewal OR NOT is_last_site_admin(i.account_id);
		UPDATE identity_renewal SET due_at = now() WHERE id = p_id;
	ELSIF p_outcome = :RENEWAL_REFUSED THEN
		PERFORM identity_sign_in_end(i.id, p_detail);
	ELSIF p_outcome = :RENEWAL_SKIPPED THEN
		UPDATE identity_renewal SET failures = 0, error = NULL, due_at = CASE refresh_token
			WHEN '' THEN renewal_limit_at(i, s) ELSE renewal_due(i, s, 0) END WHERE id = p_id;
	ELSIF p_outcome = :RENEWAL_FAILED AND renewal_fails_alone(claimed) THEN
		PERFORM identity_sign_in_end(i.id, 'renewal_failed');
	ELSIF p_outcome = :RENEWAL_FAILED THEN
		-- The first retry falls within the 30 seconds for which Okta accepts a rotated token by default.
		UPDATE identity_renewal SET failures = failures + 1, error = p_detail,
			due_at = least(renewal_due(i, s, 0), now() + retry_delay('10 seconds', failures, '5 minutes'))
		WHERE id = p_id;
	ELSE
		UPDATE identity_renewal SET failures = 0, error = NULL, due_at = renewal_due(i, s, p_expires_in)
		WHERE id = p_id;
		PERFORM identity_verified(i.id);
		PERFORM identity_groups_set(i.id, p_groups);
	END IF;
	-- The limit has passed, but for the last site admin, or possibly only by a fast clock.
	UPDATE identity_renewal SET due_at = now() + interval '5 minutes' WHERE id = p_id AND due_at <= now();
END $$;

-- One failure is not reported, because a retry follows within seconds.
CREATE OR REPLACE FUNCTION problems_of_renewals() RETURNS TABLE (code text, detail text) LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT CASE WHEN r.error IS NULL THEN 'refresh_token_missing' ELSE 'sign_in_renewal_failing' END,
		format('%s: %s; affected users: %s', x.url, coalesce(r.error, 'no refresh token'), r.users)
	FROM (SELECT l.issuer_id, l.error, count(*) AS users FROM identity_renewal l
		WHERE (l.failures > 0 OR l.refresh_token = '') AND l.failures <> 1
		AND l.issuer_id = ANY (ARRAY(SELECT s.issuer_id FROM issuer_sign_in s WHERE s.renewal)) GROUP BY 1, 2) r
	JOIN issuer x ON x.id = r.issuer_id AND x.enabled;
END $$;
