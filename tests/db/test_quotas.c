/* Quota accounting: each blob counts once, from its commit until no version references it. */
#include <string.h>

#include "metadb/core/pg_tx.h"
#include "metadb/core/query.h"
#include "metadb/packages/package_settings.h"
#include "metadb/packages/version_deletes.h"
#include "metadb/registry/manifests.h"
#include "metadb/registry/mounts.h"
#include "metadb/registry/packages.h"
#include "metadb/registry/quotas.h"
#include "tests/db/harness.h"
#include "tests/db/keeper.h"

static struct actor owner, other;

/* Not what was known a moment ago. */
static struct quota await_now(int64_t package)
{
	struct quota q;

	assert_int_equal(await_quota(h_db, owner.account_id, package, true, &q), 0);
	return q;
}

static void await_bound(int64_t package, int64_t bytes, int64_t warn)
{
	struct quota q = {.bytes = bytes, .warn = warn, .versions = -1};

	assert_int_equal(await_quota_set(h_db, &owner, owner.account_id, package, &q), 0);
}

static int64_t await_image(int64_t package, const char *text, const char *layer)
{
	struct digest blob = h_digest(layer);
	struct manifest_new m = {
		.target = {.package_id = package},
		.digest = h_digest(text),
		.bytes = {text, strlen(text)},
		.media_type = MEDIA_OCI_MANIFEST,
		.kind = MANIFEST_IMAGE,
		.blobs = &blob,
		.blobs_count = 1,
	};
	struct arena *a = arena_new();
	struct manifest_put put;

	assert_int_equal(await_manifest_put(h_db, a, &owner, &m, &put), 0);
	arena_free(a);
	return put.manifest_id;
}

H_TEST(nothing_is_recorded_without_a_quota)
{
	struct quota q;

	owner.account_id = await_h_user("owner");
	other.account_id = await_h_user("other");
	await_h_blob(owner.account_id, "free", "free");
	assert_int_equal(await_h_int("SELECT count(*) FROM quota_begun"), 0);
	assert_int_equal(await_quota_get(h_db, owner.account_id, 0, &q), 0);
	assert_int_equal(q.bytes, -1);
	assert_int_equal(q.used, -1);
}

H_TEST(a_blob_counts_once_from_its_commit_on)
{
	int64_t one, two, version;

	await_bound(0, 100, 50);
	assert_int_equal(await_now(0).used, 0);
	one = await_h_blob(owner.account_id, "one", "1234567890");
	assert_int_equal(quota_remaining(&(struct quota){.bytes = 100, .used = 10}), 90);
	assert_int_equal(await_now(one).used, 10);
	two = await_h_blob(owner.account_id, "two", "1234567890");
	assert_int_equal(await_now(two).used, 10);
	version = await_image(one, "{1}", "1234567890");
	assert_int_equal(await_now(one).used, 13); /* with the manifest */
	await_h_usage_totals();
	assert_int_equal(await_now(one).used, 13);
	assert_int_equal(await_now(two).used, 13);
	await_h_blob(owner.account_id, "two", "12345");
	assert_int_equal(await_now(0).used, 18);

	{ /* a deletion frees quota */
		struct version_removal v = {.package_id = one, .id = version, .force = true};
		struct arena *a = arena_new();
		struct version_effects found;

		await_h_sql("DELETE FROM quota_begun");
		assert_int_equal(await_version_remove(h_db, a, &owner, &v, &found), 0);
		await_h_usage_totals();
		assert_int_equal(await_now(0).used, 0);
		arena_free(a);
	}
}

