/* Causes and clears each problem that the database can see, and tests the reports of processes.
 */
#include <string.h>

#include "metadb/accounts/forges.h"
#include "metadb/problems/list.h"
#include "metadb/problems/reporter.h"
#include "metadb/remotes/gauges.h"
#include "proto/problems/problems.h"
#include "tests/db/harness.h"

#define AGO(time)    "now() - interval '" time "'"
#define NODE(change) "UPDATE node SET " change " WHERE name = 'a'"
#define BUCKET(json) "UPDATE bucket_state SET figures = figures || '" json "'"
#define NO_BUCKET_ERROR \
	BUCKET("{\"reachable\": true, \"write_failed\": false, \"error\": null}")
#define VERSION(id, text)                                                           \
	"UPDATE secret_process SET version = CASE instance WHEN " id " THEN '" text \
	"' ELSE version END"
#define GATEWAY(id, name, started, seen)                                             \
	"INSERT INTO secret_process (instance, name, label, host, keeper, version, " \
	"key_ids, started_at, seen_at) VALUES (" id ", '" name "/1', '" name         \
	"', 'h', false, '1', '{k1}', " AGO(started) ", " AGO(seen) ")"

/* A registry without problems. Its times are in the future, so that they do not expire. */
static const char healthy[] =
	"INSERT INTO keeper (incarnation, place, beat_at) VALUES (1, '', 'infinity');"
	"INSERT INTO cluster_map VALUES (1, 2, '', '');"
	"INSERT INTO node (uuid, name, zone, control, bulk, state, seen_at, total_bytes) "
	"SELECT gen_random_uuid(), n, '', '', '', 1, 'infinity', "
	"1000 FROM unnest('{a,b}'::text[]) n;"
	"UPDATE secret_state SET key_id = 'k1';"
	"PERFORM backup_record(false, false, now());"
	"INSERT INTO secret_process (instance, name, key_ids, seen_at, version, since) "
	"VALUES (1, 'gateway-1/1', '{k1}', 'infinity', '1', 'epoch');"
	"UPDATE bucket_state SET counted_at = 'infinity', figures = '{\"url\": \"s3://b\", "
	"\"mode\": \"primary\", \"read_only\": false, "
	"\"reachable\": true, \"write_failed\": false}';"
	"INSERT INTO remote (account_id, mode, creator_id, url, reported_at) "
	"SELECT id, 2, id, 'https://r', now() FROM account;"
	"INSERT INTO policy (account_id, document) SELECT id, '{\"signers\": []}' FROM account;"
	"INSERT INTO scanner (name, token_hash, seen_at, database_built_at) "
	"VALUES ('s', '', 'infinity', 'infinity')";

