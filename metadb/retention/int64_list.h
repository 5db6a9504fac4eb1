/* A growable list of 64-bit integers, usually version IDs. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/base/arena.h"

/* Initialize it with zeros. The values are allocated in the arena. */
struct int64_list {
	int64_t *id;
	size_t count, capacity;
};

void int64_list_add(struct arena *a, struct int64_list *list, const int64_t *values,
		    size_t count);
