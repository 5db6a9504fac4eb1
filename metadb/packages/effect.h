/*
 * The effect of a change, for a dry run in a sandbox
 * (metadb/schema/functions/identity/effects.sql). Call await_effect_before(), make the change,
 * call await_effect_after(), end the sandbox, and call await_effect_compare().
 */
#pragma once

#include "metadb/core/query.h"

struct effect {
	struct metadb *db;
	struct arena *arena;

	int64_t caller_id, token_id;
	bool site_admin, reads_packages;
	int64_t package_id;  /* 0: the route has no package */
	const char *route;   /* its pattern */
	const json_t *names; /* the parameters of the path */
	const json_t *body;  /* or NULL */

	const char *scope, *before, *extent, *after; /* JSON; `after` may stay NULL */
};

/* These return 0, or the errors of metadb/core/metadb.h. */
int await_effect_before(struct effect *e) MUST_CHECK;
int await_effect_after(struct effect *e) MUST_CHECK;
/* *json receives the schema Effect of the REST API. */
int await_effect_compare(const struct effect *e, const char **json) MUST_CHECK;
