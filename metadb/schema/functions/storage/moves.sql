-- Adding and removing nodes, and rebalancing partition replicas between them.
--
-- The keeper plans without a lock, from what it has read earlier, and writes only if the newest epoch is unchanged.
-- Epochs are created under LOCK_EPOCHS.

-- Calls node_register(), and sets fenced_incarnation, without which release 0.7.0 suspends rebalancing.
CREATE OR REPLACE FUNCTION node_announce(its_uuid uuid, its_name text, its_zone text, its_control text,
	its_bulk text, its_incarnation bigint, total bigint, used bigint, fenced boolean, OUT status smallint,
	OUT node_id integer)
LANGUAGE plpgsql AS $$
BEGIN
	SELECT r.status, r.node_id INTO status, node_id FROM node_register(its_uuid, its_name, its_zone, its_control,
		its_bulk, its_incarnation, total, used) r;
	IF status < 2 THEN
		UPDATE node SET fenced_incarnation = its_incarnation
		WHERE id = node_id AND fenced_incarnation <> its_incarnation;
	END IF;
END $$;

-- Activates the waiting nodes that have one of these names, or are already in the map (`placed`).
CREATE OR REPLACE FUNCTION nodes_admit(names text[], placed integer[]) RETURNS void LANGUAGE sql AS $$
	UPDATE node SET state = :NODE_ACTIVE, counted_bytes = total_bytes
	WHERE state = :NODE_WAITING AND retired_at IS NULL AND (name = ANY (names) OR id = ANY (placed))
$$;

-- Applies an operator's change to nodes. With `measure`, their current disk sizes are used for placement. Returns false
-- and changes nothing if one of them no longer exists.
CREATE OR REPLACE FUNCTION nodes_change(who actor, ids integer[], its_state smallint, its_leaves boolean,
	measure boolean)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	names text[];
	stays smallint[];
BEGIN
	PERFORM FROM node WHERE id = ANY (ids) AND retired_at IS NULL ORDER BY id FOR NO KEY UPDATE;
	IF (SELECT count(*) FROM node WHERE id = ANY (ids) AND retired_at IS NULL) <> cardinality(ids) THEN
		RETURN false;
	END IF;
	WITH changed AS (
		UPDATE node SET state = its_state, leaves = its_leaves, silent_ms = 0, out_from = 0,
			counted_bytes = CASE WHEN measure OR counted_bytes = 0 THEN total_bytes
				ELSE counted_bytes END
		WHERE id = ANY (ids) RETURNING name)
	SELECT array_agg(name ORDER BY name) INTO names FROM changed;
	IF its_state = :NODE_ACTIVE THEN	-- cancel the unfinished moves away from these nodes
		WITH kept AS (
			DELETE FROM partition_move
			WHERE from_node = ANY (ids) AND why < :PLAN_FULL AND filled_at IS NULL
			RETURNING part)
		SELECT array_agg(part) INTO stays FROM kept;
		PERFORM partitions_due(stays, 0, false);
	END IF;
	PERFORM record(who, 'node.change', NULL, NULL, jsonb_build_object('names', names, 'state',
		(ARRAY['waiting', 'active', 'draining', 'out'])[its_state + 1], 'leaves', its_leaves));
	RETURN true;
END $$;

CREATE OR REPLACE FUNCTION node_set(who actor, its_id integer, its_weight integer, its_host text)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	n node;
BEGIN
	-- Without a group, it joins that of its new host at once.
	UPDATE node SET host_group = 0, host_since = now() WHERE id = its_id AND host <> its_host;
	UPDATE node SET weight = CASE WHEN its_weight > 0 THEN its_weight ELSE weight END,
		host = coalesce(its_host, host) WHERE id = its_id RETURNING * INTO n;
	IF FOUND THEN
		PERFORM record(who, 'node.set', NULL, NULL, jsonb_build_object('name', n.name, 'weight', n.weight,
			'host', n.host));
	END IF;
END $$;

CREATE OR REPLACE FUNCTION node_host(n node) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT coalesce(nullif(n.host, ''), n.reported_host)
$$;

-- Is its reported host also its zone? Without storage.zone, a daemon announces its name, which node_retire() extends.
CREATE OR REPLACE FUNCTION node_host_is_zone(n node) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
	SELECT n.reported_host <> '' AND n.name IN (n.zone, left(n.zone, 50) || '.' || n.id::text)
$$;

CREATE OR REPLACE FUNCTION host_groups_set(p_ids integer[], p_groups integer[]) RETURNS void LANGUAGE sql AS $$
	UPDATE node SET host_group = p_groups[array_position(p_ids, id)]
	WHERE id = ANY (ARRAY(SELECT id FROM node WHERE id = ANY (p_ids) ORDER BY id FOR NO KEY UPDATE))
