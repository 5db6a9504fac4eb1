/*
 * An LD_PRELOAD library that skews the wall clock of one program. CLOCK_SKEW names an
 * eight-byte file that holds the offset in milliseconds. The file is mapped, so a change takes
 * effect immediately. Monotonic clocks are not affected, as with a real clock adjustment.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

typedef int clock_call(clockid_t clock, struct timespec *out);

static clock_call *real_clock;
static const volatile int64_t *skew_ms;

__attribute__((constructor)) static void map_skew(void)
{
	const char *path = getenv("CLOCK_SKEW");
	int fd = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
	void *at = fd < 0 ? MAP_FAILED
			  : mmap(NULL, sizeof(*skew_ms), PROT_READ, MAP_SHARED, fd, 0);

	real_clock = (clock_call *)dlsym(RTLD_NEXT, "clock_gettime");
	if (at == MAP_FAILED || real_clock == NULL)
		abort();
	close(fd);
	skew_ms = at;
}

int clock_gettime(clockid_t clock, struct timespec *out)
{
	int rc;
	int64_t ns;

	if (real_clock == NULL) /* another library's constructor */
		map_skew();
	rc = real_clock(clock, out);
	if (rc != 0 || (clock != CLOCK_REALTIME && clock != CLOCK_REALTIME_COARSE))
		return rc;
	ns = out->tv_nsec + *skew_ms % 1000 * 1000000;
	out->tv_sec += *skew_ms / 1000 + (ns < 0 ? -1 : ns / 1000000000);
	out->tv_nsec = ns < 0 ? ns + 1000000000 : ns % 1000000000;
	return 0;
}

int gettimeofday(struct timeval *restrict out, void *restrict)
{
	struct timespec now;
	int rc = clock_gettime(CLOCK_REALTIME, &now);

	out->tv_sec = now.tv_sec;
	out->tv_usec = now.tv_nsec / 1000;
	return rc;
}

time_t time(time_t *out)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	if (out != NULL)
		*out = now.tv_sec;
	return now.tv_sec;
}
