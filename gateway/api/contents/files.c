/*
 * Handlers of GET …/blobs/DIGEST, …/blobs/DIGEST/files and …/blobs/DIGEST/files/INDEX, which
 * download a blob, list the entries of a tar layer, and download one entry. Each request checks
 * that the package serves the blob. None counts as a download, but they leave pull records.
 */
#include <string.h>

#include "gateway/api/contents/contents.h"
#include "gateway/api/slots.h"
#include "gateway/auth/pull_policy.h"
#include "gateway/registry/pull_recorder.h"
#include "gateway/request/handlers.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/transfer/blob_read.h"
#include "gateway/transfer/layer_read.h"

constexpr size_t SEND_BYTES = 64 * 1024;
constexpr size_t LINE_BYTES_MAX = 80 * 1024; /* two paths of 4096 bytes, escaped and encoded */
constexpr int NAME_BYTES_MAX = 255;

static struct api_slots readers = {
	.what = "reads of layers", .total = 8, .per_caller = 2, .wait_ms = 5000};

/* Loads the blob named in the path. Returns 0, or the status of an error response. */
static int await_load_blob(struct request *rq, struct blob_info *out)
{
	const char *text = request_param(rq, "digest"), *block = NULL;
	struct digest d;
	int rc = ERR_NOT_FOUND;

	*out = (struct blob_info){};
	if (digest_parse(text, strlen(text), &d) == 0)
		rc = await_blob_find(rq->worker->metadb, rq->arena, rq->package_id, &d, true,
				     out);
	if (rc == 0)
		rc = await_blob_check(rq, rq->package_id, out, &block);
	if (rc == ERR_DENIED && block != NULL)
		return block_respond(rq, 0, block);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404,
				       "[blob_not_found] Blob not found in this package.");
	if (rc == 0 && out->lost)
		return reply_api_error(rq, 503,
				       "[blob_lost] The registry lost all replicas of this "
				       "blob; push it again.");
	return rc < 0 ? reply_failure(rq, rc, "looking up the blob") : 0;
}

/* Starts a response that browsers save and never render, whatever it contains. */
static void start_download(struct request *rq, const char *path, int64_t size)
{
	const char *slash = strrchr(path, '/'), *name = slash != NULL ? slash + 1 : path;

	name = arena_memdup(rq->arena, name, strnlen(name, NAME_BYTES_MAX));
	reply_header(rq, "Content-Disposition", "attachment; filename*=UTF-8''%s",
		     uri_escape(rq->arena, *name != '\0' ? name : "download", ""));
	reply_header(rq, "Content-Security-Policy", "default-src 'none'; sandbox");
	reply_start(rq, 200, "application/octet-stream", size);
}

int api_blob_download(struct request *rq)
{
	const char *name = request_query(rq, "filename");
	struct blob_info blob;
	int status = await_load_blob(rq, &blob);

	if (status != 0)
		return status;
	pull_recorder_add_rest(rq->worker->pulls, rq, &blob.digest, true, true);
	start_download(rq, name != NULL ? name : request_param(rq, "digest"),
		       (int64_t)blob.size);
	return await_reply_blob(rq, &blob);
}

/* Lines of a listing that have not been sent yet. */
struct listing {
	struct request *rq;
	size_t len;
	char text[SEND_BYTES + LINE_BYTES_MAX];
};

#define ADD_LINE(l, format, ...) \
	((l)->len +=             \
	 (size_t)snprintf((l)->text + (l)->len, LINE_BYTES_MAX, format "\n", __VA_ARGS__))

static int await_flush(struct listing *l)
{
	size_t len = l->len;

	l->len = 0;
	return await_send(l->rq, l->text, len);
}

static int await_report_progress(void *arg, uint64_t bytes)
{
	struct listing *l = arg;

	ADD_LINE(l, "{\"type\":\"progress\",\"bytes\":%llu}", (unsigned long long)bytes);
	return await_flush(l);
}

