/*
 * The interfaces between the files of the bucket client. Both dialects share the `s3_` types
 * and the request loop; struct bucket_dialect lists what differs.
 */
#pragma once

#include <jansson.h>
#include <sys/queue.h>

#include "proto/outgoing/outgoing.h"
#include "storage/bucket/bucket.h"

#define KEY_VALUE_MAX	 8192
#define SKEW_TOLERANCE_S 60 /* clocks that differ by less are not corrected */
#define XML_BYTES_MAX	 ((size_t)4 * 1024 * 1024)

struct bucket_dialect;

/* Where requests go. */
struct s3_address {
	const char *scheme; /* "https://" or "http://" */
	const char *host;   /* with the port, unless that is the default */
	const char *path;   /* of the bucket; "" if the host contains its name */
};

/* What signs a shared access signature (SAS) of Azure. */
struct azure_signer {
	const char *key;    /* in base64; NULL: there is none */
	const char *fields; /* the lines that identify the key in the signed text */
	const char *query;  /* the same as parameters, each followed by '&' */
	int64_t start;	    /* the Unix time from which a delegation key is valid, or 0 */
};

/* For Azure, `secret` is the account key or "", and `token` is a SAS or an access token. */
struct s3_keys {
	const char *id, *secret;
	const char *token; /* NULL: none */
	bool bearer;	   /* the token is an access token */
	struct azure_signer signer;
	const char *cannot_presign;	     /* the reason, or NULL */
	int64_t lifetime_ms;		     /* from the time of the response; 0: unlimited */
	int64_t sas_warn_at, sas_expires_at; /* Unix times; 0: no SAS states an expiry */
};

struct s3_credentials {
	struct arena *arena; /* of `keys`; NULL: there are none yet */
	struct s3_keys keys;
	unsigned version; /* changes when the keys do; the first is 1 */
	/* These times are on the monotonic clock. */
	int64_t expires_ms, renew_ms, next_forced_ms;
	bool renewing;
	bool source_busy; /* the source responded to the last renewal with a temporary error */
	int result;	  /* of the last renewal */
	struct bucket_error error;
};

struct bucket {
	const struct bucket_dialect *dialect;
	struct outgoing *outgoing;
	enum bucket_program program;
	struct arena *arena;
	struct s3_address address, public_address;
	const char *prefix; /* "" or "PREFIX/" */
	struct s3_credentials credentials;
	int64_t clock_offset;	    /* seconds by which the store's clock is ahead */
	bool requires_md5;	    /* the store has rejected a PUT without Content-MD5 */
	struct bucket_error health; /* the reason is "" while the store is reachable */
	size_t open_readers;
	TAILQ_HEAD(, bucket_reader) idle_readers; /* open ones, least recently used first */
};

/* config.c */
/* The dialect that bucket.url selects. */
const struct bucket_dialect *bucket_dialect(void);
/* Whether HOST[:PORT] has an IP address. */
bool s3_host_is_address(const char *host);

/* s3.c */
/* The URL of an AWS service in bucket.region. */
const char *s3_aws_url(struct arena *a, const char *service);

/* sign.c: AWS Signature Version 4. These are pure functions. */

struct s3_signing {
	const struct s3_keys *keys;
	const char *region;
	int64_t time; /* Unix time */
	const char *method, *host;
	const char *name;  /* of the object in the bucket, or NULL */
	const char *path;  /* percent-encoded */
	const char *query; /* percent-encoded and sorted, with '=' in each pair; may be "" */
	const char *content_type; /* of the request, or NULL */
	const char *md5;	  /* the Content-MD5 header, or NULL */
};

/* HMAC-SHA256. `out` has 32 bytes, and may be the key. */
void s3_hmac(const void *key, size_t key_len, const char *text, unsigned char *out);
/*
 * Returns the request's header lines, ending with NULL. `range` may be NULL.
 * `payload_hash` is hexadecimal or "UNSIGNED-PAYLOAD".
 */
const char *const *s3_sign_headers(struct arena *a, const struct s3_signing *s,
				   const char *range, const char *payload_hash);
/* Returns the query string of a presigned URL. Ignores s->query. */
const char *s3_sign_query(struct arena *a, const struct s3_signing *s, int64_t ttl_seconds);

