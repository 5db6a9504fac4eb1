-- The webhook delivery queue: claiming the next message and recording the result. hook.look_at holds a webhook's state:
--
--   -infinity   queued: it may have a message that is ready
--   a time      checked at that time, after a back-off, for a retry, or in case the sending keeper has died
--   infinity    idle until a row of hook_told refers to it
--
-- The cost of a claim is therefore independent of the number of waiting webhooks.

-- Queues the webhooks that have new messages, and those whose look_at time has come.
CREATE OR REPLACE FUNCTION hooks_queue() RETURNS void LANGUAGE plpgsql
SET enable_hashjoin = off SET enable_mergejoin = off AS $$	-- these joins would scan all webhooks
DECLARE
	told bigint[];
BEGIN	-- separate statements, so that the second sees the changes that were committed before the rows were locked
	WITH gone AS (DELETE FROM hook_told t WHERE t.ctid = ANY (ARRAY(SELECT l.ctid FROM hook_told l
			JOIN hook h ON h.id = l.hook_id LIMIT 500 FOR NO KEY UPDATE SKIP LOCKED))
		RETURNING t.hook_id)
	SELECT array_agg(DISTINCT g.hook_id) INTO told FROM gone g;
	UPDATE hook h SET look_at = CASE WHEN greatest(h.rests_until, h.claimed_until) > now()
		THEN greatest(h.rests_until, h.claimed_until) ELSE '-infinity' END
	WHERE h.id = ANY (told) AND h.look_at > '-infinity';
	UPDATE hook h SET look_at = '-infinity' WHERE h.id = ANY (ARRAY(SELECT l.id FROM hook l
		WHERE l.look_at > '-infinity' AND l.look_at <= now() ORDER BY l.look_at LIMIT 500
		FOR NO KEY UPDATE SKIP LOCKED));
END $$;

-- Returns the queued webhook that has waited longest, among those that responded quickly last time (`soon`) or among
-- the others. It excludes the given webhooks, owners and receivers (sorted). If excluded receivers fill the front of
-- the queue, it returns any webhook with another receiver.
CREATE OR REPLACE FUNCTION hook_oldest(soon boolean, tried bigint[], owners bigint[], receivers text[],
	OUT which bigint, OUT since timestamptz)
LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	SELECT w.id, w.rests_until INTO which, since
	FROM (SELECT h.id, h.rests_until, h.receiver FROM hook h WHERE h.look_at = '-infinity' AND h.answers = soon
		AND coalesce(h.account_id, 0) <> ALL (owners) AND h.id <> ALL (tried)
		ORDER BY h.rests_until LIMIT 100) w
	WHERE w.receiver <> ALL (receivers) LIMIT 1;
	IF which IS NULL AND cardinality(receivers) > 0 THEN
		SELECT l.id, l.rests_until INTO which, since FROM generate_series(0, cardinality(receivers)) i
		CROSS JOIN LATERAL (SELECT h.id, h.rests_until FROM hook h WHERE h.look_at = '-infinity'
			AND h.answers = soon AND h.receiver > coalesce(receivers[i], '')
			AND h.receiver < coalesce(receivers[i + 1], chr(1114111))
			AND coalesce(h.account_id, 0) <> ALL (owners) AND h.id <> ALL (tried)
			ORDER BY h.receiver LIMIT 1) l
		LIMIT 1;
	END IF;
END $$;

-- Chooses the next webhook, or returns NULL. At most 4 requests per owner and 8 per receiver are in flight, or one more
-- if two keepers claim at the same moment. Owners with no request in flight come first. With `soon`, it considers only
-- receivers that responded quickly last time.
CREATE OR REPLACE FUNCTION hook_next(soon boolean, tried bigint[]) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
	asked bigint[];		-- the owner of each webhook with a request in flight
	owners bigint[];
	receivers text[];
	quick record;
	other record;
