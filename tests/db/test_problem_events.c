/* The webhook event `problem`: when it is queued, and for whom. */
#include "metadb/core/query.h"
#include "metadb/hooks/hooks.h"
#include "metadb/problems/events.h"
#include "metadb/problems/list.h"
#include "proto/problems/problems.h"
#include "tests/db/harness.h"

#define FULL(disk, percent) \
	"\"" disk " is " percent "% full; no deleted layers can be freed yet\""

static int64_t ada, site;

static int64_t await_hook(int64_t account, const char *event)
{
	return await_h_hook(&(struct actor){.account_id = ada},
			    &(struct hook_place){.account_id = account},
			    "https://receiver.test/secret", event, false);
}

static void await_round(void *)
{
	int64_t cursor = 0;
	json_t *list;

	assert_int_equal(await_problem_list_quickly(h_db, &list), 0);
	assert_int_equal(await_problems_announce(h_db, list), 0);
	json_decref(list);
	do
		assert_int_equal(await_account_problems_announce(h_db, &cursor), 0);
	while (cursor != 0);
}

/* Simulates a period in which the problems stay the same. Three keepers run at its end. */
static void await_pass(const char *time)
{
	await_h_sql("UPDATE problem_report SET reported_at = now() WHERE reporter = 'test'");
	await_round(NULL);
	assert_int_equal(
		await_db_exec(
			h_db,
			DB_WRITE("WITH o AS (UPDATE problem_object SET since = since - "
				 "$1::interval, absent_since = absent_since - $1::interval) "
				 "UPDATE hook_problem SET sent_at = sent_at - $1::interval",
				 time)),
		0);
	await_h_all(await_round, (char[3]){}, 1, 3);
}

static void await_report(const char *code, const char *details, const char *time)
{
	assert_int_equal(
		await_db_exec(h_db, DB_WRITE("SELECT problems_report('test', NULL, "
					     "array_fill($1, ARRAY[cardinality(d)]), d) "
					     "FROM CAST('{' || $2 || '}' AS text[]) d",
					     code, details)),
		0);
	await_pass(time);
}

static void await_disks(const char *details, const char *time)
{
	await_report("disk_nearly_full", details, time);
}

/* Consumes a webhook's messages, and matches their actions and first details with LIKE. */
static void await_expect(int64_t hook, const char *pattern)
{
	struct arena *a = arena_new();
	const char *text;

	assert_int_equal(
		await_db_text(
			h_db, a,
			DB_WRITE("WITH d AS (DELETE FROM hook_delivery WHERE hook_id = $1 "
				 "RETURNING *) SELECT CASE WHEN s LIKE $2 THEN $2 ELSE s END "
				 "FROM (SELECT string_agg(coalesce(nullif(payload::json ->> "
				 "'reason', 'repaired') || ', ', '') || "
				 "action || ': ' || (payload::json #>> "
				 "'{problem,details,0}'), '; ' ORDER BY id) s FROM d) l",
				 hook, pattern),
			&text),
		0);
	assert_string_equal(text, pattern);
	arena_free(a);
}

H_TEST(a_problem_is_announced_once_to_subscribers)
{
	int64_t all, own, late;

	ada = await_h_user("ada");
	await_h_sql("UPDATE account SET site_admin = true");
	await_h_sql("INSERT INTO keeper (incarnation, place, beat_at) "
		    "VALUES (1, '', 'infinity')");
	await_h_sql("INSERT INTO cluster_map VALUES (1, 2, '', '')");
	await_h_sql("INSERT INTO node (uuid, name, zone, control, bulk, state, seen_at) "
		    "SELECT gen_random_uuid(), n, '', '', '', 1, 'infinity' FROM "
		    "unnest('{a,b}'::text[]) n");
	site = await_hook(0, "problem");
	all = await_hook(0, "*");
	own = await_hook(ada, "problem");
	await_pass("30 days");
	await_report("daemon_unreachable", "a is unreachable", "2 min");
	await_report("daemon_unreachable", "b is unreachable", "2 min");
	await_report("daemon_unreachable", "a is unreachable", "2 min");
	await_expect(site, "");
	await_disks(FULL("a", "86"), "2 min");
	await_expect(site, "opened: a is 86%");
	await_disks("", "2 min");
	await_disks(FULL("a", "87"), "3 days");
	await_expect(site, "");
	late = await_hook(0, "problem");
	await_disks(FULL("a", "88") "," FULL("b", "86"), "2 min");
	await_expect(site, "escalated: b is 86%");
	await_expect(late, "opened: a is 88%; escalated: b is 86%");
	await_h_sql("UPDATE keeper SET beat_at = 'epoch'"); /* the list is incomplete */
	await_disks("", "1 hour");
	await_expect(site, "opened: no keeper % unknown");
	await_h_sql("UPDATE keeper SET beat_at = 'infinity'");
	await_pass("3 days");
	await_expect(site, "resolved: b is 86%; resolved: no keeper % unknown");
	await_expect(all, "");
	await_expect(own, "");
	await_h_sql("DELETE FROM hook WHERE id > 1");
}

