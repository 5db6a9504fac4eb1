/* Handlers of …/policy/blocks, which list, preview, add and lift the blocks of an owner or the
 * site. */
#include <stdlib.h>
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/api/owner.h"
#include "gateway/api/slots.h"
#include "gateway/auth/auth.h"
#include "gateway/remote/cache/delay.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/core/standby.h"
#include "metadb/remotes/cache_refs.h"
#include "metadb/trust/blocks.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"

#define RESOURCE "Block"

/* For how long one request asks upstream registries about a list of tags. */
constexpr int UPSTREAM_CHECKS_MS = 15000;

static struct api_slots lists = {
	.what = "block requests", .total = 2, .per_caller = 1, .wait_ms = 30000};

/* Sends the result of await_block_list_resolve() or await_block_preview(). */
static int reply_result(struct request *rq, json_t *result)
{
	const char *fault = json_string_value(json_object_get(result, "fault"));
	const char *text = json_string_value(json_object_get(result, "text"));

	if (fault == NULL)
		return api_json_reply(rq, 200, json_incref(result));
	if (strcmp(fault, "ambiguous") == 0)
		return api_json_wrong(rq, RESOURCE, "images",
				      "[block_tag_ambiguous text candidates] has %s, which can "
				      "mean several images: %s; give the digest of the bad one",
				      text, strict_json_text(result, "candidates"));
	if (strcmp(fault, "digest") == 0)
		return api_json_wrong(rq, RESOURCE, "images",
				      "[block_digest_incomplete text] has %s, which is not a "
				      "complete digest; copy all of its digits",
				      text);
	if (strcmp(fault, "tag") == 0)
		return api_json_wrong(
			rq, RESOURCE, "images",
			"[block_tag_unknown text] has %s, which is not a tag that this "
			"block would cover; write OWNER/NAME:TAG as it is named in this "
			"registry, alone on a line, or give the digest",
			text);
	if (strcmp(fault, "long") == 0)
		return api_json_wrong(rq, RESOURCE, "images",
				      "[block_list_long] has more than 10000 digests or other "
				      "lines, or more tags than can be looked up in time; "
				      "split the list");
	return api_json_wrong(rq, RESOURCE, "images",
			      "[block_list_empty] has no digest, and no line with only a tag");
}

/* Reads a request that has `images`, whose tags reveal the owner's packages. */
static int await_read_images(struct request *rq, struct retention_owner *of, json_t **body)
{
	int status = await_api_owner(rq, of);

	if (status == 0 && !auth_reads_site(rq))
		status = await_auth_check_restriction(rq, of->account_id,
						      rq->org != NULL ? rq->org->account.login
								      : rq->caller->login);
	if (status == 0)
		status = await_api_json(rq, body);
	if (status == 0 && !json_is_array(json_object_get(*body, "images")))
		return api_json_invalid(rq, RESOURCE, "images", "missing_field");
	if (status != 0)
		return status;
	json_object_set_new(*body, "hosts",
			    json_pack("[s?s?]", request_host(rq), request_public_host(rq)));
	return await_api_slot(rq, &lists);
}

static int read_digest(struct request *rq, struct digest *out)
{
	const char *text = request_param(rq, "digest");

	if (digest_parse(text, strlen(text), out) == 0)
		return 0;
	return api_json_wrong(rq, RESOURCE, "digest",
			      "[digest_invalid] must be a digest such as sha256:9f86d08…");
}

static int64_t viewer(const struct request *rq)
{
	return auth_reads_site(rq) ? 0 : rq->caller->account_id;
}

/* Adds the member `key` of each object in the array `list` of `parent` to the set `names`. */
static void collect(json_t *names, const json_t *parent, const char *list, const char *key)
{
	json_t *one;
	size_t i;

	json_array_foreach(json_object_get(parent, list), i, one)
		if (strict_json_text(one, key) != NULL)
			json_object_set_new(names, strict_json_text(one, key), json_true());
}

