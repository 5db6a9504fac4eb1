-- Fills: uploads whose bytes come from a remote. One gateway holds a fill's lease and writes; the others read its row.
--
-- A function that takes p_claim does nothing unless that claim is still the newest. The fill's row is locked before
-- the rows in the lock order of uploads.sql.

CREATE OR REPLACE FUNCTION fill_cancel_upload(p_upload uuid) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM upload_cancel(u.id, u.package_id, u.account_id) FROM upload u WHERE u.id = p_upload;
END $$;

-- Deletes some fills that ended, or lost their gateway, over 10 minutes ago. Each new fill calls it, so the table
-- needs no periodic job. Without further fills, an abandoned upload expires like any other.
CREATE OR REPLACE FUNCTION fills_clean() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	f fill;
BEGIN
	FOR f IN SELECT * FROM fill WHERE claimed_until < now() - interval '10 minutes'
		ORDER BY claimed_until LIMIT 8 FOR UPDATE SKIP LOCKED
	LOOP
		DELETE FROM fill WHERE id = f.id;
		IF f.status = :FILL_RUNNING THEN
			PERFORM fill_cancel_upload(f.upload_id);
		END IF;
	END LOOP;
END $$;

-- Starts a fill with its upload, or finds the running one (claim 0). Returns no fill_id if the package has the blob.
-- sibling: another package of the same cache, or of an import's account, that has the blob. Raises PH503 if nothing
-- may be stored now.
CREATE OR REPLACE FUNCTION fill_claim(p_remote bigint, p_package bigint, p_algorithm smallint, p_digest bytea,
	p_size bigint, p_lease interval, p_upload_life interval, p_protection interval,
	OUT fill_id bigint, OUT claim integer, OUT sibling bigint)
LANGUAGE plpgsql AS $$
DECLARE
	r remote;
	started uuid;
BEGIN
	IF (SELECT mode FROM registry_mode WHERE one) <> :MODE_NORMAL THEN
		RAISE EXCEPTION 'the registry is read-only' USING ERRCODE = 'PH503';
	END IF;
	LOOP
		INSERT INTO fill (remote_id, package_id, algorithm, digest, size, claimed_until)
		VALUES (p_remote, p_package, p_algorithm, p_digest, p_size, now() + p_lease)
		ON CONFLICT (package_id, algorithm, digest, remote_id) WHERE status = :FILL_RUNNING DO NOTHING
		RETURNING id, fill.claim INTO fill_id, claim;
		EXIT WHEN FOUND;
		SELECT f.id, 0 INTO fill_id, claim FROM fill f WHERE f.package_id = p_package
		AND f.algorithm = p_algorithm AND f.digest = p_digest AND f.remote_id = p_remote
		AND f.status = :FILL_RUNNING;
		IF FOUND THEN
			RETURN;
		END IF;
	END LOOP;
	-- This check follows the insert, because a fill may have committed while the insert waited for it.
	IF NOT (blob_promise(p_package, p_algorithm, p_digest, p_protection)).lost THEN
		DELETE FROM fill WHERE id = fill_id;
		fill_id := NULL;
		claim := NULL;
		RETURN;
	END IF;
	SELECT * INTO r FROM remote WHERE id = p_remote;
	IF NOT FOUND THEN
		RAISE EXCEPTION 'remote % no longer exists', p_remote USING ERRCODE = 'PH404';
	END IF;
	started := (upload_start(ROW(r.account_id, NULL, NULL, NULL)::actor, r.account_id, NULL, p_package, true,
		p_algorithm, p_upload_life)).upload_id;
	UPDATE fill SET upload_id = started WHERE id = fill_id;
	IF r.mode = :REMOTE_CACHE OR remote_importing(r) THEN
		SELECT l.package_id INTO sibling FROM package_blob l
		WHERE l.algorithm = p_algorithm AND l.digest = p_digest
		AND CASE WHEN (SELECT p.namespace_id = r.account_id AND p.deleted_at IS NULL FROM package p
			WHERE p.id = l.package_id) THEN link_served(l) END LIMIT 1;
	END IF;
	PERFORM fills_clean();
