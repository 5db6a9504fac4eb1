/*
 * A timeout that ignores stalls. It counts in short steps, and repeats a step that ends late.
 */
#include "metadb/pg/timeout.h"

constexpr int STEP_MS = 50;
constexpr int MAX_FACTOR = 4;

static void next_step(struct pg_timeout *p, int64_t now)
{
	p->step_ms = p->left_ms < STEP_MS ? p->left_ms : STEP_MS;
	p->due_ms = now + p->step_ms;
	timer_start(&p->timer, p->step_ms);
}

static void on_step(void *arg)
{
	struct pg_timeout *p = arg;
	int64_t now = clock_now_ms();

	if (now - p->due_ms < STEP_MS)
		p->left_ms -= p->step_ms;
	if (p->left_ms <= 0 || now >= p->last_ms)
		p->fn(p->arg);
	else
		next_step(p, now);
}

void pg_timeout_init(struct pg_timeout *p, struct loop *l, void (*fn)(void *arg), void *arg)
{
	*p = (struct pg_timeout){.fn = fn, .arg = arg};
	timer_init(&p->timer, l, on_step, p);
}

void pg_timeout_start(struct pg_timeout *p, int64_t ms)
{
	int64_t now = clock_now_ms();

	p->left_ms = ms;
	p->last_ms = now + ms * MAX_FACTOR;
	next_step(p, now);
}

void pg_timeout_stop(struct pg_timeout *p)
{
	timer_stop(&p->timer);
}

void pg_timeout_fini(struct pg_timeout *p)
{
	timer_fini(&p->timer);
}
