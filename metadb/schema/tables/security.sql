-- The keeper's summaries of scans, signatures and verdicts (trust/security_summary.sql). They can be rebuilt from
-- the other tables, and never decide whether a pull is refused.

-- One row for each package that has evaluated images, or that is waiting for its first summary.
CREATE TABLE package_security (
	package_id bigint PRIMARY KEY,
	-- The distinct vulnerabilities in its images, by their highest severity.
	critical integer NOT NULL DEFAULT 0,
	high integer NOT NULL DEFAULT 0,
	medium integer NOT NULL DEFAULT 0,
	low integer NOT NULL DEFAULT 0,
	unknown integer NOT NULL DEFAULT 0,
	-- Counts of image_security. `pulled` replaces `in_use` for callers who may not see holds.
	images integer NOT NULL DEFAULT 0,
	scanned integer NOT NULL DEFAULT 0,
	signed integer NOT NULL DEFAULT 0,
	refused integer NOT NULL DEFAULT 0,
	violating integer NOT NULL DEFAULT 0,
	running integer NOT NULL DEFAULT 0,
	in_use integer NOT NULL DEFAULT 0,
	pulled integer NOT NULL DEFAULT 0,
	critical_in_use integer NOT NULL DEFAULT 0,
	critical_pulled integer NOT NULL DEFAULT 0,
	truncated boolean NOT NULL DEFAULT false,	-- the package is too large, so its oldest images are omitted
	changed boolean NOT NULL DEFAULT true,		-- the summary is known to be outdated
	due_at timestamptz,				-- when to summarize the package again
	not_before timestamptz,				-- limits the work for a package that changes constantly
	images_truncated boolean NOT NULL DEFAULT false	-- images are also omitted from image_security
) WITH (autovacuum_vacuum_scale_factor = 0.02);
CREATE INDEX package_security_due ON package_security (due_at) WHERE due_at IS NOT NULL;

-- The versions that inventory_listed() returns, if they can be scanned or violate a policy.
CREATE TABLE image_security (
	package_id bigint NOT NULL,
	manifest_id bigint NOT NULL,
	severities integer NOT NULL,	-- 1 << severity, for each severity of its findings
	scanned boolean,		-- completely; NULL: it cannot be scanned, such as a chart
	signed boolean NOT NULL,
	violating boolean NOT NULL,
	refused boolean NOT NULL,
	running boolean NOT NULL,
	pulled boolean NOT NULL,	-- within in_use_period()
	PRIMARY KEY (package_id, manifest_id)
) WITH (autovacuum_vacuum_scale_factor = 0.02);

-- A vulnerability in a package, with one affected component and the numbers of affected images.
CREATE TYPE vulnerability_count AS (vulnerability_id integer, component_id integer, severity smallint, images integer,
	in_use integer, pulled integer);

-- The large part of a summary, which most queries do not read.
CREATE TABLE package_findings (
	package_id bigint PRIMARY KEY,
	vulnerabilities vulnerability_count[] NOT NULL,	-- the worst 1,000, in that order
	component_names text COLLATE "C" NOT NULL,	-- up to 5,000 lines, in lower case
	component_counts integer[]			-- for each vulnerability, the distinct names of its components
) WITH (autovacuum_vacuum_scale_factor = 0.02);

-- Packages whose summary is outdated. There is no unique key, so writers never wait for each other or for the keeper.
CREATE TABLE security_change (
	package_id bigint NOT NULL
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
ALTER TABLE security_change REPLICA IDENTITY FULL;
CREATE INDEX security_change_package ON security_change (package_id);
