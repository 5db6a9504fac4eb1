-- An account can read back the versions that it has just pushed.
CREATE TABLE recent_push (
	manifest_id bigint NOT NULL,
	account_id bigint NOT NULL,
	until timestamptz NOT NULL
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
CREATE INDEX recent_push_version ON recent_push (manifest_id, account_id, until);
CREATE INDEX recent_push_until ON recent_push (until);
