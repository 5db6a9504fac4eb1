/*
 * The client of the bucket that the `bucket.*` settings name: an S3-compatible one, or a
 * container of Azure Blob Storage. Loop thread only.
 *
 * Keys. "blobs/0a/x" is relative to the prefix of bucket.url. "/docker/x" is absolute: it names
 * the object "docker/x" of the bucket. Callers do not percent-encode keys.
 *
 * Retries. Every call repeats its request after a 429, a 5xx or a broken connection, until
 * there has been no progress for bucket.timeout. Callers need no retry loop of their own.
 *
 * Results. Functions return 0 or one of these codes, and describe a failure in *error, which
 * may be NULL. They do not log failures.
 *
 *   ERR_NOT_FOUND    The object does not exist. A response to HEAD has no error code, so there
 *                    it can also mean that the bucket does not exist.
 *   ERR_CONFLICT     The multipart upload cannot continue (NoSuchUpload, InvalidPart,
 *                    InvalidPartOrder, EntityTooSmall). Create a new one.
 *   ERR_BAD_DIGEST   The store received bytes that do not match the body's `sha256`.
 *   ERR_CORRUPT      The object does not have the size that the caller expects.
 *   ERR_DENIED       An operator must act: the credentials, a permission, the bucket's name or
 *                    the region is wrong, or the request writes and bucket.read_only is set.
 *   ERR_UNAVAILABLE  The store or the source of credentials failed until bucket.timeout.
 *   ERR_PROTOCOL     The store sent an invalid response, or rejected the request as invalid.
 *   ERR_SYNTAX       The key is empty, too long, or has a segment "." or "..".
 *   -ECANCELED       The task was canceled.
 */
#pragma once

#include <stdint.h>

#include "proto/async/loop.h"
#include "proto/base/arena.h"
#include "storage/bucket/config.h"

#define BUCKET_KEY_MAX	     1024 /* bytes of a key, including the prefix */
#define BUCKET_ETAG_MAX	     128  /* including the NUL */
#define BUCKET_UPLOAD_ID_MAX 1024 /* including the NUL */
#define BUCKET_PARTS_MAX     10000

struct bucket;

struct bucket_error {
	int status;    /* of the last response; 0: there was none */
	char code[64]; /* the store's error code, such as "SlowDown", or "" */
	/* Printable ASCII without secrets, such as "PUT blobs/0a/x: 403 AccessDenied: …". */
	char reason[512];
};

/*
 * Whether a GET or HEAD failed with ERR_DENIED because the object is archived. The reason then
 * contains "the object is archived", which problems_of_bucket() looks for.
 */
bool bucket_error_archived(const struct bucket_error *error);

/* Selects the metrics packhouse_{gateway,keeper}_bucket_requests_total. */
enum bucket_program { BUCKET_IN_GATEWAY, BUCKET_IN_KEEPER };

/* Returns NULL if bucket.url is empty. Opens nothing and starts no timer or task. */
struct bucket *bucket_new(struct loop *l, enum bucket_program program);
/* Call it after all calls have returned and all readers have ended. NULL is allowed. */
void bucket_free(struct bucket *b);

/* What the most recent attempts of this process showed. No request is made. */
struct bucket_health {
	/* False after an attempt without a response, or a request that the store denied or
	 * failed, until a request succeeds. True before the first request. */
	bool reachable;
	const char *error; /* the reason, or "" if reachable; valid until the task waits */
};
struct bucket_health bucket_health(const struct bucket *b);

/*
 * Reads bucket.credentials_file if that is due. A server calls it regularly, so that it has a
 * key even if the file becomes unreadable before its first request. Returns the reason why the
 * last attempt failed, or NULL. `b` may be NULL.
 */
const char *bucket_key_file_reload(struct bucket *b);
/* "the SAS expires at TIME" if that is soon, "the SAS expired at TIME", or NULL. `b` may be
 * NULL. The text is valid until the task waits. */
const char *bucket_sas_warning(const struct bucket *b);

/* Objects */

/* The body of a PUT: either `bytes`, or `length` bytes from `await_next`. */
struct bucket_body {
	struct slice bytes; /* not copied */
	/*
	 * Runs in the caller's task and lends at least one byte from `offset` of the body. The
	 * bytes must stay valid until the next call or until the request returns. Offsets are
	 * consecutive, but may start again at 0 at any time. An error ends the request and is
	 * returned as it is, with `status` 0.
	 */
	int (*await_next)(void *arg, uint64_t offset, struct slice *piece);
	void *arg;
	uint64_t length;
	/* The body's SHA-256 (32 bytes), which most stores verify. NULL: UNSIGNED-PAYLOAD. */
	const unsigned char *sha256;
};

struct bucket_object {
	const char *key; /* relative or absolute, as the caller's key or prefix was */
	uint64_t size;
	int64_t modified;	    /* Unix time in seconds; 0: unknown */
	char etag[BUCKET_ETAG_MAX]; /* without quotes; "": unknown */
	bool archive_class;	    /* only in listings; HEAD shows whether it is readable */
};

/* Whether both ETags are known, and differ. A copy of the same bytes may have another one. */
bool bucket_etag_changed(const char *recorded, const char *found);

