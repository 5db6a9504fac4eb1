-- The queue of scanner jobs: enqueueing, order, leases and failures.
--
-- Locks are taken in the order manifest, job, components (scan_components_lock()). Enqueueing never waits for a job,
-- because the keeper may hold the row of an attachment that the job is about to change.

-- The next turn of an owner: after its own jobs, and not before the first waiting job of any owner.
CREATE OR REPLACE FUNCTION scan_next_turn(p_account_id bigint, p_priority integer)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF p_priority > :PRIORITY_PUSH THEN
		RETURN 0;
	END IF;
	RETURN greatest(0,
		(SELECT turn + 1 FROM scan_job
			WHERE account_id = p_account_id AND priority = p_priority AND priority <= :PRIORITY_PUSH
			ORDER BY turn DESC LIMIT 1),
		(SELECT turn FROM scan_job WHERE priority = p_priority AND lease IS NULL ORDER BY turn LIMIT 1));
END $$;

-- Fails the scan of a manifest that has a manifest_scan_fault(), and returns true if it has one. The components of an
-- earlier scan remain, so that their findings still count.
CREATE OR REPLACE FUNCTION scan_reject(p_manifest manifest) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	fault text;
BEGIN
	IF NOT EXISTS (SELECT FROM scanner) AND NOT EXISTS (SELECT FROM version_scan) THEN
		RETURN false;
	END IF;
	fault := manifest_scan_fault(p_manifest);
	IF fault IS NOT NULL THEN
		INSERT INTO version_scan AS s (manifest_id, package_id, digest, state, error)
		VALUES (p_manifest.id, p_manifest.package_id, p_manifest.digest, 'failed', fault)
		ON CONFLICT (manifest_id) DO UPDATE SET state = 'failed', error = fault
		WHERE (s.state, s.error) IS DISTINCT FROM ('failed', fault);
		IF FOUND THEN
			PERFORM trust_mark(p_manifest.package_id, p_manifest.id);
		END IF;
	ELSIF p_manifest.kind = :MANIFEST_INDEX THEN
		DELETE FROM version_scan s WHERE s.manifest_id = p_manifest.id;
	END IF;
	RETURN fault IS NOT NULL;
END $$;

-- Adds a job. p_urgent: for a push or a request; a job that exists is then moved forward.
CREATE OR REPLACE FUNCTION scan_job_add(p_manifest manifest, p_type text, p_urgent boolean)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	p package;
	rank integer;
BEGIN
	SELECT * INTO p FROM package WHERE id = p_manifest.package_id;
	rank := CASE
		WHEN p_urgent THEN CASE p_type WHEN 'verify' THEN 0 ELSE 1 END
		WHEN p.guarded OR EXISTS (SELECT FROM retention_hold h WHERE h.package_id = p.id
			AND h.algorithm = p_manifest.algorithm AND h.digest = p_manifest.digest
				AND h.until > now()) THEN 3
		ELSE 4 END;
	IF p_type = 'read' AND EXISTS (SELECT FROM scan_job WHERE manifest_id = p_manifest.id AND type = 'read') THEN
		UPDATE scan_job SET priority = rank, account_id = p.namespace_id,
			turn = scan_next_turn(p.namespace_id, rank), due_at = now()
		WHERE id IN (SELECT id FROM scan_job WHERE manifest_id = p_manifest.id AND type = 'read'
			AND priority > rank FOR NO KEY UPDATE SKIP LOCKED);
	ELSE
		-- Verifications take turns by pusher, so that a flood does not delay another account's signature.
		INSERT INTO scan_job (type, manifest_id, account_id, priority, turn)
		SELECT p_type, p_manifest.id, a.id, rank, scan_next_turn(a.id, rank)
		FROM (SELECT CASE p_type WHEN 'verify' THEN p_manifest.pushed_by ELSE p.namespace_id END) AS a(id);
	END IF;
END $$;

