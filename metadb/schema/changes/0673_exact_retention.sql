-- after the functions
-- in batches
-- Replaces retention documents whose durations were rounded with their originals.
SELECT format($$UPDATE %I SET more = more -> 'as_written' WHERE %I = ANY (%L) AND more ? 'as_written'$$,
	owner || '_retention', owner || '_id', array_agg(id))
FROM (SELECT *, row_number() OVER (ORDER BY id) / 1000 AS batch FROM (
	SELECT 'account', account_id FROM account_retention WHERE more ? 'as_written'
	UNION ALL SELECT 'package', package_id FROM package_retention WHERE more ? 'as_written') r (owner, id)) rounded
GROUP BY owner, batch
