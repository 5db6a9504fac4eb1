-- Applies an owner's policy to the former names of packages. A cluster may admit images by name, so a name that the
-- policy covers must not serve what the policy refuses.
--
-- No verdict is stored for a former name. Each pull by such a name evaluates the version.

-- The package as the policy of the alias's namespace sees it. Another owner's link does not count as `linked`.
CREATE OR REPLACE FUNCTION alias_package(a package_alias) RETURNS package LANGUAGE plpgsql STABLE AS $$
DECLARE
	p package := (SELECT l FROM package l WHERE l.id = a.package_id);
BEGIN
	IF p.namespace_id <> a.namespace_id THEN
		p.repository_id := NULL;
	END IF;
	p.namespace_id := a.namespace_id;
	p.name := a.name;
	RETURN p;
END $$;

-- A policy of the alias's namespace, in which the exceptions that followed the package also name the alias.
CREATE OR REPLACE FUNCTION alias_policy(a package_alias, y policy) RETURNS policy LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF a.exceptions <> '{}' AND y.document -> 'exceptions' <> '[]' THEN
		y.document := jsonb_set(y.document, '{exceptions}', (SELECT jsonb_agg(CASE
				WHEN p.namespace_id = a.namespace_id AND e -> 'packages' ? p.name
					AND exception_subject(e) = ANY (a.exceptions)
				THEN jsonb_insert(e, '{packages,0}', to_jsonb(a.name)) ELSE e END)
			FROM package p, jsonb_array_elements(y.document -> 'exceptions') e WHERE p.id = a.package_id));
	END IF;
	RETURN y;
END $$;

-- The same for the stored policy.
CREATE OR REPLACE FUNCTION alias_policy(a package_alias) RETURNS policy LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN alias_policy(a, (SELECT l FROM policy l WHERE l.account_id = a.namespace_id));
END $$;

-- Whether a policy covers the alias, and is stricter there than it is under the package's current name.
CREATE OR REPLACE FUNCTION alias_guarded(a package_alias) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT p.deleted_at IS NULL
			AND policy_escaped((alias_policy(a)).document, a.name, p.namespace_id <> a.namespace_id, p.name)
		FROM package p WHERE p.id = a.package_id);
END $$;

-- Signatures are verified with the signers of the package's current owner. Returns those that equal one of p_ids.
CREATE OR REPLACE FUNCTION signers_equal(p_ids jsonb, p_account_id bigint) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN to_jsonb(ARRAY(SELECT s.id FROM signer s WHERE s.account_id = p_account_id AND signer_effective(s) IN (
		SELECT signer_effective(l) FROM signer l
		WHERE l.id = ANY (ARRAY(SELECT jsonb_array_elements_text(p_ids)::bigint)))));
END $$;

-- How a version violates the policy of a guarded alias, the most definite violation first.
CREATE OR REPLACE FUNCTION violations_of_alias(a package_alias, p_manifest_id bigint)
RETURNS TABLE (effect text, rule text, message text, begins timestamptz)
LANGUAGE plpgsql STABLE ROWS 2 AS $$
DECLARE
	p package := alias_package(a);
	y policy := alias_policy(a);
	document jsonb := y.document;
	owner_id bigint := (SELECT l.namespace_id FROM package l WHERE l.id = p.id);
	earliest timestamptz := greatest(y.created_at, digest_excepted_until(p_manifest_id, document, a.name));
