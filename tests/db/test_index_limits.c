/* Limits on nested indexes, and the cost of queries over indexes that were stored without them.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/core/pg_tx.h"
#include "metadb/registry/manifests.h"
#include "metadb/retention/evaluate.h"
#include "proto/base/metrics.h"
#include "tests/db/harness.h"

static struct actor owner;

static struct digest digest_number(int number)
{
	char text[16];

	snprintf(text, sizeof(text), "%d", number);
	return h_digest(text);
}

/* Pushes index `number`, which lists the `count` indexes from `first` on. */
static int await_push(const char *package, int number, int first, int count, bool sparse)
{
	struct arena *a = arena_new();
	struct digest *children = arena_alloc(a, ((size_t)count + 1) * sizeof(*children));
	struct manifest_new m = {.media_type = MEDIA_OCI_INDEX,
				 .kind = MANIFEST_INDEX,
				 .target = {.namespace_id = owner.account_id, .name = package},
				 .digest = digest_number(number),
				 .bytes = {"{}", 2},
				 .children = children,
				 .children_count = (size_t)count,
				 .sparse = sparse};
	struct manifest_put put;
	int rc;

	for (int i = 0; i < count; i++)
		children[i] = digest_number(first + i);
	rc = await_manifest_put(h_db, a, &owner, &m, &put);
	arena_free(a);
	return rc;
}

/* Stores indexes 1 to `count` without any check. Index p lists index c if `lists` is true. */
static int64_t await_store(const char *package, int count, const char *lists)
{
	struct arena *a = arena_new();
	int64_t id;

	assert_int_equal(await_push(package, 1, 0, 0, false), 0);
	id = await_h_int("SELECT max(id) FROM package");
	await_h_sql(arena_printf(
		a,
		"INSERT INTO manifest (package_id, algorithm, digest, kind, media_type, size, "
		"pushed_by, bytes, variety) SELECT %lld, 1, sha256(i::text::bytea), 2, "
		"'x', 2, 1, "
		"'{}', 2 FROM generate_series(2, %d) i",
		(long long)id, count));
	await_h_sql(arena_printf(
		a,
		"INSERT INTO manifest_child SELECT m.id, m.package_id, 1, "
		"sha256(c::text::bytea) "
		"FROM generate_series(1, %d) p CROSS JOIN LATERAL generate_series(1, p - 1) c "
		"CROSS JOIN LATERAL (SELECT * FROM manifest WHERE package_id = %lld "
		"AND algorithm = 1 "
		"AND digest = sha256(p::text::bytea) LIMIT 1) m WHERE %s",
		count, (long long)id, lists));
	arena_free(a);
	return id;
}

H_TEST(depth_is_limited_in_any_order_of_pushes)
{
	owner.account_id = await_h_user("owner");
	for (int i = 1; i <= 17; i++) {
		int expected = i <= 16 ? 0 : ERR_LIMIT;

		assert_int_equal(await_push("up", i, i - 1, i > 1, false), expected);
		assert_int_equal(await_push("sparse-up", i, i - 1, i > 1, true), expected);
		assert_int_equal(await_push("sparse-down", i, i + 1, 1, true), expected);
	}
}

H_TEST(entries_of_nested_indexes_are_limited)
{
	await_store("entries", 301, "p > 100 AND c <= 100");
	assert_int_equal(await_push("entries", 1000, 101, 198, false),
			 0); /* 198 * 101 entries */
	assert_int_equal(await_push("entries", 1001, 101, 199, false), ERR_LIMIT);
}

#define VERSIONS "ARRAY(SELECT list_versions(last_package(), false, 1000, 0))"
#define IMAGES(parts) \
	"SELECT image_versions(last_package(), " VERSIONS ", now(), 'infinity', " parts ")"

/* Each of 120 indexes lists all earlier ones: 7,140 entries, and 2^118 paths. */
H_TEST(queries_over_dense_indexes_are_bounded)
{
	const int64_t entries = 7140;
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);

	await_store("dense", 120, "true");
	assert_int_equal(await_push("dense", 120, 1, 119, false),
			 0); /* it can still be tagged */
	await_h_sql("CREATE FUNCTION last_package() RETURNS bigint STABLE LANGUAGE sql "
		    "AS 'SELECT max(id) FROM package'");
	assert_int_equal(await_pg_begin(tx), 0);
	await_h_cheap(tx, "SELECT version_facts(v) FROM unnest(" VERSIONS ") v", 120,
		      120 * 700);
	await_h_cheap(tx, "SELECT version_needed(v, '{}') FROM unnest(" VERSIONS ") v", 120,
		      120 * 10);
	await_h_cheap(tx, IMAGES("false"), 120, 3 * entries);
	await_h_cheap(tx, IMAGES("true"), 4, 12 * entries); /* the statement ends early */
	pg_tx_add(tx, "UPDATE manifest SET deferred_at = now() WHERE id = ANY ((" VERSIONS
		      ")[2:])");
	assert_int_equal(await_pg_tx(tx), 0);
	await_h_cheap(tx,
		      "SELECT version_remove(NULL, last_package(), (" VERSIONS ")[1], "
		      "0::smallint, true, false, '{}')",
		      121, 20 * entries);
	assert_int_equal(await_pg_commit(tx), 0);
	arena_free(a);
}

static int64_t statements(void)
{
	char *text, *count;
	size_t len;
	FILE *out = open_memstream(&text, &len);
	int64_t n;

	metrics_print(out, "packhouse_process");
	fclose(out);
	count = strstr(text, "packhouse_process_database_seconds_count");
	n = strtoll(strchr(count, ' '), NULL, 10);
	free(text);
	return n;
}

/* Each statement that looks for dependent versions reads all children of the index. */
H_TEST(preview_of_a_wide_index_takes_few_statements)
{
	int64_t package = await_store("wide", 1001, "p = 1001"), before;
	struct retention_image index = {.id = await_h_int("SELECT max(id) FROM manifest")};
	struct retention_freed freed;

	before = statements();
	assert_int_equal(await_retention_freed(h_db, package,
					       &(const struct retention_image *){&index}, 1,
					       &freed),
			 0);
	assert_int_equal(freed.versions, 1001);
	assert_in_range(statements() - before, 1, 85);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(depth_is_limited_in_any_order_of_pushes),
		cmocka_unit_test(entries_of_nested_indexes_are_limited),
		cmocka_unit_test(queries_over_dense_indexes_are_bounded),
		cmocka_unit_test(preview_of_a_wide_index_takes_few_statements),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
