/*
 * Rate limiting per disk. Each transfer advances the time at which the disk may start the next
 * one.
 */
#include "metadb/keeper/repair/throttle.h"

#include <stdlib.h>

#include "proto/base/err.h"

constexpr int CHANGE_MS = 10000;
/* a disk catches up on this much time that it waited for a partner */
constexpr int BURST_MS = 250;
/* Latencies below this never cause a slowdown. */
constexpr int LATENCY_MIN_US = 5000;
/* The baseline's change per heartbeat. At one per second, it doubles in two hours. */
#define DRIFT 1e-4

void throttle_observe(struct throttle *p, uint32_t slow_us, double most, int64_t now_ms)
{
	if (slow_us > 0 && p->baseline_us == 0)
		p->baseline_us = slow_us;
	if (slow_us > 0)
		p->baseline_us *= slow_us > p->baseline_us ? 1 + DRIFT : 1 - DRIFT;
	if (p->rate == 0 || p->rate > most)
		p->rate = most;
	if (now_ms - p->changed_ms < CHANGE_MS)
		return;
	p->changed_ms = now_ms;
	p->rate *= slow_us > LATENCY_MIN_US && slow_us > 2 * p->baseline_us ? 0.5 : 1.1;
	if (p->rate < THROTTLE_MIN_RATE)
		p->rate = THROTTLE_MIN_RATE;
	if (p->rate > most)
		p->rate = most;
}

bool throttle_ready(const struct throttle *p, int64_t now_ms)
{
	return p->transfers < THROTTLE_TRANSFERS && p->next_start_ms <= (double)now_ms;
}

void throttle_begin(struct throttle *p, uint64_t bytes, double most, int64_t now_ms)
{
	double rate = p->rate == 0 || p->rate > most ? most : p->rate;

	p->transfers++;
	if (p->next_start_ms < (double)(now_ms - BURST_MS))
		p->next_start_ms = (double)(now_ms - BURST_MS);
	p->next_start_ms += (double)bytes * 1000 / rate;
}

void throttle_end(struct throttle *p)
{
	p->transfers--;
}

struct throttle *throttle_of(struct throttles *all, uint16_t node)
{
	for (size_t i = 0; i < all->count; i++)
		if (all->node[i] == node)
			return all->throttle[i];
	all->throttle = xrealloc(all->throttle, (all->count + 1) * sizeof(struct throttle *));
	all->node = xrealloc(all->node, (all->count + 1) * sizeof(*all->node));
	all->throttle[all->count] = xcalloc(1, sizeof(struct throttle));
	all->node[all->count] = node;
	return all->throttle[all->count++];
}

void throttles_free(struct throttles *all)
{
	for (size_t i = 0; i < all->count; i++)
		free(all->throttle[i]);
	free(all->throttle);
	free(all->node);
	*all = (struct throttles){};
}
