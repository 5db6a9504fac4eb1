-- The active accounts that need an administrator's attention, for user lists and the list of problems. The functions
-- that return sets are inlined, so a condition on account_id reads only that account's rows.

-- The users who must sign in again although no provider has refused them, and by when: after the upgrade that
-- introduced a limit, because their issuer renews sign-ins but cannot renew theirs, or a week before the limit, but
-- only in its last quarter.
CREATE OR REPLACE FUNCTION sign_ins_due() RETURNS TABLE (account_id bigint, due_at timestamptz)
LANGUAGE sql STABLE AS $$
	SELECT b.account_id, b.starts_at FROM account_block b WHERE b.starts_at > now()
	UNION ALL
	SELECT i.account_id, least(greatest(renewal_limit_at(i, s), r.due_at), coalesce(i.verified_at, i.created_at)
		+ (SELECT make_interval(secs => p.max_sign_in_age) FROM sign_in_policy p)) FROM identity_renewal r
	JOIN account_identity i ON i.id = r.identity_id JOIN issuer_sign_in s ON s.issuer_id = r.issuer_id
	WHERE (s.renewal AND r.refresh_token = ''
		OR renewal_limit_at(i, s) < now() + least(168 * 3600, s.renewal_limit / 4) * interval '1 second'
		OR r.issuer_id = ANY (ARRAY(SELECT x.id FROM issuer x WHERE NOT x.enabled)))
	AND NOT EXISTS (SELECT FROM account_identity n JOIN issuer x ON x.id = n.issuer_id AND x.enabled
		WHERE n.account_id = i.account_id AND n.ended_at IS NULL AND n.id <> i.id
		AND n.last_used_at > coalesce(i.last_used_at, 'epoch'))
	UNION ALL
	SELECT i.account_id, i.limit_from + make_interval(secs => d.renewal_limit)
	FROM directory_limit d JOIN account_identity i ON i.issuer_id = d.issuer_id
	WHERE i.limit_from > greatest(i.last_used_at, now() - make_interval(secs => d.renewal_limit))
	AND ((SELECT p.max_sign_in_age IS NOT NULL FROM sign_in_policy p) OR d.issuer_id IN (
		SELECT s.issuer_id FROM organization_sso s JOIN account o ON o.id = s.organization_id
		WHERE o.max_sign_in_age IS NOT NULL))
$$;

-- The users with a personal token whom the site's offboarding, if it has any, does not cover.
CREATE OR REPLACE FUNCTION accounts_unverified() RETURNS TABLE (account_id bigint) LANGUAGE sql STABLE AS $$
	SELECT a.id FROM account a, sign_in_policy p
	WHERE (SELECT l.max_sign_in_age IS NOT NULL OR EXISTS (SELECT FROM verifying_issuers()) FROM sign_in_policy l)
	AND a.kind = :ACCOUNT_USER AND (p.max_sign_in_age IS NULL OR a.unlinked_verified_at IS NULL)
	AND NOT EXISTS (SELECT FROM account_identity i WHERE i.account_id = a.id AND i.ended_at IS NULL
		AND i.issuer_id = ANY (ARRAY(SELECT * FROM verifying_issuers()
			UNION ALL SELECT s.issuer_id FROM issuer_sign_in s
			UNION ALL SELECT x.id FROM issuer x, sign_in_policy l WHERE l.max_sign_in_age IS NOT NULL)))
	AND EXISTS (SELECT FROM token t WHERE t.account_id = a.id AND t.kind = :TOKEN_PERSONAL AND t.revoked_at IS NULL
		AND coalesce(t.expires_at > now(), true) AND NOT is_operator_token(t))
$$;

