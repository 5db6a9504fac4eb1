/*
 * Versions that go, one after the other: an image, then what goes along with it.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/base/arena.h"

/* With an image may go thousands of others that are about it: so many in one statement, about.
 */
#define RETENTION_ALONG 20

/* Begins as zeros; all is in the arena. */
struct retention_going {
	int64_t *id;
	size_t count, room;
};

void retention_going_add(struct arena *a, struct retention_going *g, const int64_t *id,
			 size_t count);
/* From `at` on, how many are asked about together. */
size_t retention_going_roots(const struct retention_going *g, size_t at);
