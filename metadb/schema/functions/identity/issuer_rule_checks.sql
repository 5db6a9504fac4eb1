-- Finds the rules of an issuer that allow more than they seem to. Rules are numbered from 1, as issuer_rules() lists
-- them, and gateway/identity/oidc_rules.h describes how they match.

-- Does every token that satisfies p_narrow also satisfy p_wide? A * of p_narrow is matched only by another one.
CREATE OR REPLACE FUNCTION match_covers(p_wide jsonb, p_narrow jsonb) RETURNS boolean LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	RETURN NOT EXISTS (SELECT FROM jsonb_each(p_wide) c WHERE NOT p_narrow ? c.key OR EXISTS (
		SELECT FROM jsonb_array_elements_text('[]' || (p_narrow -> c.key)) n
		WHERE NOT n LIKE ANY (ARRAY(SELECT replace(regexp_replace(w, '[\\%_]', '\\\&', 'g'), '*', '%')
			FROM jsonb_array_elements_text('[]' || c.value) w))));
END $$;

-- The rules that never apply, each with the first rule that takes its tokens. `differs`: that one grants something
-- else.
--
-- It also returns a read rule of the CI form that a write rule from an earlier run hides in part. Release 0.7.0 left
-- those between the two rules that it wrote, so that other branches or owners could still push.
CREATE OR REPLACE FUNCTION issuer_hidden_rules(p_issuer bigint)
RETURNS TABLE (rule bigint, hidden_by bigint, differs boolean) LANGUAGE plpgsql STABLE SET jit = off AS $$
BEGIN
	RETURN QUERY WITH r AS MATERIALIZED (
		SELECT e.place, e.body ? 'robot' AS is_robot, e.body - 'match' - 'register' AS result, m.match,
			m.match - 'ref' - 'ref_path' AS source,
			coalesce(m.match -> 'ref', m.match -> 'ref_path') AS refs,
			coalesce(m.match -> 'repository', m.match -> 'project_path') AS path,
			coalesce(m.match -> 'repository_owner_id', m.match -> 'namespace_id') AS owner
		FROM jsonb_array_elements(issuer_rules(p_issuer)::jsonb) WITH ORDINALITY e (body, place),
			LATERAL (SELECT e.body -> 'match') m (match)
	), form AS (SELECT * FROM r WHERE r.result ->> 'packages' = 'write' AND r.refs -> -1 = '"refs/tags/v*"')
	SELECT DISTINCT ON (h.place) h.place, h.earlier, h.differs FROM (
		(SELECT DISTINCT ON (b.place) b.place, a.place, a.result <> b.result
		FROM r a JOIN r b ON a.place < b.place AND a.is_robot = b.is_robot
		WHERE match_covers(a.match, b.match) ORDER BY b.place, a.place)
		UNION ALL
		SELECT b.place, a.place, true FROM form w
		JOIN r b ON b.match = w.source AND b.result ->> 'packages' = 'read'
		JOIN form a ON w.place < a.place AND a.place < b.place AND (a.refs, a.owner) <> (w.refs, w.owner)
		WHERE a.path = w.path OR match_covers(a.source, b.match)
	) h (place, earlier, differs) ORDER BY h.place, h.differs DESC, h.earlier;
END $$;

-- The rules that accept the jobs of strangers: anybody gets tokens from these issuers, and no condition fixes an owner.
CREATE OR REPLACE FUNCTION issuer_open_rules(p_url text, p_rules jsonb) RETURNS TABLE (rule bigint, body jsonb)
LANGUAGE sql IMMUTABLE AS $$
	SELECT e.place, e.body FROM jsonb_array_elements(p_rules) WITH ORDINALITY e (body, place)
	WHERE p_url IN ('https://token.actions.githubusercontent.com', 'https://gitlab.com')
	AND NOT EXISTS (SELECT FROM jsonb_each(e.body -> 'match') c
		WHERE c.key ~ ('^/?(sub|workflow_ref|'
			'(job_)?(repository(_owner)?|namespace|project|enterprise|actor|user)(_id|_path|_login)?)$')
		AND NOT c.value @? '$[*] ? (@ like_regex "^[^/]*[*]")')
$$;

-- The details of the problem issuer_rules_too_wide, one on each line.
CREATE OR REPLACE FUNCTION issuer_rule_problems() RETURNS text LANGUAGE plpgsql STABLE SET jit = off AS $$
BEGIN
	RETURN (SELECT string_agg(detail, E'\n') FROM (
		SELECT format('rule %s of the issuer %s (%s) %s', f.rule, i.id, i.url, f.fault) FROM issuer i, LATERAL (
			SELECT h.rule, 'is hidden by rule ' || h.hidden_by
			FROM issuer_hidden_rules(i.id) h WHERE h.differs
			UNION ALL
			SELECT o.rule, 'accepts the jobs of any owner'
			FROM issuer_open_rules(i.url, issuer_rules(i.id)::jsonb) o) f (rule, fault)
		WHERE i.enabled ORDER BY i.id, f.rule LIMIT 20) found (detail));
END $$;
