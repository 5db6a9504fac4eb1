-- The effect of a change: the difference between the facts that hold before and after it, in a dry run. No route
-- describes its own effect, so the result cannot disagree with the rules that decide real requests.
--
-- Facts are read in three passes, each in a fixed order and with a time limit. Only the part that both readings of a
-- pass have covered is compared.

-- Up to p_limit packages of each kind that a request can concern, if its path names no package.
CREATE OR REPLACE FUNCTION effect_packages(p_route text, p_home bigint, p_repository bigint, p_account bigint,
	p_pattern text, p_limit integer)
RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF p_route ~ '/(hooks|tokens)/' THEN
		RETURN '{}';
	ELSIF p_route LIKE '/api/v3/admin/policy/%' THEN
		RETURN ARRAY(SELECT id FROM package WHERE deleted_at IS NULL LIMIT p_limit);
	ELSIF p_repository IS NOT NULL THEN
		RETURN ARRAY(SELECT id FROM package WHERE repository_id = p_repository
			UNION SELECT package_id FROM package_actions WHERE repository_id = p_repository
			UNION SELECT package_id FROM package_codespace WHERE repository_id = p_repository
			LIMIT p_limit);
	END IF;
	RETURN ARRAY(SELECT p.id FROM (SELECT p_home UNION ALL SELECT organization_id FROM membership
				WHERE account_id = p_account AND p_account = p_home) n (id)
			CROSS JOIN LATERAL (SELECT l.id FROM package l WHERE l.namespace_id = n.id
				AND l.deleted_at IS NULL AND l.name LIKE coalesce(glob_like(p_pattern), '%')
				ORDER BY l.name LIMIT p_limit) p LIMIT p_limit)
		|| ARRAY(SELECT a.package_id FROM package_alias a JOIN package p ON p.id = a.package_id
			WHERE a.namespace_id = p_home AND p.namespace_id <> p_home AND p_pattern IS NULL LIMIT p_limit)
		|| ARRAY(SELECT * FROM (SELECT package_id FROM package_grant WHERE account_id = p_account
				UNION ALL SELECT p.id FROM repository_grant g JOIN package p USING (repository_id)
				WHERE g.account_id = p_account) g
			WHERE p_account = p_home OR p_route LIKE '%/robots/%' LIMIT p_limit);
END $$;

-- What a request can concern, as far as its caller may see it. p_names has the parameters of its path, and p_viewer is
-- NULL for a site administrator. In the result, `home` is the namespace, `whole` says that the request is about all of
-- it, `holders` narrows the facts about access to these keys of access_key(), and `packages` has the ID of each and
-- whether the caller is its admin.
CREATE OR REPLACE FUNCTION effect_scope(p_caller bigint, p_token bigint, p_viewer bigint, p_reads_packages boolean,
	p_package bigint, p_route text, p_names jsonb, p_body jsonb)
RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
	most CONSTANT integer := 5000;
	owner text := coalesce(p_names ->> 'org', p_names ->> 'owner');
	home bigint := coalesce((SELECT p.namespace_id FROM package p WHERE p.id = p_package),
		(p_names ->> 'org_id')::bigint, CASE WHEN p_route LIKE '/api/v3/user/%' THEN p_caller END,
		(namespace_find(lower(coalesce(owner, p_names ->> 'username')))).id);
	owns boolean := p_viewer IS NULL OR namespace_owned(home, p_caller) AND token_counts(p_token, home);
	repo bigint := repository_named(NULL, lower(p_names ->> 'owner'), p_names ->> 'repo', true);
	person bigint := (namespace_find(lower(coalesce(p_names ->> 'member',
		owner || '+' || regexp_replace(p_names ->> 'robot', '.*\+', ''),
		CASE WHEN p_route ~ '\{username\}(/suspended|/site_admin|/auditor)?$'
			THEN p_names ->> 'username' END)))).id;
	teams bigint[] := ARRAY(SELECT w.team_id FROM team t JOIN team_path w ON w.ancestor_id = t.id
		WHERE t.organization_id = home
		AND (t.slug = lower(p_names ->> 'team_slug') OR t.id::text = p_names ->> 'team_id'));
	pattern text := CASE WHEN p_route LIKE '%/package-roles%' THEN coalesce(
		(SELECT r.pattern FROM package_role r WHERE r.organization_id = home AND r.id::text = p_names ->> 'id'),
		regexp_replace(lower(p_body ->> 'pattern'), '^\./|[^a-z0-9._/*?-]', '', 'g')) END;
	ids bigint[] := CASE WHEN p_package <> 0 THEN ARRAY[p_package]
		WHEN NOT p_reads_packages THEN '{}' ELSE effect_packages(p_route, home, repo, person, pattern, most + 1)
		END;
