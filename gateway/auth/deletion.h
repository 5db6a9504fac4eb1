/* The responses to a deletion that a protection refuses or defers, for both APIs. */
#pragma once

#include "gateway/request/request.h"
#include "metadb/retention/protections.h"

/* The parameter `force` of a REST request. */
bool request_forced(const struct request *rq);

struct deletion_obstacle {
	const char *message; /* names the protection and the remedy; NULL if there is none */
	bool forcible;
};

/* Finds the target's strongest protection. Returns 0, or the status of an error response. */
int await_deletion_obstacle(struct request *rq, const struct deletion_target *target,
			    struct deletion_obstacle *out) MUST_CHECK;

/*
 * Responds to ERR_FIXED_TAG with 403, naming the protection and the remedy. Tags are named only
 * if the target is the request's own package.
 */
int await_refuse_deletion(struct request *rq, const struct deletion_target *target) MUST_CHECK;

/* Adds the headers that tell programs and people that the version is still served. */
void reply_deletion_deferred(struct request *rq);