/* xml.c */

struct xml {
	const char *name;
	const char *text; /* "" if the element has children */
	const struct xml *child, *next;
};

/* Returns the root element, or NULL if the text is invalid, has a DTD or exceeds a limit. */
const struct xml *xml_parse(struct arena *a, struct slice text);
/* The first child with this name, or NULL. `parent` may be NULL. */
const struct xml *xml_child(const struct xml *parent, const char *name);
/* The text of that child, or "". */
const char *xml_text(const struct xml *parent, const char *name);

/* parse.c: values in responses and files. These are pure functions. */

/* Parses an ISO 8601 or HTTP date into Unix time. Returns 0 if it is NULL or invalid. */
int64_t s3_parse_time(const char *text);
/* Whether the text has 1 to size - 1 printable ASCII characters. */
bool s3_printable(const char *text, size_t size);
/* Whether the access tier or storage class, which may be NULL, is one for archiving. */
bool s3_is_archive_class(const char *name);
/* The Unix time in a parameter of a SAS, such as "se", or 0. */
int64_t azure_sas_time(struct arena *a, const char *sas, const char *name);
/* Parses a decimal number that is followed by `end`, and advances past both. */
bool s3_parse_number(const char **text, char end, uint64_t *out);
/* Decodes a value of a query, in which '+' is a space. */
const char *s3_decode(struct arena *a, const char *text);
/* Parses "bytes FIRST-LAST/TOTAL", which may be NULL. */
bool s3_parse_content_range(const char *text, uint64_t *first, uint64_t *last, uint64_t *total);
/*
 * Parses a ListBucketResult whose keys must start with `prefix`. In the page, the first `skip`
 * bytes of each key are replaced with `lead`. Returns false if the document is invalid.
 */
bool s3_parse_listing(struct arena *a, const struct xml *root, const char *prefix, size_t skip,
		      const char *lead, struct bucket_page *out);
/* The same for Azure's EnumerationResults. */
bool azure_parse_listing(struct arena *a, const struct xml *root, const char *prefix,
			 size_t skip, const char *lead, struct bucket_page *out);
/* Parses the text of bucket.credentials_file. Returns NULL, or a reason without any value. */
const char *s3_parse_keys(struct arena *a, const struct bucket_dialect *dialect,
			  const char *text, struct s3_keys *out);

/* credentials.c */
/* Reads bucket.credentials_file. Returns NULL or the reason for the failure. */
const char *s3_read_keys(struct arena *a, struct s3_keys *out);
/* By the store's clock. */
bool azure_sas_expired(const struct bucket *b);
/*
 * After it returns 0, b->credentials.keys is usable until the task waits. `rejected` is the
 * version that the store has just rejected, or 0.
 */
int await_s3_credentials(struct bucket *b, unsigned rejected,
			 struct bucket_error *error) MUST_CHECK;

/* roles.c */

/* The source of temporary credentials, from the settings and the environment. */
struct s3_role_source {
	const char *url, *token_file, *role; /* the last two may be "" */
};

/* Returns NULL, or a message that names the missing setting. */
const char *s3_role_source(struct arena *a, struct s3_role_source *out);

#define ROLE_VALUE_MAX ((size_t)32 * 1024) /* a key or a token */
/* The instance metadata service of AWS and of Azure. */
#define IMDS "http://169.254.169.254"

/* One attempt to obtain temporary credentials. */
struct role_fetch {
	struct bucket *bucket;
	struct arena *arena;
	struct s3_role_source source;
	struct bucket_error *error;
	const char *what;  /* the source, for messages */
	const char *token; /* that the request presents, or NULL */
	bool to_store;	   /* the request goes to the store instead of the source */
	struct slice body; /* of the last response */
	int64_t now;	   /* the issuer's time of the last response */
};

int await_s3_role_keys(struct bucket *b, struct arena *a, struct s3_keys *out,
		       struct bucket_error *error) MUST_CHECK;
