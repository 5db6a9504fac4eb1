/*
 * The upload stream with a source in memory. This program links no HTTP or request code, and
 * plays the storage daemons and the database itself.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/request/worker.h"
#include "gateway/transfer/upload_object.h"
#include "gateway/transfer/upload_stream.h"
#include "metadb/registry/auth_cache.h"
#include "metadb/transfer/chunk_fill.h"
#include "storage/client/client.h"
#include "storage/client/put.h"

#define BLOB_SIZE (CHUNK_MAX + 300001)

static unsigned char blob[BLOB_SIZE];
static struct digest blob_digest;
static struct worker worker;

/* What storage and the database have received. */
static struct {
	size_t stored, recorded;
	unsigned chunks, left;
	bool stale; /* statements with a snapshot fail */
	bool committed;
} backend;

struct store_put {
	int result;
};

/* Chunks must arrive in order, with the blob's bytes and their own digest. */
struct store_put *store_put_start(struct store_client *, const struct wire_pair *chunk,
				  const struct wire_block_sums *, struct buf *const *blocks,
				  unsigned count, int64_t)
{
	static struct store_put durable;
	struct digest d;

	digest_of(DIGEST_SHA256, blob + backend.stored, chunk->len, &d);
	assert_memory_equal(chunk->digest, d.bytes, SHA256_BYTES);
	for (unsigned i = 0; i < count; i++) {
		assert_int_equal(memcmp(blocks[i]->data, blob + backend.stored, blocks[i]->len),
				 0);
		backend.stored += blocks[i]->len;
	}
	backend.chunks++;
	return &durable;
}

bool store_client_awaits_key(const struct store_client *)
{
	return false;
}

int store_put_result(const struct store_put *p)
{
	return p->result;
}

int await_store_put(struct store_put *p)
{
	return p->result;
}

int await_store_put_rest(struct store_put *p, int64_t)
{
	return p->result;
}

int64_t store_put_epoch(const struct store_put *)
{
	return 1;
}

unsigned store_put_missing(const struct store_put *, uint16_t[MAP_REPLICAS_MAX])
{
	return 0;
}

void store_put_end(struct store_put *)
{
}

static int record(const struct upload *u, const struct upload_chunk *chunk, size_t count,
		  const struct auth_snapshot *snapshot)
{
	assert_string_equal(u->id, "session");
	assert_int_equal(u->size, backend.recorded);
	if (snapshot != NULL && backend.stale)
		return ERR_STALE_RIGHTS;
	for (size_t i = 0; i < count; i++)
		backend.recorded += chunk[i].len;
	assert_true(backend.recorded <= backend.stored);
	return 0;
}

int await_upload_append(struct metadb *, struct upload *u, const struct upload_chunk *chunk,
			size_t count, const void *, size_t,
			const struct auth_snapshot *snapshot)
{
	int rc = record(u, chunk, count, snapshot);

	u->size = backend.recorded;
	return rc;
}

int await_upload_commit(struct metadb *, const struct actor *, const struct upload *u,
			const struct upload_chunk *chunk, size_t count, const struct digest *,
			const struct auth_snapshot *snapshot, struct upload_commit *)
{
	int rc = record(u, chunk, count, snapshot);

	backend.committed = rc == 0;
	return rc;
}

int await_upload_load(struct metadb *, const char *, int64_t, int64_t, struct upload *)
{
	return ERR_NOT_FOUND;
}

int await_upload_leaves(struct metadb *, const char *id, const uint16_t *, size_t count)
{
	assert_string_equal(id, "session");
	backend.left += (unsigned)count;
	return 0;
}

/* There is no bucket, so the stream must call none of the functions after these three. */
struct upload_object *upload_object_new(struct worker *, const struct upload *)
{
	return NULL;
}

void upload_object_end(struct upload_object *o)
{
	assert_null(o);
}

bool upload_objects_open(void)
{
	return false;
}

void upload_object_offer(struct upload_object *, struct buf *)
{
	abort();
}

bool upload_object_part_due(const struct upload_object *, uint64_t)
{
	abort();
}

int await_upload_object_advance(struct upload_object *, uint64_t)
{
	abort();
}

int await_upload_object_flush(struct upload_object *)
{
	abort();
}

int await_upload_object_confirm(struct upload_object *, const struct digest *)
{
	abort();
}

int await_upload_object_prepare(struct upload_object *)
{
	abort();
}

int await_upload_object_finish(struct upload_object *, const struct upload *,
			       struct upload_seal *, const struct digest *)
{
	abort();
}

int await_upload_seal(struct metadb *, struct upload *, const struct upload_chunk *, size_t,
		      const void *, size_t, const struct digest *, bool,
		      const struct auth_snapshot *, struct upload_seal *)
{
	abort();
}

int await_upload_commit_stored(struct metadb *, const struct upload *,
			       const struct upload_seal *, const struct digest *,
			       struct upload_commit *)
{
	abort();
}

/* A source that delivers the blob from `at` to `end` in odd pieces, and then returns `last`. */
struct range {
	size_t at, end;
	int last;
};

static int await_range_ready(void *arg, uint64_t *remaining)
{
	struct range *r = arg;

	*remaining = r->end - r->at;
	return r->at < r->end ? 1 : r->last;
}

