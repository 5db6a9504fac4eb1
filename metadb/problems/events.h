/* Connects the list of problems to operations/problem_events.sql. */
#pragma once

#include <jansson.h>

#include "metadb/core/metadb.h"

/* Returns a new array that identifies the object of each occurrence in an entry of the list. */
json_t *problem_objects(const json_t *entry);

/* Queues the event `problem` for the site's webhooks. `list` is from await_problem_list(). */
int await_problems_announce(struct metadb *db, const json_t *list) MUST_CHECK;
/* The same for some accounts after *cursor, which becomes 0 after the last account. */
int await_account_problems_announce(struct metadb *db, int64_t *cursor) MUST_CHECK;
