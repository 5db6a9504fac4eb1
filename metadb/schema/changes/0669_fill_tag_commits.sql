-- after the functions
-- in batches
-- Indexes the commits in existing tags. The lock keeps a tag from being deleted before its keys are visible.
WITH numbered AS (SELECT package_id, name, row_number() OVER (ORDER BY package_id, name) AS n FROM tag
	WHERE NOT aside AND name ~ '[0-9a-fA-F]{7}'),
batch AS (SELECT min(package_id) AS low, (array_agg(name ORDER BY n))[1] AS low_name, max(package_id) AS high,
	(array_agg(name ORDER BY n DESC))[1] AS high_name FROM numbered GROUP BY n / 1000)
SELECT format($$INSERT INTO tag_commit (key, package_id, name)
	SELECT tag_commit_keys(t.name), t.package_id, t.name FROM (SELECT package_id, name FROM tag
		WHERE (package_id, name) >= (%s, %L) AND (package_id, name) <= (%s, %L) AND name ~ '[0-9a-fA-F]{7}'
		ORDER BY package_id, name FOR KEY SHARE) t
	ON CONFLICT DO NOTHING$$, low, low_name, high, high_name)
FROM batch
