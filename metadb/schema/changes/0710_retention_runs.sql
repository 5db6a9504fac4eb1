-- Records each owner's runs of the retention rules, and the rule that deleted a version.
ALTER TABLE manifest ADD COLUMN deletion_rule text;
ALTER TABLE retention_place ADD COLUMN round_interval interval NOT NULL DEFAULT '1 hour';

CREATE TABLE retention_run (
	account_id bigint NOT NULL,
	id text COLLATE "C" NOT NULL,
	started_at timestamptz NOT NULL DEFAULT now(),
	requested_by bigint,
	after_name text COLLATE "C",
	keeper bigint,
	seen_at timestamptz NOT NULL DEFAULT '-infinity',
	packages integer NOT NULL DEFAULT 0,
	images bigint NOT NULL DEFAULT 0,
	restored bigint NOT NULL DEFAULT 0,
	failures integer NOT NULL DEFAULT 0,
	PRIMARY KEY (account_id, id)
);
CREATE UNIQUE INDEX retention_run_requested ON retention_run (account_id) WHERE after_name IS NOT NULL;
CREATE INDEX retention_run_started ON retention_run (started_at);

CREATE TABLE retention_run_image (
	account_id bigint NOT NULL,
	run text COLLATE "C" NOT NULL,
	package_id bigint NOT NULL,
	manifest_id bigint NOT NULL,
	digest text NOT NULL,
	tags text[] NOT NULL,
	rule text NOT NULL,
	PRIMARY KEY (account_id, run, package_id, manifest_id)
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_insert_scale_factor = 0.02);
