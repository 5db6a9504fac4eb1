/*
 * A keeper selects what to delete without locks, so the function that deletes checks its
 * conditions again. Each test calls one such function after each change that must stop it.
 */
#include "metadb/core/pg_tx.h"
#include "tests/db/harness.h"

#define NOT_ADOPTED "UPDATE cluster SET adopted_system = adopted_system + 1"
#define PAUSED	    "UPDATE clock SET paused_until = 'infinity'"
#define READ_ONLY   "UPDATE registry_mode SET read_only = true"

struct deletion {
	const char *setup;   /* makes something deletable */
	const char *call;    /* deletes it */
	const char *deleted; /* a condition that is true afterward */
	const char *changes[16];
};

/* Runs the statements, evaluates the condition, and rolls everything back. */
static bool await_deletes(const struct deletion *d, const char *change)
{
	struct arena *a = arena_new();
	bool deleted = await_h_int(
		arena_printf(a, "SELECT attempt($a$%s; %s$a$, $a$%s$a$, $a$SELECT %s$a$)::int",
			     d->setup, change, d->call, d->deleted));

	arena_free(a);
	return deleted;
}

static void await_check(const struct deletion *d)
{
	assert_true(await_deletes(d, ""));
	for (const char *const *change = d->changes; *change != NULL; change++)
		if (await_deletes(d, *change))
			fail_msg("deleted after: %s", *change);
}

/* One package with one blob, and a helper that treats PH409 and PH503 as refusals. */
H_TEST(creates_the_fixture)
{
	int64_t owner = await_h_user("owner");

	await_h_user("other");
	await_h_repository(owner, "source");
	await_h_blob(owner, "app", "layer");
	await_h_sql("CREATE FUNCTION attempt(p_setup text, p_call text, p_deleted text, "
		    "OUT deleted boolean) LANGUAGE plpgsql AS $$ BEGIN "
		    "EXECUTE p_setup; "
		    "BEGIN EXECUTE p_call; "
		    "EXCEPTION WHEN SQLSTATE 'PH409' OR SQLSTATE 'PH503' THEN NULL; END; "
		    "EXECUTE p_deleted INTO deleted; RAISE SQLSTATE 'UNDO0'; "
		    "EXCEPTION WHEN SQLSTATE 'UNDO0' THEN NULL; END $$");
}

H_TEST(upload_expiry)
{
	await_check(
		&(struct deletion){"SELECT warming_start(1, 1::smallint); "
				   "UPDATE upload SET expires_at = now() - interval '1 second'",
				   "SELECT uploads_expire(10)",
				   "NOT EXISTS (SELECT FROM upload)",
				   {"UPDATE upload SET expires_at = 'infinity'", PAUSED}});
}

H_TEST(purge_of_chunks)
{
	await_check(
		&(struct deletion){"DELETE FROM package_blob; DELETE FROM blob; "
				   "UPDATE instance SET dead_at = now()",
				   "SELECT purge_finish(ARRAY[gen], '{}', '{}') FROM instance",
				   "NOT EXISTS (SELECT FROM chunk JOIN instance USING (gen))",
				   {"UPDATE instance SET dead_at = NULL", NOT_ADOPTED}});
}

/* The blob has a verified object, which keeper 1 has claimed. */
#define OBJECT                                                                                 \
	"INSERT INTO object (id, key, algorithm, digest, stored_at, verified_at, used_at, "    \
	"claimed_by) SELECT gen, 'key', algorithm, digest, now(), now(), now(), 1 FROM blob; " \
	"UPDATE blob SET object = gen; "

H_TEST(eviction_of_a_blob)
{
	await_check(&(struct deletion){
		OBJECT "UPDATE bucket_state SET evicts = true",
		"SELECT blob_evict(id, 1, id, false, now()) FROM object",
		"EXISTS (SELECT FROM instance WHERE dead_at IS NOT NULL)",
		{"UPDATE object SET claimed_by = 2", "UPDATE object SET dead_at = now()",
		 "UPDATE object SET stored_at = NULL", "UPDATE object SET verified_at = NULL",
		 "UPDATE object SET used_at = 'infinity'",
		 "INSERT INTO instance DEFAULT VALUES; UPDATE blob SET gen = lastval()",
		 "UPDATE blob SET object = NULL", "UPDATE blob SET cold = true",
		 "UPDATE blob SET lost_at = now()", "UPDATE bucket_state SET evicts = false",
		 READ_ONLY, NOT_ADOPTED}});
}

