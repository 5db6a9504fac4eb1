/*
 * The handlers of the registry protocol, /v2/ and /token, for the route table: one for each
 * operation.
 *
 * Each runs in its request's task after await_request_authorize() has allowed what the row
 * needs, answers with one of the reply…() functions and returns the status.
 */
#pragma once

#include "gateway/registry/range.h"
#include "metadb/registry/lookups.h"
#include "metadb/registry/packages.h"

struct page;
struct referrer_query;
struct request;
struct store_bytes;
struct blob_reader;

/* /v2/ and /token: gateway/registry/v2_base.c, gateway/registry/v2_token.c */
int v2_base_get(struct request *rq);   /* GET HEAD /v2/ */
int v2_token_get(struct request *rq);  /* GET /token */
int v2_token_post(struct request *rq); /* POST /token */

int v2_catalog_list(
	struct request *rq); /* GET HEAD /v2/_catalog: gateway/registry/v2_catalog.c */

/* gateway/registry/v2_tag.c, gateway/registry/v2_referrers.c, gateway/registry/v2_blob.c,
 * gateway/registry/v2_manifest.c */
int v2_tag_list(struct request *rq);	   /* GET HEAD /v2/{name}/tags/list */
int v2_referrers_list(struct request *rq); /* GET HEAD /v2/{name}/referrers/{digest} */
int v2_blob_get(struct request *rq);	   /* GET HEAD /v2/{name}/blobs/{digest} */
int v2_manifest_get(struct request *rq);   /* GET HEAD /v2/{name}/manifests/{reference} */
int v2_manifest_put(struct request *rq);   /* PUT /v2/{name}/manifests/{reference} */

struct manifest_body;

/* Parts of these handlers that the cache uses too. Each returns the status of its response. */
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
int v2_tag_reply(struct request *rq, const struct page *page, const struct name_list *tags);
int v2_referrers_query(struct request *rq, struct referrer_query *out); /* 0: it is valid */

/* gateway/registry/v2_delete.c */
int v2_blob_delete(struct request *rq);	    /* DELETE /v2/{name}/blobs/{digest} */
int v2_manifest_delete(struct request *rq); /* DELETE /v2/{name}/manifests/{reference} */

/* Uploads, {session} is their id: gateway/registry/v2_upload.c */
int v2_upload_start(struct request *rq);  /* POST /v2/{name}/blobs/uploads/ */
int v2_upload_status(struct request *rq); /* GET /v2/{name}/blobs/uploads/{session} */
int v2_upload_patch(struct request *rq);  /* PATCH, the same path */
int v2_upload_put(struct request *rq);	  /* PUT, the same path */
int v2_upload_cancel(struct request *rq); /* DELETE, the same path */

/* The steps of a blob pull, for handlers that also serve blobs which are not stored yet. */
#define BLOB_CONTENT_TYPE "application/octet-stream"

struct blob_pull {
	struct digest digest;
	struct blob_info blob;
	bool cached;
	struct slice bytes; /* if cached */
};

/* Finds the request's blob in its package. ERR_SYNTAX: the digest is invalid. ERR_NOT_FOUND. */
int await_blob_pull_find(struct request *rq, struct blob_pull *out) MUST_CHECK;
/* Responds after that function has returned `rc`. Returns the HTTP status. */
int await_blob_pull_reply(struct request *rq, const struct blob_pull *pull, int rc);

/* Adds the headers that identify a blob. */
void blob_describe(struct request *rq, const struct digest *d);
/* Evaluates Range and If-Range. */
enum range_kind blob_ranges(struct request *rq, const struct digest *d, int64_t size,
			    struct range_set *out);
int reply_range_unsatisfiable(struct request *rq, int64_t size);
/* Sends `lead` and then the piece that was read last, and releases that piece. */
int await_blob_send_piece(struct request *rq, struct blob_reader *r, const char *lead,
			  const struct store_bytes *piece) MUST_CHECK;
