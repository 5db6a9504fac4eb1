/* A list of store_put with the rows their chunks will get; see upload_inflight.h. */
#include "metadb/transfer/upload_inflight.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "storage/client/put.h"

struct inflight_chunk {
	struct store_put *put; /* NULL once the row has its result */
	bool awaited;	       /* the stream's task waits for the put: do not end it */
	struct upload_chunk row;
	struct hasher after;
	TAILQ_ENTRY(inflight_chunk) link;
};

void upload_inflight_init(struct upload_inflight *all)
{
	*all = (struct upload_inflight){.failed = 0};
	TAILQ_INIT(&all->list);
}

static void chunk_free(struct inflight_chunk *f)
{
	if (f->put != NULL)
		store_put_end(f->put);
	free(f);
}

void upload_inflight_drop(struct upload_inflight *all, unsigned n)
{
	struct inflight_chunk *f;

	while (n-- > 0 && (f = TAILQ_FIRST(&all->list)) != NULL) {
		TAILQ_REMOVE(&all->list, f, link);
		chunk_free(f);
	}
}

void upload_inflight_abandon(struct upload_inflight *all)
{
	struct inflight_chunk *f;

	while ((f = TAILQ_FIRST(&all->list)) != NULL) {
		all->left = xrealloc(all->left, (all->lefts + 1) * sizeof(*all->left));
		all->left[all->lefts++] = (uint16_t)partition_of(f->row.digest);
		upload_inflight_drop(all, 1);
	}
}

void upload_inflight_fini(struct upload_inflight *all)
{
	upload_inflight_drop(all, UINT_MAX);
	free(all->left);
}

void upload_inflight_send(struct upload_inflight *all, struct store_client *store,
			  int64_t timeout_ms, uint64_t gen, struct chunk_closed *c)
{
	struct inflight_chunk *f = xcalloc(1, sizeof(*f));
	struct wire_pair pair = {.gen = gen, .len = c->len};

	memcpy(pair.digest, c->sha256, SHA256_BYTES);
	memcpy(f->row.digest, c->sha256, SHA256_BYTES);
	f->row.len = c->len;
	f->after = c->blob;
	f->put = store_put_start(store, &pair, &c->sums, c->block, c->count, timeout_ms);
	for (unsigned i = 0; i < c->count; i++)
		buf_unref(c->block[i]);
	TAILQ_INSERT_TAIL(&all->list, f, link);
}

/* Take over which members have the chunk, and end the put, which frees its buffers. */
static void settle(struct inflight_chunk *f)
{
	if (f->put == NULL || f->awaited)
		return;
	f->row.epoch = store_put_epoch(f->put);
	f->row.missing_count = (uint8_t)store_put_missing(f->put, f->row.missing);
	store_put_end(f->put);
	f->put = NULL;
}

/* 1: open, 0: durable, else why it failed. */
static int chunk_state(const struct inflight_chunk *f)
{
	return f->put == NULL ? 0 : store_put_result(f->put);
}

size_t upload_inflight_release(struct upload_inflight *all)
{
	struct inflight_chunk *f;
	size_t open = 0;

	TAILQ_FOREACH(f, &all->list, link) {
		int state = chunk_state(f);

		if (state == 0)
			settle(f);
		else if (state == 1)
			open += f->row.len;
	}
	return open;
}

unsigned upload_inflight_durable(const struct upload_inflight *all, uint64_t *bytes)
{
	const struct inflight_chunk *f;
	unsigned n = 0;

	*bytes = 0;
	TAILQ_FOREACH(f, &all->list, link) {
		if (chunk_state(f) != 0)
			break;
		*bytes += f->row.len;
		n++;
	}
	return n;
}

void upload_inflight_rows(struct upload_inflight *all, unsigned n, struct upload_chunk *rows,
			  struct hasher *after)
{
	struct inflight_chunk *f = TAILQ_FIRST(&all->list);

	for (unsigned i = 0; i < n; i++, f = TAILQ_NEXT(f, link)) {
		settle(f);
		rows[i] = f->row;
		*after = f->after;
	}
}

int await_upload_inflight_below(struct upload_inflight *all, unsigned most)
{
	for (;;) {
		struct inflight_chunk *f, *oldest = NULL;
		unsigned open = 0;
		int rc;

		TAILQ_FOREACH(f, &all->list, link) {
			int state = chunk_state(f);

			if (state < 0)
				all->failed = state;
			if (state == 1 && open++ == 0)
				oldest = f;
		}
		if (all->failed != 0)
			return all->failed;
		if (open < most)
			return 0;
		oldest->awaited = true;
		rc = await_store_put(oldest->put);
		oldest->awaited = false;
		if (rc < 0 && rc != -ECANCELED)
			all->failed = rc;
		if (rc < 0)
			return rc;
	}
}

int await_upload_inflight_replicas(struct upload_inflight *all, unsigned n, int64_t ms)
{
	int64_t until = clock_now_ms() + ms;
	struct inflight_chunk *f;

	TAILQ_FOREACH(f, &all->list, link) {
		int64_t left = until - clock_now_ms();
		int rc;

		if (n-- == 0)
			break;
		if (f->put == NULL || left <= 0)
			continue;
		f->awaited = true;
		rc = await_store_put_rest(f->put, left);
		f->awaited = false;
		if (rc < 0)
			return rc;
	}
	return 0;
}
