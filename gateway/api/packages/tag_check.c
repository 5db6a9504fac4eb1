/* Refuses to move a tag from a version that can be pulled to one that cannot. */
#include "gateway/api/packages/tag_check.h"

#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "proto/async/loop.h"
#include "proto/async/task.h"

constexpr int VERDICT_POLL_MS = 250;

static int reply_refusal(struct request *rq, const struct tag_check *check,
			 const json_t *refusal)
{
	const char *message = row_text(refusal, "message");
	const bool pending = row_bool(refusal, "pending");

	if (check->strict_for != NULL && pending)
		return reply_api_error(rq, 409,
				       "[copy_unchecked package] "
				       "The policy of %s refuses pulls until the copy has been "
				       "checked. The tag was not set; try again shortly.",
				       check->strict_for);
	if (check->strict_for != NULL)
		return reply_api_error(rq, 409,
				       "[copy_target_refused package detail] "
				       "The policy of %s refuses pulls of the copy: %s. "
				       "The copy is stored, but the tag was not set.",
				       check->strict_for, message);
	if (pending)
		return reply_api_error(rq, 409,
				       "[tag_target_unchecked tag] "
				       "The tag %s was not moved, because its pulls would fail "
				       "until the pull policy has checked this version. Try "
				       "again shortly, or force the move.",
				       check->move.tag);
	return reply_api_error(rq, 409,
			       "[tag_target_refused tag detail] "
			       "The tag %s was not moved, because its pulls would fail: %s. "
			       "Choose a version that can be pulled, or force the move.",
			       check->move.tag, message);
}

int await_tag_check(struct request *rq, const struct tag_check *check, json_t **refusal)
{
	const int64_t deadline = clock_now_ms() + check->wait_ms;
	int rc;

	while ((rc = await_tag_move_refusal(rq->worker->metadb, rq->arena, &check->move,
					    rq->worker->set->gateway_scan_lease, refusal)) ==
	       0) {
		if (*refusal == NULL || (check->strict_for == NULL &&
					 (check->force || !row_bool(*refusal, "breaks"))))
			return 0;
		if (!row_bool(*refusal, "pending") || clock_now_ms() >= deadline)
			return reply_refusal(rq, check, *refusal);
		if ((rc = await_sleep(VERDICT_POLL_MS)) < 0)
			break;
	}
	return reply_failure(rq, rc, "checking whether a version can be pulled");
}

json_t *api_pull_refusal_json(const json_t *refusal)
{
	return refusal == NULL ? NULL
			       : json_pack("{s:s, s:s}", "rule", row_text(refusal, "rule"),
					   "message", row_text(refusal, "message"));
}
