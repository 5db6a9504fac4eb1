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

#define KEPT_MAX 16384 /* bytes that one request may store */

const char *api_kept_text(struct request *rq, json_t *kept, int *status)
{
	const char *text = json_print(rq->arena, kept);

	json_decref(kept);
	if (text != NULL && strlen(text) > KEPT_MAX)
		*status = reply_api_error(
			rq, 413,
			"The descriptive fields of this resource must not exceed "
			"%d bytes in total",
			KEPT_MAX);
	return text;
}

const char *api_kept_read(struct request *rq, const json_t *body, int *status)
{
	json_t *out = json_object(), *schema;
	const char *name;

	json_object_foreach(api_params_fields(rq), name, schema) {
		json_t *said = json_object_get(body, name);

		if (said != NULL && json_object_get(schema, PARAMS_KEPT) != NULL)
			json_object_set(out, name, said);
	}
	if (*status == 0 && json_object_size(out) > 0)
		return api_kept_text(rq, out, status);
	json_decref(out);
	return NULL;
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

void api_kept_add(json_t *object, const char *schema, const char *kept)
{
	json_t *there = kept == NULL ? NULL : json_loads(kept, 0, NULL);

	json_object_update_new(object, api_kept_fields(schema, there));
	json_decref(there);
}

void api_kept_into(struct request *rq, const json_t *body, json_t *changes, int *status)
{
	const char *text = api_kept_read(rq, body, status);

	if (text != NULL)
		json_object_set_new(changes, "kept", json_loads(text, 0, NULL));
}
