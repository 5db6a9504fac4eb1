/*
 * The storage usage that keepers maintain for packages, accounts and the registry equals a full
 * recount, after any changes and in any order of counting.
 */
#include <stdio.h>
#include <string.h>

#include "metadb/cluster/collect.h"
#include "metadb/core/pg_tx.h"
#include "metadb/packages/usage.h"
#include "metadb/packages/version_deletes.h"
#include "metadb/registry/manifests.h"
#include "metadb/registry/packages.h"
#include "tests/db/harness.h"
#include "tests/db/keeper.h"

#define USERS	 3
#define PACKAGES 4 /* names for each */
#define LAYERS	 12
#define STEPS	 1500

static struct actor user[USERS];

/* How many rows of usage_sum are not what follows from all blobs that a version has. What was
 * in a version that is purged counts until its link goes. */
static const char differences[] =
	"WITH link AS (SELECT l.package_id, p.namespace_id, l.algorithm, l.digest, b.size, "
	"p.deleted_at IS NULL AND coalesce(n.live, false) AS live "
	"FROM package_blob l JOIN blob b USING (algorithm, digest) "
	"JOIN package p ON p.id = l.package_id "
	"LEFT JOIN (SELECT r.package_id, r.algorithm, r.digest, bool_or(m.deleted_at IS NULL) "
	"AS live FROM manifest_blob r JOIN manifest m ON m.id = r.manifest_id GROUP BY 1, 2, "
	"3) n USING (package_id, algorithm, digest) "
	"WHERE l.counted_in IS NOT NULL OR n.live IS NOT NULL), "
	"home AS (SELECT namespace_id, algorithm, digest, size, bool_or(live) AS live, "
	"count(*) AS packages FROM link GROUP BY 1, 2, 3, 4), "
	"whole AS (SELECT algorithm, digest, size, bool_or(live) AS live, count(*) AS homes "
	"FROM home GROUP BY 1, 2, 3), "
	"part AS (SELECT 1 AS kind, l.package_id AS id, l.live, l.size, h.packages = 1 AS "
	"alone FROM link l JOIN home h USING (namespace_id, algorithm, digest) "
	"UNION ALL SELECT 2, h.namespace_id, h.live, h.size, w.homes = 1 "
	"FROM home h JOIN whole w USING (algorithm, digest) "
	"UNION ALL SELECT 3, 0, w.live, w.size, true FROM whole w), "
	"wanted AS (SELECT kind, id, coalesce(sum(size) FILTER (WHERE live), 0) AS live, "
	"coalesce(sum(size) FILTER (WHERE live AND alone), 0) AS live_alone, "
	"coalesce(sum(size) FILTER (WHERE NOT live), 0) AS gone, "
	"coalesce(sum(size) FILTER (WHERE NOT live AND alone), 0) AS gone_alone "
	"FROM part GROUP BY 1, 2), "
	"found AS (SELECT kind, id, live, live_alone, gone, gone_alone FROM usage_sum "
	"WHERE (live, live_alone, gone, gone_alone) "
	"<> (0, 0, 0, 0)) "
	"SELECT count(*) FROM ((SELECT * FROM wanted EXCEPT SELECT * FROM found) "
	"UNION ALL (SELECT * FROM found EXCEPT SELECT * FROM wanted)) d";

/* The packages and accounts whose manifest bytes differ from a full count. */
static const char manifest_differences[] =
	"WITH p AS (SELECT *, (SELECT coalesce(sum(size), 0) FROM manifest m "
	"WHERE m.package_id = package.id AND m.deleted_at IS NULL) AS bytes FROM package) "
	"SELECT (SELECT count(*) FROM p WHERE bytes <> quota_manifests_count(0, id)) + "
	"count(*) FROM account a WHERE manifests_counted() AND quota_manifests_count(id, 0) <> "
	"(SELECT coalesce(sum(bytes), 0) FROM p WHERE namespace_id = a.id "
	"AND deleted_at IS NULL)";

static void await_compare(void)
{
	assert_int_equal(await_h_int(manifest_differences), 0);
	await_h_usage_totals();
	assert_int_equal(await_h_int(manifest_differences), 0);
	assert_int_equal(await_h_int(differences), 0);
	assert_int_equal(await_h_int("SELECT count(*) FROM usage_sum s JOIN package p "
				     "ON p.id = s.id WHERE s.kind = 1 AND s.live > 0 "
				     "AND s.home IS DISTINCT FROM p.namespace_id"),
			 0);
}

