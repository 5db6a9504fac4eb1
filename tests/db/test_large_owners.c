/*
 * Deleting and transferring repositories and accounts that have more packages than one
 * transaction processes.
 */
#include <string.h>

#include "metadb/accounts/account_changes.h"
#include "metadb/accounts/repository_access.h"
#include "metadb/cluster/collect.h"
#include "metadb/core/pg_tx.h"
#include "metadb/packages/package_access.h"
#include "metadb/packages/package_detail.h"
#include "metadb/packages/package_settings.h"
#include "tests/db/harness.h"

#define MANY  720
#define BATCH 500 /* that a request lets go of itself */

static struct arena *mem;
static int64_t ann, bea, carl, org;
static struct actor as_ann, as_carl;

/* ann owns org, bea is a member. carl is none, but an admin of each repository below. */
H_TEST(set_up_accounts)
{
	struct account made;

	ann = await_h_user("ann");
	bea = await_h_user("bea");
	carl = await_h_user("carl");
	as_ann.account_id = ann;
	as_carl.account_id = carl;
	assert_int_equal(await_organization_create(h_db, mem, NULL, "org", NULL, "ann", &made),
			 0);
	org = made.id;
	assert_int_equal(await_membership_set(h_db, NULL, org, bea, MEMBERSHIP_MEMBER), 0);
}

static int64_t await_number(const char *sql, long long one)
{
	return await_h_int(arena_printf(mem, sql, one));
}

/* With packages NAME-1, … that inherit from it, and as many others that list it. */
static int64_t await_repository_with(int64_t owner, const char *name, int count)
{
	int64_t id = await_h_repository(owner, name);

	assert_int_equal(await_collaborator_set(h_db, &as_ann, id, "carl", REPOSITORY_ADMIN),
			 REPOSITORY_DONE);
	await_h_sql(arena_printf(
		mem,
		"WITH p AS (INSERT INTO package (namespace_id, name, publisher_id, "
		"published_at, repository_id, linked_by, linked_at, inherits) "
		"SELECT %lld, '%s-' || i, %lld, now(), %lld, 3, now(), true "
		"FROM generate_series(1, %d) i RETURNING id), "
		"q AS (INSERT INTO package (namespace_id, name, publisher_id, published_at) "
		"SELECT %lld, '%s-list-' || i, %lld, now() FROM generate_series(1, %d) i "
		"RETURNING id) "
		"INSERT INTO package_actions SELECT id, %lld, 3 FROM p UNION ALL "
		"SELECT id, %lld, 2 FROM q",
		(long long)owner, name, (long long)ann, (long long)id, count, (long long)owner,
		name, (long long)ann, count, (long long)id, (long long)id));
	return id;
}

static int64_t await_linked(int64_t repository)
{
	return await_number("SELECT count(*) FROM package WHERE repository_id = %lld",
			    repository);
}

/* A package that is still linked to it. */
static int64_t await_one_linked(int64_t repository)
{
	return await_number("SELECT max(id) FROM package WHERE repository_id = %lld",
			    repository);
}

static int await_role(int64_t person, int64_t package)
{
	return (int)await_h_int(arena_printf(
		mem,
		"SELECT r.role FROM package p JOIN account n ON n.id = p.namespace_id "
		"CROSS JOIN LATERAL person_rights(%lld, NULL, NULL, n.id, n.kind, n.creators, "
		"p.id, true, p.inherits, p.repository_id, p.visibility) r WHERE p.id = %lld",
		(long long)person, (long long)package));
}

/* All that is left to keepers. */
static void await_keepers(void)
{
	struct collected c = {.seen = 1};

	for (int i = 0; i < 1000 && c.seen > 0; i++) {
		assert_int_equal(await_accounts_collect(h_db, &c), 0);
		assert_true(c.gone <= 2 * COLLECT_BATCH);
	}
	assert_int_equal(c.seen, 0);
}

/* Names of org's packages that bea reads and that begin so; by the catalog, and by pages. */
static int64_t await_read_by_bea(const char *prefix)
{
	int64_t names = await_h_int(arena_printf(
		mem,
		"SELECT count(*) FROM readable_names(%lld, NULL, %lld, '', 100000) n "
		"WHERE n LIKE '%s-%%'",
		(long long)bea, (long long)org, prefix));

	assert_int_equal(await_h_int(arena_printf(
				 mem,
				 "SELECT count(*) FROM readable_packages(%lld, NULL, %lld, 7, "
				 "100000, 0) l JOIN package p ON p.id = l "
				 "WHERE p.name LIKE '%s-%%'",
				 (long long)bea, (long long)org, prefix)),
			 names);
	return names;
}

