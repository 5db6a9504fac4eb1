-- Registration of scanners, and the state of their queue.

-- Returns a job to the queue and discards its parts. The caller has locked the job.
CREATE OR REPLACE FUNCTION scan_job_requeue(p_job_id bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM scan_part WHERE job_id = p_job_id;
	UPDATE scan_job SET lease = NULL, scanner_id = NULL, lease_until = NULL WHERE id = p_job_id;
END $$;

-- `result` is an enum scanner_result of metadb/trust/scanners.h.
CREATE OR REPLACE FUNCTION scanner_register(p_who actor, p_name text, p_token_hash bytea, p_replace boolean,
	p_max integer, OUT result integer, OUT scanner_id bigint)
LANGUAGE plpgsql AS $$
DECLARE
	old scanner;
	registered bigint;
BEGIN
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_SCANS, :LOCK_SCANNERS);
	SELECT * INTO old FROM scanner WHERE name = p_name;
	scanner_id := old.id;
	registered := (SELECT count(*) FROM scanner);
	result := CASE
		WHEN old.token_hash = p_token_hash THEN :SCANNER_EXISTED
		WHEN old.id IS NOT NULL AND NOT p_replace THEN :SCANNER_NAME_TAKEN
		WHEN EXISTS (SELECT FROM scanner WHERE token_hash = p_token_hash) THEN :SCANNER_TOKEN_TAKEN
		WHEN old.id IS NULL AND registered >= p_max THEN :SCANNER_TOO_MANY END;
	IF result IS NOT NULL THEN
		RETURN;
	ELSIF old.id IS NOT NULL THEN
		UPDATE scanner SET token_hash = p_token_hash WHERE id = old.id;
		result := :SCANNER_EXISTED;
	ELSE
		INSERT INTO scanner (name, token_hash) VALUES (p_name, p_token_hash) RETURNING id INTO scanner_id;
		result := :SCANNER_CREATED;
	END IF;
	IF registered = 0 THEN
		INSERT INTO scan_progress DEFAULT VALUES ON CONFLICT DO NOTHING;
		PERFORM trust_mark_account(NULL);
	END IF;
	PERFORM record(p_who, 'scanner.create', NULL, NULL,
		jsonb_build_object('scanner', p_name, 'replaced', old.id IS NOT NULL));
END $$;

-- Returns false if there is no such scanner.
CREATE OR REPLACE FUNCTION scanner_delete(p_who actor, p_id bigint) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	deleted_name text;
BEGIN
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_SCANS, :LOCK_SCANNERS);
	DELETE FROM scanner WHERE id = p_id RETURNING name INTO deleted_name;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	-- The lease of a skipped job expires.
	PERFORM scan_job_requeue(j.id) FROM (SELECT id FROM scan_job
		WHERE lease IS NOT NULL AND scanner_id = p_id FOR NO KEY UPDATE SKIP LOCKED) j;
	PERFORM record(p_who, 'scanner.delete', NULL, NULL, jsonb_build_object('scanner', deleted_name));
	RETURN true;
END $$;

-- Records a request of the scanner. Processes that share a token do not wait for each other.
CREATE OR REPLACE FUNCTION scanner_seen(p_id bigint, p_lease interval) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE scanner SET seen_at = now() WHERE id = (SELECT id FROM scanner WHERE id = p_id
		AND (seen_at IS NULL OR seen_at < now() - least(p_lease / 4, interval '10 seconds'))
		FOR NO KEY UPDATE SKIP LOCKED);
END $$;

-- Records what a scanner reports when it polls for a job.
CREATE OR REPLACE FUNCTION scanner_report(p_id bigint, p_built_at timestamptz, p_programs jsonb)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE scanner SET database_built_at = p_built_at, programs = p_programs
	WHERE id = (SELECT id FROM scanner WHERE id = p_id
		AND (database_built_at, programs) IS DISTINCT FROM (p_built_at, p_programs)
		FOR NO KEY UPDATE SKIP LOCKED);
END $$;

-- The keeper's gauges, in seconds and jobs. All are 0 without a scanner. A scanner that has no database, or has sent no
-- request, counts from its registration.
CREATE OR REPLACE FUNCTION scan_gauges(OUT oldest bigint, OUT database_age bigint, OUT silent bigint, OUT jobs bigint)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	SELECT 0, greatest(extract(epoch FROM now() - coalesce(max(database_built_at), min(created_at))), 0),
		greatest(extract(epoch FROM now() - coalesce(max(seen_at), min(created_at))), 0), 0
	INTO oldest, database_age, silent, jobs FROM scanner;
	IF EXISTS (SELECT FROM scanner) THEN
		SELECT greatest(extract(epoch FROM now() - min(due_at) FILTER (WHERE priority <= :PRIORITY_PUSH)), 0),
			count(*)
		INTO oldest, jobs FROM scan_job;
	END IF;
END $$;

-- The owners or packages of up to 20 policies.
CREATE OR REPLACE FUNCTION policies_needing_scanner() RETURNS SETOF text LANGUAGE sql STABLE AS $$
	SELECT a.login || coalesce('/' || p.name, '') FROM policy y
	LEFT JOIN LATERAL (SELECT * FROM package l WHERE l.id = y.package_id AND is_live(l.deleted_at) LIMIT 1) p
		ON true
	CROSS JOIN LATERAL (SELECT l.login FROM account l
		WHERE l.id = coalesce(y.account_id, p.namespace_id) AND is_live(l.deleted_at) LIMIT 1) a
	WHERE y.document ?| '{signers,provenance,vulnerabilities}' LIMIT 20
$$;

-- The body of GET /admin/scanners.
CREATE OR REPLACE FUNCTION scanner_list(p_lease interval, p_stale interval) RETURNS json LANGUAGE plpgsql STABLE AS $$
DECLARE
	newest timestamptz := (SELECT max(database_built_at) FROM scanner);
BEGIN
	RETURN json_build_object(
		'scanners', (SELECT coalesce(json_agg(json_build_object('id', s.id, 'name', s.name,
				'created_at', rfc3339(s.created_at), 'seen_at', rfc3339(s.seen_at),
				'silent', coalesce(s.seen_at < now() - p_lease, true),
				'database_built_at', rfc3339(s.database_built_at),
				'stale', coalesce(s.database_built_at < now() - p_stale, true), 'programs', s.programs,
				'jobs', (SELECT count(*) FROM scan_job j
					WHERE j.lease IS NOT NULL AND j.scanner_id = s.id))
			ORDER BY s.name), '[]') FROM scanner s),
		'queue', (SELECT json_build_object(
				'read', count(*) FILTER (WHERE type = 'read'), 'verify',
					count(*) FILTER (WHERE type = 'verify'),
				'match', coalesce(sum(cardinality(components)), 0)
					+ (SELECT count(*) FROM component_match WHERE tried_with < newest),
				'running', count(lease), 'failed', (SELECT count(*) FROM version_scan
					WHERE state = 'failed'),
				'oldest_seconds', (scan_gauges()).oldest)
			FROM scan_job),
		'required_by', (SELECT coalesce(json_agg(name ORDER BY name COLLATE "C"), '[]')
			FROM policies_needing_scanner() name),
		'database_built_at', rfc3339(newest),
		'stale', EXISTS (SELECT FROM scanner) AND coalesce(newest < now() - p_stale, true));
END $$;
