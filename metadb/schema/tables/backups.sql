-- The last backup in the bucket, and the last one elsewhere. See operations/backups.sql.
CREATE TABLE last_backup (
	in_bucket boolean PRIMARY KEY,
	encrypted boolean NOT NULL,
	made_at timestamptz NOT NULL,
	complete_at timestamptz		-- of the last one that lacked no needed layers
);

-- The destinations whose last backup should have been encrypted. See backup_record_recipient().
CREATE TABLE backup_without_recipient (
	destination text PRIMARY KEY,	-- a directory, or `bucket`
	made_at timestamptz NOT NULL
);

-- The deletion delay of each keeper. See deletion_delay().
CREATE TABLE keeper_delay (
	address text PRIMARY KEY,	-- keeper.bind, which survives a restart
	delay interval NOT NULL,
	reported_at timestamptz NOT NULL
);

-- The webhooks and push rules that a restore has disabled. deploy/chart/sql/finish-restore.sql fills this table before
-- the migration, and creates it if the dump is older.
CREATE TABLE restore_disabled (
	kind text,				-- the table: hook or remote
	id bigint,
	updated_at timestamptz NOT NULL,	-- the object's; this row is void once they differ
	daemons integer[],			-- empty if the adoption enables the object; otherwise NULL
	PRIMARY KEY (kind, id)
);

-- Runs of `packhouse backup`. See backup_running().
CREATE TABLE backup_lease (
	id bigint PRIMARY KEY,
	renewed_at timestamptz NOT NULL
);

-- Only the previous release uses this table. The next release drops it.
CREATE TABLE backup_failure (
	lacks_layers boolean PRIMARY KEY	-- false: nothing was saved
);
