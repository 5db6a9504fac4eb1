-- Decides what the violations of a version mean for a pull. verdicts.sql finds the violations; this file applies the
-- mode and `exempt` of the policies, and policy_holds.sql applies `spare_running`.

-- The keeper's verdict. All fields are NULL if there is none, if it is for other policies, or if the version is queued.
CREATE OR REPLACE FUNCTION verdict_if_current(p_package_id bigint, p_manifest_id bigint)
RETURNS version_trust LANGUAGE plpgsql STABLE AS $$
DECLARE
	t version_trust;
BEGIN
	SELECT * INTO t FROM version_trust l WHERE l.manifest_id = p_manifest_id;
	IF t.stamp = policy_stamp_of(p_package_id) AND NOT EXISTS (SELECT FROM trust_due d
		WHERE d.package_id = p_package_id AND d.manifest_id = p_manifest_id) THEN
		RETURN t;
	END IF;
	RETURN NULL;
END $$;

-- The effect of each violation on a pull by an account (NULL: by any caller who is not exempt): grace, spared, audit or
-- refused.
CREATE OR REPLACE FUNCTION violation_effects(p_package_id bigint, p_manifest_id bigint, p_violations jsonb,
	p_account_id bigint)
RETURNS TABLE (effect text, scope text, rule text, message text) LANGUAGE plpgsql STABLE ROWS 2 AS $$
DECLARE
	p package;
BEGIN
	IF p_violations IS NULL THEN
		RETURN;
	END IF;
	SELECT * INTO p FROM package l WHERE l.id = p_package_id;
	RETURN QUERY SELECT effect_of_violation(p, policy_in_scope(p, y.scope), p_manifest_id, v.rule, v.begins),
		y.scope, v.rule, v.message
	FROM ROWS FROM (jsonb_to_recordset(p_violations) AS (policy text, rule text, "from" timestamptz, message text))
		AS v(scope, rule, begins, message)
	JOIN policies_for(p) y ON y.scope = v.scope
	WHERE (y.document -> 'exempt_ids' @> to_jsonb(p_account_id)) IS NOT TRUE AND violation_shown(v.rule, v.begins);
END $$;

-- Lets the token's account read the version back for an hour, and deletes a few expired rows. A repository's token has
-- the account of the repository's owner, and a remote has no token. Neither counts as a push by that account.
CREATE OR REPLACE FUNCTION recent_push_record(p_manifest_id bigint, p_token_id bigint)
RETURNS void LANGUAGE plpgsql SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	INSERT INTO recent_push (manifest_id, account_id, until)
	SELECT p_manifest_id, t.account_id, now() + interval '1 hour' FROM token t
	WHERE t.id = p_token_id AND t.repository_id IS NULL AND NOT EXISTS (SELECT FROM recent_push r
		WHERE r.manifest_id = p_manifest_id AND r.account_id = t.account_id
		AND r.until > now() + interval '59 minutes' OFFSET 0);
	DELETE FROM recent_push r WHERE r.ctid = ANY (ARRAY(SELECT l.ctid FROM recent_push l WHERE l.until <= now()
		ORDER BY l.until LIMIT 10 FOR UPDATE SKIP LOCKED));
END $$;

