/* The check for pending work reports each reason to run a job, and nothing while idle. */
#include "metadb/cluster/pending_work.h"
#include "metadb/pg/batch.h"
#include "tests/db/harness.h"

#define DAY_MS	 86400000
#define LONG_AGO "now() - interval '1 year'"

static const struct {
	enum work_kind kind;
	const char *cause, *undo;
} cases[] = {
	{WORK_REPAIRS, "INSERT INTO partition_owes (part, node) VALUES (1, 0)",
	 "DELETE FROM partition_owes"},
	{WORK_GARBAGE, "UPDATE upload SET expires_at = now()", "DELETE FROM upload"},
	{WORK_GARBAGE, "UPDATE account SET closing = true",
	 "UPDATE account SET closing = false"},
	{WORK_GARBAGE, "UPDATE repository SET releasing = true",
	 "UPDATE repository SET releasing = false"},
	{WORK_GARBAGE, "UPDATE package SET collect_at = " LONG_AGO,
	 "UPDATE package SET collect_at = now()"},
	{WORK_GARBAGE, "UPDATE manifest SET deleted_at = " LONG_AGO,
	 "UPDATE manifest SET deleted_at = now()"},
	{WORK_GARBAGE, "UPDATE package_blob SET review_at = now()",
	 "UPDATE package_blob SET review_at = NULL"},
	{WORK_GARBAGE, "INSERT INTO blob_review VALUES (1, '')", "DELETE FROM blob_review"},
	{WORK_GARBAGE, "INSERT INTO version_size_due (manifest_id) VALUES (0)",
	 "DELETE FROM version_size_due"},
	{WORK_RETENTION, "INSERT INTO ended_hold (manifest_id) VALUES (0)",
	 "DELETE FROM ended_hold"},
	{WORK_GARBAGE, "UPDATE instance SET dead_at = " LONG_AGO,
	 "UPDATE instance SET dead_at = now()"},
	{WORK_GARBAGE, "UPDATE manifest SET variety = NULL", "UPDATE manifest SET variety = 1"},
	{WORK_GARBAGE, "UPDATE version_count_place SET reclassify_upto = 1",
	 "UPDATE version_count_place SET reclassify_upto = 0"},
	{WORK_GARBAGE, "UPDATE manifest SET created_at = " LONG_AGO,
	 "SELECT versions_count(10)"},
	{WORK_GARBAGE, "INSERT INTO version_count VALUES (0, 0, 0, " LONG_AGO ")",
	 "DELETE FROM version_count"},
	{WORK_RETENTION, "UPDATE retention_place SET began_at = " LONG_AGO,
	 "UPDATE retention_place SET began_at = 'infinity'"},
	{WORK_RETENTION, "UPDATE retention_place SET account_id = 0",
	 "UPDATE retention_place SET account_id = NULL"},
	{WORK_RETENTION,
	 "INSERT INTO retention_run (account_id, id, after_name) VALUES (0, 'r', '')",
	 "SELECT retention_next_requested(1, now())"},
	{WORK_GROUPS, "INSERT INTO group_backlog VALUES (0, 1, true)",
	 "SELECT group_backlog_apply(NULL, NULL)"},
	{WORK_RENEWALS,
	 "WITH x AS (INSERT INTO issuer (url, audience, algorithms) VALUES ('u', 'a', 1) "
	 "RETURNING id), s AS (INSERT INTO issuer_sign_in (issuer_id, client_id, scopes, "
	 "subject_claim, renewal) SELECT id, 'c', '', '', true FROM x), "
	 "i AS (INSERT INTO account_identity (issuer_id, subject, account_id) "
	 "SELECT x.id, 's', namespace_id FROM x, package RETURNING *) "
	 "INSERT INTO identity_renewal (identity_id, issuer_id, refresh_token, subject, "
	 "token_url, secret_in_form, due_at) "
	 "SELECT id, issuer_id, '', '', '', false, now() FROM i",
	 "UPDATE identity_renewal SET due_at = 'infinity'"},
	{WORK_QUOTAS, "INSERT INTO quota_change (kind, id, bytes) VALUES (1, 1, 1)",
	 "SELECT quota_step(quota_keys(0, 1, false), false)"},
	{WORK_WEBHOOK_EVENTS, "UPDATE hook_place SET done = 0, upto = 0",
	 "UPDATE hook_place SET done = 1e9, upto = 1e9"},
	{WORK_WEBHOOK_EVENTS, "INSERT INTO hook_unread VALUES (1, 1)",
	 "DELETE FROM hook_unread"},
	{WORK_WEBHOOK_EVENTS, "INSERT INTO hook_backlog VALUES (1, 1, 1)",
	 "DELETE FROM hook_backlog"},
	{WORK_WEBHOOK_DELIVERIES, "INSERT INTO hook_told SELECT id FROM hook",
	 "DELETE FROM hook_told"},
	{WORK_WEBHOOK_DELIVERIES, "UPDATE hook SET look_at = '-infinity'",
	 "UPDATE hook SET look_at = 'infinity'"},
	{WORK_WEBHOOK_DELIVERIES, "UPDATE hook SET look_at = now()",
	 "UPDATE hook SET look_at = now() + interval '1 day'"},
	{WORK_RESTARTS, "UPDATE node SET incarnation = 2",
	 "UPDATE node SET compared_incarnation = 2"},
	{WORK_CACHES,
	 "INSERT INTO remote (account_id, mode, creator_id, url) "
	 "SELECT namespace_id, 1, namespace_id, '' FROM package",
	 "DELETE FROM remote"},
	{WORK_VERDICTS, "UPDATE trust_place SET done = 0, upto = 0",
	 "UPDATE trust_place SET done = 1e9, upto = 1e9"},
	{WORK_VERDICTS, "SELECT trust_mark(id) FROM package", "DELETE FROM trust_due"},
	{WORK_SCANS, "SELECT security_mark(id) FROM package", "SELECT security_claim()"},
	{WORK_SCANS, "UPDATE package_security SET due_at = now()",
	 "SELECT security_summarize(security_claim())"},
	{WORK_SCANS,
	 "INSERT INTO vulnerability_event (package_id, due_at) "
	 "SELECT id, now() FROM package",
	 "UPDATE vulnerability_event SET due_at = now() + interval '1 hour'"},
};

