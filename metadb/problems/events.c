/*
 * A problem gets worse when it affects a further object. Details also contain numbers, times,
 * errors and the reporter's name, all of which change, so one parameter identifies the object.
 */
#include "metadb/problems/events.h"

#include <string.h>

#include "metadb/core/query.h"
#include "proto/problems/problems.h"

constexpr int OBJECTS_MAX = 1000;

static json_t *object_of(const char *code, const json_t *params)
{
	static const char *const names[] = {
		"group", "name",   "id",      "daemon", "gateway", "cluster", "organization",
		"owner", "server", "address", "url",	"job",	   "key",     "host"};
	json_t *value = strcmp(code, "cluster_key_revoked") == 0
				? json_object_get(params, "process")
				: NULL;

	for (size_t i = 0; i < countof(names) && value == NULL; i++)
		value = json_object_get(params, names[i]);
	return json_incref(value) ?: json_string("");
}

json_t *problem_objects(const json_t *entry)
{
	json_t *objects = json_array(), *detail;
	size_t i;

	json_array_foreach(json_object_get(entry, "detail_codes"), i, detail)
		json_array_append_new(objects,
				      object_of(row_text(entry, "code"),
						json_object_get(detail, "message_params")));
	/* The remaining occurrences have no details, so only their number is known. */
	for (; i < (size_t)row_int(entry, "count") && i < OBJECTS_MAX; i++)
		json_array_append_new(objects, json_sprintf("#%zu", i));
	return objects;
}

/* Any organization can cause this problem, so it does not fail `status`. It is still sent. */
static const char *announced_severity(const json_t *entry)
{
	const char *code = problem_catalog[PROBLEM_ORGANIZATION_ALERTS_FAILING].code;

	return strcmp(row_text(entry, "code"), code) == 0 &&
			       !json_is_true(json_object_get(entry, "dismissed"))
		       ? "warning"
		       : row_text(entry, "severity");
}

static void append_rows(json_t *found, const json_t *entry)
{
	json_t *objects = problem_objects(entry), *object;
	size_t i;

	json_array_foreach(objects, i, object)
		json_array_append_new(
			found,
			json_pack("{ss sO ss ss sO? ss}", "code", row_text(entry, "code"),
				  "object", object, "severity", announced_severity(entry),
				  "summary", row_text(entry, "summary"), "detail",
				  json_array_get(json_object_get(entry, "details"), i), "path",
				  "/admin"));
	json_decref(objects);
}

int await_problems_announce(struct metadb *db, const json_t *list)
{
	json_t *found = json_array(), *entry;
	size_t i;
	int rc;

	json_array_foreach(json_object_get(list, "problems"), i, entry)
		append_rows(found, entry);
	rc = await_db_exec(db, DB_WRITE("SELECT problems_announce(0, $1::jsonb, NOT $2)", found,
					row_bool(list, "stale")));
	json_decref(found);
	return rc;
}

int await_account_problems_announce(struct metadb *db, int64_t *cursor)
{
	return await_db_int64(db, DB_WRITE("SELECT account_problems_announce($1)", *cursor),
			      cursor);
}
