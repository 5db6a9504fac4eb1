/*
 * DELETE of manifests, tags and blobs (OCI distribution-spec, "Content Management").
 *
 * A DELETE by digest deletes the manifest with its tags, one by tag only the tag. Of a blob it
 * deletes the link to this package. What another manifest of the package needs is not deleted
 * (405, as the specification allows), because pulls would fail halfway. Deleting an index
 * first, then its children, then their blobs always works. A deletion counts for every gateway
 * at once, with its transaction; a second DELETE gets 404.
 *
 * The deletion of a protected signature, or of a held manifest without a tag, is deferred. The
 * parameters dependents=revoke and force=true have the same meaning as in the REST API.
 */
#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/auth/deletion.h"
#include "gateway/registry/handlers.h"
#include "gateway/registry/precondition.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/registry/deletes.h"
#include "metadb/registry/lookups.h"
#include "proto/async/failpoint.h"

static int refuse_needed(struct request *rq, const char *what, const struct digest *by)
{
	const char *text = digest_str(rq->arena, by);

	reply_header(rq, "Allow", "GET, HEAD");
	return reply_error_with(
		rq, 405, DENIED, arena_printf(rq->arena, "{\"neededBy\":\"%s\"}", text),
		"cannot delete: %s %s in this package references it and must be deleted "
		"first",
		what, text);
}

/* Returns enum delete_flags, or -1 if a parameter has an invalid value. */
static int read_flags(struct request *rq)
{
	const char *force = request_query(rq, "force"),
		   *dependents = request_query(rq, "dependents");
	bool forced = force != NULL && strcmp(force, "true") == 0;

	if ((force != NULL && !forced && strcmp(force, "false") != 0) ||
	    (dependents != NULL && strcmp(dependents, "revoke") != 0))
		return -1;
	return (forced ? DELETE_FORCE : 0) | (dependents != NULL ? DELETE_REVOKE : 0);
}

/* A digest's content never changes, so its precondition can be checked before the change. */
static int await_delete(struct request *rq, const struct reference *ref,
			const struct manifest_precondition *precondition, unsigned flags,
			struct digest *needed_by)
{
	struct metadb *db = rq->worker->metadb;
	struct actor who = auth_actor(rq);
	struct manifest_info there;

	if (!ref->is_digest)
		return await_tag_delete(db, &who, rq->package_id, ref->tag, precondition,
					(flags & DELETE_FORCE) != 0);
	if (!precondition_holds(precondition, digest_str(rq->arena, &ref->digest))) {
		int rc = await_manifest_find(db, rq->arena, rq->package_id, ref, &there);

		return rc == 0 ? ERR_PRECONDITION : rc;
	}
	return await_manifest_delete(db, &who, rq->package_id, &ref->digest, flags, needed_by);
}

int v2_manifest_delete(struct request *rq)
{
	const char *text = request_param(rq, "reference");
	const struct manifest_precondition *precondition;
	struct digest needed_by;
	struct reference ref;
	int rc, flags = read_flags(rq);

	if (flags < 0)
		return reply_error(
			rq, REQUEST_INVALID,
			"force must be true or false, and dependents must be revoke; "
			"nothing was deleted");
	if (reference_parse(rq->arena, text, strlen(text), &ref) < 0)
		return digest_shaped(text, strlen(text))
			       ? reply_error(rq, DIGEST_INVALID,
					     "the reference is an invalid digest, or uses an "
					     "unsupported digest algorithm")
			       : reply_error(rq, MANIFEST_UNKNOWN, NULL);
	rc = precondition_read(rq, &ref, &precondition);
	if (rc != 0)
		return rc;
	await_failpoint(FP_DELETE_BEFORE);
	rc = await_delete(rq, &ref, precondition, (unsigned)flags, &needed_by);
	await_failpoint(FP_DELETE_DONE);
	if (rc == ERR_PRECONDITION)
		return await_precondition_refuse(rq, &ref);
	if (rc == ERR_NOT_FOUND)
		return reply_error(rq, MANIFEST_UNKNOWN, NULL);
	if (rc == ERR_CONFLICT && ref.is_digest)
		return refuse_needed(rq, "the index", &needed_by);
	if (rc == ERR_FIXED_TAG)
		return await_refuse_deletion(
			rq,
			&(struct deletion_target){.package_id = rq->package_id,
						  .digest = ref.is_digest ? &ref.digest : NULL,
						  .tag = ref.is_digest ? NULL : ref.tag});
	if (rc == MANIFEST_DEFERRED)
		reply_deletion_deferred(rq);
	return rc < 0 ? reply_failure(rq, rc, "deleting the manifest") : reply(rq, 202);
}

int v2_blob_delete(struct request *rq)
{
	const char *text = request_param(rq, "digest");
	struct actor who = auth_actor(rq);
	struct digest d, needed_by;
	int rc;

	if (digest_parse(text, strlen(text), &d) < 0)
		return reply_error(rq, DIGEST_INVALID,
				   "invalid digest, or unsupported digest algorithm");
	await_failpoint(FP_DELETE_BEFORE);
	rc = await_link_delete(rq->worker->metadb, &who, rq->package_id, &d, &needed_by);
	await_failpoint(FP_DELETE_DONE);
	if (rc == ERR_NOT_FOUND)
		return reply_error(rq, BLOB_UNKNOWN, NULL);
	if (rc == ERR_CONFLICT)
		return refuse_needed(rq, "the manifest", &needed_by);
	return rc < 0 ? reply_failure(rq, rc, "deleting the blob") : reply(rq, 202);
}