END $$;

-- Takes over a fill whose lease has expired, and returns the new claim or NULL. The upload's new version stops the
-- former writer.
CREATE OR REPLACE FUNCTION fill_take_over(p_fill bigint, p_lease interval) RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	f fill;
BEGIN
	UPDATE fill SET claim = claim + 1, claimed_until = now() + p_lease
	WHERE id = p_fill AND status = :FILL_RUNNING AND claimed_until <= now() RETURNING * INTO f;
	UPDATE upload SET version = version + 1 WHERE id = f.upload_id;
	RETURN f.claim;
END $$;

-- Sets the lease, and the size once it is known. A crash of PostgreSQL may lose this, which only causes a takeover.
CREATE OR REPLACE FUNCTION fill_renew(p_fill bigint, p_claim integer, p_size bigint, p_lease interval)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM set_config('synchronous_commit', 'off', true);
	UPDATE fill SET claimed_until = now() + p_lease, size = greatest(size, p_size)
	WHERE id = p_fill AND claim = p_claim AND status = :FILL_RUNNING;
	RETURN FOUND;
END $$;

CREATE OR REPLACE FUNCTION fill_fail(p_fill bigint, p_claim integer, p_status smallint, p_state smallint,
	p_retry_after integer, p_message text)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	f fill;
BEGIN
	UPDATE fill SET status = p_status, state = p_state, retry_after = p_retry_after, message = p_message,
		claimed_until = now()
	WHERE id = p_fill AND claim = p_claim AND status = :FILL_RUNNING RETURNING * INTO f;
	PERFORM fill_cancel_upload(f.upload_id);
	RETURN f.id IS NOT NULL;
END $$;

-- Links the blob, and makes it a reference of the manifests that were missing it. The bytes are those of the upload at
-- p_version, whose digest the caller has verified, or else those of the package p_sibling. With p_complete, it queues a
-- job for the other blobs of the newest such manifest. Raises PH409 after a takeover, and PH404 if the sibling has lost
-- the blob.
CREATE OR REPLACE FUNCTION fill_commit(p_fill bigint, p_claim integer, p_version bigint, p_sibling bigint,
	p_complete boolean, p_protection interval)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	f fill;
	newest bigint;
BEGIN
	UPDATE fill SET status = :FILL_STORED, claimed_until = now()
	WHERE id = p_fill AND claim = p_claim AND status = :FILL_RUNNING RETURNING * INTO f;
	IF NOT FOUND THEN
		RAISE EXCEPTION 'fill % was taken over', p_fill USING ERRCODE = 'PH409';
	END IF;
	IF p_sibling IS NOT NULL THEN
		PERFORM fill_cancel_upload(f.upload_id);
		IF blob_mount(NULL, NULL, NULL, f.package_id, true, p_sibling, f.algorithm, f.digest,
			      p_protection) IS NULL THEN
			RAISE EXCEPTION 'package % no longer has the blob', p_sibling USING ERRCODE = 'PH404';
		END IF;
	ELSIF (upload_commit(f.upload_id, p_version, f.package_id, '{}', '{}', '{}', '{}', '{}', '{}', f.algorithm,
			     f.digest, p_protection)).status <> 0 THEN
		RAISE EXCEPTION 'the upload of fill % has changed', p_fill USING ERRCODE = 'PH409';
	END IF;
	SELECT max(b.manifest_id) INTO newest FROM manifest_missing_blob b
	WHERE b.package_id = f.package_id AND b.algorithm = f.algorithm AND b.digest = f.digest
	AND (SELECT m.deleted_at IS NULL FROM manifest m WHERE m.id = b.manifest_id);
	PERFORM manifest_blob_arrived(f.package_id, f.algorithm, f.digest);
	IF p_complete AND cache_awaits_blobs(newest) THEN
		PERFORM remote_job_complete(f.remote_id, (SELECT name FROM package WHERE id = f.package_id), newest);
	END IF;
END $$;
