-- The webhook event `problem`. Keepers pass the current problems of the site (account 0), and of each account that has
-- a subscribed webhook, through two steps:
--
--   current problems ──problems_track()──▶ problem_object ──hook_problems_tell()──▶ hook_problem, hook_delivery
--
-- The first ignores short appearances and gaps. The second compares the result with what a webhook was last told, so a
-- new webhook learns of current problems, and neither a restart nor a second keeper repeats a message.

-- p_found is an array with one element for each affected object. `path` is a page of the web UI.
CREATE OR REPLACE FUNCTION problem_rows(p_found jsonb)
RETURNS TABLE (code text, object text, severity text, summary text, detail text, path text) LANGUAGE sql IMMUTABLE AS $$
	SELECT * FROM jsonb_to_recordset(p_found)
		f (code text, object text, severity text, summary text, detail text, path text)
$$;

-- Whether p_found has a problem that masks this one, or with p_implies one that also implies it.
CREATE OR REPLACE FUNCTION problem_masked(o problem_object, p_found jsonb, p_implies boolean)
RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT o.code IN (SELECT m.code FROM problem_masks() m) AND EXISTS (SELECT FROM problem_masks() m
		JOIN problem_rows(p_found) f ON f.code = m.mask AND (f.object = o.object OR NOT m.same_object)
		WHERE m.code = o.code AND (m.implied OR NOT p_implies))
$$;

-- A problem is confirmed after one minute, or after five if a routine restart can cause it. It ends, as does its
-- dismissal, after an absence of five minutes. The absence does not count while the list is incomplete, while another
-- problem masks this one, or in the first hour in which its reporter cannot tell (see problem_endings.sql).
CREATE OR REPLACE FUNCTION problems_track(p_account bigint, p_found jsonb, p_complete boolean)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO problem_object (account_id, code, object)
	SELECT p_account, f.code, f.object FROM problem_rows(p_found) f WHERE f.severity <> 'info'
	ON CONFLICT DO NOTHING;
	UPDATE problem_object o SET absent_since = CASE WHEN o.absent_since IS NULL THEN now() END
	WHERE o.account_id = p_account
	AND (o.absent_since IS NULL) = CASE	-- whether it is absent now, so that only changes are written
		WHEN (o.code, o.object) IN (SELECT f.code, f.object FROM problem_rows(p_found) f) THEN false
		WHEN p_account <> 0 OR NOT (o.confirmed OR o.dismissed) THEN true
		WHEN NOT p_complete THEN false
		ELSE NOT problem_masked(o, p_found, false)
			AND coalesce(problem_unobserved_since(o) < now() - interval '1 hour', true) END;
	PERFORM problem_end(o) FROM problem_object o WHERE o.account_id = p_account AND o.absent_since < now()
		- CASE WHEN o.confirmed OR o.dismissed THEN interval '5 minutes' ELSE interval '8 seconds' END;
	UPDATE problem_object o SET confirmed = true
	WHERE o.account_id = p_account AND NOT o.confirmed AND o.absent_since IS NULL AND o.since < now()
		- CASE WHEN o.code IN ('daemon_unreachable', 'replicas_missing', 'rebalancing_blocked',
			'gateway_silent', 'standby_unusable', 'read_standby_unused', 'remote_failing',
			'public_address_unconfirmed')
		THEN interval '5 minutes' ELSE interval '1 minute' END;
END $$;

-- Queues at most one message for each code. A new problem, and a higher severity than in the last message, are sent at
-- once. Further objects, other rises of an object's severity and the end wait for a pause that quadruples with each
-- message, up to a day, and starts anew after two quiet days. A lower severity is recorded, but not sent.
CREATE OR REPLACE FUNCTION hook_problems_tell(h hook, p_found jsonb) RETURNS void LANGUAGE plpgsql
SET enable_nestloop = off AS $$	-- both sides of a join can have thousands of rows
DECLARE
	p record;
	body jsonb;
	delivery bigint;
