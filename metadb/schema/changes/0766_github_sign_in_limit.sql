-- after the functions
-- The renewal limit now also applies to sign-ins with GitHub. For existing ones, it counts from the upgrade.
WITH started AS (
	UPDATE account_identity i SET limit_from = now() FROM github_app g JOIN issuer_sign_in s USING (issuer_id)
	WHERE s.issuer_id = i.issuer_id AND i.ended_at IS NULL
	RETURNING i.id, i.issuer_id, i.limit_from + make_interval(secs => s.renewal_limit) AS due_at)
INSERT INTO identity_renewal (identity_id, issuer_id, refresh_token, subject, token_url, secret_in_form, due_at)
SELECT id, issuer_id, '', '', '', false, due_at FROM started ON CONFLICT DO NOTHING;
