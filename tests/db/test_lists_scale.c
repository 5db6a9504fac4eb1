/*
 * What a page of a list costs among 40,000 packages and 80,000 versions: rows that follow the
 * page, whoever asks and wherever it begins, with plans that were made before there were any
 * statistics.
 *
 * Organization 2 has the packages 1 to 40,000, every second one public; package 1 has 40,000
 * versions, every second one deleted, a few of these deferred; the others one each. ada owns
 * the organization, dog was given every package, cat ten, elk 2,000, nobody nothing. The
 * robots 7 and 8 have roles on all packages, and on the 111 that match p123*.
 */
#include "metadb/core/pg_tx.h"
#include "tests/db/harness.h"

/* The rows below are right, and words are made at once: otherwise that would take most of the
 * time. */
static const char *const world[] = {
	"DO $$ DECLARE c record; BEGIN FOR c IN SELECT conrelid::regclass AS t, conname "
	"FROM pg_constraint WHERE contype = 'f' LOOP "
	"EXECUTE format('ALTER TABLE %s DROP CONSTRAINT %I', c.t, c.conname); END LOOP; END $$",
	"ALTER TABLE package DISABLE TRIGGER USER",
	"ALTER TABLE package_grant DISABLE TRIGGER USER",
	"ALTER TABLE package_team DISABLE TRIGGER USER",
	"INSERT INTO account (id, kind, login) OVERRIDING SYSTEM VALUE "
	"VALUES (1, 1, 'ada'), (2, 2, 'acme'), (3, 1, 'dog'), (4, 1, 'nobody'), (5, 1, 'cat'), "
	"(6, 1, 'elk')",
	"INSERT INTO account (id, kind, login, organization_id) OVERRIDING SYSTEM VALUE "
	"VALUES (7, 3, 'acme+all', 2), (8, 3, 'acme+few', 2)",
	"INSERT INTO package_role (organization_id, robot_id, role, pattern) "
	"VALUES (2, 7, 1, '*'), (2, 8, 1, 'p123*')",
	"UPDATE account SET opened = true WHERE id = 2",
	"INSERT INTO membership VALUES (2, 1, 2), (2, 5, 1), (2, 6, 1)",
	"INSERT INTO repository (id, owner_id, name, visibility) OVERRIDING SYSTEM VALUE "
	"VALUES (1, 2, 'r', 2)",
	"INSERT INTO package (id, namespace_id, name, publisher_id, published_at, visibility, "
	"repository_id, linked_by, description) OVERRIDING SYSTEM VALUE "
	"SELECT i, 2, 'p' || i, 1, now(), 2 * (i % 2), CASE WHEN i % 4 = 1 THEN 1 END, "
	"CASE WHEN i % 4 = 1 THEN 3 END, CASE WHEN i % 100 = 1 THEN 'fast proxy' END "
	"FROM generate_series(1, 40000) i",
	"UPDATE package SET deleted_at = now() WHERE id % 100 = 50",
	"INSERT INTO package_word (package_id, word, namespace_id, visibility) "
	"SELECT p.id, w, 2, p.visibility FROM package p CROSS JOIN LATERAL "
	"words_of(p.name || ' ' || coalesce(p.description, '')) w WHERE p.deleted_at IS NULL",
	"INSERT INTO package_grant (package_id, account_id, role, namespace_id, name) "
	"SELECT p.id, 3, 3, 2, p.name FROM package p",
	"INSERT INTO package_grant (package_id, account_id, role, namespace_id, name) "
	"SELECT p.id, 5, 1, 2, p.name FROM package p WHERE p.id % 4000 = 0",
	"INSERT INTO package_grant (package_id, account_id, role, namespace_id, name) "
	"SELECT p.id, 6, 1, 2, p.name FROM package p WHERE p.id % 20 = 0",
	"INSERT INTO package_team (package_id, team_id, role, namespace_id, name) "
	"SELECT p.id, 1, 3, 2, p.name FROM package p",
	"INSERT INTO manifest (id, package_id, algorithm, digest, kind, media_type, size, "
	"subject_algorithm, subject_digest, pushed_by, bytes, variety, deleted_at, "
	"deferred_at, created_at) OVERRIDING SYSTEM VALUE "
	"SELECT i, greatest(1, i - 40000), 1, sha256(i::text::bytea), "
	"1, 'x', 2, 1, sha256('s'), 1, '{}', 1 + i / 2 % 5, "
	"CASE WHEN i <= 40000 AND i % 2 = 0 AND i % 100 <> 0 THEN now() END, "
	"CASE WHEN i <= 40000 AND i % 100 = 0 THEN now() END, now() - interval '1 hour' "
	"FROM generate_series(1, 80000) i",
	"INSERT INTO tag (package_id, name, manifest_id, updated_by, updated_at) "
	"SELECT m.package_id, 't' || m.id, m.id, 1, now() - m.id * interval '1 minute' "
	"FROM manifest m WHERE m.deleted_at IS NULL AND m.deferred_at IS NULL "
	"AND m.id % 4 <> 3",
	"INSERT INTO tag (package_id, name, manifest_id, updated_by) SELECT package_id, "
	"'common', id, 1 FROM manifest WHERE package_id > 1 AND package_id % 4 = 0",
	/* a layer of thousands of deleted versions, and 40,000 packages that only fix tags */
	"INSERT INTO blob (algorithm, digest, gen, size) VALUES (1, sha256('layer'), 1, 1)",
	"INSERT INTO manifest_blob (manifest_id, package_id, algorithm, digest) "
	"SELECT m.id, 1, 1, sha256('layer') FROM manifest m "
	"WHERE m.id = 1 OR (m.id BETWEEN 6000 AND 16000 AND m.deleted_at IS NOT NULL)",
	"INSERT INTO account_retention (account_id, fixed_tags, fixed_patterns, more) "
	"VALUES (2, '{}', '{}', '{\"rules\": [1]}')",
	"INSERT INTO package_retention (package_id, fixed_tags, fixed_patterns) "
	"SELECT p.id, '{}', '{}' FROM package p",
};

