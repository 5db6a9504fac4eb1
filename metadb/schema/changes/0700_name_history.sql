-- Keeps former names for the audit log, and marks the pull records of codespaces.
CREATE TABLE name_history (
	kind text COLLATE "C" NOT NULL,
	object_id bigint NOT NULL,
	until_id bigint NOT NULL,
	owner_id bigint NOT NULL,
	name text COLLATE "C" NOT NULL,
	PRIMARY KEY (kind, object_id, until_id)
) WITH (autovacuum_vacuum_scale_factor = 0.02);
CREATE INDEX name_history_name ON name_history (owner_id, lower(name));

ALTER TABLE pull_record ADD COLUMN codespace boolean NOT NULL DEFAULT false;
