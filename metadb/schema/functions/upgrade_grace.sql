-- The grace period after an upgrade that makes the rules of pull policies stricter.
--
-- A script in changes/ starts the period by setting policy.upgraded_at to now(). A rule that has become stricter uses
-- upgrade_grace_of() as the beginning of those violations that the previous release did not report, so the version is
-- served in the state `grace` until then.
--
-- Each rule names its script, and gets no grace from a period that starts later. A script must therefore keep a period
-- that an earlier script of the same migration has started.

-- When the period ends, unless an owner ends it sooner. NULL if the policy is newer than the upgrade.
CREATE OR REPLACE FUNCTION upgrade_grace_end(p_policy policy) RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT p_policy.upgraded_at + interval '336 hours'
$$;

CREATE OR REPLACE FUNCTION upgrade_grace_active(p_policy policy) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT coalesce(upgrade_grace_end(p_policy) > now() AND NOT p_policy.grace_ended, false)
$$;

-- A policy's document, with the period for upgrade_grace_of() while it lasts.
CREATE OR REPLACE FUNCTION policy_with_grace(p_policy policy) RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN upgrade_grace_active(p_policy) THEN p_policy.document || jsonb_build_object(
		'upgraded_at', p_policy.upgraded_at, 'upgrade_grace_end', upgrade_grace_end(p_policy))
		ELSE p_policy.document END
$$;

-- The end of the period, if the version was stored before the upgrade and its package has not been renamed or
-- transferred since; otherwise NULL. p_script is an enum stricter_upgrade, and p_document comes from policies_for().
CREATE OR REPLACE FUNCTION upgrade_grace_of(p_script integer, p_manifest_id bigint, p_document jsonb)
RETURNS timestamptz LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF NOT p_document ? 'upgraded_at' THEN
		RETURN NULL;
	END IF;
	RETURN (SELECT (p_document ->> 'upgrade_grace_end')::timestamptz FROM manifest m WHERE m.id = p_manifest_id
		AND greatest(m.created_at, (SELECT p.moved_at FROM package p WHERE p.id = m.package_id))
			< (p_document ->> 'upgraded_at')::timestamptz
		AND (p_document ->> 'upgraded_at')::timestamptz
			<= (SELECT v.applied_at FROM schema_version v WHERE v.version IN (p_script, -p_script)));
END $$;

-- When a violation would have begun without the period. A hold that was placed during the period spares nothing.
CREATE OR REPLACE FUNCTION upgrade_grace_undone(p_policy policy, p_begins timestamptz)
RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN p_begins = upgrade_grace_end(p_policy) THEN p_policy.upgraded_at ELSE p_begins END
$$;

-- GET …/policy/upgrade-grace of a package, or of the account if p_package_id is NULL.
CREATE OR REPLACE FUNCTION upgrade_grace_report(p_account_id bigint, p_package_id bigint)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN jsonb_build_object('until', (SELECT rfc3339(upgrade_grace_end(y)) FROM policy y
		WHERE (y.account_id = CASE WHEN p_package_id IS NULL THEN p_account_id END
			OR y.package_id = p_package_id) AND upgrade_grace_active(y)));
END $$;

-- Ends the period of a policy, if it has one. Raises PH409 if the actor is no longer an admin of the package.
CREATE OR REPLACE FUNCTION upgrade_grace_stop(p_who actor, p_account_id bigint, p_package_id bigint)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	action text := 'package.policy_grace_end';
	p package;
BEGIN
	IF p_package_id IS NOT NULL THEN
		p := package_lock(p_who, p_package_id);
		p_account_id := p.namespace_id;
	ELSE
		SELECT CASE a.kind WHEN :ACCOUNT_USER THEN 'user.policy_grace_end' ELSE 'org.policy_grace_end' END
			INTO action
		FROM account a WHERE a.id = p_account_id FOR NO KEY UPDATE;
	END IF;
	UPDATE policy y SET grace_ended = true, stamp = DEFAULT WHERE upgrade_grace_active(y)
	AND (y.account_id = CASE WHEN p_package_id IS NULL THEN p_account_id END OR y.package_id = p_package_id);
	IF FOUND THEN
		PERFORM policy_changed(p_account_id, p_package_id);
		PERFORM record(p_who, action, p_account_id, p_package_id,
			jsonb_strip_nulls(jsonb_build_object('name', p.name)));
	END IF;
END $$;
