-- after the functions
-- The delegations of a sign-in that has already lapsed stay disabled, because its user may have left.
UPDATE account_identity i SET ends_delegations = false WHERE i.ends_delegations AND i.ended_at IS NULL AND NOT EXISTS (
	SELECT FROM (SELECT p.max_sign_in_age FROM sign_in_policy p UNION ALL
		SELECT o.max_sign_in_age FROM organization_sso s JOIN account o ON o.id = s.organization_id
		JOIN membership m ON m.organization_id = o.id AND m.account_id = i.account_id
		WHERE s.issuer_id = i.issuer_id AND o.sso_required) l (age),
		coalesce(i.last_used_at, i.created_at) signed_in
	WHERE signed_in + make_interval(secs => l.age) <= now()
	AND (i.verified_at + make_interval(secs => l.age) > now()
		AND greatest(signed_in, i.limit_from) + make_interval(secs => coalesce(
			(SELECT s.renewal_limit FROM issuer_sign_in s WHERE s.issuer_id = i.issuer_id),
			(SELECT d.renewal_limit FROM directory_limit d WHERE d.issuer_id = i.issuer_id))) > now()
	) IS NOT TRUE);

-- The limit now also applies without renewal. It ends no existing sign-in within 30 days, even if it is shorter.
WITH started AS (
	UPDATE account_identity i SET limit_from = now() + make_interval(secs => greatest(2592000 - s.renewal_limit, 0))
	FROM issuer_sign_in s JOIN issuer x ON x.id = s.issuer_id AND x.enabled
	WHERE s.issuer_id = i.issuer_id AND NOT s.renewal AND s.scopes <> '' AND i.ended_at IS NULL
	RETURNING i.id, i.issuer_id, i.limit_from + make_interval(secs => s.renewal_limit) AS due_at)
INSERT INTO identity_renewal (identity_id, issuer_id, refresh_token, subject, token_url, secret_in_form, due_at)
SELECT id, issuer_id, '', '', '', false, due_at FROM started ON CONFLICT DO NOTHING;