BEGIN
	-- changes_overdue() cancels the statements of such a transaction if they keep another one waiting.
	PERFORM pg_advisory_xact_lock_shared(:LOCK_CLASS_SITE, :LOCK_EFFECTS);
	RETURN jsonb_build_object('caller', p_caller, 'token', p_token, 'viewer', p_viewer, 'route', p_route,
		'home', home, 'owns', owns, 'package', p_package, 'repository', repo, 'account', person, 'teams', teams,
		'whole', owns AND repo IS NULL AND teams = '{}' AND coalesce(person, home) = home,
		'complete', cardinality(ids) <= most, 'restricted', p_package = 0 AND NOT (owns AND p_reads_packages),
		'holders', CASE WHEN person IS NOT NULL THEN ARRAY[access_key(:HOLDER_ACCOUNT, person)]
			WHEN teams <> '{}' THEN ARRAY(SELECT access_key(:HOLDER_TEAM, t) FROM unnest(teams) t UNION
				SELECT access_key(:HOLDER_ACCOUNT, m.account_id) FROM team_member m
				WHERE m.team_id = ANY (teams))
			WHEN p_package <> 0 AND repo IS NOT NULL
			THEN ARRAY[access_key(:HOLDER_WORKFLOW, repo), access_key(:HOLDER_CODESPACE, repo)] END,
		'packages', ARRAY(SELECT jsonb_build_array(p.id, r.role = :ROLE_ADMIN) FROM package p,
			LATERAL (SELECT CASE WHEN owns AND (p_viewer IS NULL OR p.namespace_id = home) THEN :ROLE_ADMIN
				ELSE deleted_role(p_caller, p_token, p) END AS role OFFSET 0) r
			WHERE p.id = ANY (ids[:most]) AND is_live(p.deleted_at) AND p.published_at IS NOT NULL
			AND (r.role > :ROLE_NONE OR p.visibility = :VISIBILITY_PUBLIC)
			ORDER BY p.namespace_id <> home, p.name, p.id));
END $$;

-- The next facts of a package in a pass. `place` is that of the last one, or '~' if there are no more.
CREATE OR REPLACE FUNCTION effect_slice(p_scope jsonb, p_pass text, p_package bigint, p_admin boolean, p_prefix text,
	p_after text, OUT facts jsonb[], OUT place text)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	slice CONSTANT integer := 100;
	p package := (SELECT l FROM package l WHERE l.id = p_package AND is_live(l.deleted_at));
	shown text := (SELECT n.login || '/' || p.name FROM account n
		WHERE n.id = p.namespace_id AND is_live(n.deleted_at));
	pass text := CASE WHEN shown IS NOT NULL THEN p_pass END;
BEGIN
	SELECT array_agg(jsonb_build_array(p_prefix || f.at, f.fact)) FILTER (WHERE f.fact IS NOT NULL),
		CASE WHEN count(DISTINCT f.at) < slice THEN '~' ELSE max(f.at COLLATE "C") END
	INTO facts, place FROM (
		SELECT '', x FROM effect_package_facts(p_scope, p, p_admin, shown) x WHERE pass = 'objects'
		UNION ALL SELECT * FROM effect_tag_facts(p_scope, p, p_admin, p_after, slice) WHERE pass = 'tags'
		UNION ALL SELECT * FROM effect_access_facts(p_scope, p, p_admin, shown,
			('0' || CASE pass WHEN 'access' THEN p_after END)::bigint, slice) WHERE pass = 'access'
	) f (at, fact);
END $$;

