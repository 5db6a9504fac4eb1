-- The list of problems (metadb/problems/README.md). Each function problems_of_AREA returns one row per occurrence, with
-- a code from proto/problems/problem_table.h. They run every few seconds, so none may read a table that grows with the
-- number of images, except through a partial index.

-- Replaces the reports of a process. Returns false if the database is read-only.
--
-- An empty detail means that the process cannot tell whether the problem has ended. If any process has reported that
-- code, this leaves an expired report without details. Expired reports are kept for problem_unobserved_since().
CREATE OR REPLACE FUNCTION problems_report(p_reporter text, p_name text, p_codes text[], p_details text[])
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	IF current_setting('transaction_read_only')::boolean THEN	-- an error would cost the caller its connection
		RETURN false;
	END IF;
	PERFORM set_config('synchronous_commit', 'off', true);	-- a report must not wait for a standby
	DELETE FROM problem_report WHERE (reporter, code) IN (SELECT reporter, code FROM problem_report
		WHERE reporter <> p_reporter AND reported_at < now() - interval '1 hour'
		AND code NOT IN (SELECT o.code FROM problem_object o WHERE o.account_id = 0)
		FOR UPDATE SKIP LOCKED);
	DELETE FROM problem_report WHERE reporter = p_reporter AND code <> ALL (p_codes);
	INSERT INTO problem_report (reporter, code, details)
	SELECT p_reporter, code, array_agg(concat_ws(': ', p_name, detail))
	FROM unnest(p_codes, p_details) r (code, detail) WHERE detail IS DISTINCT FROM '' GROUP BY code ORDER BY code
	ON CONFLICT (reporter, code) DO UPDATE SET details = excluded.details, reported_at = now();
	INSERT INTO problem_report AS l (reporter, code, details, reported_at)
	SELECT p_reporter, code, '{}', now() - interval '30 seconds' FROM unnest(p_codes, p_details) r (code, detail)
	WHERE detail = '' AND code IN (SELECT k.code FROM problem_report k)
	ON CONFLICT (reporter, code) DO UPDATE SET details = '{}', reported_at = excluded.reported_at
	WHERE l.details <> '{}';
	RETURN true;
END $$;

-- Why no write can commit, if that is known without trying; otherwise NULL.
CREATE OR REPLACE FUNCTION write_obstacle() RETURNS text LANGUAGE plpgsql AS $$
BEGIN
	RETURN CASE WHEN pg_is_in_recovery() THEN 'the server in database.url is a standby'
		WHEN current_setting('transaction_read_only')::boolean
		THEN 'the database is read-only (default_transaction_read_only)'
		WHEN current_setting('synchronous_standby_names') = '' THEN NULL
		WHEN commits_would_hang() THEN 'commits wait for a synchronous standby, but none is connected' END;
END $$;

-- A test write that locks no existing row and leaves none behind. It needs the space of a report, so it also fails if
-- the processes cannot report their problems.
CREATE OR REPLACE FUNCTION write_test() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	id text := 'test write ' || pg_backend_pid();
BEGIN
	INSERT INTO problem_report (reporter, code, details) VALUES (id, '', ARRAY[repeat('-', 1000)]);
	DELETE FROM problem_report WHERE reporter = id;
END $$;

-- A gateway's periodic test of the primary. A gateway with a fault also asks whether another one is healthy, and those
-- reply. Questions and replies are reports without details, which the list of problems omits, and last for p_life.
-- Each session has its own rows, so that one which is cut off blocks no other.
CREATE OR REPLACE FUNCTION gateway_probe(p_healthy boolean, p_asks boolean, p_life interval,
	OUT commits boolean, OUT healthy_gateway boolean) LANGUAGE plpgsql AS $$
DECLARE
	recent text[] := ARRAY(SELECT DISTINCT code FROM problem_report
		WHERE reporter >= 'probe:' AND reporter < 'probe;'
		AND reported_at BETWEEN now() - p_life AND clock_timestamp());
