/*
 * Orders LIST requests after earlier writes. Both queues stay short, because a LIST waits only
 * for writes to its own partitions.
 */
#include "storage/daemon/fence.h"

#include <assert.h>
#include <stddef.h>

void fence_init(struct fence *f, int64_t stored)
{
	f->number = 0;
	f->stored = stored;
	TAILQ_INIT(&f->writes);
	TAILQ_INIT(&f->lists);
}

static bool is_unblocked(const struct fence *f, const struct fence_list *l)
{
	const struct fence_write *w;

	if (l->epoch > f->stored)
		return false;
	TAILQ_FOREACH(w, &f->writes, link) {
		if (w->number > l->number)
			break;
		if (w->first <= l->last && w->last >= l->first)
			return false;
	}
	return true;
}

static void release_unblocked(struct fence *f)
{
	struct fence_list *l, *next;

	for (l = TAILQ_FIRST(&f->lists); l != NULL; l = next) {
		next = TAILQ_NEXT(l, link);
		if (!is_unblocked(f, l))
			continue;
		TAILQ_REMOVE(&f->lists, l, link);
		l->done(l, 0);
	}
}

void fence_write_begin(struct fence *f, struct fence_write *w, unsigned first, unsigned last)
{
	assert(w->number == 0 && first <= last);
	w->number = ++f->number;
	w->first = first;
	w->last = last;
	TAILQ_INSERT_TAIL(&f->writes, w, link);
}

void fence_write_end(struct fence *f, struct fence_write *w)
{
	if (w->number == 0)
		return;
	TAILQ_REMOVE(&f->writes, w, link);
	w->number = 0;
	release_unblocked(f);
}

void fence_list_wait(struct fence *f, struct fence_list *l, unsigned first, unsigned last,
		     int64_t epoch, void (*done)(struct fence_list *l, int rc))
{
	l->number = f->number;
	l->first = first;
	l->last = last;
	l->epoch = epoch;
	l->done = done;
	if (is_unblocked(f, l))
		done(l, 0);
	else
		TAILQ_INSERT_TAIL(&f->lists, l, link);
}

void fence_stored(struct fence *f, int64_t epoch, int rc)
{
	struct fence_list *l, *next;

	if (rc == 0) {
		f->stored = epoch > f->stored ? epoch : f->stored;
		release_unblocked(f);
		return;
	}
	for (l = TAILQ_FIRST(&f->lists); l != NULL; l = next) {
		next = TAILQ_NEXT(l, link);
		if (l->epoch <= f->stored)
			continue;
		TAILQ_REMOVE(&f->lists, l, link);
		l->done(l, rc);
	}
}
