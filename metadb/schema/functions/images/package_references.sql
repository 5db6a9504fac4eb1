-- Lists the settings that name or cover a package. The effect of a change compares the lists before and after it.

-- `key` stays the same when a setting follows the package. Where p_viewer, an admin of the package, may not read the
-- owner's settings, `name` is the owner's login. A NULL viewer sees everything.
CREATE OR REPLACE FUNCTION package_references(p package, p_viewer bigint, p_token bigint)
RETURNS TABLE (type text, key text, name text) LANGUAGE plpgsql STABLE ROWS 10 AS $$
DECLARE
	login text := (SELECT a.login FROM account a WHERE a.id = p.namespace_id);
	mask text := CASE WHEN p_viewer IS NOT NULL
		AND NOT (namespace_owned(p.namespace_id, p_viewer) AND token_counts(p_token, p.namespace_id))
		THEN login END;
	s record;
BEGIN
	-- An exception can name a package that its policy does not cover yet.
	FOR s IN SELECT coalesce(y.account_id, 0) AS owner_id, y.document,
			y.package_id IS NOT NULL OR policy_covers(y.document, p.name) AS covers
		FROM policy y WHERE y.account_id = p.namespace_id OR y.package_id = p.id
	LOOP
		RETURN QUERY SELECT 'policy', s.owner_id::text,
			concat(login, CASE s.owner_id WHEN 0 THEN '/' || p.name END) COLLATE "default" WHERE s.covers
		UNION ALL SELECT DISTINCT 'exemption', concat_ws(' ', s.owner_id, l.field, a.id),
			coalesce(CASE WHEN s.owner_id <> 0 THEN mask END, a.login) COLLATE "default"
		FROM unnest('{exempt_ids,hold_account_ids}'::text[]) l (field),
			jsonb_array_elements_text(s.document -> l.field) e (id) JOIN account a ON a.id = e.id::bigint
		WHERE s.covers AND is_live(a.deleted_at);
		RETURN QUERY SELECT DISTINCT 'exception', s.owner_id || ' ' || exception_subject(e),
			coalesce(CASE WHEN s.owner_id <> 0 THEN mask END, exception_subject(e))
		FROM jsonb_path_query(s.document, '$.exceptions[*] ? (!exists(@.packages) || @.packages[*] == $name
			|| @.packages[*] like_regex "[*?]")', jsonb_build_object('name', p.name)) e
		WHERE coalesce((e ->> 'until')::timestamptz > now(), true) AND policy_covers(e, p.name)
		AND (s.covers OR e -> 'packages' ? p.name)
		ORDER BY 2 LIMIT 200;
	END LOOP;
	FOR s IN SELECT r.account_id AS owner_id, r.more FROM account_retention r WHERE r.account_id = p.namespace_id
		UNION ALL SELECT 0, r.more FROM package_retention r WHERE r.package_id = p.id
	LOOP
		RETURN QUERY SELECT 'retention', s.owner_id || ' ' || (r ->> 'name'),
			coalesce(CASE WHEN s.owner_id <> 0 THEN mask END, r ->> 'name')
		FROM jsonb_array_elements(s.more -> 'rules') r
		WHERE (SELECT bool_or(m.matches) FILTER (WHERE g NOT LIKE '!%') IS NOT FALSE
				AND bool_or(m.matches) FILTER (WHERE g LIKE '!%') IS NOT TRUE
			FROM jsonb_array_elements_text(r -> 'packages') g,
				LATERAL (SELECT p.name LIKE glob_like(ltrim(g, '!'))) m (matches));
	END LOOP;
	RETURN QUERY SELECT DISTINCT t.type, t.pattern COLLATE "default",
		translate(regexp_replace(t.pattern, '(?<!\\)_', '?', 'g'), '%\', '*') COLLATE "default"
	FROM (SELECT 'immutable_tags', i.pattern FROM immutable_rules(p.id) i
		UNION ALL SELECT 'retention', o.pattern FROM protected_rules(p.id) o) t (type, pattern);
	RETURN QUERY SELECT 'token_limit', t.id::text, coalesce(nullif(t.note, ''), t.hint)
	FROM token_limit l JOIN token t ON t.id = l.token_id
	WHERE l.namespace_id = p.namespace_id AND l.name IN (p.name, '') AND t.revoked_at IS NULL
	AND coalesce(t.expires_at > now(), true) AND (t.account_id = coalesce(p_viewer, t.account_id)
		OR mask IS NULL AND token_home(t.account_id, t.repository_id) = p.namespace_id)
	ORDER BY t.id LIMIT 50;
	RETURN QUERY SELECT DISTINCT 'hold', h.cluster COLLATE "default", h.cluster COLLATE "default"
	FROM retention_hold h WHERE h.package_id = p.id AND h.cluster <> 'restored' AND hold_in_force(h, now())
	ORDER BY 2 LIMIT 50;
	RETURN QUERY SELECT 'webhook', h.id::text, h.receiver COLLATE "default" FROM hook h
	WHERE h.account_id = p.namespace_id AND h.active AND h.service IS DISTINCT FROM 'heartbeat'
	AND (h.package_id = p.id OR h.package_id IS NULL AND mask IS NULL);
	-- A pull rule's patterns are the other registry's names, and it has a job for each name that it has found.
	RETURN QUERY SELECT 'remote', r.id::text, coalesce(mask, r.url) FROM remote r
	WHERE r.account_id = p.namespace_id AND r.active AND remote_globs_match(r.packages, p.name)
	AND (r.mode <> :REMOTE_PULL OR p.name = ANY (r.packages)
		OR EXISTS (SELECT FROM remote_job j WHERE j.remote_id = r.id AND j.name = p.name));
END $$;

CREATE OR REPLACE FUNCTION exception_subject(p_exception jsonb) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT coalesce(p_exception ->> 'vulnerability', p_exception ->> 'digest')
$$;
