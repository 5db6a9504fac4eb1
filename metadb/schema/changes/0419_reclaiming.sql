-- outside a transaction
-- Purged data can be freed early, unless a push, a backup or a standby may need it.
ALTER TABLE package_blob ADD COLUMN IF NOT EXISTS released_at timestamptz,
	ADD COLUMN IF NOT EXISTS reused_at timestamptz;
ALTER TABLE pull_reporter ADD COLUMN IF NOT EXISTS lag_ms bigint;
CREATE TABLE IF NOT EXISTS backup_lease (id bigint PRIMARY KEY, renewed_at timestamptz NOT NULL);
DROP INDEX CONCURRENTLY IF EXISTS package_blob_released;
CREATE INDEX CONCURRENTLY package_blob_released ON package_blob (released_at) WHERE released_at IS NOT NULL;
