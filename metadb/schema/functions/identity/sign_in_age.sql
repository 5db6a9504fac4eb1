-- Time limits on credentials: the maximum age of a user's last sign-in, and the maximum lifetime of personal tokens.
-- The site and each organization set both. The limits are computed on each use, so they apply to existing tokens, and
-- a token works again when its user signs in or the limit is raised. rights.sql enforces them.

-- When an identity's sign-in ends, given a maximum age in seconds or NULL. An identity that a site admin has linked
-- counts as signed in at that time. Renewals and directory syncs extend a sign-in only up to their renewal_limit.
CREATE OR REPLACE FUNCTION identity_deadline(i account_identity, p_max_age integer)
RETURNS timestamptz LANGUAGE plpgsql STABLE AS $$
DECLARE
	max_age interval := make_interval(secs => p_max_age);
	signed_in timestamptz := coalesce(i.last_used_at, i.created_at);
BEGIN
	IF i.ended_at IS NOT NULL THEN
		RETURN 'epoch';
	ELSIF max_age IS NULL THEN
		RETURN 'infinity';
	ELSIF i.verified_at > signed_in THEN
		RETURN greatest(signed_in + max_age, least(i.verified_at + max_age,
			greatest(signed_in, i.limit_from) + make_interval(secs => coalesce(
				(SELECT s.renewal_limit FROM issuer_sign_in s WHERE s.issuer_id = i.issuer_id),
				(SELECT d.renewal_limit FROM directory_limit d WHERE d.issuer_id = i.issuer_id)))));
	END IF;
	RETURN signed_in + max_age;
END $$;

-- When a user's sign-in stops satisfying an organization that requires single sign-on. NULL: there is no such limit.
CREATE OR REPLACE FUNCTION sso_deadline(p_account bigint, p_organization bigint)
RETURNS timestamptz LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT nullif(coalesce((SELECT max(identity_deadline(i, o.max_sign_in_age)) FROM account_identity i
				WHERE i.account_id = p_account AND i.issuer_id = s.issuer_id),
			(SELECT 'epoch'::timestamptz FROM account a
				WHERE o.max_sign_in_age IS NOT NULL AND a.id = p_account AND a.kind = :ACCOUNT_USER)),
			'infinity')
		FROM account o JOIN organization_sso s ON s.organization_id = o.id
		WHERE o.id = p_organization AND o.sso_required);
END $$;

CREATE OR REPLACE FUNCTION sso_lapsed(p_account bigint, p_organization bigint) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT coalesce(sso_deadline(p_account, p_organization) <= now(), false)
$$;

