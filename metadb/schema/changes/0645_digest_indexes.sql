-- outside a transaction
-- The preview of a block finds packages by digest. An ordinary push writes to none of these tables.
DROP INDEX CONCURRENTLY IF EXISTS manifest_absent_digest;
CREATE INDEX CONCURRENTLY manifest_absent_digest ON manifest_absent (digest, package_id) WHERE digest <> '';
DROP INDEX CONCURRENTLY IF EXISTS manifest_foreign_blob_digest;
CREATE INDEX CONCURRENTLY manifest_foreign_blob_digest ON manifest_foreign_blob (digest, package_id) WHERE digest <> '';
DROP INDEX CONCURRENTLY IF EXISTS manifest_missing_blob_digest;
CREATE INDEX CONCURRENTLY manifest_missing_blob_digest ON manifest_missing_blob (digest, package_id) WHERE digest <> '';
DROP INDEX CONCURRENTLY IF EXISTS waiting_image_digest;
CREATE INDEX CONCURRENTLY waiting_image_digest ON waiting_image (digest, package_id) WHERE digest <> '';
DROP INDEX CONCURRENTLY IF EXISTS pull_record_digest;
CREATE INDEX CONCURRENTLY pull_record_digest ON pull_record (digest, package_id) WHERE digest <> '';
