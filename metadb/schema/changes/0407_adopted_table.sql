-- Detects a dump that is restored on the adopted server.
ALTER TABLE cluster ADD COLUMN adopted_table oid NOT NULL DEFAULT 0;
UPDATE cluster SET adopted_table = tableoid;
