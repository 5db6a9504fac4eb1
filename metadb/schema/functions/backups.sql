-- The backup scripts of hosts, Compose and the chart record each backup here, for the list of problems.

CREATE OR REPLACE FUNCTION backup_record(p_in_bucket boolean, p_encrypted boolean, p_made_at timestamptz)
RETURNS void LANGUAGE sql AS $$
	INSERT INTO last_backup (in_bucket, encrypted, made_at) VALUES (p_in_bucket, p_encrypted, p_made_at)
	ON CONFLICT (in_bucket) DO UPDATE SET encrypted = p_encrypted, made_at = p_made_at
$$;

-- Returns the most recent backup, or NULLs. WAL archiving counts as a backup.
CREATE OR REPLACE FUNCTION backup_latest(OUT kind text, OUT made_at timestamptz) LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN b.in_bucket THEN 'bucket' ELSE 'files' END, b.made_at FROM last_backup b
	UNION ALL
	SELECT 'wal', last_archived_time FROM pg_stat_archiver WHERE last_archived_time IS NOT NULL
	ORDER BY 2 DESC LIMIT 1
$$;

-- The advice to encrypt ends a week after the last backup to the bucket.
CREATE OR REPLACE FUNCTION problems_of_backups() RETURNS TABLE (code text, detail text) LANGUAGE sql STABLE AS $$
	SELECT 'backup_old', CASE WHEN at IS NULL THEN 'there is no backup yet'
		ELSE format('the last backup is %s days old', extract(day FROM now() - at)) END
	FROM backup_latest() b (kind, at)
	WHERE at IS NULL OR at < now() - interval '2 days'
	UNION ALL
	SELECT 'backup_unencrypted', 'the last backup in the bucket is not encrypted'
	FROM last_backup WHERE in_bucket AND NOT encrypted AND made_at > now() - interval '7 days'
$$;

-- Keepers in containers all bind to one wildcard address. They share a row, as they share their settings.
CREATE OR REPLACE FUNCTION deletion_delay_report(p_address text, p_delay interval) RETURNS void LANGUAGE sql AS $$
	INSERT INTO keeper_delay (address, delay, reported_at) VALUES (p_address, p_delay, now())
	ON CONFLICT (address) DO UPDATE SET delay = p_delay, reported_at = now()
$$;

-- Returns the longest delay of any keeper, because a backup raises it only on its own host. The delay of a stopped
-- keeper applies until the backups that it covered have expired. The hour spans the interval between reports.
CREATE OR REPLACE FUNCTION deletion_delay(p_own interval) RETURNS interval LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN greatest(p_own, (SELECT max(delay) FROM keeper_delay
		WHERE reported_at > now() - greatest(delay, interval '1 hour')));
END $$;