H_TEST(a_mount_counts)
{
	int64_t from = await_h_blob(other.account_id, "from", "mounted");
	struct package_target target = {.namespace_id = owner.account_id, .name = "into"};
	struct digest d = h_digest("mounted");

	assert_int_equal(await_blob_mount(h_db, &owner, &target, from, &d), 0);
	assert_int_equal(await_now(0).used, 7);
	/* The blob of an abandoned push counts for as long as it exists. */
	await_h_sql("UPDATE quota_begun SET created_at = now() - interval '2 hours'");
	await_h_usage_totals();
	assert_int_equal(await_now(0).used, 7);
	await_h_sql("UPDATE package_blob SET deleted_at = now()");
	await_h_sql("UPDATE quota_begun SET created_at = now() - interval '2 hours'");
	await_h_usage_totals();
	assert_int_equal(await_now(0).used, 0);
	await_h_sql("UPDATE package_blob SET deleted_at = NULL");
}

H_TEST(unfinished_upload_counts)
{
	struct package_target target = {.namespace_id = owner.account_id, .name = "begun"};
	struct upload_chunk chunk = h_chunk("123456");
	struct upload u;

	assert_int_equal(await_upload_start(h_db, &owner, &target, DIGEST_SHA256, &u), 0);
	assert_int_equal(await_now(0).used, 0);
	assert_int_equal(await_upload_append(h_db, &u, &chunk, 1, "", 0, NULL), 0);
	assert_int_equal(await_now(0).used, 6);
	assert_int_equal(await_upload_cancel(h_db, u.id, u.package_id, owner.account_id), 0);
	assert_int_equal(await_now(0).used, 0);
}

H_TEST(other_uploads_do_not_slow_the_check)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);

	await_h_sql("INSERT INTO upload (package_id, account_id, gen, size, algorithm, "
		    "expires_at, quota_home) SELECT 1, 1, -i, 1, 1, now() + interval '1 day', "
		    "-1 FROM generate_series(1, 1000) i");
	assert_int_equal(await_pg_begin(tx), 0);
	await_h_cheap(tx, "SELECT quota_count((SELECT id FROM quota WHERE kind = 2), 0)", 1,
		      100);
	assert_int_equal(await_pg_commit(tx), 0);
	await_h_sql("DELETE FROM upload WHERE quota_home = -1");
	arena_free(a);
}

H_TEST(check_cost_is_independent_of_usage)
{
	int64_t before = await_now(0).used;
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);

	for (int i = 100; i < 200; i++)
		await_h_blob(owner.account_id, "many", arena_printf(a, "%d", i));
	assert_int_equal(await_now(0).used, before + 300);
	await_h_quota_totals();
	assert_int_equal(await_now(0).used, before + 300);
	assert_int_equal(await_pg_begin(tx), 0);
	await_h_cheap(tx, "SELECT quota_find((SELECT id FROM quota WHERE kind = 2), 0)", 1, 20);
	assert_int_equal(await_pg_commit(tx), 0);
	arena_free(a);
}

/* What was added up stays in the index until the oldest transaction ends. */
H_TEST(check_cost_is_independent_of_long_transactions)
{
	static const char entries[] =
		"SELECT pg_stat_get_xact_tuples_returned('quota_change_since'::regclass)";
	struct arena *a = arena_new();
	struct pg_tx *oldest = pg_tx_new(h_db, a, PG_WRITE);
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);
	int64_t before;

	assert_int_equal(await_pg_begin(oldest), 0);
	pg_tx_add(oldest, "SELECT pg_current_xact_id()");
	assert_int_equal(await_pg_tx(oldest), 0);
	await_h_sql("INSERT INTO quota_change (kind, id, bytes) SELECT kind, id, 0 FROM quota, "
		    "generate_series(1, 100) WHERE kind = 2");
	await_h_quota_totals();
	assert_int_equal(await_pg_begin(tx), 0);
	pg_tx_add(tx, entries);
	assert_int_equal(await_pg_tx(tx), 0);
	before = pg_int(pg_tx_rows(tx, 0), 0, 0);
	pg_tx_add(tx, "SELECT quota_find((SELECT id FROM quota WHERE kind = 2), 0)");
	pg_tx_add(tx, entries);
	assert_int_equal(await_pg_tx(tx), 0);
	assert_in_range(pg_int(pg_tx_rows(tx, 1), 0, 0) - before, 0, 10);
	assert_int_equal(await_pg_commit(tx), 0);
	assert_int_equal(await_pg_commit(oldest), 0);
	arena_free(a);
}

