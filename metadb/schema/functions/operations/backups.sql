-- The backup scripts of hosts, Compose and the chart record each backup here, for the list of problems.

-- Whether the loss of one disk could destroy layers, so that a backup must include them. A bucket normally lags by some
-- minutes; after an hour, that is the problem bucket_backlog.
CREATE OR REPLACE FUNCTION backup_needs_layers() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	copies integer := (SELECT replicas FROM cluster_map ORDER BY epoch DESC LIMIT 1);
BEGIN
	RETURN NOT EXISTS (SELECT FROM bucket_state, jsonb_to_record(figures)
			AS f (url text, mode text, read_only boolean, oldest_waiting_seconds bigint)
		WHERE f.url <> '' AND f.mode <> 'drain' AND NOT f.read_only
		AND coalesce(f.oldest_waiting_seconds, 0) < 3600)
	AND NOT EXISTS (SELECT FROM storage_disks() WHERE least(copies, disks) > 1 AND copies IS NOT NULL
		AND disks >= least(copies, daemons));
END $$;

-- Records a dump of the database, which is a complete backup unless layers are needed.
CREATE OR REPLACE FUNCTION backup_record(p_in_bucket boolean, p_encrypted boolean, p_made_at timestamptz)
RETURNS void LANGUAGE sql AS $$
	INSERT INTO last_backup AS b (in_bucket, encrypted, made_at, complete_at)
	VALUES (p_in_bucket, p_encrypted, p_made_at, CASE WHEN NOT backup_needs_layers() THEN p_made_at END)
	ON CONFLICT (in_bucket) DO UPDATE SET encrypted = p_encrypted, made_at = p_made_at,
		complete_at = coalesce(excluded.complete_at, b.complete_at)
$$;

-- Records that the last backup also has all layers.
CREATE OR REPLACE FUNCTION backup_record_layers(p_in_bucket boolean) RETURNS void LANGUAGE sql AS $$
	UPDATE last_backup SET complete_at = made_at WHERE in_bucket = p_in_bucket
$$;

-- p_settled: the backup was encrypted, or its destination needs no encryption.
CREATE OR REPLACE FUNCTION backup_record_recipient(p_destination text, p_settled boolean)
RETURNS void LANGUAGE sql AS $$
	DELETE FROM backup_without_recipient WHERE destination = p_destination OR made_at < now() - interval '9 days';
	INSERT INTO backup_without_recipient (destination, made_at) SELECT p_destination, now() WHERE NOT p_settled
$$;

CREATE OR REPLACE FUNCTION backup_lease_set(p_id bigint, p_running boolean) RETURNS void LANGUAGE sql AS $$
	DELETE FROM backup_lease WHERE id = p_id OR renewed_at < now() - interval '1 day';
	INSERT INTO backup_lease (id, renewed_at) SELECT p_id, now() WHERE p_running
$$;

-- A host's backup holds a lease, because it copies the layers after the dump. Other backups are recognized by the
-- name of their session.
CREATE OR REPLACE FUNCTION backup_running() RETURNS boolean LANGUAGE sql AS $$
	SELECT EXISTS (SELECT FROM backup_lease WHERE abs(extract(epoch FROM now() - renewed_at)) < 120)
	OR EXISTS (SELECT FROM pg_stat_activity WHERE application_name = 'pg_basebackup'
		OR application_name = 'pg_dump' AND datname = current_database())
$$;

-- Returns the most recent backup, or NULLs. WAL archiving counts as a backup.
CREATE OR REPLACE FUNCTION backup_latest(OUT kind text, OUT made_at timestamptz) LANGUAGE plpgsql STABLE AS $$
BEGIN
	SELECT CASE WHEN b.in_bucket THEN 'bucket' ELSE 'files' END, b.made_at FROM last_backup b
	UNION ALL
	SELECT 'wal', last_archived_time FROM pg_stat_archiver WHERE last_archived_time IS NOT NULL
	ORDER BY 2 DESC LIMIT 1 INTO kind, made_at;
END $$;

-- The time of the last backup that lacked no needed layers, or NULL. A WAL archive counts as a dump.
CREATE OR REPLACE FUNCTION backup_complete_at() RETURNS timestamptz LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN greatest((SELECT max(least(made_at, complete_at)) FROM last_backup WHERE complete_at IS NOT NULL),
		(SELECT last_archived_time FROM pg_stat_archiver WHERE NOT backup_needs_layers()));
END $$;

-- The heartbeats that belong to another database. A standby cannot tell, because it has its own settings.
CREATE OR REPLACE FUNCTION heartbeats_stopped() RETURNS SETOF hook LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT * FROM hook h WHERE h.account_id IS NULL AND h.service = 'heartbeat' AND h.active
	AND h.database_identity <> database_identity() AND NOT pg_is_in_recovery();
END $$;

