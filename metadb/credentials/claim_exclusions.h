/* The wrapper of identity/claim_exclusions.sql. */
#pragma once

#include "metadb/core/query.h"

/* An issuer, or the owner of a pull policy. Unused IDs are 0, as are all for a new issuer. */
struct claim_rules_owner {
	int64_t issuer_id, account_id, package_id;
};

/* Sets *pattern to an exclusion that `rules` would add to the owner's, or to "". */
int await_claim_exclusion_added(struct metadb *db, struct arena *a, const json_t *rules,
				struct claim_rules_owner of, const char **pattern) MUST_CHECK;
