-- Finds the repository that a CI job acts for, and lists the logins that work.
--
-- A rule selects OWNER/NAME, which may be a former name. If the rule itself spells the name, it is one of ours, and a
-- rename changes the rule. If it comes from the token, anybody may have taken it at the forge, so it leads to the
-- renamed repository only if an ID vouches for the job. A transfer is never followed, because the job could then create
-- packages for the new owner. ci_identities.sql describes p_names.

-- The element of p_names for 'owner' or 'repository'.
CREATE OR REPLACE FUNCTION ci_stated(p_names jsonb, p_kind text) RETURNS jsonb LANGUAGE sql IMMUTABLE AS $$
	SELECT jsonb_path_query_first(p_names, '$[*] ? (@.kind == $kind)', jsonb_build_object('kind', p_kind))
$$;

-- The ID that is bound to a former name, or else to the current one.
CREATE OR REPLACE FUNCTION ci_bound_id(p_kind text, p_target bigint, p_issuer text, p_name text)
RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT k.outside_id FROM ci_identity k
		WHERE (k.kind, k.target_id, k.issuer) = (p_kind, p_target, p_issuer)
		AND k.name IN (lower(p_name COLLATE "C"), '') ORDER BY k.name DESC LIMIT 1);
END $$;

-- Does the job's owner have the ID that is bound to the account? If none is, does the rule require an ID?
CREATE OR REPLACE FUNCTION ci_owner_vouched(p_owner bigint, p_issuer text, p_rule jsonb, p_names jsonb)
RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT coalesce(ci_bound_id('owner', p_owner, p_issuer, o ->> 'name') = coalesce(o ->> 'id', ''),
		EXISTS (SELECT FROM jsonb_each(p_rule -> 'match') c WHERE strpos(c.value::text, '*') = 0
			AND c.key ~ '^(repository(_owner)?|(job_)?(namespace|project))_id$'))
	FROM ci_stated(p_names, 'owner') o
$$;

-- The repository for a job whose rule selects p_owner/p_name, or NULL.
CREATE OR REPLACE FUNCTION ci_repository_find(p_issuer text, p_rule jsonb, p_owner text, p_name text, p_names jsonb)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
	template text := p_rule ->> 'repository';
	its_key text := lower(p_name COLLATE "C");
	job jsonb := ci_stated(p_names, 'repository');
	home record := namespace_find(p_owner);
	r repository;
	renamed bigint;
	bound_id text;
BEGIN
	IF home.moved AND split_part(template, '/', 1) ~ '[{]' THEN
		IF NOT ci_owner_vouched(home.id, p_issuer, p_rule, p_names) THEN
			RETURN NULL;
		END IF;
	END IF;
	SELECT * INTO r FROM repository l WHERE l.owner_id = home.id AND l.key = its_key AND l.deleted_at IS NULL;
	-- The ID takes precedence over a repository that has taken the name since.
	IF template ~ '[{]' AND job ->> 'id' <>
			coalesce(ci_bound_id('repository', coalesce(r.public_id, r.id), p_issuer, ''), '') THEN
		SELECT l.id INTO renamed FROM ci_identity k
		JOIN repository l ON coalesce(l.public_id, l.id) = k.target_id
		WHERE (k.kind, k.issuer, k.name, k.outside_id) = ('repository', p_issuer, '', job ->> 'id')
		AND split_part(k.job_name, '/', 2) = its_key AND l.owner_id = home.id AND l.deleted_at IS NULL
		ORDER BY l.id LIMIT 1;
	END IF;
	IF coalesce(renamed, r.id) IS NOT NULL THEN
		RETURN coalesce(renamed, r.id);
	END IF;
	SELECT l.* INTO r FROM repository_alias a JOIN repository l ON l.id = a.repository_id
	WHERE a.owner_id = home.id AND a.key = its_key AND l.owner_id = home.id AND l.deleted_at IS NULL;
	IF r.id IS NULL OR template !~ '[{]' THEN
		RETURN r.id;
	END IF;
	bound_id := coalesce(ci_bound_id('repository', coalesce(r.public_id, r.id), p_issuer, job ->> 'name'),
		CASE WHEN r.forge_id > 0 AND ci_issuer_is_synced(home.id, p_issuer) THEN r.forge_id::text END);
	RETURN CASE WHEN job IS NULL OR bound_id IS NULL THEN
			CASE WHEN ci_owner_vouched(home.id, p_issuer, p_rule, p_names) THEN r.id END
		-- If its last job stated another name, this is a rename at the forge.
		WHEN bound_id = job ->> 'id' AND NOT EXISTS (SELECT FROM ci_identity k
			WHERE (k.kind, k.target_id, k.issuer, k.name, k.outside_id)
				= ('repository', coalesce(r.public_id, r.id), p_issuer, '', bound_id)
			AND k.job_name IS NOT NULL) THEN r.id END;
