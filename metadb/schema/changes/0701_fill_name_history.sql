-- after the functions
-- in batches
-- Recovers former names from the events that ended them. Only the slug of a deleted team is known.
SELECT format($$INSERT INTO name_history
	SELECT n.* FROM audit a CROSS JOIN LATERAL (SELECT split_part(a.action, '.', 1), a.detail,
		coalesce(a.detail ->> 'before', a.detail ->> 'name')) e (category, d, name)
	CROSS JOIN LATERAL (
		SELECT 'account', a.namespace_id, a.id, 0, d ->> 'from' WHERE category IN ('user', 'org')
		UNION ALL SELECT 'package', a.package_id, a.id, coalesce((d ->> 'from')::bigint, a.namespace_id), e.name
			WHERE category = 'package'
		UNION ALL SELECT 'repository', (d ->> 'repository')::bigint, a.id, a.namespace_id, e.name
			WHERE category = 'repo'
		UNION ALL SELECT 'team', (d ->> 'team')::bigint, a.id, a.namespace_id, d ->> 'slug'
			WHERE category = 'team'
		UNION ALL SELECT 'issuer', (d ->> 'issuer')::bigint, a.id, 0, d ->> 'url' WHERE category = 'issuer') n
	WHERE a.id = ANY (%L::bigint[]) AND n IS NOT NULL ON CONFLICT DO NOTHING$$, array_agg(id))
FROM (SELECT id, row_number() OVER (ORDER BY id) AS n FROM audit WHERE action <> 'manifest.push'
	AND action IN ('user.rename', 'org.rename', 'package.rename', 'package.transfer', 'package.receive',
		'repo.rename', 'repo.transfer', 'team.delete', 'issuer.delete')) e
GROUP BY n / 1000
