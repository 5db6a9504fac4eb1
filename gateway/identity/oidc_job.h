/*
 * The job that a workload token was issued for, as the audit log stores it: the claims that
 * identify it at GitHub Actions, GitLab CI and Kubernetes. Pure functions; any thread.
 *
 *   {"issuer": "https://token.actions.githubusercontent.com", "sub": "repo:acme/app:ref:…",
 *    "repository": "acme/app", "run_id": "4711", "job_workflow_ref": "acme/app/.github/…", …}
 */
#pragma once

#include <jansson.h>

#include "proto/base/arena.h"

#define OIDC_JOB_TEXT_MAX 255 /* bytes of each claim; the rest is cut */

/* A JSON object of texts, without claims that the token does not have. */
const char *oidc_job(struct arena *a, const json_t *claims);
/* The names that such an object can have, followed by NULL. */
const char *const *oidc_job_names(struct arena *a);
/* The first `max` bytes at most, cut between characters (UTF-8). */
const char *oidc_cut(struct arena *a, const char *text, size_t max);

/*
 * The names of the token's repository and of its owner with their IDs, as p_names in
 * ci_identities.sql; NULL if the token names no repository. The repository is omitted if
 * `rule`, which matched the token, does not depend on its name.
 */
const json_t *oidc_job_identities(struct arena *a, const json_t *claims, const json_t *rule);
