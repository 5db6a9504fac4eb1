/* DELETE …/versions/ID, POST …/versions/ID/restore and …/purge. */
#include <string.h>

#include "gateway/api/packages/deleted_images.h"
#include "gateway/api/packages/download.h"
#include "gateway/api/packages/package.h"
#include "gateway/api/packages/settings.h"
#include "gateway/api/packages/version.h"
#include "gateway/api/query.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/deletion.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/packages/version_deletes.h"

int api_version_mode(struct request *rq, const char *text, enum version_mode *out)
{
	static const char *const words[] = {"defer", "refuse", "cascade", "revoke"};

	*out = VERSION_DEFER;
	if (text == NULL)
		return 0;
	for (unsigned i = 0; i < countof(words); i++)
		if (strcmp(text, words[i]) == 0) {
			*out = (enum version_mode)i;
			return 0;
		}
	return api_json_invalid(rq, "PackageVersion", "dependents", "invalid");
}

json_t *api_version_effects_json(struct request *rq, const struct version_effects *found,
				 unsigned what)
{
	json_t *list = json_array();

	for (size_t i = 0; i < found->count; i++) {
		const struct version_effect *e = &found->effect[i];

		if (e->what == what)
			json_array_append_new(
				list, json_pack("{s:I, s:s, s:o}", "id", (json_int_t)e->id,
						"name", digest_str(rq->arena, &e->digest),
						"tags", api_version_words(e->tags)));
	}
	return list;
}

static const struct version_effect *protecting_image(const struct version_effects *found)
{
	for (size_t i = 0; i < found->count; i++)
		if (found->effect[i].what == EFFECT_PROTECTS)
			return &found->effect[i];
	return NULL;
}

static int reply_effects(struct request *rq, const struct version_effects *found)
{
	json_t *json =
		json_pack("{s:o, s:o, s:o, s:o}", "deleted",
			  api_version_effects_json(rq, found, EFFECT_DELETED), "deferred",
			  api_version_effects_json(rq, found, EFFECT_DEFERRED), "needed_by",
			  api_version_effects_json(rq, found, EFFECT_NEEDS), "about",
			  api_version_effects_json(rq, found, EFFECT_ABOUT));

	if (protecting_image(found) != NULL)
		json_object_set_new(json, "attached_to",
				    api_version_effects_json(rq, found, EFFECT_PROTECTS));
	if (found->count > 0 && found->effect[found->count - 1].what == EFFECT_HELD)
		json_object_set_new(json, "held", json_true());
	return api_json_reply(rq, 200, json);
}

/* 409, naming the newest index that needs the version, and how many more there are. */
static int refuse_needed(struct request *rq, const struct version_effects *found)
{
	const struct version_effect *first = &found->effect[0],
				    *image = protecting_image(found);

	if (image != NULL)
		return reply_api_error(rq, 409,
				       "[referrer_protected digest] This version is attached "
				       "to the image %s (tags: %s), whose referrers are "
				       "protected. To delete it anyway, use "
				       "dependents=revoke.",
				       digest_str(rq->arena, &image->digest), image->tags);
	return reply_api_error(
		rq, 409,
		"[version_referenced digest] This version is referenced by "
		"the index %s (tags: %s)%s. Delete the index first, defer "
		"this deletion until the index is deleted (dependents=defer), "
		"or delete both (dependents=cascade).",
		digest_str(rq->arena, &first->digest), first->tags,
		found->count == 1 ? ""
				  : arena_printf(rq->arena, " and %zu more", found->count - 1));
}

static int end_change(struct request *rq, int rc, const char *doing)
{
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Package version not found.");
	return rc < 0 ? reply_failure(rq, rc, doing) : reply(rq, 204);
}

static int await_dry_run(struct request *rq, struct version_removal v,
			 struct version_effects *found)
{
	struct actor who = auth_actor(rq);

	v.dry_run = true;
	return await_version_remove(rq->worker->metadb, rq->arena, &who, &v, found);
}

static int await_refuse_protected(struct request *rq, const struct version_removal *v)
{
	struct deletion_target target = {.package_id = v->package_id,
					 .version_id = v->id,
					 .cascade = v->mode == VERSION_CASCADE};

	return await_refuse_deletion(rq, &target);
}

/*
 * The ids of all versions that a deletion would delete, the requested one first. Only that one
 * if the deletion will be refused for another reason.
 */
