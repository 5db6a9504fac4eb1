-- Daily operations through the admin API: requested checks and syncs, the keeper's jobs, and effective settings.

-- The OpenAPI schema Operation. An expired lease is a failure, so no process has to survive to report one.
CREATE OR REPLACE FUNCTION operation_json(o operation, p_with_result boolean) RETURNS json LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF o.result IS NULL AND o.error IS NULL AND (o.expires_at <= now() OR o.finished_at IS NOT NULL) THEN
		o.finished_at := o.expires_at;
		o.error := format(CASE WHEN o.started_at IS NULL
			THEN 'no keeper started the %s; make sure that a keeper is running'
			ELSE 'the keeper stopped or lost its database connection; start the %s again' END, o.kind);
	END IF;
	RETURN json_build_object('id', o.id, 'options', o.options,
		'state', CASE WHEN o.error IS NOT NULL THEN 'failed' WHEN o.result IS NOT NULL THEN 'completed'
			WHEN o.started_at IS NULL THEN 'queued' ELSE 'running' END,
		'created_at', rfc3339(o.created_at), 'started_at', rfc3339(o.started_at),
		'finished_at', rfc3339(o.finished_at),
		'progress', CASE WHEN o.finished_at IS NULL AND o.phase IS NOT NULL
			THEN json_build_object('phase', o.phase, 'remaining', o.remaining) END,
		'error', o.error, 'result', CASE WHEN p_with_result THEN o.result END);
END $$;

-- Returns NULL if an operation of this kind is unfinished. The last 20 of each kind are kept.
CREATE OR REPLACE FUNCTION operation_start(p_who actor, p_kind text, p_options jsonb) RETURNS json
LANGUAGE plpgsql AS $$
DECLARE
	o operation;
BEGIN
	UPDATE operation SET finished_at = expires_at
	WHERE kind = p_kind AND finished_at IS NULL AND expires_at <= now();
	INSERT INTO operation (kind, options) VALUES (p_kind, p_options) ON CONFLICT DO NOTHING RETURNING * INTO o;
	IF NOT FOUND THEN
		RETURN NULL;
	END IF;
	DELETE FROM operation WHERE id IN (SELECT id FROM operation WHERE kind = p_kind ORDER BY id DESC OFFSET 20);
	PERFORM record(p_who, CASE p_kind WHEN 'check' THEN 'registry.check' ELSE 'registry.sync' END, NULL, NULL,
		jsonb_build_object('operation', o.id, 'options', p_options));
	RETURN operation_json(o, false);
END $$;

-- Stores a keeper's report, and returns the incarnations of the storage daemons whose settings are missing.
CREATE OR REPLACE FUNCTION keeper_report_store(p_place text, p_name text, p_jobs json) RETURNS SETOF bigint
LANGUAGE plpgsql AS $$
BEGIN
	IF current_setting('transaction_read_only')::boolean THEN	-- an error would cost the caller its connection
		RETURN;
	END IF;
	INSERT INTO keeper_report (place, name, jobs) VALUES (p_place, p_name, p_jobs)
	ON CONFLICT (place) DO UPDATE SET jobs = p_jobs, reported_at = now();
	DELETE FROM keeper_report WHERE place IN (SELECT place FROM keeper_report
		WHERE reported_at < now() - interval '1 hour' FOR UPDATE SKIP LOCKED);
	RETURN QUERY SELECT incarnation FROM node
	WHERE retired_at IS NULL AND NOT EXISTS (SELECT FROM process_settings WHERE instance = incarnation);
END $$;

-- The number of items in the queue of a job, up to 10,000. NULL: the job has no queue.
CREATE OR REPLACE FUNCTION job_backlog(p_job text) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
	items bigint;
	queue text := CASE p_job
		WHEN 'reconcile' THEN 'partition_owes'
		WHEN 'moves' THEN 'partition_move'
		WHEN 'gc' THEN 'blob_review UNION ALL SELECT FROM upload WHERE expires_at <= now()
			UNION ALL SELECT FROM package_blob WHERE review_at <= now()
			UNION ALL SELECT FROM instance WHERE dead_at <= $1'
		WHEN 'download totals' THEN 'download'
		WHEN 'pull records' THEN 'pull_batch'
		WHEN 'usage totals' THEN 'usage_due'
		WHEN 'quota totals' THEN 'quota_change WHERE bytes IS NOT NULL'
		WHEN 'group mappings' THEN 'group_backlog'
		WHEN 'webhooks' THEN 'audit WHERE id > $2'
		WHEN 'webhooks due' THEN 'hook_delivery WHERE next_at IS NOT NULL'
		WHEN 'verdicts' THEN 'trust_due'
		WHEN 'scans' THEN 'component_change'
		WHEN 'security summaries'
			THEN 'security_change UNION ALL SELECT FROM package_security WHERE due_at <= now()'
		WHEN 'directories' THEN 'directories_due()'
		WHEN 'bucket work' THEN 'object WHERE due_at <= now() AND dead_at IS NULL UNION ALL SELECT FROM blob
			WHERE object IS NULL AND size > 0
			AND (SELECT length(figures ->> ''url'') > 0 FROM bucket_state)'
		WHEN 'bucket deletion' THEN 'object WHERE dead_at <= $1 AND NOT adopted' END;
