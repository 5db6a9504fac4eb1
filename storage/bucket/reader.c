/* Streams a range of an object, and resumes with a new range when the transfer breaks. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/bucket/bucket_private.h"

/*
 * A limit on connections would make requests wait for slow clients. Instead, when this many
 * readers are open, a new one closes the connection of a reader whose caller has stalled.
 */
constexpr int OPEN_READERS_MAX = 256;
constexpr int STALLED_MS = 10000;

struct bucket_reader {
	struct bucket *bucket;
	char *key;
	uint64_t size, offset, end;
	char range[64];
	char etag[BUCKET_ETAG_MAX];
	bool has_responded;
	struct s3_request request;
	bool open;	   /* request.response has the requested range */
	bool has_advanced; /* that response has delivered bytes */
	int result;	   /* the error that ended the reader */
	bool idle;	   /* in bucket->idle_readers */
	int64_t idle_since_ms;
	TAILQ_ENTRY(bucket_reader) link;
};

struct bucket_reader *bucket_reader_start(struct bucket *b, const char *key, uint64_t size,
					  uint64_t offset, uint64_t length)
{
	struct bucket_reader *r = xcalloc(1, sizeof(*r));

	assert(offset <= size && length <= size - offset);
	r->bucket = b;
	r->key = xstrdup(key);
	r->size = size;
	r->offset = offset;
	r->end = offset + length;
	r->request = (struct s3_request){.op = S3_GET, .key = r->key, .range = r->range};
	return r;
}

void bucket_reader_set_timeout(struct bucket_reader *r, int64_t ms)
{
	r->request.timeout_ms = ms;
}

static void set_idle(struct bucket_reader *r, bool idle)
{
	if (r->idle)
		TAILQ_REMOVE(&r->bucket->idle_readers, r, link);
	r->idle = idle;
	r->idle_since_ms = clock_now_ms();
	if (idle)
		TAILQ_INSERT_TAIL(&r->bucket->idle_readers, r, link);
}

static void disconnect(struct bucket_reader *r)
{
	set_idle(r, false);
	r->bucket->open_readers -= r->open;
	r->open = false;
	s3_request_end(&r->request, 0, NULL);
}

static int verify_range(struct bucket_reader *r)
{
	const struct outgoing_response *response = r->request.response;
	struct bucket_error *error = &r->request.error;
	uint64_t first, last, total;
	bool valid = response->status == 206 &&
		     s3_parse_content_range(outgoing_header(response, "Content-Range"), &first,
					    &last, &total);

	/* A 200 of another length may be a proxy's error page, and is not corruption. */
	if (response->status == 200 && r->offset == 0 && r->end == r->size &&
	    response->length == (int64_t)r->size)
		return 0;
	if (valid && total == r->size && first == r->offset && last < r->end &&
	    (response->length < 0 || (uint64_t)response->length == last - first + 1))
		return 0;
	error->status = response->status;
	if (valid && total != r->size)
		return s3_fail(error, ERR_CORRUPT,
			       "GET %.200s: the object has %llu bytes instead of %llu", r->key,
			       (unsigned long long)total, (unsigned long long)r->size);
	return s3_fail(error, ERR_PROTOCOL,
		       "GET %.200s: the store responded to a range request (%s) with %s",
		       r->key, r->range,
		       response->status == 206 ? "a different range"
					       : "a status other than 206");
}

static void note_etag(struct bucket_reader *r)
{
	char etag[BUCKET_ETAG_MAX] = "";

	s3_parse_etag(outgoing_header(r->request.response, "ETag"), etag);
	if (!r->has_responded)
		memcpy(r->etag, etag, sizeof(etag));
	else if (strcmp(r->etag, etag) != 0)
		*r->etag = '\0';
	r->has_responded = true;
}

static int await_connect(struct bucket_reader *r)
{
	struct bucket *b = r->bucket;
	struct bucket_reader *oldest = TAILQ_FIRST(&b->idle_readers);
	int rc;

	if (b->open_readers >= OPEN_READERS_MAX && oldest != NULL &&
	    clock_now_ms() - oldest->idle_since_ms >= STALLED_MS)
		disconnect(oldest);
	snprintf(r->range, sizeof(r->range), "bytes=%llu-%llu", (unsigned long long)r->offset,
		 (unsigned long long)r->end - 1);
	rc = await_s3_request(b, &r->request);
	if (rc == 0)
		rc = verify_range(r);
	if (rc == 0)
		note_etag(r);
	r->open = rc == 0;
	r->has_advanced = false;
	b->open_readers += r->open;
	return rc;
}

/*
 * Handles a response that ended early or timed out. Stores and firewalls drop connections that
 * a slow client has left idle, sometimes without a reset. A response that has delivered bytes
 * is therefore resumed without a delay, and the new request has the whole timeout.
 */
static int await_recover(struct bucket_reader *r, int64_t rc)
{
	const struct outgoing_response *response = r->request.response;

	s3_fail(&r->request.error, 0, "GET %.200s: %s", r->key,
		rc < 0 ? response->reason : "the response ended early");
	disconnect(r);
	if (rc == -ECANCELED)
		return -ECANCELED;
	if (!r->has_advanced)
		return await_s3_backoff(r->bucket, &r->request);
	r->request.progress_ms = clock_now_ms();
	return 0;
}

/* Reads into `data`, or only waits for bytes if that is NULL. */
static int64_t await_receive(struct bucket_reader *r, void *data, size_t capacity)
{
	uint64_t remaining;
	int64_t count = 0;

	if (capacity > r->end - r->offset)
		capacity = (size_t)(r->end - r->offset);
	set_idle(r, false);
	r->request.progress_ms = clock_now_ms();
	r->request.backoff_ms = 0;
	while (r->result == 0 && r->offset < r->end && count <= 0) {
		if (!r->open && (r->result = await_connect(r)) < 0)
			break;
		count = data != NULL ? await_outgoing_read(r->request.response, data, capacity)
				     : await_outgoing_ready(r->request.response, &remaining);
		if (count <= 0)
			r->result = await_recover(r, count);
	}
	if (count > 0 && data != NULL) {
		r->offset += (uint64_t)count;
		r->has_advanced = true;
	}
	if (r->result < 0 || r->offset == r->end)
		disconnect(r);
	else
		set_idle(r, true);
	return r->result < 0 ? r->result : count;
}

int await_bucket_ready(struct bucket_reader *r)
{
	return (int)await_receive(r, NULL, 0);
}

int64_t await_bucket_read(struct bucket_reader *r, void *data, size_t capacity)
{
	return await_receive(r, data, capacity);
}

const char *bucket_reader_etag(const struct bucket_reader *r)
{
	return r->etag;
}

const struct bucket_error *bucket_reader_error(const struct bucket_reader *r)
{
	return &r->request.error;
}

void bucket_reader_end(struct bucket_reader *r)
{
	if (r == NULL)
		return;
	disconnect(r);
	free(r->key);
	free(r);
}