BEGIN
	IF owner_id <> a.namespace_id THEN
		document := jsonb_set(document || jsonb_build_object(
				'signer_ids', signers_equal(document -> 'signer_ids', owner_id),
				'provenance_ids', signers_equal(document -> 'provenance_ids', owner_id)),
			'{vulnerabilities,vex_ids}', signers_equal(document #> '{vulnerabilities,vex_ids}', owner_id));
	END IF;
	RETURN QUERY SELECT e.effect, r.rule, coalesce(r.message, 'not scanned or verified'), b.begins
	FROM rule_violations(p, p_manifest_id, document) r
	CROSS JOIN LATERAL (SELECT greatest(r.begins, earliest)) AS b(begins)
	CROSS JOIN LATERAL effect_of_violation(p, y, p_manifest_id, r.rule, b.begins) AS e(effect)
	WHERE b.begins < 'infinity' AND violation_shown(r.rule, b.begins)
	ORDER BY array_position('{refused,audit,spared,grace}', e.effect), r.rule = 'waiting', r.rule;
END $$;

-- Like manifest_refusal(), for a pull that names the package as p_login/p_name.
CREATE OR REPLACE FUNCTION alias_refusal(p_manifest_id bigint, p_login text, p_name text, p_account_id bigint,
	p_as_attachment boolean)
RETURNS TABLE (enforced boolean, scope text, rule text, message text, owner text, organization boolean, name text)
LANGUAGE plpgsql STABLE ROWS 1 AS $$
DECLARE
	home account := (SELECT l FROM account l WHERE l.id = coalesce(
		(SELECT n.id FROM account n WHERE n.login = p_login AND n.deleted_at IS NULL),
		(SELECT n.account_id FROM account_alias n WHERE n.login = p_login)));
	a package_alias := (SELECT l FROM package_alias l WHERE l.namespace_id = home.id AND l.name = p_name
		AND l.package_id = (SELECT m.package_id FROM manifest m WHERE m.id = p_manifest_id));
BEGIN
	IF alias_guarded(a) IS NOT TRUE OR EXISTS (SELECT FROM policy y WHERE y.account_id = home.id
		AND y.document -> 'exempt_ids' @> to_jsonb(p_account_id))
	THEN
		RETURN;
	ELSIF (SELECT manifest_class(m) = 'attachment' FROM manifest m WHERE m.id = p_manifest_id AND p_as_attachment)
	THEN
		RETURN;
	END IF;
	RETURN QUERY SELECT v.effect = 'refused', 'owner'::text, v.rule,
		format('%s (this is a former name of %s)', message_part(v.message, 160),
			(SELECT n.login || '/' || p.name FROM package p JOIN account n ON n.id = p.namespace_id
				WHERE p.id = a.package_id)),
		home.login::text, home.kind = :ACCOUNT_ORGANIZATION, p_name
	FROM violations_of_alias(a, p_manifest_id) v WHERE v.effect IN ('refused', 'audit') LIMIT 1;
END $$;

-- The violating versions among the newest 100 of an alias's package, in the form of inventory_page(). They are
-- evaluated now, so the search stops at p_deadline.
CREATE OR REPLACE FUNCTION alias_matches(a package_alias, p_search jsonb, p_deadline timestamptz, OUT matches jsonb,
	OUT complete boolean)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	ids bigint[] := (inventory_next(ARRAY[a.package_id], 9223372036854775807, false, 100)).versions;
	trees record := inventory_trees(coalesce(ids, '{}'), 10000);
	m manifest;
	verdict jsonb;
BEGIN
	matches := '[]';
	complete := coalesce(trees.taken = cardinality(ids) AND trees.taken < 100, true);
	FOR m IN SELECT l.* FROM manifest l WHERE l.id = ANY (inventory_listed(inventory_filter(trees.roots, trees.ids,
		p_search ? 'running', p_search ? 'tagged',
		now() - (p_search -> 'pulled_within')::bigint * interval '1 millisecond'))) ORDER BY l.id DESC
	LOOP
		IF clock_timestamp() > p_deadline THEN
			complete := false;
			RETURN;
		END IF;
		CONTINUE WHEN manifest_class(m) = 'attachment';
		SELECT jsonb_build_object('state', (array_agg(v.effect))[1], 'violations', jsonb_agg(
			jsonb_build_object('policy', 'owner', 'rule', v.rule, 'message', v.message,
				'from', rfc3339(v.begins))))
		INTO verdict FROM violations_of_alias(a, m.id) v HAVING count(*) > 0;
		CONTINUE WHEN verdict IS NULL;
		matches := matches || (jsonb_build_object('policy', verdict) || inventory_match(m.id,
			coalesce(version_tree(m.id), ARRAY[m.id]), ARRAY(SELECT version_images(m.id)), true));
	END LOOP;
END $$;

-- `former_names` of GET …/policy/violations, for a package or, if p_package_id is NULL, for the account. The name and
-- the versions of another owner's package are not shown. NULL if there are none.
CREATE OR REPLACE FUNCTION aliases_guarded(p_account_id bigint, p_package_id bigint, p_search jsonb)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	deadline timestamptz := clock_timestamp() + interval '1 second';
BEGIN
	RETURN (SELECT jsonb_agg(jsonb_build_object('name', n.login || '/' || (g.a).name) || coalesce((
			SELECT jsonb_build_object('package', n.login || '/' || p.name)
				|| to_jsonb(alias_matches(g.a, p_search, deadline))
			FROM package p WHERE p.id = (g.a).package_id AND p.namespace_id = n.id),
			'{"package": null, "matches": [], "complete": false}') ORDER BY (g.a).name)
		FROM account n, (SELECT a FROM package_alias a WHERE a.namespace_id = p_account_id
			AND EXISTS (SELECT FROM policy y WHERE y.account_id = p_account_id)
			AND a.package_id = coalesce(p_package_id, a.package_id) AND alias_active(a) AND alias_guarded(a)
			ORDER BY a.name LIMIT 100) g
		WHERE n.id = p_account_id);
END $$;
