/*
 * Package lists and permissions_all() compute read access in different ways. On random data
 * they must agree, for every credential and every list.
 */
#include <stdio.h>
#include <stdlib.h>

#include "metadb/core/pg_tx.h"
#include "tests/db/harness.h"

/* People and organizations with robots, what belongs to them, and every way to a role. Only
 * people of an organization are in its teams, and only repositories of a package's owner have
 * it. */
static const char *const world[] = {
	"CREATE FUNCTION one_in(n integer) RETURNS boolean LANGUAGE sql AS 'SELECT random() "
	"< 1.0 / n'",
	"CREATE FUNCTION one_of(VARIADIC list integer[]) RETURNS integer LANGUAGE sql AS "
	"'SELECT list[1 + floor(random() * cardinality(list))::integer]'",
	"INSERT INTO account (kind, login) SELECT 1, 'u' || i FROM generate_series(1, 5) i",
	"INSERT INTO account (kind, login, base_role, creators, sso_required) SELECT 2, 'o' "
	"|| i, one_of(0, 1, 3, 5), one_of(0, 1), one_in(3) FROM generate_series(1, 4) i",
	"INSERT INTO account (kind, login, organization_id) SELECT 3, login || '+bot', id "
	"FROM account WHERE kind = 2",
	"INSERT INTO membership (organization_id, account_id, role) SELECT o.id, u.id, "
	"one_of(1, 1, 1, 2) FROM account o, account u WHERE o.kind = 2 AND u.kind = 1 AND "
	"one_in(2)",
	"INSERT INTO team (organization_id, slug, name) SELECT id, 't' || i, 't' FROM "
	"account, generate_series(1, 3) i WHERE kind = 2",
	"INSERT INTO team_path SELECT id, id, 0 FROM team",
	"INSERT INTO team_path SELECT d.id, a.id, 1 FROM team d JOIN team a USING "
	"(organization_id) WHERE d.slug = 't2' AND a.slug = 't1'",
	"INSERT INTO team_member (team_id, account_id) SELECT t.id, a.id FROM team t JOIN "
	"account a ON a.organization_id = t.organization_id OR EXISTS (SELECT FROM "
	"membership m WHERE m.organization_id = t.organization_id AND m.account_id = a.id) "
	"WHERE one_in(3)",
	"INSERT INTO repository (owner_id, name, deleted_at) SELECT id, 'r' || i, CASE WHEN "
	"i = 3 THEN now() END FROM account, generate_series(1, 3) i WHERE kind <> 3",
	"INSERT INTO repository_grant (repository_id, account_id, role) SELECT r.id, a.id, "
	"one_of(1, 3, 5) FROM repository r, account a WHERE a.kind <> 2 AND one_in(8)",
	"INSERT INTO repository_team (repository_id, team_id, role) SELECT r.id, t.id, "
	"one_of(1, 3, 5) FROM repository r JOIN team t ON t.organization_id = r.owner_id "
	"WHERE one_in(4)",
	"INSERT INTO package (namespace_id, name, publisher_id, visibility, published_at, "
	"deleted_at, repository_id, linked_by, inherits) SELECT a.id, 'p' || i, a.id, "
	"one_of(0, 0, 0, 1, 2), CASE WHEN i <> 1 THEN now() END, CASE WHEN i = 2 THEN now() "
	"END, r.id, CASE WHEN r.id IS NOT NULL THEN 3 END, r.id IS NOT NULL AND one_in(2) "
	"FROM account a CROSS JOIN generate_series(1, 12) i LEFT JOIN repository r ON "
	"r.owner_id = a.id AND r.name = 'r' || i % 6 AND r.deleted_at IS NULL WHERE a.kind "
	"<> 3",
	"UPDATE package SET description = 'some words'",
	"INSERT INTO package_grant (package_id, account_id, role) SELECT p.id, a.id, "
	"one_of(1, 2, 3) FROM package p, account a WHERE a.kind <> 2 AND one_in(6)",
	"UPDATE package_grant g SET approved = one_in(2) FROM account a, "
	"account n WHERE a.id = g.account_id AND n.id = g.namespace_id AND "
	"n.kind = 2 AND a.organization_id <> n.id",
	"CREATE TEMP TABLE glob AS SELECT unnest('{*,p1*,p?,*2,p5,p_}'::text[]) AS pattern",
	"INSERT INTO package_role (organization_id, team_id, role, pattern)"
	" SELECT t.organization_id, t.id, one_of(1, 2, 3), pattern FROM "
	"team t, glob WHERE one_in(12)",
	"INSERT INTO package_role (organization_id, robot_id, role, "
	"pattern) SELECT o.id, r.id, one_of(1, 2, 3), pattern FROM account "
	"o, account r, glob WHERE o.kind = 2 AND r.kind = 3 AND one_in(8)",
	"INSERT INTO package_team (package_id, team_id, role) SELECT p.id, t.id, one_of(1, "
	"2, 3) FROM package p JOIN team t ON t.organization_id = p.namespace_id WHERE "
	"one_in(5)",
	"INSERT INTO package_actions SELECT p.id, r.id, one_of(1, 2, 3) FROM package p, "
	"repository r WHERE one_in(10)",
	"INSERT INTO package_codespace SELECT p.id, r.id FROM package p, repository r WHERE "
	"one_in(10)",
	"UPDATE repository SET deleted_at = now(), releasing = true WHERE deleted_at IS "
	"NULL AND one_in(8)",
	/* of people and robots: a token, a limited one, a session; of workflows and codespaces
	 */
	"INSERT INTO token (account_id, kind, hash, hint, scopes, limited) SELECT a.id, "
	"CASE WHEN a.kind = 3 THEN 2 WHEN i = 3 THEN 5 ELSE 1 END, sha256(concat(a.id, '-', "
	"i)::bytea), 'x', 3, i = 2 FROM account a, generate_series(1, 3) i WHERE a.kind <> "
	"2",
	"INSERT INTO token (account_id, kind, hash, hint, scopes, repository_id) SELECT "
	"owner_id, k, sha256(concat(id, '+', k)::bytea), 'x', 3, id FROM repository, "
	"generate_series(3, 4) k WHERE one_in(3)",
	"INSERT INTO token_limit (token_id, namespace_id, name) SELECT t.id, a.id, CASE i "
	"WHEN 0 THEN '' ELSE 'p' || i END FROM token t, account a, generate_series(0, 12) i "
	"WHERE t.limited AND a.kind <> 3 AND one_in(12)",
	"INSERT INTO token_sso (token_id, organization_id) SELECT t.id, o.id FROM token t, "
	"account o WHERE t.kind = 1 AND o.sso_required AND one_in(2)",
	/* and anonymous */
	"CREATE TEMP TABLE asker AS SELECT id AS token, account_id AS whose, repository_id "
	"IS NOT NULL AS acting, 7 AS visibilities FROM token WHERE id % 3 = 0 "
	"OR kind = 2 UNION ALL "
	"SELECT 0, 0, false, 4",
};