BEGIN
	-- A receiver that was down or misconfigured until the retries ended must still learn of the problem.
	DELETE FROM hook_problem t WHERE t.hook_id = h.id
	AND t.sent_at < greatest(now() - interval '1 day', h.updated_at)
	AND (SELECT d.next_at IS NULL AND d.status / 100 <> 2 FROM hook_delivery d WHERE d.id = t.delivery_id);
	UPDATE hook_problem t SET critical = ARRAY(SELECT unnest(t.critical) EXCEPT SELECT unnest(w.ids))
	FROM (SELECT code, array_agg(o.id) AS ids
		FROM problem_object o JOIN problem_rows(p_found) f USING (code, object)
		WHERE o.account_id = coalesce(h.account_id, 0) AND f.severity = 'warning' GROUP BY code) w
	WHERE t.hook_id = h.id AND t.code = w.code AND t.critical && w.ids;
	FOR p IN WITH told AS (SELECT * FROM hook_problem t WHERE t.hook_id = h.id),
		affected AS (SELECT *, f.severity <> 'info' AND NOT o.dismissed
				AND (o.account_id <> 0 OR NOT problem_masked(o, p_found, true)) AS alarms,
				(code, o.id) NOT IN (SELECT t.code, unnest(t.objects) FROM told t) AS untold,
				(code, o.id) IN (SELECT t.code, unnest(t.critical) FROM told t) AS was_critical
			FROM problem_object o LEFT JOIN problem_rows(p_found) f USING (code, object)
			WHERE o.account_id = coalesce(h.account_id, 0) AND o.confirmed
			AND (code, object) <> ('webhook_failing', h.id::text)),
		lasting AS (SELECT a.code, array_agg(a.id) FILTER (WHERE a.alarms OR NOT a.untold) AS objects,
				array_agg(a.id) FILTER (WHERE a.was_critical OR a.severity = 'critical') AS critical,
				bool_or(a.alarms AND (a.untold OR a.severity = 'critical' AND NOT a.was_critical))
				AS worse, jsonb_build_object('code', a.code,
				'severity', min(a.severity), 'summary', min(a.summary),
				'html_url', h.origin || min(a.path),
				'details', (array_agg(a.detail ORDER BY a.severity, a.was_critical, a.untold DESC, a.id)
					FILTER (WHERE a.detail IS NOT NULL))[:10]) AS problem
			FROM affected a GROUP BY a.code)
		SELECT code, n.objects, n.critical, coalesce(n.problem, t.problem) AS problem, t.reason,
			CASE WHEN t.sent_at > now() - interval '2 days' THEN t.messages + 1 ELSE 1 END AS messages,
			CASE WHEN t.objects IS NULL THEN CASE WHEN n.worse THEN 'opened' END
			WHEN (t.problem ->> 'severity', n.problem ->> 'severity') = ('warning', 'critical')
			THEN 'escalated'
			WHEN t.sent_at > now() - retry_delay('15 seconds', 2 * t.messages, '1 day') THEN NULL
			-- The problem may have recurred, and not be confirmed yet.
			WHEN n.code IS NULL AND code NOT IN (SELECT f.code FROM problem_rows(p_found) f)
			THEN CASE t.reason WHEN 'unobserved' THEN 'closed' ELSE 'resolved' END
			WHEN n.worse THEN CASE WHEN n.objects && t.objects THEN 'escalated' ELSE 'opened' END
			END AS action
		FROM lasting n FULL JOIN told t USING (code) ORDER BY code
	LOOP
		CONTINUE WHEN p.action IS NULL;
		body := jsonb_build_object('action', p.action, 'problem', p.problem);
		IF p.action IN ('resolved', 'closed') THEN
			body := body || jsonb_build_object('reason', p.reason);
		END IF;
		IF EXISTS (SELECT FROM account a WHERE a.id = h.account_id AND a.kind = :ACCOUNT_ORGANIZATION) THEN
			body := body || jsonb_build_object('organization', hook_organization(h.origin, h.account_id));
		END IF;
		INSERT INTO hook_delivery (hook_id, package_id, event, action, payload)
		VALUES (h.id, 0, 'problem', p.action, body) RETURNING id INTO delivery;
		PERFORM hook_log_add(h, octet_length(body::text));
		DELETE FROM hook_problem t WHERE t.hook_id = h.id AND t.code = p.code;
		INSERT INTO hook_problem (hook_id, code, objects, problem, messages, delivery_id, critical, reason)
		VALUES (h.id, p.code, p.objects, p.problem, p.messages, delivery, p.critical,
			CASE p.action WHEN 'escalated' THEN p.reason ELSE 'repaired' END);
	END LOOP;
