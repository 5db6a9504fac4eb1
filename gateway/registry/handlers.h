/* The handlers of the registry protocol, and the steps that they share with caches and copies.
 */
#pragma once

#include "gateway/registry/range.h"
#include "gateway/request/handlers.h"
#include "metadb/registry/lookups.h"
#include "metadb/registry/packages.h"

struct page;
struct referrer_query;
struct request;
struct manifest_body;
struct manifest_new;
struct upload_source;

/* Each of these returns the status of its response. */
int v2_manifest_reference(struct request *rq, struct reference *out); /* 0: it is valid */
/* Sends a manifest that is not stored. has_policy: a pull policy may apply to the package. */
int await_v2_manifest_relay(struct request *rq, const struct manifest_body *body,
			    bool has_policy);
/* How a cache applies pull policies. Each returns 0, an error code, or a response's status. */
struct policy_steps {
	int (*await_fetch)(struct request *rq, const struct digest *blob); /* stores it */
	int (*await_check)(struct request *rq, const struct reference *ref,
			   const struct manifest_info *m);
};
/* Sends a stored manifest and counts the download, unless a pull policy refuses it. An error
 * code means that nothing was sent. `cache` is NULL except in a cache. */
int await_v2_manifest_send(struct request *rq, const struct reference *ref,
			   const struct manifest_info *m, const struct policy_steps *cache);
/* Only the policy checks of that function. 0: the caller may have the manifest. */
int await_v2_manifest_admit(struct request *rq, const struct reference *ref,
			    const struct manifest_info *m, const struct policy_steps *cache);
/* Checks and stores a parsed manifest with the tags in `wanted`, and sets *id if the status is
 * 201. ERR_PRECONDITION means that nothing was sent. */
int await_v2_manifest_store(struct request *rq, const struct manifest_body *body,
			    struct manifest_new *wanted, int64_t *id);
int v2_tag_reply(struct request *rq, const struct page *page, const struct name_list *tags);
int v2_referrers_query(struct request *rq, struct referrer_query *out); /* 0: it is valid */

/* What the path of a pull names, for rq->content. NULL for another route or an invalid name. */
struct content_lookup *v2_content_lookup(struct request *rq);
struct content_lookup *v2_blob_lookup(struct request *rq);

/* The steps of a blob pull, for handlers that also serve blobs which are not stored yet. */
#define BLOB_CONTENT_TYPE "application/octet-stream"

struct blob_pull {
	struct digest digest;
	struct blob_info blob;
	bool cached;
	struct slice bytes; /* if cached */
	const char *block;  /* with ERR_DENIED */
};

/* Finds the request's blob in its package. ERR_SYNTAX: the digest is invalid. Otherwise as
 * await_blob_check(). */
int await_blob_pull_find(struct request *rq, struct blob_pull *out) MUST_CHECK;
/* Responds after that function has returned `rc`. Returns the HTTP status. */
int await_blob_pull_reply(struct request *rq, const struct blob_pull *pull, int rc);

/* Adds the headers that identify a blob. */
void blob_describe(struct request *rq, const struct digest *d);
/* Evaluates Range and If-Range. */
enum range_kind blob_ranges(struct request *rq, const struct digest *d, int64_t size,
			    struct range_set *out);
int reply_range_unsatisfiable(struct request *rq, int64_t size);

/* 503 for a push that cannot reach the bucket. */
int reply_bucket_failure(struct request *rq);
/* Returns 0 if the daemons and the bucket can accept an upload, or else an HTTP status. */
int await_check_storage(struct request *rq) MUST_CHECK;
struct upload_source upload_source_of_request(struct request *rq);
