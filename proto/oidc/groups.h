/* Reads a user's groups from the claims of an ID token. A pure function; any thread. */
#pragma once

#include <jansson.h>
#include <stddef.h>

#include "proto/base/arena.h"

struct oidc_groups {
	bool known; /* false: the provider states that it left the groups out */
	const char **names;
	size_t count;
};

/*
 * `claim` is a claim's name, a JSON pointer, or else a path with dots (realm_access.roles). Its
 * value is a string or an array of strings. A missing claim or any other value means no groups,
 * because some providers omit an empty list. The result lives as long as the arena and the
 * claims.
 */
struct oidc_groups oidc_groups_read(struct arena *a, const json_t *claims, const char *claim);
