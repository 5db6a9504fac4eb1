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

/* The entry with this code, or NULL. */
json_t *problem_list_find(const json_t *list, const char *code);

/* Applies a problem's remedy. Returns ERR_NOT_FOUND if its code does not allow that. */
int await_problem_fix(struct metadb *db, struct arena *a, const struct actor *who,
		      const char *code, json_t **result) MUST_CHECK;
/* Also undoes a dismissal. ERR_DENIED: the problem is critical. ERR_NOT_FOUND: it is absent. */
int await_problem_dismiss(struct metadb *db, const struct actor *who, const char *code,
			  bool dismiss) MUST_CHECK;

/* The lines of queue_heads() in problems.sql, in the column `head`. */
int await_queue_heads(struct metadb *db, struct arena *a, json_t **rows) MUST_CHECK;
