-- The consistency checks and forge syncs that site admins have requested. See operations/operations.sql.
CREATE TABLE operation (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	kind text NOT NULL,	-- check, sync
	options jsonb NOT NULL,
	created_at timestamptz NOT NULL DEFAULT now(),
	expires_at timestamptz NOT NULL DEFAULT now() + interval '30 seconds',	-- its keeper renews this lease
	started_at timestamptz,
	finished_at timestamptz,
	phase text,
	remaining bigint,
	result json,
	error text
);
CREATE UNIQUE INDEX operation_unfinished ON operation (kind) WHERE finished_at IS NULL;

-- The last report of each keeper about its jobs.
CREATE UNLOGGED TABLE keeper_report (
	place text PRIMARY KEY,	-- as keeper.place
	name text NOT NULL,
	jobs json NOT NULL,	-- [[name, state, time of the last success, of the last error, error, more work], …]
	reported_at timestamptz NOT NULL DEFAULT now()
) WITH (autovacuum_analyze_threshold = 1000);

-- The settings of each process, without secrets.
CREATE UNLOGGED TABLE process_settings (
	instance bigint PRIMARY KEY,	-- secret_process.instance or node.incarnation
	settings jsonb NOT NULL
);