H_TEST(push_during_a_recount_counts_once)
{
	int64_t before = await_now(0).used;
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);

	assert_int_equal(await_pg_begin(tx), 0);
	pg_tx_add(tx, "SELECT quota_add((SELECT id FROM quota WHERE kind = 2), 50, 0, 0)");
	assert_int_equal(await_pg_tx(tx), 0);
	await_h_blob(owner.account_id, "many", "meanwhile");
	for (int i = 0; i < 2; i++) {
		assert_int_equal(await_now(0).used, before + 9);
		await_h_quota_totals();
	}
	assert_int_equal(await_pg_commit(tx), 0);
	for (int i = 0; i < 2; i++) {
		assert_int_equal(await_now(0).used, before + 59);
		await_h_quota_totals();
	}
	/* But there is no such blob, and a wrong sum does not last. */
	await_h_usage_totals();
	assert_int_equal(await_now(0).used, before + 9);
	arena_free(a);
}

H_TEST(restored_database_is_recounted)
{
	int64_t before = await_now(0).used;

	await_h_sql("UPDATE quota_sum SET used = 0, "
		    "seen = '9000000000000000000:9000000000000000000:'");
	assert_int_equal(await_now(0).used, before);
	await_h_blob(owner.account_id, "many", "restored");
	await_h_quota_totals();
	assert_int_equal(await_now(0).used, before + 8);
}

H_TEST(warning_threshold_is_reported_once)
{
	static const char told[] =
		"SELECT count(*) FROM audit WHERE action = 'user.quota_warned'";
	int64_t used = await_now(0).used, before;

	await_bound(0, 1000000, used + 10);
	await_h_usage_totals();
	before = await_h_int(told);
	await_h_blob(owner.account_id, "many", "below it");
	await_h_quota_totals();
	assert_int_equal(await_h_int(told), before);
	for (int i = 0; i < 2; i++) {
		await_h_blob(owner.account_id, "many", i == 0 ? "above" : "still above");
		await_h_quota_totals();
		await_h_usage_totals();
		assert_int_equal(await_h_int(told), before + 1);
	}
	await_bound(0, 100, -1);
}

/* Pushes that check the quota while PostgreSQL does not respond. */
H_TEST(cached_usage_is_used_when_the_query_fails)
{
	int64_t used = await_now(0).used;
	struct quota q;

	await_h_sql("ALTER TABLE quota RENAME TO quota_away");
	assert_int_equal(await_now(0).used, used);
	assert_true(await_quota(h_db, other.account_id, 0, true, &q) < 0);
	await_h_sql("ALTER TABLE quota_away RENAME TO quota");
	assert_int_equal(await_quota(h_db, other.account_id, 0, true, &q), 0);
}

/* Plans are kept from the time when few blobs had been pushed. */
H_TEST(recount_cost_is_independent_of_registry_size)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);

	await_h_blob(owner.account_id, "counted", "counted");
	assert_int_equal(await_pg_begin(tx), 0);
	for (int i = 0; i < 10; i++) {
		pg_tx_add(tx, "UPDATE package_blob SET counted_in = NULL, counted_for = NULL "
			      "WHERE package_id > 0");
		pg_tx_add(tx, "INSERT INTO usage_due SELECT package_id, id FROM manifest");
		if (i == 9)
			pg_tx_add(tx, "INSERT INTO usage_share SELECT 1, 'x', -i, 1, 1, 1 "
				      "FROM generate_series(1, 5000) i");
		if (i == 9)
			pg_tx_add(tx, "INSERT INTO package_blob SELECT -i, 1, 'x', now() FROM "
				      "generate_series(1, 5000) i");
		assert_int_equal(await_pg_tx(tx), 0);
		await_h_cheap(tx, "SELECT usage_step(usage_accounts(-2, 32), 500)", 1, 1000);
	}
	arena_free(a); /* rolls back; until then no other session can aggregate */
	await_h_sql("SELECT usage_lock(1885430698, ARRAY(SELECT hashint8(id) FROM account))");
}