-- Reads the facts of a scope. Returns, for each pass, `facts` as [place, fact], `upto` and `complete`. The second
-- reading gets the first as p_before, and goes no further. It holds the locks of the change, so it also ends as soon as
-- another transaction waits for them.
CREATE OR REPLACE FUNCTION effect_facts(p_scope jsonb, p_before jsonb) RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
	most CONSTANT integer := 20000;
	packages jsonb := p_scope -> 'packages';
	scope jsonb := p_scope - 'packages';
	result jsonb := '{}';
	next_check timestamptz := clock_timestamp() + interval '50 ms';
	delays boolean := false;
	pass text;
	deadline timestamptz;
	last text COLLATE "C";
	upto text COLLATE "C";
	complete boolean;
	facts jsonb[];
	fact jsonb;
	more record;
	n integer;
	after text;
BEGIN
	FOREACH pass IN ARRAY '{objects,access,tags}'::text[] LOOP
		facts := ARRAY(SELECT jsonb_build_array('', f) FROM effect_account_facts(scope) f
			WHERE pass = 'objects' LIMIT most / 2);
		complete := cardinality(facts) < most / 2 AND '["", null]' <> ALL (facts);
		deadline := clock_timestamp() + CASE WHEN p_before IS NULL THEN interval '800 ms' ELSE '1100 ms' END;
		last := coalesce(p_before -> pass ->> 'upto', '~');
		upto := '';
		after := '';
		-- These changes cannot affect the pass.
		n := CASE WHEN scope ->> 'route' ~ CASE pass WHEN 'access' THEN '/(policy|signers|retention|holds|tags)'
			ELSE '/(access|teams?|package-roles|collaborators)(/|$)' END
			THEN jsonb_array_length(packages) ELSE 0 END;
		WHILE n < jsonb_array_length(packages) AND upto < last AND cardinality(facts) < most LOOP
			IF p_before IS NOT NULL AND clock_timestamp() > next_check AND NOT delays THEN
				delays := pg_backend_pid() IN (SELECT transactions_delaying());
				next_check := clock_timestamp() + interval '50 ms';
			END IF;
			EXIT WHEN delays OR clock_timestamp() > deadline;
			more := effect_slice(scope, pass, (packages -> n ->> 0)::bigint, (packages -> n -> 1)::boolean,
				lpad(n::text, 5, '0'), after);
			FOREACH fact IN ARRAY coalesce(more.facts, '{}') LOOP
				facts[cardinality(facts) + 1] := fact;
			END LOOP;
			upto := lpad(n::text, 5, '0') || more.place;
			n := n + (more.place = '~')::integer;
			after := replace(more.place, '~', '');
		END LOOP;
		result := result || jsonb_build_object(pass, jsonb_build_object('upto', upto, 'facts', facts,
			'complete', complete AND n = jsonb_array_length(packages)));
	END LOOP;
	RETURN result;
END $$;

-- The facts that differ between two readings, with their ranks. `remains`: their package or account is not deleted.
CREATE OR REPLACE FUNCTION effect_differences(p_before jsonb, p_after jsonb)
RETURNS TABLE (place text, kind text, before jsonb, after jsonb, before_rank bigint, after_rank bigint, remains boolean)
LANGUAGE sql STABLE SET enable_nestloop = off SET jit = off AS $$
	WITH fact AS MATERIALIZED (
		SELECT r.later, f ->> 0 AS place, f -> 1 ->> 0 AS kind, f -> 1 ->> 1 AS id,
			(f -> 1 ->> 2)::bigint AS rank, f -> 1 AS shown
		FROM (VALUES (false, p_before), (true, p_after)) r (later, reading), jsonb_each(r.reading) pass,
			LATERAL (SELECT p_before -> pass.key ->> 'upto', p_after -> pass.key ->> 'upto' OFFSET 0)
				u (b, a),
			jsonb_array_elements(pass.value -> 'facts') f
		WHERE (f ->> 0) COLLATE "C" <= u.b AND (f ->> 0) COLLATE "C" <= u.a),
	package AS (SELECT left(place, 5) AS at,
			bool_or(later AND (kind = 'package' OR place = '' AND kind = 'push')) AS remains,
			bool_or(NOT later AND id = 'all_accounts') AS was_open,
			bool_or(later AND id = 'all_accounts') AS is_open
		FROM fact WHERE place <> '' OR kind = 'push' GROUP BY 1)
	SELECT * FROM (SELECT place, kind, b.shown, a.shown, coalesce(b.rank, (kind = 'role' AND p.was_open)::integer),
			coalesce(a.rank, (kind = 'role' AND p.is_open)::integer), coalesce(p.remains, true)
		FROM (SELECT * FROM fact WHERE NOT later) b FULL JOIN (SELECT * FROM fact WHERE later) a
			USING (place, kind, id)
		LEFT JOIN package p ON p.at = left(place, 5)) d (place, kind, b, a, b_rank, a_rank, remains)
	WHERE d.a_rank <> d.b_rank OR d.kind = 'tag' AND d.a_rank = 1 AND d.a -> 7 <> d.b -> 7
