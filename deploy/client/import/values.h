/* Small operations on JSON values and names. */
#pragma once

#include <limits.h>
#include <stdlib.h>
#include <sys/param.h>

#include "deploy/client/apply/kinds.h"
#include "proto/model/name.h"

static inline json_int_t integer_at(const json_t *json, const char *path)
{
	return json_integer_value(member(json, path));
}

static inline bool true_at(const json_t *json, const char *path)
{
	return json_is_true(member(json, path));
}

static inline const char *first_segment(const char *path)
{
	return format("%.*s", (int)strcspn(path, "/"), path);
}

/* Returns the whole path if it has only one segment. */
static inline const char *after_first_segment(const char *path)
{
	const char *slash = strchr(path, '/');

	return slash != NULL ? slash + 1 : path;
}

/* Replaces the dots and underscores, which the names of users and robots cannot have. */
static inline const char *with_dashes(const char *name)
{
	return login_from_outside(invocation.arena, name, strlen(name));
}

/* Saturates, because a manifest can declare any size. */
static inline json_int_t add_count(json_int_t sum, const json_t *count)
{
	json_int_t value = MAX(json_integer_value(count), 0);

	return sum + MIN(value, LLONG_MAX / 2 - sum);
}

static inline json_int_t sum_values(json_t *object)
{
	json_int_t sum = 0;
	const char *key;
	json_t *value;

	json_object_foreach(object, key, value)
		sum = add_count(sum, value);
	return sum;
}