#define PAGE(sql)  "SELECT unnest(x.ids) FROM " sql " x"
#define MANY	   "1, false, "
#define LAST	   "9223372036854775807, "

#define TAGS(from) "SELECT * FROM tags_from(1, " from ", 100)", 100, 500
#define MOMENT	   "(extract(epoch FROM now() - interval '20001 minutes') * 1000000)::bigint"

/* A statement, how many rows it answers, and how many it may touch. */
static const struct page {
	const char *sql;
	int rows;
	int64_t most;
} pages[] = {
	/* numbered lists of packages, and the catalog */
	{"SELECT readable_packages(1, NULL, 2, 7, 101, 300)", 101, 2500},
	{"SELECT readable_packages(3, NULL, 2, 7, 101, 300)", 101, 2500},
	{"SELECT readable_packages(4, NULL, 2, 7, 101, 300)", 101, 2500},
	{PAGE("numbered_packages(3, NULL, 2, 7, 100, 900, 1000)"), 100, 26000},
	{PAGE("numbered_packages(3, NULL, 2, 7, 100, 2000, 1000)"), 100, 30000},
	{"SELECT readable_catalog(1, NULL, 'acme/p5', 101)", 101, 1000},
	{"SELECT readable_catalog(3, NULL, 'acme/p5', 101)", 101, 1000},
	{"SELECT readable_catalog(4, NULL, 'acme/p5', 101)", 101, 1000},
	{"SELECT readable_packages(7, NULL, 2, 7, 101, 300)", 101, 2500},
	{"SELECT readable_packages(8, NULL, 2, 1, 101, 0)", 54, 500},
	{"SELECT readable_catalog(7, NULL, 'acme/p5', 101)", 101, 1000},
	{"SELECT readable_catalog(8, NULL, 'acme/p0', 101)", 101, 1000},
	/* versions */
	{"SELECT * FROM find_versions(ARRAY(SELECT list_versions(" MANY "100, 300)), 1000)",
	 100, 1100},
	{"SELECT * FROM find_versions(ARRAY(SELECT list_versions(1, true, 100, 300)), 1000)",
	 100, 1100},
	{PAGE("numbered_versions(" MANY "0, NULL, 100, 300, 10000)"), 100, 11000},
	{PAGE("numbered_versions(" MANY "2, NULL, 100, 300, 10000)"), 100, 11000},
	{PAGE("numbered_versions(" MANY "0, NULL, 100, 12000, 10000)"), 100, 24000},
	{PAGE("numbered_versions(" MANY "0, false, 100, 12000, 10000)"), 50, 40000},
	{"SELECT tags_at_most(1, 10000)", 1, 21000},
	{PAGE("page_versions(" MANY "0, NULL, 20000, 100, 2000)"), 100, 110},
	{PAGE("page_versions(" MANY "4, NULL, 20000, 100, 2000)"), 100, 110},
	{PAGE("page_versions(" MANY "12, NULL, " LAST "100, 2000)"), 100, 210},
	{PAGE("page_versions(" MANY "0, true, 20000, 100, 2000)"), 100, 4500},
	{PAGE("page_versions(" MANY "0, false, 20000, 100, 2000)"), 100, 4500},
	{PAGE("page_versions(1, true, 2, NULL, 20000, 100, 2000)"), 100, 4500},
	{PAGE("page_versions(20000, false, 0, NULL, " LAST "100, 2000)"), 1, 3},
	{PAGE("page_versions(20000, false, 62, NULL, " LAST "100, 2000)"), 1, 3},
	{"SELECT list_versions(20000, false, 100, 0)", 1, 3},
	{"SELECT named_version(1, 't5001', NULL, NULL)", 1, 2},
	{"SELECT named_version(1, NULL, 1::smallint, sha256('5001'))", 1, 2},
	{"SELECT v.* FROM generate_series(5001, 5100) i, version_facts(i) v", 100, 200},
	{"SELECT * FROM find_referrers(1, 1::smallint, sha256('s'), NULL, 20000, 100, 1000000)",
	 100, 300},
	{"SELECT * FROM list_tags(1, 't5', 101)", 101, 300},
	{"SELECT * FROM find_tags(1, ARRAY(SELECT tags_by_age(" MANY "100, 300)))", 100, 1100},
	{"SELECT * FROM find_tags(1, ARRAY(SELECT tags_by_age(1, true, 100, 300)))", 100, 1100},
	{"SELECT * FROM find_tags(1, ARRAY(SELECT tags_by_name(" MANY "100, 300)))", 100, 1100},
	{"SELECT * FROM find_tags(1, ARRAY(SELECT tags_by_name(1, true, 100, 300)))", 100,
	 1100},
	{TAGS("false, false, 't5', 0")},
	{TAGS("false, true, 't5', 0")},
	{TAGS("true, false, '', 0")},
	{TAGS("true, false, 't20001', " MOMENT)},
	{TAGS("true, true, 't20001', " MOMENT)},
	/* a dry run for one version */
	{"SELECT version_remove(NULL, 1, 19993, 0::smallint, true, true, ARRAY(SELECT "
	 "generate_series(19994, 20992)))",
	 2, 30},
	/* rules: a page of images, what goes with one, the next package */
	{"SELECT * FROM image_versions(1, ARRAY(SELECT walk_versions(" MANY "0, " LAST
	 "100)), now(), 'infinity', true)",
	 100, 1000},
	{"SELECT image_plan(1, 19993, 0::smallint, true, '{}', 100)", 1, 30},
	{"SELECT retention_next_of(2, 'p5', false)", 1, 3},
	{"SELECT retention_next(1, 3600)", 1, 30},
	{"SELECT retention_frees(1, '{1}', 50)", 1, 4000},
	{"SELECT tag_matching(1, 'release-%', '{}'), tag_matching(1, 't5001_%', '{}')", 1, 10},
	{"SELECT policy_preview(NULL, 2, NULL, '{\"mode\": \"audit\"}', '20000.0', 10)", 1,
	 500},
	/* what lists say of each package, and how many there are */
	{"SELECT s.* FROM generate_series(1, 100) i, package_summary(i) s", 100, 3200},
	{"SELECT FROM tag WHERE package_id = 1 LIMIT 10001", 10001, 10001},
	{"SELECT newest_tag(i) FROM generate_series(1, 100) i", 100, 200},
	{"SELECT count(*) FROM list_tags(1, '', 1001)", 1, 1010},
	{"SELECT count(*) FROM list_versions(1, true, 1001, 0)", 1, 1010},
/* packages by what they are; who asks, whether he sees everything, and where */
#define QUERY(who, whole, where, rest, from)                                       \
	PAGE("page_packages(ROW(" who ", NULL, " whole ", " where ", 7, " rest ")" \
	     "::package_query, " from ", 100, 1000)")
#define ALL "NULL, NULL, NULL, NULL"
	{QUERY("1", "false", "2", ALL, "'', 20000"), 100, 6000},
	{QUERY("3", "false", "2", ALL, "'', 20000"), 100, 6000},
	{QUERY("4", "false", "2", ALL, "'', 20000"), 100, 6000},
	{QUERY("1", "false", "NULL", ALL, "'', 20000"), 100, 6000},
	{QUERY("3", "false", "NULL", ALL, "'', 0"), 100, 6000},
	{QUERY("4", "false", "NULL", ALL, "'', 20000"), 100, 6000},
	{QUERY("4", "true", "NULL", ALL, "'', 20000"), 100, 6000},
	{QUERY("4", "true", "2", ALL, "'', 20000"), 100, 6000},
	{QUERY("4", "false", "NULL", "1, NULL, NULL, NULL", "'', 20000"), 100, 6000},
	{QUERY("3", "false", "NULL", "NULL, 1, NULL, NULL", "'', 20000"), 100, 6000},
	{QUERY("3", "false", "2", "NULL, NULL, now() - interval '1 day', NULL", "'', 0"), 100,
	 6000},
	{QUERY("3", "false", "2", "NULL, NULL, now() + interval '1 day', NULL", "'', 0"), 0,
	 16000},
	{QUERY("4", "false", "NULL", "NULL, NULL, NULL, ARRAY['prox']", "'', 0"), 100, 6000},
	{QUERY("3", "false", "2", "NULL, NULL, NULL, ARRAY['prox', 'fas']", "'proxy', 5000"),
	 100, 6000},
	{QUERY("4", "false", "NULL", "NULL, NULL, NULL, ARRAY['p1']", "'', 0"), 100, 6000},
	{QUERY("4", "false", "NULL", "NULL, NULL, NULL, ARRAY['none']", "'', 0"), 0, 10},
	{QUERY("7", "false", "NULL", ALL, "'', 20000"), 100, 6000},
	{QUERY("8", "false", "NULL", "NULL, NULL, NULL, ARRAY['p']", "'', 0"), 100, 8000},
#define IMAGES(who, visibilities, term)                      \
	"SELECT jsonb_array_elements(search_images(ROW(" who \
	", NULL, false, NULL, " visibilities ", " ALL ")::package_query, NULL, " term ", 31))"
	/* 10,000 private packages have this tag */
	{IMAGES("1", "7", "'common'"), 31, 1000},
	{IMAGES("5", "1", "'common'"), 10, 1000},
	{IMAGES("1", "7", "left(encode(sha256('7'), 'hex'), 12)"), 1, 100},
	/* cat reads ten private packages; the words of 20,000 others must cost nothing */
	{QUERY("5", "false", "NULL", "NULL, NULL, NULL, ARRAY['p']", "'', 0"), 100, 8000},
	{"SELECT id FROM words_private(read_scope_of(5, NULL, 2, 1), 2, 'p', 'p', 0, 1000)", 10,
	 4500},
	{QUERY("1", "false", "NULL", "NULL, NULL, NULL, ARRAY['p']", "'', 0"), 100, 16000},
	{QUERY("0", "false", "2", "NULL, NULL, NULL, ARRAY['p39999']", "'', 0"), 1, 20},
	{PAGE("page_deleted(1, NULL, 2, 20000, 100, 1000)"), 100, 3000},
	{PAGE("page_deleted(4, NULL, 2, 0, 100, 1000)"), 0, 20},
};

