/*
 * Database state of the organizations that are synced with a forge
 * (identity/forges.sql). Rows that an actor with `follows` creates are managed by the
 * forge. Result codes: metadb/core/metadb.h.
 */
#pragma once

#include <jansson.h>

#include "metadb/core/metadb.h"

/*
 * Claims the next of these organizations that is due for this keeper. Returns its position,
 * from 1, or 0 if none is due. It becomes due again after `pause_ms`, or when a user with
 * pending permissions gets an account.
 */
int await_forge_claim_next(struct metadb *db, int64_t keeper, const char *const *logins,
			   size_t count, int64_t pause_ms) MUST_CHECK;
/*
 * Starts a sync. `place` identifies the forge and the organization on it. Returns 1 if the
 * stored forge IDs belong to this forge, or 0 if they must be ignored. With `dry`, writes
 * nothing.
 */
int await_forge_begin(struct metadb *db, int64_t organization, const char *place,
		      bool dry) MUST_CHECK;
/* Records that a sync has completed. */
int await_forge_end(struct metadb *db, int64_t organization) MUST_CHECK;
/* Stores the organization's ID at the forge, unless `dry`. Returns 1, or 0 if another ID is
 * stored and `replace` is false. */
int await_forge_bind(struct metadb *db, int64_t organization, int64_t id, bool replace,
		     bool dry) MUST_CHECK;
/* Stores the forge logins and IDs of users who have no account yet. */
int await_forge_pending_users_set(struct metadb *db, int64_t organization,
				  const char *const *waits, size_t count) MUST_CHECK;
/* Schedules the next sync after `pause_ms`. */
int await_forge_reschedule(struct metadb *db, const char *login, int64_t pause_ms) MUST_CHECK;

/* organization_forge.user_names, as JSON text. */
int await_forge_names(struct metadb *db, struct arena *a, int64_t organization,
		      const char **out) MUST_CHECK;
int await_forge_names_set(struct metadb *db, int64_t organization, const char *json) MUST_CHECK;

/* The result of the last sync: see organization_forge. */
struct forge_result {
	const char *problem, *warnings;
};
/* ERR_NOT_FOUND: no sync of this organization has started. */
int await_forge_result(struct metadb *db, struct arena *a, const char *login,
		       struct forge_result *out) MUST_CHECK;
/* warnings: NULL keeps the stored ones. */
int await_forge_result_set(struct metadb *db, const char *login, const char *problem,
			   const char *warnings) MUST_CHECK;

/* Stores the forge's ID of a team or repository, which marks it as managed by the forge. */
int await_forge_team(struct metadb *db, int64_t team, int64_t id) MUST_CHECK;
/* Also restores what await_forge_repository_delete() saved for this ID; returns 1 if there was
 * any. */
int await_forge_repository(struct metadb *db, const struct actor *who, int64_t repository,
			   int64_t id) MUST_CHECK;
/* Deletes a repository, and saves its package links and its Actions and Codespaces access. */
int await_forge_repository_delete(struct metadb *db, const struct actor *who,
				  int64_t repository) MUST_CHECK;

/* Reports the last results of these organizations as problems of this process, together with
 * `file_error`, the reason why the list of forges cannot be read, unless that is "". */
int await_forge_problems_report(struct metadb *db, const char *const *login, size_t count,
				const char *file_error) MUST_CHECK;

/* The organizations that a GitHub App syncs. Columns: login, name, github_id, issuer (its URL),
 * api_url, app_id and private_key (encrypted). */
int await_github_organizations(struct metadb *db, struct arena *a, json_t **rows) MUST_CHECK;
/*
 * Gives a user who has signed in with GitHub their roles, without waiting for a sync.
 * `organizations` is {organization ID: "admin" or "member"}, and `teams` is an array of team
 * IDs or NULL, both as GitHub has just reported them.
 */
int await_github_roles_grant(struct metadb *db, int64_t issuer, const char *subject,
			     const json_t *organizations, const json_t *teams) MUST_CHECK;

/* Offboarding: see identity/github_members.sql. The first function returns the
 * database's time, which the others take as `read_at`. */
int await_github_read_begin(struct metadb *db, struct arena *a, const char **out) MUST_CHECK;
int await_github_leavers(struct metadb *db, struct arena *a, int64_t organization,
			 const json_t *members, const char *read_at, json_t **rows) MUST_CHECK;
int await_github_sign_in_end(struct metadb *db, int64_t identity,
			     const char *read_at) MUST_CHECK;
int await_github_suspensions_store(struct metadb *db, struct arena *a, int64_t organization,
				   const json_t *users, bool complete, bool dry_run,
				   json_t **rows) MUST_CHECK;
int await_github_members_store(struct metadb *db, int64_t organization, const json_t *members,
			       const char *read_at, bool keep) MUST_CHECK;

/* Stores the organization's current name on GitHub. */
int await_github_name_set(struct metadb *db, const struct actor *who, int64_t organization,
			  const char *name) MUST_CHECK;
/* Describes the settings that still use its former name, or returns "". */
int await_github_rename_warning(struct metadb *db, struct arena *a, int64_t organization,
				const char **out) MUST_CHECK;