BEGIN
	asked := ARRAY(SELECT coalesce(l.account_id, 0) FROM hook l
		WHERE l.claimed_until > '-infinity' AND l.claimed_until > now());
	receivers := ARRAY(SELECT l.receiver FROM hook l WHERE l.claimed_until > '-infinity' AND l.claimed_until > now()
		GROUP BY l.receiver HAVING count(*) >= 8 ORDER BY l.receiver);
	FOR most IN 1..2 LOOP
		owners := CASE most WHEN 1 THEN asked
			ELSE ARRAY(SELECT o FROM unnest(asked) o GROUP BY o HAVING count(*) >= 4) END;
		SELECT * INTO quick FROM hook_oldest(true, tried, owners, receivers);
		IF NOT soon THEN
			SELECT * INTO other FROM hook_oldest(false, tried, owners, receivers);
			IF quick.which IS NULL OR other.since < quick.since THEN
				quick := other;
			END IF;
		END IF;
		EXIT WHEN quick.which IS NOT NULL;
	END LOOP;
	RETURN quick.which;
END $$;

-- Returns a webhook's first message that is ready. Messages about one package are sent in order. Pings and redeliveries
-- are sent even if the webhook is inactive. Thousands may be pending, so the query must use an index that has them in
-- order.
CREATE OR REPLACE FUNCTION hook_message(h hook) RETURNS hook_delivery LANGUAGE plpgsql STABLE
SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	d hook_delivery;
BEGIN
	IF NOT hook_enabled(h) THEN
		RETURN NULL;
	END IF;
	-- Problems overtake the events of packages, which can occupy a chat service for more than an hour.
	IF h.active AND h.events @> '{problem}' THEN
		SELECT w.* INTO d FROM hook_delivery w WHERE w.hook_id = h.id AND w.package_id = 0
		AND w.next_at IS NOT NULL ORDER BY w.id LIMIT 1;
		IF d.next_at <= now() AND d.event <> 'heartbeat' THEN
			RETURN d;
		END IF;
	END IF;
	SELECT w.* INTO d FROM hook_delivery w WHERE w.hook_id = h.id AND w.next_at <= now()
	AND (h.active OR w.package_id IS NULL)
	AND (w.event <> 'heartbeat' OR w.created_at > now() - interval '30 seconds')
	AND NOT EXISTS (SELECT FROM hook_delivery b WHERE b.hook_id = h.id AND b.package_id = w.package_id
		AND b.id < w.id AND b.next_at IS NOT NULL OFFSET 0)	-- a join would read all of them
	ORDER BY w.id LIMIT 1;
	RETURN d;
END $$;

-- Claims a message for a keeper to send; id is NULL if none is ready. The claim excludes other senders from the webhook
-- for two minutes, because DNS lookups can be slow. With `soon`, it considers only receivers that responded quickly
-- last time, so that slow ones do not occupy all senders. Without p_services, it skips chat messages and heartbeats.
CREATE OR REPLACE FUNCTION hook_claim_message(soon boolean, p_services boolean, OUT id bigint, OUT hook_id bigint,
	OUT guid text, OUT event text, OUT payload text, OUT url text, OUT secret text, OUT format smallint,
	OUT form boolean, OUT insecure boolean, OUT target_type text, OUT target_id bigint, OUT answers boolean,
	OUT service text, OUT language text, OUT origin text)
LANGUAGE plpgsql AS $$
#variable_conflict use_column
DECLARE
	tried bigint[] := '{}';
	h hook;
	d hook_delivery;
	began timestamptz := clock_timestamp();