/*
 * Walks that find nothing: before what they look for the index has thousands of entries more,
 * and a scan that goes on among these touches no row.
 */
static const char *const ends[] = {
	"SELECT walk_versions(1, false, 32, 1, 100)",
	"SELECT walk_namespace(2, 2, 1, 100)",
	"SELECT walk_granted(3, 3, 1, 100)",
	"SELECT walk_team(1, 3, 1, 100)",
};

static int64_t await_index_pages(struct pg_tx *tx)
{
	pg_tx_add(tx, "SELECT sum(pg_stat_get_xact_blocks_fetched(oid))::bigint FROM pg_class "
		      "WHERE relkind = 'i' AND relnamespace = 'public'::regnamespace");
	assert_int_equal(await_pg_tx(tx), 0);
	return pg_int(pg_tx_rows(tx, 0), 0, 0);
}

static void await_nothing(struct pg_tx *tx, const char *sql)
{
	pg_tx_add(tx, sql);
	assert_int_equal(await_pg_tx(tx), 0);
	assert_int_equal(pg_rows_count(pg_tx_rows(tx, 0)), 0);
}

/* Planning reads pages, too, and what others do in their databases can end a plan: the best of
 * a few times. */
static int64_t await_pages_of(struct pg_tx *tx, const char *sql)
{
	int64_t least = INT64_MAX;

	for (int i = 0; i < 5; i++) {
		int64_t before = await_index_pages(tx), read;

		await_nothing(tx, sql);
		read = await_index_pages(tx) - before;
		least = read < least ? read : least;
	}
	return least;
}

