/*
 * The transfer of a fill: upstream → blob_download → upload_stream → commit.
 *
 * Clients of other workers can read only recorded chunks. The transfer therefore records more
 * often than a push does, and closes chunks early if upstream is slow.
 */
#include <sys/param.h>

#include "gateway/remote/blob_download.h"
#include "gateway/remote/fill_private.h"
#include "gateway/request/worker.h"
#include "gateway/transfer/object_check.h"
#include "gateway/transfer/upload_stream.h"
#include "metadb/registry/quotas.h"
#include "storage/client/client.h"

constexpr int RECORD_MS = 100;	    /* between records of full chunks */
constexpr int FIRST_CHUNK_MS = 500; /* an unfinished first chunk is closed after this time */
constexpr int CHUNK_MS = 5000;	    /* likewise the later ones */

/* About what libcurl and the HTTP client buffer for a download. */
constexpr size_t DOWNLOAD_BYTES = BUF_BLOCK;

static size_t charged; /* to buffers.budget, for all downloads of this process */

struct fill_transfer {
	struct fill *fill;
	struct remote remote;
	struct fill_spec spec;
	struct blob_download download;
	struct upload upload;
	int64_t max_size;  /* that fits into the quota */
	uint64_t recorded; /* upload.size, as last reported to the coordinator */
	int64_t close_ms;  /* when to close the unfinished chunk */
	bool paused;	   /* the source has ended only to have its bytes recorded */
};

static int await_source_ready(void *arg, uint64_t *remaining)
{
	struct fill_transfer *t = arg;
	int64_t now = clock_now_ms();

	if (t->upload.size != t->recorded) {
		t->recorded = t->upload.size;
		t->close_ms = now + CHUNK_MS;
		fill_changed(t->fill);
	}
	t->paused = now >= t->close_ms && (uint64_t)t->download.offset > t->recorded;
	return t->paused ? 0 : await_blob_download_ready(&t->download, remaining);
}

static int64_t await_source_read(void *arg, void *data, size_t capacity)
{
	struct fill_transfer *t = arg;
	int64_t n = await_blob_download_read(&t->download, data, capacity);

	if (n <= 0)
		return n;
	if (t->download.offset > t->max_size)
		return ERR_DENIED;
	fill_received(t->fill, (uint64_t)(t->download.offset - n), data, (size_t)n);
	return n;
}

/* Links the blob of the cache's other package: 1, or 0 if it has to be downloaded. */
static int await_link_sibling(struct fill_transfer *t)
{
	struct fill *f = t->fill;
	int rc = await_object_check(f->worker, &t->spec.digest);

	if (rc == 0)
		rc = await_blob_download_head(&t->download);
	if (rc == 0)
		rc = await_fill_commit(f->worker->metadb, &f->claim, NULL, !f->spec.job);
	return rc == 0 ? 1 : rc == ERR_NOT_FOUND || rc == -EREMOTEIO ? 0 : rc;
}

/* Checks that the blob can be stored, and starts the download. */
static int await_open(struct fill_transfer *t)
{
	struct fill *f = t->fill;
	struct worker *w = f->worker;
	struct quota quota;
	int rc;

	if (!store_client_writable(w->store))
		return store_client_full(w->store) ? ERR_FULL : ERR_UNAVAILABLE;
	rc = await_quota(w->metadb, t->remote.account_id, f->spec.package_id, true, &quota);
	if (rc < 0)
		return rc;
	if (f->spec.exceeds_quota && !quota.of_package)
		quota.bytes = -1;
	t->max_size = MIN(quota_remaining(&quota), INT64_MAX / 2) + t->download.offset;
	if (MAX(t->download.size, 1) > t->max_size)
		return ERR_DENIED;
	rc = await_blob_download_open(&t->download);
	if (rc < 0 || t->download.size == f->progress.size)
		return rc;
	if (t->download.size > t->max_size)
		return ERR_DENIED;
	/* Other workers must know the size before they see the first chunk. */
	f->progress.size = t->download.size;
	fill_changed(f);
	return await_fill_renew(w->metadb, &f->claim, t->download.size, FILL_LEASE_MS);
}

static void release_charge(void *pool)
{
	charged -= DOWNLOAD_BYTES;
	buf_unreserve(pool, DOWNLOAD_BYTES);
}

