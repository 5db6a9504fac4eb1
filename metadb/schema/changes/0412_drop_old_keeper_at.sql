-- after the functions
-- Only the functions of release 0.4.0 used this column.
ALTER TABLE bucket_state DROP COLUMN old_keeper_at;
