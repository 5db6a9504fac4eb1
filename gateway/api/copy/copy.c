/*
 * POST …/versions/ID/copy: copies a version with its children and attachments to another
 * package, without moving any layer. README.md describes the steps and their invariants.
 *
 * The functions return 0, or the status of an error response.
 */
#include <string.h>

#include "gateway/api/packages/tag_check.h"
#include "gateway/api/packages/version.h"
#include "gateway/api/slots.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/pull_policy.h"
#include "gateway/registry/handlers.h"
#include "gateway/registry/manifest_record.h"
#include "gateway/registry/pull_recorder.h"
#include "gateway/registry/quota.h"
#include "gateway/request/immutable_tag.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/json_print.h"
#include "metadb/packages/copies.h"
#include "metadb/registry/block_verdicts.h"
#include "metadb/registry/mounts.h"
#include "metadb/retention/stored.h"
#include "proto/json/json_arena.h"

constexpr int WARNINGS_MAX = 10;
constexpr int VERDICT_WAIT_MS = 10000;

struct copy {
	struct request *rq; /* its package is the source */
	struct repository_name target;
	const char *tag;  /* or NULL */
	const char *base; /* the digest that the tag must have; "": none; NULL: any */
	json_t *plan;	  /* metadb/packages/copies.h */
	json_t *warnings;
	bool force, strict;    /* the request's force and check_policy */
	bool withhold_tag;     /* until the stored copy has passed await_tag_check() */
	size_t current, count; /* of the plan's manifests */
	int64_t version_id;    /* of the manifest that was stored last */
};

static struct api_slots copies = {
	.what = "copies", .total = 8, .per_caller = 4, .wait_ms = 30000};

static const struct route source_route = {
	.methods = METHOD_GET,
	.pattern = "/v2/{name}/manifests/{reference}",
	.access = {.need = NEED_PACKAGE, .action = ACTION_PULL}};
static const struct route target_route = {
	.methods = METHOD_PUT,
	.pattern = "/v2/{name}/manifests/{reference}",
	.access = {.need = NEED_PACKAGE, .action = ACTION_PUSH, .creates = true}};

static struct reference planned(const struct copy *c, const char *list, size_t i)
{
	const json_t *text = json_array_get(json_object_get(c->plan, list), i);
	struct reference ref = {};

	ref.is_digest = digest_parse(json_string_value(text), json_string_length(text),
				     &ref.digest) == 0;
	assert(ref.is_digest);
	return ref;
}

static int reply_step_failure(struct request *sub, int rc)
{
	if (rc == ERR_NOT_FOUND || rc == ERR_CONFLICT || rc == ERR_PRECONDITION)
		return reply_api_error(sub, 409,
				       "[copy_interrupted] "
				       "a package changed during the copy, or a layer of the "
				       "source is lost; try again");
	return rc < 0 ? reply_failure(sub, rc, "copying a version") : rc;
}

static int await_plan(struct copy *c, struct request *sub)
{
	struct metadb *db = sub->worker->metadb;
	struct reference version;
	struct fixed_tag fixed;
	int rc = await_copy_plan(db, c->rq->arena, c->rq->package_id, api_version_id(c->rq),
				 sub->package_id, &c->plan);

	if (rc == ERR_NOT_FOUND)
		return reply_api_error(sub, 404,
				       "[version_not_found] the source has no such version");
	if (rc < 0)
		return reply_step_failure(sub, rc);
	if (row_bool(c->plan, "too_large"))
		return reply_api_error(
			sub, 409,
			"[copy_too_large] with its attachments, the version has more than %d "
			"manifests, %d MiB of manifests or %d layers, or is nested "
			"too deeply; use a client such as `oras cp -r`",
			COPY_MANIFESTS_MAX, COPY_MANIFEST_MIB_MAX, COPY_BLOBS_MAX);
	if (*row_text(c->plan, "missing") != '\0')
		return reply_api_error(sub, 409,
				       "[copy_incomplete digest] "
				       "the source has not stored %s, which is part of the "
				       "version; %s all platforms and attachments first",
				       row_text(c->plan, "missing"),
				       c->rq->remote_id != 0 ? "pull" : "push");
	c->count = json_array_size(json_object_get(c->plan, "manifests"));
	version = planned(c, "manifests", c->count - 1);
	/* The last step decides. This check only avoids storing what cannot be tagged. */
	if (c->tag != NULL &&
	    await_immutable_tag_find(db, sub->arena, sub->package_id, &c->tag, 1,
				     &version.digest, &fixed) == 0 &&
	    fixed.name != NULL)
		return await_reject_immutable_tag(sub, &c->tag, 1, &version.digest);
	return 0;
}

