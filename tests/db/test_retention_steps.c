/*
 * Retention works in short transactions, even when an image has many dependent versions or many
 * holds have expired.
 */
#include <string.h>

#include "metadb/core/pg_tx.h"
#include "metadb/registry/manifests.h"
#include "metadb/retention/evaluate.h"
#include "metadb/retention/run.h"
#include "metadb/retention/stored.h"
#include "tests/db/harness.h"

#define HOUR_MS 3600000

static struct actor owner;
static int64_t package;

static void await_push(const char *text, const char *tag)
{
	struct arena *a = arena_new();
	struct manifest_new m = {.media_type = MEDIA_OCI_MANIFEST,
				 .kind = MANIFEST_IMAGE,
				 .target = {.namespace_id = owner.account_id, .name = "app"},
				 .digest = h_digest(text),
				 .bytes = {text, strlen(text)},
				 .tags = &tag,
				 .tags_count = 1};
	struct manifest_put put;

	assert_int_equal(await_manifest_put(h_db, a, &owner, &m, &put), 0);
	package = put.package_id;
	arena_free(a);
}

static void await_rules(const char *rules)
{
	const char *const none = "";
	struct retention_globs fixed = {&none, &none, 0};
	struct retention_owner of = {owner.account_id, 0};

	assert_int_equal(await_retention_set(h_db, &owner, &of, &fixed, rules, NULL), 0);
}

/* Returns a preview's result for the package. */
static void await_preview(struct retention_freed *out)
{
	struct arena *a = arena_new();
	const struct retention_image **goes;
	struct retention_evaluation course;
	size_t n = 0;

	assert_int_equal(await_retention_evaluate(h_db, a, package, &(struct retention_draft){},
						  0, &course),
			 0);
	goes = arena_alloc(a, (course.verdict.count + 1) * sizeof(*goes));
	for (size_t i = 0; i < course.verdict.count; i++)
		if (course.verdict.image[i].why == RETENTION_DELETE)
			goes[n++] = &course.verdict.image[i];
	assert_int_equal(await_retention_freed(h_db, package, goes, n, out), 0);
	arena_free(a);
}

/* A scanner that reports each hour leaves thousands of reports on an image, and each report may
 * be signed. */
#define REPORTS                                                                         \
	"INSERT INTO manifest (package_id, algorithm, digest, kind, media_type, size, " \
	"pushed_by, bytes, variety, created_at, subject_algorithm, subject_digest) "    \
	"SELECT m.package_id, 1, sha256(convert_to("

H_TEST(dependent_versions_are_deleted_in_batches)
{
	struct retention_freed freed;
	struct retention_run run;

	owner.account_id = await_h_user("owner");
	await_push("{old}", "old");
	await_push("{new}", "new");
	await_h_sql(REPORTS "'report ' || i, 'UTF8')), 1, 'x', 2, 1, '{}', 4, "
			    "now(), 1, m.digest FROM manifest m, generate_series(1, 300) i "
			    "WHERE m.digest = sha256('{old}')");
	await_h_sql(REPORTS "'signature ' || m.id, 'UTF8')), 1, 'x', 2, 1, '{}', 5, "
			    "now(), 1, m.digest FROM manifest m WHERE m.variety = 4 "
			    "AND m.id % 10 = 0");
	await_h_sql("UPDATE manifest SET created_at = created_at - interval '3 days'");
	await_h_sql("UPDATE tag SET updated_at = updated_at - interval '3 days'");
	await_rules("{\"rules\": [{\"name\": \"all\", \"tags\": [\"*\"], \"keep\": "
		    "{\"newest\": 1}}]}");

	await_preview(&freed);
	assert_int_equal(freed.versions, 331);
	assert_int_equal(await_retention_run(h_db, package, &run), 0);
	assert_int_equal(run.images, 1);
	assert_int_equal(run.versions, 331);
	assert_int_equal(await_h_int("SELECT count(*) FROM manifest WHERE deleted_at IS NULL"),
			 1);
	/* Those of one transaction have the same time. */
	assert_in_range(await_h_int("SELECT max(n) FROM (SELECT count(*) AS n FROM manifest "
				    "GROUP BY deleted_at) t"),
			1, 2 * RETENTION_PARTS_BATCH + 1);
}

