-- after the functions
-- in batches
-- Gives the former versions of tags their package.
SELECT format('UPDATE tag_loss l SET package_id = (SELECT m.package_id FROM manifest m WHERE m.id = l.manifest_id)'
	' WHERE l.manifest_id BETWEEN %s AND %s AND l.package_id IS NULL', min(manifest_id), max(manifest_id))
FROM tag_loss GROUP BY manifest_id / 500
