-- Records whether clients can unpack a manifest that is declared as an attachment or artifact.
CREATE TABLE version_inspection (
	manifest_id bigint PRIMARY KEY,
	unpackable boolean,
	due_at timestamptz
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_insert_scale_factor = 0.02);
CREATE INDEX version_inspection_due ON version_inspection (due_at) WHERE due_at IS NOT NULL;
CREATE TYPE inspection AS (manifest_id bigint, package_id bigint, config text, layer text);