-- It skips inactive users with joins, because account_state() would take most of a second for 20,000 of them.
CREATE OR REPLACE FUNCTION account_notices() RETURNS TABLE (account_id bigint, notice text, due_at timestamptz)
LANGUAGE sql STABLE AS $$
	SELECT n.* FROM (SELECT account_id, 'sign_in_due', due_at FROM sign_ins_due() WHERE due_at > now()
		UNION ALL SELECT account_id, 'not_verified', NULL FROM accounts_unverified()) n
	JOIN account a ON a.id = n.account_id AND a.suspended_at IS NULL AND is_live(a.deleted_at)
	WHERE a.id <> ALL ((SELECT p.emergency_accounts FROM sign_in_policy p)::bigint[])
	AND NOT EXISTS (SELECT FROM account_block b WHERE b.account_id = a.id AND b.starts_at <= now())
$$;

-- When a personal token stops working unless its user signs in. NULL until that is announced.
CREATE OR REPLACE FUNCTION token_sign_in_due(t token) RETURNS timestamptz LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF t.kind <> :TOKEN_PERSONAL OR is_operator_token(t) THEN
		RETURN NULL;
	END IF;
	RETURN (SELECT date_trunc('second', min(n.due_at)) FROM account_notices() n
		WHERE n.account_id = t.account_id AND n.notice = 'sign_in_due');
END $$;

-- The members of a user's row in a list. p_notices is for administrators: it adds the account's activity, and an
-- active account may have a reason too.
CREATE OR REPLACE FUNCTION account_state_json(p_account bigint, p_notices boolean)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	s record := account_state(p_account);
BEGIN
	IF p_notices AND s.state = 'active' THEN
		SELECT max(n.notice) INTO s.reason FROM account_notices() n WHERE n.account_id = p_account;
	END IF;
	RETURN jsonb_build_object('account_state', s.state, 'account_state_reason', s.reason)
		|| CASE WHEN p_notices THEN account_activity(p_account) ELSE '{}' END;
END $$;

CREATE OR REPLACE FUNCTION problems_of_accounts() RETURNS TABLE (code text, detail text) LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT n.code, format('users who must sign in: %s, such as %s; the first deadline is %s',
		count(DISTINCT n.account_id),
		(SELECT a.login FROM account a WHERE a.id = min(n.account_id)) COLLATE "default",
		rfc3339(min(n.due_at)))
	-- Users get used to the limit, but its first deadline ends many sign-ins at once, and deserves an alert.
	FROM (SELECT d.*, CASE WHEN d.due_at < now() + interval '168 hours' AND EXISTS (SELECT FROM account_identity i
			WHERE i.account_id = d.account_id AND i.ended_at IS NULL
			AND i.limit_from > coalesce(i.last_used_at, i.created_at))
		THEN 'sign_in_limit_near' ELSE 'sign_ins_due' END AS code
		FROM account_notices() d WHERE d.notice = 'sign_in_due') n GROUP BY n.code
	UNION ALL
	SELECT 'owners_inactive', format('%s has no active owner', o.login COLLATE "default") FROM account o
	WHERE o.kind = :ACCOUNT_ORGANIZATION AND o.deleted_at IS NULL AND NOT EXISTS (SELECT FROM membership m
		WHERE m.organization_id = o.id AND m.role = :MEMBERSHIP_OWNER
		AND (account_state(m.account_id)).state = 'active' OFFSET 0);
END $$;

-- Those problems, for a keeper to report. They read every account, which is too slow for problem_list(), so the pause
-- until the next check grows with the number of accounts.
CREATE OR REPLACE FUNCTION account_review(OUT due text, OUT near text, OUT ownerless text,
	OUT unmatched text, OUT pause_ms bigint)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	SELECT min(detail) FILTER (WHERE code = 'sign_ins_due'),
		min(detail) FILTER (WHERE code = 'sign_in_limit_near'),
		array_to_string((array_agg(detail ORDER BY detail) FILTER (WHERE code = 'owners_inactive'))[:50],
			E'\n'),
		(SELECT string_agg(p.detail, E'\n') FROM problems_of_admissions() p),
		(SELECT least(coalesce(max(a.id), 0) * 5, 120000) FROM account a)
	FROM problems_of_accounts() INTO due, near, ownerless, unmatched, pause_ms;
END $$;