-- What a restore has disabled, and nobody has changed or deleted since.
CREATE OR REPLACE FUNCTION restore_disabled_list() RETURNS SETOF text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT format('the webhook %s to %s is disabled', id, h.receiver COLLATE "default")
	FROM (SELECT l.* FROM restore_disabled d JOIN hook l USING (id, updated_at)
		WHERE d.kind = 'hook' AND NOT l.active UNION ALL SELECT * FROM heartbeats_stopped()) h
	UNION ALL
	SELECT format('the push rule %s to %s is disabled', id, r.url)
	FROM restore_disabled d JOIN remote r USING (id, updated_at) WHERE d.kind = 'remote' AND NOT r.active;
END $$;

-- Empties that list and enables the objects, but skips those whose creator has lost the permission.
-- An adoption does so only in a replacement of the original registry.
CREATE OR REPLACE FUNCTION restore_disabled_end(p_who actor, p_adoption boolean,
	OUT ended integer, OUT skipped integer) LANGUAGE plpgsql AS $$
DECLARE
	d restore_disabled;
	h hook;
	r remote;
	enabled boolean;
BEGIN
	SELECT count(*), 0 INTO ended, skipped FROM heartbeats_stopped() WHERE NOT p_adoption;
	FOR d IN DELETE FROM restore_disabled l WHERE NOT p_adoption OR l.daemons = '{}' RETURNING l.* LOOP
		IF d.kind = 'hook' THEN
			UPDATE hook l SET active = hook_enabled(l)
			WHERE l.id = d.id AND l.updated_at = d.updated_at AND NOT l.active RETURNING * INTO h;
			enabled := h.active;
			INSERT INTO hook_told SELECT h.id WHERE enabled;	-- resume its pending messages
			PERFORM hook_record(p_who, 'hook.update', h) WHERE enabled;
		ELSE
			UPDATE remote l SET active = remote_permitted(l.creator_id, l.account_id, l.mode)
			WHERE l.id = d.id AND l.updated_at = d.updated_at AND NOT l.active RETURNING * INTO r;
			enabled := r.active;
			PERFORM remote_record(p_who, 'remote.update', r, '{"active": true}') WHERE enabled;
		END IF;
		CONTINUE WHEN enabled IS NULL;
		ended := ended + enabled::integer;
		skipped := skipped + (NOT enabled)::integer;
	END LOOP;
	-- Only an operator resumes heartbeats, because those of a copy would hide the original's failure.
	UPDATE hook l SET database_identity = database_identity() FROM heartbeats_stopped() s
	WHERE l.id = s.id AND NOT p_adoption;
	PERFORM record(p_who, 'registry.problem_fix', NULL, NULL,
		jsonb_build_object('code', 'disabled_by_restore', 'count', ended, 'skipped', skipped))
	WHERE ended + skipped > 0;
END $$;

-- The detail of backup_old, or NULL. A cache can fetch its images again, so they do not count.
-- A dismissed problem stays listed, so that an occasional backup does not end the dismissal.
CREATE OR REPLACE FUNCTION backup_overdue() RETURNS text LANGUAGE plpgsql STABLE AS $$
DECLARE
	due timestamptz := now() - interval '2 days';
	latest timestamptz := (backup_latest()).made_at;
	complete timestamptz := backup_complete_at();
	owner bigint := 0;
BEGIN
	IF EXISTS (SELECT FROM problem_object WHERE (account_id, code) = (0, 'backup_old') AND dismissed) THEN
		RETURN 'backups are not checked';
	ELSIF complete >= due THEN
		RETURN NULL;
	END IF;
	LOOP	-- visits only the accounts that have packages
		SELECT p.namespace_id INTO owner FROM package p WHERE p.deleted_at IS NULL AND p.namespace_id > owner
		ORDER BY p.namespace_id LIMIT 1;
		IF NOT FOUND THEN
			RETURN NULL;
		END IF;
		CONTINUE WHEN (SELECT a.deleted_at IS NOT NULL FROM account a WHERE a.id = owner)
			OR EXISTS (SELECT FROM remote r WHERE r.account_id = owner AND r.mode = :REMOTE_CACHE);
		EXIT WHEN EXISTS (SELECT FROM package p WHERE p.namespace_id = owner AND p.deleted_at IS NULL
			AND p.published_at < CASE WHEN complete IS NULL THEN due ELSE 'infinity' END);
	END LOOP;
	RETURN CASE WHEN latest IS NULL THEN 'there is no backup yet'
		WHEN latest >= due THEN 'the last backup lacks the layers, which one disk failure can destroy'
		ELSE format('the last backup is %s days old', extract(day FROM now() - latest)) END;
END $$;

-- A destination without a backup for eight days, which covers a weekly job, is no longer in use.
CREATE OR REPLACE FUNCTION problems_of_backups() RETURNS TABLE (code text, detail text) LANGUAGE sql STABLE AS $$
	SELECT 'backup_old', detail FROM backup_overdue() detail WHERE detail IS NOT NULL
	UNION ALL
	SELECT 'backup_no_recipient', format('the last backup to %s has no recipient',
		CASE destination WHEN 'bucket' THEN 'the bucket' ELSE destination END)
	FROM backup_without_recipient WHERE made_at > now() - interval '8 days'
	UNION ALL
	SELECT 'disabled_by_restore', restore_disabled_list()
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
