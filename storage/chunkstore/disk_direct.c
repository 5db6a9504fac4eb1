/*
 * The parts are gathered in one aligned buffer, which the first large write allocates.
 */
#include "storage/chunkstore/disk_direct.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#ifdef __SSE2__
#	include <emmintrin.h>
#endif

#include "storage/chunkstore/disk.h"

constexpr size_t DIRECT_BUFFER = 4 * 1024 * 1024;
constexpr size_t HUGE_PAGE = 2 * 1024 * 1024;

struct direct {
	pthread_mutex_t lock;
	unsigned char *buffer;
};

struct direct *direct_new(void)
{
	struct direct *d = xcalloc(1, sizeof(*d));

	pthread_mutex_init(&d->lock, NULL);
	return d;
}

void direct_free(struct direct *d)
{
	pthread_mutex_destroy(&d->lock);
	free(d->buffer);
	free(d);
}

static int write_all(int fd, const unsigned char *from, size_t len, uint64_t offset)
{
	while (len > 0) {
		ssize_t n = pwrite(fd, from, len, (off_t)offset);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		/* What is left must still be aligned. */
		if (n == 0 || n % DISK_PAGE != 0)
			return -EIO;
		from += n;
		offset += (uint64_t)n;
		len -= (size_t)n;
	}
	return 0;
}

/*
 * Like memcpy(), but with non-temporal stores. Only the disk reads the destination, so ordinary
 * stores would load each of its cache lines in vain and evict data that is still needed.
 */
static void copy_uncached(unsigned char *to, const unsigned char *from, size_t len)
{
	size_t at = 0;

#ifdef __SSE2__
	constexpr size_t CACHE_LINE = 64;
	constexpr size_t PREFETCH = 2048; /* bytes ahead of the copy */
	size_t head = -(uintptr_t)to % CACHE_LINE;

	if (len > head) {
		memcpy(to, from, head);
		for (at = head; len - at >= CACHE_LINE; at += CACHE_LINE) {
			const __m128i *line = (const void *)(from + at);

			if (len - at > PREFETCH)
				__builtin_prefetch(from + at + PREFETCH);
#	pragma GCC unroll 4
			for (size_t i = 0; i < CACHE_LINE / sizeof(*line); i++)
				_mm_stream_si128((__m128i *)(void *)(to + at) + i,
						 _mm_loadu_si128(line + i));
		}
		_mm_sfence();
	}
#endif
	memcpy(to + at, from + at, len - at);
}

/* Fill the buffer from offset `at` of the parts and advance. Returns how much it holds. */
static size_t gather(unsigned char *buffer, const struct iovec **part, size_t *count,
		     size_t *at)
{
	size_t len = 0;

	while (*count > 0 && len < DIRECT_BUFFER) {
		size_t n = (*part)->iov_len - *at;

		if (n > DIRECT_BUFFER - len)
			n = DIRECT_BUFFER - len;
		copy_uncached(buffer + len, (const unsigned char *)(*part)->iov_base + *at, n);
		len += n;
		*at += n;
		if (*at == (*part)->iov_len) {
			(*part)++;
			(*count)--;
			*at = 0;
		}
	}
	return len;
}

/* With huge pages, the kernel pins fewer pages for a write and sends the disk fewer requests.
 */
static unsigned char *allocate_buffer(void)
{
	void *buffer;

	if (posix_memalign(&buffer, HUGE_PAGE, DIRECT_BUFFER) != 0)
		fatal("out of memory");
	(void)madvise(buffer, DIRECT_BUFFER, MADV_HUGEPAGE);
	return buffer;
}

int direct_write(struct direct *d, int fd, const struct iovec *parts, size_t count,
		 uint64_t offset)
{
	size_t at = 0;
	int rc = 0;

	pthread_mutex_lock(&d->lock);
	if (d->buffer == NULL)
		d->buffer = allocate_buffer();
	while (rc == 0 && count > 0) {
		size_t len = gather(d->buffer, &parts, &count, &at);

		rc = write_all(fd, d->buffer, len, offset);
		offset += len;
	}
	pthread_mutex_unlock(&d->lock);
	return rc;
}
