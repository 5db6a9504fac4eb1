/*
 * GET and HEAD /v2/{name}/blobs/{digest}: PostgreSQL knows the blob's chunks, storage has the
 * bytes. Those of a cold blob are in the bucket, to which GET may also be redirected.
 *
 * Small blobs that were pulled before come from the worker's memory.
 *
 * Every request checks that the package has a link to the digest, and serves it
 * (await_blob_check()). HEAD from a client that may push extends the blob's retention
 * guarantee: it is kept long enough to push a manifest that needs it (metadb/registry/blobs.h).
 */
#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/auth/pull_policy.h"
#include "gateway/registry/handlers.h"
#include "gateway/registry/redirect.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/etag.h"
#include "gateway/transfer/blob_cache.h"
#include "gateway/transfer/blob_read.h"
#include "gateway/transfer/object_check.h"
#include "gateway/transfer/object_read.h"
#include "gateway/transfer/object_usage.h"
#include "gateway/transfer/piece_send.h"
#include "metadb/cluster/map_watch.h"
#include "metadb/registry/blobs.h"
#include "proto/async/failpoint.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"

/* A request for a cold blob may always have this many ranges. */
constexpr int COLD_RANGES_MIN = 16;

static const char octets[] = BLOB_CONTENT_TYPE;

void blob_describe(struct request *rq, const struct digest *d)
{
	const char *text = digest_str(rq->arena, d), *agent = request_header(rq, "User-Agent");

	/* ollama downloads from the Location of its first response, even if that is a 200. */
	if (agent != NULL && strncmp(agent, "ollama/", 7) == 0)
		reply_header(rq, "Location", "/v2/%s/blobs/%s", request_client_name(rq), text);
	reply_header(rq, "Docker-Content-Digest", "%s", text);
	reply_header(rq, "ETag", "\"%s\"", text);
	reply_header(rq, "Accept-Ranges", "bytes");
}

/*
 * No replica could be read. If the blob was deleted during a long read, that explains it.
 * Otherwise its bytes exist but are unavailable now: 503, never 404. An answer that has begun
 * can only be cut off.
 */
static int await_explain(struct request *rq, const struct digest *d,
			 const struct blob_reader *r, int rc, bool begun)
{
	const struct wire_pair *chunk = blob_reader_failed(r);
	struct digest missing = {.algorithm = DIGEST_SHA256};
	struct blob_info again;

	if (rc != ERR_NOT_FOUND && rc != ERR_UNAVAILABLE && rc != -ETIMEDOUT)
		return reply_failure(rq, rc, "reading the blob from storage");
	await_failpoint(FP_READ_FAILED);
	map_watch_poke(rq->worker->map);
	if (await_blob_find(rq->worker->metadb, rq->arena, rq->package_id, d, false, &again) ==
	    ERR_NOT_FOUND)
		return begun ? reply_failure(rq, ERR_NOT_FOUND, "reading the blob from storage")
			     : reply_error(rq, BLOB_UNKNOWN, NULL);
	if (!begun && at_second_site(rq->worker) && blob_reader_missing(r))
		return reply_error(rq, UNAVAILABLE,
				   "this layer has not reached the bucket of the site %s yet: "
				   "try again later, or pull from %s",
				   rq->worker->set->site_name,
				   rq->worker->set->site_primary_url);
	if (chunk != NULL)
		memcpy(missing.bytes, chunk->digest, sizeof(chunk->digest));
	log_error("blob unreadable", "digest=%s chunk=%s gen=%llu why=\"%s\"",
		  digest_str(rq->arena, d),
		  chunk == NULL ? "unknown" : digest_str(rq->arena, &missing),
		  chunk == NULL ? 0ULL : (unsigned long long)chunk->gen, err_text(rc));
	return reply_failure(rq, ERR_UNAVAILABLE, "reading the blob from storage");
}

/* The plan of an answer: parts of the blob, each with a text before it, and a text at the end.
 */
struct plan {
	int status;
	const char *type;
	struct range_set set;
	const char **lead; /* NULL unless the answer is multipart */
	const char *tail;
	int64_t length; /* of all of it */
	int64_t size;	/* of the blob */
};

/* Instead of a status: the part was sent, the answer has not ended. */
constexpr int GOES_ON = -1;

/* Send what the reader brings, beginning with `piece`, which it has brought already. */
static int await_pieces(struct request *rq, const struct digest *d, struct blob_reader *r,
			const char *lead, struct store_bytes piece)
{
	int rc;

	do {
		rc = await_piece_send(rq, r, lead, &piece);
		lead = "";
		if (rc < 0)
			return reply_failure(rq, rc, "sending the blob");
		rc = await_blob_read(r, &piece);
	} while (rc == 0 && piece.len > 0);
	return rc < 0 ? await_explain(rq, d, r, rc, true) : GOES_ON;
}