/* Of those that inherited; carl, who deleted the repository, is no member any more. */
static void await_ended(const char *name, int64_t repository, int64_t admin)
{
	assert_int_equal(await_linked(repository), 0);
	assert_int_equal(await_number("SELECT (SELECT count(*) FROM package_actions WHERE "
				      "repository_id = r.id) + (SELECT count(*) FROM "
				      "package_codespace WHERE repository_id = r.id) "
				      "FROM repository r WHERE r.id = %lld AND NOT r.releasing",
				      repository),
			 0);
	assert_int_equal(
		await_h_int(arena_printf(
			mem,
			"SELECT count(*) FROM package p JOIN package_grant g ON "
			"g.package_id = p.id WHERE p.name LIKE '%s-%%' AND g.account_id = %lld "
			"AND g.role = 3 AND NOT p.inherits AND p.unlinked_at IS NOT NULL",
			name, (long long)admin)),
		MANY);
	assert_int_equal(await_number("SELECT count(*) FROM audit WHERE "
				      "action = 'package.unlink' "
				      "AND detail ->> 'repository' = '%lld'",
				      repository),
			 MANY);
}

/* A keeper that is killed has done some batches, and nothing of the next. */
H_TEST(large_repository_deletion_takes_effect_immediately)
{
	int64_t id = await_repository_with(org, "large", MANY), package, again;
	json_t *detail;
	struct collected c;

	assert_int_equal(await_read_by_bea("large"), MANY);
	assert_int_equal(await_repository_delete(h_db, &as_carl, id), REPOSITORY_DONE);
	assert_int_equal(await_linked(id), MANY - BATCH);
	assert_int_equal(await_accounts_collect(h_db, &c), 0);
	assert_int_equal(c.seen, 1);
	assert_int_equal(c.gone, COLLECT_BATCH);
	/* The remaining links grant nothing, and appear to be removed. */
	package = await_one_linked(id);
	assert_int_equal(await_role(bea, package), 0);
	assert_int_equal(await_role(carl, package), 0);
	assert_int_equal(await_read_by_bea("large"), 0);
	assert_int_equal(await_package_detail(h_db, mem, package,
					      (struct package_viewer){.site_admin = true},
					      &detail),
			 0);
	assert_true(json_is_null(json_object_get(detail, "repository.id")));
	assert_false(row_bool(detail, "inherits"));
	/* Its name is free; a link to the new one stays. */
	again = await_h_repository(org, "large");
	assert_int_equal(await_package_link(h_db, &as_ann, package, "org", "large"), 0);
	await_keepers();
	assert_int_equal(await_linked(again), 1);
	assert_int_equal(await_package_unlink(h_db, &as_ann, package), 0);
	await_ended("large", id, carl);
}

/* A change to a package that the keeper has not reached yet unlinks it first. */
H_TEST(settings_do_not_wait_for_the_keeper)
{
	int64_t id = await_repository_with(org, "waiting", BATCH + 5), package;
	struct db_page list;

	assert_int_equal(await_repository_delete(h_db, &as_ann, id), REPOSITORY_DONE);
	package = await_one_linked(id);
	assert_int_equal(await_package_grant_set(h_db, &as_ann, package, "bea", ROLE_WRITE), 0);
	assert_int_equal(await_role(bea, package), ROLE_WRITE);
	assert_int_equal(await_linked(id), 4);
	await_keepers();
	assert_int_equal(await_role(bea, package), ROLE_WRITE);
	assert_int_equal(await_package_people(h_db, mem, package,
					      (struct package_part){.limit = 10}, &list),
			 0);
	assert_int_equal(list.total, 2);
}

/* A former member gets no role, however late the unlink happens. */
H_TEST(former_member_gets_no_packages)
{
	int64_t dora = await_h_user("dora");
	int64_t id = await_repository_with(org, "left", BATCH + 5);
	struct actor as_dora = {.account_id = dora};

	assert_int_equal(await_membership_set(h_db, NULL, org, dora, MEMBERSHIP_OWNER), 0);
	assert_int_equal(await_repository_delete(h_db, &as_dora, id), REPOSITORY_DONE);
	assert_int_equal(await_membership_set(h_db, NULL, org, dora, MEMBERSHIP_NONE), 0);
	await_keepers();
	assert_int_equal(await_linked(id), 0);
	assert_int_equal(
		await_number("SELECT count(*) FROM package_grant WHERE account_id = %lld",
			     dora),
		0);
}

