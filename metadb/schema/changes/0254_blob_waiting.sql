-- outside a transaction
-- Indexes the blobs that have no object, for objects_enqueue().
DROP INDEX CONCURRENTLY IF EXISTS blob_waiting;
CREATE INDEX CONCURRENTLY blob_waiting ON blob (gen) WHERE object IS NULL AND size > 0;