int await_aws_keys(struct role_fetch *f, struct s3_keys *out) MUST_CHECK;
bool role_source_is(const char *name);
/* The setting if it is not empty, otherwise the environment variable or "". */
const char *role_setting(const char *setting, const char *variable);
/* Sets f->token from the source's token file. */
int role_read_token(struct role_fetch *f);
/* Sets f->body and f->now. Any status but 200 is an error. */
int await_role_exchange(struct role_fetch *f, struct outgoing_request *request) MUST_CHECK;
/* The string with this name, or "". */
const char *role_json_text(const json_t *object, const char *name);
/* The lifetime of credentials that expire at this Unix time of their issuer. */
int64_t role_lifetime_ms(const struct role_fetch *f, int64_t expires);

/* azure_roles.c */
const char *azure_role_source(struct arena *a, struct s3_role_source *out);
int await_azure_keys(struct role_fetch *f, struct s3_keys *out) MUST_CHECK;
/* Parses a token response. Returns the access token, or NULL. `expires` is a Unix time. */
const char *azure_parse_token(struct arena *a, struct slice body, int64_t now,
			      int64_t *expires);
/* Parses a UserDelegationKey, which may be NULL. */
bool azure_parse_delegation(struct arena *a, const struct xml *root, struct azure_signer *out);

/* errors.c */

/* In the order of the rows in metrics_table.h. */
enum s3_op {
	S3_GET,
	S3_HEAD,
	S3_LIST,
	S3_PUT,
	S3_DELETE,
	S3_CREATE,
	S3_PART,
	S3_COMPLETE,
	S3_ABORT
};

/* Sets error->reason, as printable ASCII, and returns `result`. */
int s3_fail(struct bucket_error *error, int result, const char *format, ...) PRINTF_LIKE(3, 4);
/*
 * Sets the status, the code and the reason from a failed response. `document` is its Error
 * element or NULL. The reason starts with `what` and never contains `secret`, which may be
 * NULL.
 */
void s3_describe(struct bucket_error *error, const char *what,
		 const struct outgoing_response *r, const struct xml *document,
		 const char *secret);
/* Replaces the reason for an archived object, and returns ERR_DENIED. */
int s3_fail_archived(struct bucket_error *error, const char *key);
int s3_classify(enum s3_op op, const struct bucket_error *error);
int azure_classify(enum s3_op op, const struct bucket_error *error);
/* Whether the error's code is in a list of codes that are separated by spaces. */
bool s3_code_in(const struct bucket_error *error, const char *codes);
/* Whether the error shows that the credentials are invalid or have expired. */
bool s3_keys_rejected(const struct bucket_error *error);
bool s3_wrong_region(const struct bucket_error *error);
/* Whether the store asks for Content-MD5, as Amazon S3 does for a bucket with Object Lock. */
bool s3_md5_missing(const struct bucket_error *error);

/* request.c */

struct s3_request {
	enum s3_op op;
	const char *key;   /* NULL: the request is for the bucket */
	const char *query; /* as in struct s3_signing, or NULL */
	const char *range; /* the Range header; the caller then reads the response body */
	const struct bucket_body *body;
	size_t max;	    /* limit of the response body of a GET without a range */
	const char *root;   /* if set, the response must be XML with this root element */
	const char *url;    /* if set, the request goes to this URL without a signature */
	bool fail_fast;	    /* give up early if the store does not respond */
	bool once;	    /* give up after the first failed attempt */
	int64_t timeout_ms; /* default: bucket.timeout */

	struct bucket_error error;
	int64_t progress_ms; /* when the request started or last made progress */
	int64_t backoff_ms;
	uint64_t sent, most_sent; /* body bytes of this attempt, and of any attempt */
	int source_result;
	char md5[25]; /* of the body, in base64; "" until the store requires it */

	/* The last attempt. s3_request_end() frees these. */
	struct arena *arena;
	struct outgoing_response *response;
	struct slice text;
	const struct xml *xml;
};