/*
 * Asks upstream about the cached tags in a resolved list or a preview, because they may have
 * moved since the last pull. Returns true if `result` may now be outdated. A failure leaves the
 * decision to earlier lookups, so that it cannot prevent a block.
 */
static bool await_check_tags(struct request *rq, int64_t owner_id, const json_t *body,
			     const json_t *result)
{
	const int64_t deadline = clock_now_ms() + UPSTREAM_CHECKS_MS;
	const bool may_use_standby = task_caller()->may_use_standby;
	json_t *names = arena_own_json(rq->arena, json_object()), *query, *tags, *one;
	const char *name;
	size_t i;

	collect(names, result, "sources", "cached_tag");
	collect(names, result, "ambiguous", "tag");
	json_array_foreach(json_object_get(result, "packages"), i, one)
		collect(names, one, "revertible", "tag");
	if (json_object_size(names) == 0)
		return false;
	if (may_use_standby && !await_metadb_primary(rq->worker->metadb)) {
		task_caller()->may_use_standby = true;
		return false;
	}
	query = arena_own_json(rq->arena, json_pack("{s[] sO?}", "revert", "hosts",
						    json_object_get(body, "hosts")));
	json_object_foreach(names, name, one)
		json_array_append_new(json_object_get(query, "revert"), json_string(name));
	if (await_block_revert_tags(rq->worker->metadb, rq->arena, owner_id, query, &tags) < 0)
		return false;
	json_array_foreach(tags, i, one) {
		const int64_t package_id =
			json_integer_value(json_object_get(one, "package_id"));

		name = strict_json_text(one, "name");
		if (clock_now_ms() >= deadline ||
		    (name != NULL && await_delay_check_tag(rq, package_id, name, NULL) < 0))
			break;
	}
	return true;
}

/*
 * Appends the outcome of each tag in the request's `revert` to `reverted`. Each tag has its own
 * transaction, which holds the change guard only briefly.
 */
static int await_revert(struct request *rq, int64_t owner_id, const json_t *body,
			json_t *reverted)
{
	const int64_t deadline = clock_now_ms() + UPSTREAM_CHECKS_MS;
	const struct actor who = auth_actor(rq);
	json_t *tags, *tag;
	size_t i;
	int rc;

	if (json_array_size(json_object_get(body, "revert")) == 0)
		return 0;
	if ((rc = await_block_revert_tags(rq->worker->metadb, rq->arena, owner_id, body,
					  &tags)) < 0)
		return rc;
	json_array_foreach(tags, i, tag) {
		const int64_t package_id =
			json_integer_value(json_object_get(tag, "package_id"));
		const char *name = strict_json_text(tag, "name"), *digest = NULL;

		rc = name != NULL && clock_now_ms() < deadline
			     ? await_delay_check_tag(rq, package_id, name, NULL)
			     : 0;
		if (name != NULL && rc == 0)
			rc = await_cache_tag_revert(rq->worker->metadb, rq->arena, &who,
						    package_id, name, &digest);
		if (rc < 0 && rc != ERR_NOT_FOUND)
			return rc;
		json_array_append_new(reverted,
				      json_pack("{sO ss?}", "tag", json_object_get(tag, "tag"),
						"digest", digest));
	}
	return 0;
}

