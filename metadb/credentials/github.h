/*
 * The site's connection to GitHub: identity/github_connection.sql. Codes common to all
 * functions: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/credentials/issuers.h"

/*
 * The connection as the REST API shows it, with the stored forms of `_client_secret` and
 * `_private_key`. ERR_NOT_FOUND.
 */
int await_github_get(struct metadb *db, struct arena *a, json_t **out) MUST_CHECK;

/* The `name` of each organization whose repositories this CI issuer registers. */
int await_github_ci_owners(struct metadb *db, struct arena *a, const char *issuer,
			   json_t **out) MUST_CHECK;

/* The `login` and `original_name` of the connected organization that has this ID at a CI
 * issuer. ERR_NOT_FOUND. */
int await_github_job_owner(struct metadb *db, struct arena *a, const char *issuer,
			   const char *id, json_t **out) MUST_CHECK;

/* An object whose `warnings` describe the effects of connecting exactly these organizations. */
int await_github_connect_warnings(struct metadb *db, struct arena *a,
				  const json_t *organizations, json_t **out) MUST_CHECK;

/*
 * A NULL secret or key stays as it is. Nothing is changed if *unavailable, which is otherwise
 * "", names an organization that cannot exist here. ERR_CONFLICT: a concurrent change.
 */
int await_github_connect(struct metadb *db, struct arena *a, const struct actor *who,
			 const json_t *fields, const char *secret, const char *key,
			 const char **unavailable) MUST_CHECK;

/* ERR_NOT_FOUND. */
int await_github_disconnect(struct metadb *db, const struct actor *who) MUST_CHECK;