BEGIN
	PERFORM hooks_queue();
	IF outbound_paused() THEN
		RETURN;
	END IF;
	LOOP
		tried := tried || hook_next(soon, tried);
		IF tried[cardinality(tried)] IS NULL OR clock_timestamp() > began + interval '1 second' THEN
			RETURN;
		END IF;
		SELECT l.* INTO h FROM hook l WHERE l.id = tried[cardinality(tried)] AND l.look_at = '-infinity'
		AND (p_services OR l.service IS NULL)
		FOR NO KEY UPDATE SKIP LOCKED;	-- inserting a message takes a key share lock
		CONTINUE WHEN NOT FOUND;
		d := hook_message(h);
		EXIT WHEN d.id IS NOT NULL;
		-- Check at most every 5 seconds, or thousands of pending messages would be read for each one that is
		-- ready.
		UPDATE hook l SET look_at = coalesce((SELECT greatest(min(w.next_at), now() + interval '5 seconds')
			FROM hook_delivery w WHERE w.hook_id = h.id AND w.next_at > now()
			AND (h.active OR w.package_id IS NULL) HAVING count(*) > 0), 'infinity')
		WHERE l.id = h.id;
	END LOOP;
	IF d.sent_at IS NOT NULL THEN	-- a redelivery precedes the retry that it may make unnecessary
		d := coalesce((SELECT w FROM hook_delivery w WHERE w.hook_id = h.id AND w.package_id IS NULL
			AND w.next_at <= now() AND w.guid = d.guid AND w.sent_at IS NULL ORDER BY w.id LIMIT 1), d);
	END IF;
	UPDATE hook l SET claimed_until = now() + interval '2 minutes', look_at = now() + interval '2 minutes'
	WHERE l.id = h.id;
	UPDATE hook_delivery w SET tries = w.tries + 1 WHERE w.id = d.id;
	SELECT d.id, h.id, d.guid::text, d.event, hook_payload(h, d.payload, h.creator_id, h.limited),
		coalesce(nullif(h.secret_url, ''), h.url), h.secret, h.format, h.form, h.insecure,
		CASE WHEN h.account_id IS NULL THEN 'business' WHEN h.package_id IS NULL THEN 'organization'
			ELSE 'package' END,
		coalesce(h.package_id, h.account_id, 0), h.answers, h.service, coalesce(h.language, 'en'), h.origin
	INTO id, hook_id, guid, event, payload, url, secret, format, form, insecure, target_type, target_id,
		answers, service, language, origin;
END $$;

-- Moves the previous attempt of a message to hook_attempt, and returns the ID for the new one. A webhook keeps 1,000
-- such attempts, with shortened responses.
CREATE OR REPLACE FUNCTION hook_archive_attempt(d hook_delivery) RETURNS bigint LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO hook_attempt (hook_id, id, delivery_id, tries, sent_at, duration_ms, status, answer_headers, answer)
	VALUES (d.hook_id, coalesce(d.attempt_id, d.id), d.id, d.tries - 1, d.sent_at, d.duration_ms, d.status,
		CASE WHEN octet_length(d.answer_headers) <= 2000 THEN d.answer_headers END, left(d.answer, 2000));
	DELETE FROM hook_attempt a WHERE a.hook_id = d.hook_id AND a.id = ANY (ARRAY(SELECT o.id FROM hook_attempt o
		WHERE o.hook_id = d.hook_id AND o.id <= (SELECT l.id FROM hook_attempt l WHERE l.hook_id = d.hook_id
			ORDER BY l.id DESC OFFSET 1000 LIMIT 1) FOR UPDATE SKIP LOCKED));
	RETURN nextval(pg_get_serial_sequence('hook_delivery', 'id'));
END $$;

-- Ends the retries of a message whose redelivery has arrived. A message that was never attempted stays queued, because
-- it must still follow the earlier ones about its package.
CREATE OR REPLACE FUNCTION hook_cancel_retries(p_redelivery hook_delivery) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE hook_delivery w SET next_at = NULL WHERE w.hook_id = p_redelivery.hook_id AND w.next_at IS NOT NULL
	AND w.guid = p_redelivery.guid AND w.sent_at IS NOT NULL;
	-- Otherwise the message would count as abandoned, and be sent again.
	UPDATE hook_problem t SET delivery_id = p_redelivery.id WHERE t.hook_id = p_redelivery.hook_id
	AND (SELECT w.guid = p_redelivery.guid FROM hook_delivery w WHERE w.id = t.delivery_id);
END $$;

-- Records the result of an attempt. The webhook backs off if its receiver is unreachable or busy, and after any three
-- consecutive failures; otherwise messages about other packages continue. A rejected message is abandoned after four
-- attempts, because it blocks later ones about its package. Status 500 can be caused by the message or by the receiver;
-- the delivery of other messages shows which.
CREATE OR REPLACE FUNCTION hook_sent(which bigint, its_status integer, took integer, headers text, body text)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	h hook;
	d hook_delivery;
	arrived boolean := its_status BETWEEN 200 AND 299;
	-- the receiver, or a proxy in front of it, is unreachable or busy
	away boolean := its_status IN (0, 404, 408, 425, 429, 502, 503, 504);
	pause interval;
	rest interval := '0';
