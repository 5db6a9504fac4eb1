-- Storage daemons, keepers and the repair queue.
--
-- partition_owes is the repair queue. A row for a member that lacks replicas is urgent. A routine comparison (node 0,
-- after a daemon's start or once a week) is not. A keeper claims a row by moving `not_before` into the future instead
-- of holding a lock. A new problem changes `stamp`, and a row is deleted only if its stamp is the one that was read
-- before the nodes were queried. Each node has its own order.
--
-- The queue is usually empty, but a move or a lost disk fills it suddenly. A plan that was cached for an empty table
-- could then scan the whole table for each row. The statements therefore allow only probes of one index: `node + 0`
-- matches no index, and OFFSET 0 keeps a subquery out of joins. tests/db/test_plans.c fills the queue under such plans.

-- Queues members that may lack chunks of these partitions.
CREATE OR REPLACE FUNCTION owes_add(parts smallint[], nodes integer[]) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO partition_owes (part, node)
	SELECT DISTINCT o.part, o.node FROM unnest(parts, nodes) AS o(part, node) ORDER BY 1, 2
	ON CONFLICT (part, node) DO UPDATE SET stamp = nextval('partition_owes_stamp');
END $$;

-- Registers a storage daemon. The keeper calls this for announcements that nodes_seen() does not cover.
--
-- A disk is identified by its UUID. A second disk with the name of a live one is rejected, so that an empty disk is not
-- mistaken for the one that holds the chunks.
-- status: 0 known, 1 new or changed, 2 rejected: another disk has the name, 3 rejected: retired
CREATE OR REPLACE FUNCTION node_register(its_uuid uuid, its_name text, its_zone text, its_control text,
	its_bulk text, its_incarnation bigint, total bigint, used bigint, OUT status smallint, OUT node_id integer)
LANGUAGE plpgsql AS $$
DECLARE
	n node;
BEGIN
	SELECT * INTO n FROM node WHERE uuid = its_uuid FOR NO KEY UPDATE;
	IF FOUND AND n.retired_at IS NOT NULL THEN
		status := 3;
		RETURN;
	END IF;
	IF n.name = left(its_name, 50) || '.' || n.id THEN
		its_name := n.name;		-- it was renamed by node_retire()
	END IF;
	IF n.id IS NOT NULL AND (n.name, n.zone, n.control, n.bulk, n.incarnation)
	   = (its_name, its_zone, its_control, its_bulk, its_incarnation) THEN
		UPDATE node SET seen_at = CASE WHEN id = ANY (nodes_blocked()) THEN seen_at ELSE now() END,
			total_bytes = total, used_bytes = used
		WHERE id = n.id;
		status := 0;
		node_id := n.id;
		RETURN;
	END IF;
	PERFORM 1 FROM node WHERE name = its_name AND retired_at IS NULL AND uuid <> its_uuid;
	IF FOUND THEN
		status := 2;
		RETURN;
	END IF;
	IF n.id IS NOT NULL THEN
		UPDATE node SET name = its_name, zone = its_zone, control = its_control,
			bulk = its_bulk, incarnation = its_incarnation, seen_at = now(), disk_error = '',
			total_bytes = total, used_bytes = used
		WHERE id = n.id;
		node_id := n.id;
	ELSE
		-- Two keepers may register the same new daemon at once; the unique indexes decide.
		INSERT INTO node (uuid, name, zone, control, bulk, incarnation, total_bytes, used_bytes)
		VALUES (its_uuid, its_name, its_zone, its_control, its_bulk, its_incarnation, total,
			used)
		ON CONFLICT DO NOTHING RETURNING id INTO node_id;
		IF NOT FOUND THEN
			SELECT id INTO node_id FROM node WHERE uuid = its_uuid;
			status := CASE WHEN FOUND THEN 0 ELSE 2 END;
			RETURN;
		END IF;
	END IF;
	PERFORM record(NULL, 'node.register', NULL, NULL, jsonb_build_object(
		'node', node_id, 'uuid', its_uuid, 'name', its_name, 'zone', its_zone,
		'control', its_control, 'bulk', its_bulk, 'known', n.id IS NOT NULL));
	status := 1;
END $$;

-- Records the heartbeats of daemons whose incarnation is unchanged, and returns their IDs. The others must register.
CREATE OR REPLACE FUNCTION nodes_seen(ids integer[], incarnations bigint[], totals bigint[], useds bigint[])
RETURNS SETOF integer LANGUAGE plpgsql AS $$
BEGIN
	RETURN QUERY WITH heard AS (
		SELECT n.id, h.total, h.used FROM node n
		JOIN unnest(ids, incarnations, totals, useds) AS h(id, incarnation, total, used)
			ON h.id = n.id AND h.incarnation = n.incarnation
		WHERE n.retired_at IS NULL
		ORDER BY n.id FOR NO KEY UPDATE OF n)	-- a fixed order, because every keeper updates all rows
	UPDATE node n SET seen_at = CASE WHEN n.id IN (SELECT unnest(nodes_blocked())) THEN n.seen_at ELSE now() END,
		total_bytes = heard.total, used_bytes = heard.used
	FROM heard WHERE n.id = heard.id RETURNING n.id;
END $$;

-- Replaces the stamp without waiting for a lock. Concurrent changes leave one row each, until the next change.
CREATE OR REPLACE FUNCTION nodes_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	DELETE FROM node_stamp WHERE stamp = ANY (ARRAY(SELECT s.stamp FROM node_stamp s FOR UPDATE SKIP LOCKED));
	INSERT INTO node_stamp VALUES (uuid_hash_extended(gen_random_uuid(), 0));
	RETURN NULL;
END $$;

-- The nodes for metadb/cluster/map_watch.c, which passes NULL for an unchanged stamp so that PostgreSQL skips the call.
-- The trigger nodes_changed must cover every column that this reads.
CREATE OR REPLACE FUNCTION nodes_listed(p_new_stamp bigint) RETURNS TABLE (id integer, uuid text, name text, zone text,
	control text, bulk text, key text, counts boolean) LANGUAGE plpgsql STABLE STRICT ROWS 1 AS $$
BEGIN
	RETURN QUERY SELECT n.id, n.uuid::text, n.name, n.zone, n.control, n.bulk, encode(n.key, 'hex'),
		n.state IN (:NODE_ACTIVE, :NODE_DRAINING)
	FROM node n WHERE n.retired_at IS NULL ORDER BY n.id;
END $$;

-- Queues partitions for comparison. A row that is already queued gets a new stamp and loses its delay.
CREATE OR REPLACE FUNCTION partitions_due(parts smallint[], of_node integer, is_urgent boolean)
RETURNS void LANGUAGE sql AS $$
	INSERT INTO partition_owes (part, node, urgent)
	SELECT DISTINCT p.part, of_node, is_urgent FROM unnest(parts) AS p(part) ORDER BY 1
	ON CONFLICT (part, node) DO UPDATE SET stamp = nextval('partition_owes_stamp'),
		urgent = partition_owes.urgent OR excluded.urgent, not_before = '-infinity', tries = 0
$$;

-- Queues partitions with replicas that their last comparison did not see. A running comparison keeps its claim and is
-- then repeated.
CREATE OR REPLACE FUNCTION partitions_doubt(parts smallint[]) RETURNS void LANGUAGE sql AS $$
	INSERT INTO partition_owes (part, node, urgent)
	SELECT DISTINCT p.part, 0, false FROM unnest(parts) AS p(part) ORDER BY 1
	ON CONFLICT (part, node) DO UPDATE SET stamp = nextval('partition_owes_stamp')
$$;

-- Queues comparisons after a daemon's start: its disk may have been rolled back, and its pending repairs can run now.
-- The daemon reported its contents under epoch `based`. `alike`: partitions that match another member whose own start
-- was already checked. That member lacks only what is queued, so these are compared only if they have a queue entry.
-- One statement locks all rows in key order, as everywhere. Returns false if there is a newer map.
CREATE OR REPLACE FUNCTION node_resume(its_id integer, its_incarnation bigint, based bigint, parts smallint[],
	alike smallint[])
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	IF based <> (SELECT max(epoch) FROM cluster_map) THEN
		RETURN false;
	END IF;
	UPDATE node SET compared_incarnation = its_incarnation
	WHERE id = its_id AND compared_incarnation <> its_incarnation;
	IF NOT FOUND THEN
		RETURN true;		-- another keeper was faster
	END IF;
	INSERT INTO partition_owes (part, node, urgent)
	SELECT p.part, 0, false FROM unnest(parts) AS p(part) WHERE EXISTS (SELECT FROM instance)
		AND NOT EXISTS (SELECT FROM partition_owes o
			WHERE o.part = p.part AND o.node + 0 = its_id OFFSET 0)
	UNION SELECT o.part, 0, false FROM partition_owes o WHERE o.part = ANY (alike)
	UNION SELECT o.part, o.node, o.urgent FROM partition_owes o WHERE o.node = its_id
	ORDER BY 1, 2
	ON CONFLICT (part, node) DO UPDATE SET stamp = nextval('partition_owes_stamp'),
		urgent = partition_owes.urgent OR excluded.urgent, not_before = '-infinity', tries = 0;
	RETURN true;
END $$;

-- Claims due rows for the duration of `lease`. Rows of unreachable nodes wait. Rows of retired nodes, which come from
-- writers with an old map, can always be claimed. A partition that another keeper has claimed is left to that keeper,
-- because both would copy the same chunks.
CREATE OR REPLACE FUNCTION partitions_claim(up integer[], most integer, lease interval, its_incarnation bigint)
RETURNS TABLE (part smallint, node integer, stamp bigint) LANGUAGE plpgsql ROWS 16 SET enable_sort = off SET
enable_hashjoin = off SET enable_mergejoin = off AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY
	WITH ready AS (
		SELECT unnest(up) AS node UNION SELECT 0
		UNION SELECT id FROM node WHERE retired_at IS NOT NULL)
	UPDATE partition_owes o SET not_before = now() + lease, claimed_by = its_incarnation
	WHERE o.ctid = ANY (ARRAY(
		SELECT due.at FROM ready CROSS JOIN LATERAL (
			SELECT o.ctid AS at, o.urgent, o.not_before FROM partition_owes o
			WHERE o.node = ready.node AND o.not_before <= now()
			AND NOT EXISTS (SELECT FROM partition_owes c WHERE c.part = o.part
				AND (c.claimed_by <> its_incarnation AND c.not_before > now()) IS TRUE OFFSET 0)
			ORDER BY o.urgent DESC, o.not_before LIMIT most
			FOR UPDATE SKIP LOCKED) AS due
		ORDER BY due.urgent DESC, due.not_before LIMIT most))
	RETURNING o.part, o.node, o.stamp;
END $$;

-- Like partitions_claim(), for partitions with an unreachable member, in the order of `p_parts`. It takes only rows
-- that can add a replica: those of a member, or of a move whose target is up. They cannot be settled while the member
-- is unreachable, so they lose this precedence after two attempts.
CREATE OR REPLACE FUNCTION degraded_claim(p_parts smallint[], p_up integer[], p_most integer, p_lease interval,
	p_keeper bigint)
RETURNS TABLE (part smallint, node integer, stamp bigint) LANGUAGE plpgsql ROWS 16 AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY
	UPDATE partition_owes o SET not_before = now() + p_lease, claimed_by = p_keeper
	WHERE o.ctid = ANY (ARRAY(
		SELECT due.at FROM unnest(p_parts) WITH ORDINALITY AS p(part, rank) CROSS JOIN LATERAL (
			SELECT o.ctid AS at FROM partition_owes o
			WHERE o.part = p.part AND (o.not_before <= now() AND o.tries < 2) IS TRUE
			AND coalesce(nullif(o.node, 0), (SELECT m.to_node FROM partition_move m
				WHERE m.part = o.part AND m.filled_at IS NULL)) = ANY (p_up)
			AND NOT EXISTS (SELECT FROM partition_owes c WHERE c.part = o.part
				AND (c.claimed_by <> p_keeper AND c.not_before > now()) IS TRUE OFFSET 0)
			FOR UPDATE SKIP LOCKED) AS due
		ORDER BY p.rank LIMIT p_most))
	RETURNING o.part, o.node, o.stamp;
END $$;

-- Inserts the row of partition_owes unless it exists. A function, so that a query can do this between its locks.
CREATE OR REPLACE FUNCTION owes_ensure(p_part smallint, p_node integer) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO partition_owes (part, node) VALUES (p_part, p_node) ON CONFLICT (part, node) DO NOTHING;
END $$;

-- Records the results of comparisons and releases their claims. verdicts: 0 fully replicated, 1 repaired: compare again
-- at once, 2 not possible now: retry later, 3 more to copy than one round allows.
--
-- A partition in which anything was copied or deleted is compared again, even if its row is gone. Two keepers can work
-- on one partition after a lease has expired or a daemon's start has requeued it. The faster one finds it complete and
-- deletes the row. The slower one may then copy a chunk that was purged meanwhile, which only another comparison finds.
--
-- Failed rows are retried with exponential back-off, so that thousands of partitions that wait for a dead disk cost
-- little. A short queue is retried every few seconds. When a row succeeds after several failures, the cause is probably
-- gone, so a batch of other delayed rows becomes due at once, and so on until none is left.
--
-- The first statement takes all locks, claim by claim in key order: the row of partition_check, then the row of
-- partition_owes, which it inserts if that is missing. Each lateral subquery refers to the previous one, so the planner
-- cannot reorder them. The other statements change only rows that are locked.
CREATE OR REPLACE FUNCTION partitions_settle(parts smallint[], nodes integer[], stamps bigint[],
	verdicts smallint[])
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	longest interval := CASE WHEN EXISTS (SELECT FROM partition_owes OFFSET 100) THEN interval '5 minutes'
		ELSE '8 seconds' END;
	checked tid[];
	paid tid[];
	renewed tid[];		-- due again at once, without counting a failure
	unpaid tid[];
	repaired tid[];		-- of the unpaid rows, those that need no delay
	most_tried integer;	-- of the paid rows
BEGIN
	SELECT array_agg(k.at) FILTER (WHERE k.at IS NOT NULL),
		array_agg(o.at) FILTER (WHERE o.stamp = c.stamp AND c.verdict = :PARTITION_CLEAN),
		array_agg(o.at) FILTER (WHERE o.stamp <> c.stamp
			OR (o.stamp = c.stamp AND c.verdict = :PARTITION_GOES_ON)),
		array_agg(o.at) FILTER (WHERE o.stamp = c.stamp
			AND c.verdict NOT IN (:PARTITION_CLEAN, :PARTITION_GOES_ON)),
		array_agg(o.at) FILTER (WHERE o.stamp = c.stamp AND c.verdict = :PARTITION_REPAIRED AND o.tries < 3),
		max(o.tries) FILTER (WHERE o.stamp = c.stamp AND c.verdict = :PARTITION_CLEAN)
	INTO checked, paid, renewed, unpaid, repaired, most_tried
	FROM (SELECT * FROM unnest(parts, nodes, stamps, verdicts) AS v(part, node, stamp, verdict)
		ORDER BY v.part, v.node OFFSET 0) c
	LEFT JOIN LATERAL (SELECT r.ctid AS at, r.part FROM partition_check r
		WHERE c.verdict = :PARTITION_CLEAN AND r.part = c.part FOR NO KEY UPDATE) k ON true
	LEFT JOIN LATERAL (SELECT r.ctid AS at, r.stamp, r.tries FROM partition_owes r
		WHERE r.part = coalesce(k.part, c.part) AND r.node + 0 = c.node FOR UPDATE) o ON true
	LEFT JOIN LATERAL (SELECT owes_ensure(c.part, c.node)
		WHERE o.at IS NULL AND c.verdict <> :PARTITION_CLEAN) i ON true;
	UPDATE partition_check k SET checked_at = now() WHERE k.ctid = ANY (checked);
	DELETE FROM partition_owes o WHERE o.ctid = ANY (paid);
	UPDATE partition_owes o SET tries = 0, claimed_by = NULL, not_before = now() WHERE o.ctid = ANY (renewed);
	UPDATE partition_owes o SET tries = o.tries + 1, claimed_by = NULL, not_before = CASE
			WHEN o.ctid = ANY (repaired) THEN now()
			ELSE now() + retry_delay('1 second', o.tries, longest) END
	WHERE o.ctid = ANY (unpaid);
	IF most_tried > 3 THEN
		UPDATE partition_owes o SET not_before = now() WHERE o.ctid = ANY (ARRAY(
			SELECT w.ctid FROM partition_owes w
			WHERE w.tries > 3 AND w.not_before > now() AND w.claimed_by IS NULL
			LIMIT 64 FOR UPDATE SKIP LOCKED));
	END IF;
END $$;

-- Resets the back-off of all rows, because a storage daemon is reachable again or its disk has free space. A claimed
-- row keeps its lease, and is retried soon if that attempt fails. All rows are locked in key order first; rows that
-- start to back off meanwhile are not affected.
CREATE OR REPLACE FUNCTION partitions_retry() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	waiting tid[] := ARRAY(
		SELECT o.ctid FROM partition_owes o WHERE o.tries > 0 ORDER BY o.part, o.node FOR UPDATE);
BEGIN
	UPDATE partition_owes o SET tries = 0,
		not_before = CASE WHEN o.claimed_by IS NULL THEN least(o.not_before, now()) ELSE o.not_before END
	WHERE o.ctid = ANY (waiting);
END $$;

-- Queues partitions that have not been compared for `age`, and returns their number.
CREATE OR REPLACE FUNCTION partitions_due_by_age(age interval, most integer) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	old smallint[];
BEGIN
	old := ARRAY(SELECT k.part FROM partition_check k
		WHERE k.checked_at <= now() - age
		AND NOT EXISTS (SELECT FROM partition_owes o
			WHERE o.part = k.part AND o.node + 0 = 0 OFFSET 0)
		ORDER BY k.checked_at LIMIT most);
	PERFORM partitions_due(old, 0, false);
	RETURN cardinality(old);
END $$;

-- The first `most` chunks in a struct chunk_range. An empty last_digest means no upper bound. A plan with a sort would
-- read the whole range.
CREATE OR REPLACE FUNCTION partition_chunks(parts smallint[], after_digest bytea, after_gen bigint, last_digest bytea,
	last_gen bigint, most bigint)
RETURNS TABLE (part smallint, digest bytea, gen bigint, len integer) LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
BEGIN
	last_digest := coalesce(nullif(last_digest, ''), decode(repeat('ff', 33), 'hex'));
	RETURN QUERY SELECT c.part, c.digest, c.gen, c.len FROM chunk c WHERE c.part = ANY (parts)
		AND (c.digest, c.gen) > (after_digest, after_gen) AND (c.digest, c.gen) <= (last_digest, last_gen)
	ORDER BY c.part, c.digest, c.gen LIMIT most;
END $$;

-- Marks the blobs of these gens as lost, and returns the number of those that were not lost before.
CREATE OR REPLACE FUNCTION blobs_lose(p_gens bigint[]) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	n bigint;
BEGIN
	WITH locked AS (
		SELECT b.gen FROM blob b WHERE b.gen = ANY (p_gens)
		ORDER BY b.algorithm, b.digest FOR NO KEY UPDATE OF b
	), marked AS (
		UPDATE blob b SET lost_at = now() FROM locked
		WHERE b.gen = locked.gen AND b.lost_at IS NULL
		RETURNING b.algorithm, b.digest, b.gen
	), noted AS (
		SELECT record(NULL, 'blob.lost', NULL, NULL, jsonb_build_object('gen', gen, 'digest',
			digest_text(algorithm, digest))) FROM marked
	)
	SELECT count(*) INTO n FROM noted;
	RETURN n;
END $$;

-- Marks the blobs of these gens as lost, because no node has one of their chunks. Ignores chunks that were deleted or
-- replaced meanwhile. The caller has no bucket, so it cannot judge blobs that have an object. Returns the number of
-- newly lost blobs.
CREATE OR REPLACE FUNCTION blobs_mark_lost(gens bigint[], digs bytea[]) RETURNS bigint LANGUAGE plpgsql AS $$
BEGIN
	RETURN blobs_lose(ARRAY(SELECT DISTINCT c.gen FROM unnest(gens, digs) AS l(gen, digest)
		JOIN chunk c ON c.gen = l.gen AND c.digest = l.digest
		WHERE (SELECT b.object FROM blob b WHERE b.gen = c.gen) IS NULL));
END $$;

-- Clears the lost state of a locked blob, and the next retry of its object, which would delay other work on it.
CREATE OR REPLACE FUNCTION blob_recovered(p_blob blob) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF p_blob.lost_at IS NOT NULL THEN
		UPDATE blob SET lost_at = NULL WHERE gen = p_blob.gen;
		UPDATE object SET due_at = NULL WHERE id = p_blob.object AND due_at > clock_timestamp();
		PERFORM record(NULL, 'blob.found', NULL, NULL, jsonb_build_object('gen', p_blob.gen, 'digest',
			digest_text(p_blob.algorithm, p_blob.digest)));
	END IF;
END $$;

-- Clears the lost state of a blob whose chunks are all available again. Its partitions are compared and its object is
-- checked, because neither was repaired while it was lost. Returns false if it was not lost.
CREATE OR REPLACE FUNCTION blob_mark_found(its_gen bigint) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	b blob;
BEGIN
	SELECT * INTO b FROM blob WHERE gen = its_gen AND lost_at IS NOT NULL FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	PERFORM objects_retry(ARRAY[b.object]);
	PERFORM partitions_due(ARRAY(SELECT part FROM chunk WHERE gen = its_gen), 0, true);
	PERFORM blob_recovered(b);
	RETURN true;
END $$;

-- Copies the newest map to an epoch above `heard`. This is needed after a restore, because storage daemons that know
-- epoch `heard` reject writes under older ones. Returns false if a newer map exists or this server is not adopted.
CREATE OR REPLACE FUNCTION epoch_pass(heard bigint) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_SITE, :LOCK_EPOCHS);
	IF NOT adopted() THEN
		RETURN false;
	END IF;
	INSERT INTO cluster_map (epoch, replicas, parts, reason)
	SELECT heard + 1, m.replicas, m.parts, 'storage daemons reported a newer epoch' FROM cluster_map m
	WHERE m.epoch = (SELECT max(l.epoch) FROM cluster_map l) AND m.epoch < heard;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	PERFORM record(NULL, 'cluster.epoch', NULL, NULL, jsonb_build_object('epoch', heard + 1));
	RETURN true;
