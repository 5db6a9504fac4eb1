/* The limits and retries of a worker's pull records. This program plays the database. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/registry/pull_recorder.h"
#include "metadb/registry/lookups.h"
#include "proto/async/task.h"

static json_t *stored;
static const char *gap;

/* Fails on the first attempt at each batch. */
int await_pull_records_append(struct metadb *, const struct pull_batch *b)
{
	static int calls;

	assert_int_equal(b->number, calls / 2);
	if (calls++ % 2 == 0)
		return ERR_UNKNOWN_OUTCOME;
	if (b->records != NULL)
		stored = json_loads(b->records, 0, NULL);
	gap = b->gap;
	return 0;
}

static void pull(struct pull_recorder *r, int64_t account, int64_t package, int client)
{
	char subject[2000] = "";
	struct caller who = {.account_id = account, .token_id = account != 0 ? client : 0};
	struct request rq = {.caller = &who,
			     .subject = memset(subject, 's', sizeof(subject) - 1),
			     .client = {.address = "::1", .net = {{{(uint64_t)client, 0}}}}};

	pull_recorder_add(r, &rq, package, &(struct digest){.algorithm = DIGEST_SHA512}, "v1",
			  true);
}

static json_int_t pulls_of(int64_t account, bool merged)
{
	json_int_t sum = 0;
	json_t *record;
	size_t i;

	json_array_foreach(stored, i, record)
		if (json_integer_value(json_object_get(record, "account")) == account &&
		    (json_object_get(record, "token") == NULL) == merged)
			sum += json_integer_value(json_object_get(record, "pulls"));
	return sum;
}

static void floods_do_not_hide_other_accounts(void **)
{
	struct loop *loop = loop_new();
	struct pull_recorder *r = pull_recorder_new(loop, NULL, true);

	for (int n = 1; n <= 2 * PULL_ENTRIES; n++) {
		pull(r, 0, 1, n);
		pull(r, 1, n, n);
	}
	for (int n = 1; n <= 500; n++)
		pull(r, 2, 1, n);
	for (int n = 1; n <= PULL_ENTRIES; n++)
		pull(r, 2 + n, 1, 1);
	while (!pull_recorder_drained(r))
		loop_turn(loop, 1);
	assert_int_equal(json_array_size(stored), PULL_ENTRIES);
	assert_int_equal(pulls_of(0, false) + pulls_of(0, true), 2 * PULL_ENTRIES);
	assert_int_equal(pulls_of(2, false), 500);
	assert_string_equal(gap, "overflow");
	json_decref(stored);
	pull_recorder_free(r);
	loop_free(loop);
	task_shutdown();
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(floods_do_not_hide_other_accounts)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
