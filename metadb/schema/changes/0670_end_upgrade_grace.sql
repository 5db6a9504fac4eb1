-- after the functions
-- in batches
-- Ends the grace period that script 264 started. The violations that it postponed date from the upgrade again, so that
-- a hold from the period spares nothing. Their packages are evaluated again, because an exception may still apply.
SELECT format($$
	WITH redated AS (
		UPDATE version_trust t SET violations = (
			SELECT jsonb_agg(CASE WHEN (v ->> 'from')::timestamptz = %2$L
				THEN v || jsonb_build_object('from', %3$L::timestamptz) ELSE v END ORDER BY n)
			FROM jsonb_array_elements(t.violations) WITH ORDINALITY AS e(v, n))
		WHERE t.manifest_id = ANY (%1$L) RETURNING t.manifest_id),
	refused AS (UPDATE manifest m SET refused_from = least(m.refused_from, %3$L)
		WHERE m.id IN (SELECT manifest_id FROM redated))
	INSERT INTO trust_due (package_id, account_id) VALUES (%4$s, %5$s)$$,
	array_agg(manifest_id), ends, upgraded_at, package_id, namespace_id)
FROM (SELECT t.manifest_id, t.package_id, p.namespace_id, y.upgraded_at, g.ends,
		row_number() OVER (ORDER BY t.manifest_id) / 1000 AS batch
	FROM policy y CROSS JOIN LATERAL (SELECT y.upgraded_at + interval '336 hours') AS g(ends)
	CROSS JOIN LATERAL (SELECT l.id, l.namespace_id FROM package l WHERE l.id = y.package_id
		UNION ALL SELECT l.id, l.namespace_id FROM package l WHERE l.namespace_id = y.account_id) p
	JOIN version_trust t ON t.package_id = p.id
	WHERE y.upgraded_at IS NOT NULL AND EXISTS (SELECT FROM jsonb_array_elements(t.violations) v
		WHERE (v ->> 'from')::timestamptz = g.ends)) postponed
GROUP BY package_id, namespace_id, upgraded_at, ends, batch
