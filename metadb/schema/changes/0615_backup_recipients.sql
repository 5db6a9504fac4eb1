-- Records the destinations whose last backup had no recipient, and therefore no keys.
CREATE TABLE backup_without_recipient (
	destination text PRIMARY KEY,	-- a directory, or `bucket`
	made_at timestamptz NOT NULL
);
