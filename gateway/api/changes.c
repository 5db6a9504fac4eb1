/* Applies a table of fields to a request body. */
#include "gateway/api/changes.h"

#include "gateway/api/kept.h"
#include "gateway/request/json.h"
#include "proto/json/json_arena.h"
#include "proto/model/access.h"

json_t *api_changes_read(struct request *rq, const json_t *body, const char *resource,
			 const struct api_field *fields, int *status)
{
	json_t *changes = arena_own_json(rq->arena, json_object());

	for (const struct api_field *f = fields; f->name != NULL && *status == 0; f++) {
		json_t *value = json_object_get(body, f->name);

		if (value == NULL || (f->parse != NULL && json_is_null(value)))
			continue;
		if (f->parse != NULL)
			value = f->parse(value);
		else
			value = json_string(api_json_change(body, f->name));
		if (value != NULL)
			json_object_set_new(changes, f->column != NULL ? f->column : f->name,
					    value);
		else
			*status = api_json_invalid(rq, resource, f->name, "invalid");
	}
	if (*status == 0)
		*status = api_kept_read(rq, body, changes);
	return changes;
}

json_t *api_parse_boolean(const json_t *value)
{
	return json_boolean(json_is_true(value));
}

json_t *api_parse_visibility(const json_t *value)
{
	enum visibility v;

	if (visibility_parse(json_string_value(value), &v) < 0)
		return NULL;
	return json_integer(v);
}