static struct usage await_read(enum usage_of kind, int64_t id)
{
	struct usage u;

	assert_int_equal(await_usage(h_db, kind, id, 0, &u), 0);
	return u;
}

/* As await_h_blob(), even into a package that another user has published. */
static int64_t await_blob(const struct actor *who, const char *name, const char *text)
{
	struct package_target target = {
		.namespace_id = who->account_id, .name = name, .published = true};
	struct upload_chunk chunk = h_chunk(text);
	struct digest digest = h_digest(text);
	struct upload_commit commit;
	struct upload u;

	assert_int_equal(await_upload_start(h_db, who, &target, DIGEST_SHA256, &u), 0);
	assert_int_equal(await_upload_commit(h_db, who, &u, &chunk, 1, &digest, NULL, &commit),
			 0);
	return u.package_id;
}

/* An image of these layers, in a package that the user has or makes. */
static int64_t await_image(const struct actor *who, const char *name, const char *text,
			   const char *const *layer, size_t layers, int64_t *version)
{
	struct arena *a = arena_new();
	struct digest blob[LAYERS];
	struct manifest_new m = {
		.target = {.published = true},
		.digest = h_digest(text),
		.bytes = {text, strlen(text)},
		.media_type = MEDIA_OCI_MANIFEST,
		.kind = MANIFEST_IMAGE,
		.blobs = blob,
		.blobs_count = layers,
	};
	struct manifest_put put;

	for (size_t i = 0; i < layers; i++) {
		blob[i] = h_digest(layer[i]);
		m.target.package_id = await_blob(who, name, layer[i]);
	}
	assert_int_equal(await_manifest_put(h_db, a, who, &m, &put), 0);
	arena_free(a);
	if (version != NULL)
		*version = put.manifest_id;
	return put.package_id;
}

static void await_remove(const struct actor *who, int64_t package, int64_t version)
{
	struct version_removal v = {.package_id = package, .id = version, .force = true};
	struct arena *a = arena_new();
	struct version_effects found;

	assert_int_equal(await_version_remove(h_db, a, who, &v, &found), 0);
	arena_free(a);
}

static void await_collect_links(void)
{
	struct collected c;

	await_h_sql("UPDATE package_blob SET protect_until = now() - interval '1 second', "
		    "review_at = now() - interval '1 second' WHERE review_at IS NOT NULL");
	do {
		assert_int_equal(await_links_collect(h_db, &c), 0);
	} while (c.gone > 0);
	do {
		assert_int_equal(await_blobs_collect(h_db, &c), 0);
	} while (c.gone > 0);
}

static void await_collect_all(void)
{
	struct collected c = {.seen = 1};

	while (c.seen > 0)
		assert_int_equal(await_manifests_collect(h_db, 0, &c), 0);
	await_collect_links();
}

H_TEST(set_up_users)
{
	static const char *const login[USERS] = {"ann", "bob", "cid"};

	for (int i = 0; i < USERS; i++)
		user[i].account_id = await_h_user(login[i]);
}

H_TEST(each_blob_counts_once)
{
	static const char *const both[] = {"12345", "1234567890"}, *const one[] = {"12345"};
	int64_t version, first, second, other;
	struct usage u;

	first = await_image(&user[0], "first", "{1}", both, 2, &version);
	assert_int_equal(await_read(USAGE_PACKAGE, first).live, 0); /* not counted yet */
	await_h_usage_totals();
	u = await_read(USAGE_PACKAGE, first);
	assert_int_equal(u.live, 15);
	assert_int_equal(u.live_exclusive, 15);
	assert_true(u.complete);
	second = await_image(&user[0], "second", "{2}", one, 1, NULL);
	await_h_usage_totals();
	assert_int_equal(await_read(USAGE_PACKAGE, first).live_exclusive, 10);
	assert_int_equal(await_read(USAGE_PACKAGE, second).live, 5);
	assert_int_equal(await_read(USAGE_PACKAGE, second).live_exclusive, 0);
	assert_int_equal(await_read(USAGE_ACCOUNT, user[0].account_id).live, 15);
	other = await_image(&user[1], "other", "{3}", one, 1, NULL);
	await_h_usage_totals();
	/* Other accounts' blobs do not affect the sizes of these packages. */
	assert_int_equal(await_read(USAGE_PACKAGE, other).live_exclusive, 5);
	assert_int_equal(await_read(USAGE_ACCOUNT, user[0].account_id).live_exclusive, 10);
	assert_int_equal(await_read(USAGE_ACCOUNT, user[1].account_id).live_exclusive, 0);
	assert_int_equal(await_read(USAGE_REGISTRY, 0).live, 15);

	assert_int_equal(await_usage_of_version(h_db, first, version, user[0].account_id, &u),
			 0);
	assert_int_equal(u.live, 15);
	assert_int_equal(u.live_exclusive,
			 10); /* the other blob is in the second package, too */
	assert_true(u.owned);
	assert_int_equal(await_usage_of_version(h_db, second, version, 0, &u), ERR_NOT_FOUND);

	await_remove(&user[0], first, version);
	await_h_usage_totals();
	assert_int_equal(await_usage_of_version(h_db, first, version, 0, &u), 0);
	assert_int_equal(u.live, 0);
	assert_int_equal(u.deleted, 15);
	assert_false(u.owned);
	u = await_read(USAGE_PACKAGE, first);
	assert_int_equal(u.live, 0);
	assert_int_equal(u.deleted, 15);
	assert_int_equal(await_h_int("SELECT gone_alone FROM usage_sum s JOIN package p "
				     "ON p.id = s.id WHERE s.kind = 1 AND p.name = 'first'"),
			 10);
	assert_int_equal(await_read(USAGE_ACCOUNT, user[0].account_id).live, 5);
	assert_int_equal(await_read(USAGE_ACCOUNT, user[0].account_id).deleted, 10);
	assert_int_equal(await_version_restore(h_db, &user[0], first, version), 0);
	await_compare();
	assert_int_equal(await_read(USAGE_PACKAGE, first).live, 15);
}

