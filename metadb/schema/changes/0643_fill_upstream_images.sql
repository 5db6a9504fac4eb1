-- after the functions
-- in batches
-- Reconstructs the history of each cached tag from its former versions, its current one and its queue. An image counts
-- as abandoned if the tag has later pointed to one that the cache had stored before it.
SELECT format($$INSERT INTO upstream_image (package_id, tag, digest, first_at, since, until, abandoned)
	SELECT DISTINCT ON (tag, digest) %1$s, tag, digest, min(known) OVER (PARTITION BY tag, digest), since,
		CASE WHEN count(*) OVER later > 0 THEN coalesce(until, min(since) OVER later) END,
		coalesce(min(known) OVER later < known, false)
	FROM (SELECT l.name, digest_text(m.algorithm, m.digest), m.created_at, coalesce(l.tagged_at, m.created_at),
			l.lost_at, 1, 0
		FROM manifest m JOIN tag_loss l ON l.manifest_id = m.id WHERE m.package_id = %1$s
		UNION ALL SELECT t.name, digest_text(m.algorithm, m.digest), m.created_at, t.updated_at, NULL, 2, 0
		FROM tag t JOIN manifest m ON m.id = t.manifest_id WHERE t.package_id = %1$s
		UNION ALL SELECT w.tag, w.digest, least(w.seen_at, m.created_at), w.seen_at, NULL, 3, w.id
		FROM waiting_image w LEFT JOIN manifest m ON m.package_id = w.package_id
			AND m.algorithm = digest_algorithm(w.digest) AND m.digest = digest_bytes(w.digest)
		WHERE w.package_id = %1$s AND w.digest <> '') AS s(tag, digest, known, since, until, stage, id)
	WINDOW later AS (PARTITION BY tag ORDER BY stage DESC, until DESC, id DESC
		ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING)
	ORDER BY tag, digest, stage DESC ON CONFLICT DO NOTHING$$, p.id)
FROM package p JOIN account a ON a.id = p.namespace_id WHERE a.cache_id IS NOT NULL AND NOT p.emptied