BEGIN
	healthy_gateway := 'reply' = ANY (recent);
	commits := write_obstacle() IS NULL;
	IF commits AND current_setting('synchronous_standby_names') <> '' THEN	-- a lost standby may still be listed
		commits := NOT EXISTS (SELECT FROM pg_stat_get_activity(NULL)
			WHERE wait_event = 'SyncRep' AND query_start < now() - p_life);
	END IF;
	IF commits AND (p_asks OR p_healthy AND 'question' = ANY (recent)) THEN
		PERFORM set_config('synchronous_commit', 'off', true);
		INSERT INTO problem_report (reporter, code, details)
		VALUES ('probe:' || pg_backend_pid(), CASE WHEN p_asks THEN 'question' ELSE 'reply' END, '{}')
		ON CONFLICT (reporter, code) DO UPDATE SET reported_at = now();
	END IF;
END $$;

-- The first item in the queue of each job that skips locked rows or waits for other transactions, as a line for the
-- operator. A job has stopped advancing if its line stays the same.
CREATE OR REPLACE FUNCTION queue_heads(p_deletion_delay interval) RETURNS SETOF text LANGUAGE plpgsql STABLE AS $$
BEGIN
	p_deletion_delay := deletion_delay(p_deletion_delay);
	RETURN QUERY (SELECT format('the job "gc" has not removed the expired upload of generation %s', gen)
		FROM upload WHERE expires_at <= deletion_time() ORDER BY expires_at LIMIT 1)
	UNION ALL
	(SELECT format('the job "gc" has not purged the deleted blob of generation %s', gen)
		FROM instance WHERE dead_at <= deletion_time() - p_deletion_delay ORDER BY dead_at LIMIT 1)
	UNION ALL
	(SELECT format('the job "usage totals" has not counted the %s',
			coalesce('blob ' || digest_text(algorithm, digest), 'version ' || manifest_id))
		FROM usage_due WHERE manifest_id IS NOT NULL LIMIT 1)
	UNION ALL
	SELECT format('the job "webhooks" has not advanced beyond the audit event %s', p.done)
	FROM hook_place p WHERE p.done < (SELECT max(a.id) FROM audit a);
END $$;

-- The gateways with a worker that stopped reporting in the last ten minutes, and was neither shut down nor replaced.
-- A replacement started later, and has the same name, or a new one as in Kubernetes.
CREATE OR REPLACE FUNCTION problems_of_gateways() RETURNS TABLE (code text, detail text) LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF pg_is_in_recovery() THEN
		RETURN;
	END IF;
	RETURN QUERY WITH report AS (SELECT * FROM process_reports()),
	gateway AS (SELECT label, host, min(started_at) AS first_start, max(started_at) AS last_start
		FROM report WHERE NOT keeper GROUP BY label, host)
	SELECT 'gateway_silent', format('%s on %s has been silent since %s', label, host, rfc3339(max(p.seen_at)))
	FROM report p JOIN gateway g USING (label, host)
	WHERE NOT p.keeper AND NOT p.stopping
	AND p.seen_at BETWEEN now() - interval '10 minutes' AND now() - interval '30 seconds'
	AND p.seen_at > greatest(g.last_start, (SELECT max(n.first_start) FROM gateway n))
	AND NOT EXISTS (SELECT FROM report n
		WHERE (n.name, n.label, n.host) = (p.name, p.label, p.host) AND n.seen_at > p.seen_at)
	-- After a database outage, all processes need some seconds to report again.
	AND EXISTS (SELECT FROM report n
		WHERE n.since < now() - interval '15 seconds' AND n.seen_at > now() - interval '15 seconds')
	GROUP BY label, host
	UNION ALL
	-- After an installation, a restore or a database outage, gateways have 30 seconds more than a keeper to report.
	-- The restart of a keeper does not interrupt the problem.
	SELECT 'gateway_down', 'no gateway is running'
	WHERE NOT EXISTS (SELECT FROM report WHERE keeper IS NOT TRUE AND seen_at > now() - interval '45 seconds')
	AND EXISTS (SELECT FROM report WHERE keeper AND seen_at > now() - interval '15 seconds'
		AND (since < now() - interval '30 seconds' OR EXISTS (SELECT FROM problem_object o
			WHERE (o.account_id, o.code) = (0, 'gateway_down') AND o.absent_since IS NULL)));
END $$;

