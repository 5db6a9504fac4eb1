/* Backup verification follows an index down to every chunk of its children's layers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "metadb/cli/verify_images.h"

#define TIMES_4(text)	  text text text text
#define HEX(digit)	  TIMES_4(TIMES_4(TIMES_4(digit)))
#define BYTEA(digit)	  "\\\\x" HEX(digit)

#define COPY(table, rows) "COPY public." table " FROM stdin;\n" rows "\n\\.\n"

/* The index a lists the image b, whose layer c has the chunks d and e. */
/* clang-format off */
static const char dump[] =
	COPY("account (id, login)", "1\towner")
	COPY("package (id, namespace_id, name, deleted_at)", "2\t1\tapp\t\\N")
	COPY("manifest (id, package_id, deleted_at, digest)",
	     "3\t2\t\\N\t" BYTEA("a") "\n4\t2\t\\N\t" BYTEA("b"))
	COPY("tag (manifest_id, name)", "3\tv1")
	COPY("manifest_child (manifest_id, digest)", "3\t" BYTEA("b"))
	COPY("manifest_blob (manifest_id, digest)", "4\t" BYTEA("c"))
	COPY("blob (gen, size, lost_at, digest)", "7\t10\t\\N\t" BYTEA("c"))
	COPY("chunk (gen, len, digest)", "7\t5\t" BYTEA("d") "\n7\t5\t" BYTEA("e"));
/* clang-format on */

static json_int_t complete_images(const char *stored)
{
	FILE *chunks = fmemopen((void *)stored, strlen(stored), "r");
	FILE *sql = fmemopen((void *)dump, strlen(dump), "r");
	const char *error;
	json_t *report = verify_images(chunks, sql, &error);
	json_int_t complete = json_integer_value(json_object_get(report, "complete"));

	assert_int_equal(json_integer_value(json_object_get(report, "images")), 1);
	json_decref(report);
	fclose(chunks);
	fclose(sql);
	return complete;
}

static void index_needs_every_chunk_of_its_children(void **)
{
	assert_int_equal(complete_images("7 " HEX("d") "\n7 " HEX("e") "\n"), 1);
	assert_int_equal(complete_images("7 " HEX("d") "\n"), 0);
	/* A chunk of another generation does not count. */
	assert_int_equal(complete_images("7 " HEX("d") "\n8 " HEX("e") "\n"), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(index_needs_every_chunk_of_its_children),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
