-- The webhooks and push rules that a restore has disabled. The restore of an older dump has already created the table.
CREATE TABLE IF NOT EXISTS restore_disabled (kind text, id bigint, updated_at timestamptz NOT NULL, daemons integer[],
	PRIMARY KEY (kind, id));
