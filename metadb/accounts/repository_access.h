/*
 * Who has which role on a repository: people, robots of its organization, teams.
 *
 * A person's role is the highest of: their own grant, those of their teams and of the teams
 * above them, what the organization gives every member, and admin for owners
 * (identity/rights.sql). Lists and result codes as in metadb/accounts/repositories.h.
 */
#pragma once

#include "metadb/accounts/repositories.h"

/* Which collaborators a list shows; outside: those with a role who are no members. */
enum collaborator_kind {
	COLLABORATORS_ALL = 1,
	COLLABORATORS_DIRECT = 2,
	COLLABORATORS_OUTSIDE = 3
};
/* Ordered by login; only those with at least the role `least`. */
int await_collaborator_list(struct metadb *db, struct arena *a, int64_t repository,
			    enum collaborator_kind among, enum repository_role least,
			    const struct list_part *part, struct db_page *out) MUST_CHECK;
/* REPOSITORY_NONE is an answer, not an error. */
int await_repository_role(struct metadb *db, int64_t person, int64_t repository,
			  enum repository_role *out) MUST_CHECK;

/* Sets a role; REPOSITORY_NONE removes it. Answers enum repository_refusal, or a code < 0. */
int await_collaborator_set(struct metadb *db, const struct actor *who, int64_t repository,
			   const char *login, enum repository_role role) MUST_CHECK;
int await_repository_team_set(struct metadb *db, const struct actor *who, int64_t repository,
			      int64_t team, enum repository_role role) MUST_CHECK;
/* The role of a team, also through the teams above it. */
int await_team_repository_role(struct metadb *db, int64_t team, int64_t repository,
			       enum repository_role *out) MUST_CHECK;
/* Repositories of a team that `person` may see, by name; `role` is the team's. */
int await_team_repository_list(struct metadb *db, struct arena *a, int64_t person, bool scoped,
			       int64_t team, const struct list_part *part,
			       struct db_page *out) MUST_CHECK;