/* What permissions_all() and access_decide() allow. seen: also in the lists of REST, where a
 * token that acts for a repository sees what is public. */
static const char answers[] =
	"CREATE TEMP TABLE answer AS SELECT w.*, w.readable AND (NOT w.acting OR "
	"w.visibility = 2) AS seen FROM (SELECT k.token, k.whose, k.acting, p.id, "
	"p.namespace_id, p.visibility, p.repository_id, n.login || '/' || p.name COLLATE "
	"\"C\" AS path, f.role, f.visibility = 2 OR (f.state = 1 AND f.outside = 0 AND "
	"(f.visibility = 1 OR f.role > 0)) AS readable FROM asker k CROSS JOIN package p "
	"JOIN account n ON n.id = p.namespace_id CROSS JOIN LATERAL "
	"permissions_all(ARRAY[NULL]::bytea[], ARRAY[k.token], ARRAY[k.whose], ARRAY[n.login], "
	"ARRAY[p.name], ARRAY[NULL]::text[]) f WHERE p.deleted_at IS NULL AND "
	"p.published_at IS NOT NULL) w";

#define ANSWERS(what, where, order, part)                                        \
	"ARRAY(SELECT " what " FROM answer a WHERE a.token = k.token AND " where \
	" ORDER BY " order " " part ")"
