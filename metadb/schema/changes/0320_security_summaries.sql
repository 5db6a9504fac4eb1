-- Adds the keeper's security summaries. The evaluation of all packages in a later script fills them.
CREATE TABLE package_security (
	package_id bigint PRIMARY KEY,
	critical integer NOT NULL DEFAULT 0,
	high integer NOT NULL DEFAULT 0,
	medium integer NOT NULL DEFAULT 0,
	low integer NOT NULL DEFAULT 0,
	unknown integer NOT NULL DEFAULT 0,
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
	truncated boolean NOT NULL DEFAULT false,
	changed boolean NOT NULL DEFAULT true,
	due_at timestamptz,
	not_before timestamptz
) WITH (autovacuum_vacuum_scale_factor = 0.02);
CREATE INDEX package_security_due ON package_security (due_at) WHERE due_at IS NOT NULL;
CREATE TABLE image_security (
	package_id bigint NOT NULL,
	manifest_id bigint NOT NULL,
	severities integer NOT NULL,
	scanned boolean,
	signed boolean NOT NULL,
	violating boolean NOT NULL,
	refused boolean NOT NULL,
	running boolean NOT NULL,
	pulled boolean NOT NULL,
	PRIMARY KEY (package_id, manifest_id)
) WITH (autovacuum_vacuum_scale_factor = 0.02);
CREATE TYPE vulnerability_count AS (vulnerability_id integer, component_id integer, severity smallint, images integer,
	in_use integer, pulled integer);
CREATE TABLE package_findings (
	package_id bigint PRIMARY KEY,
	vulnerabilities vulnerability_count[] NOT NULL,
	component_names text COLLATE "C" NOT NULL
) WITH (autovacuum_vacuum_scale_factor = 0.02);
CREATE TABLE security_change (
	package_id bigint NOT NULL
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
CREATE INDEX security_change_package ON security_change (package_id);