/* The list is resolved by a read, which does not hold the change guard. */
static int await_add(struct request *rq, int64_t owner_id, const json_t *body)
{
	const struct actor who = auth_actor(rq);
	json_t *result;
	int rc, status = 0;
	const char *reason = api_json_text(rq, body, RESOURCE, "reason", true, &status);

	if (status != 0)
		return status;
	if (reason[strspn(reason, " \t\r\n")] == '\0')
		return api_json_invalid(rq, RESOURCE, "reason", "missing_field");
	rc = await_block_list_resolve(rq->worker->metadb, rq->arena, owner_id, body, viewer(rq),
				      &result);
	if (rc == 0 && await_check_tags(rq, owner_id, body, result))
		rc = await_block_list_resolve(rq->worker->metadb, rq->arena, owner_id, body,
					      viewer(rq), &result);
	if (rc < 0)
		return reply_failure(rq, rc, "reading a list of images");
	if (json_object_get(result, "fault") != NULL)
		return reply_result(rq, result);
	rc = await_blocks_store(rq->worker->metadb, &who, owner_id,
				json_object_get(result, "digests"), reason);
	if (rc == ERR_FULL)
		return reply_api_error(
			rq, 409, "[block_limit] The limit is 50000 blocks. Lift some first.");
	if (rc < 0)
		return reply_failure(rq, rc, "storing blocks");
	json_object_set_new(result, "reverted", json_array());
	rc = await_revert(rq, owner_id, body, json_object_get(result, "reverted"));
	return rc < 0 ? reply_failure(rq, rc, "returning tags after storing their blocks")
		      : reply_result(rq, result);
}

int api_block_add(struct request *rq)
{
	struct retention_owner of;
	json_t *body = NULL;
	int status = await_read_images(rq, &of, &body);

	return status != 0 ? status : await_add(rq, of.account_id, body);
}

int api_block_put(struct request *rq)
{
	struct retention_owner of;
	struct digest digest;
	json_t *body;
	int status = await_api_owner(rq, &of);

	if (status == 0)
		status = read_digest(rq, &digest);
	if (status == 0)
		status = await_api_json(rq, &body);
	if (status != 0)
		return status;
	body = json_pack("{s:[s], s:O?}", "images", digest_str(rq->arena, &digest), "reason",
			 json_object_get(body, "reason"));
	return await_add(rq, of.account_id, arena_own_json(rq->arena, body));
}

int api_block_preview(struct request *rq)
{
	struct retention_owner of;
	json_t *body = NULL, *result;
	const char *cursor;
	int rc = await_read_images(rq, &of, &body);

	if (rc != 0)
		return rc;
	cursor = strict_json_text(body, "cursor");
	if (cursor == NULL)
		cursor = "0";
	if (cursor[strspn(cursor, "0123456789")] != '\0')
		return api_json_invalid(rq, RESOURCE, "cursor", "invalid");
	rc = await_block_preview(rq->worker->metadb, rq->arena, of.account_id, body,
				 strtoll(cursor, NULL, 10), viewer(rq), &result);
	if (rc == 0 && await_check_tags(rq, of.account_id, body, result))
		rc = await_block_preview(rq->worker->metadb, rq->arena, of.account_id, body,
					 strtoll(cursor, NULL, 10), viewer(rq), &result);
	return rc < 0 ? reply_failure(rq, rc, "previewing blocks") : reply_result(rq, result);
}

int api_block_list(struct request *rq)
{
	struct retention_owner of;
	struct api_page page;
	struct db_page found;
	int rc = await_api_owner(rq, &of);

	if (rc == 0)
		rc = api_page_read(rq, &page);
	if (rc != 0)
		return rc;
	rc = await_block_list(rq->worker->metadb, rq->arena, of.account_id, page.offset,
			      page.size, &found);
	return rc < 0 ? reply_failure(rq, rc, "listing blocks")
		      : api_objects_reply(rq, &page, &found);
}

int api_block_lift(struct request *rq)
{
	const struct actor who = auth_actor(rq);
	struct retention_owner of;
	struct digest digest;
	int rc = await_api_owner(rq, &of);

	if (rc == 0)
		rc = read_digest(rq, &digest);
	if (rc != 0)
		return rc;
	rc = await_block_lift(rq->worker->metadb, &who, of.account_id, &digest);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(
			rq, 404,
			"[block_not_found] This digest is not in this list of blocks. "
			"An owner and the site each have their own list.");
	return rc < 0 ? reply_failure(rq, rc, "lifting a block") : reply(rq, 204);
}
