/*
 * A small model checker. Starting from an initial state, it applies every possible next event
 * until it finds no new state or an invariant is violated.
 *
 * A state is a struct of bytes without padding, so that equal states have equal bytes.
 */
#pragma once

#include <stddef.h>

#define ALL_ORDERS_MAX (1u << 20) /* states */

struct all_orders;
/* Another state can come next. */
void reach(struct all_orders *o, const void *state);
/* Calls events() for each reachable state. Returns true if harmful() is true for one. */
bool all_orders(const void *first, size_t size,
		void (*events)(struct all_orders *o, const void *state),
		bool (*harmful)(const void *state));
