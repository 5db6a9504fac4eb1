/*
 * Taking over from the gateway before this one, and handing over to the next one.
 *
 * gateway/process/handover.h has the protocol. A successor takes over when all its workers are
 * ready. If storage allows only reads it takes over after FULLY_READY_MS, because the
 * predecessor is no better off. After TAKEOVER_MAX_MS it gives up, and the predecessor goes on:
 * no user notices.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "gateway/process/handover.h"
#include "gateway/process/parent_private.h"
#include "proto/base/address.h"
#include "proto/base/log.h"
#include "proto/settings/process.h"

constexpr int FULLY_READY_MS = 10000;
constexpr int TAKEOVER_MAX_MS = 60000;
constexpr int CHECK_MS = 500;
constexpr int SEND_MS = 200;

/* Note which sockets we took, and close our copies of the others: the predecessor ends those.
 */
static void note_taken(struct parent *p, struct listen_set *given)
{
	for (unsigned i = 0; i < given->count; i++)
		p->predecessor.taken[i] = given->fd[i] < 0 ? '1' : '0';
	p->predecessor.taken[given->count] = '\0';
	listen_close(given);
}

/* Reject new connections on the sockets that the successor does not serve. */
static void reject_on_unserved(const struct parent *p, const char *taken)
{
	struct listen_set left = {.count = 0};

	for (unsigned i = 0; i < p->listeners.count; i++)
		if (taken[i] != '1')
			left.fd[left.count++] = p->listeners.fd[i];
	listen_reject_new(&left);
}

static void hand_over(struct parent *p, const struct channel_message *m)
{
	bool all = strspn(m->text, "1") == p->listeners.count;

	if (m->len != p->listeners.count)
		return;
	log_info("the new gateway has taken over; draining", NULL);
	reject_on_unserved(p, m->text);
	probe_leave(p->probe);
	for (unsigned i = 0; i < p->count; i++) {
		struct worker_slot *w = &p->slot[i];

		if (w->pid != 0 &&
		    (!all || channel_send(w->channel, CHANNEL_LEAVE, "", 0, SEND_MS) < 0))
			kill(w->pid, SIGTERM);
	}
	parent_end(p);
}

static void forget_successor(struct successor *s)
{
	if (s->channel < 0)
		return;
	watch_fini(&s->talk);
	close(s->channel);
	s->channel = -1;
}

static void on_successor_talks(void *arg, int)
{
	struct parent *p = arg;
	struct successor *s = &p->successor;
	struct channel_message m;
	int rc = channel_receive(s->channel, &m);

	if (rc > 0 && m.kind == CHANNEL_ASK)
		rc = handover_give(s->channel, &p->listeners, p->private);
	else if (rc > 0 && m.kind == CHANNEL_TAKE)
		hand_over(p, &m);
	if (rc < 0) {
		log_info("the new gateway exited before it was ready", NULL);
		forget_successor(s);
	}
}

static void on_successor(void *arg, int)
{
	struct parent *p = arg;
	struct successor *s = &p->successor;
	int fd = handover_accept(s->listener);

	if (fd < 0)
		return;
	if (s->channel >= 0)
		handover_refuse(s->channel,
				"another new gateway is taking over instead of this one");
	forget_successor(s);
	log_info("a new gateway is preparing to take over", NULL);
	s->channel = fd;
	watch_init(&s->talk, p->loop, fd, on_successor_talks, p);
	watch_want(&s->talk, WATCH_READ);
}

/*
 * The socket comes first: without it, or without the pid file, a predecessor goes on. Of the
 * private listeners the first one was handed over; the others are opened here, beside those of
 * a predecessor, which leaves them in a moment.
 */
int parent_announce(struct parent *p)
{
	struct successor *s = &p->successor;
	const char *more = strchrnul(p->set->gateway_private, ',');
	int rc;

	if (p->set->gateway_handover[0] != '\0') {
		s->listener = handover_listen(p->set->gateway_handover);
		if (s->listener < 0)
			return s->listener;
		watch_init(&s->watch, p->loop, s->listener, on_successor, p);
		watch_want(&s->watch, WATCH_READ);
	}
	rc = process_write_pidfile();
	if (rc < 0)
		return rc;
	p->probe = probe_open_socket(p->loop, p->private, &parent_hooks, p);
	return probe_listen(p->probe, more + (*more == ','), true);
}

