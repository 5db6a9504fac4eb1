-- after the functions
-- Drops the functions that only release 0.6.0 uses.
DROP FUNCTION IF EXISTS
	access_entries(bigint, text, bigint[], bigint, text, bigint, integer),
	attachment_vex(bigint, jsonb),
	cache_ref_claim(bigint, text, text, boolean, text, bigint, interval),
	pull_records_page(bigint, bigint, text, smallint, bytea, bigint, text, integer, bigint, bigint),
	two_factor_available();
-- The digest that was recorded with the new functions includes the dropped ones.
UPDATE schema_state SET found = schema_digest(part);
