/*
 * Prefetches a file range by sending it to /dev/null. No data is copied and the kernel reads in
 * large steps, which costs a quarter as much as readahead(2).
 */
#include "proto/async/page_cache.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/sendfile.h>

/* The sequential hint doubles readahead, which mostly overshoots a range of up to this size. */
#define SHORT_RANGE ((size_t)1 << 20)

static int dev_null;

static void open_dev_null(void)
{
	dev_null = open("/dev/null", O_WRONLY | O_CLOEXEC);
}

bool page_cache_fetch(int fd, uint64_t offset, size_t len)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	off_t at = (off_t)offset;
	ssize_t n = 1;

	pthread_once(&once, open_dev_null);
	if (len > SHORT_RANGE)
		(void)posix_fadvise(fd, at, (off_t)len, POSIX_FADV_SEQUENTIAL);
	for (; len > 0 && n > 0; len -= (size_t)n)
		n = sendfile(dev_null, fd, &at, len);
	return n > 0;
}

bool page_cache_bypass(int fd, bool on)
{
	return fcntl(fd, F_SETFL, on ? O_DIRECT : 0) == 0;
}
