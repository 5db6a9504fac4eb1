/* POST /api/v3/manage/v1/storage/bucket/blobs adopts one object of another registry. */
#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/transfer/adopt.h"

#define RESOURCE "BucketBlob"

/* Returns 0, or the status of an error response. */
static int read_blob(struct request *rq, const json_t *body, struct adopted_blob *blob,
		     const char **root)
{
	int status = 0;
	const char *package = api_json_text(rq, body, RESOURCE, "package", true, &status);
	const char *digest = api_json_text(rq, body, RESOURCE, "digest", true, &status);
	const char *requirement;

	*root = api_json_text(rq, body, RESOURCE, "root", true, &status);
	blob->size = json_integer_value(json_object_get(body, "size"));
	if (status != 0)
		return status;
	if (repository_parse(rq->arena, package, strlen(package), &blob->package) < 0)
		return api_json_wrong(rq, RESOURCE, "package",
				      "must be a name such as acme/app");
	if (digest_parse(digest, strlen(digest), &blob->digest) < 0 ||
	    blob->digest.algorithm != DIGEST_SHA256)
		return api_json_wrong(rq, RESOURCE, "digest",
				      "must be sha256: followed by 64 lower-case hex digits");
	requirement = adopt_check_root(*root);
	return requirement == NULL ? 0
				   : api_json_wrong(rq, RESOURCE, "root", "%s", requirement);
}

int api_bucket_blob_adopt(struct request *rq)
{
	struct adopted_blob blob = {.who = auth_actor(rq)};
	const char *root, *reason;
	json_t *body;
	int rc;

	if (rq->worker->bucket == NULL)
		return reply_api_error(rq, 404, "This registry has no bucket.");
	rc = await_api_json(rq, &body);
	if (rc == 0)
		rc = read_blob(rq, body, &blob, &root);
	if (rc != 0)
		return rc;
	rc = await_adopt(rq->worker, rq->arena, root, &blob, &reason);
	if (rc == ADOPTION_NO_OWNER)
		return api_json_wrong(rq, RESOURCE, "package",
				      "must belong to an existing user or organization that is "
				      "not a cache");
	if (rc == ADOPTION_REFUSED)
		return api_json_wrong(
			rq, RESOURCE, "digest",
			"refers to an existing blob that cannot be reused because it is lost, "
			"is still being copied, is being deleted, or does not have the given "
			"size. Push the blob instead");
	if (rc == ERR_DENIED && reason == NULL)
		return reply_api_error(rq, 403, "The storage quota is exhausted.");
	if (rc == ERR_CONFLICT && reason != NULL)
		return api_json_wrong(rq, RESOURCE, "size", "is wrong: %s", reason);
	if (rc < 0 && reason != NULL)
		return reply_api_error(rq, rc == ERR_NOT_FOUND ? 404 : 503,
				       "The blob cannot be imported in place: %s", reason);
	if (rc < 0)
		return reply_failure(rq, rc, "importing an object in place");
	return api_json_reply(rq, 201,
			      json_pack("{s:s, s:s, s:I, s:b}", "package", blob.package.full,
					"digest", digest_str(rq->arena, &blob.digest), "size",
					(json_int_t)blob.size, "adopted",
					rc == ADOPTION_CREATED));
}