/* Each cause must produce only its code, with this text in the first detail. */
static const struct {
	const char *code, *detail, *cause, *undo;
} cases[] = {
	{"database_not_adopted", "restored", "UPDATE cluster SET behind = true",
	 "UPDATE cluster SET behind = false"},
	{"keeper_down", "no keeper",
	 "UPDATE keeper SET beat_at = 'epoch';" NODE("seen_at = 'epoch'"),
	 "UPDATE keeper SET beat_at = 'infinity';" NODE("seen_at = 'infinity'")},
	/* The older process is shut down, or replaced by one with the same name. */
	{"upgrade_unfinished", "g/1 runs",
	 GATEWAY("2", "g", "1 hour", "-1 hour") ";" VERSION("2", "0.6.0"),
	 "PERFORM process_stop(2)"},
	{"upgrade_unfinished", "g/1 runs",
	 VERSION("1", "1.10.0") ";" VERSION("2", "1.9.0") ", stopping = false",
	 GATEWAY("3", "g", "1 s", "-1 hour") ";" VERSION("3", "1.10.0")},
	{"upgrade_unfinished", "a runs",
	 "DELETE FROM secret_process WHERE instance > 1;"
	 "INSERT INTO process_settings VALUES (7, '{\"process.version\": \"1.9.0\"}');" NODE(
		 "incarnation = 7"),
	 "UPDATE process_settings SET settings = '{\"process.version\": \"1.10.0\"}'"},
	{"upgrade_unfinished", "gateway-1/1", VERSION("1", "1"),
	 "DELETE FROM process_settings"},
	/* A gateway is shut down, restarted, replaced by one with a new name, or forgotten. */
	{"gateway_silent", "g on h", GATEWAY("2", "g", "1 hour", "1 minute"),
	 "PERFORM process_stop(2)"},
	{"gateway_silent", "g on h", "UPDATE secret_process SET stopping = false",
	 GATEWAY("3", "g", "1 s", "-1 hour")},
	{"gateway_silent", "g on h", "DELETE FROM secret_process WHERE instance = 3",
	 GATEWAY("3", "new", "1 s", "-1 hour")},
	{"gateway_silent", "g on h", "DELETE FROM secret_process WHERE instance = 3",
	 "UPDATE secret_process SET seen_at = " AGO("11 minutes") " WHERE instance = 2"},
	{"database_write_failed", "no_rows",
	 "ALTER TABLE problem_report ADD CONSTRAINT no_rows CHECK (false);"
	 "UPDATE keeper SET beat_at = 'epoch'",
	 "ALTER TABLE problem_report DROP CONSTRAINT no_rows;"
	 "UPDATE keeper SET beat_at = 'infinity'"},
	{"writes_disabled", "in read-only mode", "UPDATE registry_mode SET read_only = true",
	 "UPDATE registry_mode SET read_only = false"},
	/* A keeper has just started, after a database outage or while the problem is known. */
	{"gateway_down", "no gateway",
	 "UPDATE secret_process SET keeper = true WHERE instance = 1",
	 "UPDATE secret_process SET since = 'infinity' WHERE keeper"},
	{"gateway_down", "no gateway",
	 "INSERT INTO problem_object (account_id, code, object) VALUES (0, 'gateway_down', '')",
	 "UPDATE secret_process SET keeper = NULL, since = 'epoch' WHERE keeper"},
	{"storage_missing", "daemons: 2", "DELETE FROM cluster_map",
	 "INSERT INTO cluster_map VALUES (1, 2, '', '')"},
	{"layers_lost", "layers: 1.", "UPDATE blob SET lost_at = now()",
	 "UPDATE blob SET lost_at = NULL"},
	{"daemon_unreachable", "a is", NODE("seen_at = 'epoch'"), NODE("seen_at = 'infinity'")},
	{"daemon_marked_out", "a is", NODE("seen_at = 'epoch', state = 3"),
	 NODE("leaves = true")},
	{"disk_nearly_full", "a is 86%",
	 NODE("seen_at = 'infinity', state = 1, leaves = false, used_bytes = 860"),
	 NODE("used_bytes = 850")},
	{"disk_enlarged", "of a", NODE("counted_bytes = 700, used_bytes = 0"),
	 NODE("counted_bytes = 900")},
	{"disks_shared", "on one disk", "UPDATE node SET filesystem = 7",
	 NODE("filesystem = 8")},
	{"replicas_missing", "1 of 16384",
	 "INSERT INTO partition_owes (part, node, since) VALUES (1, "
	 "1, 'epoch'), (1, 2, 'epoch')",
	 "UPDATE partition_owes SET urgent = false"},
	{"verification_pending", "still verifying",
	 "UPDATE cluster SET behind = true; PERFORM cluster_adopt()",
	 "DELETE FROM partition_owes"},
	{"rebalancing_paused", "until 2100",
	 "UPDATE cluster SET moves_paused_until = '2100-02-01'",
	 "UPDATE cluster SET moves_paused_until = now()"},
	{"bucket_state_unknown", "no keeper",
	 "UPDATE bucket_state SET counted_at = " AGO("1 minute"),
	 "UPDATE bucket_state SET counted_at = 'infinity'"},
	{"bucket_settings_differ", "but s3://b, tier", BUCKET("{\"mode\": \"tier\"}"),
	 BUCKET("{\"mode\": \"primary\"}")},
	{"bucket_unreachable", "pushes fail: 403",
	 BUCKET("{\"reachable\": false, \"error\": \"403\"}"), NO_BUCKET_ERROR},
	{"bucket_unreachable", "pushes fail: 507",
	 BUCKET("{\"write_failed\": true, \"error\": \"507\"}"), NO_BUCKET_ERROR},
	{"bucket_marker_wrong", "pushes fail: no marker",
	 BUCKET("{\"reachable\": false, \"wrong_marker\": true, \"error\": \"no marker\"}"),
	 BUCKET("{\"reachable\": true, \"wrong_marker\": false, \"error\": null}")},
	{"bucket_shared", "has used", "UPDATE bucket_state SET contested = true",
	 "PERFORM bucket_writer_choose(false)"},
	{"bucket_taken", "holds", "UPDATE bucket_state SET displaced = true",
	 "PERFORM bucket_writer_choose(false)"},
	{"bucket_shared", "may be the copy",
	 "UPDATE bucket_state SET contested = true, paused_until = 'epoch'",
	 "PERFORM bucket_writer_choose(false)"},
	{"bucket_shared", "has used", /* the other registry may outlive a takeover */
	 "UPDATE bucket_state SET displaced = true; PERFORM bucket_writer_choose(true)",
	 "UPDATE bucket_state SET rival_at = 'epoch'"},
	{"refresh_failed", "a failed: it did not finish",
	 "ASSERT host_refresh_begin(0, 'a'); ASSERT NOT host_refresh_begin(1, 'b');"
	 "UPDATE host_refresh SET leased_at = 'epoch'; ASSERT host_refresh_begin(1, 'b')",
	 "PERFORM host_refresh_end(0, 'renamed', '', NULL)"},
	{"bucket_error", "bucket: 500", BUCKET("{\"error\": \"500\"}"),
	 BUCKET("{\"error\": \"until you run `packhouse-metadb adopt`\"}")},
	{"bucket_read_only", "s3://b is read-only", BUCKET("{\"read_only\": true}"),
	 BUCKET("{\"read_only\": false}")},
	{"bucket_objects_damaged", "blobs/x is missing or has changed",
	 "INSERT INTO object (id, key, suspect, due_at) VALUES (-1, 'blobs/x', true, now())",
	 "UPDATE object SET suspect = false"},
	{"bucket_objects_archived", "blobs/x is archived",
	 "UPDATE object SET error = 'blobs/x: the object is archived' WHERE id = -1",
	 "UPDATE object SET error = NULL"},
	{"bucket_backlog", "2 hours ago", BUCKET("{\"oldest_waiting_seconds\": 7200}"),
	 BUCKET("{\"oldest_waiting_seconds\": 3599}")},
	{"webhook_failing", "to r is failing",
	 "INSERT INTO hook (url, secret, events, format, form, insecure, active, origin, "
	 "since, failures) VALUES ('https://r/x', '', '{}', 1, false, false, true, '', 0, 3)",
	 "DELETE FROM hook"},
	{"organization_alerts_failing", "no webhook of acme",
	 "INSERT INTO account (kind, login) VALUES (2, 'acme');"
	 "INSERT INTO hook (account_id, url, secret, events, format, form, insecure, active, "
	 "origin, since, failures) SELECT max(id), 'https://r/x', '', '{problem}', 1, false, "
	 "false, true, '', 0, 3 FROM account; PERFORM account_problems_announce(0);"
	 "UPDATE problem_object SET since = " AGO("31 minutes"),
	 "DELETE FROM hook; DELETE FROM account WHERE login = 'acme'"},
	{"public_address_unconfirmed", "https://r has not been probed",
	 "INSERT INTO process_settings VALUES (1, '{\"gateway.public_url\": \"https://r/\", "
	 "\"gateway.probe_public_url\": \"on\", \"gateway.probe_interval\": \"1m\"}')",
	 "UPDATE process_settings SET settings = settings || "
	 "'{\"gateway.probe_public_url\": \"off\"}'"},
	/* The failure has outlasted a shutdown. */
	{"probe_failed", "at the step tls",
	 "INSERT INTO self_probe VALUES ('https://r', true, '', database_identity(), "
	 "'epoch', 'epoch', NULL, 'write', 'tls', 'e', 'epoch', true)",
	 "INSERT INTO self_probe VALUES ('g on h', false, '', '', 'epoch', now())"},
	{"backup_old", "no backup",
	 "DELETE FROM last_backup; UPDATE package SET published_at = " AGO("49 hours"),
	 "UPDATE package SET published_at = " AGO("47 hours")},
	/* The images of a cache need no backup. */
	{"backup_old", "no backup", "UPDATE package SET published_at = " AGO("49 hours"),
	 "UPDATE remote SET mode = 1"},
	{"backup_old", "no backup", "UPDATE remote SET mode = 2",
	 "PERFORM backup_record(false, false, " AGO("47 hours") ")"},
	{"backup_old", "3 days old", "PERFORM backup_record(false, false, " AGO("73 hours") ")",
	 "PERFORM backup_record(true, true, now())"},
	{"backup_no_recipient", "the bucket",
	 "PERFORM backup_record_recipient('bucket', false), "
	 "backup_record_recipient('/a', true)",
	 "PERFORM backup_record_recipient('bucket', true)"},
	{"backup_no_recipient", "/a", "PERFORM backup_record_recipient('/a', false)",
	 "UPDATE backup_without_recipient SET made_at = " AGO("9 days")},
	{"group_role_retained", "ada remains a site admin",
	 "INSERT INTO mapped_admin SELECT id, true FROM account", "DELETE FROM mapped_admin"},
	{"groups_of_disabled_issuer", "apply to ada; users affected: 1",
	 "INSERT INTO issuer (url, audience, algorithms, enabled) VALUES ('o', 'a', 1, false);"
	 "INSERT INTO group_mapping (issuer_id, group_name, role) "
	 "SELECT id, 'g', 2 FROM issuer;"
	 "INSERT INTO account_identity (issuer_id, subject, account_id, groups) "
	 "SELECT i.id, 's', a.id, '{g}' FROM issuer i, account a",
	 "PERFORM issuer_delete(NULL, id) FROM issuer"},
	{"groups_unknown", "groups of ada; users affected: 1",
	 "INSERT INTO issuer (url, audience, algorithms) VALUES ('groups', 'a', 1);"
	 "INSERT INTO group_mapping (issuer_id, group_name, role) "
	 "SELECT id, 'g', 2 FROM issuer;"
	 "INSERT INTO account_identity (issuer_id, subject, account_id) "
	 "SELECT i.id, 's', a.id FROM issuer i, account a;"
	 "PERFORM identity_groups_set(id, NULL) FROM account_identity",
	 "PERFORM issuer_delete(NULL, id) FROM issuer"},
	{"site_silent", "the site b has",
	 "INSERT INTO second_site (name, reported_at) VALUES ('b', " AGO("61 seconds") ")",
	 "PERFORM site_delete(NULL, 'b')"},
	{"deletion_paused", "paused until",
	 "UPDATE clock SET seen_at = " AGO("16 hours") "; PERFORM clock_check()",
	 "PERFORM problem_fix(NULL, code) FROM problems_of_clock()"},
	{"clock_jumped", "paused until",
	 "UPDATE clock SET seen_at = " AGO("60 days") "; PERFORM clock_check()",
	 "PERFORM problem_fix(NULL, code) FROM problems_of_clock()"},
	{"clock_set_back", "went back from",
	 "UPDATE clock SET seen_at = " AGO("-1 hour") "; PERFORM clock_check()",
	 "PERFORM problem_fix(NULL, code) FROM problems_of_clock()"},
	{"holds_not_renewed", "the cluster b of a deleted account last renewed",
	 "INSERT INTO hold_cluster VALUES (-1, 'b', " AGO(
		 "43 hours") ", 7, 1, 0);"
			     "PERFORM hold_cluster_report(-1, 'b', 7, 0, 1)", /* it has lost its
										 roles */
	 "PERFORM hold_cluster_retire(NULL, NULL, 'b')"},
	{"holds_incomplete", "without a hold: 2",
	 "PERFORM hold_cluster_report(-1, 'b', 7, 1, 2)",
	 "PERFORM hold_cluster_report(-1, 'b', 7, 3, 0)"},
	{"cleanup_paused", "g may have lost",
	 "PERFORM pulls_report(1, 'g', '', 0, 0, true, true);"
	 "UPDATE pull_reporter SET reported_at = NULL",
	 "DELETE FROM pull_reporter"},
	{"secrets_key_missing", "gateway-1/1", "UPDATE secret_process SET key_ids = '{k0}'",
	 "UPDATE secret_process SET key_ids = '{k1}'"},
	{"secrets_key_pending", "key k2", "UPDATE secret_process SET key_ids = '{k2,k1}'",
	 "UPDATE secret_state SET key_id = 'k2'"},
	{"secrets_unencrypted", "paused", "UPDATE secret_state SET key_id = '', paused = true",
	 "UPDATE secret_state SET key_id = 'k2', paused = false"},
	{"remote_failing", "of ada (pull, https://r) is failing: unauthorized",
	 "UPDATE remote SET state = 2", "UPDATE remote SET reported_at = " AGO("1 hour")},
	{"remote_rate_limited", "429",
	 "UPDATE remote SET state = 3, message = '429', rests_until = 'infinity'",
	 "UPDATE remote SET state = 0"},
	{"replication_failing", "packages: 1",
	 "INSERT INTO remote_job (remote_id, name, message) SELECT id, 'app', 'x' FROM remote",
	 "UPDATE remote_job SET message = NULL"},
	{"replication_conflicts", "tags: 1",
	 "INSERT INTO rule_tag (remote_id, name, reference, "
	 "conflict) SELECT id, 'app', 'v', true FROM remote",
	 "UPDATE rule_tag SET conflict = false"},
	{"signer_restricted", "signer ada/ci no longer accepts a signature of ada/app@sha256:0",
	 "INSERT INTO signer (account_id, name, document, rejected_image) "
	 "SELECT id, 'ci', '{}', 'app@sha256:0' FROM account WHERE login = 'ada'",
	 "DELETE FROM signer"},
	{"scanner_missing", "need one: ada", "DELETE FROM scanner", "DELETE FROM policy"},
	{"scanner_starting", "not connected",
	 "INSERT INTO scanner (name, token_hash) VALUES ('s', '')",
	 "UPDATE scanner SET seen_at = 'infinity', database_built_at = now()"},
	{"scanner_silent", "silent since", "UPDATE scanner SET seen_at = " AGO("1 hour"),
	 "UPDATE scanner SET seen_at = 'infinity'"},
	{"scanner_database_stale", "built at",
	 "UPDATE scanner SET database_built_at = " AGO("6 days"),
	 "UPDATE scanner SET database_built_at = now()"},
	{"scan_backlog", "since",
	 "INSERT INTO scan_job (type, priority, account_id, turn, "
	 "due_at) VALUES ('match', 1, 1, 0, " AGO("1 hour") ")",
	 "UPDATE scan_job SET priority = 2"},
	{"from_a_newer_release", "text",
	 "PERFORM problems_report('x', NULL, '{from_a_newer_release}', '{text}')",
	 "PERFORM problems_report('x', NULL, '{}', '{}')"},
};

