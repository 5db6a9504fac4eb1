/*
 * Rate limiting per disk. Each transfer advances the time at which the disk may start the next
 * one.
 */
#include "metadb/keeper/replication/throttle.h"

#include <stdlib.h>

#include "proto/base/err.h"

#define CHANGE_MS     10000
#define FULL_MS	      3 /* retry delay at the transfer limit; small transfers end soon */
#define LOOK_AGAIN_MS 200
/* Latencies below this never cause a slowdown. */
#define NOTICED_US 5000
/* The baseline's change per heartbeat. At one per second, it doubles in two hours. */
#define DRIFT 1e-4

void throttle_observe(struct throttle *p, uint32_t slow_us, double most, int64_t now_ms)
{
	if (slow_us > 0 && p->usual_us == 0)
		p->usual_us = slow_us;
	if (slow_us > 0)
		p->usual_us *= slow_us > p->usual_us ? 1 + DRIFT : 1 - DRIFT;
	if (p->rate == 0 || p->rate > most)
		p->rate = most;
	if (now_ms - p->changed_ms < CHANGE_MS)
		return;
	p->changed_ms = now_ms;
	p->rate *= slow_us > NOTICED_US && slow_us > 2 * p->usual_us ? 0.5 : 1.1;
	if (p->rate < THROTTLE_MIN_RATE)
		p->rate = THROTTLE_MIN_RATE;
	if (p->rate > most)
		p->rate = most;
}

int64_t throttle_wait(const struct throttle *p, int64_t now_ms)
{
	int64_t left = p->free_ms - now_ms;

	if (p->copies >= THROTTLE_TRANSFERS)
		return FULL_MS;
	return left <= 0 ? 0 : left < LOOK_AGAIN_MS ? left : LOOK_AGAIN_MS;
}

void throttle_begin(struct throttle *p, uint64_t bytes, double most, int64_t now_ms)
{
	double rate = p->rate == 0 || p->rate > most ? most : p->rate;

	p->copies++;
	p->free_ms = (p->free_ms > now_ms ? p->free_ms : now_ms) +
		     (int64_t)((double)bytes * 1000 / rate);
}

void throttle_end(struct throttle *p)
{
	p->copies--;
}

struct throttle *throttle_of(struct throttles *all, uint16_t node)
{
	for (size_t i = 0; i < all->count; i++)
		if (all->node[i] == node)
			return all->pace[i];
	all->pace = xrealloc(all->pace, (all->count + 1) * sizeof(struct throttle *));
	all->node = xrealloc(all->node, (all->count + 1) * sizeof(*all->node));
	all->pace[all->count] = xcalloc(1, sizeof(struct throttle));
	all->node[all->count] = node;
	return all->pace[all->count++];
}

void throttles_free(struct throttles *all)
{
	for (size_t i = 0; i < all->count; i++)
		free(all->pace[i]);
	free(all->pace);
	free(all->node);
	*all = (struct throttles){0};
}
