/* See quota.h. */
#include "gateway/registry/quota.h"

#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/registry/quotas.h"

/* With one decimal, in units of 1000. */
static const char *bytes_text(struct request *rq, int64_t n)
{
	static const char *const unit[] = {"bytes", "kB", "MB", "GB", "TB", "PB"};
	double x = (double)n;
	size_t i = 0;

	for (; x >= 1000 && i + 1 < sizeof(unit) / sizeof(unit[0]); i++)
		x /= 1000;
	return arena_printf(rq->arena, i == 0 ? "%.0f %s" : "%.1f %s", x, unit[i]);
}

static const char *whose(struct request *rq, const struct quota *q)
{
	return q->of_package ? rq->repo.full : rq->repo.namespace;
}

/* How much all packages of an account have is nobody's business who pushes to one of them: by a
 * sum that grows, or does not, one finds out which layers the others have. */
static const char *has_of(struct request *rq, const struct quota *q, int64_t used)
{
	return q->of_package ? arena_printf(rq->arena, "uses %s of", bytes_text(rq, used))
			     : "is limited to";
}

int await_quota_refuse(struct request *rq, uint64_t bytes, uint64_t begun, bool now)
{
	uint64_t whole = bytes + begun;
	struct quota q;
	int64_t room;
	int rc = await_quota(rq->worker->metadb, rq->namespace_id, rq->package_id, now, &q);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up a quota");
	room = quota_room(&q); /* what has begun is in there */
	if ((room > 0 || begun > 0) && room >= 0 && bytes <= (uint64_t)room)
		return 0;
	return reply_error(rq, DENIED,
			   "quota exceeded: %s %s %s%s%s. Delete versions, or ask for a "
			   "larger quota",
			   whose(rq, &q), has_of(rq, &q, q.used - (int64_t)begun),
			   bytes_text(rq, q.bytes), whole == 0 ? "" : ", and this layer needs ",
			   whole == 0 ? "" : bytes_text(rq, (int64_t)whole));
}

int await_quota_exceeded(struct request *rq, const char *what)
{
	struct quota q;
	int rc = await_quota(rq->worker->metadb, rq->namespace_id, rq->package_id, true, &q);

	if (rc < 0 || q.bytes < 0)
		return reply_error(rq, DENIED, "this %s exceeds the quota of %s", what,
				   rq->repo.namespace);
	return reply_error(
		rq, DENIED,
		"quota exceeded: %s %s %s, and this %s does not fit. Delete versions, or "
		"ask for a larger quota",
		whose(rq, &q), has_of(rq, &q, q.used), bytes_text(rq, q.bytes), what);
}

int await_quota_refuse_version(struct request *rq, const struct digest *d)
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
			   "quota exceeded: %s is limited to %lld versions. Delete "
			   "versions, or ask for a larger quota",
			   rq->repo.full, (long long)q.versions);
}

void await_quota_warn(struct request *rq)
{
	struct quota q;

	if (await_quota(rq->worker->metadb, rq->namespace_id, rq->package_id, false, &q) < 0 ||
	    q.warn < 0 || q.used <= q.warn)
		return;
	reply_warning(rq, "%s uses %s%s%s%s", whose(rq, &q), q.of_package ? "" : "more than ",
		      bytes_text(rq, q.of_package ? q.used : q.warn), q.bytes < 0 ? "" : " of ",
		      q.bytes < 0 ? "" : bytes_text(rq, q.bytes));
}