static void start(struct request *rq, const struct digest *d, const struct plan *p)
{
	const struct byte_range *range = &p->set.part[0];

	blob_describe(rq, d);
	if (p->status == 206 && p->set.count == 1)
		reply_header(rq, "Content-Range", "bytes %lld-%lld/%lld",
			     (long long)range->first, (long long)range->last,
			     (long long)p->size);
	reply_start(rq, p->status, p->type, p->length);
}

/*
 * Part i: GOES_ON, or the status of an answer that has ended. The answer begins when its first
 * bytes are there: until then it may still be a 503.
 */
static int await_part(struct request *rq, const struct digest *d, struct blob_reader *r,
		      const struct plan *p, unsigned i)
{
	const struct byte_range *range = &p->set.part[i];
	struct store_bytes piece;
	int rc;

	blob_reader_seek(r, (uint64_t)range->first, (uint64_t)(range->last - range->first + 1));
	rc = await_blob_read(r, &piece);
	if (rc == 0 && piece.len == (uint64_t)p->size)
		blob_cache_add(
			rq->worker, d,
			(struct slice){(char *)piece.buf->data + piece.offset, piece.len});
	if (rc == 0 && i == 0)
		start(rq, d, p);
	if (rc == 0)
		rc = await_pieces(rq, d, r, p->lead == NULL ? "" : p->lead[i], piece);
	else
		rc = await_explain(rq, d, r, rc, i > 0);
	return rc;
}

static int await_parts(struct request *rq, const struct digest *d, const struct blob_info *blob,
		       const struct plan *p)
{
	struct blob_source source = blob_source_of(rq->worker, rq->arena, blob);
	struct blob_reader *r;
	int status = GOES_ON;

	source.client_verifies = true;
	r = blob_read_start(&source, 0, 0);
	if (rq->stream->sends_files)
		blob_reader_use_files(r);
	for (unsigned i = 0; i < p->set.count && status == GOES_ON; i++) {
		/* A short range costs a whole block, and a local read may never wait. */
		if (i > 0 && await_turn() < 0)
			status = reply_failure(rq, -ECANCELED, "sending the blob");
		else
			status = await_part(rq, d, r, p, i);
	}
	blob_reader_end(r);
	if (status != GOES_ON)
		return status;
	if (*p->tail != '\0') {
		int rc = await_send(rq, p->tail, strlen(p->tail));

		if (rc < 0)
			return reply_failure(rq, rc, "sending the blob");
	}
	return p->status;
}

/* multipart/byteranges (RFC 9110 §14.6). The boundary is as unforeseeable as the request's id.
 */
static void plan_multipart(struct request *rq, struct plan *p)
{
	p->type = arena_printf(rq->arena, "multipart/byteranges; boundary=%s", rq->id);
	p->lead = arena_alloc(rq->arena, p->set.count * sizeof(*p->lead));
	for (unsigned i = 0; i < p->set.count; i++) {
		const struct byte_range *r = &p->set.part[i];

		p->lead[i] = arena_printf(rq->arena,
					  "\r\n--%s\r\nContent-Type: %s\r\n"
					  "Content-Range: bytes %lld-%lld/%lld\r\n\r\n",
					  rq->id, octets, (long long)r->first,
					  (long long)r->last, (long long)p->size);
		p->length += (int64_t)strlen(p->lead[i]) + r->last - r->first + 1;
	}
	p->tail = arena_printf(rq->arena, "\r\n--%s--\r\n", rq->id);
	p->length += (int64_t)strlen(p->tail);
}

/* Range counts for GET only (RFC 9110 §14.2), and with If-Range only for these very bytes. */
enum range_kind blob_ranges(struct request *rq, const struct digest *d, int64_t size,
			    struct range_set *out)
{
	const char *text = request_header(rq, "Range");
	const char *only = request_header(rq, "If-Range");

	if (text == NULL || (only != NULL && !etag_is(only, digest_str(rq->arena, d))))
		return RANGE_WHOLE;
	return range_parse(rq->arena, text, strlen(text), size, out);
}

int reply_range_unsatisfiable(struct request *rq, int64_t size)
{
	reply_header(rq, "Content-Range", "bytes */%lld", (long long)size);
	return reply_error(rq, RANGE_INVALID, NULL);
}

/*
 * Each range of a large cold blob costs a request to the bucket, which takes about as long as
 * transferring a MiB. If the whole blob is cheaper, Range is ignored, as RFC 9110 §14.2 allows.
 */
static bool too_many_cold_ranges(const struct worker *w, const struct blob_info *blob,
				 unsigned count)
{
	return blob_is_cold(w, blob) && blob->size > OBJECT_VERIFIED_MAX &&
	       count > COLD_RANGES_MIN && count > blob->size >> 20;
}

