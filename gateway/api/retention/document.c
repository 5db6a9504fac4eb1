/* Merges a submitted retention document with the stored one, and parses it. */
#include "gateway/api/retention/document.h"

#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"

int await_api_retention_fill_omitted(struct request *rq, const struct retention_owner *of,
				     json_t *document)
{
	const char *text;
	json_t *stored;
	int rc = await_retention(rq->worker->metadb, rq->arena, of, &text);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up retention rules");
	stored = json_loads(text, 0, NULL);
	json_object_update_missing(document, stored);
	json_decref(stored);
	return 0;
}

int await_api_retention_read(struct request *rq, struct pattern_setting *setting,
			     json_t *document, struct retention_rules *out)
{
	const char *field, *words;

	api_patterns_read(rq, setting, document);
	if (retention_rules_read(rq->arena, document, out, &field, &words) < 0)
		return api_json_wrong(rq, "Retention", field, "%s", reply_constant(rq, words));
	if (setting->of.package_id != 0 && out->owner_field != NULL)
		return api_json_wrong(rq, "Retention", out->owner_field,
				      "[retention_owner_only] has a value that only an "
				      "organization or user can set, not a package");
	if (json_is_false(json_object_get(document, "protect_referrers")))
		reply_warning(rq, "protect_referrers has no effect: signatures are always "
				  "protected, unless a deletion has dependents=revoke");
	return await_api_patterns_check(rq, "Retention", setting);
}
