-- Triggers that record permission changes in rights_change, which invalidates the gateways' authorization caches.

-- p_kind: an enum subject_kind. A NULL ID records nothing.
CREATE OR REPLACE FUNCTION rights_change_add(p_kind integer, p_id bigint) RETURNS void LANGUAGE plpgsql STRICT AS $$
BEGIN
	INSERT INTO rights_change (xid, subject) VALUES (pg_current_xact_id(), p_id * 10 + p_kind)
	ON CONFLICT DO NOTHING;
END $$;

CREATE OR REPLACE FUNCTION rights_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	PERFORM rights_change_add(:SUBJECT_ALL, 0);
	RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION token_rights_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	PERFORM rights_change_add(:SUBJECT_TOKEN, OLD.id);
	RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION package_rights_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	PERFORM rights_change_add(:SUBJECT_PACKAGE, OLD.id);
	RETURN NULL;
END $$;

-- For tables whose rows belong to one package.
CREATE OR REPLACE FUNCTION package_grants_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	PERFORM rights_change_add(:SUBJECT_PACKAGE, coalesce(NEW.package_id, OLD.package_id));
	RETURN NULL;
END $$;

-- The argument names the column with the subject: token_id, team_id (for the team's organization), or an account's ID.
CREATE OR REPLACE FUNCTION subject_rights_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	IF OLD IS DISTINCT FROM NEW THEN
		PERFORM rights_change_add(CASE TG_ARGV[0] WHEN 'token_id' THEN :SUBJECT_TOKEN ELSE :SUBJECT_ACCOUNT END,
			CASE TG_ARGV[0] WHEN 'team_id' THEN (SELECT t.organization_id FROM team t WHERE t.id = v.id)
			ELSE v.id END)
		FROM unnest(ARRAY[to_jsonb(OLD) ->> TG_ARGV[0], to_jsonb(NEW) ->> TG_ARGV[0]]::bigint[]) v(id);
	END IF;
	RETURN NULL;
END $$;

-- Unlike a subquery, this costs the authorization lookup nothing for a token without a repository.
CREATE OR REPLACE FUNCTION repository_owner_id(p_id bigint) RETURNS bigint LANGUAGE plpgsql STABLE STRICT AS $$
BEGIN
	RETURN (SELECT r.owner_id FROM repository r WHERE r.id = p_id);
END $$;

-- Deletes changes that were committed before any cached snapshot was taken (AUTH_CACHE_MS, plus a margin). Transaction
-- IDs that this server has not reached came from a dump of another server. They are deleted too, because they would be
-- newer than every snapshot. Returns true if there may be more work.
CREATE OR REPLACE FUNCTION rights_changes_prune(p_limit integer) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	deleted integer;
	seen integer;
BEGIN
	DELETE FROM rights_change WHERE ctid = ANY (ARRAY(SELECT ctid FROM rights_change
			WHERE seen_at < now() - interval '15 minutes' LIMIT p_limit FOR UPDATE SKIP LOCKED)
		|| ARRAY(SELECT ctid FROM rights_change WHERE xid >= pg_snapshot_xmax(pg_current_snapshot())
			AND xid <> '0' LIMIT p_limit FOR UPDATE SKIP LOCKED));
	GET DIAGNOSTICS deleted = ROW_COUNT;
	UPDATE rights_change SET seen_at = now() WHERE ctid = ANY (ARRAY(SELECT ctid FROM rights_change
		WHERE seen_at IS NULL LIMIT p_limit FOR UPDATE SKIP LOCKED));
	GET DIAGNOSTICS seen = ROW_COUNT;
	RETURN greatest(deleted, seen) >= p_limit;
END $$;

-- Identifies the history within which transaction IDs can be compared: a server reuses the IDs that a crash or a
-- failover has lost. The value changes with each restart, with each recovery (which ends at a new WAL position, and
-- need not restart the postmaster), and when a dump is restored. It is 0 on a standby. The function is inlined.
CREATE OR REPLACE FUNCTION server_epoch() RETURNS bigint LANGUAGE sql AS $$
	SELECT CASE WHEN pg_is_in_recovery() THEN 0 ELSE 1 | pg_lsn_hash_extended(
		coalesce(pg_last_wal_replay_lsn(), '0/0'),
		hashfloat8extended(date_part('epoch', pg_postmaster_start_time()), 'rights_change'::regclass::bigint))
	END
$$;