END $$;

-- A condition of a rule as LIKE patterns in lower case, or NULL if the rule has none of these claims.
CREATE OR REPLACE FUNCTION ci_patterns(p_match jsonb, VARIADIC p_claims text[]) RETURNS text[]
LANGUAGE sql IMMUTABLE AS $$
	SELECT array_agg(replace(regexp_replace(lower(p COLLATE "C"), '[\\%_]', '\\\&', 'g'), '*', '%'))
	FROM unnest(p_claims) claim, jsonb_array_elements_text('[]' || (p_match -> claim)) p
$$;

-- ci_repository_find() for a job of the issuer's repository p_path. A NULL ID is unknown.
CREATE OR REPLACE FUNCTION ci_job_repository(p_issuer text, p_rule jsonb, p_selected text, p_path text, p_id text,
	p_owner_id text)
RETURNS bigint LANGUAGE sql STABLE AS $$
	SELECT ci_repository_find(p_issuer, p_rule, split_part(p_selected, '/', 1), split_part(p_selected, '/', 2),
		jsonb_build_array(
			jsonb_build_object('kind', 'owner', 'name', split_part(p_path, '/', 1), 'id', p_owner_id),
			jsonb_build_object('kind', 'repository', 'name', p_path, 'id', p_id)))
$$;

