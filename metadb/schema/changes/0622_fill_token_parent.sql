-- after the functions
-- in batches
-- Recovers the parents of tokens from the audit log. If a parent was deleted, its nearest ancestor takes its place.
SELECT format('WITH RECURSIVE up (id, parent_id) AS ('
	' SELECT t.id, t.id FROM token t WHERE t.id BETWEEN %s AND %s AND t.parent_id IS NULL UNION ALL'
	' SELECT u.id, a.token_id FROM up u JOIN token_made m ON m.token_id = u.parent_id'
	' JOIN audit a ON a.id = m.audit_id WHERE a.token_id < u.parent_id'
	' AND (u.id = u.parent_id OR NOT EXISTS (SELECT FROM token p WHERE p.id = u.parent_id)))'
	' UPDATE token t SET parent_id = f.parent_id FROM (SELECT id, min(parent_id) FROM up GROUP BY id)'
	' f (id, parent_id) WHERE t.id = f.id AND f.parent_id < f.id', min(id), max(id))
FROM token WHERE kind <> 5 AND issuer_id IS NULL GROUP BY id / 500
