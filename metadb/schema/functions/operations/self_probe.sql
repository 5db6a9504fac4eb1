-- The state of the probe, with which the gateways test the registry as a client does (gateway/probe/README.md).

-- Whether a target's failures count. Many servers cannot reach their own public address, so it counts only after a
-- check has passed there.
CREATE OR REPLACE FUNCTION self_probe_counts(p self_probe) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
	SELECT NOT p.is_public OR p.passed_at IS NOT NULL
$$;

-- Starts a check. `challenge` is NULL if none is needed or possible: another gateway has just passed one, the registry
-- is in maintenance mode, or the database accepts no writes. The last two are problems of their own.
CREATE OR REPLACE FUNCTION self_probe_begin(p_target text, p_public boolean, p_site text, p_interval interval,
	OUT challenge text, OUT proof text, OUT credential text, OUT counts boolean) LANGUAGE plpgsql AS $$
DECLARE
	p self_probe;
	mode integer := (SELECT m.mode FROM registry_mode m);
BEGIN
	counts := true;
	IF write_obstacle() IS NOT NULL THEN
		RETURN;
	END IF;
	PERFORM set_config('synchronous_commit', 'off', true);
	DELETE FROM self_probe WHERE target IN (SELECT s.target FROM self_probe s
		WHERE s.identity <> database_identity() OR s.target <> p_target AND s.expires_at < now()
			- CASE WHEN s.site = p_site THEN interval '1 hour' ELSE interval '30 days' END
		FOR UPDATE SKIP LOCKED);
	INSERT INTO self_probe AS s (target, is_public, site, identity, expires_at)
	VALUES (p_target, p_public, p_site, database_identity(), now() + 2 * p_interval + interval '1 minute')
	ON CONFLICT (target) DO UPDATE SET site = p_site, expires_at = excluded.expires_at,
		-- Failures before a pause do not add to those after it.
		failing_since = CASE WHEN s.failed OR s.expires_at > now() THEN s.failing_since END
	RETURNING * INTO p;
	counts := self_probe_counts(p);
	IF mode <> :MODE_MAINTENANCE
		AND (p.step IS NULL AND p.passed_at BETWEEN now() - 0.9 * p_interval AND now()) IS NOT TRUE THEN
		INSERT INTO self_probe_attempt AS a (operation)
		VALUES (CASE WHEN p_site = '' AND mode = :MODE_NORMAL AND adopted() THEN 'write' ELSE 'read' END)
		RETURNING a.challenge, a.proof, a.credential INTO challenge, proof, credential;
	END IF;
END $$;

