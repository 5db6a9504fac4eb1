/*
 * Lists who can access which package, and why, for the site, a namespace or a package. The
 * routes admit only callers who may know of every package in that range, because a cursor can
 * name any of them.
 */
#include <stdlib.h>
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/api/owner.h"
#include "gateway/api/packages/explain_text.h"
#include "gateway/api/packages/package.h"
#include "gateway/api/query.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"

#define RESOURCE "EffectiveAccess"

/* Returns NULL for a missing or empty parameter. */
static const char *read_filter(struct request *rq, const char *name)
{
	const char *text = request_query(rq, name);

	return text == NULL || *text == '\0' ? NULL : login_fold(rq->arena, text, strlen(text));
}

/* Returns 0, or the status of an error response. */
static int read_filters(struct request *rq, struct access_query *q)
{
	static const char *const filters[] = {"user", "robot", "team", "repository"};

	q->package = read_filter(rq, "package");
	for (size_t i = 0; i < countof(filters); i++) {
		const char *name = read_filter(rq, filters[i]);

		if (name == NULL)
			continue;
		if (q->filter != NULL)
			return api_json_wrong(rq, RESOURCE, filters[i],
					      "[access_filter_conflict other] cannot be "
					      "combined with %s; use only one of them",
					      q->filter);
		q->filter = filters[i];
		q->name = name;
	}
	return 0;
}

/* Push rules are optional, because older programs do not know their type. */
static int read_form(struct request *rq, struct access_query *q)
{
	int status = api_query_flag(rq, RESOURCE, "compact", &q->compact);

	q->push_rules = q->compact;
	return status != 0 ? status
			   : api_query_flag(rq, RESOURCE, "push_rules", &q->push_rules);
}

/* The cursor's word is NAMESPACE_ID/NAME. Returns 0, or the status of an error response. */
static int read_position(struct request *rq, struct access_query *q)
{
	struct api_after page;
	char *end;
	int status = api_after_read(rq, &page);

	if (status != 0)
		return status;
	q->limit = (int32_t)page.size;
	q->after_key = page.cursor.id;
	q->after_namespace = strtoll(page.cursor.word, &end, 10);
	q->after_name = *end == '/' ? end + 1 : "";
	if (*page.cursor.word != '\0' && *end != '/')
		return api_json_invalid(rq, "Page", "after", "invalid");
	return 0;
}

static json_t *entry_json(struct request *rq, const struct access_query *q, const json_t *row)
{
	struct explanation e = explanation_of(rq->arena, row);
	json_t *json = json_deep_copy(json_object_get(row, "entry"));
	struct explain_text text;

	explain_holder(rq->arena, &e, (enum access_holder)row_int(row, "holder"), &text);
	json_object_update_new(json, explain_json(&text));
	if (q->push_rules)
		json_object_set(json, "creator", json_object_get(row, "creator"));
	return json;
}

static const char *filter_hint(const struct access_query *q, const char *filter)
{
	if (strcmp(filter, "robot") == 0)
		return "; write a robot as ORG+NAME";
	return q->namespace_id == 0 && strcmp(filter, "user") != 0 ? "; write it as OWNER/NAME"
								   : "";
}

int api_effective_access(struct request *rq)
{
	struct access_query q = {.viewer = api_package_viewer(rq)};
	struct cursor next = {};
	struct retention_owner of;
	const char *unknown = NULL;
	json_t *rows, *row, *list;
	size_t i;
	int rc, status = await_api_owner(rq, &of);

	if (status == 0)
		status = read_position(rq, &q);
	if (status == 0)
		status = read_form(rq, &q);
	if (status == 0 && of.package_id == 0)
		status = read_filters(rq, &q);
	if (status != 0)
		return status;
	q.namespace_id = of.account_id;
	q.package_id = of.package_id;
	rc = await_effective_access(rq->worker->metadb, rq->arena, &q, &rows, &unknown);
	if (unknown != NULL)
		return api_json_wrong(rq, RESOURCE, unknown,
				      "[access_filter_unknown] %s was not found%s",
				      request_query(rq, unknown), filter_hint(&q, unknown));
	if (rc < 0)
		return reply_failure(rq, rc, "listing effective access");
	list = json_array();
	json_array_foreach(rows, i, row) {
		if (row_int(row, "holder") != 0)
			json_array_append_new(list, entry_json(rq, &q, row));
		else
			next = (struct cursor){row_int(row, "at_key"), row_text(row, "place")};
	}
	return api_after_reply(rq, list, next.word != NULL ? &next : NULL);
}
