-- Drops a function that no release calls. Databases of the first release never had it.
DROP FUNCTION IF EXISTS hook_link(smallint, bytea, text, bigint);
