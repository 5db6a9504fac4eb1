/* …/tags/TAG: a tag, set and deleted without a push. */
#include <string.h>

#include "gateway/api/packages/package.h"
#include "gateway/api/packages/tag_check.h"
#include "gateway/api/packages/tag_list.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/deletion.h"
#include "gateway/remote/cache/delay.h"
#include "gateway/request/handlers.h"
#include "gateway/request/immutable_tag.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/packages/versions.h"
#include "metadb/registry/deletes.h"
#include "metadb/registry/manifests.h"
#include "metadb/remotes/cache_refs.h"
#include "proto/json/strict_json.h"

/* Answers with the current state of the tag. `refusal` is from await_tag_check(), or NULL. */
static int await_tag_reply(struct request *rq, int status, const json_t *refusal)
{
	const char *name = request_param(rq, "tag");
	json_t *package, *found, *list, *json;
	int rc, refused = await_api_package(rq, &package);

	if (refused != 0)
		return refused;
	rc = await_tags_named(rq->worker->metadb, rq->arena, rq->package_id, &name, 1, &found);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up a tag");
	refused = await_api_tags_json(rq, found, package, &list);
	if (refused != 0)
		return refused;
	json = json_incref(json_array_get(list, 0));
	json_decref(list);
	if (json != NULL && refusal != NULL)
		json_object_set_new(json, "pull_refusal", api_pull_refusal_json(refusal));
	return json == NULL ? reply_api_error(rq, 404, "Tag not found.")
			    : api_json_reply(rq, status, json);
}

int api_tag_get(struct request *rq)
{
	return await_tag_reply(rq, 200, NULL);
}

/* {"digest": …}, {"version_id": …} or both: 0, or the status of an error answer. */
static int read_target(struct request *rq, const json_t *body, struct digest *room,
		       struct tag_put *out)
{
	const json_t *id = json_object_get(body, "version_id");
	int status = 0;
	const char *text = api_json_text(rq, body, "Tag", "digest", id == NULL, &status);

	if (status != 0)
		return status;
	out->version = json_integer_value(id);
	if (text == NULL)
		return 0;
	if (digest_parse(text, strlen(text), room) < 0)
		return api_json_invalid(rq, "Tag", "digest", "invalid");
	out->digest = room;
	return 0;
}

/*
 * The optional precondition: 0, or the status of an error response. Conditional headers and a
 * null are rejected, because ignoring them would make the change unconditional.
 */
static int read_base(struct request *rq, const json_t *body, bool may_be_empty,
		     const char **out)
{
	struct digest parsed;

	*out = strict_json_text(body, "base_digest");
	if (request_header(rq, "If-Match") != NULL ||
	    request_header(rq, "If-None-Match") != NULL)
		return api_json_wrong(rq, "Tag", "base_digest",
				      "must be used instead of If-Match and If-None-Match");
	if (*out == NULL || (may_be_empty && **out == '\0') ||
	    digest_parse(*out, strlen(*out), &parsed) == 0)
		return 0;
	return api_json_wrong(rq, "Tag", "base_digest", "must be a digest%s",
			      may_be_empty ? ", or empty if the tag must not exist" : "");
}

static int await_reply_base_mismatch(struct request *rq, const char *base)
{
	json_t *found;

	if (*base != '\0')
		return reply_api_error(rq, 409,
				       "[edit_conflict] The tag has changed: it no longer "
				       "matches base_digest.");
	if (await_tag_find(rq->worker->metadb, rq->arena, rq->package_id,
			   request_param(rq, "tag"), &found) < 0)
		return reply_api_error(
			rq, 409,
			"[tag_exists] The tag already exists, but base_digest is empty.");
	return reply_api_error(rq, 409,
			       "[tag_exists] The tag already exists and points to %s, but "
			       "base_digest is empty.",
			       row_text(found, "digest"));
}

/* A tag that is sent back has both fields: 0 if they agree, or the status of an error. */
static int await_same_version(struct request *rq, const struct tag_put *put)
{
	struct version v;
	int rc = await_version_find(rq->worker->metadb, rq->arena, put->package_id,
				    put->version, &v);

	if (rc < 0 && rc != ERR_NOT_FOUND)
		return reply_failure(rq, rc, "looking up a version");
	if (rc == 0 && digest_equal(&v.digest, put->digest))
		return 0;
	return api_json_wrong(
		rq, "Tag", "version_id",
		"does not match the digest field; send only one of the two fields");
}

