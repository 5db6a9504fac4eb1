-- outside a transaction
-- Searches find deleted images by commit.
DROP INDEX CONCURRENTLY IF EXISTS manifest_deleted_revision;
CREATE INDEX CONCURRENTLY manifest_deleted_revision
	ON manifest (lower(left(labels ->> 'org.opencontainers.image.revision', 7) COLLATE "C"), id)
	WHERE labels ? 'org.opencontainers.image.revision' AND deleted_at IS NOT NULL;
