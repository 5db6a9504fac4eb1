-- The grace period after an upgrade that makes the rules of pull policies stricter.
--
-- The migration sets policy.upgraded_at. A rule that has become stricter uses upgrade_grace() as the beginning of those
-- violations that the previous release did not report, so the version is served in the state `grace` until then.

-- When the period ends, unless an owner ends it sooner. NULL if the policy is newer than the upgrade.
CREATE OR REPLACE FUNCTION upgrade_grace_end(p_policy policy) RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT p_policy.upgraded_at + interval '336 hours'
$$;

CREATE OR REPLACE FUNCTION upgrade_grace_active(p_policy policy) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT coalesce(upgrade_grace_end(p_policy) > now() AND NOT p_policy.grace_ended, false)
$$;

-- A policy's document, with the period for upgrade_grace() while it lasts.
CREATE OR REPLACE FUNCTION policy_with_grace(p_policy policy) RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN upgrade_grace_active(p_policy) THEN p_policy.document || jsonb_build_object(
		'upgraded_at', p_policy.upgraded_at, 'upgrade_grace_end', upgrade_grace_end(p_policy))
		ELSE p_policy.document END
$$;

-- The end of the period, if the version was stored before the upgrade and its package has not been renamed or
-- transferred since; otherwise NULL. p_document comes from policies_for().
CREATE OR REPLACE FUNCTION upgrade_grace(p_manifest_id bigint, p_document jsonb)
RETURNS timestamptz LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF NOT p_document ? 'upgraded_at' THEN
		RETURN NULL;
	END IF;
	RETURN (SELECT (p_document ->> 'upgrade_grace_end')::timestamptz FROM manifest m WHERE m.id = p_manifest_id
		AND greatest(m.created_at, (SELECT p.moved_at FROM package p WHERE p.id = m.package_id))
			< (p_document ->> 'upgraded_at')::timestamptz);
END $$;
