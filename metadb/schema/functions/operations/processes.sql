-- The processes of the registry and its last backup, for the members of the OpenAPI schema `Status`. The time limits
-- are those of problems.sql, so that both lists agree.

CREATE OR REPLACE FUNCTION process_list(p_heartbeat interval, p_scan_lease interval) RETURNS TABLE (kind text,
	name text, host text, state text, version text, started_at timestamptz, seen_at timestamptz)
LANGUAGE plpgsql STABLE AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY SELECT 'database', current_database()::text, host(inet_server_addr()), 'running',
		split_part(current_setting('server_version'), ' ', 1), pg_postmaster_start_time(), now();
	-- Logical replication is connected to a database. Other columns would require pg_read_all_stats.
	RETURN QUERY SELECT 'standby', r.application_name, host(r.client_addr), 'running', NULL::text,
		NULL::timestamptz, now()
	FROM pg_stat_replication r JOIN pg_stat_activity a USING (pid)
	WHERE a.datid IS NULL AND r.application_name NOT IN ('pg_basebackup', 'pg_receivewal') ORDER BY 2;
	-- The latest report represents all workers of a gateway, and replaces those from before a restart.
	RETURN QUERY SELECT DISTINCT ON (1, 2, 3) CASE WHEN p.keeper THEN 'keeper' ELSE 'gateway' END,
		coalesce(p.label, split_part(p.name, '/', 1)), coalesce(p.host, host(p.address)),
		CASE WHEN p.seen_at > now() - interval '15 seconds'
			AND (p.keeper IS NOT TRUE OR keeper_running(p_heartbeat)) THEN 'running' ELSE 'silent' END,
		p.version, p.started_at, p.seen_at
	FROM process_reports() p WHERE p.seen_at > now() - interval '1 hour' ORDER BY 1, 2, 3, p.seen_at DESC;
	RETURN QUERY SELECT 'storage', n.name COLLATE "default", nullif(node_host(n), '') COLLATE "default",
		CASE WHEN NOT keeper_running(p_heartbeat) THEN 'unknown'
		WHEN n.seen_at > now() - p_heartbeat THEN 'running' ELSE 'silent' END,
		NULL::text, NULL::timestamptz, n.seen_at
	FROM node n WHERE n.retired_at IS NULL AND NOT (n.state = :NODE_OUT AND n.leaves) ORDER BY n.name;
	RETURN QUERY SELECT 'scanner', s.name COLLATE "default", NULL::text,
		CASE WHEN s.seen_at >= now() - p_scan_lease THEN 'running' ELSE 'silent' END,
		NULL::text, NULL::timestamptz, s.seen_at
	FROM scanner s ORDER BY s.name;
END $$;

-- Adds what settings_report() returned in each process, or NULL.
CREATE OR REPLACE FUNCTION process_list_with_settings(p_heartbeat interval, p_scan_lease interval)
RETURNS TABLE (kind text, name text, host text, state text, version text, started_at timestamptz, seen_at timestamptz,
	settings jsonb)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY WITH report AS MATERIALIZED (SELECT * FROM process_reports())
	SELECT p.*, (SELECT s.settings FROM process_settings s WHERE s.instance = CASE
		WHEN p.kind = 'storage'
		THEN (SELECT n.incarnation FROM node n WHERE n.name = p.name AND n.retired_at IS NULL)
		ELSE (SELECT r.instance FROM report r WHERE (r.label, r.host) = (p.name, p.host)
			AND r.seen_at > p.seen_at - interval '15 seconds' ORDER BY r.since DESC LIMIT 1) END)
	FROM process_list(p_heartbeat, p_scan_lease) p;
END $$;

-- A gateway worker calls this when it begins to shut down.
CREATE OR REPLACE FUNCTION process_stop(p_instance bigint) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	IF NOT current_setting('transaction_read_only')::boolean THEN
		UPDATE secret_process SET stopping = true WHERE instance = p_instance;
	END IF;
	RETURN FOUND;
END $$;

-- Returns NULL on a standby, which cannot read unlogged tables and sees outdated heartbeats.
--
-- Omits gateways that were shut down, and replaced containers. A container's replacement has another host name, and
-- starts shortly before the old container stops, or later. On a host, a keeper's replacement may have another port.
CREATE OR REPLACE FUNCTION registry_status(p_heartbeat interval, p_scan_lease interval, p_containers boolean)
RETURNS json LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF pg_is_in_recovery() THEN
		RETURN NULL;
	END IF;
	RETURN json_build_object(
		'processes', (WITH process AS (SELECT * FROM process_list_with_settings(p_heartbeat, p_scan_lease))
			SELECT json_agg(json_build_object('kind', p.kind,
				'name', CASE WHEN p_containers AND p.kind = 'keeper' THEN p.host ELSE p.name END,
				'host', p.host, 'state', p.state, 'version', p.version,
				'confinement', CASE WHEN p.kind IN ('gateway', 'keeper', 'storage')
					THEN coalesce(substring(p.settings ->> 'confinement.state'
						FROM '^(full|partial|unavailable|off)$'), 'unknown') END,
				'started_at', rfc3339(p.started_at), 'seen_at', rfc3339(p.seen_at)))
			FROM process p
			WHERE NOT (p.state = 'silent' AND p.kind IN ('gateway', 'keeper') AND (p_containers AND
				EXISTS (SELECT FROM process n WHERE n.kind = p.kind AND n.seen_at > p.seen_at
					AND n.started_at > greatest(p.started_at, p.seen_at - interval '5 minutes'))
				OR p.kind = 'keeper' AND EXISTS (SELECT FROM process n WHERE n.state = 'running'
					AND (n.kind, n.host) = (p.kind, p.host) AND n.started_at > p.seen_at)
				OR EXISTS (SELECT FROM process_reports() r
					WHERE r.stopping AND (r.host, r.seen_at) = (p.host, p.seen_at))))),
		'probes', self_probe_status(),
		'backup', (SELECT json_build_object('kind', b.kind, 'made_at', rfc3339(b.made_at),
				'complete_at', rfc3339(backup_complete_at()))
			FROM backup_latest() b WHERE b.made_at IS NOT NULL));
END $$;
