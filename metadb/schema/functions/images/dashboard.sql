-- GET /dashboard: the activity of the packages that a caller can read, and the problems of the accounts that the caller
-- owns. Every figure is a sum over packages that the caller can read now, so it reveals nothing about other ones.

-- Adds one slice of packages to the state (see package_rankings.sql): their number, their size, their daily changes,
-- and the eight with the newest versions. An account that the caller owns contributes its own size to the first slice,
-- because a layer that several of its packages share counts once.
CREATE OR REPLACE FUNCTION dashboard_step(p_scope read_scope, p_namespace bigint, INOUT state jsonb)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	part record := package_slice(p_scope, ROW(NULL, NULL, false, p_namespace, 7, NULL, NULL, NULL, NULL), state);
BEGIN
	WITH sums AS (
		SELECT :USAGE_PACKAGE AS kind, p.id, p.namespace_id <> ALL (p_scope.owned) AS sized
		FROM unnest(part.packages) p
		UNION ALL SELECT :USAGE_ACCOUNT, unnest(p_scope.owned), true WHERE state IS NULL),
	days AS (
		SELECT c.day, sum(c.pulls) AS pulls, sum(c.pushes) AS pushes, sum(c.growth) AS growth FROM (
			SELECT * FROM dashboard_changes(state)
			UNION ALL SELECT d.day, d.pulls, 0, 0 FROM unnest(part.packages) p, recent_pulls(p.id) d
			UNION ALL SELECT d.day, 0, d.pushes, d.growth * s.sized::integer FROM sums s
			CROSS JOIN LATERAL (SELECT * FROM usage_day l WHERE l.kind = s.kind AND l.id = s.id
				AND (l.kind, l.id, l.day) >= (s.kind, s.id, recent_start()) OFFSET 0) d) c
		GROUP BY c.day),
	top AS (
		SELECT * FROM ranking_top(state) UNION
		SELECT p.id, v.id FROM unnest(part.packages) p, newest_version(p.id) v WHERE p.tagged_at IS NOT NULL
		ORDER BY figure DESC NULLS LAST LIMIT 8)
	SELECT jsonb_build_object('next', part.next, 'days', ARRAY(SELECT d FROM days d),
		'top', ARRAY(SELECT t FROM top t),
		'packages', coalesce((state -> 'packages')::bigint, 0) + cardinality(part.packages),
		'size', coalesce((state -> 'size')::bigint, 0) + (SELECT coalesce(sum((SELECT u.live FROM usage_sum u
			WHERE u.kind = s.kind AND u.id = s.id)), 0) FROM sums s WHERE s.sized)) INTO state;
END $$;

CREATE OR REPLACE FUNCTION dashboard_changes(p_state jsonb)
RETURNS TABLE (day date, pulls bigint, pushes bigint, growth bigint) LANGUAGE sql STABLE AS $$
	SELECT * FROM jsonb_to_recordset(p_state -> 'days') d(day date, pulls bigint, pushes bigint, growth bigint)
$$;

-- The pulls, pushes and size on each recent day. An earlier size is the current one without the growth since then.
CREATE OR REPLACE FUNCTION dashboard_history(p_state jsonb) RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT to_jsonb(ARRAY(SELECT jsonb_build_object('day', t.day, 'pulls', coalesce(c.pulls, 0),
			'pushes', coalesce(c.pushes, 0), 'size', greatest(0, (p_state -> 'size')::bigint
				- coalesce(sum(c.growth) OVER (ORDER BY t.day DESC), 0) + coalesce(c.growth, 0)))
		FROM (SELECT recent_start() + n AS day FROM generate_series(0, 29) n) t
		LEFT JOIN dashboard_changes(p_state) c USING (day) ORDER BY t.day))
$$;

-- The newest tag of each of the state's leading packages that is still readable.
CREATE OR REPLACE FUNCTION dashboard_tags(p_scope read_scope, p_state jsonb) RETURNS jsonb LANGUAGE plpgsql STABLE
SET plan_cache_mode = force_custom_plan AS $$
DECLARE
	ids bigint[] := ARRAY(SELECT t.id FROM ranking_top(p_state) t);
BEGIN
	RETURN to_jsonb(ARRAY(SELECT jsonb_build_object('package', a.login || '/' || p.name,
			'organization', a.kind = :ACCOUNT_ORGANIZATION, 'version_id', t.manifest_id,
			'kind', package_kind(p.id, t.name), 'tags', with_release_tag(t.name, t.manifest_id),
			'pushed_at', rfc3339(t.updated_at),
			'pusher', (SELECT l.login FROM account l WHERE l.id = t.updated_by AND l.deleted_at IS NULL))
		FROM packages_in(p_scope, NULL) p JOIN account a ON a.id = p.namespace_id
		CROSS JOIN LATERAL (SELECT * FROM tag l WHERE l.package_id = p.id AND l.name = (SELECT newest_tag(p.id))
			LIMIT 1) t
		WHERE p.id = ANY (ids) ORDER BY t.updated_at DESC, p.id DESC));