-- The gateway workers, keepers and storage daemons that run an older release than another one of them. A process that
-- is shutting down or has been replaced does not count.
CREATE OR REPLACE FUNCTION outdated_processes() RETURNS SETOF text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY WITH report AS (SELECT * FROM process_reports() WHERE seen_at > now() - interval '15 seconds'),
	process AS (SELECT p.name, p.version FROM report p WHERE NOT p.stopping AND NOT EXISTS (SELECT FROM report n
			WHERE (n.label, n.host) = (p.label, p.host) AND n.started_at > p.started_at
			AND n.version <> p.version)
		UNION ALL
		SELECT n.name COLLATE "default", s.settings ->> 'process.version'
		FROM node n JOIN process_settings s ON s.instance = n.incarnation
		WHERE n.retired_at IS NULL AND n.seen_at > now() - interval '15 seconds'),
	numbered AS (SELECT name, string_to_array(substring(version FROM '^\d{1,9}(?:\.\d{1,9})*'), '.')::integer[]
		AS release FROM process)
	SELECT name FROM numbered WHERE release < (SELECT max(release) FROM numbered);
END $$;

CREATE OR REPLACE FUNCTION problems_of_registry() RETURNS TABLE (code text, detail text) LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT 'writes_disabled', CASE WHEN maintenance
		THEN 'pulls and writes are disabled: the registry is in maintenance mode'
		ELSE 'writes are disabled: the registry is in read-only mode' END
	FROM registry_mode WHERE mode <> :MODE_NORMAL
	UNION ALL
	SELECT 'maintenance_prolonged', 'maintenance mode has been on since ' || rfc3339(maintenance_since)
	FROM registry_mode WHERE maintenance AND maintenance_since < now() - interval '30 minutes'
	UNION ALL
	SELECT 'read_only_prolonged', 'read-only mode has been on since ' || rfc3339(read_only_since)
	FROM registry_mode WHERE read_only AND read_only_since < now() - interval '1 day';
	RETURN QUERY SELECT 'webhook_failing',
		format('the webhook %s to %s is %s', h.id, h.receiver COLLATE "default", fault)
	FROM hook h, hook_fault(h) fault WHERE h.account_id IS NULL AND fault IS NOT NULL;
	IF pg_is_in_recovery() THEN	-- a standby can neither read unlogged tables nor evaluate adopted()
		RETURN;
	END IF;
	RETURN QUERY WITH process AS (SELECT * FROM process_reports() WHERE seen_at > now() - interval '15 seconds')
	SELECT 'database_not_adopted', CASE WHEN displaced THEN 'another registry holds the bucket'
		ELSE 'the database was restored or replaced' END || ': uploads and deletions are rejected'
	FROM bucket_state WHERE NOT adopted()
	UNION ALL
	SELECT 'database_not_adopted', 'this database predates a failover or a restore; do not adopt it if the server '
		'that took over still has its data'
	FROM cluster, bucket_state WHERE behind AND seen_adoption > adoption AND NOT displaced
	UNION ALL
	SELECT CASE rival WHEN :RIVAL_HOLDS THEN 'bucket_taken' ELSE 'bucket_shared' END,
		'another registry with a copy of this database '
		|| CASE rival WHEN :RIVAL_HOLDS THEN 'holds' ELSE 'has used' END || ' the bucket'
		|| CASE WHEN rival = :RIVAL_CLAIMS AND outbound_paused() THEN '; this one may be the copy, '
			'so its webhooks, push rules and forge sync are paused' ELSE '' END
	FROM bucket_writer_state() WHERE rival <> :RIVAL_NONE
	UNION ALL
	SELECT 'upgrade_unfinished', name || ' runs an older release' FROM outdated_processes() name
	UNION ALL
	SELECT 'secrets_key_missing', p.name || ' lacks the active encryption key' FROM process p, secret_state s
	WHERE s.key_id <> '' AND s.key_id <> ALL (coalesce(p.key_ids, '{}'))
	UNION ALL
	SELECT DISTINCT 'secrets_key_pending', format('key %s is not active yet', p.key_ids[1])
	FROM process p, secret_state s
	WHERE NOT s.paused AND p.key_ids[1] <> s.key_id AND (s.key_id = '' OR s.key_id = ANY (p.key_ids))
	UNION ALL
	SELECT 'secrets_unencrypted', CASE WHEN paused THEN 'encryption of secrets is paused'
		ELSE 'there is no key to encrypt secrets with' END FROM secret_state
	WHERE paused OR key_id = '' AND (SELECT bool_and(key_ids[1] IS NULL) FROM process);
END $$;