BEGIN	-- lock the webhook first, as claims and deletions do
	SELECT * INTO h FROM hook l WHERE l.id = (SELECT w.hook_id FROM hook_delivery w WHERE w.id = which)
	FOR NO KEY UPDATE;
	SELECT * INTO d FROM hook_delivery w WHERE w.id = which FOR UPDATE;
	pause := retry_delay('10 seconds', d.tries - 1, CASE WHEN away THEN interval '5 minutes' ELSE '1 hour' END);
	IF d.sent_at IS NOT NULL THEN
		d.attempt_id := hook_archive_attempt(d);
	END IF;
	UPDATE hook_delivery w SET sent_at = now(), status = its_status, duration_ms = took, answer_headers = headers,
		answer = body, attempt_id = d.attempt_id, next_at = CASE WHEN arrived OR h.service = 'heartbeat'
			OR ((d.redelivery OR d.event = 'ping') AND (h.service IS NULL OR its_status <> 429))
			OR d.created_at < now() - interval '1 day'
			OR (NOT away AND d.tries >= CASE its_status WHEN 500 THEN 10 ELSE 4 END)
			THEN NULL ELSE now() + pause END
	WHERE w.id = which;
	IF arrived AND d.redelivery THEN
		PERFORM hook_cancel_retries(d);
	END IF;
	IF NOT arrived AND (away OR h.failures >= 2) THEN
		rest := retry_delay('10 seconds', h.failures, '5 minutes');
	ELSIF h.service IS NOT NULL THEN	-- DingTalk and WeCom allow 20 messages a minute, and Slack one a second
		rest := CASE WHEN h.service IN ('dingtalk', 'wecom') THEN '3.1 seconds' ELSE '1 second' END::interval;
	END IF;
	UPDATE hook l SET failures = CASE WHEN arrived THEN 0 ELSE l.failures + 1 END, rests_until = now() + rest,
		claimed_until = '-infinity', answers = its_status <> 0 AND took < 1000,
		look_at = CASE WHEN rest > interval '0' THEN now() + rest
			WHEN EXISTS (SELECT FROM hook_delivery w WHERE w.hook_id = h.id AND w.next_at IS NOT NULL)
			THEN '-infinity' ELSE 'infinity' END
	WHERE l.id = h.id;
	IF arrived AND h.failures > 0 THEN	-- the receiver has recovered
		UPDATE hook_delivery w SET next_at = now() WHERE w.hook_id = h.id AND w.next_at > now()
		AND (w.status IN (0, 404, 408, 425, 429) OR w.status >= 500);
		-- It must still learn the state of each problem whose last message was abandoned.
		UPDATE hook_delivery w SET next_at = now() WHERE w.next_at IS NULL AND w.status / 100 <> 2
		AND w.id = ANY (ARRAY(SELECT t.delivery_id FROM hook_problem t WHERE t.hook_id = h.id));
		INSERT INTO hook_told SELECT h.id WHERE FOUND;
	END IF;
END $$;