/* The last step checks this again. */
static int await_check_base(struct copy *c, struct request *sub)
{
	struct manifest_info m;
	int rc = await_manifest_find(sub->worker->metadb, sub->arena, sub->package_id,
				     &(struct reference){.tag = c->tag}, &m);

	if (rc < 0 && rc != ERR_NOT_FOUND)
		return reply_step_failure(sub, rc);
	if (strcmp(c->base, rc == 0 ? digest_str(sub->arena, &m.digest) : "") == 0)
		return 0;
	return reply_api_error(
		sub, 409, "[edit_conflict] the tag %s has changed; check it, and try again",
		c->tag);
}

static int await_plan_tag_check(struct copy *c, struct request *sub)
{
	int rc = await_tag_can_break(sub->worker->metadb, sub->package_id, c->tag);

	c->withhold_tag = rc == 1;
	return rc < 0 ? reply_step_failure(sub, rc) : 0;
}

static int await_check_quota(struct copy *c, struct request *sub)
{
	return await_quota_check_manifests(sub, row_int(c->plan, "new_versions"),
					   row_int(c->plan, "new_bytes"));
}

static int await_check_policy(struct copy *c, struct request *sub)
{
	struct reference ref = planned(c, "manifests", c->current);
	struct manifest_info m;
	const char *message = NULL;
	int rc = await_manifest_find(sub->worker->metadb, sub->arena, c->rq->package_id, &ref,
				     &m);

	sub->caller->scopes = SCOPE_READ_PACKAGES; /* no exemption for pushers applies */
	if (rc == 0) { /* the blocks of the target's owner count too */
		rc = await_version_block(sub->worker->metadb, sub->arena, m.id,
					 c->target.namespace, &message);
		rc = block_respond(sub, rc, message);
	}
	if (rc == 0)
		rc = await_v2_manifest_admit(sub, &ref, &m, NULL);
	return reply_step_failure(sub, rc);
}

static int await_mount_blobs(struct copy *c, struct request *sub)
{
	struct package_target target = auth_target(sub);
	struct actor who = auth_actor(sub);
	int rc = await_check_quota(c, sub);

	for (size_t i = 0; rc == 0 && i < json_array_size(json_object_get(c->plan, "blobs"));
	     i++) {
		struct reference blob = planned(c, "blobs", i);

		rc = await_blob_mount(sub->worker->metadb, &who, &target, c->rq->package_id,
				      &blob.digest);
	}
	if (rc == 0) /* the blobs may have left no room for the manifests */
		return await_check_quota(c, sub);
	if (rc == ERR_FIXED_TAG) /* the name is reserved */
		return await_reject_immutable_tag(sub, NULL, 0, NULL);
	return rc == ERR_DENIED ? await_quota_exceeded(sub, "version")
				: reply_step_failure(sub, rc);
}

static int await_store_manifest(struct copy *c, struct request *sub)
{
	const bool last = c->current == c->count - 1;
	const bool tagged = last && c->tag != NULL && !c->withhold_tag;
	struct manifest_new wanted = {.tags = &c->tag, .tags_count = tagged, .foreign = true};
	struct reference ref = planned(c, "manifests", c->current);
	struct metadb *db = sub->worker->metadb;
	struct manifest_precondition unchanged = {
		.by_tag = true, .if_match = &c->base, .if_match_count = 1};
	struct manifest_precondition absent = {.by_tag = true,
					       .if_none_match = (const char *[]){"*"},
					       .if_none_match_count = 1};
	struct manifest_body body = {};
	struct manifest_info m = {};
	json_t *copy =
		json_pack("{s:s*, s:O*}", "source",
			  sub->namespace_id == c->rq->namespace_id ? c->rq->repo.full : NULL,
			  "tags", last ? json_object_get(c->plan, "tags") : NULL);
	int rc = await_manifest_find(db, sub->arena, c->rq->package_id, &ref, &m);

	arena_own_json(sub->arena, copy);
	wanted.copy = json_print(sub->arena, copy);
	assert(wanted.copy != NULL);
	if (tagged && c->base != NULL)
		wanted.precondition = *c->base != '\0' ? &unchanged : &absent;
	if (rc == 0)
		rc = await_manifest_bytes(db, sub->arena, &m, &body.bytes);
	if (rc == 0)
		rc = await_manifest_parse(sub->arena, m.media_type, ref.digest.algorithm,
					  &body);
	if (rc == 0)
		rc = await_v2_manifest_store(sub, &body, &wanted, &c->version_id);
	return rc == 201 ? 0 : reply_step_failure(sub, rc);
}