static void await_script(const char *statements)
{
	struct arena *a = arena_new();

	await_h_sql(arena_printf(a, "DO $$ BEGIN %s; END $$", statements));
	arena_free(a);
}

static const char *text_at(const json_t *entry, const char *name)
{
	return json_string_value(json_object_get(entry, name));
}

/* Fails unless `code` is the only problem, or there is none if it is NULL. Returns its count.
 */
static int64_t await_expect(const char *code, const char *detail)
{
	json_t *list, *problems, *first;
	const char *text;
	int64_t count;

	assert_int_equal(await_problem_list(h_db, &list), 0);
	problems = json_object_get(list, "problems");
	first = json_array_get(problems, 0);
	text = json_string_value(json_array_get(json_object_get(first, "details"), 0));
	if (json_array_size(problems) != (code != NULL) ||
	    (code != NULL &&
	     (strcmp(text_at(first, "code"), code) != 0 || strstr(text, detail) == NULL)))
		fail_msg("expected %s, but found %s", code, json_dumps(list, 0));
	assert_int_equal(json_is_true(json_object_get(list, "stale")),
			 code != NULL && strstr("keeper_down gateway_down bucket_state_unknown "
						"upgrade_unfinished "
						"database_write_failed",
						code) != NULL);
	for (const char **p = (const char *[]){"NAME", "ID ", "ID`", "OWNER", "CLUSTER", NULL};
	     code != NULL && *p != NULL; p++)
		if (strstr(text_at(first, "remedy"), *p) != NULL &&
		    strstr(text_at(first, "remedy"), "`packhouse") != NULL)
			fail_msg("a name is missing from %s", json_dumps(first, 0));
	/* The tests make up the details of these two codes. */
	if (code != NULL && strstr("from_a_newer_release disk_full", code) == NULL &&
	    json_object_size(json_array_get(json_object_get(first, "detail_codes"), 0)) == 0)
		fail_msg("detail_table.h has no template for %s: %s", code, text);
	assert_in_range(json_array_size(json_object_get(first, "details")), 0, 10);
	count = json_integer_value(json_object_get(first, "count"));
	json_decref(list);
	return count;
}

