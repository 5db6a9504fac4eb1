-- Automatically marks out disks that stay down. metadb/cluster/mark_out.h has the conditions.

CREATE OR REPLACE FUNCTION node_is_down(p_node node, p_heartbeat interval) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT p_node.seen_at <= now() - p_heartbeat OR p_node.disk_error <> ''
$$;

-- Adds up to `ms` of downtime, for a keeper that reaches most daemons. Several keepers count no faster than one, and
-- time in which no keeper reached a majority does not count. A marked-out node that has been reachable for `back_ms` is
-- reactivated, and keeps the replicas that have not moved yet. Returns the number of reactivated nodes.
CREATE OR REPLACE FUNCTION nodes_count_downtime(heartbeat_timeout interval, ms bigint, back_ms bigint)
RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	step bigint;
	back integer[];
	ended smallint[];
BEGIN
	SELECT greatest(0, least(ms, extract(epoch FROM now() - counted_at) * 1000)) INTO step
	FROM downtime_clock FOR NO KEY UPDATE;
	UPDATE downtime_clock SET counted_at = now();
	-- A negative silent_ms is the time for which a node has been reachable. A returning node is compared as after a
	-- start: its replicas may have moved, and it may hold the last replicas of lost blobs. An incarnation is a
	-- start time in ms, and a node that has restarted meanwhile is compared anyway.
	UPDATE node SET compared_incarnation = CASE WHEN NOT node_is_down(node, heartbeat_timeout)
			AND (silent_ms > 60000 OR (state = :NODE_OUT AND silent_ms > 0))
			AND incarnation < extract(epoch FROM now()) * 1000 - silent_ms
			THEN 0 ELSE compared_incarnation END,
		silent_ms = CASE WHEN node_is_down(node, heartbeat_timeout)
			THEN greatest(silent_ms, 0) + step
			WHEN out_from > 0 THEN least(silent_ms, 0) - step ELSE 0 END
	WHERE retired_at IS NULL AND state > :NODE_WAITING
	AND (silent_ms > 0 OR out_from > 0 OR node_is_down(node, heartbeat_timeout));
	WITH returned AS (
		UPDATE node SET state = out_from, out_from = 0, silent_ms = 0
		WHERE retired_at IS NULL AND out_from > 0 AND silent_ms <= -back_ms RETURNING id, name),
	noted AS (
		SELECT id, record(NULL, 'node.return', NULL, NULL, jsonb_build_object('node', id, 'name', name))
		FROM returned)
	SELECT array_agg(id) INTO back FROM noted;
	WITH gone AS (DELETE FROM partition_move WHERE from_node = ANY (back) RETURNING part)
	SELECT array_agg(part) INTO ended FROM gone;
	PERFORM partitions_due(ended, 0, false);	-- deletes the replicas that were copied for these moves
	RETURN coalesce(cardinality(back), 0);
END $$;

CREATE OR REPLACE FUNCTION nodes_mark_out(heartbeat_timeout interval, ids integer[], ms bigint)
RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	names text[];
BEGIN
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_SITE, :LOCK_EPOCHS);
	IF NOT adopted() THEN
		RETURN 0;
	END IF;
	WITH given AS (
		UPDATE node SET out_from = state, state = :NODE_OUT
		WHERE id = ANY (ids) AND retired_at IS NULL AND state IN (:NODE_ACTIVE, :NODE_DRAINING)
			AND silent_ms >= ms
		AND node_is_down(node, heartbeat_timeout) RETURNING name)
	SELECT array_agg(name ORDER BY name) INTO names FROM given;
	IF names IS NOT NULL THEN
		PERFORM record(NULL, 'node.give_up', NULL, NULL, jsonb_build_object('names', names));
	END IF;
	RETURN coalesce(cardinality(names), 0);
END $$;

CREATE OR REPLACE FUNCTION out_pause(who actor, ms bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE cluster SET out_paused_until = CASE WHEN ms > 0 THEN now() + ms * interval '1 millisecond' END;
	PERFORM record(who, 'cluster.out_pause', NULL, NULL, jsonb_build_object('seconds', ms / 1000));
END $$;
