-- GET /dashboard: the activity of the packages that a caller can read, and the problems of the accounts that the caller
-- owns. Every figure is a sum over packages that the caller can read now, so it reveals nothing about other ones.

-- The number of packages, and their pulls, pushes and size on each recent day. The size of an earlier day is the
-- current one without the growth since then. An account that the caller owns contributes its own sum, in which a layer
-- that several packages share counts once.
CREATE OR REPLACE FUNCTION dashboard_days(p_scope read_scope, p_namespace bigint, OUT packages bigint, OUT days jsonb)
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_custom_plan SET enable_seqscan = on SET work_mem = '32MB' AS $$
BEGIN
	WITH readable AS MATERIALIZED (
		SELECT p.id, p.namespace_id = ANY (p_scope.owned) AS owned FROM packages_in(p_scope, p_namespace) p),
	sums AS MATERIALIZED (
		SELECT :USAGE_PACKAGE AS kind, r.id FROM readable r WHERE NOT r.owned
		UNION ALL SELECT :USAGE_ACCOUNT, unnest(p_scope.owned)),
	changes AS MATERIALIZED (
		SELECT d.day, sum(d.downloads - d.parts) AS pulls, 0 AS pushes, 0 AS growth
		FROM readable r JOIN download_package_day d ON d.package_id = r.id
		WHERE d.day >= recent_start() GROUP BY d.day
		UNION ALL SELECT d.day, 0, sum(d.pushes), coalesce(sum(d.growth) FILTER (WHERE NOT r.owned), 0)
		FROM readable r JOIN usage_day d ON d.kind = :USAGE_PACKAGE AND d.id = r.id
		WHERE d.day >= recent_start() GROUP BY d.day
		UNION ALL SELECT d.day, 0, 0, sum(d.growth) FROM usage_day d
		WHERE d.kind = :USAGE_ACCOUNT AND d.id = ANY (p_scope.owned) AND d.day >= recent_start() GROUP BY d.day)
	SELECT (SELECT count(*) FROM readable), jsonb_agg(jsonb_build_object('day', t.day, 'pulls', c.pulls,
			'pushes', c.pushes, 'size', greatest(0, (SELECT sum(u.live) FROM sums s
				JOIN usage_sum u ON u.kind = s.kind AND u.id = s.id) - c.later)) ORDER BY t.day)
	INTO packages, days FROM (SELECT recent_start() + n AS day FROM generate_series(0, 29) n) t
	CROSS JOIN LATERAL (SELECT coalesce(sum(l.pulls) FILTER (WHERE l.day = t.day), 0) AS pulls,
		coalesce(sum(l.pushes) FILTER (WHERE l.day = t.day), 0) AS pushes,
		coalesce(sum(l.growth) FILTER (WHERE l.day > t.day), 0) AS later FROM changes l) c;
END $$;

-- The newest tag of each of the p_limit packages that have the newest versions. Usually the last pushes to the registry
-- contain enough readable packages; otherwise it reads all of them. The result is the same.
CREATE OR REPLACE FUNCTION dashboard_pushes(p_scope read_scope, p_namespace bigint, p_limit integer) RETURNS jsonb
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_custom_plan AS $$
DECLARE
	ids bigint[];
