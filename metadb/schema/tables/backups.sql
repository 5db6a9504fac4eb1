-- The last backup in the bucket, and the last one elsewhere. See functions/backups.sql.
CREATE TABLE last_backup (
	in_bucket boolean PRIMARY KEY,
	encrypted boolean NOT NULL,
	made_at timestamptz NOT NULL
);

-- The deletion delay of each keeper. See deletion_delay().
CREATE TABLE keeper_delay (
	address text PRIMARY KEY,	-- keeper.bind, which survives a restart
	delay interval NOT NULL,
	reported_at timestamptz NOT NULL
);