static void await_reports(int64_t rows)
{
	int64_t deadline = clock_now_ms() + H_WAIT_MS;

	while (await_h_int("SELECT count(*) FROM problem_report") != rows)
		assert_true(await_sleep(20) == 0 && clock_now_ms() < deadline);
}

H_TEST(each_cause_produces_its_code)
{
	h_set("bucket.url", "s3://b");
	h_set("bucket.mode", "primary");
	(void)await_h_blob(await_h_user("ada"), "app", "layer");
	await_h_sql("DELETE FROM partition_owes");
	await_script(healthy);
	(void)await_expect(NULL, NULL);
	for (size_t i = 0; i < countof(cases); i++) {
		await_script(cases[i].cause);
		assert_int_equal(await_expect(cases[i].code, cases[i].detail), 1);
		await_script(cases[i].undo);
		(void)await_expect(NULL, NULL);
	}
}

H_TEST(a_dump_is_complete_only_if_the_layers_survive_a_disk)
{
	static const struct {
		const char *change;
		bool complete;
	} layouts[] = {
		{"UPDATE node SET filesystem = 7", true},
		{BUCKET("{\"oldest_waiting_seconds\": 3600}"), false},
		{BUCKET("{\"oldest_waiting_seconds\": 9, \"mode\": \"drain\"}"), false},
		{BUCKET("{\"mode\": \"copy\", \"read_only\": true}"), false},
		{NODE("filesystem = 8"), true},
		{"UPDATE cluster_map SET replicas = 1", false},
	};

	for (size_t i = 0; i < countof(layouts); i++) {
		await_script(layouts[i].change);
		await_script(
			"DELETE FROM last_backup; PERFORM backup_record(false, false, now())");
		assert_int_equal(await_h_int("SELECT count(*) FROM problems_of_backups() "
					     "WHERE detail LIKE '%lacks the layers%'"),
				 !layouts[i].complete);
	}
	/* A later dump does not devalue a complete backup. */
	await_script("PERFORM backup_record_layers(false), backup_record(false, false, now())");
	assert_int_equal(await_h_int("SELECT count(*) FROM problems_of_backups()"), 0);
	await_script("UPDATE cluster_map SET replicas = 2;" BUCKET(
		"{\"mode\": \"primary\", \"read_only\": false}"));
}