-- Keepers record the heartbeats of storage daemons. A keeper counts as down before those expire, so that its absence is
-- not blamed on the daemons.
CREATE OR REPLACE FUNCTION keeper_running(p_heartbeat interval) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM keeper WHERE beat_at > now() - p_heartbeat * 2 / 3);
END $$;

-- The partitions with a member that is marked out, once for each such member. The repair queue does not list them,
-- because moves rebuild their replicas. See map_encode() for the format of the map.
CREATE OR REPLACE FUNCTION partitions_degraded() RETURNS SETOF integer LANGUAGE plpgsql STABLE AS $$
DECLARE
	ids integer[] := ARRAY(SELECT id FROM node WHERE state = :NODE_OUT AND retired_at IS NULL);
	cells bytea;
	members integer;
BEGIN
	SELECT substr(parts, 9), replicas INTO cells, members FROM cluster_map WHERE ids <> '{}'
	ORDER BY epoch DESC LIMIT 1;
	-- A node can stay out long after it has left the map, and searching is much cheaper than decoding.
	IF EXISTS (SELECT FROM unnest(ids) id
		WHERE position(set_byte(set_byte('\x0000', 0, id % 256), 1, id / 256) IN cells) > 0) THEN
		RETURN QUERY SELECT part FROM generate_series(0, 16383) part, generate_series(0, members - 1) member,
			LATERAL (SELECT part * (length(cells) / 16384) + 2 * member) cell (at)
		WHERE get_byte(cells, at) + 256 * get_byte(cells, at + 1) = ANY (ids);
	END IF;
END $$;

-- Counts the storage daemons that hold replicas, and their file systems. An unknown file system counts as separate.
CREATE OR REPLACE FUNCTION storage_disks(OUT daemons bigint, OUT disks bigint) LANGUAGE sql STABLE AS $$
	SELECT count(*), count(DISTINCT nullif(filesystem, 0)) + count(*) FILTER (WHERE filesystem = 0)
	FROM node WHERE retired_at IS NULL AND state IN (:NODE_ACTIVE, :NODE_DRAINING)
$$;

CREATE OR REPLACE FUNCTION problems_of_storage(p_heartbeat interval) RETURNS TABLE (code text, detail text)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	keeper_runs boolean := keeper_running(p_heartbeat);
	copies integer := (SELECT m.replicas FROM cluster_map m ORDER BY epoch DESC LIMIT 1);
BEGIN
	-- Daemons that share a file system divide its free space.
	RETURN QUERY WITH disk AS (
		SELECT *, used_bytes * 100.0 / nullif(used_bytes + greatest(total_bytes - used_bytes, 0)
			/ CASE filesystem WHEN 0 THEN 1 ELSE count(*) OVER (PARTITION BY filesystem) END, 0) AS percent
		FROM node WHERE retired_at IS NULL AND NOT (state = :NODE_OUT AND leaves))
	SELECT 'keeper_down', 'no keeper is running, so the state of the storage is unknown' WHERE NOT keeper_runs
	UNION ALL
	SELECT 'storage_missing', format('there is no cluster map yet; registered storage daemons: %s',
		(SELECT count(*) FROM disk)) WHERE copies IS NULL
	UNION ALL
	SELECT CASE state WHEN :NODE_OUT THEN 'daemon_marked_out' ELSE 'daemon_unreachable' END,
		name || ' is unreachable' || CASE state WHEN :NODE_OUT THEN ' and marked out' ELSE '' END
	FROM disk WHERE keeper_runs AND seen_at <= now() - p_heartbeat
	UNION ALL
	SELECT 'disk_write_failed', format('%s has a failing disk: %s', name, disk_error)
	FROM disk WHERE keeper_runs AND seen_at > now() - p_heartbeat AND disk_error <> ''
	UNION ALL
	SELECT 'cluster_key_revoked', name || ': its key is revoked'
	FROM disk WHERE key_since = 'infinity' AND state <> :NODE_OUT
	UNION ALL
	SELECT 'disk_nearly_full', format('%s is %s%% full', name, floor(percent)) || (SELECT reclaimable_text())
	FROM disk WHERE percent > 85
	UNION ALL
	SELECT 'disk_enlarged', format('the disk of %s has grown, but its share of the data has not', name)
	FROM disk WHERE state = :NODE_ACTIVE AND counted_bytes > 0 AND total_bytes > counted_bytes / 4 * 5
	UNION ALL
	SELECT 'disks_shared', CASE disks WHEN 1 THEN 'all replicas are on one disk and would be lost together'
		ELSE format('%s replicas are on only %s disks', copies, disks) END
	FROM storage_disks() WHERE disks < least(copies, daemons)
	UNION ALL
	SELECT 'rebalancing_paused', 'rebalancing is paused until ' || rfc3339(moves_paused_until)
	FROM cluster WHERE moves_paused_until > now()
	UNION ALL
	-- A write does not wait for its slowest replica, so recent entries are normal. So is the comparison after a
	-- move (node 0), during which the source keeps its replica, unless a node is out or it keeps failing.
	SELECT 'replicas_missing', format('%s of 16384 partitions are under-replicated', count(DISTINCT part))
	FROM (SELECT part FROM partition_owes WHERE urgent AND CASE WHEN node <> 0
			THEN since < now() - interval '5 seconds'
			ELSE tries > 3 OR EXISTS (SELECT FROM node WHERE state = :NODE_OUT AND retired_at IS NULL) END
		UNION ALL SELECT partitions_degraded()) p HAVING count(*) > 0
	UNION ALL
	SELECT 'verification_pending', format('the keeper is still verifying the layers: %s checks remaining', checks)
	FROM adoption_backlog() checks WHERE checks > 0
	UNION ALL
	SELECT 'layers_lost', format('lost layers: %s. Images that use them cannot be pulled', count(*))
	FROM blob WHERE lost_at IS NOT NULL HAVING count(*) > 0;