H_TEST(unfinished_push_does_not_count)
{
	int64_t package = await_h_blob(user[2].account_id, "begun", "begun layer");

	await_compare();
	assert_int_equal(await_read(USAGE_PACKAGE, package).live, 0);
}

/* A keeper that finds nothing to do writes nothing. */
H_TEST(version_is_not_counted_twice)
{
	assert_int_equal(await_h_int("SELECT (NOT usage_step(usage_accounts(-2, 32), 1000) AND "
				     "pg_current_xact_id_if_assigned() IS NULL)::int"),
			 1);
}

/* Eight versions with the same two layers fit into a batch of ten. */
H_TEST(shared_layers_count_once_toward_a_batch)
{
	static const char *const layer[] = {"base layer", "shared layer"};

	for (char text[] = "{0}"; text[1] < '8'; text[1]++)
		await_image(&user[2], "sharing", text, layer, 2, NULL);
	assert_int_equal(await_h_int("SELECT usage_step(usage_accounts(-2, 32), 10)::int"), 0);
	assert_int_equal(await_h_int("SELECT count(*) FROM usage_due"), 0);
	await_compare();
}

/* A version is deleted and purged before a keeper has looked even once. Another one that has
 * the same blob can still be restored. */
H_TEST(purge_before_counting_leaves_no_usage)
{
	static const char *const layer[] = {"purged layer", "kept layer"};
	struct collected c;
	int64_t purged, kept, package;

	package = await_image(&user[2], "purged", "{p1}", layer, 2, &purged);
	await_h_usage_totals();
	await_image(&user[2], "purged", "{p2}", layer + 1, 1, &kept);
	await_remove(&user[2], package, kept);
	await_h_usage_totals();
	await_remove(&user[2], package, purged);
	assert_int_equal(
		await_version_purge(h_db, &user[2], package, purged, false, &(struct digest){}),
		0);
	assert_int_equal(await_manifests_collect(h_db, INT32_MAX, &c), 0);
	assert_int_equal(c.gone, 1);
	await_compare();
	await_collect_links();
	await_compare();
	assert_int_equal(await_read(USAGE_PACKAGE, package).live, 0);
	assert_int_equal(await_read(USAGE_PACKAGE, package).deleted, 10);
}

/* Garbage collection locks the link to review it, but keeps it because it is protected. */
H_TEST(locked_link_of_a_purged_version_is_counted_later)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);
	struct collected c;
	int64_t version, package;

	package =
		await_image(&user[2], "locked", "{l}", (const char *[]){"locked"}, 1, &version);
	await_h_usage_totals();
	await_remove(&user[2], package, version);
	assert_int_equal(await_version_purge(h_db, &user[2], package, version, false,
					     &(struct digest){}),
			 0);
	assert_int_equal(await_manifests_collect(h_db, INT32_MAX, &c), 0);
	assert_int_equal(c.gone, 1);
	assert_int_equal(await_pg_begin(tx), 0);
	pg_tx_add(tx, "SELECT links_collect(100)");
	assert_int_equal(await_pg_tx(tx), 0);
	await_h_usage_totals();
	assert_int_equal(await_read(USAGE_PACKAGE, package).live, 6);
	assert_int_equal(await_pg_commit(tx), 0);
	await_compare();
	assert_int_equal(await_read(USAGE_PACKAGE, package).live, 0);
	arena_free(a);
}

