-- after the functions
-- Queues all packages with a policy or scans as background work, because this release has stricter rules.
INSERT INTO trust_due (package_id, account_id)
SELECT p.id, p.namespace_id FROM package p WHERE p.deleted_at IS NULL
AND (p.guarded OR p.published_at IS NOT NULL AND EXISTS (SELECT FROM scanner));
