/*
 * JSON representations of users and organizations, compatible with GitHub's REST API.
 */
#pragma once

#include <jansson.h>

#include "gateway/api/object.h"

/* The full form, from ACCOUNT_COLUMNS. `private` adds a user's email address, or an
 * organization's rules, which only members see. */
json_t *api_account_json(struct request *rq, const json_t *row, bool private);

/*
 * Builds an account's profile: the full form, repository counts and the fields of
 * gateway/api/kept.h. Set `private` for the user themselves or a member of the organization.
 * Returns 0, or the status of an error response.
 */
int await_api_profile(struct request *rq, const struct account *a, bool private,
		      json_t **json) MUST_CHECK;

/*
 * Appends the short form of up to `most` accounts whose login or name contains `part`. Returns
 * 0, or the status of an error response.
 */
int await_api_account_search(struct request *rq, const char *part, int most,
			     json_t *list) MUST_CHECK;