int api_tag_put(struct request *rq)
{
	const char *name = request_param(rq, "tag");
	struct actor who = auth_actor(rq);
	struct tag_put put = {
		.package_id = rq->package_id,
		.name = name,
		.own_source = request_own_source(rq),
		.pusher_role = rq->permissions.role,
	};
	struct digest room;
	json_t *body, *refusal = NULL;
	int rc, status = await_api_json(rq, &body);

	if (status == 0 && !tag_valid(name, strlen(name)))
		status = api_json_wrong(rq, "Tag", "tag",
					"[tag_invalid] must be 1 to 128 letters, digits, "
					"periods, hyphens and underscores, and must not "
					"begin with a period or a hyphen");
	if (status == 0)
		status = read_target(rq, body, &room, &put);
	if (status == 0)
		status = read_base(rq, body, true, &put.base);
	if (status == 0 && put.version != 0 && put.digest != NULL)
		status = await_same_version(rq, &put);
	if (status == 0)
		status = await_tag_check(
			rq,
			&(struct tag_check){
				.move = {put.package_id, name, put.version, put.digest},
				.force = json_is_true(json_object_get(body, "force"))},
			&refusal);
	if (status != 0)
		return status;
	rc = await_tag_put(rq->worker->metadb, &who, &put);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Package version not found.");
	if (rc == ERR_CONFLICT)
		return reply_package_not_found(rq);
	if (rc == ERR_PRECONDITION)
		return await_reply_base_mismatch(rq, put.base);
	if (rc == ERR_FIXED_TAG)
		return await_reject_immutable_tag(rq, &name, 1, put.digest);
	if (rc < 0)
		return reply_failure(rq, rc, "setting a tag");
	if (rq->dry_run) /* there may be no tag to read */
		return reply(rq, 204);
	return await_tag_reply(rq, rc == TAG_CREATED ? 201 : 200, refusal);
}

int api_tag_delete(struct request *rq)
{
	const char *name = request_param(rq, "tag");
	struct actor who = auth_actor(rq);
	const char *base = NULL;
	struct manifest_precondition unchanged = {
		.by_tag = true, .if_match = &base, .if_match_count = 1};
	json_t *body;
	int rc, status = await_api_json(rq, &body);

	if (status == 0)
		status = read_base(rq, body, false, &base);
	if (status != 0)
		return status;
	rc = await_tag_delete(rq->worker->metadb, &who, rq->package_id, name,
			      base != NULL ? &unchanged : NULL, request_forced(rq));
	if (rc == ERR_PRECONDITION && base != NULL)
		return await_reply_base_mismatch(rq, base);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Tag not found.");
	if (rc == ERR_FIXED_TAG)
		return await_refuse_deletion(
			rq,
			&(struct deletion_target){.package_id = rq->package_id, .tag = name});
	return rc < 0 ? reply_failure(rq, rc, "deleting a tag") : reply(rq, 204);
}

int api_tag_release(struct request *rq)
{
	const char *name = request_param(rq, "tag");
	struct actor who = auth_actor(rq);
	struct tag_report report = {.image = strict_json_text(rq->said, "digest")};
	int rc = await_delay_check_tag(rq, rq->package_id, name, &report);
	const char *digest = report.image; /* not an image that only the check has found */

	if (rc == 0 && report.upstream != NULL && *digest != '\0' &&
	    strcmp(digest, report.upstream) != 0 &&
	    (rc = await_cache_tag_waits_for(rq->worker->metadb, rq->package_id, name,
					    digest)) == 0)
		return reply_api_error(
			rq, 409,
			"[tag_release_outdated] Upstream has withdrawn this image, "
			"or its tag does not point to it. List the tag again to "
			"see what is waiting.");
	if (rc >= 0)
		rc = await_cache_tag_release(rq->worker->metadb, &who, rq->package_id, name,
					     digest);
	switch (rc) {
	case RELEASE_NOT_CACHED:
		return reply_api_error(rq, 409,
				       "[tag_not_cached] Only a tag of a pull-through cache "
				       "can be released.");
	case RELEASE_NOTHING_WAITS:
		return reply_api_error(rq, 409,
				       "[tag_not_waiting] No image is waiting for this tag. If "
				       "upstream has just moved it, name the new digest.");
	case RELEASE_BLOCKED:
		return reply_api_error(rq, 409,
				       "[tag_release_blocked] The image is blocked. Lift the "
				       "block first.");
	case ERR_FIXED_TAG:
		return await_reject_immutable_tag(rq, &name, 1, NULL);
	default: /* after RELEASE_MISSING, the reply is 404 */
		return rc < 0 ? reply_failure(rq, rc, "releasing a tag")
			      : await_tag_reply(rq, 200, NULL);
	}
}

int api_tag_rollback(struct request *rq)
{
	const char *name = request_param(rq, "tag"), *digest;
	struct actor who = auth_actor(rq);
	int rc = await_delay_check_tag(rq, rq->package_id, name, NULL);

	if (rc == 0)
		rc = await_cache_tag_revert(rq->worker->metadb, rq->arena, &who, rq->package_id,
					    name, &digest);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 409,
				       "[tag_not_revertible] The tag cannot be rolled back. It "
				       "must be a mutable tag of a cache that points to a "
				       "blocked image, and an earlier image that is neither "
				       "blocked nor withdrawn must still be stored.");
	return rc < 0 ? reply_failure(rq, rc, "rolling back a tag")
		      : await_tag_reply(rq, 200, NULL);
}