uint64_t s3_body_length(const struct bucket_body *body);
/* Returns ERR_DENIED if the request writes and this process must not. */
int s3_check_writable(struct s3_request *q);
/* Sends the request, with retries, until it gets a successful response. */
int await_s3_request(struct bucket *b, struct s3_request *q) MUST_CHECK;
/* Waits before a retry. ERR_UNAVAILABLE: the timeout has passed since q->progress_ms. */
int await_s3_backoff(struct bucket *b, struct s3_request *q) MUST_CHECK;
/* Frees the last attempt, copies its error to `error` unless that is NULL, and returns `rc`. */
int s3_request_end(struct s3_request *q, int rc, struct bucket_error *error);
/* The object's name in the bucket. */
const char *s3_full_key(const struct bucket *b, struct arena *a, const char *key);
/* Like await_bucket_presign(), for either address. */
int await_s3_presign(struct bucket *b, struct arena *a, const struct s3_address *address,
		     const char *key, const char **url, struct bucket_error *error) MUST_CHECK;

/* bucket.c */
/* Fails with ERR_PROTOCOL, because the successful response has `what`. */
int s3_fail_response(struct s3_request *q, const char *what);

/* Copies an ETag without "W/" and quotes, which vary among responses. NULL or invalid: "". */
void s3_parse_etag(const char *text, char etag[static BUCKET_ETAG_MAX]);

/* azure_sign.c */

#define AZURE_VERSION "2021-12-02" /* of the REST API and of signatures */
#define AZURE_SKEW_S  900	   /* by which keys and signatures are backdated */

/* The parts of bucket.url. */
const char *azure_account(struct arena *a);
const char *azure_container(struct arena *a);
/* Formats a Unix time in ISO 8601. */
const char *azure_time(struct arena *a, int64_t time);
void azure_sign(struct s3_request *q, struct s3_signing *s, struct outgoing_request *http);
const char *azure_sign_query(struct arena *a, const struct s3_signing *s, int64_t ttl_seconds);

/* s3.c and azure.c: what differs between the kinds of stores. */

struct bucket_dialect {
	unsigned url_names; /* how many segments of bucket.url precede the prefix */
	bool suffix_ranges; /* the store accepts "bytes=-5" */
	/* `endpoint` is "" for the provider's own. */
	struct s3_address (*address_of)(struct arena *a, const char *endpoint);
	/* Reports settings that the store cannot work with. */
	void (*check_settings)(void);

	/* The variables of bucket.credentials_file for the ID, the secret and the token. */
	const char *key_names[3];
	size_t required_keys;  /* the first ones */
	const char *key_lines; /* the file's content, for messages */
	/* Completes the keys of a file. Returns NULL, or a reason without any value. */
	const char *(*check_keys)(struct arena *a, struct s3_keys *keys);
	const char *(*role_source)(struct arena *a, struct s3_role_source *out);
	int (*await_role_keys)(struct role_fetch *f, struct s3_keys *out);

	const char *op_names[S3_ABORT + 1]; /* in messages; NULL: the method */
	/* Sets the request's headers, and may change s->method and s->query. */
	void (*sign)(struct s3_request *q, struct s3_signing *s, struct outgoing_request *http);
	const char *(*sign_query)(struct arena *a, const struct s3_signing *s,
				  int64_t ttl_seconds);
	/* The result for an error response. ERR_UNAVAILABLE means that a retry may succeed. */
	int (*classify)(enum s3_op op, const struct bucket_error *error);

	const char *(*list_query)(struct arena *a, const char *full_prefix, const char *token);
	const char *list_root;
	bool (*parse_listing)(struct arena *a, const struct xml *root, const char *prefix,
			      size_t skip, const char *lead, struct bucket_page *out);

	/* The calls of bucket.h. The caller sets the operation, the key and a part's body. */
	int (*await_create)(struct bucket *b, struct s3_request *q, char *upload_id);
	int (*await_part)(struct bucket *b, struct s3_request *q, const char *upload_id,
			  unsigned number, char *etag);
	int (*await_complete)(struct bucket *b, struct s3_request *q, const char *upload_id,
			      const char *const *etags, size_t count, char *etag);
	int (*await_abort)(struct bucket *b, struct s3_request *q, const char *upload_id);

	/* For the probe. */
	bool verifies_sha256;	 /* the protocol has a header for the body's hash */
	const char *keys_hint;	 /* after the credentials were rejected */
	const char *permissions; /* that all requests need; NULL: each has its own */
};

extern const struct bucket_dialect s3_dialect, azure_dialect;