-- Copies the scan of the same digest from another package. Returns false if there is none. A manifest alone does not
-- prove access to the layers, so a cache gets no copy until it has them, and an image with foreign layers gets none.
-- The copy has its own time, because that of the original would reveal when another package had the image.
CREATE OR REPLACE FUNCTION scan_copy(p_manifest manifest) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO version_scan (manifest_id, package_id, digest, state, components, paths, unreadable_files,
		unreadable_paths)
	SELECT p_manifest.id, p_manifest.package_id, s.digest, s.state, s.components, s.paths, s.unreadable_files,
		s.unreadable_paths
	FROM version_scan s WHERE s.digest = p_manifest.digest AND s.state = 'done'
	AND NOT EXISTS (SELECT FROM manifest_missing_blob b WHERE b.manifest_id = p_manifest.id)
	AND NOT EXISTS (SELECT FROM manifest_foreign_layers(p_manifest))
	LIMIT 1 ON CONFLICT DO NOTHING;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	PERFORM trust_mark(p_manifest.package_id, p_manifest.id);
	RETURN true;
END $$;

-- Queues the first scan of an image. If its package already has 20 of its owner's newest urgent jobs, the scan is
-- background work, so that a bulk push does not delay the owner's other packages.
CREATE OR REPLACE FUNCTION scan_enqueue(p_manifest_id bigint, p_pushed boolean) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	m manifest;
	queued boolean;
BEGIN
	IF NOT EXISTS (SELECT FROM scanner) THEN
		RETURN;
	END IF;
	-- A job is deleted together with the insertion of its result, so it must be checked first.
	queued := EXISTS (SELECT FROM scan_job WHERE manifest_id = p_manifest_id AND type = 'read');
	IF EXISTS (SELECT FROM version_scan WHERE manifest_id = p_manifest_id) THEN
		RETURN;
	END IF;
	SELECT * INTO m FROM manifest WHERE id = p_manifest_id AND deleted_at IS NULL;
	IF NOT FOUND THEN
		RETURN;
	ELSIF p_pushed THEN
		p_pushed := (SELECT count(*) < 20
			FROM (SELECT j.manifest_id FROM scan_job j WHERE j.priority = :PRIORITY_PUSH
				AND j.account_id = (SELECT p.namespace_id FROM package p WHERE p.id = m.package_id)
				ORDER BY j.turn DESC LIMIT 200) j
			WHERE (SELECT l.package_id FROM manifest l WHERE l.id = j.manifest_id) = m.package_id);
	END IF;
	IF queued THEN
		PERFORM scan_job_add(m, 'read', p_pushed);
	ELSIF NOT scan_copy(m) THEN
		PERFORM scan_job_add(m, 'read', p_pushed);
	END IF;
END $$;