H_TEST(a_mode_that_lasts_is_a_warning)
{
	static const char *const codes[] = {"read_only_prolonged", "maintenance_prolonged"};
	struct arena *a = arena_new();

	for (int mode = 1; mode <= 2; mode++) {
		const char *set =
			arena_printf(a, "PERFORM registry_mode_set(NULL, %d::smallint", mode);
		const char *count = arena_printf(
			a, "SELECT count(*) FROM problems_of_registry() WHERE code = '%s'",
			codes[mode - 1]);

		for (int round = 0; round < 2; round++) {
			await_script(arena_printf(a, "%s, true, NULL)", set));
			(void)await_expect("writes_disabled", "mode");
			await_h_sql(
				"UPDATE registry_mode SET read_only_since = read_only_since "
				"- interval '25 hours', "
				"maintenance_since = maintenance_since - interval '31 "
				"minutes'");
			await_script(arena_printf(a, "%s, true, 'another message')", set));
			assert_int_equal(await_h_int(count), 1);
			await_script(arena_printf(a, "%s, false, NULL)", set));
			(void)await_expect(NULL, NULL);
		}
	}
	arena_free(a);
}

#define REPORT(id, site, exiting) \
	"PERFORM pulls_report(" id ", 'g', '" site "', 0, 0, false, " exiting ");"