END $$;

-- Runs both steps, unless another keeper is doing so. It writes nothing while nothing changes.
CREATE OR REPLACE FUNCTION problems_announce(p_account bigint, p_found jsonb, p_complete boolean)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF pg_try_advisory_xact_lock(:LOCK_CLASS_PROBLEMS, hashint8(p_account)) THEN
		PERFORM problems_track(p_account, p_found, p_complete);
		PERFORM hook_problems_tell(h, p_found) FROM hook h
		WHERE coalesce(h.account_id, 0) = p_account AND h.events @> '{problem}' AND h.package_id IS NULL
		AND h.active AND NOT h.limited AND hook_listens(h);
	END IF;
END $$;

-- Dismisses a problem of the site for the objects in a JSON array, or with NULL undoes that.
CREATE OR REPLACE FUNCTION problem_dismiss(p_who actor, p_code text, p_objects jsonb)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_PROBLEMS, hashint8(0));
	IF p_objects IS NULL THEN
		UPDATE problem_object SET dismissed = false WHERE account_id = 0 AND code = p_code AND dismissed;
	ELSE
		-- An adoption must not overrule the operator.
		UPDATE restore_disabled SET daemons = NULL WHERE p_code = 'disabled_by_restore';
		INSERT INTO problem_object AS o (account_id, code, object, dismissed)
		SELECT DISTINCT 0, p_code, jsonb_array_elements_text(p_objects), true
		ON CONFLICT (account_id, code, object) DO UPDATE SET dismissed = true WHERE NOT o.dismissed;
	END IF;
	PERFORM record(p_who, CASE WHEN p_objects IS NULL THEN 'registry.problem_undismiss'
		ELSE 'registry.problem_dismiss' END, NULL, NULL, jsonb_build_object('code', p_code)) WHERE FOUND;
END $$;

-- Returns {CODE: {OBJECT: true}}, or NULL.
CREATE OR REPLACE FUNCTION problems_dismissed() RETURNS json LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT json_object_agg(code, objects) FROM (SELECT code, json_object_agg(object, true) AS objects
		FROM problem_object WHERE account_id = 0 AND dismissed GROUP BY code) d);
END $$;

-- A size as the web UI shows it: in decimal units, with at most three digits.
CREATE OR REPLACE FUNCTION size_text(p_bytes numeric) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT trim_scale(round(n, 3 - length(trunc(n)::text))) || ' ' || unit
	FROM unnest('{B,kB,MB,GB,TB,PB,EB}'::text[]) WITH ORDINALITY u (unit, i),
		CAST(p_bytes / 1000.0 ^ (i - 1) AS numeric) n
	WHERE n < 999.5 ORDER BY i LIMIT 1
$$;

