/*
 * POST /api/graphql: who the caller is. `gh auth login` and `gh auth status` ask for it here
 * and nowhere else. An invalid query is answered with status 200 and errors, as usual in
 * GraphQL.
 */
#include <string.h>

#include "gateway/api/accounts/account_json.h"
#include "gateway/api/owner.h"
#include "gateway/api/site/graphql.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "metadb/accounts/accounts.h"
#include "proto/json/strict_json.h"

static int reply_mistake(struct request *rq, const char *words)
{
	return api_json_reply(rq, 200, json_pack("{s:[{s:s}]}", "errors", "message", words));
}

/* A field of the viewer; NULL: there is no such field. */
static json_t *field_of(struct request *rq, const struct account *me, const char *name)
{
	static const char *const known[][2] = {
		{"login", "login"},	{"name", "name"},	    {"email", "email"},
		{"databaseId", "id"},	{"id", "node_id"},	    {"url", "html_url"},
		{"__typename", "type"}, {"createdAt", "created_at"}};
	json_t *all, *one = NULL;

	for (size_t i = 0; i < countof(known) && one == NULL; i++) {
		if (strcmp(known[i][0], name) != 0)
			continue;
		all = api_account_json(rq, me->row, true);
		one = json_incref(json_object_get(all, known[i][1]));
		json_decref(all);
	}
	return one;
}

int api_graphql_post(struct request *rq)
{
	struct graphql_fields fields;
	json_t *body, *viewer, *value;
	const char *query, *why;
	struct account me;
	int status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	query = strict_json_text(body, "query");
	if (query == NULL || strlen(query) > GRAPHQL_TEXT_MAX)
		return reply_mistake(rq, "A query attribute must be specified and must be a "
					 "string of at most 16 KiB.");
	if (graphql_viewer(rq->arena, query, &fields, &why) < 0)
		return reply_mistake(rq, why);
	status = await_api_self(rq, &me);
	if (status != 0)
		return status;
	viewer = json_object();
	for (size_t i = 0; i < fields.count; i++) {
		value = field_of(rq, &me, fields.name[i]);
		if (value == NULL) {
			json_decref(viewer);
			return reply_mistake(
				rq, arena_printf(rq->arena,
						 "Field '%s' doesn't exist on type 'User'",
						 fields.name[i]));
		}
		json_object_set_new(viewer, fields.name[i], value);
	}
	return api_json_reply(rq, 200, json_pack("{s:{s:o}}", "data", "viewer", viewer));
}