static int await_add_entry(struct listing *l, const struct layer_entry *e)
{
	struct arena *scratch = arena_new();

	ADD_LINE(l,
		 "{\"type\":\"%s\",\"index\":%lld,%s,\"size\":%lld,\"mode\":%u,"
		 "\"uid\":%lld,\"gid\":%lld,%s}",
		 e->type, (long long)e->index, contents_path_json(scratch, "path", e->path),
		 (long long)e->size, e->mode, (long long)e->uid, (long long)e->gid,
		 contents_path_json(scratch, "link", e->link));
	arena_free(scratch);
	return l->len >= SEND_BYTES ? await_flush(l) : 0;
}

int api_layer_files(struct request *rq)
{
	const struct layer_fault *fault;
	struct layer_reader *r;
	struct layer_entry e;
	struct blob_info blob;
	struct listing *l;
	int rc, status = await_load_blob(rq, &blob);

	if (status == 0)
		status = await_api_slot(rq, &readers);
	if (status != 0)
		return status;
	pull_recorder_add_rest(rq->worker->pulls, rq, &blob.digest, true, false);
	contents_start_lines(rq);
	if (request_is(rq, METHOD_HEAD))
		return 200;
	l = arena_alloc(rq->arena, sizeof(*l));
	l->rq = rq;
	l->len = 0;
	r = layer_open(rq, rq->arena, &blob, await_report_progress, l);
	while ((rc = await_layer_next(r, &e)) > 0 && (rc = await_add_entry(l, &e)) == 0)
		continue;
	fault = layer_fault(r);
	if (fault != NULL)
		ADD_LINE(l, "{\"type\":\"error\",\"code\":\"%s\",\"message\":\"%s\"}",
			 fault->code, fault->message);
	else if (rc == 0)
		ADD_LINE(l, "{\"type\":\"end\",\"bytes\":%llu}", (unsigned long long)blob.size);
	if (fault != NULL || rc == 0)
		rc = await_flush(l);
	if (rc == 0)
		rc = await_send_end(rq);
	return rc < 0 ? reply_failure(rq, rc, "listing the files of a layer") : 200;
}

/* Reports a fault of the layer as 422 while that is still possible. */
static int reply_read_error(struct request *rq, const struct layer_reader *r, int rc,
			    bool started)
{
	if (layer_fault(r) != NULL && !started)
		return reply_api_error(rq, 422, "%s", layer_fault(r)->message);
	return reply_failure(rq, rc, "reading a file of a layer");
}

static int await_send_entry(struct request *rq, struct layer_reader *r,
			    const struct layer_entry *e)
{
	char *data = arena_alloc(rq->arena, SEND_BYTES);
	int rc = await_layer_data(r, data, SEND_BYTES);

	if (rc < 0)
		return reply_read_error(rq, r, rc, false);
	start_download(rq, e->path, e->size);
	for (int64_t left = request_is(rq, METHOD_HEAD) ? 0 : e->size; left > 0;) {
		/* The map of a sparse file can disagree with its size. */
		if (rc == 0 || rc > left)
			rc = ERR_CORRUPT;
		if (rc > 0) {
			left -= rc;
			rc = await_send(rq, data, (size_t)rc);
		}
		if (rc == 0 && left > 0)
			rc = await_layer_data(r, data, SEND_BYTES);
		if (rc < 0)
			return reply_read_error(rq, r, rc, true);
	}
	return 200;
}

int api_layer_file(struct request *rq)
{
	const char *text = request_param(rq, "index");
	struct layer_reader *r;
	struct layer_entry e;
	struct blob_info blob;
	int64_t index = 0;
	int rc, status = await_load_blob(rq, &blob);

	if (status == 0 && strcmp(text, "0") != 0 && !request_param_number(rq, "index", &index))
		status = reply_api_error(rq, 404,
					 "[file_not_found] File not found in this layer.");
	if (status == 0)
		status = await_api_slot(rq, &readers);
	if (status != 0)
		return status;
	r = layer_open(rq, rq->arena, &blob, NULL, NULL);
	do
		rc = await_layer_next(r, &e);
	while (rc > 0 && e.index != index);
	if (rc < 0)
		return reply_read_error(rq, r, rc, false);
	if (rc == 0 || strcmp(e.type, "file") != 0)
		return reply_api_error(rq, 404,
				       "[file_not_found] File not found in this layer.");
	pull_recorder_add_rest(rq->worker->pulls, rq, &blob.digest, true, true);
	return await_send_entry(rq, r, &e);
}
