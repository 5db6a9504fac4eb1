-- after the functions
-- Queues all packages with a policy as background work, because this release has stricter rules.
INSERT INTO trust_due (package_id, account_id)
SELECT p.id, p.namespace_id FROM package p WHERE p.guarded AND p.deleted_at IS NULL;