-- Discards the result of a listener, once its gateway relies on the public address.
CREATE OR REPLACE FUNCTION self_probe_discard(p_target text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF write_obstacle() IS NULL THEN
		DELETE FROM self_probe WHERE target = p_target;
	END IF;
END $$;

-- Records that a client has come through a public address.
CREATE OR REPLACE FUNCTION self_probe_confirm(p_target text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF write_obstacle() IS NULL THEN
		UPDATE self_probe SET client_seen = true WHERE target = p_target AND NOT client_seen;
	END IF;
END $$;

-- The public addresses that running gateways probe. They are taken from the settings, so that a new address is known
-- before its first check, and a former one is not.
CREATE OR REPLACE FUNCTION public_addresses() RETURNS SETOF text LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF NOT pg_is_in_recovery() THEN
		RETURN QUERY SELECT DISTINCT origin FROM process_reports() r JOIN process_settings s USING (instance),
			substring(s.settings ->> 'gateway.public_url' FROM '^[^/]*//[^/]*') origin
		WHERE NOT r.stopping AND r.seen_at > now() - interval '1 minute'
		AND origin IS NOT NULL AND s.settings ->> 'gateway.probe_public_url' = 'on'
		AND s.settings ->> 'gateway.probe_interval' !~ '^0';
	END IF;
END $$;

-- What a gateway responds to a challenge. Only this database knows it.
CREATE OR REPLACE FUNCTION self_probe_proof(p_challenge text) RETURNS text LANGUAGE sql STABLE AS $$
	SELECT proof FROM self_probe_attempt WHERE challenge = p_challenge AND started_at > now() - interval '1 minute'
$$;

-- A gateway of 0.7.0 refuses the probe's login and its pull, and a proxy may pass any request to it.
CREATE OR REPLACE FUNCTION self_probe_can_log_in() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF pg_is_in_recovery() THEN
		RETURN false;
	END IF;
	RETURN NOT EXISTS (SELECT FROM process_reports() r
		WHERE NOT r.keeper AND r.version ^@ '0.7.' AND r.seen_at > now() - interval '1 minute');
END $$;

-- Accepts a check's credential once for each route that precedes self_probe_access().
CREATE OR REPLACE FUNCTION self_probe_use(p_challenge text, p_credential text, p_route text) RETURNS boolean
LANGUAGE plpgsql AS $$
BEGIN
	UPDATE self_probe_attempt SET routes = routes || p_route
	WHERE challenge = p_challenge AND credential = p_credential AND p_route <> ALL (routes);
	RETURN FOUND;
END $$;

-- The tag whose manifest a check reads. It is a random one, for the same reason as the layer below.
CREATE OR REPLACE FUNCTION self_probe_tag() RETURNS TABLE (package_id bigint, name text) LANGUAGE plpgsql AS $$
BEGIN
	RETURN QUERY SELECT * FROM (SELECT t.package_id, t.name FROM tag t ORDER BY t.package_id, t.name LIMIT 20) f
	ORDER BY random() LIMIT 1;
END $$;

-- Accepts a check's credential once, and returns the upload to write or the layer to read. Returns no row for any other
-- credential. The layer is a random one, so that a single damaged layer does not fail consecutive checks.
CREATE OR REPLACE FUNCTION self_probe_access(p_challenge text, p_credential text, p_second_site boolean)
RETURNS TABLE (upload_id text, gen bigint, package_id bigint, digest text) LANGUAGE plpgsql AS $$
DECLARE
	wanted text;
BEGIN
	UPDATE self_probe_attempt SET credential = NULL WHERE challenge = p_challenge AND credential = p_credential
	RETURNING operation INTO wanted;
	IF wanted = 'write' THEN
		SELECT * INTO upload_id, gen FROM warming_start(0, 1::smallint);
	ELSIF wanted = 'read' THEN
		-- Old layers have reached a second site's bucket. Elsewhere, layers on the disks are preferred.
		SELECT l.package_id, digest_text(b.algorithm, b.digest) INTO package_id, digest
		FROM (SELECT * FROM package_blob k ORDER BY k.package_id, k.algorithm, k.digest LIMIT 100) l
		JOIN blob b USING (algorithm, digest) LEFT JOIN object o ON o.id = b.object
		WHERE l.deleted_at IS NULL AND b.lost_at IS NULL AND b.size > 0
		AND (NOT p_second_site OR o.stored_at < now() - interval '1 hour')
		ORDER BY b.cold AND NOT p_second_site, random() LIMIT 1;
	ELSE
		RETURN;
	END IF;
	UPDATE self_probe_attempt SET gen = self_probe_access.gen,
		operation = CASE WHEN wanted = 'read' AND self_probe_access.digest IS NULL THEN 'none' ELSE wanted END
	WHERE challenge = p_challenge;
	RETURN NEXT;
END $$;

-- Records the result of a check, and deletes what it has written. p_step is NULL after a success. The step `storage`
-- becomes `write` or `read`. Returns whether the result counts.
CREATE OR REPLACE FUNCTION self_probe_finish(p_target text, p_challenge text, p_interval interval, p_step text,
	p_error text) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	a self_probe_attempt;
	ours self_probe_attempt;
	p self_probe;
BEGIN
	PERFORM set_config('synchronous_commit', 'off', true);
	FOR a IN DELETE FROM self_probe_attempt
		WHERE challenge = p_challenge OR abs(extract(epoch FROM now() - started_at)) > 600 RETURNING *
	LOOP
		IF a.gen IS NOT NULL THEN
			PERFORM warmings_cancel(a.gen);
			UPDATE instance SET dead_at = to_timestamp(-1)	-- see purge_finish()
			WHERE gen = a.gen AND dead_at IS NOT NULL;
		END IF;
		IF a.challenge = p_challenge THEN
			ours := a;
		END IF;
	END LOOP;
	SELECT * INTO p FROM self_probe WHERE target = p_target FOR NO KEY UPDATE;
	-- A failover has ended the check, or a read says nothing about the writes that have failed.
	IF ours.challenge IS NULL OR p.failed AND p.step = 'write' AND ours.operation <> 'write' THEN
		RETURN self_probe_counts(p);
	END IF;
	p.failing_since := CASE WHEN p_step IS NOT NULL AND self_probe_counts(p)
		-- A packet filter can keep a gateway from its own listener.
		AND (p_step <> 'connect' OR p.passed_at IS NOT NULL) THEN least(p.failing_since, ours.started_at) END;
	UPDATE self_probe SET checked_at = now(), passed_at = CASE WHEN p_step IS NULL THEN now() ELSE passed_at END,
		operation = ours.operation, error = p_error, failing_since = p.failing_since,
		step = CASE p_step WHEN 'storage' THEN replace(ours.operation, 'none', 'read') ELSE p_step END,
		failed = coalesce(p.failing_since <= now() - 2 * p_interval, false)
	WHERE target = p_target RETURNING * INTO p;
	RETURN self_probe_counts(p);
END $$;

-- The results of the targets that are still being probed. A failure outlasts a shutdown, until the gateways have had
-- time to check again.
CREATE OR REPLACE FUNCTION self_probe_results() RETURNS SETOF self_probe LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF NOT pg_is_in_recovery() THEN
		RETURN QUERY SELECT * FROM self_probe p
		WHERE p.checked_at IS NOT NULL AND p.identity = database_identity() AND (p.expires_at > now()
			OR p.failed AND p.checked_at = (SELECT max(s.checked_at) FROM self_probe s)
			AND NOT EXISTS (SELECT FROM process_reports() r WHERE NOT r.keeper
				AND r.seen_at > p.expires_at AND r.seen_at > r.since + interval '1 minute'));
	END IF;
END $$;

CREATE OR REPLACE FUNCTION problems_of_probe() RETURNS TABLE (code text, detail text) LANGUAGE sql STABLE AS $$
	SELECT 'probe_failed', format('the probe of %s%s has been failing since %s, at the step %s: %s',
		CASE WHEN NOT is_public THEN 'the listener of ' END, target COLLATE "default", rfc3339(failing_since),
		step, error)
	FROM self_probe_results() WHERE failed
	UNION ALL
	SELECT 'public_address_unconfirmed', CASE WHEN p.step IS NULL THEN format('%s has not been probed yet', origin)
		ELSE format('the probe of %s fails at the step %s: %s', origin, p.step, p.error) END
	FROM public_addresses() origin LEFT JOIN self_probe p ON p.target = origin AND p.identity = database_identity()
	WHERE p.passed_at IS NULL AND p.client_seen IS NOT TRUE
$$;

-- The member `probes` of the OpenAPI schema `Status`.
CREATE OR REPLACE FUNCTION self_probe_status() RETURNS json LANGUAGE sql STABLE AS $$
	SELECT coalesce(json_agg(json_build_object('kind', CASE WHEN is_public THEN 'public' ELSE 'listener' END,
		'target', target, 'state', CASE WHEN step IS NULL THEN 'passed'
			WHEN failing_since IS NULL THEN 'unused' ELSE 'failing' END,
		'operation', operation, 'checked_at', rfc3339(checked_at), 'step', step, 'error', error)
		ORDER BY NOT is_public, target), '[]')
	FROM self_probe_results() WHERE NOT is_public OR failed OR target IN (SELECT public_addresses())
$$;
