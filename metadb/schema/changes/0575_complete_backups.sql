-- Distinguishes complete backups from those that lack needed layers.
ALTER TABLE last_backup ADD COLUMN complete_at timestamptz;
