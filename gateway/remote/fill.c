/*
 * A worker has one struct fill for each blob that it is fetching or waiting for. Its
 * coordinator task claims the fill's row, and then has one of two roles:
 *
 *   holder   runs the transfer in a second task, and renews the lease
 *   watcher  polls the row for all callers of this worker, and takes over an expired lease
 *
 * A holder continues without callers. A watcher ends with its last caller.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "gateway/remote/fill_private.h"
#include "gateway/request/worker.h"
#include "metadb/registry/blobs.h"
#include "metadb/trust/blocks.h"
#include "proto/base/log.h"

constexpr int RENEW_MS = 3000;
constexpr int POLL_MIN_MS = 5;
constexpr int POLL_MAX_MS = 100;
constexpr int ANNOUNCE_MS = 20;

struct fill_waiter {
	struct waiter waiter;
	LIST_ENTRY(fill_waiter) link;
};

static LIST_HEAD(, fill) running = LIST_HEAD_INITIALIZER(running);
static bool stopping;

static void wake_callers(void *fill)
{
	struct fill *f = fill;
	struct fill_waiter *w;

	timer_stop(&f->announce);
	while ((w = LIST_FIRST(&f->waiters)) != NULL) {
		LIST_REMOVE(w, link);
		waiter_done(&w->waiter, 0);
	}
}

int await_fill_progress(struct fill *f, int64_t timeout_ms)
{
	struct fill_waiter w;
	int rc;

	waiter_init(&w.waiter);
	LIST_INSERT_HEAD(&f->waiters, &w, link);
	rc = task_wait(&w.waiter, "a blob from upstream", timeout_ms);
	if (!w.waiter.done)
		LIST_REMOVE(&w, link);
	return rc;
}

const struct fill_progress *fill_progress(const struct fill *f)
{
	return &f->progress;
}

void fill_received(struct fill *f, uint64_t offset, const void *data, size_t len)
{
	struct fill_progress *p = &f->progress;

	f->transferred += len;
	p->received = offset + len;
	if (f->readers > 0)
		fill_window_add(&p->window, f->worker->bufs, offset, data, len, p->size);
	if (offset / BUF_BLOCK != p->received / BUF_BLOCK)
		wake_callers(f);
	else if (!timer_running(&f->announce))
		timer_start(&f->announce, ANNOUNCE_MS);
}

void fill_changed(struct fill *f)
{
	f->changed = true;
	if (f->coordinator != NULL)
		waiter_done(f->coordinator, 0);
	f->coordinator = NULL;
}

/* The coordinator's sleep. It is never canceled. */
static void await_change(struct fill *f, int64_t ms)
{
	struct waiter w;

	waiter_init(&w);
	f->coordinator = &w;
	if (f->changed || task_wait(&w, "a change of a fill", ms) == 0)
		f->changed = false;
	f->coordinator = NULL;
}

struct fill_outcome fill_cannot_store(struct fill *f, int rc)
{
	const char *why = rc == ERR_DENIED	  ? "the quota is exceeded"
			  : rc == ERR_NOT_ADOPTED ? "the registry is read-only"
			  : rc == ERR_NOT_FOUND	  ? "the package or the remote was deleted"
			  : rc == -EREMOTEIO	  ? "the registry cannot write to its bucket"
			  : rc == -ESHUTDOWN	  ? "the gateway is stopping"
						  : err_text(rc);

	return (struct fill_outcome){
		.status = FILL_CANNOT_STORE,
		.message = arena_printf(f->arena, "cannot store blob %s: %s",
					digest_str(f->arena, &f->spec.digest), why)};
}

static int add_chunks(struct fill_progress *p, const struct fill_row *row)
{
	int rc = hasher_load(&p->recorded, row->upload.state, row->upload.state_len);

	if (rc < 0)
		return rc;
	p->chunks = xrealloc(p->chunks, (p->count + row->count) * sizeof(*p->chunks));
	for (size_t i = 0; i < row->count; i++) {
		struct wire_pair *chunk = &p->chunks[p->count++];

		*chunk = (struct wire_pair){.gen = (uint64_t)row->upload.gen,
					    .len = row->chunks[i].len};
		memcpy(chunk->digest, row->chunks[i].digest, SHA256_BYTES);
	}
	p->received = MAX(p->received, p->recorded.total);
	return 0;
}

