/* Merges submitted and stored retention documents. */
#include "gateway/api/retention/document.h"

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