/* `etag` is NULL, or receives that of the new object in BUCKET_ETAG_MAX bytes. */
int await_bucket_put(struct bucket *b, const char *key, const struct bucket_body *body,
		     char *etag, struct bucket_error *error) MUST_CHECK;
int await_bucket_head(struct bucket *b, const char *key, struct bucket_object *out,
		      struct bucket_error *error) MUST_CHECK;
/* The same without retries, for callers that have an alternative. */
int await_bucket_head_once(struct bucket *b, const char *key, int64_t timeout_ms,
			   struct bucket_object *out, struct bucket_error *error) MUST_CHECK;
/* Reads a whole small object into the arena, followed by a NUL. ERR_LIMIT: more than `max`. */
int await_bucket_get(struct bucket *b, struct arena *a, const char *key, size_t max,
		     struct slice *out, struct bucket_error *error) MUST_CHECK;
/* Also returns 0 if the object does not exist. */
int await_bucket_delete(struct bucket *b, const char *key,
			struct bucket_error *error) MUST_CHECK;

struct bucket_page {
	struct bucket_object *objects; /* in the byte order of their keys; may be none */
	size_t count;
	const char *next; /* the token of the next page; NULL: this is the last page */
};

/*
 * Lists up to 1,000 objects whose keys start with `prefix`, which may be "". `token` is NULL
 * for the first page and then the previous page's `next`. The page lives in the arena.
 */
int await_bucket_list(struct bucket *b, struct arena *a, const char *prefix, const char *token,
		      struct bucket_page *out, struct bucket_error *error) MUST_CHECK;

/* Multipart uploads. Upload IDs and ETags are printable ASCII. */

int await_bucket_multipart_create(struct bucket *b, const char *key,
				  char upload_id[static BUCKET_UPLOAD_ID_MAX],
				  struct bucket_error *error) MUST_CHECK;
/* Parts are numbered from 1. They may be sent in any order, concurrently and repeatedly. */
int await_bucket_multipart_put(struct bucket *b, const char *key, const char *upload_id,
			       unsigned number, const struct bucket_body *body,
			       char etag[static BUCKET_ETAG_MAX],
			       struct bucket_error *error) MUST_CHECK;
/*
 * etags[i] belongs to part i + 1. An error in the body of a 200 counts as a failure. After any
 * failure the object may still be complete, because a response can be lost: check with HEAD.
 * `etag` is as for await_bucket_put().
 */
int await_bucket_multipart_complete(struct bucket *b, const char *key, const char *upload_id,
				    const char *const *etags, size_t count, char *etag,
				    struct bucket_error *error) MUST_CHECK;
/* Also returns 0 if the upload does not exist. Azure keeps its parts for up to a week. */
int await_bucket_multipart_abort(struct bucket *b, const char *key, const char *upload_id,
				 struct bucket_error *error) MUST_CHECK;

/*
 * Streaming reads. A reader makes one ranged GET on its first read, and verifies that the
 * response has the requested range and the object's `size`. If the transfer breaks, it resumes
 * with a new range. While the caller does not read, the socket is not read either, and that
 * time does not count toward bucket.timeout. One task at a time may use a reader.
 */

struct bucket_reader;

/* Reads `length` bytes from `offset`, which must lie within `size`. The key is copied. */
struct bucket_reader *bucket_reader_start(struct bucket *b, const char *key, uint64_t size,
					  uint64_t offset, uint64_t length);
/* Replaces bucket.timeout for this reader. Call it before the first read. */
void bucket_reader_set_timeout(struct bucket_reader *r, int64_t ms);
/* Waits for data without needing a buffer. Returns 1, 0 at the end, or an error. */
int await_bucket_ready(struct bucket_reader *r) MUST_CHECK;
/*
 * Waits only if no byte has arrived. Returns the count, 0 at the end, or an error, which all
 * later calls repeat. Buffers of 256 KiB or more need the least CPU time.
 */
int64_t await_bucket_read(struct bucket_reader *r, void *data, size_t capacity) MUST_CHECK;
/* The ETag that all responses so far had, or "". Valid until the reader ends. */
const char *bucket_reader_etag(const struct bucket_reader *r);
/* Describes the error that a read returned. Valid until the reader ends. */
const struct bucket_error *bucket_reader_error(const struct bucket_reader *r);
/* NULL is allowed. */
void bucket_reader_end(struct bucket_reader *r);

/*
 * Signs a URL for GET at bucket.public_endpoint. It is valid for bucket.redirect_ttl, or until
 * the credentials expire if that is sooner. The call waits only to obtain credentials. The URL
 * grants access to the object, so never log it. ERR_DENIED: the credentials cannot sign URLs.
 */
int await_bucket_presign(struct bucket *b, struct arena *a, const char *key, const char **url,
			 struct bucket_error *error) MUST_CHECK;
/*
 * Signs a URL at bucket.endpoint, and requests its first byte without retries. Returns 1 if the
 * store accepts it. Returns 0 if the store rejects it although the object is readable; the
 * credentials have then been renewed. After an error, neither is known.
 */
int await_bucket_try_presigned(struct bucket *b, const char *key,
			       struct bucket_error *error) MUST_CHECK;