/* All that a repository is, except what a transfer changes. */
static const char *await_columns(const char *owner, const char *name)
{
	struct pg_tx *tx = pg_tx_new(h_db, mem, PG_READ);

	pg_tx_add(tx, arena_printf(mem,
				   "SELECT (to_jsonb(r) - '{id,public_id,owner_id,updated_at,"
				   "url}'::text[])::text FROM repository r JOIN account o "
				   "ON o.id = r.owner_id WHERE o.login = '%s' "
				   "AND r.name = '%s' AND r.deleted_at IS NULL",
				   owner, name));
	assert_int_equal(await_pg_tx(tx), 0);
	return arena_strdup(mem, pg_text(pg_tx_rows(tx, 0), 0, 0));
}

H_TEST(large_repository_is_transferred)
{
	int64_t id = await_repository_with(org, "moving", MANY), package, taken;
	struct repository r;
	const char *before;

	await_h_sql("UPDATE repository SET description = 'd', homepage = 'h', readme = 'r', "
		    "kept = '{\"a\": 1}' WHERE key = 'moving'");
	before = await_columns("org", "moving");
	taken = await_h_repository(ann, "taken");
	assert_int_equal(await_repository_transfer(h_db, &as_ann, id, "ann", "taken"),
			 REPOSITORY_NAME_TAKEN);
	assert_int_equal(await_linked(id), MANY);
	assert_true(taken > id);
	assert_int_equal(await_repository_transfer(h_db, &as_ann, id, "ann", NULL),
			 REPOSITORY_DONE);
	assert_string_equal(await_columns("ann", "moving"), before);
	assert_int_equal(await_repository_find(h_db, mem, carl, "ann", "moving", &r), 0);
	assert_int_equal(r.public_id, id);
	assert_int_equal(r.role, REPOSITORY_ADMIN);
	package = await_one_linked(id);
	assert_int_equal(await_role(carl, package), 0);
	assert_int_equal(await_role(bea, package), 0);
	/* The former name leads to it. */
	assert_int_equal(await_h_int("SELECT repository_id FROM repository_alias "
				     "WHERE key = 'moving'"),
			 r.id);
	/* Back before the keeper came: what was linked before is still not. */
	assert_int_equal(await_repository_transfer(h_db, &as_ann, r.id, "org", NULL),
			 REPOSITORY_DONE);
	assert_int_equal(await_repository_find(h_db, mem, carl, "org", "moving", &r), 0);
	assert_int_equal(r.public_id, id);
	assert_int_equal(await_role(carl, package), 0);
	assert_int_equal(await_package_link(h_db, &as_ann, package, "org", "moving"), 0);
	await_keepers();
	assert_int_equal(await_linked(r.id), 1);
	assert_int_equal(await_package_unlink(h_db, &as_ann, package), 0);
	await_ended("moving", id, ann);
}

/* What a statement reads and writes. */
struct work {
	int64_t read;
	int64_t written;
};

static struct work await_work(struct pg_tx *tx)
{
	struct pg_rows *r;

	pg_tx_add(
		tx,
		"SELECT sum(seq_tup_read + coalesce(idx_tup_fetch, 0))::bigint, "
		"sum(n_tup_ins + n_tup_upd + n_tup_del)::bigint FROM pg_stat_xact_user_tables");
	assert_int_equal(await_pg_tx(tx), 0);
	r = pg_tx_rows(tx, 0);
	return (struct work){pg_int(r, 0, 0), pg_int(r, 0, 1)};
}

/*
 * Without reading a small table whole because that is cheaper: only what no index leads to is
 * read that way.
 */
static void await_index_plans(struct pg_tx *tx)
{
	pg_tx_add(tx, "SET LOCAL enable_seqscan = off");
	pg_tx_add(tx, "DISCARD PLANS");
	assert_int_equal(await_pg_tx(tx), 0);
}

static struct work await_measured(const char *sql)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);
	struct work before, after;

	assert_int_equal(await_pg_begin(tx), 0);
	await_index_plans(tx);
	before = await_work(tx);
	pg_tx_add(tx, sql);
	assert_int_equal(await_pg_tx(tx), 0);
	after = await_work(tx);
	assert_int_equal(await_pg_commit(tx), 0);
	arena_free(a);
	return (struct work){after.read - before.read, after.written - before.written};
}

/* The same for twice as many packages; a few rows are read to find the end of something. */
static void assert_alike(const char *what, struct work one, struct work other)
{
	if (other.written > one.written + 20 || other.read > one.read + one.read / 20 + 100)
		fail_msg("%s: %lld rows read and %lld written, then %lld and %lld", what,
			 (long long)one.read, (long long)one.written, (long long)other.read,
			 (long long)other.written);
}