#define CHECK(has_standby) "PERFORM pull_reporters_check(" has_standby ");"
#define PASS(time)                                                                         \
	"UPDATE second_site SET reported_at = reported_at - interval '" time "';"          \
	"UPDATE pull_reporter SET reported_at = reported_at - interval '" time "', "       \
	"missed_at = missed_at - interval '" time "', lost_at = lost_at - interval '" time \
	"';"

H_TEST(cleanup_pauses_while_pull_counts_may_be_missing)
{
	enum { FOREVER = 999 };
	static const struct {
		const char *steps;
		int hours;
	} pauses[] = {
		{REPORT("1", "", "false"), 0},
		/* A gateway is killed, and no keeper has noticed it yet. */
		{REPORT("1", "", "false") PASS("3 days"), 24},
		{REPORT("1", "", "false") PASS("3 days") CHECK("true") PASS("5 hours"), 19},
		{REPORT("1", "", "false") PASS("3 days") CHECK("true") PASS("1 day"), 0},
		{REPORT("1", "", "false") "UPDATE pull_reporter SET reported_at = "
					  "pg_postmaster_start_time() - interval '1 ms';",
		 24},
		/* A short outage, and a long one. */
		{REPORT("1", "", "false") PASS("50 s") CHECK("true") REPORT("1", "", "false"),
		 0},
		{REPORT("1", "", "false") PASS("70 s") REPORT("1", "", "true") CHECK("true"),
		 24},
		/* A report that waited in a frozen server. */
		{REPORT("1", "", "false")
			 PASS("50 s") "PERFORM pulls_report(1, 'g', '', 0, 1, false, false);",
		 24},
		/* All gateways exit, and others start, with or without a standby. */
		{REPORT("1", "", "true") PASS("50 s") CHECK("true") REPORT("2", "", "false"),
		 0},
		{REPORT("1", "", "true") PASS("70 s") CHECK("true") REPORT("2", "", "false"),
		 24},
		{REPORT("1", "", "true") PASS("70 s") CHECK("false"), 0},
		/* A site returns with its counts, or with new gateways. */
		{REPORT("1", "b", "true") PASS("3 days") CHECK("true"), FOREVER},
		{REPORT("1", "b", "false") PASS("3 days") CHECK("true")
			 REPORT("1", "b", "false"),
		 0},
		{REPORT("1", "b", "false") PASS("1 hour") CHECK("true") PASS("3 days")
			 CHECK("true") REPORT("2", "b", "false"),
		 24},
		{REPORT("1", "b", "true") PASS("3 days") "PERFORM site_delete(NULL, 'b');", 0},
	};
	struct arena *a = arena_new();

	/* One transaction for each case, so that only PASS() advances the time. */
	for (size_t i = 0; i < countof(pauses); i++)
		await_script(arena_printf(
			a,
			"%s IF least(coalesce(cleanup_paused_until(), now()), "
			"now() + %d * interval '1 hour') <> now() + %d * interval '1 hour' "
			"THEN RAISE 'wrong pause in case %zu'; END IF;"
			"DELETE FROM pull_reporter; DELETE FROM second_site",
			pauses[i].steps, FOREVER, pauses[i].hours, i));
	arena_free(a);
}