H_TEST(flapping_causes_few_messages)
{
	await_pass("3 days");
	for (int i = 0; i < 24; i++) {
		await_disks(FULL("a", "86"), "30 min");
		await_disks("", "30 min");
	}
	await_pass("1 day");
	assert_int_equal(await_h_int("SELECT count(*) FROM hook_delivery"), 8);
	await_expect(site, "opened: %; resolved: a is 86%");
}

static void await_dismiss(bool dismiss)
{
	assert_int_equal(await_problem_dismiss(h_db, &(struct actor){.account_id = ada},
					       "disk_nearly_full", dismiss),
			 0);
}

H_TEST(a_dismissed_problem_returns_if_it_recurs_or_spreads)
{
	await_disks(FULL("a", "86"), "0");
	await_dismiss(true);
	await_disks("", "2 min");
	await_disks(FULL("a", "90"), "3 days");
	await_expect(site, "");
	await_disks(FULL("a", "90") "," FULL("b", "86"), "2 min");
	await_expect(site, "opened: %");
	await_dismiss(true);
	await_pass("3 days");
	await_expect(site, "");
	await_disks("", "6 min");
	await_disks(FULL("a", "86"), "2 min");
	await_disks("", "3 days");
	await_expect(site, "resolved: %; opened: %; resolved: %");
	await_disks(FULL("a", "86"), "0");
	await_dismiss(true);
	await_pass("2 min");
	await_dismiss(false);
	await_pass("0");
	await_disks("", "3 days");
	await_expect(site, "opened: %; resolved: %");
}

/* Records a complete backup of a registry that has images. */
static void await_backup(const char *age)
{
	if (await_h_int("SELECT count(*) FROM package") == 0)
		(void)await_h_blob(ada, "app", "layer");
	await_h_sql("UPDATE package SET published_at = now()");
	assert_int_equal(await_db_exec(h_db, DB_WRITE("SELECT backup_record(false, false, "
						      "now() - $1::interval), "
						      "backup_record_layers(false)",
						      age)),
			 0);
}

H_TEST(another_backup_tool_is_declared_once)
{
	const struct actor who = {.account_id = ada};

	assert_int_equal(await_problem_dismiss(h_db, &who, "backup_old", true), 0);
	await_backup("0");
	await_pass("1 day");
	await_backup("9 days");
	await_pass("1 day");
	await_expect(site, "");
	assert_int_equal(await_problem_dismiss(h_db, &who, "backup_old", false), 0);
	await_pass("2 min");
	await_backup("0");
	await_pass("3 days");
	await_pass("3 days");
	await_expect(site, "opened: the last backup is 9 days old; resolved: %");
}

H_TEST(stopped_backups_are_announced_until_the_message_arrives)
{
	await_backup("47 hours");
	await_pass("3 days");
	await_expect(site, "");
	await_backup("9 days");
	await_pass("2 min");
	await_h_sql("UPDATE hook_delivery SET status = 503, next_at = NULL");
	await_pass("25 hours");
	assert_int_equal(
		await_db_count(h_db, DB_READ("SELECT count(*)::int FROM hook_delivery "
					     "WHERE payload::json #>> '{problem,code}' = $1",
					     "backup_old")),
		2);
	await_backup("0");
	await_pass("6 min");
	await_expect(site, "opened: %; opened: %; resolved: the last backup is 9 days old");
}

H_TEST(a_failing_webhook_is_announced_only_to_the_others)
{
	for (int64_t account = 0; account <= ada; account += ada) {
		int64_t working = account == 0 ? site : await_hook(account, "problem");
		int64_t failing = await_hook(account, "problem");

		await_h_sql(
			"UPDATE hook SET failures = 3 WHERE id = (SELECT max(id) FROM hook)");
		await_pass("2 min");
		await_expect(working, "opened: the webhook _ to receiver.test is failing");
		await_expect(failing, "");
		await_expect(site, "");
		await_h_sql("UPDATE hook SET active = false WHERE failures > 0");
		await_pass("6 min");
		await_expect(working, "removed, resolved: the webhook %");
	}
}