END $$;

-- Lets an unregistered disk take over the name of an unreachable node, and that node's partitions in a new map. The
-- disk is empty, or it joined after the backup from which this server was restored. The caller holds the advisory lock
-- for epochs. Returns the old node's ID, or NULL if there is nothing to replace.
--
-- The old disk may be intact: its cable was pulled, or its pod started with another volume. It is therefore only marked
-- out, and is renamed here whatever name its daemon announces. If it returns, it serves as a source for repairs. It is
-- removed once everything is fully replicated.
CREATE OR REPLACE FUNCTION node_retire(its_name text, its_uuid uuid, silence interval)
RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	old integer;
BEGIN
	UPDATE node SET state = :NODE_OUT, out_from = 0, leaves = true, name = left(its_name, 50) || '.' || id
	WHERE name = its_name AND retired_at IS NULL AND uuid <> its_uuid
	AND seen_at <= now() - silence
	AND NOT EXISTS (SELECT FROM node n WHERE n.uuid = its_uuid)
	RETURNING id INTO old;
	IF old IS NOT NULL THEN
		DELETE FROM partition_owes WHERE node = old;
		PERFORM record(NULL, 'node.replace', NULL, NULL, jsonb_build_object('node', old, 'name', its_name));
	END IF;
	RETURN old;