static int64_t await_range_read(void *arg, void *data, size_t capacity)
{
	struct range *r = arg;
	size_t n = r->end - r->at < 70001 ? r->end - r->at : 70001;

	n = n < capacity ? n : capacity;
	memcpy(data, blob + r->at, n);
	r->at += n;
	return (int64_t)n;
}

static int await_receive(struct upload_stream *s, size_t at, size_t end, int last)
{
	struct range r = {at, end, last};

	return await_upload_stream_receive(
		s, &(struct upload_source){await_range_ready, await_range_read, &r});
}

static int await_commit(struct upload_stream *s)
{
	struct digest actual;

	return await_upload_stream_commit(s, &(struct actor){}, &blob_digest, &actual);
}

static void TASK_ENTRY job(void *arg)
{
	void (*const *await_body)(struct upload_stream *) = arg;
	struct arena *a = arena_new();
	struct upload *u = arena_alloc(a, sizeof(*u));
	struct upload_stream *s;

	*u = (struct upload){.id = "session", .gen = 1, .algorithm = DIGEST_SHA256};
	assert_int_equal(upload_stream_open(&worker, a, u, &s), 0);
	(*await_body)(s);
	arena_free(a);
	while (upload_streams_open())
		assert_int_equal(await_turn(), 0);
	loop_stop(worker.loop);
}

/* Runs the body with a new stream, and waits for the stream's background tasks. */
static void run(void (*await_body)(struct upload_stream *))
{
	static const struct settings set = {.gateway_blob_max = BLOB_SIZE,
					    .gateway_blob_chunks = 100,
					    .gateway_storage_timeout = 60000};

	memset(&backend, 0, sizeof(backend));
	worker = (struct worker){.loop = loop_new(), .set = &set};
	worker.bufs = buf_pool_new(worker.loop, 4 * CHUNK_MAX);
	assert_non_null(task_spawn(worker.loop, "job", NULL, job, &await_body));
	loop_run(worker.loop);
	assert_int_equal(buf_used(worker.bufs), 0);
	buf_pool_free(worker.bufs);
	loop_free(worker.loop);
	task_shutdown();
}

static void await_resume(struct upload_stream *s)
{
	assert_int_equal(await_receive(s, 0, 1001, 0), 0);
	assert_int_equal(await_upload_stream_record(s), 0);
	assert_int_equal(backend.recorded, 1001);
	assert_int_equal(await_receive(s, 1001, 200003, ERR_PEER_GONE), ERR_PEER_GONE);
	assert_int_equal(await_upload_stream_record(s), 0);
	assert_int_equal(backend.recorded, 200003);
	assert_int_equal(await_receive(s, 200003, BLOB_SIZE, 0), 0);
	assert_int_equal(await_commit(s), 0);
}

static void sources_end_fail_and_resume_in_one_stream(void **)
{
	run(await_resume);
	assert_true(backend.committed);
	assert_int_equal(backend.recorded, BLOB_SIZE);
	assert_int_equal(backend.chunks, 4);
	assert_int_equal(backend.left, 0);
}

static void await_stale(struct upload_stream *s)
{
	static const struct auth_snapshot snapshot;

	upload_stream_set_snapshot(s, &snapshot);
	assert_int_equal(await_receive(s, 0, 1000, 0), 0);
	assert_true(upload_stream_has_snapshot(s));
	assert_int_equal(await_upload_stream_record(s), 0);
	assert_false(upload_stream_has_snapshot(s));

	assert_int_equal(await_receive(s, 1000, BLOB_SIZE, 0), 0);
	backend.stale = true;
	upload_stream_set_snapshot(s, &snapshot);
	assert_int_equal(await_commit(s), ERR_STALE_RIGHTS);
	assert_false(backend.committed);
	upload_stream_set_snapshot(s, NULL);
	assert_int_equal(await_commit(s), 0);
}

static void stale_snapshot_loses_and_repeats_no_bytes(void **)
{
	run(await_stale);
	assert_int_equal(backend.stored, BLOB_SIZE);
	assert_int_equal(backend.recorded, BLOB_SIZE);
}

static void await_cancel(struct upload_stream *s)
{
	assert_int_equal(await_receive(s, 0, 5000, -ECANCELED), -ECANCELED);
	assert_int_equal(backend.recorded, 0);
}

static void canceled_stream_is_recorded_in_the_background(void **)
{
	run(await_cancel);
	assert_int_equal(backend.recorded, 5000);
}

static void await_short_blob(struct upload_stream *s)
{
	assert_int_equal(await_receive(s, 0, 5000, 0), 0);
	assert_int_equal(await_commit(s), ERR_BAD_DIGEST);
}

static void wrong_digest_reports_the_orphaned_chunk(void **)
{
	run(await_short_blob);
	assert_int_equal(backend.recorded, 0);
	assert_int_equal(backend.left, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(sources_end_fail_and_resume_in_one_stream),
		cmocka_unit_test(stale_snapshot_loses_and_repeats_no_bytes),
		cmocka_unit_test(canceled_stream_is_recorded_in_the_background),
		cmocka_unit_test(wrong_digest_reports_the_orphaned_chunk),
	};

	for (size_t i = 0; i < BLOB_SIZE; i++)
		blob[i] = (unsigned char)(i * 2654435761u >> 13);
	digest_of(DIGEST_SHA256, blob, BLOB_SIZE, &blob_digest);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
