/* Checks the patterns that a request saves, and serves …/patterns, which counts their matches.
 */
#include "gateway/api/patterns.h"

#include <string.h>

#include "gateway/api/owner.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/core/query.h"
#include "proto/json/json_arena.h"

#define WARNINGS_MAX 3 /* proxies limit the size of a response's headers */

static void take_mark(struct arena *a, json_t *pattern, json_t *literal)
{
	const char *text = json_string_value(pattern) ?: "";
	int excludes = *text == '!';

	if (strncmp(text + excludes, "./", 2) != 0)
		return;
	json_string_set(pattern,
			arena_printf(a, "%.*s%s", excludes, text, text + excludes + 2));
	json_array_append(literal, pattern);
}

static void take_marks(struct arena *a, json_t *object, json_t *literal)
{
	static const char *const lists[] = {"packages", "delay_tags", "protect", "fixed_tags"};
	json_t *one;
	size_t i;

	take_mark(a, json_object_get(object, "pattern"), literal);
	for (size_t k = 0; k < sizeof(lists) / sizeof(lists[0]); k++)
		json_array_foreach(json_object_get(object, lists[k]), i, one)
			take_mark(a, one, literal);
}

int await_api_patterns_check(struct request *rq, const char *resource,
			     struct pattern_setting *s, json_t *document)
{
	const char *entry;
	json_t *one;
	size_t i;
	int rc;

	s->literal = arena_own_json(rq->arena, json_array());
	if (s->of.package_id != 0) /* its own settings cannot name packages */
		return 0;
	take_marks(rq->arena, document, s->literal);
	json_array_foreach(json_object_get(document, "rules"), i, one)
		take_marks(rq->arena, one, s->literal);
	json_array_foreach(json_object_get(document, "exceptions"), i, one)
		take_marks(rq->arena, one, s->literal);
	rc = await_pattern_mistake(rq->worker->metadb, rq->arena, s, document, &one);
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : reply_failure(rq, rc, "checking patterns");
	entry = row_text(one, "entry");
	return api_json_wrong(
		rq, resource, row_text(one, "field"),
		"[pattern_has_owner pattern corrected literal] %s matches no package, because "
		"patterns omit the owner and the registry; use %s, or write %s if the names "
		"below the owner do begin that way",
		entry, row_text(one, "corrected"),
		arena_printf(rq->arena, "%s./%s", *entry == '!' ? "!" : "",
			     entry + (*entry == '!')));
}

int await_api_patterns_saved(struct request *rq, const struct pattern_setting *s)
{
	json_t *rows = NULL, *row;
	size_t i, warnings = 0;
	int rc;

	if (rq->dry_run || rq->in_sequence)
		return 0;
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

int api_pattern_list(struct request *rq)
{
	struct pattern_setting s = {.kind = request_query(rq, "setting"),
				    .name = request_query(rq, "name"),
				    .pattern = request_query(rq, "pattern")};
	json_t *rows;
	int rc, status = await_api_owner(rq, &s.of);

	if (status != 0)
		return status;
	rc = await_pattern_list(rq->worker->metadb, rq->arena, &s, &rows);
	return rc < 0 ? reply_failure(rq, rc, "listing patterns")
		      : api_json_reply(rq, 200, json_incref(rows));
}
