-- Adds the pull records.
CREATE TABLE pull_record (
	package_id bigint NOT NULL,
	account_id bigint NOT NULL,
	repository_id bigint NOT NULL,
	namespace_id bigint NOT NULL,
	token_id bigint,
	pulls bigint NOT NULL,
	checks bigint NOT NULL,
	first_at timestamptz NOT NULL,
	last_at timestamptz NOT NULL,
	day date NOT NULL,
	merged boolean NOT NULL,
	digest text COLLATE "C" NOT NULL,
	client text COLLATE "C" NOT NULL,
	token_hint text,
	subject text,
	address text NOT NULL,
	tag text,
	PRIMARY KEY (package_id, digest, client)
) WITH (fillfactor = 80, autovacuum_vacuum_scale_factor = 0.02, autovacuum_analyze_scale_factor = 0.02);
CREATE INDEX pull_record_old ON pull_record (day);

CREATE TABLE pull_batch (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	since timestamptz NOT NULL,
	until timestamptz NOT NULL,
	gap text,
	records json
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);

CREATE TABLE pull_source (
	id bigint PRIMARY KEY,
	number bigint NOT NULL,
	reported_at timestamptz NOT NULL,
	has_standby boolean NOT NULL,
	exited boolean NOT NULL,
	missed_at timestamptz
) WITH (fillfactor = 50);
CREATE INDEX pull_source_missed ON pull_source (missed_at);

CREATE TABLE pull_gap (
	package_id bigint NOT NULL,
	reason text COLLATE "C" NOT NULL,
	since timestamptz NOT NULL,
	until timestamptz NOT NULL,
	PRIMARY KEY (package_id, reason, since)
);

CREATE TABLE pull_allowance (
	account_id bigint PRIMARY KEY,
	day date NOT NULL,
	used integer NOT NULL
) WITH (fillfactor = 70);

CREATE TABLE pull_state (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	since timestamptz NOT NULL DEFAULT now(),
	checked_at timestamptz NOT NULL DEFAULT now(),
	salt uuid NOT NULL DEFAULT gen_random_uuid(),
	adoption bigint NOT NULL
);
INSERT INTO pull_state (adoption) SELECT adoption FROM cluster;
