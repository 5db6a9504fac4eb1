/*
 * GET: read one piece of a chunk on a thread of the pool and send it without copying.
 *
 * Memory for the piece is reserved first, in the same queue as reservations for PUTs. A copy
 * that fails its check becomes suspect at once, so that the next PUT writes it again.
 * Then the read is repeated, because a copy of another generation has the same bytes.
 */
#include <stdlib.h>
#include <string.h>

#include "proto/async/failpoint.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "storage/daemon/server.h"

constexpr int READ_TRIES = 3;

struct get_state {
	unsigned char *bytes;
	uint32_t len; /* requested length in whole blocks: this much memory is reserved */
	struct chunkstore_piece piece;
};

static void run_read(struct work *work)
{
	struct job *j = (struct job *)((char *)work - offsetof(struct job, work));
	struct chunk_key key = job_key(&j->req.get.pair);
	struct get_state *g = j->state;
	bool bad = false;

	if (job_expired(j)) {
		j->rc = -ETIMEDOUT;
		return;
	}
	failpoint(FP_GET_BEFORE);
	g->bytes = xmalloc(g->len);
	for (unsigned i = 0; i < READ_TRIES; i++) {
		j->rc = chunkstore_read(j->server->store, &key, true, j->req.get.offset, g->len,
					g->bytes, &g->piece);
		if (j->rc == 0 || j->rc == ERR_NOT_FOUND || j->rc == ERR_LIMIT ||
		    j->rc == ERR_UNAVAILABLE)
			break;
		bad = true;
		metric_inc(M_STORAGE_BAD);
		log_warn("a replica failed its integrity check during a read",
			 "rq=%s gen=%llu segment=%llu err=\"%s\"", j->req.rq,
			 (unsigned long long)g->piece.key.gen,
			 (unsigned long long)g->piece.position.segment, err_text(j->rc));
		chunkstore_drop_bad(j->server->store, &g->piece.key, &g->piece.position);
	}
	/* "Not found" would hide that there was a copy. */
	if (j->rc == ERR_NOT_FOUND && bad)
		j->rc = ERR_CORRUPT;
}

static void fill_reply(const struct get_state *g, struct wire_reply *reply)
{
	reply->got.gen = g->piece.key.gen;
	reply->got.total = g->piece.chunk_len;
	reply->got.crcs = g->piece.blocks;
	memcpy(reply->got.crc, g->piece.crcs, g->piece.blocks * sizeof(uint32_t));
}

static void on_read(struct work *work)
{
	struct job *j = (struct job *)((char *)work - offsetof(struct job, work));
	struct get_state *g = j->state;
	struct wire_reply reply = {.status = j->rc};
	struct buf_pool *pool = j->server->pool;
	struct buf *part = NULL;

	buf_unreserve(pool, g->len);
	if (j->rc == 0 && g->piece.len > 0) {
		part = buf_wrap(pool, g->bytes, g->piece.len, free, g->bytes);
		metric_add(M_STORAGE_BYTES_OUT, g->piece.len);
	} else {
		free(g->bytes);
	}
	if (j->rc == -ETIMEDOUT) {
		job_drop(j);
		return;
	}
	if (j->rc == 0)
		fill_reply(g, &reply);
	job_reply(j, &reply, part);
}

static void on_claim(void *arg)
{
	struct job *j = arg;

	if (job_expired(j)) {
		buf_unreserve(j->server->pool, j->claim.bytes);
		job_drop(j);
		return;
	}
	j->work = (struct work){.run = run_read, .done = on_read};
	thread_pool_submit(j->server->threads, &j->work);
}

void on_get(struct job *j)
{
	struct get_state *g = arena_alloc(j->arena, sizeof(*g));

	g->len = (j->req.get.length + CHUNK_BLOCK - 1) / CHUNK_BLOCK * CHUNK_BLOCK;
	if (g->len == 0 || j->parts > 0) {
		job_status(j, ERR_PROTOCOL, "invalid read request");
		return;
	}
	j->state = g;
	buf_claim_queue(j->server->pool, &j->claim, g->len, on_claim, j);
}
