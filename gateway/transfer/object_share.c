/* Counts the shares of each caller, and admits waiting reads in their order of arrival. */
#include "gateway/transfer/object_share.h"

#include <stdlib.h>
#include <sys/param.h>

#include "proto/async/buf.h"

constexpr size_t BUFFER_MIN = 16 * 1024;

/* A caller that holds or waits for a share. */
struct share_owner {
	uint64_t id;
	unsigned references, held;
	size_t bytes;
	LIST_ENTRY(share_owner) link;
};

static LIST_HEAD(, share_owner) owners = LIST_HEAD_INITIALIZER(owners);
static TAILQ_HEAD(, object_share) waiting = TAILQ_HEAD_INITIALIZER(waiting);
static size_t total_bytes;

static struct share_owner *owner_get(uint64_t id)
{
	struct share_owner *o = LIST_FIRST(&owners);

	while (o != NULL && o->id != id)
		o = LIST_NEXT(o, link);
	if (o == NULL) {
		o = xcalloc(1, sizeof(*o));
		o->id = id;
		LIST_INSERT_HEAD(&owners, o, link);
	}
	o->references++;
	return o;
}

static void owner_put(struct share_owner *o)
{
	if (--o->references > 0)
		return;
	LIST_REMOVE(o, link);
	free(o);
}

static bool admit(struct object_share *s)
{
	struct share_owner *o = s->owner;
	size_t capacity = s->budget / 2, available = capacity - (total_bytes - o->bytes);
	size_t bytes = s->needed;

	if (bytes == 0) {
		bytes = (capacity - total_bytes) / 8 / (o->held + 1);
		bytes -= bytes % BUFFER_MIN;
		bytes = MAX(MIN(bytes, BUF_BLOCK), BUFFER_MIN);
	}
	if (o->bytes + bytes > available / 5 * 4)
		return false;
	s->bytes = bytes;
	o->held++;
	o->bytes += bytes;
	total_bytes += bytes;
	return true;
}

int await_object_share(struct object_share *s, size_t budget, size_t needed, int64_t timeout_ms)
{
	int rc;

	*s = (struct object_share){
		.owner = owner_get(task_caller()->id), .budget = budget, .needed = needed};
	if (admit(s))
		return 0;
	waiter_init(&s->waiter);
	TAILQ_INSERT_TAIL(&waiting, s, link);
	rc = task_wait(&s->waiter, "memory for a read from the bucket", timeout_ms);
	if (s->bytes > 0)
		return 0;
	TAILQ_REMOVE(&waiting, s, link);
	owner_put(s->owner);
	return rc;
}

void object_share_release(struct object_share *s)
{
	struct object_share *next;

	if (s->bytes == 0)
		return;
	s->owner->held--;
	s->owner->bytes -= s->bytes;
	total_bytes -= s->bytes;
	s->bytes = 0;
	owner_put(s->owner);
	for (s = TAILQ_FIRST(&waiting); s != NULL; s = next) {
		next = TAILQ_NEXT(s, link);
		if (!admit(s))
			continue;
		TAILQ_REMOVE(&waiting, s, link);
		waiter_done(&s->waiter, 0);
	}
}
