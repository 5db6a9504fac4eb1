-- after the functions
-- in batches
-- Finds the copies of release 0.5.0 in the audit log. Their labels must not link a package when they are tagged, and
-- owners must see the links that they have created. A link has the time of the push or the tag that caused it.
WITH copied AS (
	SELECT a.package_id, a.at, a.detail ->> 'digest' AS digest, a.detail -> 'created' = 'true' AS created
	FROM audit a WHERE a.action = 'manifest.push' AND a.detail ? 'copied')
SELECT format('INSERT INTO copied_link VALUES (%s) ON CONFLICT DO NOTHING', l.package_id)
FROM audit l JOIN audit e ON e.package_id = l.package_id AND e.at = l.at AND e.action = 'manifest.push'
JOIN copied c ON c.package_id = l.package_id AND c.digest = e.detail ->> 'digest' AND c.at <= l.at
WHERE l.action = 'package.link' AND l.detail ->> 'by' = 'label' GROUP BY l.package_id
UNION ALL
SELECT format('UPDATE manifest SET source = %L WHERE id = ANY (%L)', '', array_agg(m.id))
FROM copied c JOIN manifest m ON m.package_id = c.package_id
	AND m.algorithm = CASE WHEN c.digest LIKE 'sha256:%' THEN 1 ELSE 2 END
	AND m.digest = decode(split_part(c.digest, ':', 2), 'hex')
WHERE c.created AND m.source <> '' GROUP BY m.id / 1000
