/* Hands out the slots of one mapping, and releases its huge pages from the end. */
#include "proto/async/buf/buf_slots.h"

#include <sys/mman.h>
#include <sys/param.h>

constexpr size_t HUGE_PAGE = 2 << 20;
constexpr size_t MAPPED = 16 * HUGE_PAGE;
constexpr size_t SLOTS = MAPPED / BUF_SLOT;

/* The whole huge pages that the first `count` slots need. */
static size_t bytes_for(size_t count)
{
	return roundup(count * BUF_SLOT, HUGE_PAGE);
}

static unsigned char *map_huge_pages(void)
{
	unsigned char *all = mmap(NULL, MAPPED + HUGE_PAGE, PROT_READ | PROT_WRITE,
				  MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	size_t skip = -(uintptr_t)all % HUGE_PAGE;

	if (all == MAP_FAILED)
		return NULL;
	if (skip > 0)
		munmap(all, skip);
	munmap(all + skip + MAPPED, HUGE_PAGE - skip);
	(void)madvise(all + skip, MAPPED, MADV_HUGEPAGE);
	return all + skip;
}

void *buf_slots_get(struct buf_slots *s, size_t limit)
{
	size_t i = 0;

	while (i < SLOTS && (s->busy >> i & 1) != 0)
		i++;
	if (i == SLOTS || bytes_for(i + 1) > limit)
		return NULL;
	if (s->base == NULL)
		s->base = map_huge_pages();
	if (s->base == NULL)
		return NULL;
	s->busy |= 1U << i;
	s->resident = MAX(s->resident, bytes_for(i + 1));
	return s->base + i * BUF_SLOT;
}

void buf_slots_put(struct buf_slots *s, const void *slot)
{
	s->busy &= ~(1U << (size_t)((const unsigned char *)slot - s->base) / BUF_SLOT);
}

void buf_slots_trim(struct buf_slots *s, size_t limit)
{
	size_t count = SLOTS, keep;

	if (s->resident <= limit)
		return;
	while (count > 0 && (s->busy >> (count - 1) & 1) == 0)
		count--;
	keep = MAX(bytes_for(count), limit - limit % HUGE_PAGE);
	if (keep < s->resident)
		(void)madvise(s->base + keep, s->resident - keep, MADV_DONTNEED);
	s->resident = keep;
}

void buf_slots_fini(struct buf_slots *s)
{
	if (s->base != NULL)
		munmap(s->base, MAPPED);
}
