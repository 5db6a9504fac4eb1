-- outside a transaction
-- Finds a renamed repository by the name and the ID that its CI jobs state.
ALTER TABLE ci_identity ADD COLUMN IF NOT EXISTS job_name text COLLATE "C";
DROP INDEX CONCURRENTLY IF EXISTS ci_identity_outside;
CREATE INDEX CONCURRENTLY ci_identity_outside ON ci_identity (outside_id);
