/*
 * A lock-free stack of messages: threads push with one compare-and-swap, and write to an
 * eventfd only if the stack was empty. The loop takes the whole stack and reverses it.
 */
#include "proto/async/mailbox.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

struct mailbox {
	_Atomic(struct mailbox_message *) top;
	int fd;
	struct watch watch;
	void (*fn)(void *, struct mailbox_message *);
	void *arg;
};

static void deliver(struct mailbox *m)
{
	struct mailbox_message *top =
		atomic_exchange_explicit(&m->top, NULL, memory_order_acquire);
	struct mailbox_message *first = NULL;

	while (top != NULL) {
		struct mailbox_message *next = top->next;

		top->next = first;
		first = top;
		top = next;
	}
	while (first != NULL) {
		struct mailbox_message *next = first->next;

		m->fn(m->arg, first);
		first = next;
	}
}

static void on_mail(void *arg, int)
{
	struct mailbox *m = arg;
	uint64_t count;

	/* Read first: a message posted after this writes to the eventfd again. */
	if (read(m->fd, &count, sizeof(count)) < 0 && errno != EAGAIN)
		fatal("cannot read a mailbox: %s", err_text(-errno));
	deliver(m);
}

struct mailbox *mailbox_new(struct loop *l, void (*fn)(void *arg, struct mailbox_message *),
			    void *arg)
{
	struct mailbox *m = xcalloc(1, sizeof(*m));

	m->fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
	if (m->fd < 0)
		fatal("cannot create a mailbox: %s", err_text(-errno));
	m->fn = fn;
	m->arg = arg;
	watch_init(&m->watch, l, m->fd, on_mail, m);
	watch_want(&m->watch, WATCH_READ);
	return m;
}

void mailbox_post(struct mailbox *m, struct mailbox_message *message)
{
	struct mailbox_message *top = atomic_load_explicit(&m->top, memory_order_relaxed);
	uint64_t one = 1;

	do {
		message->next = top;
	} while (!atomic_compare_exchange_weak_explicit(
		&m->top, &top, message, memory_order_release, memory_order_relaxed));
	if (top == NULL && write(m->fd, &one, sizeof(one)) < 0 && errno != EAGAIN)
		fatal("cannot post to a mailbox: %s", err_text(-errno));
}

void mailbox_free(struct mailbox *m)
{
	if (m == NULL)
		return;
	deliver(m);
	watch_fini(&m->watch);
	close(m->fd);
	free(m);
}
