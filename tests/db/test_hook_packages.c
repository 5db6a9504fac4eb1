/* Webhook events for the tags and versions of deleted and restored packages. */
#include "metadb/core/query.h"
#include "metadb/hooks/hooks.h"
#include "tests/db/harness.h"

static struct actor owner;

static void await_hook(const char *event, enum hook_format format)
{
	assert_true(await_h_hook(&owner, &(struct hook_place){owner.account_id, 0},
				 "https://receiver.test/", event, format == HOOK_HARBOR) > 0);
}

/* Deletes all webhooks and creates a package. Every `every`-th version N has the tag vN. */
static void await_package(const char *name, int versions, int every)
{
	struct arena *a = arena_new();
	int64_t id = await_h_blob(owner.account_id, name, name);

	await_h_sql("DELETE FROM hook");
	await_h_sql(arena_printf(
		a,
		"WITH m AS (INSERT INTO manifest (package_id, algorithm, digest, kind, "
		"media_type, size, pushed_by, bytes) SELECT %lld, 1, sha256(i::text::bytea), "
		"2, 'x', 1, 1, i::text::bytea FROM generate_series(1, %d) i RETURNING *) "
		"INSERT INTO tag (package_id, name, manifest_id, updated_by) "
		"SELECT package_id, 'v' || n, id, 1 FROM m, encode(bytes, 'escape') n "
		"WHERE n::int %% %d = 0",
		(long long)id, versions, every));
	arena_free(a);
}

static void await_read(void)
{
	for (int i = 0; i < 2; i++)
		while (await_hooks_read(h_db) == 1)
			;
}

static int64_t await_pending(void)
{
	return await_h_int("SELECT count(*) FROM hook_delivery WHERE next_at IS NOT NULL");
}

/* As a receiver that accepts everything. */
static void await_drain(void)
{
	do {
		await_h_sql("UPDATE hook_delivery SET next_at = NULL, status = 200 "
			    "WHERE next_at IS NOT NULL");
		await_h_sql("SELECT hooks_read(100)");
	} while (await_h_int("SELECT count(*) FROM hook_backlog") > 0);
}

/* The queued events in order, in either format; digests are cut off. */
static void await_events_are(const char *expected)
{
	struct arena *a = arena_new();
	const char *events;

	await_read();
	assert_int_equal(
		await_db_text(
			h_db, a,
			DB_READ("SELECT coalesce(string_agg(concat_ws(' ', "
				"coalesce(p ->> 'type', p ->> 'action'), substring(coalesce("
				"p #>> '{event_data,resources,0,resource_url}', "
				"p #>> '{package,package_version,package_url}') "
				"FROM $1::text)), ', ' ORDER BY id), '') "
				"FROM hook_delivery, CAST(payload AS jsonb) p",
				"/owner/([^:]*:v.*|.*@sha256)"),
			&events),
		0);
	assert_string_equal(events, expected);
	arena_free(a);
}

H_TEST(restoring_a_package_publishes_each_tag)
{
	owner.account_id = await_h_user("owner");
	await_package("a", 4, 2);
	await_hook("*", HOOK_GITHUB);
	await_h_sql("SELECT package_delete(NULL, id) FROM package WHERE name = 'a'");
	await_h_sql("SELECT package_restore(NULL, id) FROM package WHERE name = 'a'");
	await_events_are("package.delete, published a:v2, published a:v4, package.restore");
}

H_TEST(harbor_format_reports_each_version_of_a_package)
{
	await_package("b", 2, 2);
	await_hook("*", HOOK_HARBOR);
	await_h_sql("SELECT package_delete(NULL, id) FROM package WHERE name = 'b'");
	await_h_sql("SELECT package_restore(NULL, id) FROM package WHERE name = 'b'");
	await_events_are("DELETE_ARTIFACT b@sha256, DELETE_ARTIFACT b:v2, PUSH_ARTIFACT b:v2");
}

