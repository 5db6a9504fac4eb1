/* /meta and /rate_limit: what clients want to know about the server and its limits. */
#include <jansson.h>
#include <time.h>

#include "gateway/auth/rate_limit.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/registry/lookups.h"

/* Of requests a minute; null: any number. */
static json_t *rate(int64_t limit)
{
	return limit == 0 ? json_null() : json_integer(limit);
}

int api_meta_get(struct request *rq)
{
	const struct settings *set = rq->worker->set;
	json_t *limits = json_pack(
		"{s:I, s:I, s:o, s:o, s:I}", "layer_bytes", (json_int_t)set->gateway_blob_max,
		"manifest_bytes", (json_int_t)set->gateway_manifest_max,
		"account_requests_per_minute", rate(set->gateway_rate_per_caller),
		"address_requests_per_minute", rate(set->gateway_rate_per_address),
		"restore_window_seconds", (json_int_t)(set->keeper_restore_window / 1000));

	return api_json_reply(rq, 200,
			      json_pack("{s:b, s:s, s:o}", "verifiable_password_authentication",
					false, "installed_version", PACKHOUSE_VERSION, "limits",
					limits));
}

/* GitHub Enterprise Server answers 404 when it has no limits, and its clients know that. */
int api_rate_limit_get(struct request *rq)
{
	struct rate_state s;
	json_t *core;

	if (!rate_limit_state(rq, rq->caller != NULL ? rq->caller->account_id : 0, &s))
		return reply_api_error(rq, 404, "Rate limiting is not enabled.");
	core = json_pack("{s:I, s:I, s:I, s:I}", "limit", (json_int_t)s.limit, "used",
			 (json_int_t)(s.limit - s.remaining), "remaining",
			 (json_int_t)s.remaining, "reset",
			 (json_int_t)(time(NULL) + rate_seconds(s.full_after_ms)));
	return api_json_reply(rq, 200,
			      json_pack("{s:{s:O, s:O}, s:o}", "resources", "core", core,
					"search", core, "rate", core));
}