static void forget_predecessor(struct predecessor *b)
{
	if (b->channel < 0)
		return;
	timer_fini(&b->takeover_timer);
	watch_fini(&b->watch);
	close(b->channel);
	b->channel = -1;
}

static void abandon_takeover(struct parent *p, const char *why)
{
	log_error("takeover aborted; the running gateway continues to serve", "why=\"%s\"",
		  why);
	parent_tell_workers(p, SIGTERM);
	parent_end(p);
	p->exit_code = 1;
}

static void take_over(struct parent *p)
{
	struct predecessor *b = &p->predecessor;

	if (parent_announce(p) < 0) {
		abandon_takeover(p, "cannot write the pid file or open a listener");
		return;
	}
	p->shared.wait = false;
	for (unsigned i = 0; i < p->count; i++) {
		struct worker_slot *w = &p->slot[i];

		if (w->pid != 0 && channel_send(w->channel, CHANNEL_SERVE, "", 0, SEND_MS) < 0)
			kill(w->pid, SIGKILL); /* the next one does not wait */
	}
	/* Fails when the predecessor has ended meanwhile. */
	(void)!channel_send(b->channel, CHANNEL_TAKE, b->taken, strlen(b->taken), SEND_MS);
	log_info("takeover complete; serving", NULL);
	forget_predecessor(b);
}

static bool is_ready(struct parent *p, bool wholly)
{
	char *why = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&why, &len);
	bool ready;

	if (out == NULL)
		fatal("out of memory");
	ready = parent_hooks.ready(p, out);
	if (fclose(out) != 0)
		fatal("out of memory");
	free(why);
	return ready && (len == 0 || !wholly);
}

void parent_check_takeover(struct parent *p)
{
	int64_t waited = clock_now_ms() - p->predecessor.since_ms;

	if (p->predecessor.channel < 0 || p->stopping)
		return;
	if (is_ready(p, waited < FULLY_READY_MS))
		take_over(p);
	else if (waited > TAKEOVER_MAX_MS)
		abandon_takeover(p, "not ready in time");
}

static void on_takeover_timer(void *arg)
{
	struct parent *p = arg;

	timer_start(&p->predecessor.takeover_timer, CHECK_MS);
	parent_check_takeover(p);
}

static void on_predecessor(void *arg, int)
{
	struct parent *p = arg;
	struct channel_message m;
	int rc = channel_receive(p->predecessor.channel, &m);

	if (rc > 0 && m.kind == CHANNEL_REFUSE) {
		abandon_takeover(p, m.text);
	} else if (rc < 0) {
		log_warn("the previous gateway has exited", NULL);
		take_over(p);
	}
}

static void get_ready(struct parent *p)
{
	struct predecessor *b = &p->predecessor;

	p->shared.wait = true;
	b->since_ms = clock_now_ms();
	timer_init(&b->takeover_timer, p->loop, on_takeover_timer, p);
	timer_start(&b->takeover_timer, CHECK_MS);
	watch_init(&b->watch, p->loop, b->channel, on_predecessor, p);
	watch_want(&b->watch, WATCH_READ);
}

int parent_open_sockets(struct parent *p)
{
	struct listen_set users = {.count = 0}, private = {.count = 0};
	char first[ADDRESS_TEXT_MAX];
	int rc = 0;

	if (p->set->gateway_handover[0] != '\0')
		rc = handover_ask(p->set->gateway_handover, &p->predecessor.channel, &users,
				  &private);
	if (rc < 0)
		return rc;
	if (p->predecessor.channel >= 0)
		get_ready(p);
	rc = listen_open(p->set->gateway_bind, (int)p->set->gateway_port, &users,
			 &p->listeners);
	if (rc == 0) {
		snprintf(first, sizeof(first), "%.*s",
			 (int)strcspn(p->set->gateway_private, ","), p->set->gateway_private);
		p->private = listen_open_one(first, &private);
		if (p->private < 0) {
			rc = p->private;
			log_error("cannot open the health and metrics listener",
				  "address=%s why=\"%s\"", first, err_text(rc));
		}
	}
	note_taken(p, &users);
	listen_close(&private);
	return rc;
}

void parent_leave_handover(struct parent *p)
{
	struct successor *s = &p->successor;

	forget_predecessor(&p->predecessor);
	forget_successor(s);
	if (s->listener < 0)
		return;
	watch_fini(&s->watch);
	close(s->listener);
	s->listener = -1;
}
