/* See all_orders.h. States are stored in order of discovery and indexed by a hash table. */
#include "tests/unit/all_orders.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/err.h"

#define SLOTS (2 * ALL_ORDERS_MAX)

struct all_orders {
	bool (*harmful)(const void *state);
	unsigned char *state;
	size_t size, count;
	uint32_t *slot; /* index + 1 */
	bool harm;
};

static uint64_t hash_of(const unsigned char *state, size_t size)
{
	uint64_t hash = 1469598103934665603u;

	for (size_t i = 0; i < size; i++)
		hash = (hash ^ state[i]) * 1099511628211u;
	return hash ^ hash >> 32;
}

void reach(struct all_orders *o, const void *state)
{
	size_t at = hash_of(state, o->size) % SLOTS;

	while (o->slot[at] != 0) {
		if (memcmp(o->state + (o->slot[at] - 1) * o->size, state, o->size) == 0)
			return;
		at = (at + 1) % SLOTS;
	}
	assert(o->count < ALL_ORDERS_MAX);
	memcpy(o->state + o->count++ * o->size, state, o->size);
	o->slot[at] = (uint32_t)o->count;
	o->harm = o->harm || o->harmful(state);
}

bool all_orders(const void *first, size_t size,
		void (*events)(struct all_orders *o, const void *state),
		bool (*harmful)(const void *state))
{
	struct all_orders o = {.harmful = harmful, .size = size};

	o.state = xcalloc(ALL_ORDERS_MAX, size);
	o.slot = xcalloc(SLOTS, sizeof(o.slot[0]));
	reach(&o, first);
	for (size_t i = 0; i < o.count && !o.harm; i++)
		events(&o, o.state + i * size);
	free(o.state);
	free(o.slot);
	return o.harm;
}
