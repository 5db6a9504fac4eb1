-- Verifies that a standby has all changes that the primary has acknowledged. See metadb/pg/standbys/README.md.

-- Identifies a registry, a timeline and an audit entry. The function is inlined.
CREATE OR REPLACE FUNCTION history_hash(p_cluster uuid, p_timeline integer, p_audit_at timestamptz)
RETURNS bigint LANGUAGE sql STABLE AS $$
	SELECT hashfloat8extended(coalesce(date_part('epoch', p_audit_at), 0),
		uuid_hash_extended(p_cluster, p_timeline))
$$;

-- All NULL if the server is no primary, hides its position, or acknowledges commits before it flushes them.
CREATE OR REPLACE FUNCTION primary_position(OUT lsn bigint, OUT time_us bigint, OUT audit_id bigint,
	OUT history bigint, OUT epoch bigint) LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF NOT pg_is_in_recovery() AND current_setting('synchronous_commit') <> 'off' AND server_tells_position() THEN
		SELECT pg_current_wal_flush_lsn() - '0/0', date_part('epoch', now()) * 1e6, a.id,
			history_hash(c.uuid, server_timeline(), a.at), server_epoch()
		INTO lsn, time_us, audit_id, history, epoch
		FROM cluster c LEFT JOIN (SELECT l.id, l.at FROM audit l ORDER BY l.id DESC LIMIT 1) a ON true;
	END IF;
END $$;

-- Takes the result of primary_position(), with 0 for NULL, and waits about 20 ms for replay. Returns NULL if the later
-- statements of this transaction see current data, and otherwise the reason. The function must be volatile, so that
-- its query takes a snapshot after the wait.
CREATE OR REPLACE FUNCTION standby_check(p_lsn bigint, p_time_us bigint, p_audit_id bigint, p_history bigint)
RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	replayed boolean;
BEGIN
	FOR attempt IN 1..20 LOOP
		replayed := p_lsn = 0 OR pg_last_wal_replay_lsn() - '0/0' >= p_lsn;
		EXIT WHEN replayed OR NOT pg_is_in_recovery();
		PERFORM pg_sleep(0.001);
	END LOOP;
	RETURN (SELECT CASE
		WHEN NOT pg_is_in_recovery() THEN 'it is not in recovery, so it is not a standby'
		WHEN p_lsn = 0 THEN 'the primary reports no WAL position, or synchronous_commit is off'
		WHEN replayed IS NOT TRUE THEN 'it is behind the primary'
		WHEN (SELECT history_hash(c.uuid, c.adopted_timeline, a.at) FROM cluster c) IS DISTINCT FROM p_history
			THEN 'it follows another server or timeline, or the primary has not been adopted'
		WHEN now() < a.at OR date_part('epoch', now()) - p_time_us / 1e6::float8 NOT BETWEEN -0.1 AND 2
			THEN 'its clock differs from that of the primary'
		WHEN current_setting('transaction_isolation') <> 'read committed'
			THEN 'its transaction isolation level is not read committed' END
		FROM (SELECT) one LEFT JOIN audit a ON a.id = p_audit_id);
END $$;