static int await_get(struct request *rq, const struct digest *d, const struct blob_info *blob)
{
	int64_t size = (int64_t)blob->size;
	struct byte_range whole = {0, size - 1};
	struct plan p = {.type = octets, .tail = "", .size = size};
	enum range_kind kind = blob_ranges(rq, d, size, &p.set);
	int status;

	if (kind == RANGE_UNSATISFIABLE)
		return reply_range_unsatisfiable(rq, size);
	if (size == 0) {
		blob_describe(rq, d);
		return reply_bytes(rq, 200, octets, "", 0);
	}
	if ((status = await_blob_redirect(rq, blob, kind)) != 0)
		return status;
	if (kind == RANGE_PART && too_many_cold_ranges(rq->worker, blob, p.set.count))
		kind = RANGE_WHOLE;
	if (kind == RANGE_WHOLE)
		p.set = (struct range_set){1, &whole};
	p.status = kind == RANGE_PART ? 206 : 200;
	if (p.set.count > 1) {
		plan_multipart(rq, &p);
		return await_parts(rq, d, blob, &p);
	}
	p.length = p.set.part[0].last - p.set.part[0].first + 1;
	return await_parts(rq, d, blob, &p);
}

struct content_lookup *v2_blob_lookup(struct request *rq)
{
	const char *text = request_param(rq, "digest");
	struct content_lookup *c = arena_alloc(rq->arena, sizeof(*c));

	*c = (struct content_lookup){.kind = CONTENT_BLOB, .arena = rq->arena};
	if (digest_parse(text, strlen(text), &c->ref.digest) < 0)
		return NULL;
	c->with_body =
		request_is(rq, METHOD_GET) &&
		(request_header(rq, "Range") != NULL ||
		 !blob_cache_find(rq->worker, rq->arena, &c->ref.digest, &c->blob_bytes));
	return c;
}

int await_blob_pull_find(struct request *rq, struct blob_pull *out)
{
	struct content_lookup *c = rq->content != NULL ? rq->content : v2_blob_lookup(rq);
	struct metadb *db = rq->worker->metadb;
	int rc;

	if (c == NULL)
		return ERR_SYNTAX;
	out->digest = c->ref.digest;
	out->block = NULL;
	out->cached = c->blob_bytes.data != NULL;
	metric_add(M_HTTP_BLOBS_CACHED, out->cached);
	out->bytes = out->cached ? c->blob_bytes : (struct slice){"", 0};
	if (rq->package_id != 0 && !request_is(rq, METHOD_GET) && auth_may(rq, ACTION_PUSH)) {
		rc = await_blob_protect(db, rq->package_id, &out->digest, &out->blob);
		if (rc != ERR_UNAVAILABLE && rc != ERR_UNKNOWN_OUTCOME)
			return rc < 0 ? rc : await_cold_object_check(rq->worker, &out->digest);
		/* The request may belong to a pull. A push checks its blobs with the manifest.
		 */
	}
	rc = await_content_find(db, rq->package_id, c);
	out->blob = c->blob;
	return rc < 0 ? rc : await_blob_check(rq, rq->package_id, &out->blob, &out->block);
}

int await_blob_pull_reply(struct request *rq, const struct blob_pull *pull, int rc)
{
	const struct digest *d = &pull->digest;

	if (rc == ERR_SYNTAX)
		return reply_error(rq, DIGEST_INVALID,
				   "invalid digest, or unsupported digest algorithm");
	if (rc == ERR_NOT_FOUND)
		return reply_error(rq, BLOB_UNKNOWN, NULL);
	if (rc == ERR_DENIED && pull->block != NULL)
		return block_respond(rq, 0, pull->block);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the blob");
	if (pull->blob.lost)
		return reply_error(
			rq, UNAVAILABLE,
			"the registry lost all replicas of this blob: push the image again, "
			"unless it returns after a disk error");
	if (etag_listed(request_header(rq, "If-None-Match"), digest_str(rq->arena, d))) {
		blob_describe(rq, d);
		return reply(rq, 304);
	}
	await_failpoint(FP_READ_ROW);
	if (request_is(rq, METHOD_GET))
		object_usage_add(rq->worker->object_usage, &pull->blob, OBJECT_PULLED);
	if (request_is(rq, METHOD_GET) && !pull->cached)
		return await_get(rq, d, &pull->blob);
	blob_describe(rq, d);
	return reply_bytes(rq, 200, octets, pull->bytes.data,
			   pull->cached ? pull->bytes.len : (size_t)pull->blob.size);
}

int v2_blob_get(struct request *rq)
{
	struct blob_pull pull;
	int rc = await_blob_pull_find(rq, &pull);

	return await_blob_pull_reply(rq, &pull, rc);
}