static void await_ends(struct pg_tx *tx)
{
	for (size_t i = 0; i < countof(ends); i++) {
		int64_t read = await_pages_of(tx, ends[i]);

		if (read > 10)
			fail_msg("%s: %lld pages of indexes", ends[i], (long long)read);
	}
}

static void await_all(struct pg_tx *tx)
{
	await_ends(tx);
	for (size_t i = 0; i < countof(pages); i++)
		await_h_cheap(tx, pages[i].sql, pages[i].rows, pages[i].most);
}

#define WALK(list, rest)                                                                   \
	"SELECT count(DISTINCT id) FROM (SELECT (" list ", 5000, 0, " rest ")).total) t, " \
	"generate_series(0, (t.total - 1) / 5000) p, LATERAL unnest((" list                \
	", 5000, p * 5000, " rest ")).ids) id"
/* Who reads all pages up to the last one that the first names has seen everything. */
static const struct {
	const char *walk, *all;
} whole[] = {
	{WALK("numbered_versions(1, false, 0, NULL", "10000"),
	 "SELECT count(*) FROM manifest WHERE package_id = 1 AND deleted_at IS NULL AND "
	 "deferred_at IS NULL"},
	{WALK("numbered_versions(1, true, 0, NULL", "10000"),
	 "SELECT count(*) FROM manifest WHERE package_id = 1 AND (deleted_at IS NOT NULL OR "
	 "deferred_at IS NOT NULL)"},
	{WALK("numbered_versions(1, false, 0, false", "10000"),
	 "SELECT count(*) FROM manifest m WHERE package_id = 1 AND deleted_at IS NULL AND "
	 "deferred_at IS NULL AND NOT EXISTS (SELECT FROM tag WHERE manifest_id = m.id)"},
	{WALK("numbered_versions(1, false, 6, NULL", "5000"),
	 "SELECT count(*) FROM manifest WHERE package_id = 1 AND variety < 3 AND deleted_at IS "
	 "NULL AND deferred_at IS NULL"},
	{WALK("numbered_packages(1, NULL, 2, 7", "1000"),
	 "SELECT count(*) FROM package WHERE deleted_at IS NULL"},
	{WALK("numbered_packages(4, NULL, 2, 7", "1000"),
	 "SELECT count(*) FROM package WHERE deleted_at IS NULL AND visibility = 2"},
	{"SELECT total FROM numbered_packages(6, NULL, 2, 1, 100, 0, 1000)",
	 "SELECT count(*) FROM package_grant WHERE account_id = 6"},
	{"SELECT tags_at_most(1, 1000)", "SELECT count(*) FROM tag WHERE package_id = 1"},
};

