/* A LIST waits for earlier writes, and until its epoch is stored on disk. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/daemon/fence.h"

struct answer {
	struct fence_list list;
	int count;
	int rc;
};

static void on_done(struct fence_list *l, int rc)
{
	struct answer *a = (struct answer *)((char *)l - offsetof(struct answer, list));

	a->count++;
	a->rc = rc;
}

static void a_list_waits_for_writes_before_it(void **)
{
	struct fence_write hashed = {}, elsewhere = {}, wide = {}, later = {};
	struct answer a = {.count = 0}, at_once = {.count = 0};
	struct fence f;

	fence_init(&f, 1);
	fence_write_begin(&f, &hashed, 7, 7);
	fence_write_begin(&f, &elsewhere, 9, 9);
	fence_write_begin(&f, &wide, 0, 100);
	fence_list_wait(&f, &a.list, 5, 8, 1, on_done);
	fence_list_wait(&f, &at_once.list, 200, 210, 1, on_done);
	assert_int_equal(at_once.count, 1);
	fence_write_begin(&f, &later, 7, 7);
	fence_write_end(&f, &hashed);
	assert_int_equal(a.count, 0);
	fence_write_end(&f, &wide);
	assert_int_equal(a.count, 1);
	assert_int_equal(a.rc, 0);
	fence_write_end(&f, &later);
	fence_write_end(&f, &elsewhere);
	fence_write_end(&f, &elsewhere); /* ended already */
	assert_int_equal(a.count, 1);
}

static void a_list_waits_for_its_epoch(void **)
{
	struct answer old = {.count = 0}, new = {.count = 0}, failed = {.count = 0};
	struct fence f;

	fence_init(&f, 4);
	fence_list_wait(&f, &old.list, 1, 1, 4, on_done);
	fence_list_wait(&f, &new.list, 1, 1, 5, on_done);
	fence_list_wait(&f, &failed.list, 1, 1, 6, on_done);
	assert_int_equal(old.count, 1);
	assert_int_equal(new.count, 0);
	fence_stored(&f, 5, 0);
	assert_int_equal(new.count, 1);
	assert_int_equal(new.rc, 0);
	assert_int_equal(failed.count, 0);
	fence_stored(&f, 6, -5);
	assert_int_equal(failed.count, 1);
	assert_int_equal(failed.rc, -5);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_list_waits_for_writes_before_it),
		cmocka_unit_test(a_list_waits_for_its_epoch),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