/* Or who pushes again what a broken disk has lost would soon be refused. */
H_TEST(a_lost_blob_that_is_pushed_again_counts_once)
{
	int64_t package = await_h_blob(owner.account_id, "healed", "healed");
	struct quota q;

	await_bound(0, 1000, -1);
	await_bound(package, 100, -1);
	await_image(package, "{healed}", "healed");
	await_h_usage_totals();
	for (int i = 0; i < 2; i++) {
		assert_int_equal(await_quota_get(h_db, owner.account_id, package, &q), 0);
		assert_int_equal(q.used, strlen("healed{healed}"));
		await_h_sql("UPDATE blob SET lost_at = now() WHERE digest = sha256('healed')");
		await_h_blob(owner.account_id, "healed", "healed");
	}
	await_bound(package, -1, -1);
}

H_TEST(sums_from_before_manifests_counted_are_recounted)
{
	int64_t before;

	await_h_usage_totals();
	before = await_now(0).used;
	assert_int_equal(await_h_int("SELECT manifest_bytes FROM quota_sum WHERE kind = 2"),
			 strlen("{healed}"));
	/* The state after changes/0199_recount_quotas.sql. */
	await_h_sql("UPDATE quota_sum SET used = used - manifest_bytes, manifest_bytes = NULL");
	await_h_sql("INSERT INTO quota_change (kind, id) SELECT kind, id FROM quota");
	await_h_usage_totals();
	assert_int_equal(await_now(0).used, before);
}

H_TEST(a_restore_that_is_undone_before_the_recount_frees_its_bytes)
{
	int64_t before = await_now(0).used;
	int64_t package = await_h_blob(owner.account_id, "undone", "undone");
	struct version_removal v = {.package_id = package,
				    .id = await_image(package, "{u}", "undone"),
				    .force = true};
	struct arena *a = arena_new();
	struct version_effects found;

	for (int i = 0; i < 2; i++) {
		if (i > 0)
			assert_int_equal(await_version_restore(h_db, &owner, package, v.id), 0);
		assert_int_equal(await_now(0).used, before + strlen("undone{u}"));
		assert_int_equal(await_version_remove(h_db, a, &owner, &v, &found), 0);
		await_h_quota_totals();
		await_h_usage_totals();
		assert_int_equal(await_now(0).used, before);
	}
	arena_free(a);
}

H_TEST(a_deleted_layer_of_an_unfinished_push_frees_its_bytes)
{
	int64_t before = await_now(0).used;

	await_h_blob(owner.account_id, "unfinished", "deleted layer");
	await_h_blob(owner.account_id, "unfinished", "kept");
	await_h_usage_totals();
	await_h_sql("SELECT link_delete(NULL, id, 1::smallint, sha256('deleted layer')) "
		    "FROM package WHERE name = 'unfinished'");
	await_h_usage_totals();
	assert_int_equal(await_now(0).used, before + strlen("kept"));
	await_h_blob(owner.account_id, "unfinished", "deleted layer");
	assert_int_equal(await_now(0).used, before + strlen("keptdeleted layer"));
}

H_TEST(a_deleted_package_frees_its_unfinished_pushes)
{
	int64_t before = await_now(0).used;
	struct package_target target = {
		.package_id = await_h_blob(owner.account_id, "gone", "layer")};
	struct upload_chunk chunk = h_chunk("upload");
	struct upload u;

	assert_int_equal(await_upload_start(h_db, &owner, &target, DIGEST_SHA256, &u), 0);
	assert_int_equal(await_upload_append(h_db, &u, &chunk, 1, "", 0, NULL), 0);
	await_h_sql("SELECT package_delete(NULL, id) FROM package WHERE name = 'gone'");
	await_h_quota_totals();
	await_h_usage_totals();
	assert_int_equal(await_now(0).used, before);
	await_h_sql("SELECT package_restore(NULL, id) FROM package WHERE name = 'gone'");
	await_h_quota_totals();
	await_h_usage_totals();
	assert_int_equal(await_now(0).used, before + strlen("layerupload"));
}