-- Queues the verification of an attachment. Old ones are background work, because a new signer queues all of them.
--
-- A running job suffices: attachment_finish() discards its result if the signers have changed. The lock makes
-- that check wait for the caller's transaction.
CREATE OR REPLACE FUNCTION verify_enqueue(p_manifest_id bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF NOT EXISTS (SELECT FROM scanner) THEN
		RETURN;
	END IF;
	PERFORM FROM scan_job WHERE manifest_id = p_manifest_id AND type = 'verify' FOR KEY SHARE SKIP LOCKED;
	IF NOT FOUND THEN
		PERFORM scan_job_add(m, 'verify', m.created_at > now() - interval '1 hour')
		FROM manifest m WHERE m.id = p_manifest_id AND m.deleted_at IS NULL;
	END IF;
END $$;

-- Queues the images of a version again, and its failed verifications. Returns the number of images, -1 without a
-- scanner, or NULL if the package has no such version.
CREATE OR REPLACE FUNCTION scan_request(p_package_id bigint, p_manifest_id bigint)
RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	m manifest;
	images integer := 0;
BEGIN
	IF NOT EXISTS (SELECT FROM manifest WHERE id = p_manifest_id AND package_id = p_package_id
		AND deleted_at IS NULL) THEN
		RETURN NULL;
	ELSIF NOT EXISTS (SELECT FROM scanner) THEN
		RETURN -1;
	END IF;
	FOR m IN SELECT * FROM manifest WHERE id = ANY (ARRAY(SELECT version_images(p_manifest_id))) ORDER BY id LOOP
		IF NOT scan_reject(m) THEN
			PERFORM scan_job_add(m, 'read', true);
		END IF;
		images := images + 1;
	END LOOP;
	PERFORM attachments_retry(p_manifest_id);
	RETURN images;
END $$;

-- Creates a match job for components that have had none for this database. Returns NULL if there are none.
CREATE OR REPLACE FUNCTION scan_match_create(p_built_at timestamptz)
RETURNS scan_job LANGUAGE plpgsql SET enable_bitmapscan = off AS $$
DECLARE
	due_distro integer;
	ids integer[];
	j scan_job;
BEGIN
	SELECT distro_id INTO due_distro FROM component_match WHERE tried_with < p_built_at ORDER BY tried_with LIMIT 1;
	IF NOT FOUND THEN
		RETURN NULL;
	END IF;
	PERFORM scan_components_lock();
	ids := ARRAY(SELECT s.id FROM (
			SELECT c.id, sum(octet_length(c.record::text) + 40) OVER (ORDER BY c.id) AS bytes
			FROM component c WHERE c.id = ANY (ARRAY(SELECT component_id FROM component_match
				WHERE distro_id = due_distro
					AND tried_with < p_built_at ORDER BY tried_with LIMIT 2000))) s
		WHERE s.bytes <= 4000000 ORDER BY s.id);
	IF ids = '{}' THEN
		RETURN NULL;
	END IF;
	UPDATE component_match SET tried_with = p_built_at WHERE component_id = ANY (ids);
	INSERT INTO scan_job (type, priority, components, database_built_at)
	VALUES ('match', 2, ids, p_built_at) RETURNING * INTO j;
	RETURN j;
END $$;

-- Locks the next job of a priority that a scanner with this database can run.
CREATE OR REPLACE FUNCTION scan_job_next(p_priority integer, p_built_at timestamptz)
RETURNS scan_job LANGUAGE plpgsql SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	j scan_job;
BEGIN
	IF p_built_at IS NULL THEN
		SELECT * INTO j FROM scan_job WHERE priority = p_priority AND lease IS NULL AND type = 'verify'
		ORDER BY turn, id LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED;
		RETURN j;
	END IF;
	SELECT * INTO j FROM scan_job WHERE priority = p_priority AND lease IS NULL AND due_at <= clock_timestamp()
	AND (type <> 'match' OR database_built_at <= p_built_at)
	ORDER BY turn, id LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED;
	IF NOT FOUND AND p_priority = :PRIORITY_MATCH THEN
		RETURN scan_match_create(p_built_at);
	END IF;
	RETURN j;
END $$;

-- The members of a job that depend on its type. Returns NULL if the job has become unnecessary.
CREATE OR REPLACE FUNCTION scan_job_members(p_job scan_job) RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
	m manifest;
	members jsonb := '{}';
BEGIN
	IF p_job.type = 'match' THEN
		RETURN (SELECT jsonb_build_object('distro', (SELECT d.record FROM distro d WHERE d.id = s.distro_id),
				'components', s.list)
			FROM (SELECT min(c.distro_id) AS distro_id,
					jsonb_agg(jsonb_build_object('id', c.id, 'record', c.record)
						ORDER BY c.id) AS list
				FROM component c WHERE c.id = ANY (p_job.components)) s
			WHERE s.list IS NOT NULL);
	END IF;
	SELECT * INTO m FROM manifest WHERE id = p_job.manifest_id AND deleted_at IS NULL;
	IF NOT EXISTS (SELECT FROM package WHERE id = m.package_id AND deleted_at IS NULL) THEN
		RETURN NULL;
	ELSIF p_job.type = 'verify' THEN
		members := attachment_job(m.id);
	ELSIF NOT EXISTS (SELECT FROM version_scan WHERE manifest_id = m.id) THEN
		PERFORM FROM manifest WHERE id = m.id FOR KEY SHARE SKIP LOCKED;
		IF FOUND THEN
			members := CASE WHEN NOT scan_copy(m) THEN members END;
		END IF;
	END IF;
	RETURN members || jsonb_build_object('media_type', m.media_type,
		'digest', CASE m.algorithm WHEN :DIGEST_SHA256 THEN 'sha256:' ELSE 'sha512:' END
			|| encode(m.digest, 'hex'));
END $$;

-- Leases the next job and returns it as the protocol describes it. Returns NULL if none is waiting, and JSON null if it
-- only deleted an unnecessary one: the caller then tries again, in a new transaction.
CREATE OR REPLACE FUNCTION scan_job_take(p_scanner_id bigint, p_built_at timestamptz, p_programs jsonb,
	p_lease interval)
RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
	rank integer;
	j scan_job;
	members jsonb;
BEGIN
	PERFORM scanner_seen(p_scanner_id, p_lease), scanner_report(p_scanner_id, p_built_at, p_programs);
	IF NOT adopted() THEN
		RAISE EXCEPTION 'the database is not adopted' USING ERRCODE = 'PH503';
	END IF;
	FOREACH rank IN ARRAY CASE WHEN (SELECT last_value % 4 = 3 FROM scan_turn)
		THEN ARRAY[2, 3, 4, 0, 1] ELSE ARRAY[0, 1, 2, 3, 4] END LOOP
		j := scan_job_next(rank, p_built_at);
		EXIT WHEN j.id IS NOT NULL;
	END LOOP;
	IF j.id IS NULL THEN
		RETURN NULL;
	END IF;
	members := scan_job_members(j);
	IF members IS NULL THEN
		DELETE FROM scan_job WHERE id IN (SELECT id FROM scan_job WHERE id = j.id FOR UPDATE SKIP LOCKED);
		RETURN 'null';
	END IF;
	UPDATE scan_job SET lease = replace(gen_random_uuid()::text, '-', ''), scanner_id = p_scanner_id,
		lease_until = clock_timestamp() + p_lease, database_built_at = p_built_at
	WHERE id = j.id RETURNING * INTO j;
	PERFORM nextval('scan_turn');
	RETURN members || jsonb_build_object('id', j.lease, 'type', j.type,
		'lease_seconds', ceil(extract(epoch FROM p_lease)));
END $$;

-- Locks a job and its manifest, and renews the lease. Raises PH409 if the scanner does not hold the job.
CREATE OR REPLACE FUNCTION scan_job_hold(p_scanner_id bigint, p_job text, p_lease interval)
RETURNS scan_job LANGUAGE plpgsql AS $$
DECLARE
	j scan_job;
BEGIN
	PERFORM FROM manifest WHERE id = (SELECT manifest_id FROM scan_job WHERE lease = p_job) FOR KEY SHARE;
	UPDATE scan_job SET lease_until = clock_timestamp() + p_lease
	WHERE lease = p_job AND scanner_id = p_scanner_id AND lease_until > now() RETURNING * INTO j;
	IF NOT FOUND THEN
		RAISE EXCEPTION 'the scanner does not hold the job' USING ERRCODE = 'PH409';
	END IF;
	PERFORM scanner_seen(p_scanner_id, p_lease);
	RETURN j;
END $$;

-- Renews the lease, and returns a row if the job's live manifest has this digest, or with p_blob references it.
CREATE OR REPLACE FUNCTION scan_job_content(p_scanner_id bigint, p_job text, p_lease interval, p_blob boolean,
	p_algorithm smallint, p_digest bytea)
RETURNS TABLE (package_id bigint, package_name text, remote_id bigint, private boolean, bytes bytea)
LANGUAGE plpgsql AS $$
DECLARE
	j scan_job := scan_job_hold(p_scanner_id, p_job, p_lease);
BEGIN
	RETURN QUERY
	SELECT p.id, p.name::text COLLATE "default", a.cache_id, p.visibility = :VISIBILITY_PRIVATE,
		CASE WHEN NOT p_blob THEN m.bytes END
	FROM manifest m JOIN package p ON p.id = m.package_id JOIN account a ON a.id = p.namespace_id
	WHERE m.id = j.manifest_id AND m.deleted_at IS NULL AND p.deleted_at IS NULL AND CASE WHEN p_blob THEN
		EXISTS (SELECT FROM manifest_blob b
			WHERE b.manifest_id = j.manifest_id AND b.algorithm = p_algorithm AND b.digest = p_digest)
		OR EXISTS (SELECT FROM manifest_missing_blob b
			WHERE b.manifest_id = j.manifest_id AND b.algorithm = p_algorithm AND b.digest = p_digest)
		OR digest_text(p_algorithm, p_digest) IN (SELECT manifest_foreign_layers(m))
		ELSE m.algorithm = p_algorithm AND m.digest = p_digest END;
END $$;

-- Ends a locked job that has failed. A match job is split in halves, and a single component keeps its findings. A
-- failed rescan keeps the previous result and records its error. A read job is retried after a delay if p_retry is set
-- or a cache lacks blobs.
CREATE OR REPLACE FUNCTION scan_job_fail(p_job scan_job, p_error text, p_retry boolean)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	half integer := cardinality(p_job.components) / 2;
	m manifest;
BEGIN
	SELECT * INTO m FROM manifest WHERE id = p_job.manifest_id AND deleted_at IS NULL;
	IF p_job.type = 'match' AND half > 0 THEN
		INSERT INTO scan_job (type, priority, components, database_built_at)
		VALUES ('match', 2, p_job.components[:half], p_job.database_built_at),
			('match', 2, p_job.components[half + 1:], p_job.database_built_at);
	ELSIF p_job.type = 'verify' AND m.id IS NOT NULL THEN
		PERFORM attachment_finish(m.id, jsonb_build_object('error', p_error));
	ELSIF m.id IS NOT NULL THEN
		INSERT INTO version_scan AS s (manifest_id, package_id, digest, state, error)
		VALUES (m.id, m.package_id, m.digest, 'failed', p_error)
		ON CONFLICT (manifest_id) DO UPDATE SET error = excluded.error,
			scanned_at = CASE s.state WHEN 'failed' THEN now() ELSE s.scanned_at END
		WHERE s.error IS DISTINCT FROM excluded.error;
		IF FOUND THEN
			PERFORM trust_mark(m.package_id, m.id);
		ELSE
			UPDATE version_scan SET repeated_at = now() WHERE manifest_id = m.id AND state = 'failed';
		END IF;
		INSERT INTO scan_job (type, manifest_id, account_id, priority, failures, due_at)
		SELECT 'read', m.id, p_job.account_id, 3, least(p_job.failures + 1, 100),
			now() + retry_delay('1 minute', p_job.failures, '24 hours')
		WHERE p_retry OR EXISTS (SELECT FROM manifest_missing_blob b WHERE b.manifest_id = m.id);
	END IF;
	DELETE FROM scan_job WHERE id = p_job.id;
END $$;

-- Returns expired jobs to the queue, or fails them at their third expiry. Returns their number.
CREATE OR REPLACE FUNCTION scan_leases_expire() RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	j scan_job;
	expired integer := 0;
BEGIN
	FOR j IN SELECT * FROM scan_job WHERE lease IS NOT NULL AND lease_until <= now() LIMIT 100
		FOR UPDATE SKIP LOCKED LOOP
		PERFORM FROM manifest WHERE id = j.manifest_id FOR KEY SHARE SKIP LOCKED;
		CONTINUE WHEN NOT FOUND AND EXISTS (SELECT FROM manifest WHERE id = j.manifest_id);
		IF EXISTS (SELECT FROM registry_mode WHERE mode <> :MODE_NORMAL) THEN
			PERFORM scan_job_requeue(j.id);		-- the scanner was not allowed to renew it
		ELSIF j.tries < 2 THEN
			UPDATE scan_job SET tries = tries + 1 WHERE id = j.id;
			PERFORM scan_job_requeue(j.id);
		ELSE
			PERFORM scan_job_fail(j, 'the scanner stopped responding in three attempts', false);
		END IF;
		expired := expired + 1;
	END LOOP;
	RETURN expired;
END $$;

-- Whether scans_maintain() may have work.
CREATE OR REPLACE FUNCTION scans_pending() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM scan_progress p WHERE p.changed_after IS NOT NULL OR p.sweep_at <= now()
		OR EXISTS (SELECT FROM component_change) OR scan_rematch_due()
		OR EXISTS (SELECT FROM scan_job WHERE lease IS NOT NULL AND lease_until <= now()));
END $$;

-- One bounded step of the keeper's work on scans. Returns a positive number if it did any.
CREATE OR REPLACE FUNCTION scans_maintain() RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	done integer;
BEGIN
	IF NOT scans_pending() OR NOT adopted() THEN
		RETURN 0;
	END IF;
	PERFORM FROM scan_progress FOR UPDATE SKIP LOCKED;
	IF NOT FOUND THEN
		RETURN 0;
	END IF;
	done := scan_leases_expire();
	IF done = 0 THEN
		done := scan_changes_spread();
	END IF;
	IF done = 0 THEN
		done := scan_rematch_spread();
	END IF;
	IF done = 0 THEN
		done := components_sweep();
	END IF;
	RETURN done;
END $$;
