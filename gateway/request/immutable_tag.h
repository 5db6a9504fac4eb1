/*
 * Error messages for ERR_FIXED_TAG, an immutable tag (metadb/packages/retention.h).
 */
#pragma once

#include "gateway/request/request.h"
#include "proto/model/digest.h"

/*
 * Names the immutable tag of the request's package, its rule, and who can change the rule.
 * `names` and `d` are as in await_immutable_tag_find(). Clients display the message after
 * "denied:".
 */
const char *await_immutable_tag_message(struct request *rq, const char *const *names,
					size_t count, const struct digest *d);
/* Sends that message as a REST response with status 403. */
int await_reject_immutable_tag(struct request *rq, const char *const *names, size_t count,
			       const struct digest *d) MUST_CHECK;