H_TEST(a_version_that_is_purged_before_it_was_counted_frees_its_bytes)
{
	int64_t before = await_now(0).used;

	await_image(await_h_blob(owner.account_id, "purged", "purged"), "{p}", "purged");
	await_h_sql("UPDATE manifest SET deleted_at = to_timestamp(0) WHERE bytes = '{p}'");
	assert_int_equal(await_h_int("SELECT manifests_collect('30 days', 100)"), 1);
	await_h_quota_totals();
	await_h_usage_totals();
	assert_int_equal(await_now(0).used, before);
}

H_TEST(versions_are_counted)
{
	struct quota q = {.bytes = -1, .warn = -1, .versions = 2};
	int64_t package = await_h_blob(owner.account_id, "versions", "v");
	struct digest there = h_digest("{v1}"), fresh = h_digest("{v3}");

	assert_int_equal(await_quota_set(h_db, &owner, owner.account_id, package, &q), 0);
	assert_int_equal(await_now(package).versions, 2);
	await_image(package, "{v1}", "v");
	assert_int_equal(await_quota_full(h_db, package, &fresh, 2), 0);
	await_image(package, "{v2}", "v");
	assert_int_equal(await_quota_full(h_db, package, &fresh, 2), 1);
	assert_int_equal(await_quota_full(h_db, package, &there, 2), 0);
	q = (struct quota){.bytes = 100, .warn = -1, .versions = 1}; /* of each package */
	assert_int_equal(await_quota_set(h_db, &owner, owner.account_id, 0, &q), 0);
	assert_int_equal(await_now(package).versions, 1);
	await_bound(package, -1, -1);
	assert_int_equal(await_now(package).versions, 1);
	await_bound(0, 100, -1);
}

H_TEST(tighter_of_two_quotas_applies)
{
	int64_t package = await_h_blob(owner.account_id, "small", "123");

	await_bound(0, 1000, -1);
	await_bound(package, 5, -1);
	await_h_blob(owner.account_id, "small", "1234");
	assert_int_equal(await_now(package).used, 7);
	assert_true(await_now(package).of_package);
	assert_int_equal(await_now(package).bytes, 5);
	await_bound(0, 2, -1);
	assert_false(await_now(package).of_package);
	assert_true(quota_remaining(&(struct quota){.bytes = 2, .used = 7}) < 0);
	await_bound(0, -1, -1);
	await_bound(package, -1, -1);
	assert_int_equal(await_h_int("SELECT count(*) FROM quota"), 0);
	assert_int_equal(await_now(package).bytes, -1);
}

/* A package with one version for each of these layers. A layer has 10 bytes, and a manifest 1.
 */
static int64_t await_large(const char *name, int first, int last)
{
	int64_t package = await_h_blob(owner.account_id, name, "unfinished");

	assert_int_equal(
		await_db_exec(
			h_db,
			DB_WRITE("WITH n AS (SELECT i + 1000000 AS gen, "
				 "sha256(int4send(i)) AS digest "
				 "FROM generate_series($2, $3) i), "
				 "i AS (INSERT INTO instance (gen) OVERRIDING SYSTEM VALUE "
				 "SELECT gen FROM n ON CONFLICT DO NOTHING), "
				 "b AS (INSERT INTO blob (algorithm, digest, gen, size) "
				 "SELECT 1, digest, gen, 10 FROM n ON CONFLICT DO NOTHING), "
				 "l AS (INSERT INTO package_blob "
				 "SELECT $1, 1, digest, now() FROM n), "
				 "m AS (INSERT INTO manifest "
				 "(package_id, algorithm, digest, kind, "
				 "media_type, size, pushed_by, bytes) "
				 "SELECT $1, 1, digest, 1, 'x', 1, 0, 'x' FROM n RETURNING *), "
				 "d AS (INSERT INTO usage_due SELECT $1, id FROM m) "
				 "INSERT INTO manifest_blob SELECT id, $1, 1, digest FROM m",
				 package, first, last)),
		0);
	await_h_usage_totals();
	return package;
}

