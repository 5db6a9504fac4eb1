-- Reads and changes webhook settings for the REST API, in GitHub's JSON format.

-- url: the webhook's own URL, below /api/v3.
CREATE OR REPLACE FUNCTION hook_json(h hook, url text) RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT jsonb_build_object('type', CASE WHEN h.account_id IS NULL THEN 'Global'
			WHEN h.package_id IS NULL THEN 'Organization' ELSE 'Package' END,
		'id', h.id, 'name', 'web', 'active', h.active AND hook_enabled(h), 'disabled', NOT hook_enabled(h),
		'events', h.events,
		'config', jsonb_build_object('url', h.url, 'content_type', CASE WHEN h.form THEN 'form' ELSE 'json' END,
			'insecure_ssl', CASE WHEN h.insecure THEN '1' ELSE '0' END,
			'format', coalesce(h.service, CASE h.format WHEN :HOOK_HARBOR THEN 'harbor' ELSE 'github' END))
			|| jsonb_strip_nulls(jsonb_build_object('language', h.language,
				'url_name', coalesce(h.url_name, h.service || '-' || h.id)))
			|| CASE h.secret WHEN '' THEN '{}' ELSE '{"secret": "********"}'::jsonb END,
		'created_at', rfc3339(h.created_at), 'updated_at', rfc3339(h.updated_at), 'url', url,
		'ping_url', url || '/pings', 'deliveries_url', url || '/deliveries')
$$;

-- Lists the webhooks of an account, of one of its packages, or (both NULL) of the registry.
CREATE OR REPLACE FUNCTION hooks_of(account bigint, package bigint) RETURNS SETOF hook LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT * FROM hook h WHERE h.account_id IS NOT DISTINCT FROM account
	AND h.package_id IS NOT DISTINCT FROM package ORDER BY h.id;
END $$;

-- Whether a configuration of `packhouse apply` contains the URL, which then ends the name of its record.
CREATE OR REPLACE FUNCTION hook_url_declared(h hook) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT EXISTS (SELECT FROM managed_object m WHERE m.scope = coalesce(h.account_id, 0)
		AND right(m.name, length('webhooks/' || h.url)) = 'webhooks/' || h.url COLLATE "C")
$$;

-- A webhook for the audit log, without the path and query of the URL, which often contain secrets.
CREATE OR REPLACE FUNCTION hook_audited(h hook) RETURNS jsonb LANGUAGE sql IMMUTABLE AS $$
	SELECT jsonb_strip_nulls(jsonb_build_object('hook', h.id, 'url', substring(h.url FROM '^[a-z]+://[^/?]*'),
		'url_name', h.url_name, 'events', h.events, 'active', h.active))
$$;

CREATE OR REPLACE FUNCTION hook_record(who actor, p_action text, h hook, p_detail jsonb)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM record(who, p_action, h.account_id, h.package_id, hook_audited(h) || p_detail);
END $$;

-- The names of the settings that an edit changed, and the previous values of those that are no secret.
CREATE OR REPLACE FUNCTION hook_changes(p_old hook, p_new hook) RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT jsonb_strip_nulls(jsonb_build_object('changed', ARRAY(SELECT c.name FROM (VALUES
			('url', (p_old.url, p_old.secret_url) <> (p_new.url, p_new.secret_url)),
			('secret', p_old.secret <> p_new.secret), ('events', p_old.events <> p_new.events),
			('active', p_old.active <> p_new.active), ('content_type', p_old.form <> p_new.form),
			('insecure_ssl', p_old.insecure <> p_new.insecure),
			('format', (p_old.format, p_old.service) IS DISTINCT FROM (p_new.format, p_new.service)),
			('language', p_old.language IS DISTINCT FROM p_new.language)) c (name, differs)
			WHERE c.differs),
		'before', (SELECT jsonb_object_agg(o.key, o.value) FROM jsonb_each(hook_audited(p_old)) o
			WHERE o.value <> hook_audited(p_new) -> o.key)))
$$;

