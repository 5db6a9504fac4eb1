-- after the functions
-- in batches
-- Withdraws the blobs of the versions that earlier releases have deleted or purged. A push that has asked for one of
-- them within the last hour may still be running, so pushers keep seeing it.
WITH used AS (
	SELECT r.package_id, r.algorithm, r.digest FROM manifest m JOIN manifest_blob r ON r.manifest_id = m.id
	WHERE m.deleted_at IS NOT NULL
	UNION SELECT package_id, algorithm, digest FROM package_blob WHERE released_at IS NOT NULL
), numbered AS (
	SELECT *, row_number() OVER (ORDER BY package_id, algorithm, digest) AS n FROM used)
SELECT format($$UPDATE package_blob l SET withdrawn = (l.reused_at > now() - interval '1 hour') IS NOT TRUE
	FROM unnest(%L::bigint[], %L::smallint[], %L::bytea[]) AS k(package_id, algorithm, digest)
	WHERE l.package_id = k.package_id AND l.algorithm = k.algorithm AND l.digest = k.digest AND l.withdrawn IS NULL
	AND NOT EXISTS (SELECT FROM manifest_blob r WHERE r.package_id = k.package_id AND r.algorithm = k.algorithm
		AND r.digest = k.digest AND (SELECT m.deleted_at IS NULL FROM manifest m WHERE m.id = r.manifest_id)
		OFFSET 0)$$,
	array_agg(package_id ORDER BY n), array_agg(algorithm ORDER BY n), array_agg(digest ORDER BY n))
FROM numbered GROUP BY n / 500
