/*
 * Up to OBJECT_PARTS_TASKS tasks take the next part until none is left or one has failed. The
 * first task opens the multipart upload and then starts the others. After a failure, the next
 * complete part starts them again.
 */
#include "gateway/transfer/upload_object.h"

#include <string.h>
#include <sys/param.h>

#include "gateway/request/worker.h"
#include "gateway/transfer/bucket_faults.h"
#include "gateway/transfer/object_check.h"
#include "metadb/objects/objects.h"
#include "metadb/transfer/copy.h"
#include "metadb/transfer/marker.h"
#include "proto/base/log.h"
#include "storage/client/reader.h"

/* The source is not read while this many parts are unsent. */
constexpr int UNSENT_PARTS_MAX = 8;
/* The most that a task holds of buffers.budget while the bucket does not read its request. */
constexpr size_t SENDER_BYTES = (size_t)(STORE_READER_WINDOW + 1) * WIRE_PIECE_MAX;

struct sender {
	struct upload_object *object;
	struct task *task; /* NULL: the slot is free */
};

struct upload_object {
	struct worker *worker;
	struct upload upload; /* as it was at the start of the request */
	struct task_caller caller;
	struct arena *arena;
	struct buf *offered;
	uint64_t size; /* recorded */
	bool started;  /* a part was completed during this request */
	/* Counts from the start of the blob: sent <= taken <= parts. */
	unsigned parts, taken, sent;
	struct multipart *multipart; /* NULL until it is open */
	struct sender sender[OBJECT_PARTS_TASKS];
	unsigned running;
	struct waiter *waiter;
	bool ended; /* the owner is gone; the last task frees the struct */
	int rc;	    /* the first failure, which `error` describes */
	struct bucket_error error;
};

static size_t objects_open, senders_running;
static size_t offered_bytes;

/* A blob of exactly one part is sent with a single PUT, so part 1 waits for one more byte. */
static unsigned complete_parts(uint64_t size)
{
	return size > OBJECT_PART_SIZE ? (unsigned)(size / OBJECT_PART_SIZE) : 0;
}

struct upload_object *upload_object_new(struct worker *w, const struct upload *u)
{
	struct upload_object *o;
	struct arena *a;

	if (w->bucket == NULL || bucket_mode() != BUCKET_PRIMARY)
		return NULL;
	a = arena_new();
	o = arena_alloc(a, sizeof(*o));
	*o = (struct upload_object){.worker = w,
				    .upload = *u,
				    .caller = *task_caller(),
				    .arena = a,
				    .parts = complete_parts(u->size)};
	objects_open++;
	return o;
}

static void free_if_unused(struct upload_object *o)
{
	if (o->ended && o->running == 0) {
		objects_open--;
		arena_free(o->arena);
	}
}

void upload_object_end(struct upload_object *o)
{
	if (o == NULL)
		return;
	upload_object_offer(o, NULL);
	o->ended = true;
	/* Canceling the task that creates the multipart upload could leave one without a row.
	 */
	for (int i = 0; i < OBJECT_PARTS_TASKS && o->multipart != NULL; i++)
		if (o->sender[i].task != NULL)
			task_cancel(o->sender[i].task);
	free_if_unused(o);
}

bool upload_objects_open(void)
{
	return objects_open > 0;
}

void upload_object_offer(struct upload_object *o, struct buf *block)
{
	if (o->offered != NULL) {
		offered_bytes -= o->offered->capacity;
		buf_unref(o->offered);
		o->offered = NULL;
	}
	/* Pushes that wait for the bucket must leave most of the budget to pulls. */
	if (block != NULL &&
	    offered_bytes + block->capacity <= buf_budget(o->worker->bufs) / 4) {
		o->offered = buf_ref(block);
		offered_bytes += block->capacity;
	}
}

static int await_open(struct upload_object *o, struct bucket_error *error)
{
	struct copy_target target = {.id = o->upload.gen, .gen = o->upload.gen};
	struct multipart *m = arena_alloc(o->arena, sizeof(*m));
	int rc = await_marker_check(o->worker->transfer, error);

	if (rc < 0)
		return rc;
	rc = await_object_open(o->worker->metadb, o->arena, target.gen, &target.key);
	if (rc < 0)
		return transfer_error(error, rc, "database: %s", err_text(rc));
	rc = await_multipart_open(o->worker->transfer, &target, m, error);
	if (rc == 0)
		o->multipart = m;
	return rc;
}

static void wake_owner(struct upload_object *o)
{
	if (o->waiter != NULL && !o->waiter->done)
		waiter_done(o->waiter, 0);
}

static void start_sender(struct upload_object *o);

static void TASK_ENTRY send_parts(void *arg)
{
	struct sender *self = arg;
	struct upload_object *o = self->object;
	struct bucket_error error;
	int rc = 0;

	*task_caller() = o->caller;
	if (o->multipart == NULL && !o->ended)
		rc = await_open(o, &error);
	while (rc == 0 && o->rc == 0 && !o->ended && o->taken < o->parts) {
		uint64_t remaining = o->size - o->taken * OBJECT_PART_SIZE;
		unsigned number = ++o->taken;

		if (!multipart_has_part(o->multipart, number))
			start_sender(o);
		rc = await_multipart_send(o->worker->transfer, o->multipart, number,
					  MIN(remaining, OBJECT_PART_SIZE), &error);
		o->sent += rc == 0;
		wake_owner(o);
	}
	if (rc < 0 && o->rc == 0) {
		o->rc = rc;
		o->error = error;
	}
	wake_owner(o);
	self->task = NULL;
	o->running--;
	senders_running--;
	free_if_unused(o);
}