-- Whether a policy trusts VEX statements, and an attachment of the version's images awaits verification.
CREATE OR REPLACE FUNCTION version_awaits_vex(p_package_id bigint, p_manifest_id bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM policies_of(p_package_id) p
			WHERE p.document #> '{vulnerabilities,vex,0}' IS NOT NULL)
		AND EXISTS (SELECT FROM (SELECT version_images(p_manifest_id) LIMIT 32) AS i(id)
			WHERE version_verifying(i.id));
END $$;

-- Whether one of the version's images awaits a new verdict. The keeper queues their index only afterward.
CREATE OR REPLACE FUNCTION version_has_queued_image(p_package_id bigint, p_manifest_id bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM trust_due d WHERE d.package_id = p_package_id AND d.manifest_id > 0)
		AND EXISTS (SELECT FROM (SELECT version_images(p_manifest_id) LIMIT 32) AS i(id) WHERE EXISTS (
			SELECT FROM trust_due d WHERE d.package_id = p_package_id AND d.manifest_id = i.id OFFSET 0));
END $$;

-- The reason to refuse a GET of a manifest whose refused_from has passed, or no row if it is served without a warning.
-- If the keeper's verdict is not current, this evaluates the version, so a looser policy applies at the next request.
-- scope and rule are those of the first violation. The message has all of them, shortened to about 320 characters.
-- p_as_attachment: the request names a digest or a tag such as sha256-HEX.sig.
-- p_can_push: the credential can push to the package, and the client is a tool that signs or assembles.
-- p_silence: how long after its last request a scanner counts as running; NULL: do not check.
-- pending: a running scanner can still lift the refusal. lookups: cache_attachments_due(), separated by spaces.
CREATE OR REPLACE FUNCTION manifest_refusal(p_manifest_id bigint, p_account_id bigint, p_as_attachment boolean,
	p_can_push boolean, p_silence interval)
RETURNS TABLE (enforced boolean, scope text, rule text, message text, owner text, organization boolean, name text,
	pending boolean, lookups text)
LANGUAGE plpgsql STABLE ROWS 1 AS $$
DECLARE
	in_package bigint := (SELECT m.package_id FROM manifest m WHERE m.id = p_manifest_id);
	t version_trust := verdict_if_current(in_package, p_manifest_id);
	reads_back boolean := p_can_push AND EXISTS (SELECT FROM recent_push r WHERE r.manifest_id = p_manifest_id
		AND r.account_id = p_account_id AND r.until > now());
	scanning boolean;
BEGIN
	IF p_as_attachment AND (reads_back OR coalesce(t.attachment,
		(SELECT manifest_class(m) = 'attachment' FROM manifest m WHERE m.id = p_manifest_id))) THEN
		RETURN;
	ELSIF t.manifest_id IS NULL OR version_has_queued_image(in_package, p_manifest_id) THEN
		t.violations := version_violations(p_manifest_id);
	END IF;
	scanning := p_silence IS NULL OR EXISTS (SELECT FROM scanner s WHERE s.seen_at >= now() - p_silence);
	RETURN QUERY WITH effect AS (
		-- The keeper may not have seen a signature that was just stored.
		SELECT e.effect = 'refused' AS enforced, e.scope, e.message,
			CASE WHEN e.rule NOT IN ('signers', 'provenance') THEN e.rule
				WHEN version_verifying(p_manifest_id) THEN 'waiting' ELSE e.rule END AS rule
		FROM violation_effects(in_package, p_manifest_id, t.violations, p_account_id) e
		-- A pusher who pulls by tag still learns of a bad scan result.
		WHERE e.effect IN ('refused', 'audit')
		AND (NOT reads_back OR e.rule IN ('vulnerabilities', 'unscanned'))),
	cause AS (
		SELECT e.enforced, min(e.scope) AS scope, e.rule, e.rule = 'waiting' AS waiting,
			CASE WHEN e.rule <> 'waiting' THEN e.message END AS message
		FROM effect e WHERE e.enforced = (SELECT bool_or(l.enforced) FROM effect l) GROUP BY 1, 3, 5),
	ordered AS (
		SELECT c.*, row_number() OVER w AS n, first_value(c.scope) OVER w AS first_scope,
			greatest(320 / count(*) OVER (),
				320 + length(c.message) - sum(length(c.message)) OVER ()) AS room
		FROM cause c
		WINDOW w AS (ORDER BY c.waiting, c.scope, c.rule))
	SELECT o.enforced, o.scope, o.rule, (SELECT string_agg(CASE WHEN NOT l.waiting
				THEN message_part(l.message, l.room::integer)
				WHEN NOT scanning THEN 'not checked yet, and no scanner is running'
				WHEN l.n = 1 THEN 'not checked yet, try again shortly' ELSE 'not checked yet' END
			|| CASE WHEN l.scope <> l.first_scope THEN format(' (%s policy)', l.scope) ELSE '' END,
			'; also ' ORDER BY l.n) FROM ordered l),
		a.login::text, a.kind = :ACCOUNT_ORGANIZATION, p.name::text,
		scanning AND NOT EXISTS (SELECT FROM ordered l WHERE NOT l.waiting AND CASE
			WHEN l.rule = 'vulnerabilities' THEN NOT version_awaits_vex(in_package, p_manifest_id)
			ELSE true END),
		(SELECT string_agg(d, ' ') FROM cache_attachments_due(p_manifest_id) d)
	FROM ordered o
	CROSS JOIN LATERAL (SELECT l.namespace_id, l.name FROM package l WHERE l.id = in_package LIMIT 1) p
	CROSS JOIN LATERAL (SELECT l.login, l.kind FROM account l WHERE l.id = p.namespace_id LIMIT 1) a
	WHERE o.n = 1;
END $$;

-- The same for a manifest that a pull-through cache relays without storing it; the package need not exist. Such a
-- manifest has no origin, verified signature or scan, so it violates every rule that requires one.
CREATE OR REPLACE FUNCTION relay_refusal(p_namespace_id bigint, p_name text, p_digest text, p_account_id bigint)
RETURNS TABLE (enforced boolean, scope text, rule text, message text, owner text, organization boolean, name text)
LANGUAGE plpgsql STABLE ROWS 1 AS $$
BEGIN
	RETURN QUERY SELECT y.enforced_since IS NOT NULL,
		CASE WHEN y.package_id IS NULL THEN 'owner' ELSE 'package' END,
		'unscanned'::text, 'could not be checked, because the cache cannot store it'::text,
		a.login::text, a.kind = :ACCOUNT_ORGANIZATION, p_name
	FROM policy y JOIN account a ON a.id = p_namespace_id
	WHERE (y.account_id = p_namespace_id OR y.package_id = (SELECT p.id FROM package p
		WHERE p.namespace_id = p_namespace_id AND p.name = p_name AND p.deleted_at IS NULL))
	AND (y.document ?| '{workflows,signers,provenance}'
		OR y.document #>> '{vulnerabilities,unscanned}' = 'refuse')
	AND policy_patterns_matching(coalesce(y.document -> 'packages', '["*"]'), ARRAY[p_name]) <> '[]'
	AND (y.document -> 'exempt_ids' @> to_jsonb(p_account_id)) IS NOT TRUE
	AND NOT EXISTS (SELECT FROM jsonb_array_elements(y.document -> 'exceptions') AS e(entry)
		WHERE e.entry ->> 'digest' = p_digest
		AND coalesce((e.entry ->> 'until')::timestamptz, 'infinity') > now()
		AND policy_patterns_matching(coalesce(e.entry -> 'packages', '["*"]'), ARRAY[p_name]) <> '[]')
	ORDER BY 1 DESC, 2 LIMIT 1;
END $$;

-- Returns none, passed, waiting, grace, audit, spared or refused. A refusal that no scan or verification can lift takes
-- precedence over `waiting`. Attachments pass, unless they have a tag under which they are refused.
CREATE OR REPLACE FUNCTION policy_state(p_manifest_id bigint) RETURNS text LANGUAGE plpgsql STABLE AS $$
DECLARE
	in_package bigint := (SELECT m.package_id FROM manifest m WHERE m.id = p_manifest_id);
	needs_scan boolean;
	uses_vex boolean;
	t version_trust;
	effects text[];
BEGIN
	SELECT bool_or(p.document ? 'vulnerabilities'), bool_or(p.document #> '{vulnerabilities,vex,0}' IS NOT NULL)
	INTO needs_scan, uses_vex FROM policies_of(in_package) p;
	IF needs_scan IS NULL THEN
		RETURN 'none';
	END IF;
	t := verdict_if_current(in_package, p_manifest_id);
	IF t.manifest_id IS NULL OR EXISTS (SELECT FROM trust_due d WHERE d.package_id = in_package
		AND d.manifest_id = 0 AND d.after < p_manifest_id AND NOT d.policy_only
			AND (d.stage < 3 OR d.before > p_manifest_id))
		OR EXISTS (SELECT FROM version_inspection i WHERE i.manifest_id = p_manifest_id
			AND i.unpackable IS NULL) THEN
		RETURN 'waiting';
	ELSIF t.attachment AND NOT EXISTS (SELECT FROM tag g WHERE g.manifest_id = p_manifest_id
		AND g.name NOT LIKE 'sha256-%') THEN
		RETURN 'passed';
	END IF;
	-- The keeper may not have seen a signature or a VEX statement that was just pushed.
	effects := ARRAY(SELECT CASE WHEN e.rule = 'waiting' THEN 'waiting'
		WHEN e.rule NOT IN ('signers', 'provenance') AND NOT (e.rule = 'vulnerabilities' AND uses_vex)
			THEN e.effect
		WHEN version_verifying(p_manifest_id) THEN 'waiting' ELSE e.effect END
		FROM violation_effects(in_package, p_manifest_id, t.violations, NULL) e);
	IF needs_scan AND t.scan_state = 'waiting' THEN
		effects := effects || 'waiting'::text;
	END IF;
	RETURN coalesce((SELECT s.state FROM unnest('{refused,waiting,audit,spared,grace}'::text[])
		WITH ORDINALITY AS s(state, ord) WHERE s.state = ANY (effects) ORDER BY s.ord LIMIT 1), 'passed');
END $$;

-- The `policy` member of a version's trust report.
CREATE OR REPLACE FUNCTION policy_report(p_manifest_id bigint) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	state text := policy_state(p_manifest_id);
	p package;
	t version_trust;
BEGIN
	IF state NOT IN ('none', 'passed') THEN
		SELECT * INTO p FROM package l WHERE l.id = (SELECT m.package_id FROM manifest m
			WHERE m.id = p_manifest_id);
		t := verdict_if_current(p.id, p_manifest_id);
		IF t.manifest_id IS NULL THEN
			t.violations := version_violations(p_manifest_id);
		END IF;
	END IF;
	RETURN jsonb_build_object('state', state, 'violations', ARRAY(
		SELECT jsonb_build_object('policy', v.policy, 'rule', v.rule, 'message', v.message,
			'from', to_char(v."from" AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"'))
		FROM jsonb_to_recordset(t.violations) AS v(policy text, rule text, "from" timestamptz, message text)
		WHERE violation_shown(v.rule, v."from")));
END $$;
