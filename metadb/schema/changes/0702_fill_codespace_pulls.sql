-- after the functions
-- in batches
-- Marks the pull records of codespaces. A deleted token's kind is in the event of its creation.
SELECT format('UPDATE pull_record SET codespace = true WHERE (package_id, digest, client) IN (VALUES %s)',
	string_agg(format('(%s, %L, %L)', package_id, digest, client), ', '))
FROM (SELECT r.package_id, r.digest, r.client, row_number() OVER () AS n FROM pull_record r
	WHERE r.repository_id <> 0 AND r.subject IS NULL
	AND coalesce((SELECT t.kind::text FROM token t WHERE t.id = r.token_id), (SELECT a.detail ->> 'kind'
		FROM token_made m JOIN audit a ON a.id = m.audit_id WHERE m.token_id = r.token_id)) = '4') r
GROUP BY n / 500