-- The notices of an account's dashboard, for problem_rows(). The notes of personal tokens are omitted, because reading
-- them needs another scope than reading a webhook's messages.
CREATE OR REPLACE FUNCTION problems_of_account(a account) RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT coalesce(jsonb_agg(jsonb_build_object('code', code, 'object', object, 'summary', summary,
		'detail', detail, 'severity', CASE WHEN critical THEN 'critical' ELSE 'warning' END,
		'path', CASE a.kind WHEN :ACCOUNT_ORGANIZATION THEN account_page_path(a.login) ELSE '/' END)), '[]')
	FROM (SELECT 'quota_low', coalesce(package, ''), "full",
			'A storage quota is nearly or completely used', format('%s uses %s of %s',
			concat_ws('/', a.login, package), size_text(used_size), size_text(size))
		FROM jsonb_to_recordset(dashboard_quotas(ARRAY[a.id], 1000))
			q (package text, size bigint, used_size bigint, "full" boolean)
		UNION ALL
		SELECT 'remote_failing', id, false, 'A cache or replication rule does not work',
			format('the remote %s of %s (%s, %s) is failing: %s', id, a.login, mode, url, problem)
		FROM jsonb_to_recordset(dashboard_remotes(ARRAY[a.id], 1000))
			r (id text, mode text, url text, problem text)
		UNION ALL
		SELECT 'token_expiring', id, expired, 'A token that is in use expires soon, or has expired',
			format('the token %s%s of %s %s at %s', id,
			CASE WHEN robot IS NOT NULL AND note <> '' THEN ' (' || note || ')' END,
			coalesce(robot, a.login), CASE WHEN expired THEN 'expired' ELSE 'expires' END,
			expires_at || coalesce(' in the organization ' || organization, ''))
		FROM jsonb_to_recordset(dashboard_tokens(ARRAY[a.id], 1000))
			t (id text, note text, robot text, expires_at text, expired boolean, in_use boolean,
				organization text)
		WHERE in_use
		UNION ALL
		SELECT 'webhook_failing', id, false, 'A webhook does not deliver its messages',
			format('the webhook %s to %s is %s', id, receiver, problem)
		FROM jsonb_to_recordset(dashboard_webhooks(ARRAY[a.id], 1000)) w (id text, receiver text, problem text)
		UNION ALL
		SELECT 'link_unconfirmed', package, false, 'A copied image has given a repository access to a package',
			format('a copy linked %s/%s to the repository %s', a.login, package, repository)
		FROM jsonb_to_recordset(dashboard_links(ARRAY[a.id], 1000)) l (package text, repository text)
		UNION ALL
		SELECT 'pattern_has_owner', concat_ws(' ', setting, name, pattern), false,
			'A pattern begins with the name of the owner or of a registry',
			format('the pattern %s in the %s of %s begins with %s', pattern,
				concat_ws(' ', setting, name), a.login, prefix)
		FROM jsonb_to_recordset(dashboard_patterns(ARRAY[a.id], 1000))
			p (setting text, name text, pattern text, prefix text)
		GROUP BY setting, name, pattern, prefix
	) notice (code, object, critical, summary, detail)
$$;

-- Announces the problems of the subscribed accounts after p_after, for about 100 ms. Returns the next call's p_after,
-- which is 0 after the last account.
CREATE OR REPLACE FUNCTION account_problems_announce(p_after bigint) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	began timestamptz := clock_timestamp();
BEGIN
	FOR step IN 1..50 LOOP	-- each account takes a lock
		p_after := least((SELECT min(o.account_id) FROM problem_object o WHERE o.account_id > p_after),
			(SELECT min(coalesce(h.account_id, 0)) FROM hook h
				WHERE coalesce(h.account_id, 0) > p_after AND h.events @> '{problem}'));
		EXIT WHEN p_after IS NULL;
		PERFORM problems_announce(p_after, (SELECT problems_of_account(a) FROM account a
			WHERE a.id = p_after AND is_live(a.deleted_at)
			AND EXISTS (SELECT FROM hook h WHERE h.account_id = a.id AND h.events @> '{problem}')), true);
		EXIT WHEN clock_timestamp() > began + interval '100 milliseconds';
	END LOOP;
	RETURN coalesce(p_after, 0);
END $$;
