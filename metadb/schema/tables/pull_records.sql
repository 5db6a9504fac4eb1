-- Who pulled which version. See images/pull_records.sql.
--
-- There are no foreign keys, because a record outlives its version and its token. A repeated pull changes an indexed
-- column only once a day.
CREATE TABLE pull_record (
	package_id bigint NOT NULL,
	account_id bigint NOT NULL,	-- 0: anonymous
	repository_id bigint NOT NULL,	-- of a workflow or codespace; otherwise 0
	namespace_id bigint NOT NULL,	-- the package's owner at the time; 0 if the client was an outsider
	token_id bigint,
	pulls bigint NOT NULL,
	checks bigint NOT NULL,
	first_at timestamptz NOT NULL,
	last_at timestamptz NOT NULL,
	day date NOT NULL,		-- of last_at, in UTC
	merged boolean NOT NULL,	-- it stands for any number of tokens, subjects or anonymous addresses
	digest text COLLATE "C" NOT NULL,
	client text COLLATE "C" NOT NULL,	-- a hash; in descending order, anonymous clients come last
	token_hint text,
	subject text,
	address text NOT NULL,
	tag text,
	blob boolean NOT NULL DEFAULT false,	-- the digest is that of a layer or config
	codespace boolean NOT NULL DEFAULT false,
	PRIMARY KEY (package_id, digest, client)
) WITH (fillfactor = 80, autovacuum_vacuum_scale_factor = 0.02, autovacuum_analyze_scale_factor = 0.02);
CREATE INDEX pull_record_old ON pull_record (day);
CREATE INDEX pull_record_account ON pull_record (account_id, package_id, client) WHERE account_id <> 0;
CREATE INDEX pull_record_blob ON pull_record (package_id) WHERE blob;
CREATE INDEX pull_record_token ON pull_record (token_hint, package_id, client) WHERE token_hint <> '';
CREATE INDEX pull_record_digest ON pull_record (digest, package_id) WHERE digest <> '';

-- What workers have reported and the keeper has not aggregated yet.
CREATE TABLE pull_batch (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	since timestamptz NOT NULL,
	until timestamptz NOT NULL,
	gap text,	-- why pulls of this period may be missing
	records json
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);

-- The gateway workers. The row of one that was killed remains, and represents a gap.
CREATE TABLE pull_source (
	id bigint PRIMARY KEY,
	number bigint NOT NULL,		-- of its last batch
	reported_at timestamptz NOT NULL,	-- it has reported all pulls up to this time
	has_standby boolean NOT NULL,
	exited boolean NOT NULL,
	missed_at timestamptz		-- when a keeper found it silent
) WITH (fillfactor = 50, autovacuum_analyze_threshold = 1000);
CREATE INDEX pull_source_missed ON pull_source (missed_at);

CREATE TABLE pull_gap (
	package_id bigint NOT NULL,	-- 0: all packages
	reason text COLLATE "C" NOT NULL,
	since timestamptz NOT NULL,
	until timestamptz NOT NULL,
	PRIMARY KEY (package_id, reason, since)
);

-- The number of records that each account has added on its last day with a new one.
CREATE TABLE pull_allowance (
	account_id bigint PRIMARY KEY,
	day date NOT NULL,
	used integer NOT NULL
) WITH (fillfactor = 70);

CREATE TABLE pull_state (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	since timestamptz NOT NULL DEFAULT now(),	-- earlier pulls were not recorded, or have expired
	checked_at timestamptz NOT NULL DEFAULT now(),	-- by pull_gaps_detect()
	salt uuid NOT NULL DEFAULT gen_random_uuid(),	-- of pull_record.client, which responses contain
	adoption bigint NOT NULL			-- cluster.adoption at that time
) WITH (autovacuum_analyze_threshold = 1000);
