/*
 * Handler of GET …/tags/{tag}/history, which lists the digests that a tag has pointed to and
 * who moved it. Any reader of the package may call it. The data comes from the audit log and is
 * subject to its retention.
 */
#include <string.h>

#include "gateway/api/packages/version.h"
#include "gateway/api/page.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/time.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/audit_log.h"

constexpr size_t DETAIL_BYTES_MAX = 1024 * 1024; /* bytes of event details read per page */

/* Maps an audit event to its effect on tags, or NULL if it has none. */
static const char *event_to_change(const char *event)
{
	static const char *const changes[][2] = {
		{"manifest.push", "set"},	{"manifest.restore", "set"},
		{"manifest.delete", "removed"}, {"manifest.defer", "removed"},
		{"tag.delete", "removed"},
	};

	for (size_t i = 0; i < countof(changes); i++)
		if (strcmp(changes[i][0], event) == 0)
			return changes[i][1];
	return NULL;
}

static void add_entry(struct request *rq, json_t *list, const json_t *e)
{
	const char *change = event_to_change(row_text(e, "action"));
	json_t *by = NULL;
	json_t *digest = json_object_get(json_object_get(e, "data"), "digest");

	if (change == NULL)
		return;
	/* Hidden from callers without a role, like a version's pusher. */
	if (auth_has_package_role(rq) && *row_text(e, "actor") != '\0' &&
	    row_int(e, "actor_id") != 0)
		by = json_pack("{s:I, s:s}", "id", (json_int_t)row_int(e, "actor_id"), "login",
			       row_text(e, "actor"));
	json_array_append_new(
		list, json_pack("{s:s, s:O?, s:s, s:o?}", "change", change, "digest", digest,
				"changed_at",
				api_json_time(rq->arena, row_int(e, "created_at") / 1000),
				"changed_by", by));
}

int api_tag_history(struct request *rq)
{
	struct audit_query q = {.package_id = rq->package_id,
				.tag = request_param(rq, "tag"),
				.bytes = DETAIL_BYTES_MAX};
	struct audit_list found;
	struct api_after after;
	json_t *list;
	int rc, status = api_after_read(rq, &after);

	if (status != 0)
		return status;
	q.past = after.cursor.id;
	q.count = (size_t)after.size;
	rc = await_audit_list(rq->worker->metadb, rq->arena, &q, &found);
	if (rc == 0)
		rc = await_api_reports_visible(rq);
	if (rc < 0)
		return reply_failure(rq, rc, "reading the history of a tag");
	list = json_array();
	for (size_t i = 0; i < json_array_size(found.rows); i++)
		add_entry(rq, list, json_array_get(found.rows, i));
	status = await_api_status_add(rq, list, rc > 0);
	if (status != 0) {
		json_decref(list);
		return status;
	}
	return api_after_reply(rq, list,
			       found.go_on != 0 ? &(struct cursor){found.go_on, ""} : NULL);
}