static size_t await_going(struct request *rq, const struct version_removal *wanted,
			  int64_t **ids)
{
	struct version_effects found = {.count = 0};
	size_t count = 0;

	if (wanted->mode == VERSION_CASCADE && await_dry_run(rq, *wanted, &found) != 0)
		found.count = 0;
	*ids = arena_alloc(rq->arena, (found.count + 1) * sizeof(**ids));
	(*ids)[count++] = wanted->id;
	for (size_t i = 0; i < found.count; i++)
		if (found.effect[i].what == EFFECT_DELETED)
			(*ids)[count++] = found.effect[i].id;
	return count;
}

/*
 * A popular version is not deleted along with another one either, unless the client insists.
 * A protection is the more serious reason for a refusal.
 */
static int await_check_popular(struct request *rq, const struct version_removal *wanted)
{
	int64_t *ids;
	size_t count = await_going(rq, wanted, &ids);
	struct version_effects found;
	bool stays = false;
	int status = await_api_popular(rq, ids, count, &stays);

	if (status != 0 || !stays)
		return status;
	if (await_dry_run(rq, *wanted, &found) == ERR_FIXED_TAG)
		return await_refuse_protected(rq, wanted);
	return reply_api_error(rq, 400, "%s", api_popular_words(rq, true));
}

int api_version_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct version_removal v = {.package_id = rq->package_id, .id = api_version_id(rq)};
	struct version_effects found;
	struct int64_list ids = {};
	int rc, status = api_version_mode(rq, request_query(rq, "dependents"), &v.mode);

	if (status == 0)
		status = api_query_flag(rq, "PackageVersion", "force", &v.force);
	if (status == 0)
		status = api_query_flag(rq, "PackageVersion", "dry_run", &v.dry_run);
	if (status == 0)
		status = api_deletion_run_check(rq);
	if (status == 0)
		status = await_check_popular(rq, &v);
	if (status != 0)
		return status;
	rc = await_version_remove(rq->worker->metadb, rq->arena, &who, &v, &found);
	if (rc == VERSION_LAST)
		return reply_api_error(rq, 400, "[last_tagged_version] " API_LAST_TAGGED);
	if (rc == VERSION_MANY)
		return reply_api_error(rq, 400,
				       "[too_many_deletions limit] This request would delete "
				       "more than %d versions. Delete the versions that "
				       "depend on this one in smaller batches first.",
				       VERSION_EFFECTS_MAX);
	if (rc == ERR_CONFLICT && found.count > 0)
		return refuse_needed(rq, &found);
	if (rc == ERR_FIXED_TAG)
		return await_refuse_protected(rq, &v);
	if (rc == 0 && v.dry_run)
		return reply_effects(rq, &found);
	if (rc == 0 && found.count > 0 && found.effect[0].what == EFFECT_DEFERRED)
		reply_deletion_deferred(rq);
	for (size_t i = 0; rc == 0 && i < found.count; i++)
		int64_list_add(rq->arena, &ids, &found.effect[i].id, 1);
	await_api_deletion_run(rq, &ids);
	return end_change(rq, rc, "deleting a version");
}

int api_version_restore(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int rc = await_version_restore(rq->worker->metadb, &who, rq->package_id,
				       api_version_id(rq));

	if (rc == ERR_DENIED)
		return settings_refuse_quota(rq, "version", rq->repo.namespace);
	return end_change(rq, rc, "restoring a version");
}

int api_version_purge(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct digest needed_by;
	int rc = await_version_purge(rq->worker->metadb, &who, rq->package_id,
				     api_version_id(rq), request_forced(rq), &needed_by);

	if (rc == ERR_FIXED_TAG)
		return await_refuse_deletion(
			rq, &(struct deletion_target){.package_id = rq->package_id,
						      .version_id = api_version_id(rq)});
	if (rc == ERR_DENIED)
		return api_refuse_purge(rq, rq->repo.namespace);
	if (rc == ERR_CONFLICT)
		return reply_api_error(rq, 409,
				       "[purge_referenced digest] This version is referenced "
				       "by the index %s, which is active or can still be "
				       "restored. Permanently delete the index first.",
				       digest_str(rq->arena, &needed_by));
	if (rc == ERR_PRECONDITION)
		return reply_api_error(rq, 409,
				       "[referrer_deferred] This version is still attached "
				       "to an image or held, so its deletion was deferred. "
				       "First delete it with dependents=revoke.");
	return end_change(rq, rc, "purging a version");
}