static int64_t await_number(struct pg_tx *tx, const char *sql)
{
	pg_tx_add(tx, sql);
	if (await_pg_tx(tx) < 0)
		fail_msg("%s", sql);
	return pg_int(pg_tx_rows(tx, 0), 0, 0);
}

static void await_whole_lists(struct pg_tx *tx)
{
	for (size_t i = 0; i < countof(whole); i++) {
		int64_t all = await_number(tx, whole[i].all), seen;

		seen = await_number(tx, whole[i].walk);
		if (seen < all || seen > all + 10 || all < 1000)
			fail_msg("%s: %lld of %lld", whole[i].walk, (long long)seen,
				 (long long)all);
	}
}

/* With what the keeper keeps a package with 20,000 versions costs as much as others. */
static void await_count(struct pg_tx *tx)
{
	pg_tx_add(tx, "SELECT versions_count(1000000)");
	assert_int_equal(await_pg_tx(tx), 0);
	await_h_cheap(tx,
		      "SELECT versions FROM version_count WHERE package_id = 1 AND "
		      "versions = (SELECT count(*) FROM manifest WHERE package_id = 1 "
		      "AND deleted_at IS NULL AND deferred_at IS NULL)",
		      1, 100000);
	await_h_cheap(tx, "SELECT s.* FROM generate_series(1, 100) i, package_summary(i) s",
		      100, 1200);
}

H_TEST(a_page_costs_a_page)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);

	assert_int_equal(await_pg_begin(tx), 0);
	for (size_t i = 0; i < countof(world); i++) {
		pg_tx_add(tx, world[i]);
		if (await_pg_tx(tx) < 0)
			fail_msg("%s", world[i]);
	}
	await_all(tx);
	await_whole_lists(tx);
	await_count(tx);
	await_all(tx);
	await_whole_lists(tx);
	pg_tx_add(tx, "SET LOCAL default_statistics_target = 500"); /* all rows, no sample */
	pg_tx_add(tx, "ANALYZE");
	assert_int_equal(await_pg_tx(tx), 0);
	await_all(tx);
	assert_int_equal(await_pg_commit(tx), 0);
	arena_free(a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_page_costs_a_page)};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
