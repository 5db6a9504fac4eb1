/*
 * Roles of teams and robots on all packages of an organization whose names match a pattern. The
 * rows are for gateway/api/object.h. Result codes: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/packages/package_access.h"

/* Per organization. An authorization may have to test all of them. */
#define PACKAGE_ROLES_MAX 1000

enum package_role_result {
	PACKAGE_ROLE_CREATED,
	PACKAGE_ROLE_REPLACED, /* the grantee already had a role on this pattern */
	PACKAGE_ROLE_DENIED,   /* the actor is no longer an owner */
	PACKAGE_ROLE_NO_GRANTEE,
	PACKAGE_ROLE_TOO_MANY,
	PACKAGE_ROLE_RESULTS
};

struct package_role {
	const char *team;  /* a slug, or NULL */
	const char *robot; /* ORGANIZATION+NAME, or NULL */
	const char *pattern;
	enum role role;
};

/* Returns an enum package_role_result. For the first two, *id is the role's ID. */
int await_package_role_set(struct metadb *db, const struct actor *who, int64_t organization,
			   const struct package_role *role, int64_t *id) MUST_CHECK;
int await_package_role_delete(struct metadb *db, const struct actor *who, int64_t organization,
			      int64_t id) MUST_CHECK;
int await_package_role_find(struct metadb *db, struct arena *a, int64_t id,
			    json_t **out) MUST_CHECK;

/* These list the roles of an organization, and those that match a package, oldest first. */
int await_package_role_list(struct metadb *db, struct arena *a, int64_t organization,
			    struct package_part part, struct db_page *out) MUST_CHECK;
int await_package_roles_matching(struct metadb *db, struct arena *a, int64_t package_id,
				 struct package_part part, struct db_page *out) MUST_CHECK;
/* The roles of a team and its ancestors. A pattern can name a private package, so there are
 * none unless `viewer` is 0 or has these roles as a member of the team. */
int await_package_roles_of_team(struct metadb *db, struct arena *a, int64_t team,
				int64_t viewer, json_t **rows) MUST_CHECK;
