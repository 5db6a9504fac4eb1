-- outside a transaction
-- Orders a webhook's log by attempt.
DROP INDEX CONCURRENTLY IF EXISTS hook_delivery_attempt;
CREATE INDEX CONCURRENTLY hook_delivery_attempt ON hook_delivery (hook_id, (coalesce(attempt_id, id)));
