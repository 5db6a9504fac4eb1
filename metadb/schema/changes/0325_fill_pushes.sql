-- Estimates the pushes of the last month from the versions that still have a tag.
INSERT INTO usage_day (kind, id, day, pushes)
SELECT 1, m.package_id, (m.created_at AT TIME ZONE 'UTC')::date, count(*)
FROM manifest m WHERE m.created_at > now() - interval '30 days'
AND m.id IN (SELECT t.manifest_id FROM tag t WHERE NOT t.aside AND t.updated_at > now() - interval '30 days')
GROUP BY 2, 3 ON CONFLICT DO NOTHING;