END $$;

-- p_url and p_mode are the caller's settings.
CREATE OR REPLACE FUNCTION problems_of_bucket(p_url text, p_mode text) RETURNS TABLE (code text, detail text)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	s bucket_state;
	f record;
BEGIN
	SELECT * INTO s FROM bucket_state;
	IF s.figures IS NULL OR s.counted_at <= now() - interval '30 seconds' THEN
		RETURN QUERY SELECT 'bucket_state_unknown', 'bucket: no keeper is reporting its state'
		WHERE s.figures IS NOT NULL OR p_url <> '';
		RETURN;
	END IF;
	SELECT * INTO f FROM jsonb_to_record(s.figures) AS (url text, mode text, read_only boolean, reachable boolean,
		write_failed boolean, wrong_marker boolean, error text,
		waiting_blobs bigint, oldest_waiting_seconds bigint);
	RETURN QUERY
	SELECT 'bucket_settings_differ', format('bucket.url and bucket.mode are %s here, but %s, %s for the keeper',
		CASE p_url WHEN '' THEN 'not set' ELSE p_url || ', ' || p_mode END, f.url, f.mode)
	WHERE f.url <> '' AND (f.url, f.mode) <> (p_url, p_mode)
	UNION ALL
	-- Errors that `adopt` ends have their own codes, and stay in the figures for some seconds afterward.
	SELECT CASE WHEN f.wrong_marker THEN 'bucket_marker_wrong'
			WHEN NOT f.reachable OR pushes_fail THEN 'bucket_unreachable' ELSE 'bucket_error' END,
		concat_ws(': ', 'bucket', CASE WHEN pushes_fail THEN 'pushes fail' END, f.error)
	FROM (SELECT f.mode = 'primary' AND NOT f.read_only AND (f.write_failed OR NOT f.reachable)) p (pushes_fail)
	WHERE NOT f.reachable OR f.error !~ 'run `packhouse(-metadb)? adopt`'
		AND CASE WHEN pg_is_in_recovery() THEN true ELSE adopted() END
	UNION ALL
	SELECT 'bucket_read_only', 'bucket: ' || f.url || ' is read-only' WHERE f.mode = 'primary' AND f.read_only
	UNION ALL
	-- Such objects are due until they are repaired, so the queue's index finds them.
	SELECT CASE WHEN o.archived THEN 'bucket_objects_archived' ELSE 'bucket_objects_damaged' END,
		format('bucket: the object %s is %s', o.key, CASE WHEN o.archived THEN 'archived'
			WHEN o.suspect THEN 'missing or has changed; the keeper is verifying it'
			ELSE 'missing or has changed; the keeper will write it again' END)
	FROM (SELECT *, error LIKE '%: the object is archived%' AS archived FROM object
		WHERE due_at IS NOT NULL AND dead_at IS NULL ORDER BY due_at LIMIT 10000) o
	WHERE (o.archived OR o.suspect OR o.stored_at IS NULL AND o.used_at IS NOT NULL AND f.mode <> 'drain')
	AND (SELECT b.lost_at FROM blob b WHERE b.algorithm = o.algorithm AND b.digest = o.digest) IS NULL
	UNION ALL
	SELECT 'bucket_backlog', format('layers that are not in the bucket yet: %s; the oldest was pushed %s hours ago',
		f.waiting_blobs, f.oldest_waiting_seconds / 3600)
	WHERE f.oldest_waiting_seconds >= 3600 AND f.mode <> 'drain' AND NOT f.read_only;