-- Follows hook_sent() if the response had Retry-After. It can lengthen the webhook's back-off, to at most an hour.
CREATE OR REPLACE FUNCTION hook_postpone(p_delivery bigint, p_seconds bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	resume_at timestamptz := now() + least(p_seconds, 3600) * interval '1 second';
BEGIN
	UPDATE hook h SET rests_until = resume_at, look_at = resume_at
	WHERE h.id = (SELECT d.hook_id FROM hook_delivery d WHERE d.id = p_delivery) AND h.rests_until < resume_at;
	UPDATE hook_delivery d SET next_at = resume_at WHERE d.id = p_delivery AND d.next_at < resume_at;
END $$;

-- Changes with every restore, but not with a restart or a failover. A restore of files sets packhouse.restored.
CREATE OR REPLACE FUNCTION database_identity() RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN concat_ws(' ', server_system(), current_database(), 'hook'::regclass::oid,
		current_setting('packhouse.restored', true));
END $$;

-- With the delays of the keeper's jobs, this yields a call in every minute, also after a step of the clock.
CREATE OR REPLACE FUNCTION hook_heartbeat_due(h hook) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT coalesce((SELECT abs(extract(epoch FROM now() - d.created_at)) >= 50 FROM hook_delivery d
		WHERE d.hook_id = h.id ORDER BY d.id DESC LIMIT 1), true)
$$;

-- A gateway that restarts forgets its failed requests. A withheld heartbeat then waits for a success, or for five
-- minutes, in which further failures would be reported again.
CREATE OR REPLACE FUNCTION heartbeat_awaits_success(h hook) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT EXISTS (SELECT FROM problem_report r WHERE r.code IN ('pulls_failing', 'pushes_failing')
		AND r.reported_at BETWEEN now() - interval '5 minutes' AND clock_timestamp())
	AND (SELECT d.answer LIKE 'not sent: %' FROM hook_delivery d WHERE d.hook_id = h.id ORDER BY d.id DESC LIMIT 1)
$$;

-- Queues the heartbeats that are due, or records why they are withheld. p_critical is the code of a critical problem.
-- A heartbeat is neither retried nor sent late.
CREATE OR REPLACE FUNCTION hooks_heartbeat(p_critical text) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	h hook;
	reason text;
BEGIN
	FOR h IN SELECT * FROM hook l WHERE l.account_id IS NULL AND l.service = 'heartbeat' AND l.active
		AND hook_enabled(l) AND hook_heartbeat_due(l) FOR NO KEY UPDATE SKIP LOCKED LOOP
		CONTINUE WHEN NOT hook_heartbeat_due(h);	-- another keeper has just committed one
		reason := CASE WHEN h.database_identity <> database_identity()
			THEN 'the database was restored or moved; unless this is a copy, ping the webhook to resume'
			WHEN (SELECT m.maintenance FROM registry_mode m) THEN 'the registry is in maintenance mode'
			WHEN p_critical IS NULL AND hook_channels_dead(0)
			THEN 'all webhooks of the registry for the event problem are failing or disabled'
			WHEN p_critical IS NULL AND heartbeat_awaits_success(h)
			THEN 'pulls or pushes have failed, and a gateway has served none since'
			ELSE 'the registry has the critical problem ' || p_critical END;
		DELETE FROM hook_delivery d WHERE d.hook_id = h.id AND d.next_at IS NOT NULL
		AND h.claimed_until < now();
		INSERT INTO hook_delivery (hook_id, package_id, event, payload, next_at, status, answer)
		VALUES (h.id, 0, 'heartbeat', '{}', CASE WHEN reason IS NULL THEN now() END,
			CASE WHEN reason IS NOT NULL THEN 0 END, 'not sent: ' || reason);
		UPDATE hook l SET rests_until = now() WHERE l.id = h.id;
		PERFORM hook_log_add(h, 2);
	END LOOP;
END $$;

-- Deletes messages after three days, and all but the last 1,000 finished ones of each webhook. Also deletes the
-- webhooks of deleted owners and of transferred packages.
CREATE OR REPLACE FUNCTION hooks_forget(most integer) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	n bigint;
	m bigint;
BEGIN
	DELETE FROM hook_delivery w WHERE w.id = ANY (ARRAY(SELECT o.id FROM hook_delivery o
		WHERE o.created_at < deletion_time() - interval '3 days' ORDER BY o.created_at LIMIT most));
	GET DIAGNOSTICS n = ROW_COUNT;
	DELETE FROM hook_delivery w WHERE w.id = ANY (ARRAY(SELECT o.id FROM hook h
		CROSS JOIN LATERAL (SELECT l.id FROM hook_delivery l WHERE l.hook_id = h.id ORDER BY l.id DESC
			OFFSET 1000 LIMIT 1) last
		CROSS JOIN LATERAL (SELECT l.id FROM hook_delivery l WHERE l.hook_id = h.id AND l.id <= last.id
			AND l.next_at IS NULL ORDER BY l.id LIMIT most) o LIMIT most));
	GET DIAGNOSTICS m = ROW_COUNT;
	DELETE FROM hook h USING account a WHERE a.id = h.account_id AND a.deleted_at < now() - interval '1 day';
	DELETE FROM hook h USING package p WHERE p.id = h.package_id AND p.namespace_id <> h.account_id;
	RETURN greatest(n, m);
END $$;
