/*
 * Teams of organizations: a tree. Members of a team have its roles and those of
 * all teams above it.
 *
 * Each change is one transaction with its audit row. It locks the organization
 * and checks whether the actor may do this. Everything lives in the arena. Result codes:
 * metadb/core/metadb.h.
 */
#pragma once

#include "metadb/accounts/accounts.h"
#include "proto/model/access.h"

#define TEAM_NAME_MAX  100 /* characters */
#define TEAM_DEPTH_MAX 32
#define TEAMS_MAX      5000 /* of an organization */

enum team_privacy { PRIVACY_SECRET = 1, PRIVACY_CLOSED = 2 };
enum team_role { TEAM_NONE = 0, TEAM_MEMBER = 1, TEAM_MAINTAINER = 2 };

/* What the actor may do to a team: the answer of team_power() in identity/teams.sql. */
enum team_power { TEAM_UNSEEN = 0, TEAM_SEES = 1, TEAM_MAINTAINS = 2, TEAM_OWNS = 3 };

/* The actor; `site`: acts as a site admin, with a token that has this scope. */
struct team_actor {
	struct actor actor;
	bool site;
};

/*
 * Teams are read as rows for gateway/api/object.h. Those "with counts" also have the number of
 * members of the team and those below it, and of repositories of the team and those above it.
 *
 * This finds a team of the organization by its slug or, if that is NULL, by its ID. The row has
 * counts and `_power` (enum team_power). ERR_NOT_FOUND: no such team, or the actor may not see
 * it.
 */
int await_team_get(struct metadb *db, struct arena *a, const struct team_actor *who,
		   int64_t organization, const char *slug, int64_t id, json_t **out) MUST_CHECK;

/* Teams that the actor may see, ordered by slug. parent: only its children, 0: all. part: only
 * those whose name contains it, in any case; NULL: all. */
int await_team_list(struct metadb *db, struct arena *a, const struct team_actor *who,
		    int64_t organization, int64_t parent, const char *part, int64_t offset,
		    int64_t limit, struct db_page *out) MUST_CHECK;
/* Teams that have a role on a repository and that the actor may see, ordered by slug. */
int await_repository_team_list(struct metadb *db, struct arena *a, const struct team_actor *who,
			       int64_t repository, int64_t offset, int64_t limit,
			       struct db_page *out) MUST_CHECK;
/* Teams that an account is a direct member of, with counts, in the order of ids. Organizations
 * where the token is treated as anonymous are left out. */
int await_teams_of(struct metadb *db, struct arena *a, int64_t account, int64_t token,
		   int64_t offset, int64_t limit, struct db_page *out) MUST_CHECK;

/* Why a team was not made or changed. The functions below answer one of these, or an error. */
enum team_answer {
	TEAM_DONE = 0,
	TEAM_ABSENT = 1, /* no such team or organization for the actor */
	TEAM_NAME_TAKEN = 2,
	TEAM_PARENT_ABSENT = 3,	 /* likewise */
	TEAM_PARENT_FOREIGN = 4, /* the actor does not maintain it */
	TEAM_PARENT_SECRET = 5,
	TEAM_PARENT_BELOW = 6, /* the parent stands below the team, or is the team itself */
	TEAM_TOO_DEEP = 7,
	TEAM_SECRET_NESTED = 8, /* secret teams have neither parents nor children */
	TEAM_NO_MEMBER = 9,	/* one of the maintainers is no member of the organization */
	TEAM_TOO_MANY = 10,
	TEAM_NAME_EMPTY = 11,	/* the name has no character that a URL can have */
	TEAM_FOREIGN = 12,	/* the actor does not maintain the team */
	TEAM_HAS_CHILDREN = 13, /* only an owner may delete those with it */
	TEAM_SLUG_INVALID = 14,
	TEAM_SLUG_TAKEN = 15,
};

/* For the documents, see team_add() and team_edit() in identity/teams.sql. *id is that
 * of the new team. ERR_NOT_FOUND: a repository is not there any more. */
int await_team_create(struct metadb *db, const struct team_actor *who, int64_t organization,
		      const json_t *fields, int64_t *id) MUST_CHECK;
int await_team_update(struct metadb *db, const struct team_actor *who, int64_t team,
		      const json_t *changes) MUST_CHECK;
int await_team_delete(struct metadb *db, const struct team_actor *who, int64_t team) MUST_CHECK;

/*
 * Sets the role in the team itself; TEAM_NONE removes the member. ERR_NOT_FOUND: no such team
 * for the actor, or no such user or robot of the organization; ERR_CONFLICT: the user is no
 * member of the organization, and only an owner can add one; ERR_DENIED: the actor does not
 * maintain the team.
 */
int await_team_member_set(struct metadb *db, const struct team_actor *who, int64_t team,
			  int64_t account, enum team_role role) MUST_CHECK;
/*
 * The role of an account in a team; TEAM_MEMBER if it is only in a child team. Owners of the
 * organization are maintainers of each team that they are in. TEAM_NONE is an answer, not an
 * error.
 */
int await_team_member_get(struct metadb *db, int64_t team, int64_t account,
			  enum team_role *out) MUST_CHECK;
