-- after the functions
-- Only the replaced functions named this table and this column.
DROP TABLE retention_default;
ALTER TABLE cache_eviction DROP COLUMN age_paused_until;
