-- after the functions
-- Queues the evaluated packages without a policy as background work, so that the keeper sets version_trust.partial.
INSERT INTO trust_due (package_id, account_id)
SELECT p.id, p.namespace_id FROM package p
WHERE NOT p.guarded AND p.deleted_at IS NULL AND p.published_at IS NOT NULL AND EXISTS (SELECT FROM version_trust);