END $$;

-- The quotas of these accounts and of their packages that are nearly or completely used, the fullest first.
-- Usage rarely reaches the limit, because the push that would exceed it is rejected; that also makes a quota `full`.
CREATE OR REPLACE FUNCTION dashboard_quotas(p_accounts bigint[], p_limit integer) RETURNS jsonb
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_custom_plan SET enable_seqscan = on AS $$
BEGIN
	RETURN to_jsonb(ARRAY(SELECT jsonb_build_object('owner', a.login, 'package', p.name, 'size', q.bytes,
			'used_size', s.used, 'full', s.used >= least(q.bytes, q.rejected_at_bytes))
		FROM quota q JOIN quota_sum s ON s.kind = q.kind AND s.id = q.id
		LEFT JOIN package p ON q.kind = :USAGE_PACKAGE AND p.id = q.id
		JOIN account a ON a.id = CASE q.kind WHEN :USAGE_ACCOUNT THEN q.id ELSE p.namespace_id END
		WHERE a.id = ANY (p_accounts) AND p.deleted_at IS NULL AND q.bytes IS NOT NULL
		AND s.used >= least(q.bytes, q.rejected_at_bytes, coalesce(q.warn_bytes, q.bytes * 0.9))
		-- A quota of 0 disables pushes on purpose.
		AND q.bytes > 0
		ORDER BY s.used::numeric / q.bytes DESC, q.kind DESC, q.id LIMIT p_limit));
END $$;

-- The active remotes of these accounts that do not work.
CREATE OR REPLACE FUNCTION dashboard_remotes(p_accounts bigint[], p_limit integer) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN to_jsonb(ARRAY(SELECT jsonb_build_object('id', r.id, 'mode', remote_mode_name(r.mode), 'url', r.url,
			'owner', (SELECT a.login FROM account a WHERE a.id = r.account_id), 'problem', f.problem)
		FROM remote r CROSS JOIN LATERAL (SELECT CASE WHEN NOT remote_enabled(r) THEN 'disabled'
			WHEN r.state <> :REMOTE_OK THEN remote_state_name(r.state)
			WHEN r.mode = :REMOTE_CACHE THEN NULL
			WHEN EXISTS (SELECT FROM remote_job j WHERE j.remote_id = r.id AND j.message IS NOT NULL)
			THEN 'failing'
			WHEN EXISTS (SELECT FROM rule_tag t WHERE t.remote_id = r.id AND t.conflict) THEN 'conflicts'
			END AS problem OFFSET 0) f
		WHERE r.account_id = ANY (p_accounts) AND r.active AND f.problem IS NOT NULL
		ORDER BY r.id LIMIT p_limit));
END $$;

-- The caches of these accounts in which images are waiting.
CREATE OR REPLACE FUNCTION dashboard_waiting(p_accounts bigint[], p_limit integer) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN to_jsonb(ARRAY(SELECT jsonb_build_object('id', r.id, 'images', images,
			'owner', (SELECT a.login FROM account a WHERE a.id = r.account_id))
		FROM remote r CROSS JOIN cache_waiting_count(r) images
		WHERE r.account_id = ANY (p_accounts) AND r.mode = :REMOTE_CACHE AND images > 0
		ORDER BY r.id LIMIT p_limit));
END $$;

-- The first of its user's organizations whose maximum lifetime ends a token, from p_from on.
CREATE OR REPLACE FUNCTION token_member_limit(t token, p_from timestamptz)
RETURNS TABLE (organization text, deadline timestamptz) LANGUAGE sql STABLE AS $$
	SELECT o.login, deadline FROM membership m
	CROSS JOIN LATERAL (SELECT * FROM account l WHERE l.id = m.organization_id LIMIT 1) o
	CROSS JOIN token_lifetime_end(t, o.max_token_lifetime) deadline
	WHERE m.account_id = t.account_id AND o.deleted_at IS NULL AND deadline >= p_from
	ORDER BY deadline, o.id LIMIT 1
$$;

-- The tokens of these accounts and of their robots that expire within a week, everywhere or in an organization. One
-- that has expired in the last week, or never had a week to live, counts only if it is in use and has no successor with
-- the same note. Tokens for single jobs never count.
CREATE OR REPLACE FUNCTION dashboard_tokens(p_accounts bigint[], p_limit integer) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
DECLARE
	notice CONSTANT interval := '168 hours';
