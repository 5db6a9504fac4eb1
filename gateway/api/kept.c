/*
 * The table against which parameters are checked (gateway/openapi/params.h) has the schemas of
 * these fields, too.
 */
#include "gateway/api/kept.h"

#include <string.h>

#include "gateway/openapi/params.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/text/json_print.h"

constexpr int KEPT_MAX = 16384; /* bytes that one request may store */

int api_kept_set(struct request *rq, json_t *changes, json_t *kept)
{
	const char *text = json_print(rq->arena, kept);

	json_object_set_new(changes, "kept", kept);
	if (text == NULL || strlen(text) <= KEPT_MAX)
		return 0;
	return reply_api_error(rq, 413,
			       "[too_large] The descriptive fields of this resource must not "
			       "exceed %d bytes in total",
			       KEPT_MAX);
}

int api_kept_read(struct request *rq, const json_t *body, json_t *changes)
{
	json_t *out = json_object(), *schema;
	const char *name;

	json_object_foreach(api_params_fields(rq), name, schema) {
		json_t *said = json_object_get(body, name);

		if (said != NULL && json_object_get(schema, PARAMS_KEPT) != NULL)
			json_object_set(out, name, said);
	}
	if (json_object_size(out) > 0)
		return api_kept_set(rq, changes, out);
	json_decref(out);
	return 0;
}

json_t *api_kept_fields(const char *schema, const json_t *kept)
{
	json_t *object = json_object(), *field;
	const char *name;

	json_object_foreach(api_params_kept(schema), name, field) {
		json_t *value = json_object_get(kept, name);

		if (value == NULL)
			value = json_object_get(field, "default");
		if (value != NULL)
			json_object_set(object, name, value);
	}
	return object;
}

void api_kept_add(json_t *object, const char *schema, const json_t *row)
{
	json_object_update_new(object, api_kept_fields(schema, json_object_get(row, "_kept")));
}