/* Every upload gets one task. Further ones must leave most of the budget to pulls. */
static bool may_add_sender(const struct upload_object *o)
{
	return o->running == 0 ||
	       (o->multipart != NULL && o->running < OBJECT_PARTS_TASKS &&
		senders_running * SENDER_BYTES < buf_budget(o->worker->bufs) / 4);
}

/* Adds a task if a part waits for one. Each task that takes a part calls it again. */
static void start_sender(struct upload_object *o)
{
	struct sender *s = o->sender;

	if (o->rc < 0 || o->taken == o->parts || !may_add_sender(o))
		return;
	while (s->task != NULL)
		s++;
	s->object = o;
	s->task = task_spawn(o->worker->loop, "upload-part", log_rq(), send_parts, s);
	if (s->task != NULL) {
		o->running++;
		senders_running++;
	} else if (o->running == 0) {
		o->rc = transfer_error(&o->error, ERR_UNAVAILABLE, "too many tasks");
	}
}

static void add_parts(struct upload_object *o, uint64_t size, unsigned parts)
{
	if (parts == o->parts)
		return;
	o->size = size;
	o->parts = parts;
	o->started = true;
	if (o->rc < 0 && o->running == 0) {
		o->rc = 0;
		o->taken = o->sent = 0;
		o->multipart = NULL;
	}
	start_sender(o);
}

/* Maps a result of metadb/transfer, which o->error describes, to the codes of this module. */
static int await_report(struct upload_object *o, int rc)
{
	const struct upload *u = &o->upload;

	if (rc == 0 || rc == -ECANCELED)
		return rc;
	if (rc != ERR_NOT_FOUND)
		return await_bucket_write_failed(o->worker, o->size, &o->error);
	log_warn("cannot copy an upload to the bucket, because it has ended or lost a chunk",
		 "upload=%s", u->id);
	rc = await_upload_cancel(o->worker->metadb, u->id, u->package_id, u->account_id);
	return rc == -ECANCELED ? rc : ERR_NOT_FOUND;
}

static int await_unsent_below(struct upload_object *o, unsigned limit)
{
	while (o->started && o->parts - o->sent >= limit) {
		struct waiter w;
		int rc;

		/* After ERR_CONFLICT, the next part or the closing request starts over. */
		if (o->running == 0)
			return o->rc == ERR_CONFLICT ? 0 : await_report(o, o->rc);
		waiter_init(&w);
		o->waiter = &w;
		rc = task_wait(&w, "parts of an object", TASK_NO_TIMEOUT); /* bucket.timeout */
		o->waiter = NULL;
		if (rc < 0)
			return rc;
	}
	return 0;
}

bool upload_object_part_due(const struct upload_object *o, uint64_t size)
{
	return complete_parts(size) > o->parts;
}

int await_upload_object_advance(struct upload_object *o, uint64_t size)
{
	add_parts(o, size, complete_parts(size));
	return await_unsent_below(o, UNSENT_PARTS_MAX);
}

int await_upload_object_flush(struct upload_object *o)
{
	return await_unsent_below(o, 1);
}

int await_upload_object_prepare(struct upload_object *o)
{
	struct bucket_error error;
	int rc = await_marker_check(o->worker->transfer, &error);

	if (rc < 0 && rc != -ECANCELED) {
		o->rc = ERR_UNAVAILABLE;
		o->error = error;
	}
	return rc == -ECANCELED ? rc : rc == 0;
}

static int await_complete(struct upload_object *o, const struct upload *u,
			  struct upload_seal *seal, const struct digest *digest)
{
	const char *key = seal->key;
	struct copy_target target = {u->gen, key, u->gen};
	uint64_t size = u->size;
	int rc;

	if (*key == '\0') /* see await_upload_object_prepare() */
		return await_report(o, ERR_UNAVAILABLE);
	if (o->offered != NULL && o->offered->len == size) {
		struct bucket_body body = {
			.bytes = {(const char *)o->offered->data, size},
			.sha256 = digest->algorithm == DIGEST_SHA256 ? digest->bytes : NULL};

		rc = await_bucket_put(o->worker->bucket, key, &body, seal->etag, &o->error);
		return await_report(o, rc == ERR_NOT_FOUND ? ERR_UNAVAILABLE : rc);
	}
	if (u->chunks == 1 && digest->algorithm == DIGEST_SHA256) {
		/* The only chunk has the blob's digest, so its row need not be read. */
		struct wire_pair chunk = {.gen = (uint64_t)u->gen, .len = (uint32_t)size};

		memcpy(chunk.digest, digest->bytes, sizeof(chunk.digest));
		rc = await_copy_chunks(o->worker->transfer, key, &chunk, 1, digest, seal->etag,
				       &o->error);
		return await_report(o, rc);
	}
	if (o->started) /* the last part joins those that are still being sent */
		add_parts(o, size, (unsigned)howmany(size, OBJECT_PART_SIZE));
	rc = await_upload_object_flush(o);
	if (rc < 0)
		return rc;
	return await_report(o, await_copy_object(o->worker->transfer, &target, size, digest,
						 seal->etag, &o->error));
}

int await_upload_object_finish(struct upload_object *o, const struct upload *u,
			       struct upload_seal *seal, const struct digest *digest)
{
	int rc;

	o->size = u->size;
	rc = await_complete(o, u, seal, digest);
	if (rc == 0)
		bucket_write_succeeded(u->size);
	return rc;
}

int await_upload_object_confirm(struct upload_object *o, const struct digest *digest)
{
	int rc = await_object_check(o->worker, digest);

	/* The blob has just become cold or lost, so a repeated request writes the object. */
	return rc == ERR_NOT_FOUND ? -EREMOTEIO : rc;
}