/* Reads the row into f->progress. Returns 1 if the lease has expired, 0, or an error. */
static int await_refresh(struct fill *f)
{
	struct fill_progress *p = &f->progress;
	struct arena *a = arena_new();
	struct fill_row row;
	int rc = await_fill_read(f->worker->metadb, a, f->claim.id, p->count, &row);

	if (rc == 0 && row.count > 0)
		rc = add_chunks(p, &row);
	if (rc == 0) {
		if (row.count > 0 || !p->known || row.size > p->size)
			wake_callers(f);
		f->upload = row.upload;
		p->known = true;
		p->size = MAX(p->size, row.size);
		if (row.outcome.status != FILL_RUNNING) {
			f->result = row.outcome;
			f->result.message = arena_strdup(f->arena, row.outcome.message);
		}
	}
	arena_free(a);
	return rc < 0 ? rc : row.expired;
}

static void TASK_ENTRY run_transfer(void *fill)
{
	struct fill *f = fill;

	*task_caller() = f->caller;
	await_fill_transfer(f);
	f->transfer = NULL;
	fill_changed(f);
}

/* Renews the lease and follows the recorded chunks until the transfer has ended. */
static void await_transfer_end(struct fill *f)
{
	int64_t renew_ms = clock_now_ms() + RENEW_MS;
	bool lost = false;

	while (f->transfer != NULL) {
		if (stopping || lost)
			task_cancel(f->transfer);
		await_change(f, MAX(renew_ms - clock_now_ms(), 0));
		if (f->transfer != NULL && clock_now_ms() >= renew_ms) {
			renew_ms = clock_now_ms() + RENEW_MS;
			lost = await_fill_renew(f->worker->metadb, &f->claim, -1,
						FILL_LEASE_MS) == ERR_CONFLICT;
		}
		/* After an error here, the transfer's own statements decide. */
		if (f->transfer != NULL && !stopping)
			await_refresh(f);
	}
}

/* The holder's role. Afterwards f->result is set, or the claim is gone. */
static void await_hold(struct fill *f)
{
	struct metadb *db = f->worker->metadb;
	int rc = 0;

	f->transfer = task_spawn(f->worker->loop, "fill-transfer", log_rq(), run_transfer, f);
	if (f->transfer == NULL)
		f->result = fill_cannot_store(f, ERR_UNAVAILABLE);
	await_transfer_end(f);
	if (f->result.status == FILL_RUNNING) {
		fill_window_clear(&f->progress.window);
		rc = await_fill_renew(db, &f->claim, -1, 0);
	} else if (f->result.status != FILL_STORED) {
		char quoted[1024];

		log_line(f->result.status == FILL_NOT_FOUND ? LOG_INFO : LOG_WARN,
			 "cannot cache a blob", "remote=%lld package=%s why=%s",
			 (long long)f->remote_id, f->spec.name,
			 log_quote(quoted, sizeof(quoted), f->result.message,
				   strlen(f->result.message)));
		rc = await_fill_fail(db, &f->claim, &f->result);
	}
	if (rc < 0 && rc != ERR_CONFLICT)
		log_info("cannot release the lease on a blob download; it will expire",
			 "err=\"%s\"", err_text(rc));
	f->claim.number = 0;
}

/* Returns 0 once f->result is set or no caller is left, or an error. */
static int await_coordinate(struct fill *f)
{
	struct metadb *db = f->worker->metadb;
	int64_t poll_ms = POLL_MIN_MS;
	int rc = await_fill_claim(db, f->remote_id, f->spec.package_id, &f->spec.digest,
				  f->spec.size, &f->claim);

	if (rc == 0 && f->claim.id == 0)
		f->result.status = FILL_STORED;
	while (rc == 0 && f->result.status == FILL_RUNNING &&
	       (f->users > 1 || f->claim.number != 0)) {
		uint32_t count = f->progress.count;

		rc = stopping && f->claim.number == 0 ? -ESHUTDOWN : await_refresh(f);
		if (rc < 0 || f->result.status != FILL_RUNNING)
			break;
		if (f->claim.number != 0) {
			await_hold(f);
			rc = 0;
		} else if (rc == 1) {
			rc = await_fill_take_over(db, &f->claim);
		} else {
			await_change(f, poll_ms);
			poll_ms = f->progress.count > count ? 4 * POLL_MIN_MS
							    : MIN(2 * poll_ms, POLL_MAX_MS);
		}
	}
	return rc;
}

static void leave(void *fill)
{
	struct fill *f = fill;

	if (--f->users > 0)
		return;
	timer_fini(&f->announce);
	fill_window_clear(&f->progress.window);
	free(f->progress.chunks);
	arena_free(f->arena);
}

static void stop_reading(void *fill)
{
	struct fill *f = fill;

	if (--f->readers == 0)
		fill_window_clear(&f->progress.window);
}

