-- after the functions
-- Drops the functions that only release 0.5.0 uses.
DROP FUNCTION IF EXISTS
	clock_went_back(),
	hook_claim_next(boolean),
	remote_job_finish(bigint, uuid, boolean, bigint, text, text, bigint, bigint),
	retention_missed(retention_place, bigint, interval),
	server_look(bigint, bigint, bigint, boolean),
	subjects_of_lost_referrers(bigint, smallint, bytea),
	upgrade_grace(bigint, jsonb);
-- The digest that was recorded with the new functions includes the dropped ones.
UPDATE schema_state SET found = schema_digest(part);
