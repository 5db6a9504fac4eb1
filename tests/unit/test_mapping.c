/* Checksum verification of memory-mapped chunks, including files that were truncated. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "proto/base/crc32c.h"
#include "proto/wire/wire.h"
#include "storage/client/mapping.h"

#define OFFSET 5000 /* not on a page */
#define LEN    (2 * WIRE_BLOCK + 777)

static FILE *file;
static unsigned char bytes[LEN];
static uint32_t crcs[3];
static bool says_all_is_there;

/* In the place of libc's. */
int mincore(void *start, size_t len, unsigned char *there)
{
	if (!says_all_is_there)
		return (int)syscall(SYS_mincore, start, len, there);
	memset(there, 1, (len + 4095) / 4096);
	return 0;
}

static int set_up(void **)
{
	says_all_is_there = false;
	for (size_t i = 0; i < LEN; i++)
		bytes[i] = (unsigned char)(i * i >> 7);
	for (size_t i = 0; i < 3; i++)
		crcs[i] = crc32c_add(0, bytes + i * WIRE_BLOCK, i < 2 ? WIRE_BLOCK : 777);
	file = tmpfile();
	assert_non_null(file);
	assert_int_equal(pwrite(fileno(file), bytes, LEN, OFFSET), LEN);
	return 0;
}

static int tear_down(void **)
{
	return fclose(file);
}

static struct mapping map(void)
{
	struct mapping m;

	assert_int_equal(mapping_open(&m, fileno(file), OFFSET, LEN), 0);
	return m;
}

static void checksum_detects_a_flipped_bit(void **)
{
	struct mapping m = map();
	unsigned char other = bytes[WIRE_BLOCK + 9] ^ 4;

	assert_true(mapping_verify(&m, 0, LEN, crcs));
	assert_true(mapping_verify(&m, WIRE_BLOCK, LEN - WIRE_BLOCK, crcs + 1));
	assert_int_equal(pwrite(fileno(file), &other, 1, OFFSET + WIRE_BLOCK + 9), 1);
	assert_false(mapping_verify(&m, 0, LEN, crcs));
	assert_true(mapping_verify(&m, 0, WIRE_BLOCK, crcs));
	assert_false(mapping_verify(&m, WIRE_BLOCK, WIRE_BLOCK, crcs + 1));
	assert_true(mapping_verify(&m, 2 * WIRE_BLOCK, 777, crcs + 2));
	mapping_close(&m);
}

static void truncated_file_is_detected(void **)
{
	struct mapping m = map();

	assert_int_equal(ftruncate(fileno(file), OFFSET + WIRE_BLOCK), 0);
	assert_false(mapping_verify(&m, 0, LEN, crcs));
	assert_true(mapping_verify(&m, 0, WIRE_BLOCK, crcs));
	/* It is cut right after the look whether its bytes are in memory. */
	says_all_is_there = true;
	for (int i = 0; i < 3; i++)
		assert_false(mapping_verify(&m, WIRE_BLOCK, WIRE_BLOCK, crcs + 1));
	assert_true(mapping_verify(&m, 0, WIRE_BLOCK, crcs));
	mapping_close(&m);
}

/* The handler is for these reads only: any other such fault ends the program. */
static void other_faults_are_fatal(void **)
{
	struct mapping m = map();
	int status;
	pid_t pid;

	pid = fork();
	if (pid == 0) {
		(void)!ftruncate(fileno(file), 0);
		_exit(((volatile unsigned char *)m.pages)[OFFSET] == 1);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFSIGNALED(status));
	assert_int_equal(WTERMSIG(status), SIGBUS);
	mapping_close(&m);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(checksum_detects_a_flipped_bit, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(truncated_file_is_detected, set_up, tear_down),
		cmocka_unit_test_setup_teardown(other_faults_are_fatal, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