END $$;

CREATE OR REPLACE FUNCTION remote_title(p_remote remote, p_login text) RETURNS text LANGUAGE sql STABLE AS $$
	SELECT format('the remote %s of %s (%s, %s) ', p_remote.id, p_login,
		remote_mode_name(p_remote.mode), p_remote.url)
$$;

CREATE OR REPLACE FUNCTION problems_of_remotes() RETURNS TABLE (code text, detail text) LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY WITH fault (id, code, text) AS (
		-- An idle remote keeps its last state, which may no longer be true.
		SELECT id, CASE state WHEN :REMOTE_LIMITED THEN 'remote_rate_limited' ELSE 'remote_failing' END,
			'is failing: ' || coalesce(message, remote_state_name(state))
		FROM remote WHERE state <> :REMOTE_OK
		AND greatest(reported_at, rests_until) > now() - interval '15 minutes'
		UNION ALL
		SELECT remote_id, 'replication_failing', 'has failing packages: ' || count(*)
		FROM remote_job WHERE message IS NOT NULL GROUP BY remote_id
		UNION ALL
		SELECT remote_id, 'replication_conflicts', 'has conflicting tags: ' || count(*)
		FROM rule_tag WHERE conflict GROUP BY remote_id)
	SELECT f.code, remote_title(r, a.login) || f.text
	FROM fault f JOIN remote r ON r.id = f.id,
	LATERAL (SELECT l.login FROM account l WHERE l.id = r.account_id AND is_live(l.deleted_at) LIMIT 1) a
	WHERE r.active AND (r.mode <> :REMOTE_CACHE OR f.code <> 'replication_failing');
END $$;

-- The details of `remote_disabled`. This checks the permissions of every creator, which is too slow for problem_list(),
-- so keepers call it less often and report the result.
CREATE OR REPLACE FUNCTION remotes_disabled() RETURNS text LANGUAGE sql STABLE AS $$
	SELECT string_agg(title || 'is disabled, because its creator lost access', E'\n') FROM (
		SELECT remote_title(r, a.login) AS title FROM remote r JOIN account a ON a.id = r.account_id
		WHERE r.active AND a.deleted_at IS NULL AND NOT remote_permitted(r.creator_id, r.account_id, r.mode)
		ORDER BY r.id DESC LIMIT 20) disabled
$$;

-- The details of the three codes of forge sync. Keepers report them, because only they have the list of organizations.
CREATE OR REPLACE FUNCTION forge_problems(p_logins text[], p_file_error text, OUT failing text, OUT held text,
	OUT incomplete text) LANGUAGE sql STABLE AS $$
	SELECT concat_ws(E'\n', 'forge sync is not running: ' || nullif(p_file_error, ''),
			string_agg(title || f.problem, E'\n') FILTER (WHERE f.problem LIKE 'the last sync failed%')),
		string_agg(title || f.problem, E'\n') FILTER (WHERE f.problem LIKE '% need confirmation'),
		string_agg(title || replace(rtrim(coalesce(f.warnings,
			'it has not run yet, or there is no such organization'), E'\n'), E'\n', E'\n' || title), E'\n')
			FILTER (WHERE f.warnings IS DISTINCT FROM '')
	FROM unnest(p_logins) l CROSS JOIN format('forge sync of %s: ', l) title
	LEFT JOIN account a ON a.login = l AND a.deleted_at IS NULL
	LEFT JOIN organization_forge f ON f.organization_id = a.id
$$;

