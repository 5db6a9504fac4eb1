/* Merges a submitted retention document with the stored one, and parses it. */
#include "gateway/api/retention/document.h"

#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/json_print.h"
#include "metadb/core/query.h"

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

static int await_check_package_patterns(struct request *rq, int64_t account_id,
					const json_t *document)
{
	json_t *row;
	int rc = await_retention_pattern_with_owner(rq->worker->metadb, rq->arena, account_id,
						    json_print(rq->arena, document), &row);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0
					   : reply_failure(rq, rc, "checking package patterns");
	return api_json_wrong(rq, "Retention", row_text(row, "field"),
			      "[pattern_has_owner pattern corrected] %s matches no package, "
			      "because patterns omit the owner; use %s",
			      row_text(row, "entry"), row_text(row, "corrected"));
}

int await_api_retention_read(struct request *rq, const struct retention_owner *of,
			     const json_t *document, struct retention_rules *out)
{
	const char *field, *words;

	if (retention_rules_read(rq->arena, document, out, &field, &words) < 0)
		return api_json_wrong(rq, "Retention", field, "%s", reply_constant(rq, words));
	if (of->package_id != 0 && out->owner_field != NULL)
		return api_json_wrong(rq, "Retention", out->owner_field,
				      "[retention_owner_only] has a value that only an "
				      "organization or user can set, not a package");
	if (json_is_false(json_object_get(document, "protect_referrers")))
		reply_warning(rq, "protect_referrers has no effect: signatures are always "
				  "protected, unless a deletion has dependents=revoke");
	return out->owner_field != NULL
		       ? await_check_package_patterns(rq, of->account_id, document)
		       : 0;
}