$$;

CREATE OR REPLACE FUNCTION moves_pause(who actor, ms bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE cluster SET moves_paused_until = CASE WHEN ms > 0 THEN now() + ms * interval '1 millisecond' END;
	PERFORM record(who, 'cluster.pause', NULL, NULL, jsonb_build_object('seconds', ms / 1000));
END $$;

-- Sets the desired number of replicas; 0 keeps that of the map. A reduction takes seconds; an increase copies data
-- first.
CREATE OR REPLACE FUNCTION replicas_set(who actor, its_replicas smallint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE cluster SET replicas = its_replicas WHERE replicas <> its_replicas;
	IF FOUND THEN
		PERFORM record(who, 'cluster.replicas', NULL, NULL, jsonb_build_object('replicas', its_replicas));
	END IF;
END $$;

-- Sets the maximum number of replicas of a partition per zone; 0 means as few as possible.
CREATE OR REPLACE FUNCTION zone_copies_set(who actor, copies smallint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE cluster SET zone_copies = copies WHERE zone_copies <> copies;
	IF FOUND THEN
		PERFORM record(who, 'cluster.zone_copies', NULL, NULL, jsonb_build_object('copies', copies));
	END IF;
END $$;

-- Releases the surplus replicas that were kept after a reduction, because their time is up or a disk needs the space.
CREATE OR REPLACE FUNCTION extras_release() RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE cluster SET extras_kept_until = NULL, extras = 0 WHERE extras_kept_until IS NOT NULL;
	IF FOUND THEN
		PERFORM partitions_due(ARRAY(SELECT generate_series(0, 16383)::smallint), 0, false);
	END IF;
END $$;

-- Called when every partition has its added replica. Early ones may lack chunks that were pushed since, so all
-- partitions are compared once more.
CREATE OR REPLACE FUNCTION replicas_grown() RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE cluster SET grown_at = now() WHERE grown_at IS NULL;
	IF FOUND THEN
		PERFORM partitions_due(ARRAY(SELECT generate_series(0, 16383)::smallint), 0, false);
	END IF;
END $$;

-- Is the disk nearly full? This becomes true before it starts to reject writes.
CREATE OR REPLACE FUNCTION fills_up(n node) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
	SELECT n.used_bytes > n.total_bytes / 10 * 9
$$;

-- Describes a write transaction that has been open for more than a minute, or returns NULL. Until it ends, no partition
-- counts as fully replicated and no move completes. Keepers measure its age, because not every role may read when
-- another role's transaction began.
CREATE OR REPLACE FUNCTION stuck_writer() RETURNS text LANGUAGE plpgsql STABLE AS $$
DECLARE
	stuck xid[] := ARRAY(SELECT writer::text::xid8::xid FROM keeper
		WHERE writer IS NOT NULL AND writer_since < now() - interval '1 minute');
BEGIN
	IF cardinality(stuck) = 0 THEN	-- the system views are expensive to read
		RETURN NULL;
	END IF;
	RETURN (SELECT format('PostgreSQL process %s (%s)', s.pid,
			concat_ws(', ', s.usename, nullif(s.application_name, '')))
		FROM pg_stat_activity s WHERE s.backend_xid = ANY (stuck)
		UNION ALL
		SELECT format('the prepared transaction %L', left(p.gid, 100))
		FROM pg_prepared_xacts p WHERE p.transaction = ANY (stuck)
		LIMIT 1);
END $$;

-- Cancels moves that cannot complete: their target is inactive or unreachable, they make no progress, or they are in
-- `wrong`. A move that adds a replica waits for an unreachable target, because its data would have to be copied again,
-- but is canceled if the disk fills up. A completed move is compared again if its daemon has restarted. Incomplete
-- moves are queued except during a pause. Canceled ones are queued because their replicas must be deleted.
CREATE OR REPLACE FUNCTION moves_tend(wrong smallint[]) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	ended smallint[];
BEGIN
	WITH gone AS (
		DELETE FROM partition_move m WHERE m.part = ANY (wrong) OR NOT EXISTS (SELECT FROM node n
			WHERE n.id = m.to_node AND n.retired_at IS NULL AND n.state = :NODE_ACTIVE
			AND (m.from_node = 0 OR n.seen_at > now() - interval '1 minute'))
		OR (m.from_node <> 0 AND m.filled_at IS NULL AND m.progress_at < now() - interval '10 minutes'
			AND EXISTS (SELECT FROM partition_owes o
				WHERE o.part = m.part AND o.node + 0 = 0 AND o.tries > 3 OFFSET 0))
		OR (m.from_node = 0 AND m.filled_at IS NULL
			AND (SELECT fills_up(n) FROM node n WHERE n.id = m.to_node))
		RETURNING m.part)
	SELECT array_agg(part) INTO ended FROM gone;
	PERFORM partitions_due(ended, 0, false);
	UPDATE partition_move m SET filled_at = NULL, progress_at = now() FROM node n
	WHERE n.id = m.to_node AND m.filled_at IS NOT NULL AND m.to_incarnation <> n.incarnation;
	PERFORM partitions_due(ARRAY(SELECT m.part FROM partition_move m WHERE m.filled_at IS NULL
		AND NOT EXISTS (SELECT FROM cluster WHERE moves_paused_until > now())
		AND NOT EXISTS (SELECT FROM partition_owes o
			WHERE o.part = m.part AND o.node + 0 = 0 OFFSET 0)), 0, false);
END $$;

-- Starts moves. A partition has one move at a time, but a plan may contain two: an added replica, and one that must
-- leave its disk. The latter takes precedence, and reuses the target of an added replica that is in progress.
-- Returns false if no move is new, the map has changed since they were planned, or this server is not adopted.
CREATE OR REPLACE FUNCTION moves_begin(based bigint, parts smallint[], froms integer[], tos integer[],
	whys smallint[])
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	begun smallint[];
BEGIN
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_SITE, :LOCK_EPOCHS);
	IF NOT adopted() OR based <> (SELECT max(epoch) FROM cluster_map) THEN
		RETURN false;
	END IF;
	WITH changed AS (
		INSERT INTO partition_move (part, from_node, to_node, why)
		SELECT DISTINCT ON (p.part) p.part, p.from_node, p.to_node, p.why
		FROM unnest(parts, froms, tos, whys) AS p(part, from_node, to_node, why)
		ORDER BY p.part, p.from_node DESC
		ON CONFLICT (part) DO UPDATE SET from_node = excluded.from_node, why = excluded.why
			WHERE partition_move.from_node = 0 AND excluded.from_node <> 0
		RETURNING partition_move.part)
	SELECT array_agg(part) INTO begun FROM changed;
	IF begun IS NULL THEN
		RETURN false;
	END IF;
	UPDATE cluster SET grown_at = NULL WHERE grown_at IS NOT NULL;
	PERFORM partitions_due(begun, 0, false);	-- not urgent: repairs come first
	RETURN true;
END $$;

-- Records that comparisons under epoch `based` have copied chunks to these targets or found them complete. Returns the
-- partitions whose move exists and is not locked by another transaction; none if there is a newer map.
CREATE OR REPLACE FUNCTION moves_note(based bigint, parts smallint[], targets integer[], incarnations bigint[],
	full_ones boolean[])
RETURNS SETOF smallint LANGUAGE plpgsql AS $$
DECLARE
	n record;
BEGIN
	IF based <> (SELECT max(epoch) FROM cluster_map) THEN
		RETURN;
	END IF;
	FOR n IN SELECT * FROM unnest(parts, targets, incarnations, full_ones) AS v(part, target, incarnation, is_full)
	LOOP
		PERFORM FROM partition_move m WHERE m.part = n.part AND m.to_node = n.target FOR UPDATE SKIP LOCKED;
		CONTINUE WHEN NOT FOUND;
		UPDATE partition_move m SET progress_at = now(),
			filled_at = CASE WHEN n.is_full AND m.from_node = 0 THEN now()
				WHEN n.is_full THEN coalesce(m.filled_at, now()) END,
			to_incarnation = n.incarnation
		WHERE m.part = n.part;
		RETURN NEXT n.part;
	END LOOP;
END $$;

-- Extends a keeper's claims on the partitions that it is copying, which also counts as progress of their moves. Returns
-- the partitions on which it has no claim, because they were queued again or another keeper has taken them over.
CREATE OR REPLACE FUNCTION claims_renew(p_keeper bigint, p_parts smallint[]) RETURNS SETOF smallint
LANGUAGE plpgsql SET plan_cache_mode = force_custom_plan AS $$
DECLARE
	renewed smallint[];
BEGIN
	WITH changed AS (
		UPDATE partition_owes o SET not_before = now() + interval '1 minute' WHERE o.ctid = ANY (ARRAY(
			SELECT c.ctid FROM partition_owes c WHERE c.claimed_by = p_keeper AND c.part = ANY (p_parts)
			AND isfinite(c.not_before) AND c.not_before < now() + interval '20 seconds'
			FOR UPDATE SKIP LOCKED))
		RETURNING o.part)
	SELECT array_agg(part) INTO renewed FROM changed;
	UPDATE partition_move m SET progress_at = now() WHERE m.ctid = ANY (ARRAY(
		SELECT c.ctid FROM partition_move c WHERE c.part = ANY (renewed) FOR UPDATE SKIP LOCKED));
	RETURN QUERY SELECT unnest(p_parts)
	EXCEPT SELECT o.part FROM partition_owes o WHERE o.claimed_by = p_keeper AND isfinite(o.not_before);
END $$;

-- Writes the epoch after `based`, in which these partitions have their new members. Returns NULL after a concurrent
-- change. The next comparison copies what was written since the last one, and then deletes the old replicas.
-- Surplus replicas after a reduction stay for `kept`.
CREATE OR REPLACE FUNCTION moves_switch(based bigint, heard bigint, its_replicas smallint, its_table bytea,
	moved smallint[], why text, kept interval)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	next_epoch bigint := greatest(based, heard) + 1;
	fewer smallint;		-- the reduction in the number of replicas
BEGIN
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_SITE, :LOCK_EPOCHS);
	IF NOT adopted() OR based <> (SELECT max(epoch) FROM cluster_map) OR cardinality(moved) <> (
		SELECT count(*) FROM partition_move m JOIN node n ON n.id = m.to_node
		WHERE m.part = ANY (moved) AND m.filled_at IS NOT NULL AND m.to_incarnation = n.incarnation
		AND n.state = :NODE_ACTIVE AND n.retired_at IS NULL) THEN
		RETURN NULL;
	END IF;
	SELECT m.replicas - its_replicas INTO fewer FROM cluster_map m WHERE m.epoch = based;
	UPDATE cluster SET grown_at = NULL, extras = greatest(0, extras + fewer),
		extras_kept_until = CASE WHEN fewer > 0 THEN now() + deletion_delay(kept) ELSE extras_kept_until END;
	INSERT INTO cluster_map (epoch, replicas, parts, reason) VALUES (next_epoch, its_replicas, its_table, why);
	DELETE FROM cluster_map WHERE epoch <= (SELECT epoch FROM cluster_map ORDER BY epoch DESC OFFSET 16 LIMIT 1);
	PERFORM FROM partition_owes o WHERE o.part = ANY (moved) ORDER BY o.part, o.node FOR UPDATE;
	DELETE FROM partition_owes o WHERE o.part = ANY (moved)
	AND o.node + 0 = (SELECT m.from_node FROM partition_move m WHERE m.part = o.part);
	DELETE FROM partition_move WHERE part = ANY (moved);
	PERFORM partitions_due(moved, 0, true);
	PERFORM record(NULL, 'cluster.epoch', NULL, NULL, jsonb_build_object('epoch', next_epoch, 'replicas',
		its_replicas, 'moves', cardinality(moved)));
	RETURN next_epoch;
END $$;

-- Queues the partitions in which a leaving node still has chunks; a comparison deletes them or copies them to members.
-- Chunks of an open upload stay for up to a day, so queued and recently checked partitions are skipped.
CREATE OR REPLACE FUNCTION rest_due(parts smallint[]) RETURNS void LANGUAGE sql AS $$
	SELECT partitions_due(ARRAY(SELECT k.part FROM partition_check k WHERE k.part = ANY (parts)
		AND k.checked_at < now() - interval '10 seconds'
		AND NOT EXISTS (SELECT FROM partition_owes o
			WHERE o.part = k.part AND o.node + 0 = 0 OFFSET 0)), 0, false)
$$;

-- Removes a leaving node that has no partitions under epoch `based` and returned an empty listing under it in this
-- incarnation. With incarnation 0, it removes a node that is out and unreachable, provided that no repair is pending
-- and at most `lose` hot blobs are lost: a removed node cannot bring back their last replicas. Returns false after a
-- concurrent change.
CREATE OR REPLACE FUNCTION node_leave(its_id integer, its_incarnation bigint, based bigint, lose bigint)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	its_name text;
BEGIN
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_SITE, :LOCK_EPOCHS);
	IF NOT adopted() OR based <> (SELECT max(epoch) FROM cluster_map)
	   OR EXISTS (SELECT FROM partition_move WHERE its_id IN (from_node, to_node))
	   OR (its_incarnation = 0 AND (EXISTS (SELECT FROM partition_owes WHERE urgent)
		OR (SELECT count(*) FROM blob WHERE lost_at IS NOT NULL AND NOT cold) > lose)) THEN
		RETURN false;
	END IF;
	UPDATE node SET retired_at = now()
	WHERE id = its_id AND leaves AND state >= :NODE_DRAINING AND retired_at IS NULL
	AND ((its_incarnation <> 0 AND incarnation = its_incarnation)
	     OR (its_incarnation = 0 AND state = :NODE_OUT AND seen_at < now() - interval '1 minute'))
	RETURNING name INTO its_name;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	DELETE FROM partition_owes WHERE node = its_id;
	PERFORM record(NULL, 'node.retire', NULL, NULL, jsonb_build_object('node', its_id, 'name', its_name));
	RETURN true;
END $$;
