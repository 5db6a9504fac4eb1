-- Records the last backups, for the list of problems.
CREATE TABLE last_backup (
	in_bucket boolean PRIMARY KEY,
	encrypted boolean NOT NULL,
	made_at timestamptz NOT NULL
);
