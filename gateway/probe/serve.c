/* Recognizes the probe's requests, and performs its reads and its write. */
#include "gateway/probe/serve.h"

#include <string.h>
#include <sys/param.h>

#include "gateway/auth/auth_header.h"
#include "gateway/registry/handlers.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/transfer/blob_read.h"
#include "gateway/transfer/upload_stream.h"
#include "metadb/core/query.h"
#include "proto/base/uuid.h"

/* Returns NULL unless the header is a UUID. */
static const char *uuid_header(struct request *rq, const char *name)
{
	const char *text = request_header(rq, name);

	return text != NULL && uuid_valid(text) ? text : NULL;
}

/* Returns 1 if the check's credential is new to this route, 0 if not, or an error code. */
static int await_use_credential(struct request *rq, const char *challenge,
				const char *authorization)
{
	const char *credential = uuid_header(rq, PROBE_CREDENTIAL_HEADER);
	struct auth_header h;

	if (credential == NULL)
		return 0;
	if (rq->match.route->handler == v2_token_get &&
	    (auth_header_parse(rq->arena, authorization, strlen(authorization), &h) < 0 ||
	     h.kind != AUTH_KIND_CREDENTIAL || strcmp(h.secret, credential) != 0))
		return 0;
	return await_db_bool(rq->worker->metadb,
			     DB_WRITE("SELECT self_probe_use($1, $2, $3)", challenge,
				      credential, rq->match.route->pattern));
}

int await_probe_recognize(struct request *rq)
{
	const char *challenge = uuid_header(rq, PROBE_CHALLENGE_HEADER), *proof;
	const char *authorization = request_header(rq, "Authorization");
	int rc;

	if (challenge == NULL)
		return 0;
	task_caller()->may_use_standby = false;
	rc = await_db_text(rq->worker->metadb, rq->arena,
			   DB_READ("SELECT self_probe_proof($1)", challenge), &proof);
	if (rc == 0 && *proof != '\0')
		rc = authorization == NULL || request_is(rq, METHOD_POST)
			     ? 1
			     : await_use_credential(rq, challenge, authorization);
	if (rc <= 0)
		return rc < 0 ? reply_failure(rq, rc, "looking up the probe") : 0;
	rq->from_probe = rq->rate_counted = true;
	reply_header(rq, PROBE_PROOF_HEADER, "%s", proof);
	/* The challenge alone suffices only for routes that anybody may use. */
	if (authorization == NULL && (rq->match.route->access.need == NEED_VALID ||
				      request_header(rq, PROBE_CREDENTIAL_HEADER) != NULL))
		return reply_error(rq, DENIED,
				   "the Authorization header did not reach the gateway");
	return 0;
}

static int refuse_stranger(struct request *rq)
{
	return reply_error(rq, DENIED, "only the registry's own probe may use this path");
}

/* Unlike a client, the probe may learn the cause. */
static int reply_cause(struct request *rq, int rc, const char *doing)
{
	return reply_error(rq, UNAVAILABLE, "%s: %s", doing, err_text(rc));
}

static int await_write_and_read(struct request *rq, const json_t *access)
{
	const struct upload_source body = upload_source_of_request(rq);
	struct upload *u = arena_alloc(rq->arena, sizeof(*u));
	const struct chunk_list *chunks;
	struct upload_stream *stream;
	char *bytes = arena_alloc(rq->arena, PROBE_BYTES);
	int rc, status = await_check_storage(rq);

	if (status != 0)
		return status;
	*u = (struct upload){.gen = row_int(access, "gen"), .algorithm = DIGEST_SHA256};
	snprintf(u->id, sizeof(u->id), "%s", row_text(access, "upload_id"));
	rc = upload_stream_open(rq->worker, rq->arena, u, &stream);
	if (rc == 0)
		rc = await_upload_stream_receive(stream, &body);
	if (rc == 0)
		rc = await_upload_stream_record(stream);
	if (rc < 0)
		return reply_cause(rq, rc, "cannot store the bytes");
	rc = await_upload_chunks(rq->worker->metadb, rq->arena, u, &chunks);
	if (rc == 0) {
		struct blob_source source =
			blob_source_of_chunks(rq->worker, rq->arena, chunks);

		rc = await_blob_read_head(&source, bytes, PROBE_BYTES);
	}
	return rc < 0 ? reply_cause(rq, rc, "cannot read the stored bytes")
		      : reply_bytes(rq, 200, BLOB_CONTENT_TYPE, bytes, PROBE_BYTES);
}

static int await_read_layer(struct request *rq, int64_t package_id, const char *digest)
{
	struct blob_info blob;
	struct digest d;
	int rc = digest_parse(digest, strlen(digest), &d);

	if (rc == 0)
		rc = await_blob_find(rq->worker->metadb, rq->arena, package_id, &d, true,
				     &blob);
	if (rc == 0) {
		struct blob_source source = blob_source_of(rq->worker, rq->arena, &blob);
		char discarded[PROBE_BYTES];

		rc = await_blob_read_head(&source, discarded, MIN(blob.size, PROBE_BYTES));
	}
	return rc < 0 ? reply_cause(rq, rc, "cannot read a stored layer") : reply(rq, 204);
}

/* Reads a manifest with the lookups of a pull. A registry need not have one. */
int v2_probe_manifest(struct request *rq)
{
	struct metadb *db = rq->worker->metadb;
	struct manifest_info manifest;
	struct slice discarded;
	json_t *tag;
	int rc;

	if (!rq->from_probe)
		return refuse_stranger(rq);
	rc = await_db_object(db, rq->arena, DB_READ("SELECT * FROM self_probe_tag()"), &tag);
	if (rc == 0)
		rc = await_manifest_find(db, rq->arena, row_int(tag, "package_id"),
					 &(struct reference){.tag = row_text(tag, "name")},
					 &manifest);
	if (rc == 0)
		rc = await_manifest_bytes(db, rq->arena, &manifest, &discarded);
	return rc < 0 && rc != ERR_NOT_FOUND ? reply_cause(rq, rc, "cannot read a manifest")
					     : reply(rq, 204);
}

/* Shows only that the path of a blob arrives. v2_probe() tests the storage. */
int v2_probe_blob(struct request *rq)
{
	return rq->from_probe ? reply(rq, 204) : refuse_stranger(rq);
}

int v2_probe(struct request *rq)
{
	const char *credential = uuid_header(rq, PROBE_CREDENTIAL_HEADER);
	json_t *access;
	int rc = ERR_NOT_FOUND;

	if (rq->from_probe && credential != NULL && request_body_length(rq) == PROBE_BYTES)
		rc = await_db_object(rq->worker->metadb, rq->arena,
				     DB_WRITE("SELECT * FROM self_probe_access($1, $2, $3)",
					      request_header(rq, PROBE_CHALLENGE_HEADER),
					      credential, at_second_site(rq->worker)),
				     &access);
	if (rc == ERR_NOT_FOUND)
		return refuse_stranger(rq);
	if (rc < 0)
		return reply_failure(rq, rc, "starting the probe's request");
	if (row_int(access, "gen") != 0)
		return await_write_and_read(rq, access);
	if (row_int(access, "package_id") != 0)
		return await_read_layer(rq, row_int(access, "package_id"),
					row_text(access, "digest"));
	return reply(rq, 204);
}
