/*
 * Formats one action of a `viewer` object.
 */
#include "gateway/api/viewer.h"

#include "gateway/request/json.h"

void api_viewer_add(struct request *rq, json_t *actions, const char *action, const char *why,
		    const char *with)
{
	json_t *json = json_pack("{s:b, s:s?}", "allowed", why == NULL, "reason", why);

	if (why != NULL)
		json_object_update_new(json, api_json_message_code(rq, why));
	if (with != NULL)
		json_object_set_new(json, "allowed_with", json_string(with));
	json_object_set_new(actions, action, json);
}
