/* Validates the fields of a request that creates or changes a remote. */
#pragma once

#include <jansson.h>

#include "gateway/api/patterns.h"
#include "metadb/remotes/manage.h"

#define REMOTE_RESOURCE "Remote"

/*
 * Turns the request's body into a change, and checks the permissions that single fields need.
 * `current` is the remote as the REST API shows it, or NULL for a new one. The caller sets the
 * IDs and the version; without an account, the change creates a cache and its organization.
 * Returns 0, or the status of an error response.
 */
int await_api_remote_fields(struct request *rq, json_t *current, struct remote_change *change,
			    struct pattern_setting *patterns) MUST_CHECK;