static void await_create_idle_registry(void)
{
	int64_t user = await_h_user("alice");

	await_h_repository(user, "code");
	await_h_blob(user, "app", "layer");
	await_h_sql("SELECT upload_start_known(id, namespace_id, NULL, 1::smallint, '1 "
		    "day') FROM package");
	await_h_sql(
		"INSERT INTO manifest (package_id, algorithm, digest, kind, "
		"media_type, size, pushed_by, bytes, variety) "
		"SELECT id, 1, sha256('{}'), 1, 'a/b', 2, namespace_id, '{}', 1 FROM package");
	await_h_sql("INSERT INTO hook (url, secret, events, format, form, insecure, "
		    "active, origin, since, look_at) "
		    "VALUES ('', '', '{}', 0, false, false, true, '', 0, 'infinity')");
	await_h_sql("INSERT INTO node (uuid, name, zone, control, bulk, incarnation, "
		    "compared_incarnation) "
		    "VALUES (gen_random_uuid(), 'storage-1', '', '', '', 1, 1)");
	await_h_sql("SELECT record(NULL, 'cluster.epoch', NULL, NULL, '{}')");
	await_h_sql("UPDATE hook_place SET done = 1e9, upto = 1e9");
	await_h_sql("UPDATE trust_place SET done = 1e9, upto = 1e9");
	await_h_sql("UPDATE retention_place SET began_at = 'infinity'");
}

/* Returns one bit for each kind that has work. */
static unsigned await_pending_kinds(struct batch *checks)
{
	unsigned kinds = 0;

	for (enum work_kind kind = WORK_REPAIRS; kind <= WORK_RENEWALS; kind++) {
		int rc = await_pending_work(checks, kind,
					    (struct work_delays){DAY_MS, DAY_MS, DAY_MS});

		assert_in_range(rc, 0, 1);
		kinds |= (unsigned)rc << kind;
	}
	return kinds;
}

H_TEST(each_cause_is_reported_for_its_job_only)
{
	struct batch *checks = pending_work_new(h_loop, h_db);

	await_create_idle_registry();
	assert_int_equal(await_pending_kinds(checks), 0);
	for (size_t i = 0; i < countof(cases); i++) {
		print_message("%s\n", cases[i].cause);
		await_h_sql(cases[i].cause);
		assert_int_equal(await_pending_kinds(checks), 1u << cases[i].kind);
		await_h_sql(cases[i].undo);
		assert_int_equal(await_pending_kinds(checks), 0);
	}
	batch_free(checks);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_cause_is_reported_for_its_job_only),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
