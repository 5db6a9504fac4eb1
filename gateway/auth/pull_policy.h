/*
 * Applies blocks and pull policies to a GET of a manifest. The checks return 0 if the manifest
 * may be sent, possibly after adding a warning, or else 403 or an error code. Only a block
 * refuses a HEAD or a 304, so that a new vulnerability does not stop running pods.
 */
#pragma once

#include "gateway/request/request.h"
#include "metadb/registry/lookups.h"
#include "metadb/trust/blocks.h"
#include "metadb/trust/policies.h"

/* Whether this is a HEAD with a token for pushing or deleting, which a block does not refuse.
 */
bool block_spares_head(const struct request *rq);
/* Whether an admin of the package asks through the REST API, and may read blocked blobs. */
bool block_spares_admin(const struct request *rq);

/*
 * Every route that serves a blob calls this after its lookup. Returns 0, ERR_NOT_FOUND, another
 * error code, or ERR_DENIED with the message in *block. Sends no statement unless
 * blob->in_doubt is set.
 */
int await_blob_check(struct request *rq, int64_t package_id, const struct blob_info *blob,
		     const char **block) MUST_CHECK;

/* Sends no statement unless m->may_be_blocked or rq->former_name is set. */
int await_block_check(struct request *rq, const struct manifest_info *m) MUST_CHECK;
/* Takes the result of await_manifest_block(), or of a function in metadb/trust/blocks.h. */
int block_respond(struct request *rq, int rc, const char *message) MUST_CHECK;

/* Sends no statement unless m->violates_policy is set. */
int await_policy_check(struct request *rq, const struct reference *ref,
		       const struct manifest_info *m) MUST_CHECK;

/* The two halves of that check. The first returns ERR_NOT_FOUND if there is no refusal, and its
 * result is the `rc` of the second. */
int await_policy_refusal(struct request *rq, const struct reference *ref,
			 const struct manifest_info *m, struct pull_refusal *out) MUST_CHECK;
int policy_respond(struct request *rq, int rc, const struct pull_refusal *r,
		   int64_t version_id) MUST_CHECK;

/*
 * A client that pushes skips the PUT if a HEAD finds the manifest. Such a HEAD therefore counts
 * as a push, after which the account's tools can read the manifest back.
 */
void await_policy_note_head(struct request *rq, const struct manifest_info *m);

/* Applies the policy of the requested name. Sends no statement unless that is a former name. */
int await_policy_check_name(struct request *rq, const struct reference *ref,
			    const struct manifest_info *m) MUST_CHECK;

/* For a manifest that a pull-through cache relays without storing it. */
int await_policy_check_relayed(struct request *rq, const struct digest *d) MUST_CHECK;
