-- outside a transaction
-- Finds the versions that were deleted with a tag.
DROP INDEX CONCURRENTLY IF EXISTS manifest_deleted_tags;
CREATE INDEX CONCURRENTLY manifest_deleted_tags ON manifest USING gin ((deleted_tags || ('/' || package_id::text)))
	WITH (fastupdate = off) WHERE deleted_tags <> '{}';