static unsigned seed = 7;

static int pick(int below)
{
	seed = seed * 1103515245 + 12345;
	return (int)((seed >> 16) % (unsigned)below);
}

static int64_t await_any(const char *of)
{
	char sql[400];

	snprintf(sql, sizeof(sql),
		 "SELECT coalesce((SELECT id FROM %s ORDER BY md5(id || '%d') "
		 "LIMIT 1), 0)",
		 of, pick(1000000));
	return await_h_int(sql);
}

static int64_t await_column(const char *column, const char *table, int64_t id)
{
	char sql[200];

	snprintf(sql, sizeof(sql), "SELECT %s FROM %s WHERE id = %lld", column, table,
		 (long long)id);
	return await_h_int(sql);
}

static void await_push_any(void)
{
	static const char *const all[LAYERS] = {"a",	      "bb",	     "ccc",
						"dddd",	      "eeeee",	     "ffffff",
						"ggggggg",    "hhhhhhhh",    "iiiiiiiii",
						"jjjjjjjjjj", "kkkkkkkkkkk", "llllllllllll"};
	const char *layer[3];
	char name[16], text[32];

	for (int i = 0; i < 3; i++)
		layer[i] = all[pick(LAYERS)];
	snprintf(name, sizeof(name), "p%d", pick(PACKAGES));
	snprintf(text, sizeof(text), "{%d}", pick(60));
	await_image(&user[pick(USERS)], name, text, layer, 1 + (size_t)pick(3), NULL);
}

/* Deletes or restores it, unless it is being pushed. */
static void await_change_version(void)
{
	int64_t id = await_any("manifest"), package;
	int rc = 0;

	if (id == 0)
		return;
	package = await_column("package_id", "manifest", id);
	if (await_column("(deleted_at IS NULL)::int", "manifest", id) == 1)
		await_remove(&user[0], package, id);
	else
		rc = await_version_restore(h_db, &user[0], package, id);
	assert_true(rc == 0 || rc == ERR_NOT_FOUND);
}

/* Restored where its name is free. */
static void await_change_package(void)
{
	int64_t id = await_any("package");
	int rc;

	if (await_column("(deleted_at IS NOT NULL)::int", "package", id) == 0)
		rc = await_package_delete(h_db, &user[0], id, false);
	else
		rc = await_package_restore(h_db, &user[0], id);
	assert_true(rc == 0 || rc == ERR_CONFLICT || rc == ERR_NOT_FOUND);
}

/* To an account that has no package with its name. */
static void await_move_package(void)
{
	long long id = await_any("package"), home = user[pick(USERS)].account_id;
	char sql[400];

	snprintf(sql, sizeof(sql),
		 "UPDATE package p SET namespace_id = %lld WHERE p.id = %lld AND NOT EXISTS "
		 "(SELECT FROM package o WHERE o.namespace_id = %lld AND o.name = p.name)",
		 home, id, home);
	await_h_sql(sql);
}

static void await_step(void)
{
	int n = pick(100);

	if (n < 45)
		await_push_any();
	else if (n < 75)
		await_change_version();
	else if (n < 82)
		await_change_package();
	else if (n < 88)
		await_move_package();
	else if (n < 91)
		await_collect_all();
	else
		await_h_sql("SELECT usage_step(usage_accounts(-2, 32), 3)");
}

H_TEST(usage_matches_a_recount_after_random_changes)
{
	for (int i = 0; i < STEPS; i++) {
		await_step();
		if (i % 20 == 19)
			await_compare();
	}
}

/* A database that predates the sums, with pushes continuing while keepers count it. */
H_TEST(existing_versions_are_counted_in_batches)
{
	await_h_sql("UPDATE package_blob SET counted_in = NULL, counted_for = NULL");
	await_h_sql("TRUNCATE usage_sum, usage_share, usage_due, usage_change, usage_place, "
		    "manifest_sum");
	await_push_any();
	await_h_usage_totals(); /* not begun: the functions are not there yet */
	assert_int_equal(await_h_int("SELECT count(*) FROM usage_sum"), 0);
	await_h_sql("INSERT INTO usage_place (manifests_upto) VALUES (0)");
	await_h_usage_totals();
	assert_false(await_read(USAGE_REGISTRY, 0).complete);
	await_h_sql("UPDATE usage_place SET since = now() - interval '1 hour'");
	for (int i = 0; i < 40; i++) {
		await_h_sql("SELECT usage_step(usage_accounts(-2, 32), 2)");
		await_step();
	}
	await_compare();
	assert_true(await_read(USAGE_REGISTRY, 0).complete);
}

