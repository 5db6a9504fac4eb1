-- In claim patterns, `!` is an ordinary character, because a group's name can start with it. These functions find the
-- patterns that were meant as exclusions, and whose lists therefore allow too much.

-- The patterns with a leading `!`, in one rule or an array of rules, that would narrow a wildcard of the same list.
-- The limits bound the work that a policy's author can cause.
CREATE OR REPLACE FUNCTION claim_exclusions(p_rules jsonb) RETURNS TABLE (claim text, pattern text)
LANGUAGE sql IMMUTABLE AS $$
	SELECT e.key, e.pattern FROM (
		SELECT c.key, c.value, p.pattern
		FROM jsonb_path_query(p_rules, '$[*].match ? (@.type() == "object")') m, jsonb_each(m) c,
			jsonb_array_elements_text('[]' || c.value) p (pattern)
		WHERE p.pattern LIKE '!_%' AND c.value @? '$[*] ? (@ like_regex "^(?!!).*[*]")' LIMIT 50) e
	WHERE e.pattern LIKE '!*_%' OR EXISTS (SELECT FROM (
			SELECT w FROM jsonb_array_elements_text('[]' || e.value) w
			WHERE w LIKE '%*%' AND w NOT LIKE '!%' LIMIT 50) wildcards
		WHERE substr(e.pattern, 2, 255) LIKE replace(regexp_replace(w, '[\\%_]', '\\\&', 'g'), '*', '%'))
$$;

CREATE OR REPLACE FUNCTION issuer_exclusions(p_issuer bigint) RETURNS TABLE (claim text, pattern text)
LANGUAGE sql STABLE AS $$
	SELECT * FROM claim_exclusions(issuer_rules(p_issuer)::jsonb)
	UNION SELECT e.* FROM issuer_sign_in s, claim_exclusions(s.creates::jsonb) e WHERE s.issuer_id = p_issuer
$$;

-- An exclusion in p_rules that the issuer, or the policy of the package or else the account, does not have yet, or ''.
-- Stored ones are accepted, so that they prevent no other change.
CREATE OR REPLACE FUNCTION claim_exclusion_added(p_rules jsonb, p_issuer bigint, p_account bigint, p_package bigint)
RETURNS text LANGUAGE sql STABLE AS $$
	SELECT coalesce(min(pattern), '') FROM (SELECT * FROM claim_exclusions(p_rules)
		EXCEPT SELECT * FROM issuer_exclusions(p_issuer)
		EXCEPT SELECT e.* FROM policy p, claim_exclusions(p.document -> 'workflows') e
		WHERE p.package_id = p_package OR p_package = 0 AND p.account_id = p_account) added
$$;

-- The details of the problem claim_exclusion_ignored, one on each line. Only an older release can have stored an
-- exclusion, so the oldest policies are examined.
CREATE OR REPLACE FUNCTION claim_exclusions_stored() RETURNS text LANGUAGE plpgsql STABLE SET jit = off AS $$
BEGIN
	RETURN (SELECT string_agg(format('%s has the pattern %s', place, to_json(left(pattern, 100))), E'\n') FROM (
		SELECT 'the issuer ' || i.url, e.pattern FROM issuer i, issuer_exclusions(i.id) e WHERE i.enabled
		UNION ALL
		SELECT 'the pull policy of ' || o.name COLLATE "default", e.pattern FROM (
			SELECT concat_ws('/', a.login, k.name) AS name, p.document FROM policy p
			LEFT JOIN package k ON k.id = p.package_id
			JOIN account a ON a.id = coalesce(p.account_id, k.namespace_id)
			WHERE p.document @? '$.workflows[*].match.*[*] ? (@ starts with "!")'
			AND a.deleted_at IS NULL AND k.deleted_at IS NULL ORDER BY p.created_at LIMIT 20
		) o, claim_exclusions(o.document -> 'workflows') e
		LIMIT 20) found (place, pattern));
END $$;
