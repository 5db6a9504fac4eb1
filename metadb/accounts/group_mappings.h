/*
 * Group mappings, which grant roles to the members of an identity provider's groups
 * (identity/groups.sql). Organization 0 is the site.
 */
#pragma once

#include "metadb/accounts/teams.h"
#include "metadb/core/metadb.h"
#include "metadb/core/query.h"

#define GROUP_NAME_MAX	   1024
#define GROUP_MAPPINGS_MAX 10000 /* of one organization */

enum { AUDITORS_ORGANIZATION = -1 }; /* see schema/tables/groups.sql */

struct group_mapping {
	int64_t organization;
	const char *issuer; /* its URL */
	const char *group;
	const char *team; /* its slug; NULL: the organization itself */
	bool manages;	  /* maintainer, owner or site admin instead of member or auditor */
};

enum group_mapping_status {
	MAPPING_CREATED,
	MAPPING_EXISTED, /* and now has this role */
	MAPPING_DENIED,
	MAPPING_NO_ISSUER,
	MAPPING_NO_TEAM,
	MAPPING_TOO_MANY,
};

/* Returns an enum group_mapping_status, or an error. The first two come with *out. */
int await_group_mapping_set(struct metadb *db, struct arena *a, const struct actor *who,
			    const struct group_mapping *m, json_t **out) MUST_CHECK;
/* ERR_NOT_FOUND; ERR_DENIED. */
int await_group_mapping_delete(struct metadb *db, const struct actor *who, int64_t organization,
			       int64_t id) MUST_CHECK;
/* With `team`, a slug, only the mappings of that team. `auditors` adds to the site's list. */
int await_group_mapping_list(struct metadb *db, struct arena *a, int64_t organization,
			     bool auditors, const char *team, int64_t offset, int64_t limit,
			     struct db_page *out) MUST_CHECK;
/*
 * Like await_team_member_set(), await_membership_set() (team 0) or a site admin's demotion
 * (organization 0), but the user keeps what mappings give.
 */
int await_direct_role_set(struct metadb *db, const struct team_actor *who, int64_t organization,
			  int64_t team, int64_t account, int role) MUST_CHECK;
/* The grants that wait for their users' return (identity/dormant_grants.sql). */
int await_dormant_grant_list(struct metadb *db, struct arena *a, const struct actor *who,
			     int64_t organization, int64_t offset, int64_t limit,
			     struct db_page *out) MUST_CHECK;
/* Deletes the grant `id`, or all of `user`; the other is 0. ERR_NOT_FOUND; ERR_DENIED. */
int await_dormant_grants_delete(struct metadb *db, const struct actor *who,
				int64_t organization, int64_t id, int64_t user) MUST_CHECK;
/* Deletes a batch of expired dormant grants, and returns their number. */
int await_dormant_grants_expire(struct metadb *db) MUST_CHECK;
