-- The problems that only a gateway or a keeper can see. See functions/problems.sql.
CREATE TABLE problem_report (
	reporter text COLLATE "C" NOT NULL,	-- a process, which must renew its rows
	code text COLLATE "C" NOT NULL,
	details text[] NOT NULL,
	reported_at timestamptz NOT NULL DEFAULT now(),
	PRIMARY KEY (reporter, code)
) WITH (fillfactor = 50);

-- The objects that current problems affect. See functions/problem_events.sql.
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
	PRIMARY KEY (hook_id, code)
);

-- The last run of `packhouse refresh` on each host. See functions/host_refresh.sql.
CREATE TABLE host_refresh (
	number integer PRIMARY KEY,	-- 0 for the first host; unlike the name, it never changes
	host text NOT NULL,
	leased_at timestamptz,	-- NULL unless the command is running or was killed
	restarts text,	-- those that it left to the operator, one per line
	error text
);
