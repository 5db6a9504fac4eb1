-- outside a transaction
-- Finds the tokens that a token has created.
DROP INDEX CONCURRENTLY IF EXISTS token_parent;
CREATE INDEX CONCURRENTLY token_parent ON token (parent_id) WHERE parent_id IS NOT NULL;