H_TEST(a_thousand_tokens_cause_one_message)
{
	int64_t own = await_hook(ada, "problem");

	(void)await_h_user("bob");
	await_h_sql(
		"INSERT INTO token (account_id, kind, hash, hint, scopes, created_at, "
		"expires_at, last_used_at) SELECT id, 1, sha256((login || n)::bytea), '', 1, "
		"now() - interval '80 days', now() + interval '1 day', CASE login WHEN 'bob' "
		"THEN now() END FROM account, generate_series(1, 1100) n");
	await_pass("2 min");
	await_expect(own, "");
	await_h_sql("UPDATE token SET last_used_at = now()");
	await_pass("2 min");
	assert_int_equal(await_h_int("SELECT max(messages) FROM hook_problem "
				     "WHERE code = 'token_expiring'"),
			 1);
	await_expect(own, "opened: the token % of ada expires at %");
	await_h_sql("UPDATE token SET expires_at = now()");
	await_pass("2 min");
	await_expect(own, "escalated: the token % of ada expired at %");
	await_expect(site, "");
	await_h_sql("DELETE FROM hook WHERE account_id IS NOT NULL");
	await_pass("6 min");
	assert_int_equal(await_h_int("SELECT count(*) FROM problem_object"), 0);
}

H_TEST(a_problem_survives_and_overtakes_a_burst_of_events)
{
	const char *burst = "INSERT INTO hook_delivery (hook_id, package_id, event, payload) "
			    "SELECT 1, 1, 'package', '{}' FROM generate_series(1, 2000)";
	const char *is_next = "SELECT count(*) FROM hook h, hook_message(h) d "
			      "WHERE d.event = 'problem'";

	await_h_sql(burst);
	await_disks(FULL("a", "86"), "2 min");
	assert_int_equal(await_h_int(is_next), 1);
	await_h_sql(burst);
	await_h_sql("SELECT hook_tell(h, NULL, 'quota', '', '{}') FROM hook h WHERE id = 1");
	assert_int_equal(await_h_int(is_next), 1);
}

/* The change deletes the message that the previous test left pending. */
H_TEST(a_problem_is_announced_again_in_a_new_format)
{
	await_h_sql("SELECT hook_store(NULL, NULL, NULL, "
		    "jsonb_set(hook_json(h, ''), '{config,format}', '\"slack\"') || "
		    "jsonb_build_object('origin', origin, 'secret_url', url), NULL) "
		    "FROM hook h WHERE id = 1");
	await_pass("0");
	await_expect(site, "opened: a is 86%");
}

H_TEST(a_full_disk_is_not_also_nearly_full)
{
	await_disks("", "3 days");
	await_expect(site, "resolved: %");
	await_h_sql("SELECT problems_report('test', NULL, '{disk_full,disk_nearly_full}', "
		    "'{a has no space left," FULL("a", "99") "}')");
	await_pass("2 min");
	assert_int_equal(await_h_int("SELECT count(*) FROM hook_delivery WHERE hook_id = 1"),
			 1);
	await_expect(site, "opened: a has no space left%");
	await_disks(FULL("a", "90"), "1 hour");
	await_expect(site, "opened: a is 90%; resolved: a has no space left%");
}

static void await_start_anew(void)
{
	await_h_sql(
		"DO $$ BEGIN DELETE FROM problem_report; DELETE FROM problem_object; DELETE "
		"FROM hook_problem; "
		"DELETE FROM hook_delivery; DELETE FROM secret_process; DELETE FROM token; "
		"END $$");
}

H_TEST(a_masked_problem_stays_open)
{
	await_start_anew();
	await_report("disk_full", "a has no space left", "2 min");
	await_h_sql("UPDATE node SET seen_at = 'epoch' WHERE name = 'a'");
	await_disks("", "1 day");
	await_h_sql("UPDATE node SET state = 3 WHERE name = 'a'"); /* it is marked out */
	await_pass("1 day");
	await_expect(site, "opened: a has no space left%yet; opened: a is unreachable");
	await_h_sql("UPDATE node SET leaves = true WHERE name = 'a'");
	await_pass("1 day");
	await_expect(site, "removed, resolved: a is unreachable; removed, resolved: a has no%");
}

H_TEST(masks_name_known_codes)
{
	json_t *codes = json_array();
	int64_t unknown;

	for (enum problem p = 0; p < PROBLEM_COUNT; p++)
		json_array_append_new(codes, json_string(problem_catalog[p].code));
	assert_int_equal(await_db_int64(h_db,
					DB_READ("SELECT count(*) FROM problem_masks() "
						"WHERE NOT $1::jsonb ?& ARRAY[code, mask]",
						codes),
					&unknown),
			 0);
	assert_int_equal(unknown, 0);
	json_decref(codes);
}

