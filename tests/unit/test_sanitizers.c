/* AddressSanitizer reports the errors that arenas, free lists and tasks could hide from it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "proto/async/buf.h"
#include "proto/base/arena.h"

static struct loop *loop;
static volatile char *volatile target;

/* Runs `fault` in a task of a child process, and expects that report. */
static void assert_reported(void (*fault)(void *), const char *report)
{
	FILE *log = tmpfile();
	char text[4096] = "";
	pid_t pid;

	assert_non_null(log);
	pid = fork();
	if (pid == 0) {
		dup2(fileno(log), STDERR_FILENO);
		loop = loop_new();
		assert_non_null(task_spawn(loop, "fault", NULL, fault, NULL));
		while (task_count() > 0)
			loop_turn(loop, 0);
		_exit(0);
	}
	assert_int_equal(waitpid(pid, NULL, 0), pid);
	assert_true(pread(fileno(log), text, sizeof(text) - 1, 0) > 0);
	fclose(log);
	if (strstr(text, report) == NULL)
		fail_msg("expected %s, but got: %s", report, text);
}

static void overflow_a_piece(void *)
{
	struct arena *a = arena_new();

	target = arena_alloc(a, 5);
	arena_alloc(a, 5);
	target[5] = 1;
}

static void overflow_inside_an_arena(void **)
{
	assert_reported(overflow_a_piece, "heap-buffer-overflow");
}

static void use_a_released_block(void *)
{
	struct buf *b = buf_get(buf_pool_new(loop, BUF_BLOCK), BUF_BLOCK);

	target = (char *)b->data;
	buf_unref(b);
	target[0] = 1;
}

static void use_of_a_released_block(void **)
{
	assert_reported(use_a_released_block, "heap-use-after-free");
}

static void await_with_a_local(void)
{
	char local;

	target = &local; /* NOLINT(clang-analyzer-core.StackAddressEscape) */
	(void)!await_turn();
}

static void TASK_ENTRY use_a_returned_frame(void *)
{
	await_with_a_local();
	(void)!await_turn();
	target[0] = 1;
}

static void use_after_return_in_a_task(void **)
{
	if (getenv("ASAN_OPTIONS") == NULL) /* tests/run enables this check */
		skip();
	assert_reported(use_a_returned_frame, "stack-use-after-return");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(overflow_inside_an_arena),
		cmocka_unit_test(use_of_a_released_block),
		cmocka_unit_test(use_after_return_in_a_task),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