BEGIN
	ids := ARRAY(SELECT n.package_id FROM (SELECT m.package_id, max(m.id) AS id
			FROM (SELECT l.id, l.package_id FROM manifest l WHERE l.deleted_at IS NULL
				ORDER BY l.id DESC LIMIT 2000) m GROUP BY m.package_id) n
		CROSS JOIN LATERAL (SELECT FROM packages_in(p_scope, p_namespace) p
			WHERE p.id = n.package_id AND p.tagged_at IS NOT NULL LIMIT 1) r
		ORDER BY n.id DESC LIMIT p_limit);
	IF cardinality(ids) < p_limit THEN
		ids := ARRAY(SELECT p.id FROM packages_in(p_scope, p_namespace) p, newest_version(p.id) v
			WHERE p.tagged_at IS NOT NULL ORDER BY v.id DESC NULLS LAST LIMIT p_limit);
	END IF;
	RETURN to_jsonb(ARRAY(SELECT jsonb_build_object('package', a.login || '/' || p.name,
			'organization', a.kind = :ACCOUNT_ORGANIZATION, 'version_id', t.manifest_id,
			'kind', package_kind(p.id, t.name), 'tags', with_release_tag(t.name, t.manifest_id),
			'pushed_at', rfc3339(t.updated_at),
			'pusher', (SELECT l.login FROM account l WHERE l.id = t.updated_by AND l.deleted_at IS NULL))
		FROM package p JOIN account a ON a.id = p.namespace_id
		CROSS JOIN LATERAL (SELECT * FROM tag l WHERE l.package_id = p.id AND l.name = (SELECT newest_tag(p.id))
			LIMIT 1) t
		WHERE p.id = ANY (ids) ORDER BY t.updated_at DESC, p.id DESC));
END $$;

-- The quotas of these accounts and of their packages that are nearly or completely used, the fullest first.
CREATE OR REPLACE FUNCTION dashboard_quotas(p_accounts bigint[], p_limit integer) RETURNS jsonb
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_custom_plan SET enable_seqscan = on AS $$
BEGIN
	RETURN to_jsonb(ARRAY(SELECT jsonb_build_object('owner', a.login, 'package', p.name, 'size', q.bytes,
			'used_size', s.used)
		FROM quota q JOIN quota_sum s ON s.kind = q.kind AND s.id = q.id
		LEFT JOIN package p ON q.kind = :USAGE_PACKAGE AND p.id = q.id
		JOIN account a ON a.id = CASE q.kind WHEN :USAGE_ACCOUNT THEN q.id ELSE p.namespace_id END
		WHERE a.id = ANY (p_accounts) AND p.deleted_at IS NULL AND q.bytes IS NOT NULL
		AND s.used >= least(q.bytes, coalesce(q.warn_bytes, q.bytes * 0.9))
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

-- The tokens of these accounts and of their robots that expire within a week, unless they never had longer to live.
CREATE OR REPLACE FUNCTION dashboard_tokens(p_accounts bigint[], p_limit integer) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
DECLARE
	notice CONSTANT interval := '168 hours';
BEGIN
	RETURN to_jsonb(ARRAY(SELECT jsonb_build_object('id', t.id, 'note', t.note, 'owner', o.login,
			'robot', nullif(a.login, o.login), 'expires_at', rfc3339(t.expires_at))
		FROM account o CROSS JOIN LATERAL (SELECT o.id, o.login UNION ALL SELECT l.id, l.login FROM account l
			WHERE l.organization_id = o.id AND l.deleted_at IS NULL) a
		CROSS JOIN LATERAL (SELECT * FROM token l WHERE l.account_id = a.id OFFSET 0) t
		WHERE o.id = ANY (p_accounts) AND t.kind IN (:TOKEN_PERSONAL, :TOKEN_ROBOT) AND t.revoked_at IS NULL
		AND t.expires_at BETWEEN now() AND now() + notice AND t.expires_at > t.created_at + notice
		ORDER BY t.expires_at, t.id LIMIT p_limit));
END $$;

-- p_manages: the caller's token may read the settings of the accounts that the caller owns.
CREATE OR REPLACE FUNCTION dashboard(p_account bigint, p_token bigint, p_namespace bigint, p_manages boolean,
	OUT package_count bigint, OUT days jsonb, OUT recent_pushes jsonb, OUT quotas jsonb, OUT remotes jsonb,
	OUT tokens jsonb)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	s read_scope := read_scope_of(p_account, p_token, p_namespace, :ROLE_READ);
	managed bigint[] := CASE WHEN p_manages THEN s.owned ELSE '{}' END;
BEGIN
	SELECT * INTO package_count, days FROM dashboard_days(s, p_namespace);
	recent_pushes := dashboard_pushes(s, p_namespace, 8);
	quotas := dashboard_quotas(managed, 10);
	remotes := dashboard_remotes(managed, 10);
	tokens := dashboard_tokens(managed, 10);
END $$;