H_TEST(the_end_is_not_sent_after_the_problem_has_recurred)
{
	await_start_anew();
	await_disks(FULL("b", "86"), "2 min");
	await_h_sql("UPDATE hook_problem SET messages = 9"); /* the pause is a day */
	await_disks("", "1 hour");
	await_h_sql("UPDATE hook_problem SET sent_at = now() - interval '25 hours'");
	await_disks(FULL("b", "87"), "0");
	assert_int_equal(await_h_int("SELECT count(*) FROM hook_delivery"), 1);
}

#define PROCESS(id, label, keeper, started, seen)                                              \
	"INSERT INTO secret_process (instance, name, label, host, keeper, since, started_at, " \
	"seen_at) VALUES (" id ", '', '" label "', 'h', " keeper ", " started ", " started     \
	", " seen ")"

H_TEST(a_dead_gateway_is_not_resolved)
{
	await_start_anew();
	await_h_sql(PROCESS("1", "k", "true", "'epoch'", "'infinity'"));
	await_h_sql(PROCESS("2", "g", "false", "'epoch'", "now() - interval '2 min'"));
	await_pass("6 min");
	await_h_sql(
		"UPDATE secret_process SET seen_at = now() - interval '20 min' WHERE label = "
		"'g'");
	await_pass("1 day");
	await_expect(site,
		     "opened: no gateway is running; opened: g on h has been silent since "
		     "____________________");
	await_h_sql(PROCESS("3", "other", "false", "'epoch'", "'infinity'"));
	await_pass("0");
	await_expect(site, "");
	await_pass("6 min");
	await_expect(site, "resolved: no gateway is running; unobserved, closed: g on h%");
	await_h_sql(
		"UPDATE secret_process SET seen_at = now() - interval '2 min' WHERE label = "
		"'g'");
	await_pass("1 day");
	await_h_sql(PROCESS("4", "g", "false", "now()", "'infinity'"));
	await_pass("1 day");
	await_expect(site, "opened: g on h%Z; resolved: g on h%");
}

#define REPORT(detail) \
	"SELECT problems_report('h g/1', NULL, '{pulls_failing}', '{" detail "}')"
#define REPORTED_AGO(time) "UPDATE problem_report SET reported_at = now() - interval '" time "'"

H_TEST(only_the_reporter_or_its_successor_resolves_a_problem)
{
	static const struct {
		const char *loss, *end, *message;
	} cases[] = {
		{REPORT("\"\""), "SELECT problems_report('h g/1', NULL, '{}', '{}')",
		 "resolved: e"},
		{REPORT("\"\""), REPORTED_AGO("61 min"), "unobserved, closed: e"},
		{REPORTED_AGO("31 s"), REPORTED_AGO("61 min"), "unobserved, closed: e"},
		{REPORTED_AGO("31 s"), PROCESS("1", "new", "false", "now()", "'infinity'"),
		 "resolved: e"},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		await_start_anew();
		await_h_sql(REPORT("e"));
		await_pass("2 min");
		await_h_sql(cases[i].loss);
		await_pass("1 day");
		await_expect(site, "opened: e");
		await_h_sql(cases[i].end);
		await_h_sql("SELECT problems_report('another', NULL, '{}', '{}')");
		await_pass("6 min");
		await_expect(site, cases[i].message);
	}
}

static void await_add_tokens(const char *notes)
{
	assert_int_equal(
		await_db_exec(
			h_db,
			DB_WRITE("INSERT INTO token (account_id, kind, hash, hint, scopes, "
				 "note, created_at, "
				 "expires_at, last_used_at) SELECT $1, 1, "
				 "sha256(random()::text::bytea), '', 1, note, "
				 "now() - interval '80 days', now() + interval '1 day', now() "
				 "FROM unnest($2::text[]) note",
				 ada, notes)),
		0);
}

H_TEST(each_rise_of_an_object_is_sent_after_the_pause)
{
	int64_t own = await_hook(ada, "problem");

	await_start_anew();
	await_add_tokens("{a,b}");
	await_pass("2 min");
	await_h_sql("UPDATE token SET expires_at = now() WHERE note = 'a'");
	await_pass("0");
	await_expect(own, "opened: %; escalated: % expired at %");
	for (int i = 0; i < 2; i++) {
		await_h_sql("UPDATE token SET expires_at = now() WHERE note = 'b'");
		await_pass("0");
		await_expect(own, "");
		await_pass("1 day");
		await_expect(own, "escalated: % expired at ____________________");
		await_pass("1 day");
		await_h_sql(
			"UPDATE token SET expires_at = now() + interval '1 day' WHERE note = "
			"'b'");
		await_pass("0");
		await_expect(own, "");
		await_h_sql("UPDATE hook_problem SET sent_at = now()");
	}
	await_h_sql("DELETE FROM hook WHERE account_id IS NOT NULL");
}

