/* The list of problems, for the REST API, `status` and the keeper's metric. */
#pragma once

#include <jansson.h>

#include "metadb/core/metadb.h"

/*
 * Sets *out to a new object of the OpenAPI schema `Problems`, also if it returns an error: the
 * only problem is then `database_unavailable`. If the task may use a standby and only that
 * is reachable, the only problem is `database_fallback`.
 */
int await_problem_list(struct metadb *db, json_t **out) MUST_CHECK;
/* The same for the schema `Status`, which adds the processes and the last backup. */
int await_registry_status(struct metadb *db, json_t **out) MUST_CHECK;
/* await_problem_list() without the test write, which can take until database.timeout. */
int await_problem_list_quickly(struct metadb *db, json_t **out) MUST_CHECK;

/* Fixes or dismisses a problem. Returns ERR_NOT_FOUND if its code allows neither. */
int await_problem_end(struct metadb *db, struct arena *a, const struct actor *who,
		      const char *code, bool fix, json_t **result) MUST_CHECK;

/* The lines of queue_heads() in problems.sql, in the column `head`. */
int await_queue_heads(struct metadb *db, struct arena *a, json_t **rows) MUST_CHECK;