H_TEST(harbor_format_reports_tags_and_untagged_and_deferred_versions)
{
	await_package("c", 4, 2);
	await_hook("package_change", HOOK_HARBOR);
	await_h_sql("SELECT tag_delete(NULL, id, 'v2') FROM package WHERE name = 'c'");
	await_h_sql("SELECT versions_take(NULL, package_id, ARRAY[id - 1], ARRAY[id]) "
		    "FROM (SELECT * FROM manifest ORDER BY id DESC LIMIT 1) m");
	await_events_are(
		"DELETE_ARTIFACT c:v2, DELETE_ARTIFACT c@sha256, DELETE_ARTIFACT c:v4");
}

H_TEST(a_purge_waits_for_the_deletion_events)
{
	await_package("d", 1, 1);
	await_hook("*", HOOK_HARBOR);
	await_h_sql("SELECT package_delete(NULL, id) FROM package WHERE name = 'd'");
	await_h_sql("UPDATE package SET emptied = true, purged_at = now(), "
		    "collect_at = to_timestamp(0) WHERE name = 'd'");
	assert_int_equal(await_h_int("SELECT gone FROM packages_collect('30 days', 100)"), 0);
	await_events_are("DELETE_ARTIFACT d:v1");
	assert_int_equal(await_h_int("SELECT gone FROM packages_collect('30 days', 100)"), 1);
}

H_TEST(a_large_package_does_not_displace_other_events)
{
	await_package("small", 1, 1);
	await_package("large", 25000, 100);
	await_hook("*", HOOK_HARBOR);
	await_h_sql("SELECT package_delete(NULL, id) FROM package WHERE name = 'large'");
	for (int i = 0; i < 12; i++)
		await_read();
	assert_int_equal(await_pending(), 500);
	await_h_sql("SELECT tag_delete(NULL, id, 'v1') FROM package WHERE name = 'small'");
	await_read();
	assert_int_equal(await_pending(), 501);

	/* The restore supersedes the remaining deletion events. */
	await_h_sql("SELECT package_restore(NULL, id) FROM package WHERE name = 'large'");
	await_read();
	await_drain();
	assert_int_equal(await_h_int("SELECT count(*) FROM hook_delivery"), 501 + 250);
	assert_int_equal(await_h_int("SELECT count(DISTINCT payload) FROM hook_delivery "
				     "WHERE payload LIKE '%PUSH_ARTIFACT%'"),
			 250);
}

H_TEST(a_backlog_continues_within_a_version)
{
	await_package("tags", 1, 1);
	await_hook("package", HOOK_GITHUB);
	await_h_sql("INSERT INTO tag (package_id, name, manifest_id, updated_by) SELECT "
		    "package_id, 'v' || i, id, 1 FROM generate_series(2, 230) i, "
		    "(SELECT * FROM manifest ORDER BY id DESC LIMIT 1) m");
	await_h_sql("SELECT package_delete(NULL, id) FROM package WHERE name = 'tags'");
	await_h_sql("SELECT package_restore(NULL, id) FROM package WHERE name = 'tags'");
	await_read();
	await_drain();
	assert_int_equal(await_h_int("SELECT count(DISTINCT payload) FROM hook_delivery"), 230);
	assert_int_equal(await_h_int("SELECT count(*) FROM hook_delivery"), 230);
}

H_TEST(a_backlog_ends_with_its_webhook)
{
	await_h_sql("INSERT INTO hook_backlog SELECT h.id, a.package_id, a.id FROM hook h, "
		    "audit a ORDER BY a.id DESC LIMIT 1");
	await_h_sql("DELETE FROM hook");
	await_read();
	assert_int_equal(await_h_int("SELECT count(*) FROM hook_backlog"), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(restoring_a_package_publishes_each_tag),
		cmocka_unit_test(harbor_format_reports_each_version_of_a_package),
		cmocka_unit_test(harbor_format_reports_tags_and_untagged_and_deferred_versions),
		cmocka_unit_test(a_purge_waits_for_the_deletion_events),
		cmocka_unit_test(a_large_package_does_not_displace_other_events),
		cmocka_unit_test(a_backlog_continues_within_a_version),
		cmocka_unit_test(a_backlog_ends_with_its_webhook),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