/* Bypasses the cache, which may still hold that the registry has no quotas. */
static int64_t await_used(void)
{
	struct quota q;

	assert_int_equal(await_quota_get(h_db, owner.account_id, 0, &q), 0);
	return q.used;
}

static void await_delete(int64_t package)
{
	assert_int_equal(await_package_delete(h_db, &owner, package, false), 0);
	await_h_usage_totals();
}

static void await_new_owner(const char *login)
{
	owner.account_id = await_h_user(login);
	await_bound(0, 1000000, -1);
}

/* Also with layers that another package has, and with those of a deleted version. */
H_TEST(large_package_is_restored_only_if_it_fits)
{
	int64_t large, full = 1099 * 11 + 50 + 10;

	await_new_owner("fits");
	await_large("sharing", 1, 50);
	large = await_large("large", 1, 1100);
	await_h_sql("UPDATE manifest SET deleted_at = now() "
		    "WHERE digest = sha256(int4send(1100))");
	await_h_usage_totals();
	assert_int_equal(await_used(), full);
	for (int counted = 0; counted < 2; counted++) {
		assert_int_equal(await_package_delete(h_db, &owner, large, false), 0);
		await_h_sql("SELECT usage_step(usage_accounts(-2, 32), 100)");
		if (counted)
			await_h_usage_totals();
		await_bound(0, full - 1, -1);
		assert_int_equal(await_package_restore(h_db, &owner, large), ERR_DENIED);
		await_bound(0, full, -1);
		assert_int_equal(await_package_restore(h_db, &owner, large), 0);
		await_h_usage_totals();
		assert_int_equal(await_used(), full);
	}
}

/* The restore adds no layers at first, because the twin has them all. */
H_TEST(restored_package_counts_at_every_step)
{
	int64_t large, twin, full = 300 * 11 + 10;
	struct quota q;
	bool more = true;

	await_new_owner("steps");
	large = await_large("large", 1, 300);
	twin = await_large("twin", 1, 300);
	await_bound(large, 1000000, -1);
	await_delete(large);
	assert_int_equal(await_package_delete(h_db, &owner, twin, false), 0);
	assert_int_equal(await_package_restore(h_db, &owner, large), 0);
	while (more) {
		assert_in_range(await_used(), full, full + 10);
		assert_int_equal(await_quota_get(h_db, owner.account_id, large, &q), 0);
		assert_in_range(q.used, full, full + 10);
		more = await_h_int("SELECT usage_step(usage_accounts(-2, 32), 20)::int");
		await_h_sql("SELECT quota_keep(kind, id, true) FROM quota");
	}
	assert_int_equal(await_used(), full);
}

H_TEST(two_restores_cannot_use_the_same_room)
{
	int64_t first, second;

	await_new_owner("twice");
	await_delete(first = await_large("first", 1, 300));
	await_delete(second = await_large("second", 301, 600));
	await_bound(0, 5000, -1);
	assert_int_equal(await_package_restore(h_db, &owner, first), 0);
	assert_int_equal(await_package_restore(h_db, &owner, second), -EALREADY);
	await_h_usage_totals();
	assert_int_equal(await_package_restore(h_db, &owner, second), ERR_DENIED);
}

