-- Evaluates versions against pull policies. Only version_violations() and its helpers know the rules.
--
-- A verdict is computed from stored facts (origins, scans, findings, verified attachments and policies), never from
-- another version's verdict. Versions can therefore be evaluated in any order, by the keeper or during a pull.

-- These versions and the live indexes that list them, at any depth; at most 1,000 indexes.
CREATE OR REPLACE FUNCTION versions_above(p_versions bigint[]) RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
DECLARE
	ids bigint[] := p_versions;
	level bigint[] := p_versions;
BEGIN
	LOOP
		level := ARRAY(SELECT version_parents(level, 'infinity',
			1000 + cardinality(p_versions) - cardinality(ids))
			EXCEPT SELECT unnest(ids));
		EXIT WHEN level = '{}';
		ids := ids || level;
	END LOOP;
	RETURN ids;
END $$;

-- The worst scan state of a version's images (p_images, from version_images()). An index with more than 200,000
-- components in all, or one that exceeds version_tree(), has failed; each of its images still has its own state.
-- An index is waiting while none of its images is stored.
CREATE OR REPLACE FUNCTION images_scan_state(p_manifest_id bigint, p_images bigint[], OUT state text,
	OUT too_large boolean)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF p_images = '{}' THEN
		too_large := version_tree(p_manifest_id) IS NULL;
		state := CASE WHEN version_missing_platforms(p_manifest_id) = '{}' THEN 'unsupported'
			ELSE 'waiting' END;
	ELSE
		SELECT CASE WHEN bool_or(s.state = 'failed') THEN 'failed' WHEN bool_or(s.state IS NULL) THEN 'waiting'
			ELSE 'done' END, coalesce(sum(cardinality(s.components)) > 200000, false)
		INTO state, too_large FROM unnest(p_images) AS q(id)
		LEFT JOIN LATERAL (SELECT l.state, l.components FROM version_scan l WHERE l.manifest_id = q.id
			LIMIT 1) s ON true;
	END IF;
	IF too_large THEN
		state := 'failed';
	END IF;
END $$;

-- version_trust.counts of these images. A component that several of them contain counts once.
CREATE OR REPLACE FUNCTION images_finding_counts(p_images bigint[]) RETURNS integer[] LANGUAGE plpgsql STABLE AS $$
DECLARE
	ids integer[] := ARRAY(SELECT unnest((SELECT s.components FROM version_scan s WHERE s.manifest_id = q.id))
		FROM unnest(p_images) AS q(id));
BEGIN
	RETURN (SELECT ARRAY[count(*) FILTER (WHERE f.severity = :SEVERITY_CRITICAL),
		count(*) FILTER (WHERE f.severity = :SEVERITY_HIGH),
			count(*) FILTER (WHERE f.severity = :SEVERITY_MEDIUM),
				count(*) FILTER (WHERE f.severity = :SEVERITY_LOW),
			count(*) FILTER (WHERE f.severity = :SEVERITY_UNKNOWN), count(f.fixed_in)]
		FROM finding f WHERE f.component_id = ANY (ids));
END $$;