BEGIN
	RETURN to_jsonb(ARRAY(SELECT jsonb_build_object('id', t.id, 'note', t.note, 'owner', o.login,
			'robot', nullif(a.login, o.login), 'expires_at', rfc3339(t.expiry),
			'expired', t.expiry <= now(), 'in_use', t.in_use, 'organization', t.organization)
			|| CASE WHEN t.expiry = t.due THEN '{"sign_in_due": true}' ELSE '{}' END::jsonb
		FROM account o CROSS JOIN LATERAL (SELECT o.id, o.login UNION ALL SELECT l.id, l.login FROM account l
			WHERE l.organization_id = o.id AND l.deleted_at IS NULL) a
		CROSS JOIN LATERAL (SELECT l.id, l.note, l.created_at, least(own, m.deadline) AS expiry, m.organization,
				due,
				coalesce(l.last_used_at > now() - interval '40 days', false) AS in_use,
				l.note <> '' AND l.id < max(l.id) OVER same_note
					AND l.last_used_at < max(l.created_at) OVER same_note AS replaced
			FROM token l CROSS JOIN token_sign_in_due(l) due CROSS JOIN least(token_expiry(l), due) own
			LEFT JOIN token_member_limit(l, now() - notice) m ON m.deadline < coalesce(own, 'infinity')
			WHERE l.account_id = a.id AND l.kind IN (:TOKEN_PERSONAL, :TOKEN_ROBOT)
			AND l.revoked_at IS NULL AND l.issuer_id IS NULL
			AND coalesce(l.expires_at > l.created_at + interval '12 hours', true)
			WINDOW same_note AS (PARTITION BY l.note)) t
		WHERE o.id = ANY (p_accounts) AND t.expiry BETWEEN now() - notice AND now() + notice
		AND (t.in_use AND NOT t.replaced OR t.expiry > greatest(now(), t.created_at + notice))
		ORDER BY t.in_use DESC, t.expiry, t.id LIMIT p_limit));
END $$;

-- The webhooks of these accounts and of their packages that do not work. Their URLs can contain secrets.
CREATE OR REPLACE FUNCTION dashboard_webhooks(p_accounts bigint[], p_limit integer) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN to_jsonb(ARRAY(SELECT jsonb_build_object('id', h.id, 'receiver', h.receiver, 'package', p.name,
			'owner', (SELECT a.login FROM account a WHERE a.id = h.account_id), 'problem', fault)
		FROM hook h CROSS JOIN hook_fault(h) fault
		LEFT JOIN LATERAL (SELECT * FROM package l WHERE l.id = h.package_id LIMIT 1) p ON true
		WHERE h.account_id = ANY (p_accounts) AND fault IS NOT NULL
		AND (p.id IS NULL OR p.deleted_at IS NULL AND p.namespace_id = h.account_id)
		ORDER BY h.id LIMIT p_limit));
END $$;

-- The packages of these accounts with a link that a copy has created.
CREATE OR REPLACE FUNCTION dashboard_links(p_accounts bigint[], p_limit integer) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN to_jsonb(ARRAY(SELECT jsonb_build_object('package', p.name, 'repository', r.name,
			'owner', (SELECT a.login FROM account a WHERE a.id = p.namespace_id))
		FROM copied_link c
		CROSS JOIN LATERAL (SELECT * FROM package l WHERE l.id = c.package_id AND link_unconfirmed(l) LIMIT 1) p
		CROSS JOIN LATERAL (SELECT * FROM repository l WHERE l.id = p.repository_id LIMIT 1) r
		WHERE p.namespace_id = ANY (p_accounts) AND p.deleted_at IS NULL AND r.deleted_at IS NULL
		ORDER BY c.package_id LIMIT p_limit));
END $$;

-- p_manages: the caller's token may read the settings of the accounts that the caller owns.
CREATE OR REPLACE FUNCTION dashboard_result(p_scope read_scope, p_manages boolean, p_state jsonb,
	OUT package_count bigint, OUT days jsonb, OUT recent_pushes jsonb, OUT quotas jsonb, OUT remotes jsonb,
	OUT tokens jsonb)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	managed bigint[] := CASE WHEN p_manages THEN p_scope.owned ELSE '{}' END;
BEGIN
	package_count := p_state ->> 'packages';
	days := dashboard_history(p_state);
	recent_pushes := dashboard_tags(p_scope, p_state);
	quotas := dashboard_quotas(managed, 10);
	remotes := dashboard_remotes(managed, 10);
	tokens := dashboard_tokens(managed, 10);
END $$;