#define QUERY(namespace, repository)                                              \
	"ROW(k.whose, k.token, false, " namespace ", k.visibilities, " repository \
	", NULL, NULL, NULL)::package_query"
#define FOUND_BY(word)                                                                      \
	"ROW(k.whose, k.token, false, NULL, k.visibilities, NULL, NULL, NULL, ARRAY['" word \
	"'])::package_query"
#define IN_SCOPE(role)                                                               \
	"ARRAY(SELECT p.id FROM read_scope_of(k.whose, k.token, NULL, " role ") s, " \
	"answer a JOIN package p USING (id), in_scope(s, p) WHERE a.token = 0 ORDER BY 1)"

/* Each list as an array, what it should be, and for what all. */
static const struct {
	const char *name, *list, *wanted, *of;
} lists[] = {
	{"catalog", "ARRAY(SELECT readable_catalog(k.whose, k.token, '', 1000))",
	 ANSWERS("a.path", "a.readable", "a.path", ""), "asker k"},
	{"page of the catalog", "ARRAY(SELECT readable_catalog(k.whose, k.token, l.path, 3))",
	 ANSWERS("a.path", "a.readable AND a.path > l.path", "a.path", "LIMIT 3"),
	 "asker k, (SELECT path FROM answer WHERE token = 0 AND id % 12 = 0) l"},
	{"numbered list",
	 "ARRAY(SELECT readable_packages(k.whose, k.token, n.id, k.visibilities & v::integer, "
	 "1000, 0))",
	 ANSWERS("a.id",
		 "a.seen AND a.namespace_id = n.id AND (v::integer >> a.visibility) & 1 = 1",
		 "a.id DESC", ""),
	 "asker k, account n, mod(k.token + n.id, 8) v WHERE n.kind <> 3"},
	{"page of the numbered list",
	 "(numbered_packages(k.whose, k.token, n.id, k.visibilities, 3, 2, 100)).ids",
	 ANSWERS("a.id", "a.seen AND a.namespace_id = n.id", "a.id DESC", "LIMIT 3 OFFSET 2"),
	 "asker k, account n WHERE n.kind <> 3"},
	{"list of an owner",
	 "(page_packages(" QUERY("n.id", "NULL") ", '', 0, 1000, 1000)).ids",
	 ANSWERS("a.id", "a.seen AND a.namespace_id = n.id", "a.id DESC", ""),
	 "asker k, account n WHERE n.kind <> 3"},
	{"page of the whole list",
	 "(page_packages(" QUERY("NULL", "NULL") ", '', l.id, 3, 1000)).ids",
	 ANSWERS("a.id", "a.seen AND a.id < l.id", "a.id DESC", "LIMIT 3"),
	 "asker k, (SELECT id FROM answer WHERE token = 0 AND id % 12 = 0) l"},
	{"list of a repository",
	 "(page_packages(" QUERY("NULL", "r.id") ", '', 0, 1000, 1000)).ids",
	 ANSWERS("a.id", "a.seen AND a.repository_id = r.id", "a.id DESC", ""),
	 "asker k, repository r WHERE r.id % 3 = 0"},
	{"found by a word",
	 "ARRAY(SELECT unnest((page_packages(" FOUND_BY("some") ", '', 0, 1000, 1000)).ids) "
								"ORDER BY 1)",
	 ANSWERS("a.id", "a.seen", "a.id", ""), "asker k"},
	/* The candidates decide the cursor and the length of a page. */
	{"candidates of the whole list",
	 "ARRAY(SELECT id FROM walk_packages(" QUERY("NULL",
						     "NULL") ", '', 1e9::bigint, 1000))",
	 ANSWERS("a.id", "a.seen", "a.id DESC", ""), "asker k"},
	{"candidates of an owner's list",
	 "ARRAY(SELECT id FROM walk_packages(" QUERY("n.id", "NULL") ", '', 1e9::bigint, 3))",
	 ANSWERS("a.id", "a.seen AND a.namespace_id = n.id", "a.id DESC", "LIMIT 3"),
	 "asker k, account n WHERE n.kind = 2"},
	{"candidates of a search",
	 "ARRAY(SELECT id FROM walk_packages(" FOUND_BY("so") ", 'some', l.id, 2))",
	 ANSWERS("a.id", "a.seen AND a.id > l.id", "a.id", "LIMIT 2"),
	 "asker k, (SELECT id FROM answer WHERE token = 0 AND id % 12 = 0) l"},
	{"scope", IN_SCOPE("1"), ANSWERS("a.id", "a.seen", "a.id", ""), "asker k"},
	/* when all are deleted: who was an admin restores them */
	{"scope of an admin", IN_SCOPE("3"), ANSWERS("a.id", "a.role = 3", "a.id", ""),
	 "asker k"},
	{"deleted packages", "(page_deleted(k.whose, k.token, n.id, 0, 1000, 1000)).ids",
	 ANSWERS("a.id", "a.role = 3 AND a.namespace_id = n.id", "a.id DESC", ""),
	 "asker k, account n WHERE n.kind <> 3"},
	{"role on a deleted package by its id",
	 "ARRAY[deleted_package_role(k.whose, k.token, l.namespace_id, l.id)]",
	 ANSWERS("a.role", "a.id = l.id", "a.id", ""),
	 "asker k, answer l WHERE l.token = 0 AND k.whose > 0"},
	{"role on a deleted package by its name",
	 "(SELECT ARRAY[d.role, d.id] FROM deleted_package(k.whose, k.token, l.namespace_id, "
	 "split_part(l.path, '/', 2)) d)",
	 "(SELECT ARRAY[a.role, a.id] FROM answer a WHERE a.token = k.token AND a.id = l.id)",
	 "asker k, answer l WHERE l.token = 0 AND k.whose > 0"},
};
#define LISTS	countof(lists)
#define DELETED 4 /* the last ones */