H_TEST(busy_account_does_not_delay_another)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);
	int64_t busy = await_image(&user[0], "busy", "{b}", (const char *[]){"busy"}, 1, NULL);
	int64_t idle = await_image(&user[1], "idle", "{i}", (const char *[]){"idle"}, 1, NULL);

	await_h_sql("UPDATE usage_due SET queued_at = now() - interval '1 minute'");
	assert_int_equal(await_pg_begin(tx), 0);
	pg_tx_add(tx,
		  "SELECT quota_measure(id, namespace_id) FROM package WHERE name = 'busy'");
	assert_int_equal(await_pg_tx(tx), 0);
	await_h_usage_totals();
	assert_int_equal(await_read(USAGE_PACKAGE, idle).live, 4);
	assert_true(await_read(USAGE_PACKAGE, idle).complete);
	assert_false(await_read(USAGE_PACKAGE, busy).complete);
	assert_false(await_read(USAGE_REGISTRY, 0).complete);
	assert_int_equal(await_pg_commit(tx), 0);
	await_compare();
	assert_true(await_read(USAGE_PACKAGE, busy).complete);
	arena_free(a);
}

struct party {
	enum { COUNTS, DELETES, PUSHES } does;
};

static void take_part(void *arg)
{
	const struct party *p = arg;

	for (int i = 0; i < 40; i++) {
		if (p->does == COUNTS)
			await_h_sql("SELECT usage_step(ARRAY[a], 3) FROM (SELECT a "
				    "FROM unnest(usage_accounts(-2, 9)) a "
				    "ORDER BY random() LIMIT 1) s");
		else if (p->does == DELETES)
			await_change_version();
		else
			await_push_any();
	}
}

/* Nothing is lost between those who push, delete and count at the same time. */
H_TEST(concurrent_counting_is_correct)
{
	struct party p[] = {{COUNTS}, {COUNTS}, {DELETES}, {PUSHES}, {PUSHES}, {PUSHES}};

	await_h_all(take_part, p, sizeof(p[0]), countof(p));
	await_compare();
}

/*
 * Rules delete the newest versions first, and each deletion looks for other users of its
 * layers. A sparse index deletes rows that were never versions.
 */
H_TEST(deleted_versions_are_not_rescanned)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);

	await_h_sql("INSERT INTO manifest (package_id, algorithm, digest, kind, media_type, "
		    "size, pushed_by, bytes, deleted_at) SELECT -1, 1, sha256(i::text::bytea), "
		    "1, 'x', 0, 0, '', CASE WHEN i > 1 THEN now() END "
		    "FROM generate_series(1, 3000) i");
	await_h_sql("INSERT INTO manifest_blob SELECT m.id, -1, 1, 'layer' FROM manifest m "
		    "WHERE m.package_id = -1 ORDER BY m.id");
	await_h_sql("INSERT INTO usage_due SELECT -1, i FROM generate_series(1, 3000) i");
	assert_int_equal(await_pg_begin(tx), 0);
	await_h_cheap(tx, "SELECT usage_version(-1, 1::smallint, 'layer')", 1, 500);
	await_h_cheap(tx, "SELECT children_absent(-1, '{1}', '{x}', '{1}')", 1, 50);
	assert_int_equal(await_pg_commit(tx), 0);
	arena_free(a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(set_up_users),
		cmocka_unit_test(each_blob_counts_once),
		cmocka_unit_test(unfinished_push_does_not_count),
		cmocka_unit_test(version_is_not_counted_twice),
		cmocka_unit_test(shared_layers_count_once_toward_a_batch),
		cmocka_unit_test(purge_before_counting_leaves_no_usage),
		cmocka_unit_test(locked_link_of_a_purged_version_is_counted_later),
		cmocka_unit_test(usage_matches_a_recount_after_random_changes),
		cmocka_unit_test(existing_versions_are_counted_in_batches),
		cmocka_unit_test(busy_account_does_not_delay_another),
		cmocka_unit_test(concurrent_counting_is_correct),
		cmocka_unit_test(deleted_versions_are_not_rescanned),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