/* A round begins once they are gone. */
H_TEST(expired_holds_are_deleted_in_batches)
{
	static const char *const holds = "SELECT count(*) FROM retention_hold";
	struct retention_run run;

	await_h_sql("INSERT INTO retention_hold SELECT p.id, 1, sha256(int4send(i)), 'c', "
		    "now() - i % 2 * interval '1 day' + interval '1 hour' "
		    "FROM package p, generate_series(1, 6000) i");
	assert_int_equal(await_retention_next(h_db, 2, HOUR_MS, &run), 0);
	assert_int_equal(await_h_int(holds), 4000);
	assert_int_equal(await_retention_next(h_db, 2, HOUR_MS, &run), 1);
	assert_int_equal(await_h_int(holds), 3000);
}

/* It reads on where the oldest ones stay, because they have tags of their own. */
H_TEST(a_step_reads_few_of_thousands_of_reports)
{
	static const char *const step =
		"SELECT unnest(retention_along(m.package_id, m.id, ARRAY[m.id], ARRAY[m.id], "
		"20)) FROM manifest m WHERE m.digest = sha256('{scanned}')";
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);

	await_push("{scanned}", "scanned");
	await_h_sql(REPORTS "'scan ' || i, 'UTF8')), 1, 'x', 2, 1, '{}', 4, "
			    "now(), 1, m.digest FROM manifest m, generate_series(1, 4000) i "
			    "WHERE m.digest = sha256('{scanned}')");
	await_h_sql("ANALYZE manifest");
	assert_int_equal(await_pg_begin(tx), 0);
	await_h_cheap(tx, step, 20, 600);
	pg_tx_add(tx, "INSERT INTO tag (package_id, name, manifest_id, updated_by, aside) "
		      "SELECT package_id, 'kept-' || id, id, pushed_by, false FROM manifest "
		      "WHERE subject_digest = sha256('{scanned}') ORDER BY id LIMIT 300");
	assert_int_equal(await_pg_tx(tx), 0);
	await_h_cheap(tx, step, 20, INT64_MAX);
	assert_int_equal(await_pg_commit(tx), 0);
	arena_free(a);
}

H_TEST(a_failing_account_does_not_delay_the_next_one)
{
	struct retention_run run;

	await_h_sql("UPDATE account_retention SET more = '{\"rules\": [1]}'");
	owner.account_id = await_h_user("next");
	await_push("{first}", "first");
	await_push("{second}", "second");
	await_h_sql("UPDATE manifest SET created_at = created_at - interval '3 days' "
		    "WHERE digest = sha256('{first}')");
	await_h_sql("UPDATE tag SET updated_at = updated_at - interval '3 days'");
	await_rules("{\"rules\": [{\"name\": \"all\", \"tags\": [\"*\"], \"keep\": "
		    "{\"newest\": 1}}]}");

	assert_int_equal(await_retention_next(h_db, 2, 0, &run), ERR_CORRUPT);
	assert_int_equal(run.images, 1);
	assert_int_equal(await_h_int("SELECT sum(failures) FROM retention_run"), 1);
}

/* Otherwise an owner who keeps requesting runs would stop everybody else's cleanup. */
H_TEST(a_requested_run_and_the_round_take_turns)
{
	static const char *const request =
		"SELECT retention_run_request(NULL, max(account_id)) FROM account_retention";

	await_h_sql("TRUNCATE retention_place, retention_run");
	await_h_sql("INSERT INTO retention_place DEFAULT VALUES");
	await_h_sql(request);
	await_h_sql("SELECT retention_next(2, 3600)");
	assert_int_equal(await_h_int("SELECT keeper FROM retention_place"), 0);
	await_h_sql(request);
	await_h_sql("SELECT retention_next(2, 3600)");
	assert_int_equal(await_h_int("SELECT keeper FROM retention_place"), 2);
	assert_int_equal(await_h_int("SELECT count(retention_next(3, 3600))"), 0);
	assert_int_equal(await_h_int("SELECT count(after_name) FROM retention_run"), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(dependent_versions_are_deleted_in_batches),
		cmocka_unit_test(expired_holds_are_deleted_in_batches),
		cmocka_unit_test(a_step_reads_few_of_thousands_of_reports),
		cmocka_unit_test(a_failing_account_does_not_delay_the_next_one),
		cmocka_unit_test(a_requested_run_and_the_round_take_turns),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
