-- Computes the REST field `status`: what stops, spares or protects a version. Every list of images gets it from
-- version_statuses(), so all of them agree. It is an array of conditions, the most serious first, and usually empty.

CREATE OR REPLACE FUNCTION status_entry(p_state text, p_scope text, p_reason text, p_until timestamptz, p_digest text)
RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT jsonb_build_object('state', p_state, 'scope', p_scope, 'reason', p_reason,
		'until', rfc3339(nullif(p_until, 'infinity')), 'digest', p_digest)
$$;

-- The entry for a version that an exception of one policy covers, or NULL. An exception of a vulnerability counts only
-- if the version would otherwise violate the policy now. It omits the exception's reason, which few callers may read.
CREATE OR REPLACE FUNCTION exemption_status(p_package package, t version_trust, p_scope text, p_document jsonb)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	ends timestamptz := (SELECT min((v ->> 'from')::timestamptz) FROM jsonb_array_elements(t.violations) v
		WHERE v ->> 'policy' = p_scope AND v ->> 'rule' = 'vulnerabilities');
	levels integer := array_position('{critical,high,medium,low,unknown}',
		p_document #>> '{vulnerabilities,severity}');
	digests text[];
	named record;
BEGIN
	IF p_document @? '$.exceptions[*].digest' THEN
		digests := ARRAY(SELECT (SELECT digest_text(m.algorithm, m.digest) FROM manifest m WHERE m.id = q.id)
			FROM unnest(versions_above(ARRAY[t.manifest_id])) AS q(id));
		SELECT e ->> 'digest' AS digest, coalesce((e ->> 'until')::timestamptz, 'infinity') AS until INTO named
		FROM jsonb_array_elements(p_document -> 'exceptions') e
		WHERE CASE WHEN e ->> 'digest' = ANY (digests) THEN policy_covers(e, p_package.name) END
		ORDER BY 2 DESC LIMIT 1;
		IF named.until > now() THEN
			RETURN status_entry('exempted', p_scope, NULL, named.until, named.digest);
		END IF;
	END IF;
	IF p_document @? '$.exceptions[*].vulnerability' AND 0 < ANY (t.counts[:levels])
	   AND coalesce(ends > now(), true) THEN
		RETURN (SELECT status_entry('exempted', p_scope, v.message, ends, NULL)
			FROM vulnerability_violations(ARRAY(SELECT version_images(t.manifest_id)),
				p_document || '{"exceptions": []}', p_package.name) v
			WHERE coalesce(v.begins <= now(), true));
	END IF;
	RETURN NULL;
END $$;

-- The entries that come from pull policies. Without p_reports, it tells only what a pull would: that it is refused.
CREATE OR REPLACE FUNCTION policy_status(p_package package, p_manifest_id bigint, p_reports boolean) RETURNS jsonb[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
	state text := policy_state(p_manifest_id);
	t version_trust;
	exemptions jsonb[];
BEGIN
	IF state = 'none' OR NOT p_reports THEN
		RETURN ARRAY(SELECT status_entry(state, NULL, NULL, NULL, NULL) WHERE state = 'refused');
	ELSIF state = 'waiting' THEN
		RETURN ARRAY[status_entry('checking', NULL, NULL, NULL, NULL)];
	END IF;
	t := verdict_if_current(p_package.id, p_manifest_id);
	exemptions := ARRAY(SELECT e FROM policies_for(p_package) y
		CROSS JOIN exemption_status(p_package, t, y.scope, y.document) e
		WHERE state <> 'refused' AND e IS NOT NULL);
	RETURN ARRAY(SELECT status_entry(state, e.scope, string_agg(e.message, '; '), CASE state WHEN 'grace' THEN (
				SELECT min(v."from") FROM jsonb_to_recordset(t.violations)
					AS v(policy text, rule text, "from" timestamptz)
				WHERE v.policy = e.scope AND violation_shown(v.rule, v."from")) END, NULL)
		FROM violation_effects(p_package.id, p_manifest_id, t.violations, NULL) e WHERE e.effect = state
		AND (state <> 'grace'
			OR NOT to_jsonb(exemptions) @> jsonb_build_array(jsonb_build_object('scope', e.scope)))
		GROUP BY e.scope ORDER BY e.scope) || exemptions;
END $$;

-- The scan result of each of these images of an index, if some of the scans have failed and others are done.
CREATE OR REPLACE FUNCTION mixed_scans(p_images bigint[])
RETURNS TABLE (id bigint, platform text, state text, counts integer[]) LANGUAGE sql STABLE ROWS 2 AS $$
	WITH scan AS (SELECT q.id, (SELECT coalesce(m.platform, digest_text(m.algorithm, m.digest)) FROM manifest m
			WHERE m.id = q.id) AS platform, coalesce(t.scan_state, 'waiting') AS state,
			coalesce(t.distinct_counts, t.counts) AS counts
		FROM unnest(p_images) AS q(id)
		LEFT JOIN LATERAL (SELECT * FROM version_trust l WHERE l.manifest_id = q.id LIMIT 1) t ON true)
	SELECT * FROM scan s WHERE ARRAY(SELECT l.state::text FROM scan l) @> '{failed,done}'
	ORDER BY s.state <> 'failed', severity_rank(s.counts) DESC NULLS LAST, s.platform LIMIT 100
$$;

-- Maps each of these digests of a package to its status. p_reports: the caller may see the package's reports.
-- p_has_role: the caller may see its holds.
CREATE OR REPLACE FUNCTION version_statuses(p_package_id bigint, p_digests text[], p_reports boolean,
	p_has_role boolean)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	p package := (SELECT l FROM package l WHERE l.id = p_package_id);
	ids bigint[] := ARRAY(SELECT named_version(p.id, NULL, digest_algorithm(d), digest_bytes(d))
		FROM unnest(p_digests) d);
	blocks jsonb := version_blocks(p.namespace_id, array_remove(ids, NULL));
	any_policy boolean := EXISTS (SELECT FROM policies_for(p));
	any_waiting boolean := EXISTS (SELECT FROM waiting_image w WHERE w.package_id = p.id);
	any_hold boolean := p_has_role AND EXISTS (SELECT FROM retention_hold h WHERE h.package_id = p.id);
	statuses jsonb := '{}';
	entries jsonb[];
	b digest_block;
	v record;
BEGIN
	FOR v IN SELECT DISTINCT q.id, q.digest, t.scan_state, t.partial FROM unnest(ids, p_digests) AS q(id, digest)
		LEFT JOIN LATERAL (SELECT * FROM version_trust l WHERE l.manifest_id = q.id LIMIT 1) t ON p_reports
	LOOP
		entries := '{}';
		IF v.id IS NULL THEN
			entries := ARRAY[status_entry('deleted', NULL, NULL, NULL, NULL)];
		ELSIF blocks ? v.id::text THEN
			b := block_by_id(p.namespace_id, (blocks -> v.id::text)::bigint);
			entries := ARRAY[status_entry('blocked', CASE b.account_id WHEN 0 THEN 'site' ELSE 'owner' END,
				b.reason, NULL, digest_text(b.algorithm, b.digest))];
		END IF;
		IF any_policy AND v.id IS NOT NULL THEN
			entries := entries || policy_status(p, v.id, p_reports);
		END IF;
		IF any_waiting THEN
			entries := entries || ARRAY(SELECT status_entry(w.state, NULL, min(w.tag), NULL, NULL) FROM (
					SELECT 'waiting' AS state, l.tag FROM waiting_image l
					WHERE l.digest = v.digest AND l.digest <> '' AND l.package_id = p.id
					UNION ALL SELECT 'update_waiting', t.name FROM tag t WHERE t.manifest_id = v.id
					AND EXISTS (SELECT FROM waiting_image l WHERE l.package_id = p.id
						AND l.tag = t.name AND l.digest <> '' OFFSET 0)) w GROUP BY w.state);
		END IF;
		IF v.partial AND v.scan_state = 'done' OR v.scan_state = 'failed' THEN
			entries := entries || ARRAY(SELECT status_entry('partly_scanned', NULL,
					string_agg(s.platform, ', '), NULL, NULL)
				FROM mixed_scans(CASE v.scan_state WHEN 'failed'
					THEN ARRAY(SELECT version_images(v.id)) END) s
				WHERE s.state = 'failed' HAVING v.scan_state = 'done' OR count(*) > 0);
		END IF;
		IF any_hold AND v.id IS NOT NULL THEN
			entries := entries || ARRAY(SELECT status_entry('held', NULL, array_to_string(c, ', '),
				NULL, NULL) FROM version_holders(p.id, v.id) c WHERE c <> '{}');
		END IF;
		statuses := statuses || jsonb_build_object(v.digest, entries);
	END LOOP;
	RETURN statuses;
END $$;

-- Up to 10 clusters whose holds protect a version or a part of it.
CREATE OR REPLACE FUNCTION version_holders(p_package_id bigint, p_manifest_id bigint) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN ARRAY(SELECT DISTINCT h.cluster
		FROM unnest(coalesce(version_tree(p_manifest_id), ARRAY[p_manifest_id])) AS q(id)
		CROSS JOIN LATERAL (SELECT l.algorithm, l.digest FROM manifest l WHERE l.id = q.id LIMIT 1) m
		CROSS JOIN LATERAL (SELECT l.cluster FROM retention_hold l WHERE l.package_id = p_package_id
			AND l.algorithm = m.algorithm AND l.digest = m.digest AND l.cluster <> 'restored'
			AND hold_in_force(l, now()) OFFSET 0) h ORDER BY 1 LIMIT 10);
END $$;

-- The status of one version, or an empty array if there is none.
CREATE OR REPLACE FUNCTION version_status(p_manifest_id bigint, p_reports boolean, p_has_role boolean) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN coalesce((SELECT version_statuses(m.package_id, ARRAY[d], p_reports, p_has_role) -> d
		FROM manifest m, digest_text(m.algorithm, m.digest) d WHERE m.id = p_manifest_id), '[]');
END $$;

-- The statuses of versions in any packages that the caller can read, in order. p_public is gateway.public_reports.
CREATE OR REPLACE FUNCTION reader_statuses(p_reader package_query, p_public boolean, p_ids bigint[])
RETURNS TABLE (status jsonb) LANGUAGE plpgsql STABLE AS $$
DECLARE
	s read_scope := reader_scope(p_reader);
BEGIN
	RETURN QUERY SELECT version_status(q.id, p_public OR EXISTS (SELECT FROM reports_open(s, p_reader.token, k.p)),
		CASE WHEN EXISTS (SELECT FROM retention_hold h WHERE h.package_id = (k.p).id OFFSET 0)
		THEN p_reader.whole OR deleted_role(p_reader.whose, p_reader.token, k.p) > :ROLE_NONE ELSE false END)
	FROM unnest(p_ids) WITH ORDINALITY AS q(id, place)
	LEFT JOIN LATERAL (SELECT l AS p FROM package l
		WHERE l.id = (SELECT m.package_id FROM manifest m WHERE m.id = q.id) LIMIT 1) k ON true
	ORDER BY q.place;
END $$;