H_TEST(large_package_is_transferred_only_if_it_fits)
{
	struct quota q = {.bytes = 300 * 11 + 9, .warn = -1, .versions = -1};
	int64_t large, target;

	await_new_owner("giver");
	large = await_large("given", 1, 300);
	await_h_sql("SELECT package_publish(ROW(namespace_id, NULL, NULL, NULL), id, name) "
		    "FROM package WHERE name = 'given'");
	await_h_sql("WITH o AS (INSERT INTO account (kind, login) "
		    "VALUES (2, 'taker') RETURNING id) "
		    "INSERT INTO membership (organization_id, account_id, role) "
		    "SELECT o.id, a.id, 2 FROM o, account a WHERE a.login = 'giver'");
	target = await_h_int("SELECT id FROM account WHERE login = 'taker'");
	for (int fits = 0; fits < 2; fits++) {
		q.bytes += fits;
		assert_int_equal(await_quota_set(h_db, &owner, target, 0, &q), 0);
		assert_int_equal(await_package_transfer(h_db, &owner, large, "taker"),
				 fits ? 0 : ERR_DENIED);
	}
	for (int i = 0; i < 2; i++) {
		assert_int_equal(await_quota_get(h_db, target, 0, &q), 0);
		assert_int_equal(q.used, q.bytes);
		await_h_usage_totals();
	}
	assert_int_equal(await_used(), 0);
}

#define HUGE " FROM package WHERE name = 'huge'"

H_TEST(no_statement_reads_a_whole_package)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);

	owner.account_id = await_h_user("huge");
	await_large("huge", 2001, 6000);
	await_h_sql("VACUUM");
	assert_int_equal(await_pg_begin(tx), 0);
	await_h_cheap(
		tx, "SELECT quota_set(NULL, 2::smallint, namespace_id, 50000, NULL, NULL)" HUGE,
		1, 1000);
	await_h_cheap(tx, "SELECT quota_keep(2::smallint, namespace_id, true)" HUGE, 1, 1000);
	await_h_cheap(tx, "SELECT package_delete(NULL, id)" HUGE, 1, 1000);
	for (int i = 0; i < 9; i++)
		await_h_cheap(tx, "SELECT quota_measure(id, namespace_id)" HUGE, 1, 3900);
	await_h_cheap(tx, "SELECT package_restore(NULL, id)" HUGE, 1, 1000);
	assert_int_equal(await_pg_commit(tx), 0);
	arena_free(a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(nothing_is_recorded_without_a_quota),
		cmocka_unit_test(a_blob_counts_once_from_its_commit_on),
		cmocka_unit_test(a_mount_counts),
		cmocka_unit_test(unfinished_upload_counts),
		cmocka_unit_test(other_uploads_do_not_slow_the_check),
		cmocka_unit_test(check_cost_is_independent_of_usage),
		cmocka_unit_test(check_cost_is_independent_of_long_transactions),
		cmocka_unit_test(push_during_a_recount_counts_once),
		cmocka_unit_test(restored_database_is_recounted),
		cmocka_unit_test(warning_threshold_is_reported_once),
		cmocka_unit_test(cached_usage_is_used_when_the_query_fails),
		cmocka_unit_test(recount_cost_is_independent_of_registry_size),
		cmocka_unit_test(a_lost_blob_that_is_pushed_again_counts_once),
		cmocka_unit_test(sums_from_before_manifests_counted_are_recounted),
		cmocka_unit_test(a_restore_that_is_undone_before_the_recount_frees_its_bytes),
		cmocka_unit_test(a_deleted_layer_of_an_unfinished_push_frees_its_bytes),
		cmocka_unit_test(a_deleted_package_frees_its_unfinished_pushes),
		cmocka_unit_test(
			a_version_that_is_purged_before_it_was_counted_frees_its_bytes),
		cmocka_unit_test(versions_are_counted),
		cmocka_unit_test(tighter_of_two_quotas_applies),
		cmocka_unit_test(large_package_is_restored_only_if_it_fits),
		cmocka_unit_test(restored_package_counts_at_every_step),
		cmocka_unit_test(two_restores_cannot_use_the_same_room),
		cmocka_unit_test(large_package_is_transferred_only_if_it_fits),
		cmocka_unit_test(no_statement_reads_a_whole_package),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