/* Keeps the Warning headers of policies in audit mode, of quotas and of faulty manifests. */
static void collect_warnings(struct copy *c, const struct request *sub)
{
	for (unsigned i = 0;
	     i < sub->answer.count && json_array_size(c->warnings) < WARNINGS_MAX; i++) {
		const struct reply_field *field = &sub->answer.fields[i];
		json_t *text;

		if (strcmp(field->name, "Warning") != 0)
			continue;
		text = json_loads(strchr(field->value, '"'), JSON_DECODE_ANY, NULL);
		if (!json_equal(text,
				json_array_get(c->warnings, json_array_size(c->warnings) - 1)))
			json_array_append(c->warnings, text);
		json_decref(text);
	}
}

/* Sends the error of a subrequest in the format of the REST API. */
static int forward_error(struct request *rq, const struct request *sub)
{
	const bool to_target = sub->match.route == &target_route;
	const int status = sub->answer.status;
	/* After a server error, `why` is meant for the log. */
	const char *why = status >= 500 ? sub->answer.line : sub->answer.why;

	if (sub->answer.none)
		return reply_failure(rq, -ECANCELED, "copying a version");
	if (to_target && sub->permissions.restriction >= RESTRICTION_SSO)
		return auth_refuse_restricted(rq, sub->permissions.restriction,
					      sub->repo.namespace);
	rq->answer.excused = sub->answer.excused;
	if (sub->answer.message != NULL) {
		rq->answer.message = arena_strdup(rq->arena, sub->answer.message);
		rq->answer.message_code = arena_strdup(rq->arena, sub->answer.message_code);
		rq->answer.message_params = arena_strdup(rq->arena, sub->answer.message_params);
	} else if (status == 403 && !to_target) {
		why = reply_message(rq, "[copy_source_refused detail] %s", why);
	} else if (status == 403 && !auth_may(sub, ACTION_PUSH)) {
		why = reply_message(rq, "[copy_target_denied] %s", why);
	} else {
		why = reply_message(rq, "[copy_failed detail] %s", why);
	}
	/* A push rejects some manifests that a cache or an earlier release has stored. */
	return reply_api_error(rq, status == 400 || status == 413 ? 409 : status,
			       "Cannot copy %s %s: %s", to_target ? "to" : "from",
			       sub->repo.full, why);
}

/* Runs a step as a registry request of the same caller, with its own memory. */
static int await_subrequest(struct copy *c, const struct route *route,
			    int (*await_step)(struct copy *c, struct request *sub))
{
	struct arena *a = arena_new();
	struct request *sub = arena_alloc(a, sizeof(*sub));
	int status;

	*sub = *c->rq;
	sub->arena = a;
	sub->api_kind = API_REGISTRY;
	sub->match = (struct route_match){.route = route};
	sub->repo = route == &target_route ? c->target : c->rq->repo;
	sub->permissions = (struct permissions){};
	memset(&sub->answer, 0, sizeof(sub->answer));
	status = await_request_authorize(sub, &route->access);
	if (status == 0)
		status = await_step(c, sub);
	if (status == 0)
		collect_warnings(c, sub);
	else
		status = forward_error(c->rq, sub);
	arena_free(a);
	return status;
}

