-- Retention rules and holds. An account's rules apply to all its packages, in addition to each package's own.
CREATE TABLE account_retention (
	account_id bigint PRIMARY KEY REFERENCES account,
	fixed_tags text[] COLLATE "C" NOT NULL,		-- globs of tags that are neither moved nor deleted
	fixed_patterns text[] COLLATE "C" NOT NULL,	-- the same for LIKE
	more jsonb NOT NULL DEFAULT '{}',		-- the other members of the document that users write
	changed_at timestamptz NOT NULL DEFAULT now()
);
-- Documents with deletion rules, not only immutable or protected tags. Queries must repeat this condition.
CREATE INDEX account_retention_rules ON account_retention (account_id) WHERE more -> 'rules' <> '[]';

CREATE TABLE package_retention (
	package_id bigint PRIMARY KEY REFERENCES package,
	fixed_tags text[] COLLATE "C" NOT NULL,
	fixed_patterns text[] COLLATE "C" NOT NULL,
	more jsonb NOT NULL DEFAULT '{}',
	changed_at timestamptz NOT NULL DEFAULT now()
);
CREATE INDEX package_retention_rules ON package_retention (package_id) WHERE more -> 'rules' <> '[]';

-- Images that clusters run. They are not deleted before `until`, because a node does not pull an image that it has.
CREATE TABLE retention_hold (
	package_id bigint NOT NULL REFERENCES package,
	algorithm smallint NOT NULL,
	digest bytea NOT NULL,
	cluster text COLLATE "C" NOT NULL,
	until timestamptz NOT NULL,
	creator_id bigint,	-- NULL: the namespace's owners
	since timestamptz,	-- when a container first ran the image; NULL: none has started
	renewer_id bigint,	-- the account that last extended it
	PRIMARY KEY (package_id, algorithm, digest, cluster)
);
CREATE INDEX retention_hold_until ON retention_hold (until);

-- The queue of held_deletions_complete(): versions that have lost a hold.
CREATE TABLE ended_hold (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	manifest_id bigint NOT NULL
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);

-- The last complete report of each cluster that renews its holds periodically. A row outlives its account, because a
-- deleted robot is one reason why renewals stop.
CREATE TABLE hold_cluster (
	account_id bigint NOT NULL,
	name text COLLATE "C" NOT NULL,
	renewed_at timestamptz NOT NULL,
	days integer NOT NULL,
	held integer NOT NULL,
	unprotected integer NOT NULL,
	PRIMARY KEY (account_id, name)
);

-- The position of the keeper that applies the rules. Packages with their own rules come first, and then the packages of
-- accounts with rules, in name order.
CREATE TABLE retention_place (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	began_at timestamptz NOT NULL DEFAULT '-infinity',
	keeper bigint NOT NULL DEFAULT 0,	-- its incarnation
	seen_at timestamptz NOT NULL DEFAULT '-infinity',
	account_id bigint,			-- 0: packages with rules of their own; NULL: the round is over
	package_id bigint NOT NULL DEFAULT 0,
	name text COLLATE "C" NOT NULL DEFAULT '',
	round_interval interval NOT NULL DEFAULT '1 hour'	-- the keepers' setting, for gateways
);

-- An owner's runs of the rules: images/owner_runs.sql. Rows expire, so they need no foreign key.
CREATE TABLE retention_run (
	account_id bigint NOT NULL,
	id text COLLATE "C" NOT NULL,		-- manifest.deletion_run
	started_at timestamptz NOT NULL DEFAULT now(),
	requested_by bigint,			-- NULL: it was scheduled
	after_name text COLLATE "C",		-- the position of a requested run; NULL: it has finished
	keeper bigint,				-- the incarnation that works on a requested run
	seen_at timestamptz NOT NULL DEFAULT '-infinity',
	packages integer NOT NULL DEFAULT 0,	-- in which it deleted images
	images bigint NOT NULL DEFAULT 0,
	restored bigint NOT NULL DEFAULT 0,
	failures integer NOT NULL DEFAULT 0,	-- attempts to process a package
	PRIMARY KEY (account_id, id)
);
CREATE UNIQUE INDEX retention_run_requested ON retention_run (account_id) WHERE after_name IS NOT NULL;
CREATE INDEX retention_run_started ON retention_run (started_at);

-- The images that a run deleted and that nobody has restored. A row outlives a purge, so that an undo can report it.
CREATE TABLE retention_run_image (
	account_id bigint NOT NULL,
	run text COLLATE "C" NOT NULL,
	package_id bigint NOT NULL,
	manifest_id bigint NOT NULL,
	digest text NOT NULL,
	tags text[] NOT NULL,			-- the first 20
	rule text NOT NULL,
	PRIMARY KEY (account_id, run, package_id, manifest_id)
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_insert_scale_factor = 0.02);

-- The patterns that an account has saved with ./ in front, to confirm them. See trust/patterns.sql.
CREATE TABLE literal_pattern (
	account_id bigint NOT NULL REFERENCES account ON DELETE CASCADE,
	entry text COLLATE "C" NOT NULL,
	PRIMARY KEY (account_id, entry)
);
