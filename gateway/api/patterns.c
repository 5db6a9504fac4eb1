/* Checks the patterns that a request saves, and serves …/patterns, which counts their matches.
 */
#include "gateway/api/patterns.h"

#include "gateway/api/owner.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/core/query.h"
#include "proto/json/json_arena.h"
#include "proto/json/pattern_marks.h"
#include "proto/json/strict_json.h"

constexpr int WARNINGS_MAX = 3; /* proxies limit the size of a response's headers */

void api_patterns_read(struct request *rq, struct pattern_setting *s, json_t *document)
{
	json_t *patterns = arena_own_json(rq->arena, patterns_in(document)), *one;
	size_t i;

	s->literal = arena_own_json(rq->arena, json_array());
	json_array_foreach(patterns, i, one)
		/* A package's own settings cannot name packages. */
		if (s->of.package_id == 0 && pattern_unmark(one))
			json_array_append(s->literal, one);
	s->draft = arena_own_json(rq->arena, json_deep_copy(document));
}

int await_api_patterns_check(struct request *rq, const char *resource,
			     const struct pattern_setting *s)
{
	const char *corrected;
	json_t *row, *marked;
	int rc = s->of.package_id != 0
			 ? ERR_NOT_FOUND
			 : await_pattern_mistake(rq->worker->metadb, rq->arena, s, &row);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : reply_failure(rq, rc, "checking patterns");
	marked = arena_own_json(rq->arena, json_string(row_text(row, "entry")));
	pattern_mark(marked);
	if ((corrected = strict_json_text(row, "corrected")) == NULL)
		return api_json_wrong(
			rq, resource, row_text(row, "field"),
			"[pattern_has_prefix pattern prefix literal name] %s begins with %s, "
			"but patterns omit the owner and the registry; name the packages "
			"without them, or write %s if you mean %s",
			row_text(row, "entry"), row_text(row, "prefix"),
			json_string_value(marked), row_text(row, "full_name"));
	return api_json_wrong(
		rq, resource, row_text(row, "field"),
		"[pattern_has_owner pattern prefix corrected literal name] %s begins with %s, "
		"but patterns omit the owner and the registry; use %s, or write %s if you "
		"mean %s",
		row_text(row, "entry"), row_text(row, "prefix"), corrected,
		json_string_value(marked), row_text(row, "full_name"));
}

int await_api_patterns_saved(struct request *rq, struct pattern_setting *s)
{
	json_t *rows = NULL, *row;
	size_t i, warnings = 0;
	int rc;

	if (rq->dry_run || rq->in_sequence)
		return 0;
	s->draft = NULL;
	rc = json_array_size(s->literal) > 0 ? await_patterns_confirm(rq->worker->metadb, s)
					     : 0;
	if (rc == 0 && auth_has_scopes(rq, SCOPE_READ_PACKAGES))
		rc = await_pattern_list(rq->worker->metadb, rq->arena, s, &rows);
	if (rc < 0)
		return reply_failure(rq, rc, "checking the saved patterns");
	json_array_foreach(rows, i, row)
		if (row_int(row, "matches") == 0 &&
		    json_is_true(json_object_get(row, "complete")) && warnings++ < WARNINGS_MAX)
			reply_warning(rq, "%s: %s matches no stored %s", row_text(row, "field"),
				      row_text(row, "pattern"), row_text(row, "unit"));
	return 0;
}

static int await_reply_matches(struct request *rq, struct pattern_setting *s)
{
	json_t *rows;
	int rc, status = await_api_owner(rq, &s->of);

	if (status != 0)
		return status;
	rc = await_pattern_list(rq->worker->metadb, rq->arena, s, &rows);
	return rc < 0 ? reply_failure(rq, rc, "listing patterns")
		      : api_json_reply(rq, 200, json_incref(rows));
}

int api_pattern_list(struct request *rq)
{
	struct pattern_setting s = {.kind = request_query(rq, "setting"),
				    .name = request_query(rq, "name"),
				    .pattern = request_query(rq, "pattern")};

	return await_reply_matches(rq, &s);
}

int api_pattern_preview(struct request *rq)
{
	struct pattern_setting s = {};
	json_t *body;
	int status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	api_patterns_read(rq, &s, json_object_get(body, "document"));
	if ((s.kind = strict_json_text(body, "setting")) == NULL || !json_is_object(s.draft))
		return api_json_invalid(rq, "Pattern", s.kind == NULL ? "setting" : "document",
					"missing_field");
	return await_reply_matches(rq, &s);
}

int api_pattern_list_literal(struct request *rq)
{
	struct retention_owner of;
	json_t *rows;
	int rc, status = await_api_owner(rq, &of);

	if (status != 0)
		return status;
	rc = await_literal_patterns(rq->worker->metadb, rq->arena, of.account_id, &rows);
	return rc < 0 ? reply_failure(rq, rc, "listing patterns")
		      : api_json_reply(rq, 200, json_incref(rows));
}
