/* The range, headers and errors of a response that a fill or a relay provides. */
#include "gateway/remote/cache/blob_miss.h"

#include <string.h>
#include <sys/param.h>

#include "gateway/registry/handlers.h"
#include "gateway/remote/cache/delay.h"

constexpr int IMMEDIATE_MAX = 16 << 20;

int blob_miss_plan(struct blob_miss *m, int64_t size)
{
	struct request *rq = m->rq;
	struct range_set set;
	enum range_kind kind =
		size < 0 ? RANGE_WHOLE : blob_ranges(rq, &m->spec.digest, size, &set);

	if (kind == RANGE_UNSATISFIABLE)
		return reply_range_unsatisfiable(rq, size);
	m->size = size;
	m->partial = kind == RANGE_PART;
	m->first = m->partial ? size : 0;
	m->end = m->partial ? 0 : size;
	/* Several ranges are joined into one (RFC 9110 §15.3.7.2). */
	for (unsigned i = 0; m->partial && i < set.count; i++) {
		m->first = MIN(m->first, set.part[i].first);
		m->end = MAX(m->end, set.part[i].last + 1);
	}
	/* Clients resume with an open range, and must not get past the verification that way.
	 */
	m->immediate = m->partial && m->end - m->first <= MIN(IMMEDIATE_MAX, size - 1) &&
		       strrchr(request_header(rq, "Range"), '-')[1] != '\0';
	m->offset = m->first;
	return 0;
}

void blob_miss_start(struct blob_miss *m, enum cache_result result)
{
	if (m->started)
		return;
	m->started = true;
	cache_report(m->rq, result);
	blob_describe(m->rq, &m->spec.digest);
	if (m->partial)
		reply_header(m->rq, "Content-Range", "bytes %lld-%lld/%lld",
			     (long long)m->first, (long long)m->end - 1, (long long)m->size);
	reply_start(m->rq, m->partial ? 206 : 200, BLOB_CONTENT_TYPE,
		    m->end < 0 ? REPLY_UNTIL_END : m->end - m->first);
}

int await_blob_miss_finish(struct blob_miss *m, enum cache_result result)
{
	int rc;

	blob_miss_start(m, result);
	rc = m->end < 0 ? await_send_end(m->rq) : 0;
	return rc < 0 ? reply_failure(m->rq, rc, "sending the blob") : m->partial ? 206 : 200;
}

int await_blob_miss_fail(struct blob_miss *m, const struct fill_outcome *failure)
{
	if (m->started)
		return reply_failure(m->rq, ERR_UPSTREAM,
				     arena_printf(m->rq->arena, "fetching the blob from %s",
						  upstream_host(m->rq->arena, m->spec.remote)));
	if (failure->status == FILL_NOT_FOUND) {
		const char *message = arena_strdup(m->rq->arena, failure->message);
		int status = await_delay_explain_missing(m->rq, &m->spec.digest, BLOB_UNKNOWN);

		return status != 0 ? status : reply_error(m->rq, BLOB_UNKNOWN, "%s", message);
	}
	return reply_upstream_state(m->rq, failure->state, failure->retry_after,
				    arena_strdup(m->rq->arena, failure->message));
}
