/*
 * Serves a blob while its fill runs. Each byte comes from the fill's window if that has it,
 * otherwise from the recorded chunks, and after the commit from the stored blob.
 *
 * The response's last byte is held back until the commit, so a client never receives a complete
 * response with unverified content. Only short, closed ranges are exempt.
 */
#include <string.h>
#include <sys/param.h>

#include "gateway/registry/handlers.h"
#include "gateway/remote/cache/blob_miss.h"
#include "gateway/request/worker.h"
#include "gateway/transfer/piece_send.h"

/* Headers go with the first bytes, but no later than this: containerd waits 30 s for them. */
constexpr int HEADERS_MS = 15000;
/* Chunks that one reader covers. */
constexpr int READ_CHUNKS = 32;

/* The functions below return 0, an error of the client's connection, or this. */
constexpr int MUST_RELAY = 1;

/* Sends bytes up to `end` from storage. `source` begins at the blob's offset `base`. */
static int await_send_stored(struct blob_miss *m, const struct blob_source *source,
			     int64_t base, int64_t end)
{
	struct request *rq = m->rq;
	struct blob_reader *r = blob_read_start(source, (uint64_t)(m->offset - base),
						(uint64_t)(end - m->offset));
	struct store_bytes piece;
	int rc = 0;

	if (rq->stream->sends_files && m->end >= 0)
		blob_reader_use_files(r);
	while (rc == 0 && m->offset < end) {
		rc = await_blob_read(r, &piece);
		if (rc < 0) {
			rc = rc == -ECANCELED ? rc : MUST_RELAY;
			break;
		}
		blob_miss_start(m, CACHE_MISS);
		rc = await_piece_send(rq, r, "", &piece);
		m->offset = m->first + rq->answer.sent;
	}
	blob_reader_end(r);
	return rc;
}

static int await_send_chunks(struct blob_miss *m, const struct fill_progress *p, int64_t end)
{
	struct wire_pair chunks[READ_CHUNKS]; /* p->chunks moves when it grows */
	struct blob_source source = {.worker = m->rq->worker, .chunks = chunks};
	int64_t base = (int64_t)p->recorded.total, covered;
	uint32_t i = p->count;

	while (base > m->offset)
		base -= p->chunks[--i].len;
	for (covered = base; i < p->count && source.count < READ_CHUNKS; i++) {
		chunks[source.count++] = p->chunks[i];
		covered += p->chunks[i].len;
	}
	return await_send_stored(m, &source, base, MIN(end, covered));
}

static int await_send_window(struct blob_miss *m, const struct fill_window_block *block,
			     int64_t end)
{
	struct buf *buf = buf_ref(block->buf);
	size_t at = (size_t)m->offset - block->offset;
	size_t len = MIN(buf->len - at, (size_t)(end - m->offset));
	int rc;

	blob_miss_start(m, CACHE_MISS);
	rc = await_piece_send(m->rq, NULL, "", &(struct store_bytes){buf, at, len});
	m->offset = m->first + m->rq->answer.sent;
	return rc;
}

/* The committed blob may be another generation than the fill's, with the same content. */
static int await_send_committed(struct blob_miss *m)
{
	struct request *rq = m->rq;
	struct blob_source source;
	struct blob_info blob;
	int rc = await_blob_find(rq->worker->metadb, rq->arena, m->spec.package_id,
				 &m->spec.digest, true, &blob);

	if (rc < 0)
		return rc == -ECANCELED ? rc : MUST_RELAY;
	if (m->size >= 0 && (uint64_t)m->size != blob.size)
		return MUST_RELAY;
	source = blob_source_of(rq->worker, rq->arena, &blob);
	return await_send_stored(m, &source, 0, m->end >= 0 ? m->end : (int64_t)blob.size);
}

/* The offset up to which bytes may be sent now. */
static int64_t send_limit(const struct blob_miss *m, const struct fill_progress *p)
{
	int64_t received = (int64_t)p->received;
	int64_t end = m->end >= 0 ? m->end : received;

	if (p->outcome.status == FILL_STORED || m->immediate)
		return MIN(end, received);
	return end - m->first <= BLOB_MISS_BUFFERED ? m->first : MIN(end - 1, received);
}

/* Waits for the fill, and sends the headers if the client has waited long for them. */
static int await_more(struct blob_miss *m, struct fill *f)
{
	int64_t headers_ms = m->rq->started_us / 1000 + HEADERS_MS - clock_now_ms();
	bool early = !m->started && headers_ms > 0;
	int rc;

	if (!m->started && !early && fill_progress(f)->received > 0) {
		blob_miss_start(m, CACHE_MISS);
		return await_reply_flush(m->rq);
	}
	rc = await_fill_progress(f, early ? headers_ms : FILL_STALL_MS);
	return rc != -ETIMEDOUT ? rc : early ? 0 : MUST_RELAY;
}

static bool all_sent(const struct blob_miss *m)
{
	return m->started && m->offset == m->end;
}

/* Returns 0 also if the fill has failed. */
static int await_send_all(struct blob_miss *m, struct fill *f)
{
	const struct fill_progress *p = fill_progress(f);
	int rc = 0;

	while (rc == 0 && !all_sent(m) && p->outcome.status <= FILL_STORED) {
		const struct fill_window_block *block =
			fill_window_find(&p->window, (uint64_t)m->offset);
		int64_t limit = send_limit(m, p);

		if (m->offset < limit && block != NULL)
			rc = await_send_window(m, block, limit);
		else if (p->outcome.status == FILL_STORED)
			return await_send_committed(m);
		else if (m->offset < MIN(limit, (int64_t)p->recorded.total))
			rc = await_send_chunks(m, p, limit);
		else if (m->immediate)
			rc = MUST_RELAY;
		else
			rc = await_more(m, f);
	}
	return rc;
}

/* Waits until the response can be planned: its size is known, or upstream does not give it. */
static int await_size(struct blob_miss *m, struct fill *f, int64_t *size)
{
	const struct fill_progress *p = fill_progress(f);
	struct blob_info blob;
	int rc = 0;

	while (rc == 0 && p->outcome.status == FILL_RUNNING &&
	       (!p->known || (p->size < 0 && p->received == 0)))
		rc = await_fill_progress(f, FILL_STALL_MS);
	*size = p->size;
	if (rc == 0 && *size < 0 && p->outcome.status == FILL_STORED &&
	    await_blob_find(m->rq->worker->metadb, m->rq->arena, m->spec.package_id,
			    &m->spec.digest, false, &blob) == 0)
		*size = (int64_t)blob.size;
	return rc;
}

int await_blob_miss_follow(struct blob_miss *m)
{
	struct request *rq = m->rq;
	struct fill *f = fill_join(rq->worker, rq->arena, &m->spec, true);
	const struct fill_progress *p = fill_progress(f);
	int64_t size;
	int status, rc = await_size(m, f, &size);

	if (rc == 0 && (status = blob_miss_plan(m, size)) != 0)
		return status;
	if (rc == 0)
		rc = await_send_all(m, f);
	if (rc < 0)
		return reply_failure(rq, rc, "sending the blob");
	if (rc == 0 && (all_sent(m) || p->outcome.status == FILL_STORED))
		return await_blob_miss_finish(m, CACHE_MISS);
	if (rc == 0 && p->outcome.status != FILL_CANNOT_STORE)
		return await_blob_miss_fail(m, &p->outcome);
	if (m->started)
		m->prefix = p->recorded;
	return 0;
}
