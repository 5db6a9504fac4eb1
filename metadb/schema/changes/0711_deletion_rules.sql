-- after the functions
-- in batches
-- Copies the rule of each restorable automatic deletion from the audit log, through the index audit_removals.
SELECT format($$UPDATE manifest m SET deletion_rule = (SELECT e.rule FROM (
		SELECT a.id, a.detail ->> 'rule' AS rule FROM audit a
		WHERE a.action IN ('manifest.delete', 'manifest.defer', 'tag.delete')
		AND coalesce(a.detail -> 'tags', a.detail -> 'tag', '[]') || (a.detail -> 'digest')
			|| a.package_id::text::jsonb @> jsonb_build_array(CASE m.algorithm WHEN 1 THEN 'sha256:'
				ELSE 'sha512:' END || encode(m.digest, 'hex'), m.package_id) OFFSET 0) e
		ORDER BY e.id DESC LIMIT 1)
	WHERE m.id = ANY (ARRAY(SELECT l.id FROM manifest l WHERE l.id = ANY (%L) FOR NO KEY UPDATE SKIP LOCKED))
	AND m.deleted_by IS NULL AND m.deletion_rule IS NULL$$, array_agg(id))
FROM (SELECT id, row_number() OVER (ORDER BY id) / 200 AS batch FROM manifest
	WHERE deleted_at > to_timestamp(0) AND deleted_by IS NULL) automatic
GROUP BY batch
