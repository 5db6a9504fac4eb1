-- Records what a scan could not check.
ALTER TABLE distro ADD COLUMN covered boolean, ADD COLUMN checked_with timestamptz NOT NULL DEFAULT '-infinity';
ALTER TABLE version_scan ADD COLUMN unreadable_files integer, ADD COLUMN unreadable_paths text[] NOT NULL DEFAULT '{}';
ALTER TABLE version_trust ADD COLUMN partial boolean NOT NULL DEFAULT false;
CREATE TABLE scan_rematch (
	built_at timestamptz NOT NULL,
	at timestamptz NOT NULL DEFAULT now()
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
