-- The last backup in the bucket, and the last one elsewhere. See functions/backups.sql.
CREATE TABLE last_backup (
	in_bucket boolean PRIMARY KEY,
	encrypted boolean NOT NULL,
	made_at timestamptz NOT NULL
);