#define WATCH(marker, claim)                                                           \
	"PERFORM bucket_writer_check(md5('" marker "')::uuid, adoption, 0, md5(" claim \
	")::uuid, adoption, '1 hour', false, false) FROM cluster;"
#define WATCHED_FOR(time) "UPDATE bucket_state SET watched_since = " AGO(time) ";"
#define SERVER_START	  "UPDATE bucket_state SET watched_on = '';"

H_TEST(webhooks_wait_until_the_registry_holds_the_marker)
{
	static const struct {
		const char *step;
		int paused, displaced;
	} steps[] = {
		/* The first deadline counts from the start of the server, which tests share. */
		{"INSERT INTO bucket_token VALUES (md5('own')::uuid, 'own');"
		 "UPDATE bucket_state SET watch_time = '10 years';",
		 1, 0},
		{BUCKET("{\"reachable\": false}") ";", 0, 0},
		{BUCKET("{\"reachable\": true, \"read_only\": true}") ";", 0, 0},
		{BUCKET("{\"read_only\": false}") ";" WATCH("own", "NULL"), 1, 0},
		{WATCHED_FOR("31 minutes") WATCH("own", "NULL"), 0, 0},
		/* Only the keeper restarts. */
		{"UPDATE bucket_state SET watched_at = 'epoch';" WATCH("own", "NULL"), 0, 0},
		{SERVER_START WATCH("own", "NULL"), 1, 0},
		{"UPDATE bucket_state SET paused_until = 'epoch';", 0, 0},
		/* The deadline does not apply in a conflict. */
		{WATCH("own", "'a'") WATCH("own", "'b'"), 1, 0},
		{WATCHED_FOR("31 minutes") WATCH("own", "'c'"), 1, 0},
		{WATCHED_FOR("61 minutes") WATCH("own", "'d'"), 0, 0},
		{WATCH("foreign", "'d'"), 1, 1},
		{"PERFORM bucket_writer_choose(false);", 0, 0},
	};
	struct arena *a = arena_new();

	for (size_t i = 0; i < countof(steps); i++) {
		await_script(arena_printf(a, "%s NULL", steps[i].step));
		if (await_h_int("SELECT outbound_paused()::int") != steps[i].paused ||
		    await_h_int("SELECT displaced::int FROM bucket_state") !=
			    steps[i].displaced)
			fail_msg("wrong state after %s", steps[i].step);
	}
	arena_free(a);
}

H_TEST(markers_of_the_loser_of_a_takeover_show_that_it_runs)
{
	await_script("UPDATE bucket_state SET displaced = true;"
		     "PERFORM bucket_writer_choose(true);"
		     "UPDATE bucket_state SET quiet_since = 'epoch', "
		     "rival_at = now() - interval '59 minutes';"
		     "PERFORM bucket_writer_check(md5('loser')::uuid, adoption - 1, 0, "
		     "NULL, 0, '1 hour', false, false) FROM cluster");
	assert_int_equal(await_h_int("SELECT count(*) FROM bucket_state WHERE NOT displaced "
				     "AND rival_at = watched_at AND quiet_since = watched_at"),
			 1);
	await_script("PERFORM bucket_writer_choose(false)");
}

