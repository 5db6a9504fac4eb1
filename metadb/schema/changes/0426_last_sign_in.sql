-- outside a transaction
-- The list of effective access shows the site administrators, and each user's last sign-in.
CREATE TABLE IF NOT EXISTS last_sign_in (
	account_id bigint PRIMARY KEY REFERENCES account ON DELETE CASCADE,
	at timestamptz NOT NULL
);
DROP INDEX CONCURRENTLY IF EXISTS account_site_admins;
CREATE INDEX CONCURRENTLY account_site_admins ON account (id) WHERE site_admin AND deleted_at IS NULL;