H_TEST(claim_of_a_dead_object)
{
	await_check(&(struct deletion){
		OBJECT
		"UPDATE object SET dead_at = now() - interval '1 year', claimed_by = NULL",
		"SELECT objects_claim_dead(1, '{}', '1 day', 10)",
		"claimed_by IS NOT NULL FROM object",
		{"UPDATE object SET dead_at = now()", "UPDATE object SET adopted = true",
		 "UPDATE bucket_state SET displaced = true", READ_ONLY, PAUSED, NOT_ADOPTED}});
}

H_TEST(removal_of_a_deleted_object)
{
	await_check(&(struct deletion){OBJECT "UPDATE object SET dead_at = 'epoch'",
				       "SELECT objects_forget(ARRAY[id], '{0}') FROM object",
				       "NOT EXISTS (SELECT FROM object)",
				       {"UPDATE object SET dead_at = now()"}});
}

H_TEST(detaching_an_object)
{
	await_check(&(struct deletion){OBJECT,
				       "SELECT objects_detach(10)",
				       "NOT EXISTS (SELECT FROM object)",
				       {"UPDATE blob SET cold = true", NOT_ADOPTED}});
}

#define MANIFEST(bytes)                                                                 \
	"INSERT INTO manifest (package_id, algorithm, digest, kind, media_type, size, " \
	"pushed_by, bytes) SELECT id, 1, sha256('" bytes                                \
	"'), 1, 'x', 1, publisher_id, '" bytes "' FROM package; "
#define TAG(bytes)                                                     \
	"INSERT INTO tag (package_id, name, manifest_id, updated_by) " \
	"SELECT package_id, 'v1', id, pushed_by FROM manifest WHERE bytes = '" bytes "'; "

/* An image, and the arguments that describe its evaluation. */
#define IMAGE                                                                               \
	MANIFEST("image")                                                                   \
	TAG("image")                                                                        \
	"CREATE TABLE seen AS SELECT package_id, id, retention_stamp(package_id) AS stamp " \
	"FROM manifest; "
#define EVALUATION "stamp, 'v1', extract(epoch FROM now())::bigint, 0"

/* test_retention_exemptions.c has the conditions that also apply to rules. */
H_TEST(bulk_deletion_of_an_image)
{
	await_check(&(struct deletion){
		IMAGE,
		"SELECT image_delete(NULL, package_id, id, 1::smallint, true, " EVALUATION
		", NULL, 10) FROM seen",
		"deleted_at IS NOT NULL FROM manifest",
		{"UPDATE package SET namespace_id = a.id FROM account a WHERE login = 'other'",
		 "INSERT INTO package_retention SELECT id, '{v1}', '{v1}' FROM package; "
		 "UPDATE seen SET stamp = retention_stamp(package_id)",
		 PAUSED, NOT_ADOPTED}});
}

/* The image and its part are deleted; the part's referrer remains. */
#define PARTS                                                                         \
	MANIFEST("image")                                                             \
	MANIFEST("part")                                                              \
	MANIFEST("referrer")                                                          \
	"UPDATE manifest SET deleted_at = now() WHERE bytes <> 'referrer'; "          \
	"UPDATE manifest SET subject_algorithm = 1, subject_digest = sha256('part') " \
	"WHERE bytes = 'referrer'"
#define DELETE_PARTS                                                                    \
	"SELECT cardinality(image_delete_parts(NULL, i.package_id, i.id, ARRAY[p.id], " \
	"NULL, 10)) FROM manifest i, manifest p WHERE i.bytes = 'image' AND p.bytes = 'part'"

H_TEST(deletion_of_remaining_parts)
{
	await_check(&(struct deletion){
		PARTS,
		DELETE_PARTS,
		"deleted_at IS NOT NULL FROM manifest WHERE bytes = 'referrer'",
		{"UPDATE manifest SET deleted_at = NULL WHERE bytes = 'image'",
		 "UPDATE manifest SET deleted_at = NULL WHERE bytes = 'part'", NOT_ADOPTED}});
}