END $$;

-- Records this keeper's heartbeat, releases the claims of dead keepers and returns their number. Locked rows are left
-- for the next heartbeat. The commit waits for standbys like any other, from which the keeper infers what they have.
CREATE OR REPLACE FUNCTION keeper_beat(its_incarnation bigint, its_place text, silence interval)
RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	ended integer;
BEGIN
	PERFORM clock_check();
	PERFORM clock_repair();
	IF adopted() AND server_tells_position() THEN
		PERFORM setval('heartbeat_position', (pg_current_wal_flush_lsn() - '0/0'::pg_lsn)::bigint);
	END IF;
	INSERT INTO keeper (incarnation, place) VALUES (its_incarnation, its_place)
	ON CONFLICT (incarnation) DO UPDATE SET beat_at = now();
	WITH dead AS (
		SELECT k.incarnation FROM keeper k WHERE k.incarnation <> its_incarnation
		AND (k.place = its_place OR k.beat_at <= now() - silence)
		FOR UPDATE SKIP LOCKED)
	DELETE FROM keeper k USING dead WHERE k.incarnation = dead.incarnation;
	UPDATE partition_owes o SET claimed_by = NULL, not_before = least(o.not_before, now())
	WHERE o.ctid = ANY (ARRAY(
		SELECT f.ctid FROM partition_owes f WHERE f.claimed_by IS NOT NULL
		AND NOT EXISTS (SELECT FROM keeper k WHERE k.incarnation = f.claimed_by)
		FOR UPDATE SKIP LOCKED));
	GET DIAGNOSTICS ended = ROW_COUNT;
	RETURN ended;
END $$;

-- Allocates the number of an invited host, which determines the names of its storage daemons. The sequence wraps around
-- and skips numbers that are in use. Returns NULL if all are taken.
CREATE OR REPLACE FUNCTION host_number_take() RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	its_number integer;
BEGIN
	FOR tries IN 1..98 LOOP
		its_number := nextval('host_number');
		IF NOT EXISTS (SELECT FROM node WHERE retired_at IS NULL
			AND name ~ format('^storage-%s[0-9]{2}$', its_number)) THEN
			RETURN its_number;
		END IF;
	END LOOP;
	RETURN NULL;
END $$;

-- Records the current disk usage in today's row of storage_day.
CREATE OR REPLACE FUNCTION storage_day_note() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	today date := now() AT TIME ZONE 'UTC';
BEGIN
	INSERT INTO storage_day (day, used_bytes)
	SELECT today, coalesce(sum(n.used_bytes), 0) FROM node n WHERE n.retired_at IS NULL
	ON CONFLICT (day) DO UPDATE SET used_bytes = EXCLUDED.used_bytes;
	DELETE FROM storage_day WHERE day < today - 366 AND NOT deletion_paused();
END $$;