$$;

-- The response of the REST API. p_after is NULL if the dry run had to give way to another request.
CREATE OR REPLACE FUNCTION effect_compare(p_scope jsonb, p_before jsonb, p_after jsonb) RETURNS json
LANGUAGE plpgsql STABLE SET jit = off AS $$
DECLARE
	losses CONSTANT text[] := '{deleted,access_lost,logins_stopped,pushes_stopped,tags_stopped,rules_ended}';
	complete boolean := p_after IS NOT NULL AND (p_scope -> 'complete')::boolean
		AND NOT p_before @? '$.*.complete ? (@ == false)' AND NOT p_after @? '$.*.complete ? (@ == false)';
	caller text := (SELECT a.login FROM account a WHERE a.id = (p_scope ->> 'caller')::bigint);
BEGIN
	RETURN (WITH entry AS (
		SELECT DISTINCT CASE WHEN d.kind IN ('access', 'role') THEN
				CASE WHEN l.lost THEN 'access_lost' ELSE 'access_gained' END
			WHEN d.kind = 'tag' THEN CASE WHEN l.lost THEN 'tags_stopped'
				WHEN d.before_rank = 1 THEN 'tags_moved'
				WHEN d.before IS NOT NULL THEN 'tags_served' END
			WHEN d.kind = 'rule' THEN
				CASE WHEN NOT l.lost THEN 'rules_started' WHEN d.remains THEN 'rules_ended' END
			WHEN d.kind = 'push' THEN CASE WHEN l.lost AND d.remains THEN 'pushes_stopped' END
			WHEN d.kind = 'login' AND l.lost THEN 'logins_stopped'
			WHEN l.lost AND (d.kind NOT IN ('name', 'versions') OR d.remains) THEN 'deleted' END AS section,
			n.shown ->> 3 AS type, n.shown ->> 4 AS name, n.shown ->> 5 AS target_type,
			n.shown ->> 6 AS target,
			CASE WHEN d.kind = 'versions' THEN (d.before_rank - d.after_rank)::text
				WHEN d.before IS NULL AND d.before_rank = 1 THEN 'read'
				ELSE d.before ->> 7 END AS before,
			CASE WHEN d.kind = 'tag' AND l.lost THEN NULL
				WHEN d.after IS NULL AND d.after_rank = 1 THEN 'read' ELSE d.after ->> 7 END AS after,
			d.after ->> 8 AS reason,
			CASE d.kind WHEN 'role' THEN d.place END AS place	-- hidden repositories share one name
		FROM effect_differences(p_before, p_after) d, LATERAL (SELECT d.after_rank < d.before_rank) l (lost),
		LATERAL (SELECT CASE WHEN l.lost AND d.kind <> 'tag' THEN coalesce(d.before, d.after)
			ELSE coalesce(d.after, d.before) END) n (shown)),
	section AS (SELECT k.kind, k.i, (SELECT count(*) FROM entry e WHERE e.section = k.kind),
			ARRAY(SELECT to_jsonb(e) - 'section' - 'place' FROM (SELECT * FROM entry l
				WHERE l.section = k.kind
				ORDER BY l.name IS DISTINCT FROM caller, l.name IS NOT NULL,
					array_position('{site,organization,package}', l.target_type),
					l.target, l.type, l.name LIMIT 100) e) AS entries
		FROM unnest(losses || '{tags_moved,access_gained,tags_served,rules_started}')
			WITH ORDINALITY k (kind, i))
	SELECT json_build_object('takes_away', NOT complete OR coalesce(bool_or(s.kind = ANY (losses)), false),
		'complete', complete, 'restricted', p_scope -> 'restricted', 'sections', coalesce(json_agg(
			json_build_object('kind', s.kind, 'count', s.count, 'entries', s.entries) ORDER BY s.i), '[]'))
	FROM section s WHERE s.count > 0);
END $$;