/* Half of the budget always remains for chunks, without which no download could finish. */
static int await_charge_download(struct worker *w, struct arena *a)
{
	int rc;

	if (charged + DOWNLOAD_BYTES > buf_budget(w->bufs) / 2)
		return 0;
	charged += DOWNLOAD_BYTES;
	rc = await_reserve(w->bufs, DOWNLOAD_BYTES, w->set->gateway_storage_timeout);
	if (rc < 0)
		charged -= DOWNLOAD_BYTES;
	else
		arena_defer(a, release_charge, w->bufs);
	return rc;
}

static int await_commit(struct fill_transfer *t, struct upload_stream *stream)
{
	struct fill *f = t->fill;
	struct metadb *db = f->worker->metadb;
	struct upload_seal seal;
	int rc = await_upload_stream_seal(stream, &t->spec.digest, &seal);

	if (rc == 1)
		return await_fill_commit_stored(db, &f->claim, &t->upload, &seal, !f->spec.job);
	return rc < 0 ? rc : await_fill_commit(db, &f->claim, &t->upload, !f->spec.job);
}

/* Downloads and records the rest of the blob, verifies its digest, and commits it. */
static int await_store(struct fill_transfer *t, struct arena *a)
{
	const struct upload_source source = {await_source_ready, await_source_read, t};
	struct upload_stream *stream;
	struct hasher hash;
	int rc = upload_stream_open(t->fill->worker, a, &t->upload, &stream);

	if (rc < 0)
		return rc;
	upload_stream_set_record_interval(stream, RECORD_MS);
	t->close_ms = clock_now_ms() + FIRST_CHUNK_MS;
	do {
		rc = await_upload_stream_receive(stream, &source);
		if (rc == 0)
			rc = await_upload_stream_record(stream);
	} while (rc == 0 && t->paused);
	hasher_init(&hash, t->upload.algorithm);
	if (rc == 0 && t->upload.size > 0)
		rc = hasher_load(&hash, t->upload.state, t->upload.state_len);
	if (rc == 0)
		rc = blob_download_verify(&t->download, &hash);
	return rc < 0 ? rc : await_commit(t, stream);
}

/*
 * A client may join a cache's job at any time, so the job does not queue behind the transfers
 * of rules. No request has decided for it whether the package may use the remote's login.
 */
static int await_adapt_cache_job(struct fill_transfer *t, struct arena *a)
{
	struct package package;
	int rc = await_package_get(t->fill->worker->metadb, a, t->spec.package_id, &package);

	t->spec.job = false;
	t->spec.anonymous = rc < 0 || (package.visibility != VISIBILITY_PRIVATE &&
				       !t->remote.share_private);
	return rc;
}

static int await_run(struct fill_transfer *t, struct arena *a)
{
	struct fill *f = t->fill;
	struct metadb *db = f->worker->metadb;
	int rc = await_remote_load(db, a, f->remote_id, &t->remote);

	if (rc == 0 && t->upload.gen == 0) /* the upload has expired */
		rc = ERR_NOT_FOUND;
	if (rc == 0 && t->spec.job && t->remote.mode == REMOTE_CACHE)
		rc = await_adapt_cache_job(t, a);
	if (rc == 0 && f->claim.sibling_id != 0)
		rc = await_link_sibling(t);
	if (rc != 0)
		return MIN(rc, 0);
	rc = await_open(t);
	if (rc == 0)
		rc = await_charge_download(f->worker, a);
	return rc < 0 ? rc : await_store(t, a);
}

void await_fill_transfer(struct fill *f)
{
	struct arena *a = arena_new();
	struct fill_transfer t = {
		.fill = f, .spec = f->spec, .upload = f->upload, .recorded = f->upload.size};
	int rc;

	t.spec.remote = &t.remote;
	t.download = (struct blob_download){.worker = f->worker,
					    .arena = a,
					    .spec = &t.spec,
					    .size = f->progress.size,
					    .offset = (int64_t)t.upload.size,
					    .end = -1};
	rc = await_run(&t, a);
	if (rc == ERR_UPSTREAM) {
		f->result = t.download.failure;
		f->result.message = arena_strdup(f->arena, f->result.message);
	} else if (rc == 0 || rc == ERR_CONFLICT || rc == -ECANCELED) {
		f->result =
			(struct fill_outcome){.status = rc == 0 ? FILL_STORED : FILL_RUNNING};
	} else {
		f->result = fill_cannot_store(f, rc);
	}
	arena_free(a);
}
