-- outside a transaction
-- The list of effective access shows the site administrators and auditors, and each user's last sign-in.
CREATE TABLE IF NOT EXISTS last_sign_in (
	account_id bigint PRIMARY KEY REFERENCES account ON DELETE CASCADE,
	at timestamptz NOT NULL
);
DROP INDEX CONCURRENTLY IF EXISTS account_site_admins;
CREATE INDEX CONCURRENTLY account_site_admins ON account (id) WHERE site_admin AND deleted_at IS NULL;
DROP INDEX CONCURRENTLY IF EXISTS account_auditors;
CREATE INDEX CONCURRENTLY account_auditors ON account (id) WHERE auditor;
