/* The chunk cache's files: short writes are finished, and a failure names its real cause. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cmocka.h>

#include "storage/client/cache/cache_dir.h"

#define SHORT_WRITE 5000

static struct cache_dir dir;
static char path[64], why[CACHE_WHY_MAX];
static unsigned char data[2 * WIRE_BLOCK];
static unsigned writes_left, free_mib;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
ssize_t __real_write(int fd, const void *from, size_t len);
ssize_t __wrap_write(int fd, const void *from, size_t len);
int __wrap_statvfs(const char *name, struct statvfs *fs);

ssize_t __wrap_write(int fd, const void *from, size_t len)
{
	if (writes_left == 0) {
		errno = EDQUOT;
		return -1;
	}
	writes_left--;
	return __real_write(fd, from, len < SHORT_WRITE ? len : SHORT_WRITE);
}

int __wrap_statvfs(const char *, struct statvfs *fs)
{
	*fs = (struct statvfs){.f_frsize = 1 << 20, .f_blocks = 1000, .f_bavail = free_mib};
	return 0;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static int set_up(void **)
{
	snprintf(path, sizeof(path), "/tmp/packhouse-cache-XXXXXX");
	dir = (struct cache_dir){.path = mkdtemp(path), .size = WIRE_CHUNK_MAX};
	dir.index = cache_index_new(&(struct cache_index_limits){.size = dir.size});
	for (size_t i = 0; i < sizeof(data); i++)
		data[i] = (unsigned char)(i % 251);
	writes_left = 1000;
	free_mib = 300;
	return dir.path == NULL;
}

static int tear_down(void **)
{
	cache_dir_trim(&dir, 0);
	cache_index_free(dir.index);
	return rmdir(path);
}

static int write_chunk(void)
{
	struct iovec parts[] = {{data, WIRE_BLOCK}, {data + WIRE_BLOCK, WIRE_BLOCK}};
	struct cache_entry entry = {.chunk = {.gen = 1, .len = sizeof(data)}};

	assert_int_equal(cache_index_find(dir.index, &entry, true, 0), CACHE_CLAIMED);
	return cache_dir_write(&dir, &entry, parts, 2, why);
}

static void test_short_writes_are_finished(void **)
{
	static unsigned char stored[sizeof(data) + 1];
	int fd = write_chunk();

	assert_int_equal(pread(fd, stored, sizeof(stored), 0), sizeof(data));
	assert_memory_equal(stored, data, sizeof(data));
	close(fd);
}

static void test_the_error_after_a_short_write_is_reported(void **)
{
	writes_left = 1;
	assert_int_equal(write_chunk(), -EDQUOT);
	assert_non_null(strstr(why, "quota exceeded; 300 of 1000 MiB are free"));
	assert_int_equal(cache_index_ready_bytes(dir.index), 0);
}

static void test_a_nearly_full_file_system_is_not_written(void **)
{
	free_mib = 149;
	assert_int_equal(write_chunk(), ERR_FULL);
	assert_string_equal(why, "its file system is nearly full; 149 of 1000 MiB are free");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(test_short_writes_are_finished),
		TEST(test_the_error_after_a_short_write_is_reported),
		TEST(test_a_nearly_full_file_system_is_not_written),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
