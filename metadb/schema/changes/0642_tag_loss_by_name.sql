-- outside a transaction
-- Finds the former versions of a tag.
DROP INDEX CONCURRENTLY IF EXISTS tag_loss_name;
CREATE INDEX CONCURRENTLY tag_loss_name ON tag_loss (package_id, name, lost_at);
