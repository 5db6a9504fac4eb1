/* The check of claim patterns that issuers share with sign-in settings and pull policies. */
#pragma once

#include "gateway/request/request.h"
#include "metadb/credentials/claim_exclusions.h"

/*
 * Refuses a new pattern that is meant as an exclusion. The body's `field` is absent, null, or
 * has one or more valid rules. Returns 0, or the status of an error response.
 */
int await_refuse_claim_exclusions(struct request *rq, const json_t *body, const char *resource,
				  const char *field, struct claim_rules_owner of) MUST_CHECK;
/* Responds with 409. */
int issuer_refuse_url_in_use(struct request *rq);