CREATE OR REPLACE FUNCTION problems_of_scanners(p_lease interval, p_stale interval)
RETURNS TABLE (code text, detail text) LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF NOT EXISTS (SELECT FROM scanner) THEN
		RETURN QUERY SELECT 'scanner_missing', 'no scanner is registered, but these pull policies need one: '
			|| string_agg(name, ', ' ORDER BY name)
		FROM policies_needing_scanner() name HAVING count(*) > 0;
		RETURN;
	END IF;
	RETURN QUERY SELECT CASE WHEN s.created_at > now() - interval '1 hour' AND f.at IS NULL THEN 'scanner_starting'
			ELSE f.code END,
		format('the scanner %s has %s', s.name, coalesce(f.since || rfc3339(f.at), f.never))
	FROM scanner s CROSS JOIN LATERAL (SELECT * FROM (VALUES
		(1, 'scanner_silent', s.seen_at, p_lease, 'been silent since ', 'not connected yet'),
		(2, 'scanner_database_stale', s.database_built_at, p_stale, 'a stale vulnerability database, built at ',
			'no vulnerability database yet, so it scans no images'))
		v (rank, code, at, max_age, since, never)
		WHERE v.at IS NULL OR v.at < now() - v.max_age ORDER BY v.rank LIMIT 1) f
	UNION ALL
	SELECT 'scan_backlog', 'an image has been waiting for its scan since ' || rfc3339(min(due_at))
	FROM scan_job WHERE priority <= :PRIORITY_PUSH HAVING min(due_at) < now() - interval '30 minutes';
END $$;

CREATE OR REPLACE FUNCTION problems_of_signers() RETURNS TABLE (code text, detail text) LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT 'signer_restricted', format('the signer %s/%s no longer accepts a signature of %s/%s',
		a.login, s.name, a.login, s.rejected_image) COLLATE "default"
	FROM signer s, LATERAL (SELECT l.login FROM account l WHERE l.id = s.account_id LIMIT 1) a
	WHERE s.rejected_image IS NOT NULL;
END $$;

CREATE OR REPLACE FUNCTION problems_of_sites() RETURNS TABLE (code text, detail text) LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT 'site_silent', format('the site %s has been silent since %s; retention by last pull '
		'and cache eviction are paused', s.name, rfc3339(s.reported_at))
	FROM second_site s WHERE site_silent(s)
	UNION ALL
	SELECT 'cleanup_paused', format('cleanup by last pull is paused until %s: %s may have lost pull counts in an '
		'outage or a crash', rfc3339(max(p.until)),
		CASE WHEN count(DISTINCT p.cause) > 5 THEN 'the gateways'
		ELSE coalesce(string_agg(DISTINCT nullif(p.cause, 'the gateways'), ', '), 'the gateways') END)
	FROM cleanup_pauses() p WHERE isfinite(p.until) HAVING count(*) > 0;
END $$;

CREATE OR REPLACE FUNCTION problems_of_groups() RETURNS TABLE (code text, detail text) LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT 'group_role_retained', format('%s remains %s, although no group grants that role',
		(SELECT a.login FROM account a WHERE a.id = r.account_id),
		coalesce('an owner of ' || (SELECT o.login FROM account o WHERE o.id = r.organization_id),
			'a site admin'))
	FROM (SELECT organization_id, account_id FROM membership WHERE retained
		UNION ALL SELECT NULL, account_id FROM mapped_admin WHERE retained) r
	UNION ALL
	SELECT 'groups_of_disabled_issuer', format('the last groups from %s still apply to %s; users affected: %s',
		x.url, (SELECT a.login FROM account a WHERE a.id = u.example), u.users)
	FROM issuer x, LATERAL (SELECT count(DISTINCT a.id) AS users, max(a.id) AS example
		FROM group_mapping g, group_accounts(g.issuer_id, g.group_name) a (id) WHERE g.issuer_id = x.id) u
	WHERE issuer_retired(x.id) AND u.users > 0
	UNION ALL
	SELECT 'groups_unknown', format('%s has not reported the groups of %s; users affected: %s', x.url,
		(SELECT a.login FROM account a WHERE a.id = u.example), u.users)
	FROM (SELECT issuer_id, count(*) AS users, max(account_id) AS example FROM account_identity
		WHERE groups_unknown_since IS NOT NULL GROUP BY issuer_id) u JOIN issuer x ON x.id = u.issuer_id
	WHERE x.enabled AND EXISTS (SELECT FROM group_mapping g WHERE g.issuer_id = x.id);