/*
 * An organization with a team and a robot, and a user. Each owner has `count` packages with
 * grants.
 */
static void await_owner(const char *login, int count)
{
	struct account made;
	int64_t owner, user = await_h_user(arena_printf(mem, "%s-user", login));

	assert_int_equal(await_organization_create(h_db, mem, NULL, login, NULL, "ann", &made),
			 0);
	owner = made.id;
	await_repository_with(owner, "repository", count);
	await_h_sql(arena_printf(
		mem,
		"INSERT INTO package (namespace_id, name, publisher_id, published_at) "
		"SELECT %lld, 'p' || i, %lld, now() FROM generate_series(1, %d) i",
		(long long)user, (long long)user, count));
	await_h_sql(arena_printf(
		mem,
		"WITH t AS (INSERT INTO team (organization_id, slug, name) "
		"VALUES (%lld, 'team', 'team') RETURNING id), b AS (INSERT INTO account "
		"(kind, login, organization_id) VALUES (3, '%s+bot', %lld) RETURNING id), "
		"g AS (INSERT INTO package_grant (package_id, account_id, role) "
		"SELECT p.id, a.id, 3 FROM package p, (SELECT %lld AS id UNION ALL "
		"SELECT id FROM b) a WHERE p.namespace_id IN (%lld, %lld)) "
		"INSERT INTO package_team (package_id, team_id, role) "
		"SELECT p.id, t.id, 2 FROM t, package p WHERE p.namespace_id = %lld",
		(long long)owner, login, (long long)owner, (long long)user, (long long)owner,
		(long long)user, (long long)owner));
}

H_TEST(no_statement_grows_with_the_packages)
{
	static const char *const statements[] = {
		"SELECT repository_transfer((%lld, NULL, NULL, NULL)::actor, r.id, 'ann', "
		"'from-%s') FROM repository r JOIN account o ON o.id = r.owner_id "
		"WHERE o.login = '%s' AND r.deleted_at IS NULL",
		"SELECT repository_delete((%lld, NULL, NULL, NULL)::actor, r.id) "
		"FROM repository r WHERE r.key = 'second-%s' AND '%s' <> ''",
		"SELECT robot_delete((%lld, NULL, NULL, NULL)::actor, b.organization_id, b.id) "
		"FROM account b WHERE b.login = '%s+bot' AND '%s' <> ''",
		"SELECT organization_delete((%lld, NULL, NULL, NULL)::actor, o.id) "
		"FROM account o WHERE o.login = '%s' AND '%s' <> ''",
		"SELECT status FROM account o, user_delete((nullif(%lld, 0) * NULL, NULL, "
		"NULL, NULL)::actor, o.id) WHERE o.login = '%s-user' AND '%s' <> ''",
		"SELECT seen FROM accounts_collect(200) WHERE %lld > 0 AND '%s' <> '%s-'",
	};
	const char *const owners[] = {"small", "double"};
	struct work w[2];

	for (int i = 0; i < 2; i++) {
		await_owner(owners[i], (BATCH + 20) * (i + 1));
		await_repository_with(org, arena_printf(mem, "second-%s", owners[i]),
				      (BATCH + 20) * (i + 1));
	}
	await_h_sql("ANALYZE");
	for (size_t k = 0; k < countof(statements); k++) {
		for (int i = 0; i < 2; i++)
			w[i] = await_measured(arena_printf(mem, statements[k], (long long)ann,
							   owners[i], owners[i]));
		assert_true(w[0].written > 200);
		assert_alike(statements[k], w[0], w[1]);
	}
	await_keepers();
	assert_int_equal(
		await_h_int("SELECT count(*) FROM package p JOIN account n "
			    "ON n.id = p.namespace_id WHERE n.deleted_at IS NOT NULL "
			    "AND (p.deleted_at IS NULL OR p.repository_id IS NOT NULL)"),
		0);
	assert_int_equal(await_h_int("SELECT (SELECT count(*) FROM team) + (SELECT count(*) "
				     "FROM package_grant g JOIN account a ON a.id = "
				     "g.account_id WHERE a.deleted_at IS NOT NULL)"),
			 0);
}

static int setup(void **state)
{
	mem = arena_new();
	return h_setup(state);
}

static int teardown(void **state)
{
	arena_free(mem);
	return h_teardown(state);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(set_up_accounts),
		cmocka_unit_test(large_repository_deletion_takes_effect_immediately),
		cmocka_unit_test(settings_do_not_wait_for_the_keeper),
		cmocka_unit_test(former_member_gets_no_packages),
		cmocka_unit_test(large_repository_is_transferred),
		cmocka_unit_test(no_statement_grows_with_the_packages),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