H_TEST(a_token_notice_says_how_it_ended)
{
	static const char *const cases[][2] = {
		{"UPDATE token SET expires_at = now() - interval '8 days'",
		 "unobserved, closed: %"},
		{"UPDATE token SET revoked_at = now()", "removed, resolved: %"},
		{"UPDATE token SET expires_at = NULL", "resolved: %"},
		{"WITH old AS (UPDATE token SET expires_at = now(), last_used_at = now() - "
		 "interval '1 s' RETURNING *) "
		 "INSERT INTO token (account_id, kind, hash, hint, scopes, note) "
		 "SELECT account_id, 1, sha256(hash), '', 1, note FROM old",
		 "resolved: %"},
	};
	int64_t own = await_hook(ada, "problem");

	for (size_t i = 0; i < countof(cases); i++) {
		await_start_anew();
		await_add_tokens("{a}");
		await_pass("2 min");
		await_expect(own, "opened: %");
		await_h_sql(cases[i][0]);
		await_pass("6 min");
		await_expect(own, cases[i][1]);
	}
	await_h_sql("DELETE FROM hook WHERE account_id IS NOT NULL");
}

H_TEST(the_limit_of_an_organization_causes_a_notice)
{
	int64_t own = await_hook(ada, "problem");

	await_start_anew();
	await_add_tokens("{a}");
	await_h_sql("UPDATE token SET expires_at = NULL");
	await_h_sql(
		"INSERT INTO account (login, kind, max_token_lifetime) SELECT login, 2, days "
		"* 86400 "
		"FROM (VALUES ('past', 30), ('other', 81), ('acme', 82), ('later', 83)) o "
		"(login, days)");
	await_h_sql("INSERT INTO membership (organization_id, account_id, role) SELECT o.id, "
		    "u.id, 1 "
		    "FROM account o, account u WHERE o.kind = 2 AND o.login <> 'other' AND "
		    "u.login = 'ada'");
	await_pass("2 min");
	await_expect(own, "opened: the token % of ada expires at % in the organization acme");
	await_h_sql("UPDATE account SET max_token_lifetime = NULL WHERE login <> 'past'");
	await_pass("6 min");
	await_expect(own, "resolved: %");
}

H_TEST(dead_channels_of_an_organization_are_sent_but_do_not_fail_status)
{
	static const char code[] = "organization_alerts_failing";
	json_t *list;

	await_start_anew();
	await_report(code, "no webhook of acme can report its problems", "2 min");
	await_expect(site, "opened: no webhook of acme%");
	assert_int_equal(await_problem_list_quickly(h_db, &list), 0);
	assert_string_equal(row_text(problem_list_find(list, code), "severity"), "info");
	json_decref(list);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_problem_is_announced_once_to_subscribers),
		cmocka_unit_test(flapping_causes_few_messages),
		cmocka_unit_test(a_dismissed_problem_returns_if_it_recurs_or_spreads),
		cmocka_unit_test(another_backup_tool_is_declared_once),
		cmocka_unit_test(stopped_backups_are_announced_until_the_message_arrives),
		cmocka_unit_test(a_failing_webhook_is_announced_only_to_the_others),
		cmocka_unit_test(a_thousand_tokens_cause_one_message),
		cmocka_unit_test(a_problem_survives_and_overtakes_a_burst_of_events),
		cmocka_unit_test(a_problem_is_announced_again_in_a_new_format),
		cmocka_unit_test(a_full_disk_is_not_also_nearly_full),
		cmocka_unit_test(a_masked_problem_stays_open),
		cmocka_unit_test(masks_name_known_codes),
		cmocka_unit_test(the_end_is_not_sent_after_the_problem_has_recurred),
		cmocka_unit_test(a_dead_gateway_is_not_resolved),
		cmocka_unit_test(only_the_reporter_or_its_successor_resolves_a_problem),
		cmocka_unit_test(each_rise_of_an_object_is_sent_after_the_pause),
		cmocka_unit_test(a_token_notice_says_how_it_ended),
		cmocka_unit_test(the_limit_of_an_organization_causes_a_notice),
		cmocka_unit_test(
			dead_channels_of_an_organization_are_sent_but_do_not_fail_status),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
