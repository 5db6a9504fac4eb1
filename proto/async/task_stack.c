/*
 * A stack is one mapping: a guard, then the stack. A number of free ones is kept for reuse,
 * in a list through their top words, which every task touches anyway.
 */
#include "proto/async/task_stack.h"

#include <sys/mman.h>

constexpr int KEEP_MAX = 64;
/*
 * A multiple of every page size. On arm64, gcc probes a large stack frame only every 64 KiB, so
 * an overflow could skip a smaller guard.
 */
constexpr size_t GUARD_SIZE = 64 * 1024;

struct free_stack {
	struct free_stack *next;
};

static struct free_stack *kept;
static size_t kept_count;

static struct free_stack *link_of(void *stack)
{
	return (struct free_stack *)((char *)stack + TASK_STACK_SIZE -
				     sizeof(struct free_stack));
}

static void *stack_of(struct free_stack *link)
{
	return (char *)(link + 1) - TASK_STACK_SIZE;
}

static void unmap(void *stack)
{
	munmap((char *)stack - GUARD_SIZE, TASK_STACK_SIZE + GUARD_SIZE);
}

void *task_stack_get(void)
{
	char *base;

	if (kept != NULL) {
		void *stack = stack_of(kept);

		kept = kept->next;
		kept_count--;
		return stack;
	}
	base = mmap(NULL, TASK_STACK_SIZE + GUARD_SIZE, PROT_READ | PROT_WRITE,
		    MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
	if (base == MAP_FAILED)
		return NULL;
	if (mprotect(base, GUARD_SIZE, PROT_NONE) < 0) {
		munmap(base, TASK_STACK_SIZE + GUARD_SIZE);
		return NULL;
	}
	return base + GUARD_SIZE;
}

void task_stack_put(void *stack)
{
	struct free_stack *link = link_of(stack);

	if (kept_count >= KEEP_MAX) {
		unmap(stack);
		return;
	}
	link->next = kept;
	kept = link;
	kept_count++;
}

void task_stack_trim(void)
{
	while (kept != NULL) {
		struct free_stack *next = kept->next;

		unmap(stack_of(kept));
		kept = next;
	}
	kept_count = 0;
}
