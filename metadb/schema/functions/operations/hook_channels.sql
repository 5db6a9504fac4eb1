-- Notices when no webhook can announce a problem, and when one can again. A channel is a webhook for the event
-- `problem`. The failure of an organization's channels is a problem of the site, and that of the site's channels
-- withholds the heartbeat. The row of `webhook_failing` in problem_object has the start of a failure.

CREATE OR REPLACE FUNCTION hook_channels(p_account bigint) RETURNS SETOF hook LANGUAGE sql STABLE AS $$
	SELECT * FROM hook h WHERE coalesce(h.account_id, 0) = p_account AND h.events @> '{problem}' AND h.active
	AND h.package_id IS NULL AND NOT h.limited AND h.service IS DISTINCT FROM 'heartbeat'
$$;

-- Whether an account (0: the site) has channels, and all have been failing or disabled for 30 minutes. That outlasts a
-- short outage and the next retry. A dismissal of all these failures makes it false.
CREATE OR REPLACE FUNCTION hook_channels_dead(p_account bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT coalesce(bool_and(o.code IS NOT NULL AND hook_fault(h) IS NOT NULL)
			AND NOT bool_and(o.dismissed), false)
		FROM hook_channels(p_account) h LEFT JOIN problem_object o ON o.account_id = p_account
		AND o.code = 'webhook_failing' AND o.since < now() - interval '30 minutes'
		AND (o.object = h.id::text OR o.object LIKE '#%'));	-- the site's list has only ten IDs
END $$;

CREATE OR REPLACE FUNCTION problems_of_channels() RETURNS TABLE (code text, detail text) LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT 'organization_alerts_failing',
		format('no webhook of %s can report its problems', a.login COLLATE "default")
	FROM account a WHERE a.id = ANY (ARRAY(SELECT o.account_id FROM problem_object o
		WHERE o.account_id > 0 AND o.code = 'webhook_failing'))
	AND a.kind = :ACCOUNT_ORGANIZATION AND is_live(a.deleted_at) AND a.suspended_at IS NULL
	AND hook_channels_dead(a.id);
END $$;

-- Pings the channels whose last delivery failed and that have no message to retry, because only a delivery shows their
-- state. A service that keeps sending an unknown 2xx response may be showing the messages, so it gets fewer.
CREATE OR REPLACE FUNCTION hook_channels_ping() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	h hook;
BEGIN
	FOR h IN SELECT * FROM hook l WHERE l.id = ANY (ARRAY(SELECT c.id
			FROM (SELECT DISTINCT coalesce(f.account_id, 0) FROM hook f
				WHERE f.events @> '{problem}' AND f.failures > 0) o (id), hook_channels(o.id) c
			WHERE c.failures > 0 AND c.rests_until <= now() AND hook_listens(c)
			AND NOT EXISTS (SELECT FROM hook_delivery d WHERE d.hook_id = c.id AND d.next_at IS NOT NULL)
			AND coalesce((SELECT d.sent_at < now() - CASE WHEN c.failures > 15
					AND d.answer LIKE 'error in a 2%' THEN interval '1 hour' ELSE '4 minutes' END
				FROM hook_delivery d WHERE d.hook_id = c.id ORDER BY d.id DESC LIMIT 1), true)
			ORDER BY c.rests_until LIMIT 100)) FOR NO KEY UPDATE SKIP LOCKED LOOP
		PERFORM hook_ping(h.id, format('%s/api/v3/%s/hooks/%s', h.origin, coalesce((SELECT CASE a.kind
				WHEN :ACCOUNT_ORGANIZATION THEN 'orgs/' || a.login ELSE 'user' END
			FROM account a WHERE a.id = h.account_id), 'admin'), h.id),
			coalesce(h.creator_id, h.account_id));
	END LOOP;
END $$;