END $$;

CREATE OR REPLACE FUNCTION problems_of_holds() RETURNS TABLE (code text, detail text) LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT CASE WHEN overdue THEN 'holds_not_renewed' ELSE 'holds_incomplete' END,
		format('the cluster %s of %s ', c.name COLLATE "default", coalesce(a.login, 'a deleted account'))
		|| CASE WHEN overdue THEN format('last renewed its holds at %s; their expiry is %s',
			rfc3339(c.renewed_at), rfc3339(c.renewed_at + make_interval(days => c.days)))
		ELSE 'runs images without a hold: ' || c.unprotected END COLLATE "default"
	FROM hold_cluster c CROSS JOIN hold_cluster_overdue(c) overdue
	LEFT JOIN account a ON a.id = c.account_id AND is_live(a.deleted_at)
	WHERE overdue OR c.unprotected > 0;
END $$;

-- The workers of a gateway share their counts of failed requests, so the latest report represents all of them.
CREATE OR REPLACE FUNCTION problems_reported() RETURNS TABLE (code text, detail text) LANGUAGE sql STABLE AS $$
	SELECT code, unnest(details) FROM (
		SELECT DISTINCT ON (1, 2) code, CASE WHEN code IN ('pulls_failing', 'pushes_failing', 'api_failing')
			THEN split_part(reporter, '/', 1) ELSE reporter END, details
		FROM problem_report WHERE abs(extract(epoch FROM now() - reported_at)) < 30
		ORDER BY 1, 2, reported_at DESC) latest
$$;

-- Returns {CODE: {count, details}}, with at most ten details for each code.
CREATE OR REPLACE FUNCTION problem_list(p_heartbeat interval, p_scan_lease interval, p_scan_stale interval,
	p_bucket_url text, p_bucket_mode text) RETURNS json LANGUAGE plpgsql STABLE SET jit = off AS $$
BEGIN
	RETURN (SELECT coalesce(json_object_agg(code, entry ORDER BY code), '{}') FROM (
		SELECT code, json_build_object('count', count(*),
			'details', (array_agg(detail ORDER BY detail COLLATE "C"))[:10]) AS entry
		FROM (SELECT * FROM problems_of_registry()
			UNION SELECT * FROM problems_of_gateways()
			UNION SELECT * FROM problems_of_probe()
			UNION SELECT * FROM problems_of_refresh()
			UNION SELECT * FROM problems_of_renewals()
			UNION SELECT * FROM problems_of_storage(p_heartbeat)
			UNION SELECT * FROM problems_of_bucket(p_bucket_url, p_bucket_mode)
			UNION SELECT * FROM problems_of_backups()
			UNION SELECT * FROM problems_of_channels()
			UNION SELECT * FROM problems_of_sites()
			UNION SELECT * FROM problems_of_clock()
			UNION SELECT * FROM problems_of_groups()
			UNION SELECT * FROM problems_of_remotes()
			UNION SELECT * FROM problems_of_holds()
			UNION SELECT * FROM problems_of_directories()
			UNION SELECT * FROM problems_of_scanners(p_scan_lease, p_scan_stale)
			UNION SELECT * FROM problems_of_signers()
			UNION SELECT r.code, concat(r.detail, CASE WHEN r.code = 'disk_full'
				THEN (SELECT reclaimable_text()) END) FROM problems_reported() r
			-- A proxy may present its own certificate, and ignore the gateway's.
			WHERE r.code <> 'certificate_invalid'
			OR NOT EXISTS (SELECT FROM self_probe_results() s WHERE s.is_public AND s.step IS NULL)) p
		GROUP BY code) entries);
END $$;

-- Fixes a problem that waits for an operator's decision. Returns no row for any other code.
CREATE OR REPLACE FUNCTION problem_fix(p_who actor, p_code text)
RETURNS TABLE (count integer, skipped integer) LANGUAGE plpgsql AS $$
BEGIN
	IF p_code = 'disabled_by_restore' THEN
		RETURN QUERY SELECT * FROM restore_disabled_end(p_who, false);
	ELSIF p_code IN ('deletion_paused', 'clock_jumped', 'clock_set_back') THEN
		RETURN QUERY SELECT clock_confirm(p_who, p_code), 0;
	END IF;
END $$;
