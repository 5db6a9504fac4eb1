-- after the functions
-- Drops the functions that only release 0.4.0 uses.
DROP FUNCTION IF EXISTS
	dashboard(bigint, bigint, bigint, boolean),
	dashboard_days(read_scope, bigint),
	dashboard_pushes(read_scope, bigint, integer),
	dashboard_state(read_scope, bigint),
	downloads_fold(integer),
	find_blobs(bigint[], smallint[], bytea[], boolean[]),
	find_manifests(bigint[], text[], smallint[], bytea[]),
	node_announce_key(uuid, text, text, text, text, bigint, bigint, bigint, boolean, bytea, bytea),
	page_sorted(package_query, text, text, bigint, bigint, bigint, text, boolean),
	quota_fold(),
	registry_status(interval, interval),
	retention_documents(bigint),
	retention_safeguards(jsonb),
	rights_changes_forget(xid8),
	tag_matching(bigint, text[]),
	tag_rules(bigint),
	trust_process(trust_due),
	trust_step(boolean),
	trust_turn(bigint, boolean),
	usage_fold(integer),
	version_comparison(bigint, bigint, bigint, boolean, interval),
	version_kinds(bigint),
	vulnerability_events_send();
-- The digest that was recorded with the new functions includes the dropped ones.
UPDATE schema_state SET found = schema_digest(part);
