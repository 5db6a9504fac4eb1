/*
 * The limit on concurrent Markdown conversions. A request holds its slot until its arena is
 * freed. The clock, the converter and the responses are mocks.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/text/markdown.h"
#include "proto/async/task.h"

static struct task_caller caller;
static int64_t now_ms;
static struct arena *ends_during_wait;
static int conversions, retry_headers;

/* The linker redirects these functions of the event loop to the mocks. */
struct task_caller *mock_caller(void) __asm__("__wrap_task_caller");
int64_t mock_now_ms(void) __asm__("__wrap_clock_now_ms");
int mock_sleep(int64_t ms) __asm__("__wrap_await_sleep");
int mock_compute(size_t bytes, void (*run)(void *), void *arg) __asm__("__wrap_await_compute");

struct task_caller *mock_caller(void)
{
	return &caller;
}

int64_t mock_now_ms(void)
{
	return now_ms;
}

int mock_sleep(int64_t ms)
{
	now_ms += ms;
	if (ends_during_wait != NULL)
		arena_free(ends_during_wait);
	ends_during_wait = NULL;
	return 0;
}

int mock_compute(size_t, void (*run)(void *), void *arg)
{
	run(arg);
	return 0;
}

int markdown_to_html(struct arena *, const char *text, const char **html)
{
	*html = text;
	conversions++;
	return 0;
}

int await_api_json(struct request *, json_t **out)
{
	*out = NULL;
	return 0;
}

const char *api_json_short_text(struct request *, const json_t *, const char *, const char *,
				size_t, int *)
{
	return "text";
}

int api_json_invalid(struct request *, const char *, const char *, const char *)
{
	return 422;
}

int api_json_wrong(struct request *rq, const char *resource, const char *field, const char *fmt,
		   ...)
{
	return api_json_invalid(rq, resource, field, fmt);
}

int await_api_json_reply(struct request *, int status, json_t *json)
{
	json_decref(json);
	return status;
}

int reply_failure(struct request *, int, const char *)
{
	return 500;
}

int reply_api_error(struct request *, int status, const char *, ...)
{
	return status;
}

void reply_header(struct request *, const char *name, const char *, ...)
{
	assert_string_equal(name, "Retry-After");
	retry_headers++;
}

static int post(struct arena *a, uint64_t caller_id)
{
	caller.id = caller_id;
	return api_markdown_post(&(struct request){.arena = a});
}

static void conversions_are_limited_per_caller_and_in_total(void **)
{
	struct arena *first = arena_new(), *others = arena_new();

	assert_int_equal(post(first, 1), 200);
	assert_int_equal(post(others, 1), 200);
	assert_int_equal(post(others, 1), 503);
	assert_int_equal(post(others, 2), 200);
	assert_int_equal(post(others, 3), 200);
	assert_int_equal(post(others, 4), 503);
	assert_int_equal(conversions, 4);
	assert_int_equal(retry_headers, 2);

	/* A waiting request gets the slot of one that ends. */
	ends_during_wait = first;
	assert_int_equal(post(others, 4), 200);
	assert_null(ends_during_wait);
	arena_free(others);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(conversions_are_limited_per_caller_and_in_total),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
