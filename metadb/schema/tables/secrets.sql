-- The key with which new secrets are encrypted. See identity/secrets.sql.
CREATE TABLE secret_state (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	key_id text NOT NULL DEFAULT '',	-- '': they are not encrypted
	paused boolean NOT NULL DEFAULT false	-- by `packhouse-metadb secrets decrypt`
);

-- The gateway workers and keepers of the last hour, and their keys. Unlogged, so a report never waits for a standby.
CREATE UNLOGGED TABLE secret_process (
	instance bigint NOT NULL,	-- random
	name text NOT NULL,		-- application_name
	address inet,
	key_ids text[],			-- newest first
	since timestamptz NOT NULL DEFAULT now(),	-- it has reported without a gap since then
	seen_at timestamptz NOT NULL DEFAULT now(),
	version text,			-- NULL: release 0.3.0, which reports no label, host or start time either
	keeper boolean,
	label text,			-- gateway.name, or keeper.bind
	host text,
	started_at timestamptz,
	stopping boolean NOT NULL DEFAULT false,	-- a gateway has begun to shut down
	-- Each instance has one row. A backup's snapshot retains all its versions, and this key finds the newest first.
	PRIMARY KEY (instance, seen_at)
) WITH (autovacuum_analyze_threshold = 1000, autovacuum_vacuum_threshold = 1000);