BEGIN
	IF queue IS NOT NULL THEN
		EXECUTE format('SELECT count(*) FROM (SELECT FROM %s LIMIT 10000) q', queue) INTO items
		USING now() - deletion_delay('0'), (SELECT done FROM hook_place);
	END IF;
	RETURN items;
END $$;

-- The OpenAPI schema JobList. A job has the worst state that a running keeper reports.
CREATE OR REPLACE FUNCTION keeper_job_list() RETURNS json LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (WITH report AS (SELECT *, reported_at > now() - interval '30 seconds' AS running FROM keeper_report),
	entry AS (SELECT r.name AS keeper, j ->> 0 AS name,
			CASE WHEN running THEN j ->> 1 ELSE 'unknown' END AS state,
			to_timestamp(nullif(j ->> 2, '0')::bigint) AS success_at,
			to_timestamp(nullif(j ->> 3, '0')::bigint) AS error_at,
			j ->> 4 AS error, running AND (j ->> 5)::boolean AS busy
		FROM report r, json_array_elements(jobs) j),
	job AS (SELECT name,
			(array_agg(state ORDER BY strpos('failing stalled ok waiting unknown', state)))[1] AS state,
			rfc3339(max(success_at)) AS last_success_at,
			json_agg(json_build_object('at', rfc3339(error_at), 'keeper', keeper, 'message', error)
				ORDER BY error_at DESC) FILTER (WHERE error_at IS NOT NULL) -> 0 AS last_error,
			job_backlog(name) AS backlog, bool_or(busy) AS busy
		FROM entry GROUP BY name)
	SELECT json_build_object('jobs', ARRAY(SELECT to_json(job) FROM job ORDER BY name),
		'keepers', ARRAY(SELECT json_build_object('name', name, 'running', running,
			'reported_at', rfc3339(reported_at)) FROM report ORDER BY name),
		'keepers_without_report', (SELECT count(*) FROM keeper WHERE beat_at > now() - interval '30 seconds'
			AND place NOT IN (SELECT place FROM report WHERE running))));
END $$;

-- Returns whether the settings of a process are stored. p_lines is from settings_report(), or NULL to only ask.
CREATE OR REPLACE FUNCTION process_settings_report(p_instance bigint, p_lines text) RETURNS boolean
LANGUAGE plpgsql AS $$
BEGIN
	IF current_setting('transaction_read_only')::boolean THEN
		RETURN false;
	ELSIF p_lines IS NULL THEN
		RETURN EXISTS (SELECT FROM process_settings WHERE instance = p_instance);
	END IF;
	INSERT INTO process_settings
	SELECT p_instance, jsonb_object_agg(split_part(line, '=', 1), substr(line, strpos(line, '=') + 1))
	FROM unnest(string_to_array(rtrim(p_lines, E'\n'), E'\n')) line ON CONFLICT DO NOTHING;
	DELETE FROM process_settings WHERE instance IN (SELECT instance FROM process_settings
		WHERE instance <> ALL (ARRAY(SELECT instance FROM process_reports() UNION SELECT incarnation FROM node))
		FOR UPDATE SKIP LOCKED);
	RETURN true;
END $$;

-- The OpenAPI schema EffectiveSettings. Names, listeners and local paths are expected to differ.
CREATE OR REPLACE FUNCTION process_settings_list(p_heartbeat interval) RETURNS json LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (WITH process AS (SELECT p.kind, p.name, p.host, p.state,
			p.settings - 'confinement.state' - 'process.version' AS settings
		FROM process_list_with_settings(p_heartbeat, p_heartbeat) p
		WHERE p.kind IN ('gateway', 'keeper', 'storage'))
	SELECT json_build_object('processes', ARRAY(SELECT to_json(p) FROM process p ORDER BY kind, name, host),
		'differences', ARRAY(SELECT key FROM process, jsonb_each_text(settings) WHERE state <> 'silent'
			AND key !~ '(^|[._])(pidfile|name|zone|domain|bind|advertise|port|private|handover|dir|file)$'
			AND key <> 'storage.host'
			GROUP BY key HAVING count(DISTINCT value) > 1 ORDER BY key)));
END $$;