-- sso_lapsed() for another reason than age. Only that disables the user's delegations.
CREATE OR REPLACE FUNCTION sso_refused(p_account bigint, p_organization bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN sso_lapsed(p_account, p_organization) AND NOT sign_in_unrefused(p_account,
		(SELECT s.issuer_id FROM organization_sso s WHERE s.organization_id = p_organization));
END $$;

-- Whether a user must sign in again, for the site or for this namespace.
CREATE OR REPLACE FUNCTION sign_in_lapsed(p_account bigint, p_namespace bigint)
RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT coalesce(site_deadline(p_account) <= now(), false) OR sso_lapsed(p_account, p_namespace)
$$;

-- sso_deadline() for a repository's owner.
CREATE OR REPLACE FUNCTION repository_sso_deadline(p_account bigint, p_repository bigint)
RETURNS timestamptz LANGUAGE plpgsql STABLE STRICT AS $$
BEGIN
	RETURN (SELECT sso_deadline(p_account, o.id) FROM account o
		WHERE o.id = (SELECT r.owner_id FROM repository r WHERE r.id = p_repository) AND o.sso_required);
END $$;

-- A token that `packhouse-metadb admin-token` created. No site-wide limit applies to it, so that the operator can
-- always correct the policy.
CREATE OR REPLACE FUNCTION is_operator_token(t token) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
	SELECT t.kind = :TOKEN_PERSONAL AND t.creator_id IS NULL AND t.scopes & :SCOPE_SITE_ADMIN <> 0
$$;

-- Returns a row if that token is revoked. `up` replaces it only if this gives its account no role back.
CREATE OR REPLACE FUNCTION revoked_operator_token(p_hash bytea) RETURNS TABLE (login text, replaceable boolean)
LANGUAGE sql STABLE AS $$
	SELECT a.login, a.site_admin AND a.suspended_at IS NULL AND a.deleted_at IS NULL
		AND NOT EXISTS (SELECT FROM mapped_admin m WHERE m.account_id = a.id)
	FROM token t JOIN account a ON a.id = t.account_id
	WHERE t.hash = p_hash AND t.revoked_at IS NOT NULL AND is_operator_token(t)
$$;

-- When a maximum lifetime in seconds ends a token. NULL if it does not apply.
CREATE OR REPLACE FUNCTION token_lifetime_end(t token, p_lifetime integer)
RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN t.kind = :TOKEN_PERSONAL AND NOT is_operator_token(t)
		THEN coalesce(t.lifetime_from, t.created_at) + make_interval(secs => p_lifetime) END
$$;

-- A token's expiry under the site's maximum lifetime.
CREATE OR REPLACE FUNCTION token_expiry(t token) RETURNS timestamptz LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN least(t.expires_at, token_lifetime_end(t, (SELECT p.max_token_lifetime FROM sign_in_policy p)));
END $$;

-- When the site's maximum age blocks a user's own token or session. Other tokens depend on token_enabled().
CREATE OR REPLACE FUNCTION token_site_deadline(t token) RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN t.kind IN (:TOKEN_PERSONAL, :TOKEN_SESSION) AND NOT is_operator_token(t)
		THEN site_deadline(t.account_id) END
$$;

-- The next moment at which a token loses access to a namespace without any write, because of the namespace's limits or
-- its creator's sign-in. The authorization cache keeps no result beyond it.
CREATE OR REPLACE FUNCTION token_next_deadline(p_token bigint, p_namespace bigint)
RETURNS timestamptz LANGUAGE plpgsql STABLE AS $$
DECLARE
	t token;
BEGIN
	SELECT * INTO t FROM token WHERE id = p_token;
	RETURN (SELECT min(deadline) FROM unnest(CASE WHEN t.repository_id IS NOT NULL
		THEN ARRAY[site_deadline(t.creator_id), repository_sso_deadline(t.creator_id, t.repository_id)]
		ELSE ARRAY[sso_deadline(t.account_id, p_namespace),
			CASE WHEN t.creator_id <> t.account_id THEN site_deadline(t.creator_id) END,
			token_lifetime_end(t, (SELECT a.max_token_lifetime FROM account a WHERE a.id = p_namespace))]
		END) deadline WHERE deadline >= now());
END $$;

-- Records that the issuer still knows the user, after a renewal or a directory sync. An ended sign-in stays ended.
CREATE OR REPLACE FUNCTION identity_verified(p_identity bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE account_identity SET verified_at = now() WHERE id = p_identity AND ended_at IS NULL;
END $$;

-- Revokes an identity's sessions. Until the user signs in again, every check of its age fails, and its groups give no
-- site admin role. A refusal also blocks the account, whatever other identities it has. An account that age has
-- blocked keeps that role, because its delegations depend on it.
CREATE OR REPLACE FUNCTION identity_sign_in_end(p_identity bigint, p_reason text) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	i account_identity;
BEGIN
	UPDATE account_identity SET ended_at = now(), ends_delegations = ends_delegations OR p_reason <> 'renewal_limit'
	WHERE id = p_identity AND ended_at IS NULL RETURNING * INTO i;
	IF NOT FOUND THEN
		RETURN;
	END IF;
	DELETE FROM identity_renewal WHERE identity_id = p_identity;
	-- Of two sign-ins that end together, each would otherwise count on the other.
	PERFORM logins_lock();
	IF p_reason = 'renewal_limit' THEN
		PERFORM account_block_unverified(i.account_id, p_reason);
	ELSE
		PERFORM account_block_add(i.account_id, 'provider_refused');
	END IF;
	UPDATE token SET revoked_at = now() WHERE revoked_at IS NULL
	AND id IN (SELECT s.token_id FROM session s WHERE s.identity_id = p_identity);
	PERFORM record(NULL, 'user.sign_in_end', i.account_id, NULL,
		jsonb_build_object('identity', i.id, 'issuer', i.issuer_id, 'reason', p_reason));
	IF NOT i.ends_delegations AND site_deadline(i.account_id) <= now() THEN
		RETURN;
	ELSIF EXISTS (SELECT FROM mapped_admin WHERE account_id = i.account_id)
		OR (SELECT a.auditor_mapped FROM account a WHERE a.id = i.account_id) THEN
		PERFORM groups_reconcile(NULL, i.account_id, false);
	END IF;
END $$;
