/* Builds the responses to a deletion that a protection refuses or defers. */
#include "gateway/auth/deletion.h"

#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/request/immutable_tag.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/core/query.h"

#define OR_FORCE ", or force the deletion with force=true or --force"

bool request_forced(const struct request *rq)
{
	return json_is_true(json_object_get(rq->said, "force"));
}

/* Names the protected package of an account and its tag, if the caller can read it. */
static const char *package_note(struct request *rq, const json_t *row)
{
	const char *package = json_string_value(json_object_get(row, "package")),
		   *tag = json_string_value(json_object_get(row, "tag"));

	if (package == NULL || !auth_has_scopes(rq, SCOPE_READ_PACKAGES))
		return "";
	return tag != NULL ? arena_printf(rq->arena, " (%s:%s)", package, tag)
			   : arena_printf(rq->arena, " (%s)", package);
}

static const char *await_reason(struct request *rq, const struct deletion_target *target,
				const json_t *row)
{
	const char *kind = json_string_value(json_object_get(row, "kind")),
		   *tag = json_string_value(json_object_get(row, "tag")),
		   *where = package_note(rq, row);
	bool own = target->account_id == 0 && target->package_id == rq->package_id;

	if (strcmp(kind, "held") == 0)
		return reply_message(
			rq,
			"[deletion_held package] A cluster has a hold on an image that "
			"this deletion affects%s. Release the hold on the package's Retention "
			"tab in the web UI" OR_FORCE,
			where);
	if (strcmp(kind, "immutable") == 0)
		return own ? await_immutable_tag_message(rq, &tag, 1, NULL)
			   : reply_message(
				     rq,
				     "[deletion_immutable package] A package has an immutable "
				     "tag%s. First remove its pattern from fixed_tags in the "
				     "retention settings",
				     where);
	return reply_message(
		rq,
		"[deletion_protected name] This deletion affects a protected tag%s. "
		"Remove its pattern from protect in the retention settings" OR_FORCE,
		own ? arena_printf(rq->arena, " (%s)", tag) : where);
}

int await_deletion_obstacle(struct request *rq, const struct deletion_target *target,
			    struct deletion_obstacle *out)
{
	struct actor who = auth_actor(rq);
	const char *kind;
	json_t *row;
	int rc = await_deletion_refusal(rq->worker->metadb, rq->arena, &who, target, &row);

	*out = (struct deletion_obstacle){};
	if (rc < 0)
		return reply_failure(rq, rc, "looking up what protects an image");
	kind = json_string_value(json_object_get(row, "kind"));
	if (kind != NULL)
		*out = (struct deletion_obstacle){.message = await_reason(rq, target, row),
						  .forcible = strcmp(kind, "immutable") != 0};
	return 0;
}

int await_refuse_deletion(struct request *rq, const struct deletion_target *target)
{
	struct deletion_obstacle found;
	int status = await_deletion_obstacle(rq, target, &found);

	if (status != 0)
		return status;
	if (found.message == NULL)
		found.message = reply_constant(
			rq, "[deletion_changed] A protection has just changed. Try again");
	return rq->api_kind == API_REGISTRY ? reply_error(rq, DENIED, "%s", found.message)
					    : reply_api_error(rq, 403, "%s", found.message);
}

void reply_deletion_deferred(struct request *rq)
{
	reply_header(rq, "X-Packhouse-Deletion", "deferred");
	reply_warning(rq, "the deletion is deferred: this version is still served while an "
			  "index, a signed image or a hold needs it");
}
