/* Ties the lifetime of a jansson value to an arena. */
#pragma once

#include <jansson.h>

#include "proto/base/arena.h"

static inline void arena_release_json(void *json)
{
	json_decref(json);
}

/* Takes over a reference, which is released with the arena. Returns `json`, which may be NULL.
 */
static inline json_t *arena_own_json(struct arena *a, json_t *json)
{
	arena_defer(a, arena_release_json, json);
	return json;
}
