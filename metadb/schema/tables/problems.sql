-- The problems that only a gateway or a keeper can see. See operations/problems.sql.
CREATE TABLE problem_report (
	reporter text COLLATE "C" NOT NULL,	-- a process, which must renew its rows
	code text COLLATE "C" NOT NULL,
	details text[] NOT NULL,
	reported_at timestamptz NOT NULL DEFAULT now(),
	PRIMARY KEY (reporter, code)
) WITH (fillfactor = 50);

-- The objects that current problems affect. See operations/problem_events.sql.
CREATE TABLE problem_object (
	account_id bigint,			-- 0: the site
	code text COLLATE "C",
	object text COLLATE "C",		-- a name or ID; '': the problem has no particular object
	id uuid NOT NULL DEFAULT gen_random_uuid(),	-- differs when the problem recurs
	since timestamptz NOT NULL DEFAULT now(),
	absent_since timestamptz,
	confirmed boolean NOT NULL DEFAULT false,
	dismissed boolean NOT NULL DEFAULT false,
	PRIMARY KEY (account_id, code, object)
);

-- The last message about each problem that was queued for a webhook.
CREATE TABLE hook_problem (
	hook_id bigint REFERENCES hook ON DELETE CASCADE,
	code text COLLATE "C",
	objects uuid[],				-- NULL: the problem is resolved
	problem jsonb NOT NULL,			-- as in the payload
	messages integer NOT NULL,		-- since the last two quiet days
	delivery_id bigint NOT NULL,
	sent_at timestamptz NOT NULL DEFAULT now(),
	critical uuid[],			-- the objects that were announced as critical, and still are
	reason text NOT NULL DEFAULT 'repaired',	-- for the final message: see problem_end()
	PRIMARY KEY (hook_id, code)
);

-- The last run of `packhouse refresh` on each host. See operations/host_refresh.sql.
CREATE TABLE host_refresh (
	number integer PRIMARY KEY,	-- 0 for the first host; unlike the name, it never changes
	host text NOT NULL,
	leased_at timestamptz,	-- NULL unless the command is running or was killed
	restarts text,	-- those that it left to the operator, one per line
	error text
);

-- The latest result of the probe (operations/self_probe.sql) for each public address and each gateway's listener.
CREATE TABLE self_probe (
	target text COLLATE "C" PRIMARY KEY,	-- a URL, or "GATEWAY on HOST"
	is_public boolean NOT NULL,
	site text NOT NULL,			-- site.name
	identity text NOT NULL,			-- database_identity()
	expires_at timestamptz NOT NULL,	-- after this time, no gateway is probing the target
	checked_at timestamptz,
	passed_at timestamptz,
	operation text,				-- of the last check: write, read, or none without a layer to read
	step text,				-- at which the last check failed; NULL: it passed
	error text,
	failing_since timestamptz,
	failed boolean NOT NULL DEFAULT false,	-- the failures have lasted long enough to be a problem
	client_seen boolean NOT NULL DEFAULT false	-- a client has asked for a token at this address
) WITH (fillfactor = 50);

-- The checks in progress. The table is unlogged, so neither a standby nor a copy of the files has its rows.
CREATE UNLOGGED TABLE self_probe_attempt (
	challenge text COLLATE "C" PRIMARY KEY DEFAULT gen_random_uuid(),
	proof text NOT NULL DEFAULT gen_random_uuid(),
	credential text DEFAULT gen_random_uuid(),	-- NULL: it has been used
	operation text NOT NULL,
	gen bigint,					-- of its upload
	started_at timestamptz NOT NULL DEFAULT now(),
	routes text[] NOT NULL DEFAULT '{}'		-- those that have accepted the credential
);