static struct pg_rows *await_rows(struct pg_tx *tx, const char *sql)
{
	pg_tx_add(tx, sql);
	if (await_pg_tx(tx) < 0)
		fail_msg("%s", sql);
	return pg_tx_rows(tx, 0);
}

/* Fails with the first caller for whom a list is not what it should be. */
static void await_agrees(struct pg_tx *tx, struct arena *a, size_t i, int seed)
{
	struct pg_rows *r =
		await_rows(tx, arena_printf(a,
					    "SELECT count(*) FILTER (WHERE l::text <> '{}'), "
					    "min(concat_ws(' ', k, 'gets', l, 'not', w)) "
					    "FILTER (WHERE l::text IS DISTINCT FROM w::text) "
					    "FROM (SELECT k, %s AS l, %s AS w FROM %s) s",
					    lists[i].list, lists[i].wanted, lists[i].of));

	if (!pg_null(r, 0, 1))
		fail_msg("world %d, %s: %s", seed, lists[i].name, pg_text(r, 0, 1));
	assert_true(pg_int(r, 0, 0) > 0);
}

static void await_world(int seed)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);

	assert_int_equal(await_pg_begin(tx), 0);
	await_rows(tx, arena_printf(a, "SELECT setseed(%d / 1000.0)", seed));
	for (size_t i = 0; i < countof(world); i++)
		await_rows(tx, world[i]);
	await_rows(tx, answers);
	await_rows(tx, "ALTER TABLE answer ADD PRIMARY KEY (token, id)");
	for (size_t i = 0; i < LISTS - DELETED; i++)
		await_agrees(tx, a, i, seed);
	await_rows(tx,
		   "UPDATE package SET deleted_at = now(), emptied = deleted_at IS NOT NULL");
	for (size_t i = LISTS - DELETED; i < LISTS; i++)
		await_agrees(tx, a, i, seed);
	arena_free(a); /* rolls back */
}

H_TEST(lists_match_per_package_permissions)
{
	const char *text = getenv("PACKHOUSE_TEST_WORLDS");
	long worlds = text != NULL ? strtol(text, NULL, 10) : 4;

	assert_in_range(worlds, 1, 1000);
	for (int seed = 1; seed <= worlds; seed++)
		await_world(seed);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(lists_match_per_package_permissions)};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