-- The CI logins that are known and would work now, optionally of one owner or repository. `name` is the repository's
-- name at the issuer, or the robot's login. Only a job's names and IDs are known, so a rule's other conditions count as
-- satisfied.
CREATE OR REPLACE FUNCTION ci_logins(p_owner bigint, p_repository bigint)
RETURNS TABLE (type text, issuer text, name text, repository_id bigint, account_id bigint)
LANGUAGE plpgsql STABLE SET jit = off AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY WITH live AS NOT MATERIALIZED (
		SELECT r.id, coalesce(r.public_id, r.id) AS target_id, r.owner_id, r.key, o.login
		FROM repository r JOIN account o ON o.id = r.owner_id
		WHERE r.deleted_at IS NULL AND o.deleted_at IS NULL AND o.suspended_at IS NULL
		AND (p_owner IS NULL OR r.owner_id = p_owner) AND (p_repository IS NULL OR r.id = p_repository)
	), rule AS MATERIALIZED (
		SELECT i.id AS issuer_id, i.url, e.body, m.match, lower(m.template COLLATE "C") AS template,
			m.template IN ('{repository}', '{project_path}', '{job_project_path}') AS by_path,
			coalesce(m.match -> 'repository', m.match -> 'project_path', m.match -> 'job_project_path')
				AS path,
			ci_patterns(m.match, 'repository', 'project_path', 'job_project_path') AS paths,
			ci_patterns(m.match, 'repository_id', 'project_id', 'job_project_id') AS ids,
			ci_patterns(m.match, 'repository_owner_id', 'namespace_id', 'job_namespace_id') AS owner_ids
		FROM issuer i, jsonb_array_elements(i.rules::jsonb) e (body),
			LATERAL (SELECT e.body -> 'match', e.body ->> 'repository') m (match, template)
		WHERE i.enabled
	), bound AS MATERIALIZED (
		-- Jobs whose ID is bound. The rows of former names repeat the ID.
		SELECT l.*, k.issuer AS url, k.name = '' AS is_own, k.outside_id, n.path,
			split_part(n.path, '/', 1) AS job_owner, split_part(n.path, '/', 2) AS job_key
		FROM live l JOIN ci_identity k ON (k.kind, k.target_id) = ('repository', l.target_id),
			LATERAL (SELECT coalesce(k.job_name, nullif(k.name, ''), l.login || '/' || l.key)) n (path)
		WHERE k.name = '' OR NOT EXISTS (SELECT FROM ci_identity c
			WHERE (c.kind, c.target_id, c.issuer, c.name, c.outside_id)
				= (k.kind, k.target_id, k.issuer, '', k.outside_id))
		ORDER BY l.id, k.issuer, k.name LIMIT 5000
	), owner AS MATERIALIZED (
		-- As in await_apply_rules(), an organization that is connected to GitHub also matches its names there.
		SELECT o.*, b.owner_outside_id, lower(g.name) AS github_name, lower(g.original_name) AS original_name,
			CASE WHEN g.name IS NULL THEN o.job_owner ELSE o.login END AS selected,
			g.name IS NOT NULL OR o.job_owner = o.login OR b.owner_outside_id IS NOT NULL
				AND (namespace_find(o.job_owner)).id = o.owner_id AS is_found
		FROM (SELECT DISTINCT owner_id, url, job_owner, login FROM bound) o
		CROSS JOIN ci_bound_id('owner', o.owner_id, o.url, o.job_owner) b (owner_outside_id)
		LEFT JOIN github_organization g
			ON g.organization_id = o.owner_id AND g.github_id::text = b.owner_outside_id
	), job AS MATERIALIZED (
		SELECT * FROM bound JOIN owner USING (owner_id, url, job_owner, login)
	), named AS MATERIALIZED (
		-- Jobs that a rule names, which may never have logged in.
		SELECT u.url, u.body, u.owner_ids[1] AS owner_outside_id, n.path, s.selected
		FROM rule u, jsonb_array_elements_text('[]' || coalesce(u.path, CASE WHEN NOT u.by_path
				THEN coalesce(u.match -> 'sub', to_jsonb(u.match::text)) END)) p,
			lower(p COLLATE "C") n (path),
			LATERAL (SELECT CASE WHEN u.by_path THEN n.path ELSE u.template END) s (selected)
		WHERE s.selected !~ '[*{]' AND (u.url, n.path) NOT IN (SELECT url, path FROM bound) LIMIT 5000
	)
	SELECT 'workflow', j.url COLLATE "default", j.path COLLATE "default", j.id, j.owner_id FROM job j
	WHERE EXISTS (SELECT FROM rule u WHERE u.url = j.url AND CASE
		WHEN NOT (j.path LIKE ANY (u.paths) OR j.github_name IS NOT NULL
				AND (j.github_name || '/' || j.job_key LIKE ANY (u.paths)
				OR coalesce(j.original_name, '') || '/' || j.job_key LIKE ANY (u.paths)))
			OR NOT j.outside_id LIKE ANY (u.ids) OR NOT j.owner_outside_id LIKE ANY (u.owner_ids) THEN false
		-- The usual case needs no lookup.
		WHEN u.by_path AND j.is_own AND j.is_found AND j.job_key = j.key THEN true
		WHEN NOT u.by_path AND u.template ~ '[{]'
			THEN j.login || '/' || j.key LIKE regexp_replace(u.template, '[{][^}]*[}]', '%', 'g')
		ELSE j.id = ci_job_repository(u.url, u.body, CASE WHEN u.by_path THEN j.selected || '/' || j.job_key
			ELSE u.template END, j.path, j.outside_id, j.owner_outside_id) END OFFSET 0)
	UNION
	SELECT 'workflow', n.url, n.path, l.id, l.owner_id
	FROM named n, ci_job_repository(n.url, n.body, n.selected, n.path, NULL, n.owner_outside_id) f (id)
	JOIN live l ON l.id = f.id
	UNION
	-- Jobs without IDs are known by their last token, and work until a name that they state is changed.
	SELECT 'workflow', u.url, substr(t.note, strpos(t.note, ': ') + 2), l.id, l.owner_id
	FROM live l, (SELECT r.issuer_id, r.url, bool_or(split_part(r.template, '/', 1) !~ '[{]') AS fixes_owner
			FROM rule r WHERE r.template ~ '[{]' AND r.ids || r.owner_ids IS NULL GROUP BY 1, 2) u,
		LATERAL (SELECT x.note, x.created_at FROM token x
			WHERE x.repository_id = l.id AND x.issuer_id = u.issuer_id ORDER BY x.expires_at DESC LIMIT 1) t
	WHERE NOT EXISTS (SELECT FROM ci_identity k
		WHERE (k.kind, k.target_id, k.issuer) = ('repository', l.target_id, u.url))
	AND NOT EXISTS (SELECT FROM repository_alias a WHERE a.repository_id = l.id AND a.created_at > t.created_at)
	AND (u.fixes_owner OR NOT EXISTS (SELECT FROM account_alias a
		WHERE a.account_id = l.owner_id AND a.created_at > t.created_at))
	UNION
	SELECT 'robot', i.url, r.robot, NULL, r.account_id FROM issuer i, robot_rules_of(i.id) r
	JOIN account a ON a.id = r.account_id JOIN account o ON o.id = a.organization_id
	WHERE i.enabled AND p_repository IS NULL AND (p_owner IS NULL OR p_owner IN (o.id, a.id))
	AND a.suspended_at IS NULL AND o.suspended_at IS NULL AND o.deleted_at IS NULL
	ORDER BY 1, 4, 5, 2, 3 LIMIT 5000;
END $$;