static int await_read_target(struct request *rq, struct copy *c)
{
	const char *name;
	json_t *body;
	int status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	name = api_json_text(rq, body, "Copy", "package", true, &status);
	c->tag = json_string_value(json_object_get(body, "tag"));
	if (status == 0 && repository_parse(rq->arena, name, strlen(name), &c->target) < 0)
		return api_json_invalid(rq, "Copy", "package", "invalid");
	if (status == 0 && c->tag != NULL && !tag_valid(c->tag, strlen(c->tag)))
		return api_json_invalid(rq, "Copy", "tag", "invalid");
	c->force = json_is_true(json_object_get(body, "force"));
	c->withhold_tag = c->strict = json_is_true(json_object_get(body, "check_policy"));
	c->base = json_string_value(json_object_get(body, "base_digest"));
	if (status == 0 && c->base != NULL && *c->base != '\0' &&
	    digest_parse(c->base, strlen(c->base), &(struct digest){}) < 0)
		return api_json_invalid(rq, "Copy", "base_digest", "invalid");
	if (status == 0 && c->base != NULL && c->tag == NULL)
		return api_json_invalid(rq, "Copy", "tag", "missing_field");
	return status;
}

/* Waits for the verdict on the stored copy, and sets its tag if the check allows that. */
static int await_tag_if_accepted(struct copy *c)
{
	struct tag_check check = {.move = {.tag = c->tag, .version_id = c->version_id},
				  .strict_for = c->strict ? c->target.full : NULL,
				  .wait_ms = VERDICT_WAIT_MS};
	json_t *refusal;
	int status = await_tag_check(c->rq, &check, &refusal);

	if (status != 0)
		return status;
	c->withhold_tag = false;
	c->current = c->count - 1;
	return await_subrequest(c, &target_route, await_store_manifest);
}

/* The response's pull_refusal. The tag is already set, so a failure is only a warning. */
static json_t *await_target_refusal(struct copy *c)
{
	struct tag_move move = {.tag = c->tag, .version_id = c->version_id};
	json_t *refusal;

	if (await_tag_move_refusal(c->rq->worker->metadb, c->rq->arena, &move,
				   c->rq->worker->set->gateway_scan_lease, &refusal) == 0)
		return api_pull_refusal_json(refusal);
	json_array_append_new(c->warnings,
			      json_string("could not check the target's pull policy"));
	return NULL;
}

int api_version_copy(struct request *rq)
{
	struct copy c = {.rq = rq, .warnings = json_array()};
	int status = await_read_target(rq, &c);

	arena_own_json(rq->arena, c.warnings);
	if (status == 0)
		status = await_api_slot(rq, &copies);
	if (status == 0)
		status = await_subrequest(&c, &target_route, await_plan);
	if (status == 0 && c.base != NULL)
		status = await_subrequest(&c, &target_route, await_check_base);
	if (status == 0 && c.tag != NULL && !c.force && !c.strict)
		status = await_subrequest(&c, &target_route, await_plan_tag_check);
	/* The version comes first, so that a refusal links to its page. */
	for (c.current = c.count; status == 0 && c.current-- > 0;)
		status = await_subrequest(&c, &source_route, await_check_policy);
	if (status == 0)
		status = await_subrequest(&c, &target_route, await_mount_blobs);
	for (c.current = 0; status == 0 && c.current < c.count; c.current++) {
		struct digest digest = planned(&c, "manifests", c.current).digest;

		status = await_subrequest(&c, &target_route, await_store_manifest);
		if (status == 0)
			pull_recorder_add(rq->worker->pulls, rq, rq->package_id, &digest, NULL,
					  true);
	}
	if (status == 0 && c.withhold_tag)
		status = await_tag_if_accepted(&c);
	if (status != 0)
		return status;
	return api_json_reply(
		rq, 201,
		json_pack("{s:s, s:s?, s:O, s:I, s:O, s:O, s:O, s:o?}", "package",
			  c.target.full, "tag", c.tag, "digest",
			  json_array_get(json_object_get(c.plan, "manifests"), c.count - 1),
			  "version_id", (json_int_t)c.version_id, "kept_tags",
			  json_object_get(c.plan, "kept_tags"), "revoked",
			  json_object_get(c.plan, "revoked"), "warnings", c.warnings,
			  "pull_refusal", await_target_refusal(&c)));
}
