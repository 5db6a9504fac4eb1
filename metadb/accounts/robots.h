/*
 * Robots: accounts for programs, with the login ORGANIZATION+NAME. They belong to an
 * organization, whose owners make their tokens. They get roles on packages as people do, but
 * never sign in and own nothing. A robot's name has no meaning. Result codes common to all
 * functions: metadb/core/metadb.h. Rows live in the arena.
 */
#pragma once

#include "metadb/core/query.h"

#define ROBOT_NAME_MAX 39

/* SQL for the REST path of the robot `a`. */
#define ROBOT_PATH "'/api/v3/orgs/' || replace(a.login, '+', '/robots/')"

/* Ordered by name; skip and max are the page. */
int await_robot_list(struct metadb *db, struct arena *a, int64_t organization, int64_t skip,
		     int64_t max, struct db_page *out) MUST_CHECK;
/* name is folded and valid (login_valid); ERR_NOT_FOUND. */
int await_robot_find(struct metadb *db, struct arena *a, int64_t organization, const char *name,
		     json_t **out) MUST_CHECK;

/*
 * Changes the given fields of a robot, or returns ERR_NOT_FOUND. If `robot` is 0, creates one:
 * the field `name` must then be valid (login_valid), and ERR_CONFLICT means that it is taken.
 */
int await_robot_set(struct metadb *db, const struct actor *who, int64_t organization,
		    int64_t robot, const json_t *fields) MUST_CHECK;
/* Its tokens are invalid from the next request on, and its grants are deleted.
 * ERR_NOT_FOUND. */
int await_robot_delete(struct metadb *db, const struct actor *who, int64_t organization,
		       int64_t robot) MUST_CHECK;
