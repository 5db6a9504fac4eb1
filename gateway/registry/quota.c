/*
 * Enforces quotas on pushes, and formats the quota errors and warnings.
 */
#include "gateway/registry/quota.h"

#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/registry/quotas.h"
#include "proto/base/log.h"

/* Formats a size with one decimal, in units of 1000. */
static const char *format_bytes(struct request *rq, int64_t n)
{
	static const char *const unit[] = {"bytes", "kB", "MB", "GB", "TB", "PB"};
	double x = (double)n;
	size_t i = 0;

	for (; x >= 1000 && i + 1 < countof(unit); i++)
		x /= 1000;
	return arena_printf(rq->arena, i == 0 ? "%.0f %s" : "%.1f %s", x, unit[i]);
}

static const char *quota_subject(struct request *rq, const struct quota *q)
{
	return q->of_package ? rq->repo.full : rq->repo.namespace;
}

/*
 * An account's total usage is not shown. A pusher who watched whether it grows could learn
 * which layers the account's other packages contain.
 */
static const char *usage_phrase(struct request *rq, const struct quota *q, int64_t used)
{
	return q->of_package ? arena_printf(rq->arena, "uses %s of", format_bytes(rq, used))
			     : "is limited to";
}

/* Lets the owner's dashboard and webhooks report the quota as full. */
static void await_note_rejection(struct request *rq, const struct quota *q)
{
	if (!rq->dry_run &&
	    await_quota_rejected(rq->worker->metadb, rq->namespace_id, rq->package_id, q) < 0)
		log_debug("cannot record that a quota has rejected a push", NULL);
}

int await_quota_check_size(struct request *rq, uint64_t bytes, uint64_t begun, bool now)
{
	uint64_t whole = bytes + begun;
	struct quota q;
	int64_t room;
	int rc = await_quota(rq->worker->metadb, rq->namespace_id, rq->package_id, now, &q);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up a quota");
	room = quota_remaining(&q); /* already accounts for `begun` */
	if ((room > 0 || begun > 0) && room >= 0 && bytes <= (uint64_t)room)
		return 0;
	await_note_rejection(rq, &q);
	return reply_error(rq, DENIED,
			   "quota exceeded: %s %s %s%s%s. Delete versions, or ask for a "
			   "larger quota",
			   quota_subject(rq, &q), usage_phrase(rq, &q, q.used - (int64_t)begun),
			   format_bytes(rq, q.bytes),
			   whole == 0 ? "" : ", and this layer needs ",
			   whole == 0 ? "" : format_bytes(rq, (int64_t)whole));
}

int await_quota_exceeded(struct request *rq, const char *what)
{
	struct quota q;
	int rc = await_quota(rq->worker->metadb, rq->namespace_id, rq->package_id, true, &q);

	if (rc < 0 || q.bytes < 0)
		return reply_error(rq, DENIED,
				   "[quota_exceeded _ owner] this %s exceeds the quota of %s",
				   what, rq->repo.namespace);
	await_note_rejection(rq, &q);
	return reply_error(
		rq, DENIED,
		"[quota_exceeded owner] "
		"quota exceeded: %s %s %s, and this %s does not fit. Delete versions, or "
		"ask for a larger quota",
		quota_subject(rq, &q), usage_phrase(rq, &q, q.used), format_bytes(rq, q.bytes),
		what);
}

int await_quota_check_versions(struct request *rq, const struct digest *d)
{
	struct quota q;
	int rc;

	if (rq->package_id == 0)
		return 0;
	rc = await_quota(rq->worker->metadb, rq->namespace_id, rq->package_id, false, &q);
	if (rc == 0 && q.versions >= 0)
		rc = await_quota_full(rq->worker->metadb, rq->package_id, d, q.versions);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up a quota");
	if (rc == 0)
		return 0;
	return reply_error(rq, DENIED,
			   "[quota_exceeded owner] "
			   "quota exceeded: %s is limited to %lld versions. Delete "
			   "versions, or ask for a larger quota",
			   rq->repo.full, (long long)q.versions);
}

int await_quota_check_manifests(struct request *rq, int64_t count, int64_t bytes)
{
	struct quota q;
	int64_t left;
	int rc = await_quota(rq->worker->metadb, rq->namespace_id, rq->package_id, true, &q);

	if (rc < 0 ||
	    (rc = await_quota_versions_left(rq->worker->metadb, rq->package_id, &q, &left)) < 0)
		return reply_failure(rq, rc, "looking up a quota");
	if (count > 0 && count > left)
		return reply_error(rq, DENIED,
				   "[quota_exceeded owner] "
				   "quota exceeded: %s is limited to %lld versions, and would "
				   "have %lld. Delete versions, or ask for a larger quota",
				   rq->repo.full, (long long)q.versions,
				   (long long)(q.versions - left + count));
	return bytes > 0 && bytes > quota_remaining(&q) ? await_quota_exceeded(rq, "version")
							: 0;
}

void await_quota_warn(struct request *rq)
{
	struct quota q;

	if (await_quota(rq->worker->metadb, rq->namespace_id, rq->package_id, false, &q) < 0 ||
	    q.warn < 0 || q.used <= q.warn)
		return;
	reply_warning(rq, "%s uses %s%s%s%s", quota_subject(rq, &q),
		      q.of_package ? "" : "more than ",
		      format_bytes(rq, q.of_package ? q.used : q.warn),
		      q.bytes < 0 ? "" : " of ", q.bytes < 0 ? "" : format_bytes(rq, q.bytes));
}
