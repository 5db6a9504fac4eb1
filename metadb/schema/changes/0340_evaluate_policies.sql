-- after the functions
-- Applies this release's stricter rules to the packages that have a policy.

-- Finds the packages with holds that were moved under their owner's policy. The previous release dated their violations
-- from the keeper's next evaluation, for which ten minutes are allowed.
UPDATE package p SET covered_at = least(now(), moved.at + interval '10 minutes') FROM (
	SELECT l.id, max(a.at) AS at FROM package l JOIN policy y ON y.account_id = l.namespace_id
	CROSS JOIN LATERAL (SELECT e.at, e.action, e.detail FROM audit e WHERE e.package_id = l.id
		AND e.action IN ('package.rename', 'package.receive') AND e.at > y.created_at OFFSET 0) a
	WHERE l.guarded AND l.id IN (SELECT h.package_id FROM retention_hold h WHERE h.since IS NOT NULL)
	AND (a.action = 'package.receive' OR package_escapes_policy(l, l.namespace_id, a.detail ->> 'before'))
	GROUP BY l.id) moved
WHERE p.id = moved.id AND p.covered_at IS NULL;

-- Queues all packages with a policy or scans as background work.
INSERT INTO trust_due (package_id, account_id)
SELECT p.id, p.namespace_id FROM package p WHERE p.deleted_at IS NULL
AND (p.guarded OR p.published_at IS NOT NULL AND EXISTS (SELECT FROM scanner));

-- Only the replaced functions called these.
DROP FUNCTION IF EXISTS version_running_since(bigint, bigint),
	violation_start(text, text, timestamptz, jsonb, timestamptz);
UPDATE schema_state SET found = schema_digest(part) WHERE part = 'functions';
