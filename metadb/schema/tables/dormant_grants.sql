-- The direct grants of users whose membership a group mapping has ended (identity/dormant_grants.sql). A row with both
-- a repository and a package is the Actions access of one of the user's own repositories.
CREATE TABLE dormant_grant (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	organization_id bigint NOT NULL,
	account_id bigint NOT NULL,
	team_id bigint REFERENCES team ON DELETE CASCADE,
	repository_id bigint,
	package_id bigint REFERENCES package ON DELETE CASCADE,
	role smallint NOT NULL,
	expires_at timestamptz NOT NULL DEFAULT now() + interval '30 days'
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
CREATE INDEX dormant_grant_account ON dormant_grant (organization_id, account_id, id);
CREATE INDEX dormant_grant_team ON dormant_grant (team_id);
CREATE INDEX dormant_grant_repository ON dormant_grant (repository_id);
CREATE INDEX dormant_grant_package ON dormant_grant (package_id);
CREATE INDEX dormant_grant_expiry ON dormant_grant (expires_at);