static void TASK_ENTRY run_coordinator(void *fill)
{
	struct fill *f = fill;
	struct fill_progress *p = &f->progress;
	int rc;

	*task_caller() = f->caller;
	rc = await_coordinate(f);
	p->outcome = rc < 0 ? fill_cannot_store(f, rc) : f->result;
	LIST_REMOVE(f, link);
	wake_callers(f);
	leave(f);
}

static struct fill *start(struct worker *w, const struct fill_spec *spec)
{
	struct arena *a = arena_new();
	struct fill *f = arena_alloc(a, sizeof(*f));

	*f = (struct fill){.worker = w,
			   .arena = a,
			   .remote_id = spec->remote->id,
			   .spec = *spec,
			   .progress.size = spec->size,
			   .caller = *task_caller()};
	f->spec.remote = NULL;
	f->spec.name = arena_strdup(a, spec->name);
	hasher_init(&f->progress.recorded, spec->digest.algorithm);
	timer_init(&f->announce, w->loop, wake_callers, f);
	if (stopping || task_spawn(w->loop, "fill", log_rq(), run_coordinator, f) == NULL) {
		f->progress.outcome =
			fill_cannot_store(f, stopping ? -ESHUTDOWN : ERR_UNAVAILABLE);
		return f;
	}
	f->users++;
	LIST_INSERT_HEAD(&running, f, link);
	return f;
}

static struct fill *find(const struct fill_spec *spec)
{
	struct fill *f;

	LIST_FOREACH(f, &running, link)
		if (f->spec.package_id == spec->package_id &&
		    f->remote_id == spec->remote->id &&
		    digest_equal(&f->spec.digest, &spec->digest))
			return f;
	return NULL;
}

struct fill *fill_join(struct worker *w, struct arena *a, const struct fill_spec *spec,
		       bool reads)
{
	struct fill *f = find(spec);

	if (f == NULL)
		f = start(w, spec);
	f->users++;
	arena_defer(a, leave, f);
	if (reads) {
		f->readers++;
		arena_defer(a, stop_reading, f);
	}
	return f;
}

static int await_outcome(struct worker *w, struct arena *a, const struct fill_spec *spec,
			 struct fill_result *out)
{
	static const int codes[] = {[FILL_NOT_FOUND] = ERR_NOT_FOUND,
				    [FILL_UPSTREAM_FAILED] = ERR_UPSTREAM,
				    [FILL_BAD_CONTENT] = ERR_BAD_DIGEST,
				    [FILL_CANNOT_STORE] = ERR_FULL};
	struct arena *membership = arena_new();
	bool first = find(spec) == NULL;
	struct fill *f = fill_join(w, membership, spec, false);
	const struct fill_outcome *outcome = &f->progress.outcome;
	int rc = 0;

	while (rc == 0 && outcome->status == FILL_RUNNING)
		rc = await_fill_progress(f, spec->deadline_ms != 0
						    ? MAX(spec->deadline_ms - clock_now_ms(), 1)
						    : FILL_STALL_MS);
	out->transferred = first ? f->transferred : 0;
	if (rc == 0 && outcome->status != FILL_STORED) {
		rc = codes[MIN(outcome->status, FILL_CANNOT_STORE)];
		out->message = arena_strdup(a, outcome->message);
		out->state = outcome->state;
		out->retry_after = outcome->retry_after;
		out->absent = rc == ERR_NOT_FOUND && outcome->state != REMOTE_UNAUTHORIZED;
	}
	arena_free(membership);
	return rc;
}

int await_fill_block(struct worker *w, struct arena *a, const struct fill_spec *spec,
		     const char **message)
{
	const struct digest *digest = &spec->digest;

	if (spec->remote->mode != REMOTE_CACHE || !spec->remote->has_blocks)
		return ERR_NOT_FOUND;
	return await_digests_block(w->metadb, a, spec->remote->account_id, &digest, 1, message);
}

int await_fill(struct worker *w, struct arena *a, const struct fill_spec *spec,
	       struct fill_result *out)
{
	struct blob_info blob;
	int rc = await_blob_protect(w->metadb, spec->package_id, &spec->digest, &blob);

	*out = (struct fill_result){};
	if (rc == ERR_NOT_FOUND && (rc = await_fill_block(w, a, spec, &out->message)) == 0)
		return ERR_DENIED;
	if (rc == ERR_NOT_FOUND)
		rc = await_outcome(w, a, spec, out);
	if (rc < 0 && out->message == NULL)
		out->message = arena_printf(a, "cannot fetch blob %s: %s",
					    digest_str(a, &spec->digest), err_text(rc));
	return rc;
}

bool fills_stop(void)
{
	struct fill *f;

	if (!stopping)
		LIST_FOREACH(f, &running, link)
			fill_changed(f);
	stopping = true;
	return LIST_EMPTY(&running);
}