/* The package belongs to a cache, which keeper 1 is scanning. */
#define CACHE                                                                             \
	"INSERT INTO remote (account_id, mode, creator_id, url) "                         \
	"SELECT namespace_id, 1, namespace_id, 'https://upstream.example' FROM package; " \
	"INSERT INTO cache_eviction (remote_id, keeper) SELECT id, 1 FROM remote; "       \
	"UPDATE package SET created_at = now() - interval '1 hour'; "

H_TEST(eviction_of_a_cached_image)
{
	await_check(&(struct deletion){
		CACHE IMAGE,
		"SELECT cache_image_evict(1, (SELECT id FROM remote), 1, true, "
		"package_id, id, " EVALUATION ", 10) FROM seen",
		"deleted_at IS NOT NULL FROM manifest",
		{"UPDATE cache_eviction SET keeper = 2", "UPDATE remote SET version = 2",
		 "UPDATE remote SET active = false",
		 PAUSED "; UPDATE seen SET stamp = retention_stamp(package_id)"}});
}

H_TEST(eviction_of_an_empty_package)
{
	await_check(&(struct deletion){
		CACHE,
		"SELECT cache_package_evict(id) FROM package",
		"purged_at IS NOT NULL FROM package",
		{"DELETE FROM remote", "UPDATE package SET created_at = now()",
		 "UPDATE package SET visibility = 2",
		 "UPDATE package SET (repository_id, linked_by) = "
		 "(SELECT id, 3 FROM repository)",
		 MANIFEST("restorable") "UPDATE manifest SET deleted_at = now()",
		 "INSERT INTO fill (remote_id, package_id, algorithm, digest, size, "
		 "claimed_until) "
		 "SELECT 1, id, 1, sha256(''), 1, 'infinity' FROM package",
		 "INSERT INTO package_grant SELECT p.id, a.id, 1 FROM package p, account a "
		 "WHERE a.login = 'other'",
		 "INSERT INTO team (organization_id, slug, name) SELECT namespace_id, 't', 't' "
		 "FROM package; INSERT INTO package_team "
		 "SELECT p.id, t.id, 1 FROM package p, team t",
		 "INSERT INTO package_actions "
		 "SELECT p.id, r.id, 1 FROM package p, repository r",
		 "INSERT INTO package_codespace SELECT p.id, r.id FROM package p, repository r",
		 "INSERT INTO package_readme SELECT id, 'text' FROM package",
		 "INSERT INTO package_retention SELECT id, '{}', '{}' FROM package",
		 "INSERT INTO retention_hold "
		 "SELECT id, 1, sha256(''), 'c', 'infinity' FROM package",
		 "INSERT INTO quota SELECT 1, id, 1000 FROM package", PAUSED}});
}

static void delete_or_commit(void *arg)
{
	struct pg_tx **tx = arg;

	if (*tx == NULL) {
		assert_int_equal(await_h_int(DELETE_PARTS), 0);
	} else {
		await_h_lock_wait();
		assert_int_equal(await_pg_commit(*tx), 0);
	}
}

/* This test commits its rows, so it is the last one. */
H_TEST(part_that_is_tagged_while_its_deletion_waits_is_kept)
{
	struct arena *a = arena_new();
	struct pg_tx *tx[2] = {NULL, pg_tx_new(h_db, a, PG_WRITE)};

	await_h_sql("DO $$ BEGIN " PARTS "; END $$");
	assert_int_equal(await_pg_begin(tx[1]), 0);
	pg_tx_add(tx[1], "SELECT FROM manifest WHERE bytes = 'referrer' FOR KEY SHARE");
	pg_tx_add(tx[1], TAG("referrer"));
	assert_int_equal(await_pg_tx(tx[1]), 0);
	await_h_all(delete_or_commit, tx, sizeof(tx[0]), 2);
	arena_free(a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(creates_the_fixture),
		cmocka_unit_test(upload_expiry),
		cmocka_unit_test(purge_of_chunks),
		cmocka_unit_test(eviction_of_a_blob),
		cmocka_unit_test(claim_of_a_dead_object),
		cmocka_unit_test(removal_of_a_deleted_object),
		cmocka_unit_test(detaching_an_object),
		cmocka_unit_test(bulk_deletion_of_an_image),
		cmocka_unit_test(deletion_of_remaining_parts),
		cmocka_unit_test(eviction_of_a_cached_image),
		cmocka_unit_test(eviction_of_an_empty_package),
		cmocka_unit_test(part_that_is_tagged_while_its_deletion_waits_is_kept),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
