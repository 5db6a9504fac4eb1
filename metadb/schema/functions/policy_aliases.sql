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

-- Whether a policy covers the alias, and is stricter there than it is under the package's current name.
CREATE OR REPLACE FUNCTION alias_guarded(a package_alias) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT p.deleted_at IS NULL AND package_escapes_policy(alias_package(a), p.namespace_id, p.name)
		FROM package p WHERE p.id = a.package_id);
END $$;

-- Signatures are verified with the signers of the package's current owner. Returns those that equal one of p_ids.
CREATE OR REPLACE FUNCTION signers_equal(p_ids jsonb, p_account_id bigint) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN to_jsonb(ARRAY(SELECT s.id FROM signer s WHERE s.account_id = p_account_id AND s.document IN (
		SELECT l.document FROM signer l
		WHERE l.id = ANY (ARRAY(SELECT jsonb_array_elements_text(p_ids)::bigint)))));
END $$;

-- Like pull_refusal(), for a pull that names the package as p_login/p_name. Release 0.3.0 did not check such pulls.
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
	p package;
	y policy;
	document jsonb;
	actual record;
BEGIN
	IF alias_guarded(a) IS NOT TRUE THEN
		RETURN;
	END IF;
	p := alias_package(a);
	y := policy_in_scope(p, 'owner');
	IF y.document -> 'exempt_ids' @> to_jsonb(p_account_id) OR p_as_attachment
		AND (SELECT manifest_class(m) = 'attachment' FROM manifest m WHERE m.id = p_manifest_id)
	THEN
		RETURN;
	END IF;
	SELECT n.id, n.login || '/' || l.name AS name INTO actual
	FROM package l JOIN account n ON n.id = l.namespace_id WHERE l.id = p.id;
	document := policy_with_grace(y);
	IF actual.id <> home.id THEN
		document := jsonb_set(
			jsonb_set(document, '{signer_ids}', signers_equal(document -> 'signer_ids', actual.id)),
			'{vulnerabilities,vex_ids}', signers_equal(document #> '{vulnerabilities,vex_ids}', actual.id));
	END IF;
	RETURN QUERY SELECT e.effect = 'refused', 'owner'::text, r.rule,
		format('%s (this is a former name of %s)', coalesce(r.message, 'not scanned or verified'), actual.name),
		home.login::text, home.kind = 2, p_name
	FROM rule_violations(p, p_manifest_id, document) r
	CROSS JOIN LATERAL violation_effect(p, y, p_manifest_id, r.rule, greatest(r.begins, '-infinity',
		digest_excepted_until(p_manifest_id, document, p_name), upgrade_grace(p_manifest_id, document))) e
	WHERE e.effect IN ('refused', 'audit') ORDER BY r.rule = 'waiting', r.rule LIMIT 1;
END $$;

-- `former_names` of GET …/policy/violations, for a package or, if p_package_id is NULL, for the account.
CREATE OR REPLACE FUNCTION aliases_guarded(p_account_id bigint, p_package_id bigint)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN to_jsonb(ARRAY(SELECT jsonb_build_object('name', n.login || '/' || a.name,
			'package', CASE WHEN p.namespace_id = n.id THEN n.login || '/' || p.name END,
			'upgrade_grace_until', CASE WHEN upgrade_grace_active(y)
				AND greatest(p.created_at, p.moved_at) < y.upgraded_at
				THEN hook_time(upgrade_grace_end(y)) END)
		FROM account n JOIN policy y ON y.account_id = n.id JOIN package_alias a ON a.namespace_id = n.id
		CROSS JOIN LATERAL (SELECT * FROM package l WHERE l.id = a.package_id LIMIT 1) p
		WHERE n.id = p_account_id AND a.package_id = coalesce(p_package_id, a.package_id)
		AND alias_active(a) AND alias_guarded(a) ORDER BY a.name LIMIT 100));
END $$;