H_TEST(reports_are_merged_escaped_and_cleared)
{
	struct problem_reporter *r = problem_reporter_new(h_db, "gateway-1/1", "gateway-1");

	problem_set(PROBLEM_DISK_FULL, "a\x1b\xff\n\nb\n");
	await_reports(1);
	await_h_sql("SELECT problems_report('gateway-1/2', 'gateway-1', '{disk_full}', '{b}')");
	assert_int_equal(await_expect("disk_full", "gateway-1: a\\u001b\\x"), 2);
	problem_set(PROBLEM_DISK_FULL, NULL);
	await_reports(1);
	await_h_sql("UPDATE problem_report SET reported_at = " AGO("31 seconds")); /* it died */
	(void)await_expect(NULL, NULL);
	problem_reporter_free(r);

	problem_set_for(PROBLEM_DISK_FULL, "a", H_WAIT_MS);
	assert_string_equal(problem_details(PROBLEM_DISK_FULL), "a");
	problem_set_for(PROBLEM_DISK_FULL, "a", 0);
	assert_null(problem_details(PROBLEM_DISK_FULL));
}

static void assert_reported(const char *code, const char *details)
{
	enum problem p = 0;

	while (strcmp(problem_catalog[p].code, code) != 0)
		assert_true(++p < PROBLEM_COUNT);
	assert_string_equal(problem_details(p) != NULL ? problem_details(p) : "", details);
}

H_TEST(keepers_report_the_results_of_forge_sync)
{
	const char *login = "ada";

	await_h_sql("INSERT INTO organization_forge (organization_id, place) "
		    "SELECT id, '' FROM account");
	assert_int_equal(
		await_forge_result_set(h_db, login, "9 removals need confirmation", "a\nb\n"),
		0);
	assert_int_equal(await_forge_problems_report(h_db, &login, 1, ""), 0);
	assert_reported("forge_sync_failing", "");
	assert_reported("forge_removals_held",
			"forge sync of ada: 9 removals need confirmation");
	assert_reported("forge_sync_incomplete", "forge sync of ada: a\nforge sync of ada: b");
	assert_int_equal(await_forge_result_set(h_db, login, "the last sync failed: 401", ""),
			 0);
	assert_int_equal(await_forge_problems_report(h_db, &login, 1, ""), 0);
	assert_reported("forge_sync_failing", "forge sync of ada: the last sync failed: 401");
	assert_reported("forge_removals_held", "");
	assert_reported("forge_sync_incomplete", "");
	assert_int_equal(await_forge_problems_report(h_db, &login, 0, "line 1"), 0);
	assert_reported("forge_sync_failing", "forge sync is not running: line 1");
	assert_int_equal(await_forge_problems_report(h_db, &login, 0, ""), 0);
	assert_reported("forge_sync_failing", "");
}

H_TEST(keepers_report_disabled_remotes)
{
	await_h_sql("UPDATE remote SET creator_id = 0");
	assert_int_equal(await_disabled_remotes_report(h_db), 0);
	assert_reported("remote_disabled",
			"the remote 1 of ada (pull, https://r) is disabled, because "
			"its creator lost access");
	await_h_sql("UPDATE remote SET creator_id = account_id");
	assert_int_equal(await_disabled_remotes_report(h_db), 0);
	assert_reported("remote_disabled", "");
}

H_TEST(many_occurrences_are_counted_but_not_all_listed)
{
	await_h_sql(
		"INSERT INTO remote (account_id, mode, creator_id, url, state, reported_at) "
		"SELECT id, 2, id, 'https://r', 1, now() FROM account, generate_series(1, 50) "
		"WHERE login = 'ada'");
	assert_int_equal(await_expect("remote_failing", "unreachable"), 50);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_cause_produces_its_code),
		cmocka_unit_test(a_dump_is_complete_only_if_the_layers_survive_a_disk),
		cmocka_unit_test(a_mode_that_lasts_is_a_warning),
		cmocka_unit_test(cleanup_pauses_while_pull_counts_may_be_missing),
		cmocka_unit_test(webhooks_wait_until_the_registry_holds_the_marker),
		cmocka_unit_test(markers_of_the_loser_of_a_takeover_show_that_it_runs),
		cmocka_unit_test(reports_are_merged_escaped_and_cleared),
		cmocka_unit_test(keepers_report_the_results_of_forge_sync),
		cmocka_unit_test(keepers_report_disabled_remotes),
		cmocka_unit_test(many_occurrences_are_counted_but_not_all_listed),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