-- Queues a ping, which confirms a new webhook to its receiver. A later ping tests whether the receiver has recovered.
CREATE OR REPLACE FUNCTION hook_ping(which bigint, its_url text, sender bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	h hook := (SELECT l FROM hook l WHERE l.id = which);
	bytes integer;
BEGIN
	INSERT INTO hook_delivery (hook_id, event, payload) VALUES (which, 'ping', jsonb_build_object('zen',
		'Bytes first, row last.', 'hook_id', which, 'hook', hook_json(h, its_url),
		'sender', hook_user(h.origin, sender)) || CASE WHEN h.account_id IS NULL THEN '{}'
		ELSE jsonb_build_object('organization', hook_organization(h.origin, h.account_id)) END)
	RETURNING octet_length(payload) INTO bytes;
	PERFORM hook_log_add(h, bytes), hook_log_trim(coalesce(h.account_id, 0));
	UPDATE hook l SET rests_until = least(l.rests_until, now()),
		database_identity = CASE l.service WHEN 'heartbeat' THEN database_identity() END WHERE l.id = which;
END $$;

-- Stores a webhook in the form of hook_json(), with the extra member `origin`. Creates one if it has no ID, and
-- otherwise updates one (PH404 if it is missing). The limits are 20 per account or package, and 200 for an account
-- together with its packages (PH409). Deleted packages do not count, because their webhooks cannot be deleted. A NULL
-- its_secret keeps the secret, unless the URL or the format changes: the caller could then read it. The caller becomes
-- the creator by changing the URL, or by activating a webhook that is disabled. The Harbor format is always JSON.
-- A service's new URL is in the extra member `secret_url`. An origin that equals `kept_origin` is not replaced.
CREATE OR REPLACE FUNCTION hook_store(who actor, account bigint, package bigint, p_hook jsonb, its_secret text)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	config jsonb := p_hook -> 'config';
	n hook := jsonb_populate_record(NULL::hook, p_hook || jsonb_build_object('url', config -> 'url',
		'url_name', config -> 'url_name', 'language', config -> 'language',
		'service', nullif(nullif(config ->> 'format', 'github'), 'harbor'),
		'database_identity', CASE config ->> 'format' WHEN 'heartbeat' THEN database_identity() END,
		'format', CASE config ->> 'format' WHEN 'harbor' THEN :HOOK_HARBOR ELSE :HOOK_GITHUB END,
		'form', config @> '{"content_type": "form", "format": "github"}',
		'insecure', config @> '{"insecure_ssl": "1"}'));
	h hook;
	was hook;
	by_limited boolean := NOT token_counts(who.token_id, account);
	moved boolean;
BEGIN
	SELECT * INTO h FROM hook l WHERE l.id = n.id FOR NO KEY UPDATE;
	was := h;
	moved := h.url <> n.url OR n.secret_url IS NOT NULL;
	IF h.service IS DISTINCT FROM n.service THEN	-- old messages have another form, and pings contain the URL
		DELETE FROM hook_delivery d WHERE d.hook_id = h.id;
		DELETE FROM hook_problem t WHERE t.hook_id = h.id;
		its_secret := coalesce(its_secret, '');
	END IF;
	IF n.id IS NULL THEN
		IF (SELECT count(*) FROM hooks_of(account, package)) >= 20
		   OR (SELECT count(*) FROM hook l LEFT JOIN package p ON p.id = l.package_id
			WHERE l.account_id = account AND p.deleted_at IS NULL) >= 200 THEN
			RAISE EXCEPTION 'webhook limit reached: 20 per account or package, 200 in total'
				USING ERRCODE = 'PH409';
		END IF;
		INSERT INTO hook (account_id, package_id, url, secret, events, format, form, insecure, active, origin,
			since, creator_id, limited, url_name, service, secret_url, language, database_identity)
		VALUES (account, package, n.url, coalesce(its_secret, ''), n.events, n.format, n.form,
			n.insecure, n.active, n.origin, coalesce((SELECT max(a.id) FROM audit a), 0),
			who.account_id, by_limited, n.url_name, n.service, coalesce(n.secret_url, ''), n.language,
			n.database_identity)
		RETURNING * INTO h;
	ELSE
		UPDATE hook l SET url = n.url, url_name = n.url_name, events = n.events, service = n.service,
			secret_url = CASE WHEN moved THEN coalesce(n.secret_url, '') ELSE l.secret_url END,
			language = n.language, database_identity = coalesce(l.database_identity, n.database_identity),
			secret = coalesce(its_secret,
				CASE WHEN (l.url, l.format) = (n.url, n.format) THEN l.secret ELSE '' END),
			creator_id = CASE WHEN moved OR (n.active AND NOT hook_enabled(l))
				THEN who.account_id ELSE l.creator_id END,
			limited = CASE WHEN moved THEN by_limited ELSE l.limited END,
			format = n.format, form = n.form, insecure = n.insecure, active = n.active,
			origin = CASE WHEN l.origin = p_hook ->> 'kept_origin' THEN l.origin ELSE n.origin END,
			updated_at = now(), rests_until = now()
		WHERE l.id = n.id AND l.account_id IS NOT DISTINCT FROM account
		AND l.package_id IS NOT DISTINCT FROM package RETURNING * INTO h;
		IF NOT FOUND THEN
			RAISE EXCEPTION 'webhook % no longer exists', n.id USING ERRCODE = 'PH404';
		END IF;
		INSERT INTO hook_told VALUES (n.id);	-- resume the messages that waited while it was inactive
	END IF;
	PERFORM hook_record(who, CASE WHEN n.id IS NULL THEN 'hook.create' ELSE 'hook.update' END, h,
		CASE WHEN n.id IS NULL THEN '{}' ELSE hook_changes(was, h) END);
	RETURN h.id;
END $$;

CREATE OR REPLACE FUNCTION hook_delete(who actor, its_id bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	h hook;
BEGIN
	DELETE FROM hook l WHERE l.id = its_id RETURNING * INTO h;
	IF FOUND THEN
		PERFORM hook_record(who, 'hook.delete', h, '{}');
	END IF;
END $$;

-- The package and the tag that a payload is about, in any payload format. Either can be null.
CREATE OR REPLACE FUNCTION hook_delivery_subject(p_payload jsonb) RETURNS jsonb LANGUAGE sql IMMUTABLE AS $$
	SELECT jsonb_build_object(
		'package', coalesce((p ->> 'namespace') || '/' || (p ->> 'name'),
			p_payload #>> '{event_data,repository,repo_full_name}'),
		'tag', nullif(coalesce(p #>> '{package_version,container_metadata,tag,name}',
			p_payload #>> '{event_data,resources,0,tag}', p_payload #>> '{data,tag}',
			p_payload #>> '{data,tags,0}'), ''))
	FROM coalesce(p_payload -> 'package', p_payload -> 'registry_package') p
$$;

-- A webhook's log has an entry for each attempt, and for each message that awaits its first.
CREATE OR REPLACE FUNCTION hook_log(p_hook bigint)
RETURNS TABLE (id bigint, delivery_id bigint, status integer, next_at timestamptz) LANGUAGE sql STABLE AS $$
	SELECT coalesce(d.attempt_id, d.id), d.id, d.status, d.next_at FROM hook_delivery d WHERE d.hook_id = p_hook
	UNION ALL SELECT a.id, a.delivery_id, a.status, NULL FROM hook_attempt a WHERE a.hook_id = p_hook
$$;

-- An entry of hook_log() as a row of hook_delivery.
CREATE OR REPLACE FUNCTION hook_log_entry(p_id bigint, p_delivery bigint) RETURNS hook_delivery
LANGUAGE plpgsql STABLE AS $$
DECLARE
	d hook_delivery := (SELECT w FROM hook_delivery w WHERE w.id = p_delivery);
BEGIN
	IF p_id <> coalesce(d.attempt_id, d.id) THEN
		SELECT a.tries, a.sent_at, a.duration_ms, a.status, a.answer_headers, a.answer, NULL
		INTO d.tries, d.sent_at, d.duration_ms, d.status, d.answer_headers, d.answer, d.next_at
		FROM hook_attempt a WHERE a.hook_id = d.hook_id AND a.id = p_id;
	ELSIF d.next_at IS NOT NULL THEN
		d.next_at := greatest(d.next_at, (SELECT h.rests_until FROM hook h WHERE h.id = d.hook_id));
	END IF;
	d.id := p_id;
	RETURN d;
END $$;

-- The newest entries with an ID below p_before. A filter that is NULL matches all.
CREATE OR REPLACE FUNCTION hook_log_page(p_hook bigint, p_before bigint, p_most bigint, p_status text, p_event text,
	p_guid text) RETURNS SETOF hook_delivery LANGUAGE plpgsql STABLE
SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT e.* FROM (SELECT l.id, l.delivery_id FROM hook_log(p_hook) l WHERE l.id < p_before
		AND CASE p_status WHEN 'success' THEN l.status / 100 = 2 WHEN 'failure' THEN l.status / 100 <> 2
			WHEN 'pending' THEN l.next_at IS NOT NULL ELSE true END
		AND (coalesce(p_event, p_guid) IS NULL OR (SELECT d.event = coalesce(p_event, d.event)
			AND d.guid::text = coalesce(lower(p_guid), d.guid::text)
			FROM hook_delivery d WHERE d.id = l.delivery_id))
		ORDER BY l.id DESC LIMIT p_most) page, hook_log_entry(page.id, page.delivery_id) e;
END $$;

-- Formats a delivery as GitHub does. `whole` adds the request and the response.
CREATE OR REPLACE FUNCTION hook_delivery_json(d hook_delivery, whole boolean) RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT jsonb_build_object('id', d.id, 'guid', d.guid,
		'delivered_at', rfc3339(coalesce(d.sent_at, d.created_at)),
		'redelivery', d.redelivery, 'duration', round(coalesce(d.duration_ms, 0) / 1000.0, 3),
		'status', CASE WHEN d.status IS NULL THEN 'pending' WHEN d.status BETWEEN 200 AND 299 THEN 'OK'
			WHEN d.event = 'heartbeat' AND d.tries = 0 THEN 'not sent'
			WHEN original_status IS NOT NULL THEN 'rejected by the service'
			WHEN d.status = 0 THEN 'failed to connect' ELSE 'Invalid HTTP Response: ' || d.status END,
		'status_code', coalesce(original_status, d.status, 0), 'event', d.event, 'action', d.action,
		'installation_id', NULL, 'repository_id', NULL, 'throttled_at', NULL, 'attempts', d.tries,
		'next_attempt_at', rfc3339(d.next_at), 'error', CASE WHEN d.status = 0 THEN d.answer
			WHEN d.status >= 300 THEN (SELECT left(nullif(d.answer, ''), 300) FROM hook h
				WHERE h.id = d.hook_id AND h.service IS NOT NULL) END)
	|| hook_delivery_subject(d.payload::jsonb)
	|| CASE WHEN whole THEN jsonb_build_object('url', (SELECT split_part(h.url, '?', 1) FROM hook h
			WHERE h.id = d.hook_id),
		'request', jsonb_build_object('headers', jsonb_build_object('X-GitHub-Event', d.event,
			'X-GitHub-Delivery', d.guid), 'payload', d.payload::jsonb),
		'response', jsonb_build_object('headers', coalesce(d.answer_headers, '{}')::jsonb, 'payload',
			coalesce(d.answer, ''))) ELSE '{}' END
	-- chat_interpret() stores a service's error under the status that selects the retries.
	FROM CAST(CASE WHEN d.status IN (400, 429) THEN substring(d.answer
		FROM '^(?:error|rate limit) in a ([0-9]{3}) response') END AS integer) original_status
$$;

-- Queues the message of a log entry again with the same guid. Returns false if there is no such entry.
CREATE OR REPLACE FUNCTION hook_redeliver(who actor, its_hook bigint, which bigint)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	h hook := (SELECT l FROM hook l WHERE l.id = its_hook);
	bytes integer;
	message jsonb;
BEGIN
	INSERT INTO hook_delivery (hook_id, guid, package_id, event, action, payload, redelivery)
	SELECT d.hook_id, d.guid, NULL, d.event, d.action, d.payload, true FROM hook_delivery d
	WHERE d.id = (SELECT l.delivery_id FROM hook_log(its_hook) l WHERE l.id = which)
	RETURNING octet_length(payload), jsonb_build_object('delivery', which, 'event', event) INTO bytes, message;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	PERFORM hook_log_add(h, bytes), hook_log_trim(coalesce(h.account_id, 0));
	UPDATE hook l SET rests_until = least(l.rests_until, now()) WHERE l.id = its_hook;
	PERFORM hook_record(who, 'hook.redeliver', h, message) WHERE who.account_id IS NOT NULL;
	RETURN true;
END $$;