-- version_trust.distinct_counts of these images. Each vulnerability counts once, under its highest severity.
CREATE OR REPLACE FUNCTION images_vulnerability_counts(p_images bigint[]) RETURNS integer[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
	ids integer[] := report_component_ids(p_images);
BEGIN
	RETURN (SELECT severity_counts(array_agg(v.severity), count(*) FILTER (WHERE v.fixable))
		FROM (SELECT max(f.severity) AS severity, bool_or(f.fixed_in IS NOT NULL) AS fixable
			FROM finding f WHERE f.component_id = ANY (ids) GROUP BY f.vulnerability_id + 0) v);
END $$;

-- Whether the `packages` globs of a policy or an exception match a name. Without globs, every name matches.
CREATE OR REPLACE FUNCTION policy_covers(p_object jsonb, p_name text) RETURNS boolean LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	IF NOT p_object ? 'packages' THEN
		RETURN true;
	END IF;
	RETURN remote_globs_match(ARRAY(SELECT jsonb_array_elements_text(p_object -> 'packages')), p_name);
END $$;

-- The policies that apply to a package, the owner's first.
CREATE OR REPLACE FUNCTION policies_for(p_package package)
RETURNS TABLE (scope text, document jsonb, stamp bigint, enforced_since timestamptz)
LANGUAGE plpgsql STABLE ROWS 2 AS $$
BEGIN
	RETURN QUERY SELECT 'owner', y.document, y.stamp, y.enforced_since FROM policy y
	WHERE y.account_id = p_package.namespace_id AND policy_covers(y.document, p_package.name)
	UNION ALL SELECT 'package', y.document, y.stamp, y.enforced_since FROM policy y
		WHERE y.package_id = p_package.id;
END $$;

CREATE OR REPLACE FUNCTION policies_of(p_package_id bigint)
RETURNS TABLE (scope text, document jsonb, stamp bigint, enforced_since timestamptz)
LANGUAGE plpgsql STABLE ROWS 2 AS $$
BEGIN
	RETURN QUERY SELECT y.* FROM package p CROSS JOIN LATERAL policies_for(p) y WHERE p.id = p_package_id;
END $$;

-- A hash of a package's policies and of the attributes that they refer to: its owner, name and link. 0 without a
-- policy.
CREATE OR REPLACE FUNCTION policy_stamp_of(p_package_id bigint) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN coalesce((SELECT hashtextextended(string_agg(format('%s %s %s %s', y.stamp, p.namespace_id,
			p.repository_id, p.name), ' ' ORDER BY y.scope), 0) | 1
		FROM package p CROSS JOIN LATERAL policies_for(p) y WHERE p.id = p_package_id), 0);
END $$;

-- The origin that a manifest.push event proves; no row unless it created the version with a token that an issuer
-- vouches for. The event of the first push has the time of the version, because both are written in one transaction.
CREATE OR REPLACE FUNCTION push_origin(p_event audit) RETURNS SETOF version_origin LANGUAGE plpgsql STABLE ROWS 1 AS $$
DECLARE
	origin version_origin;
BEGIN
	SELECT m.id, (c.detail ->> 'repository')::bigint, c.detail #>> '{claims,issuer}',
		(c.detail -> 'claims') - 'issuer'
	INTO origin.manifest_id, origin.repository_id, origin.issuer, origin.claims
	FROM (SELECT a.detail FROM audit a
		WHERE a.id = (SELECT t.audit_id FROM token_made t WHERE t.token_id = p_event.token_id)
		AND a.detail #>> '{claims,issuer}' IS NOT NULL AND a.detail ->> 'repository' IS NOT NULL LIMIT 1) c
	CROSS JOIN LATERAL (SELECT l.id FROM manifest l WHERE l.id = (SELECT event_version(p_event))
		AND l.created_at = p_event.at LIMIT 1) m
	WHERE p_event.detail -> 'created' = 'true' AND NOT p_event.detail ?| '{remote_id,copied}';
	IF FOUND THEN
		RETURN NEXT origin;
	END IF;
END $$;

-- The version that an audit event names by its digest, or NULL.
CREATE OR REPLACE FUNCTION event_version(p_event audit) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
	name text := p_event.detail ->> 'digest';
BEGIN
	IF name ~ '^sha(256|512):([0-9a-f][0-9a-f])+$' THEN
		RETURN (SELECT m.id FROM manifest m WHERE m.package_id = p_event.package_id
			AND m.algorithm = CASE WHEN name LIKE 'sha256:%' THEN 1 ELSE 2 END
			AND m.digest = decode(substr(name, 8), 'hex'));
	END IF;
	RETURN NULL;
END $$;

-- Whether an origin satisfies one of a policy's workflows. In patterns, only * is special. The gateway truncates claims
-- to 255 bytes at a character boundary, so a claim of 252 bytes or more may be incomplete and matches nothing.
CREATE OR REPLACE FUNCTION origin_accepted(p_origin version_origin, p_workflows jsonb, p_linked_id bigint)
RETURNS boolean LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM jsonb_array_elements(p_workflows) w
		WHERE p_origin.repository_id = coalesce((w ->> 'repository_id')::bigint, p_linked_id)
		AND NOT EXISTS (SELECT FROM jsonb_each(w -> 'match') AS c(name, patterns)
			CROSS JOIN LATERAL (SELECT CASE c.name WHEN 'issuer' THEN p_origin.issuer
				ELSE p_origin.claims ->> c.name END) AS claim(value)
			WHERE NOT EXISTS (SELECT FROM jsonb_array_elements_text('[]' || c.patterns) AS p(pattern)
				WHERE octet_length(claim.value) < 252
				AND claim.value LIKE replace(regexp_replace(p.pattern, '[\\%_]', '\\\&', 'g'), '*',
					'%'))));
END $$;

-- Whether an accepted workflow pushed one of these versions. This also reads the package's newest audit events that the
-- keeper has not processed, so that an image can be pulled immediately after its push.
CREATE OR REPLACE FUNCTION versions_pushed_by(p_package package, p_versions bigint[], p_workflows jsonb)
RETURNS boolean LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	RETURN EXISTS (SELECT FROM unnest(p_versions) AS q(id)
		WHERE (SELECT origin_accepted(o, p_workflows, p_package.repository_id) FROM version_origin o
			WHERE o.manifest_id = q.id))
	OR EXISTS (SELECT FROM (SELECT a AS event FROM audit a WHERE a.package_id = ANY (ARRAY[p_package.id])
			AND a.id > (SELECT p.done FROM trust_place p) ORDER BY a.package_id DESC, a.id DESC LIMIT 100) e
		CROSS JOIN LATERAL push_origin(e.event) o
		WHERE (e.event).action = 'manifest.push' AND o.manifest_id = ANY (p_versions)
		AND origin_accepted(o, p_workflows, p_package.repository_id));
END $$;

-- Until when a policy excepts a version from all rules, by its digest or that of an index that lists it; NULL: never.
CREATE OR REPLACE FUNCTION digest_excepted_until(p_manifest_id bigint, p_document jsonb, p_name text)
RETURNS timestamptz LANGUAGE plpgsql STABLE AS $$
DECLARE
	digests text[];
BEGIN
	IF NOT p_document @? '$.exceptions[*].digest' THEN
		RETURN NULL;
	END IF;
	digests := ARRAY(SELECT (SELECT digest_text(m.algorithm, m.digest) FROM manifest m WHERE m.id = q.id)
		FROM unnest(versions_above(ARRAY[p_manifest_id])) AS q(id));
	RETURN (SELECT max(coalesce((e ->> 'until')::timestamptz, 'infinity'))
		FROM jsonb_array_elements(p_document -> 'exceptions') e
		WHERE CASE WHEN e ->> 'digest' = ANY (digests) THEN policy_covers(e, p_name) END);
END $$;

-- The findings of some components of an image, from severity p_least up, and until when a policy excepts each of them.
-- `since` is when a later database made the finding count under the policy; further changes do not move it.
-- There may be thousands of both findings and exceptions, so they must be joined by hash.
CREATE OR REPLACE FUNCTION image_findings(p_image_id bigint, p_components integer[], p_least integer, p_document jsonb,
	p_name text)
RETURNS TABLE (component_id integer, vulnerability_id integer, severity smallint, fixed_in text, since timestamptz,
	excepted_until timestamptz)
LANGUAGE plpgsql STABLE ROWS 10 SET enable_nestloop = off AS $$
DECLARE
	fixable boolean := p_document #> '{vulnerabilities,fixable}' = 'true';
	findings finding[] := ARRAY(SELECT f FROM finding f
		WHERE f.component_id = ANY (p_components) AND f.severity >= p_least);
	whole timestamptz;
BEGIN
	IF cardinality(findings) = 0 THEN
		RETURN;
	END IF;
	whole := digest_excepted_until(p_image_id, p_document, p_name);
	RETURN QUERY SELECT f.component_id, f.vulnerability_id, f.severity, f.fixed_in,
		greatest(f.reached_at[p_least], CASE WHEN fixable THEN f.reached_at[5] END),
		greatest(whole, e.until)
	FROM unnest(findings) f
	LEFT JOIN findings_excepted(findings, p_document, p_name,
		ARRAY(SELECT d FROM version_vex_documents(p_image_id, p_document) d)) e
		USING (component_id, vulnerability_id);
END $$;

-- Makes untrusted text safe for a message: printable ASCII of at most p_most characters.
CREATE OR REPLACE FUNCTION message_part(p_text text, p_most integer) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT regexp_replace(CASE WHEN length(p_text) > p_most THEN left(p_text, p_most - 3) || '...' ELSE p_text END
		COLLATE "C", '[^ -~]', '?', 'g')
$$;

-- How these images violate a policy's rule on vulnerabilities. begins: the end of the grace period or of an exception;
-- NULL if neither applies.
CREATE OR REPLACE FUNCTION vulnerability_violations(p_images bigint[], p_document jsonb, p_name text)
RETURNS TABLE (rule text, begins timestamptz, message text) LANGUAGE plpgsql STABLE ROWS 2 AS $$
DECLARE
	severities CONSTANT text[] := '{unknown,low,medium,high,critical}';
	wanted jsonb := p_document -> 'vulnerabilities';
	grace interval := coalesce((wanted ->> 'grace_seconds')::bigint, 0) * interval '1 second';
BEGIN
	-- The message names the worst of the findings that count now, or else of those that will count first.
	RETURN QUERY WITH offending AS (
		SELECT f.component_id, f.vulnerability_id, f.severity, f.fixed_in,
			min(greatest(f.since + grace, f.excepted_until, '-infinity')) AS begins
		FROM unnest(p_images) AS q(id) CROSS JOIN LATERAL image_findings(q.id,
			(SELECT s.components FROM version_scan s WHERE s.manifest_id = q.id),
			array_position(severities, wanted ->> 'severity') - 1, p_document, p_name) f
		WHERE (f.fixed_in IS NOT NULL OR wanted -> 'fixable' IS DISTINCT FROM 'true')
		AND f.excepted_until IS DISTINCT FROM 'infinity' GROUP BY 1, 2, 3, 4)
	SELECT 'vulnerabilities', nullif(w.earliest, '-infinity'),
		format('%s (%s) in %s', (SELECT message_part(v.name, 30) FROM vulnerability v
			WHERE v.id = w.vulnerability_id),
			severities[w.severity + 1],
				(SELECT rtrim(message_part(c.name, 50) || ' ' || message_part(c.version, 36))
				FROM component c WHERE c.id = w.component_id))
		|| coalesce(', fixed in ' || message_part(w.fixed_in, 36), '')
		|| coalesce(', and ' || nullif(w.total - 1, 0) || ' more', '')
	FROM (SELECT o.*, min(o.begins) OVER () AS earliest, count(*) OVER () AS total FROM offending o
		WHERE o.begins <= greatest(now(), (SELECT min(l.begins) FROM offending l))
		ORDER BY o.severity DESC, o.fixed_in IS NULL, o.vulnerability_id, o.component_id LIMIT 1) w;
END $$;

-- How a version violates one policy, apart from exceptions of its digest. A NULL message stands for the rule's usual
-- one.
CREATE OR REPLACE FUNCTION rule_violations(p_package package, p_manifest_id bigint, p_document jsonb)
RETURNS TABLE (rule text, begins timestamptz, message text) LANGUAGE plpgsql STABLE ROWS 2 AS $$
DECLARE
	unmet text[];
	images bigint[];
BEGIN
	IF p_document ? 'workflows' THEN
		RETURN QUERY SELECT 'workflows', NULL::timestamptz, 'not pushed by an accepted workflow'
		WHERE NOT versions_pushed_by(p_package, versions_above(ARRAY[p_manifest_id]),
			p_document -> 'workflows');
	END IF;
	IF p_document ?| '{signers,provenance}' THEN
		unmet := ARRAY(SELECT signer_rules_unmet(p_manifest_id, p_document));
		IF unmet = '{}' THEN
			NULL;
		ELSIF version_verifying(p_manifest_id) THEN
			RETURN QUERY SELECT 'waiting', NULL::timestamptz, NULL::text;
		ELSE
			RETURN QUERY SELECT r, NULL::timestamptz, message_part(
				CASE r WHEN 'signers' THEN 'not signed by ' ELSE 'no provenance signed by ' END
				|| array_to_string(ARRAY(SELECT jsonb_array_elements_text(p_document -> r)), ' or '),
				130) FROM unnest(unmet) r;
		END IF;
	END IF;
	IF p_document ? 'vulnerabilities' THEN
		images := ARRAY(SELECT version_images(p_manifest_id));
		IF images = ARRAY[p_manifest_id] OR NOT (images_scan_state(p_manifest_id, images)).too_large THEN
			RETURN QUERY SELECT * FROM vulnerability_violations(images, p_document, p_package.name);
			RETURN QUERY SELECT * FROM coverage_violations(p_manifest_id, images, p_document,
				p_package.name);
		ELSIF p_document #>> '{vulnerabilities,unscanned}' IS DISTINCT FROM 'allow' THEN
			RETURN QUERY SELECT 'unscanned', NULL::timestamptz,
				'could not be scanned: the index is too large';
		END IF;
	END IF;
END $$;

-- Evaluates a version now, without writing. Returns the value for version_trust.violations.
CREATE OR REPLACE FUNCTION version_violations(p_manifest_id bigint) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	p package := (SELECT l FROM package l WHERE l.id = (SELECT m.package_id FROM manifest m
		WHERE m.id = p_manifest_id));
BEGIN
	RETURN (SELECT jsonb_agg(violation_times(p, p_manifest_id, v.scope, v.rule, v.begins)
			|| jsonb_build_object('policy', v.scope, 'rule', v.rule,
			'message', coalesce(v.message,
				CASE v.rule WHEN 'waiting' THEN 'not checked yet, try again shortly'
				ELSE 'could not be scanned' END))
			ORDER BY v.scope,
				array_position(
					'{workflows,signers,provenance,vulnerabilities,unscanned,outdated,waiting}',
					v.rule))
		FROM (SELECT y.scope, r.rule, min(greatest(r.begins, e.until, '-infinity')) AS begins,
			min(r.message) AS message
			FROM policies_for(p) y
			CROSS JOIN LATERAL digest_excepted_until(p_manifest_id, y.document, p.name) AS e(until)
			CROSS JOIN LATERAL rule_violations(p, p_manifest_id, y.document) r GROUP BY 1, 2) v
		WHERE v.begins < 'infinity');
END $$;

-- Evaluates a live version and stores what has changed. Returns false, and stores nothing, if another transaction has
-- locked the version: the keeper never waits for a push or a deletion.
CREATE OR REPLACE FUNCTION verdict_store(p_manifest manifest, p_class text) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	stored version_trust;
	verdict version_trust;
	images bigint[] := CASE p_class WHEN 'image' THEN ARRAY[p_manifest.id] ELSE '{}' END;
	begins timestamptz;
BEGIN
	SELECT * INTO stored FROM version_trust t WHERE t.manifest_id = p_manifest.id;
	IF p_class = 'index' THEN
		images := ARRAY(SELECT version_images(p_manifest.id));
	END IF;
	-- One statement, so that the stamp and the violations come from the same snapshot.
	SELECT p_manifest.id, p_manifest.package_id, p_class = 'attachment', s.state,
		CASE WHEN s.state = 'done' THEN images_finding_counts(images) END,
		CASE WHEN EXISTS (SELECT FROM version_attachment a WHERE a.package_id = p_manifest.package_id)
			THEN version_signers(p_manifest.id) ELSE '{}' END,
		CASE WHEN y.stamp <> 0 THEN version_violations(p_manifest.id) END, y.stamp,
		version_partial(p_manifest.id, images),
		CASE WHEN s.state = 'done' THEN images_vulnerability_counts(images) END
	INTO verdict FROM images_scan_state(p_manifest.id, images) s,
		policy_stamp_of(p_manifest.package_id) AS y(stamp);
	begins := (SELECT min((v ->> 'from')::timestamptz) FROM jsonb_array_elements(verdict.violations) v);
	IF p_class IN ('attachment', 'other') THEN
		IF inspection_enqueue(p_manifest.id) AND verdict.stamp <> 0 THEN
			begins := p_manifest.created_at;	-- a pull must inspect it first
		END IF;
	END IF;
	IF verdict IS NOT DISTINCT FROM stored AND begins IS NOT DISTINCT FROM p_manifest.refused_from THEN
		RETURN true;
	END IF;
	PERFORM FROM manifest m WHERE m.id = p_manifest.id FOR NO KEY UPDATE SKIP LOCKED;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	UPDATE manifest m SET refused_from = begins WHERE m.id = p_manifest.id
		AND m.refused_from IS DISTINCT FROM begins;
	IF verdict IS DISTINCT FROM stored THEN
		INSERT INTO version_trust SELECT verdict.* ON CONFLICT (manifest_id) DO UPDATE
		SET attachment = excluded.attachment, scan_state = excluded.scan_state, counts = excluded.counts,
			signer_ids = excluded.signer_ids, violations = excluded.violations, stamp = excluded.stamp,
			partial = excluded.partial, distinct_counts = excluded.distinct_counts;
	END IF;
	RETURN true;
END $$;
