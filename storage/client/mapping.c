/*
 * Verifies the checksums of memory-mapped file data. Reading a mapping raises SIGBUS if the
 * file was truncated, or if the data left the page cache and the disk fails. During
 * verification, the signal handler jumps back to its start.
 */
#include "storage/client/mapping.h"

#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include "storage/client/client_private.h"

constexpr size_t PAGE_SIZE_MIN = 4096; /* some kernels have larger ones */
constexpr size_t PAGES_MAX = WIRE_CHUNK_MAX / PAGE_SIZE_MIN + 1;

static thread_local sigjmp_buf sigbus_return;
static thread_local volatile sig_atomic_t guarded;

/* The jump unwinds only blocks_good(), which holds no resources. */
static void on_sigbus(int signo)
{
	if (guarded)
		siglongjmp(sigbus_return, 1);
	(void)signal(signo, SIG_DFL);
	(void)raise(signo);
}

static void set_handler(void)
{
	/*
	 * The jump does not restore the signal mask, so SA_NODEFER keeps the signal unblocked.
	 */
	struct sigaction a = {.sa_handler = on_sigbus, .sa_flags = SA_NODEFER};

	sigemptyset(&a.sa_mask);
	if (sigaction(SIGBUS, &a, NULL) < 0)
		fatal("sigaction: %s", err_text(-errno));
}

static size_t page_size(void)
{
	return (size_t)sysconf(_SC_PAGESIZE);
}

int mapping_open(struct mapping *m, int fd, uint64_t offset, size_t len)
{
	size_t skip = (size_t)(offset % page_size());
	void *pages = mmap(NULL, skip + len, PROT_READ, MAP_SHARED, fd, (off_t)(offset - skip));

	if (pages == MAP_FAILED)
		return -errno;
	set_handler();
	*m = (struct mapping){pages, skip + len, skip};
	return 0;
}

void mapping_close(struct mapping *m)
{
	if (m->pages != NULL)
		munmap(m->pages, m->length);
	*m = (struct mapping){};
}

bool mapping_in_memory(const struct mapping *m, size_t offset, size_t len)
{
	const unsigned char *data = m->pages + m->skip + offset;
	static unsigned char there[PAGES_MAX]; /* used within one call only */
	size_t page = page_size(), skip = (uintptr_t)data % page;
	size_t pages = (skip + len + page - 1) / page;

	if (pages > PAGES_MAX ||
	    mincore((void *)(uintptr_t)(data - skip), skip + len, there) < 0)
		return false;
	for (size_t i = 0; i < pages; i++)
		if ((there[i] & 1) == 0)
			return false;
	return true;
}

bool mapping_verify(const struct mapping *m, size_t offset, size_t len, const uint32_t *crc)
{
	const unsigned char *data = m->pages + m->skip + offset;
	volatile bool good = false;

	assert(m->pages != NULL && m->skip + offset + len <= m->length);
	if (!mapping_in_memory(m, offset, len))
		return false;
	guarded = 1;
	if (sigsetjmp(sigbus_return, 0) == 0)
		good = blocks_good(data, len, crc);
	guarded = 0;
	return good;
}
