/*
 * Manifests: read by tag or digest, and written: the commit point of a push.
 *
 * The bytes are stored and served unchanged, whatever Accept says. What a manifest refers to
 * must be in the same package before it is accepted.
 */
#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/auth/auth_cached.h"
#include "gateway/auth/missing_manifest.h"
#include "gateway/auth/pull_policy.h"
#include "gateway/registry/download_counter.h"
#include "gateway/registry/handlers.h"
#include "gateway/registry/manifest_record.h"
#include "gateway/registry/precondition.h"
#include "gateway/registry/pull_recorder.h"
#include "gateway/registry/quota.h"
#include "gateway/request/immutable_tag.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/etag.h"
#include "gateway/transfer/inspect.h"
#include "gateway/transfer/object_check.h"
#include "metadb/registry/manifests.h"
#include "proto/async/failpoint.h"
#include "proto/async/task.h"
#include "proto/base/prefix.h"
#include "proto/compute/compute.h"
#include "storage/client/client.h"

/* Warnings about wrong sizes in one answer. */
constexpr int WARNED_MAX = 8;

static int refuse_tag(struct request *rq)
{
	return reply_error(rq, TAG_INVALID,
			   "invalid tag: a tag must be 1 to %d letters, digits, '_', '.' or "
			   "'-', and must not begin with '.' or '-'",
			   TAG_MAX);
}

/*
 * For a pull, a malformed tag is a tag that does not exist (404); a malformed digest is a
 * mistake (400).
 */
static int refuse_reference(struct request *rq, const char *text, bool writing)
{
	if (digest_shaped(text, strlen(text)))
		return reply_error(rq, DIGEST_INVALID,
				   "the reference is an invalid digest, or uses an "
				   "unsupported digest algorithm");
	return writing ? refuse_tag(rq) : reply_error(rq, MANIFEST_UNKNOWN, NULL);
}

/*
 * A manifest that is sent counts as a download of its version, and of the tag in the request. A
 * request that sends no manifest (HEAD, or 304) counts as a check of the tag, if it has one.
 * Cleanup treats both as use of the version. Another registry's replication rule checks every
 * tag at each comparison, which is no use.
 */
static void count(struct request *rq, const struct manifest_info *m,
		  const struct reference *ref, bool sent)
{
	const char *tag = ref->is_digest ? NULL : ref->tag;

	if (sent || request_header(rq, "X-Packhouse-Replication") == NULL)
		download_counter_add(rq->worker->downloads, m, tag, sent);
	pull_recorder_add(rq->worker->pulls, rq, m->package_id, &m->digest, tag, sent);
}

static bool client_has(struct request *rq, const struct digest *d)
{
	const char *etags = request_header(rq, "If-None-Match");

	return etags != NULL && etag_listed(etags, digest_str(rq->arena, d));
}

static bool sends_body(struct request *rq, const struct digest *d)
{
	return request_is(rq, METHOD_GET) && !client_has(rq, d);
}

static int reply_manifest(struct request *rq, const struct digest *d, const char *media_type,
			  struct slice bytes)
{
	const char *digest = digest_str(rq->arena, d);

	reply_header(rq, "Docker-Content-Digest", "%s", digest);
	reply_header(rq, "ETag", "\"%s\"", digest);
	if (client_has(rq, d))
		return reply(rq, 304);
	return reply_bytes(rq, 200, media_type, bytes.data, bytes.len);
}

/* A policy can judge some manifests only after their blobs have been inspected. */
static int await_inspect_first(struct request *rq, const struct manifest_info *m,
			       const struct policy_steps *cache)
{
	struct inspection job;
	int rc;

	if (!(m->violates_policy || rq->former_name) || m->kind != MANIFEST_IMAGE)
		return 0;
	rc = await_inspection_for_pull(rq->worker->metadb, rq->arena, m->id, &job);
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	if (task_caller()->used_standby)
		cache = NULL; /* only stored blobs can be inspected */
	if (cache != NULL && job.has_config)
		rc = cache->await_fetch(rq, &job.config);
	if (rc == 0 && cache != NULL && job.has_layer)
		rc = cache->await_fetch(rq, &job.layer);
	if (rc == 0)
		rc = await_inspect(rq->worker, rq->arena, &job);
	return rc == ERR_NOT_FOUND ? ERR_UNAVAILABLE : rc;
}

int await_v2_manifest_admit(struct request *rq, const struct reference *ref,
			    const struct manifest_info *m, const struct policy_steps *cache)
{
	int rc = await_block_check(rq, m);

	if (rc == 0)
		rc = await_inspect_first(rq, m, cache);
	if (rc == 0)
		rc = cache != NULL ? cache->await_check(rq, ref, m)
				   : await_policy_check(rq, ref, m);
	return rc != 0 ? rc : await_policy_check_name(rq, ref, m);
}

int await_v2_manifest_send(struct request *rq, const struct reference *ref,
			   const struct manifest_info *m, const struct policy_steps *cache)
{
	bool send = sends_body(rq, &m->digest);
	struct slice bytes = {"", m->size};
	int rc = send ? await_v2_manifest_admit(rq, ref, m, cache) : await_block_check(rq, m);

	if (rc == 0 && send)
		rc = await_manifest_bytes(rq->worker->metadb, rq->arena, m, &bytes);
	if (rc != 0)
		return rc;
	if (request_is(rq, METHOD_HEAD))
		await_policy_note_head(rq, m);
	count(rq, m, ref, send);
	return reply_manifest(rq, &m->digest, m->media_type, bytes);
}

int await_v2_manifest_relay(struct request *rq, const struct manifest_body *body,
			    bool has_policy)
{
	const char *message = NULL;
	int rc = !block_spares_head(rq) ? await_manifest_block(rq->worker->metadb, rq->arena,
							       rq->namespace_id, body, &message)
					: ERR_NOT_FOUND;

	rc = block_respond(rq, rc, message);
	if (rc == 0 && has_policy && sends_body(rq, &body->digest))
		rc = await_policy_check_relayed(rq, &body->digest);
	return rc != 0 ? rc
		       : reply_manifest(rq, &body->digest, body->parsed.media_type,
					body->bytes);
}

int v2_manifest_reference(struct request *rq, struct reference *out)
{
	const char *text = request_param(rq, "reference");

	if (reference_parse(rq->arena, text, strlen(text), out) < 0)
		return refuse_reference(rq, text, request_is(rq, METHOD_PUT));
	return 0;
}

static struct content_lookup *manifest_lookup(struct request *rq)
{
	const char *text = request_param(rq, "reference");
	struct content_lookup *c = arena_alloc(rq->arena, sizeof(*c));

	*c = (struct content_lookup){.arena = rq->arena,
				     .with_body = request_is(rq, METHOD_GET)};
	if (reference_parse(rq->arena, text, strlen(text), &c->ref) < 0)
		return NULL;
	c->kind = c->ref.is_digest ? CONTENT_MANIFEST : CONTENT_TAG;
	return c;
}

/* HEAD on a blob usually precedes a push, and then needs another statement. */
struct content_lookup *v2_content_lookup(struct request *rq)
{
	if (rq->match.route->handler == v2_manifest_get)
		return manifest_lookup(rq);
	if (rq->match.route->handler == v2_blob_get && request_is(rq, METHOD_GET))
		return v2_blob_lookup(rq);
	return NULL;
}

int v2_manifest_get(struct request *rq)
{
	struct content_lookup *c = rq->content;
	int rc;

	if (c == NULL)
		return refuse_reference(rq, request_param(rq, "reference"), false);
	rc = await_content_find(rq->worker->metadb, rq->package_id, c);
	if (rc == 0)
		rc = await_v2_manifest_send(rq, &c->ref, &c->manifest, NULL);
	if (rc == ERR_NOT_FOUND)
		return reply_error(
			rq, MANIFEST_UNKNOWN, "%s",
			await_missing_manifest_message(rq, request_param(rq, "reference")));
	return rc < 0 ? reply_failure(rq, rc, "reading the manifest") : rc;
}

static int refuse_missing(struct request *rq, const struct manifest_put *put)
{
	size_t n = put->missing_blobs_count + put->missing_children_count;
	const char **details = arena_alloc(rq->arena, (n + 1) * sizeof(*details));

	if (n == 0)
		return reply_error(rq, NAME_UNKNOWN, NULL);
	for (size_t i = 0; i < n; i++) {
		const struct digest *d =
			i < put->missing_blobs_count
				? &put->missing_blobs[i]
				: &put->missing_children[i - put->missing_blobs_count];

		details[i] = arena_printf(rq->arena, "{\"digest\":\"%s\"}",
					  digest_str(rq->arena, d));
	}
	return reply_errors(rq, MANIFEST_BLOB_UNKNOWN, details, (unsigned)n);
}

struct put {
	struct manifest_new *wanted;
	struct manifest_put done;
};

static int await_put(struct request *rq, void *arg)
{
	struct put *put = arg;
	struct actor who = auth_actor(rq);
	int rc;

	if (store_client_full(rq->worker->store)) /* the database may be on the same disk */
		return ERR_FULL;
	put->wanted->target = auth_target(rq);
	put->wanted->pusher_role = rq->permissions.role;
	rc = await_manifest_objects_check(rq->worker, rq->arena, put->wanted, &put->done);
	if (rc < 0) /* the check is no confirmation of cached permissions */
		return rq->cached_auth != NULL && rc == ERR_NOT_FOUND ? ERR_STALE_RIGHTS : rc;
	await_failpoint(FP_MANIFEST_BEFORE);
	rc = await_manifest_put(rq->worker->metadb, rq->arena, &who, put->wanted, &put->done);
	await_failpoint(FP_MANIFEST_DONE);
	if (rc == 0 || rc == ERR_NOT_FOUND)
		auth_cached_confirmed(rq);
	/* Another push has published the package since the rights were looked up. */
	return rc == ERR_CONFLICT ? ERR_STALE_RIGHTS : rc;
}

/* The tags that a push sets. */
struct tags {
	const char **name;
	size_t count;
};

/*
 * The one in the path, or those that a push by digest names in its query (distribution-spec
 * 1.2). 0, or the status of an error answer. The right to push holds for every tag of a
 * package.
 */
static int read_tags(struct request *rq, const struct reference *ref, struct tags *out)
{
	const char *name;

	out->name = arena_alloc(rq->arena, (rq->query.count + 1) * sizeof(*out->name));
	out->count = 0;
	if (!ref->is_digest)
		out->name[out->count++] = ref->tag;
	while (ref->is_digest &&
	       (name = uri_query_get(&rq->query, "tag", (unsigned)out->count)) != NULL) {
		if (!tag_valid(name, strlen(name)))
			return refuse_tag(rq);
		out->name[out->count++] = name;
	}
	return 0;
}

static void warn_of_size(struct request *rq, const char *path, const struct manifest_ref *ref,
			 const struct size_mismatch *odd)
{
	reply_warning(rq,
		      "%s.size is %lld, but %s has %lld bytes; many clients will fail to "
		      "pull this manifest",
		      path, (long long)ref->size, digest_str(rq->arena, &odd->digest),
		      (long long)odd->size);
}

/* Warn about an accepted manifest that some clients cannot pull. */
static void warn(struct request *rq, const struct manifest *m, const struct manifest_put *put)
{
	const char *list = m->kind == MANIFEST_IMAGE ? "layers" : "manifests";

	if (m->untyped != NULL)
		reply_warning(rq,
			      "%s.mediaType is missing or invalid; many clients will fail "
			      "to pull this manifest",
			      m->untyped);
	for (size_t i = 0; i < put->size_mismatches_count && i < WARNED_MAX; i++) {
		const struct size_mismatch *odd = &put->size_mismatches[i];
		size_t k = 0;

		while (k < m->ref_count && (m->refs[k].size == odd->size ||
					    !digest_equal(&m->refs[k].digest, &odd->digest)))
			k++;
		if (k < m->ref_count)
			warn_of_size(rq, arena_printf(rq->arena, "%s[%zu]", list, k),
				     &m->refs[k], odd);
		else
			warn_of_size(rq, "config", &m->config, odd);
	}
}

static void await_warn_of_link(struct request *rq, int64_t linked_id)
{
	const char *name;

	if (await_linked_name(rq->worker->metadb, rq->arena, linked_id, &name) < 0)
		name = "that it names";
	reply_warning(rq,
		      "the label org.opencontainers.image.source has linked this package to "
		      "the repository %s, whose workflows now have access to it; to undo "
		      "that, run `packhouse package unlink %s`",
		      name, rq->repo.full);
}

static int await_record(struct request *rq, const struct manifest_body *body,
			struct manifest_new *wanted, int64_t *id)
{
	const struct manifest *m = &body->parsed;
	const bool sparse = wanted->sparse;
	struct put put = {.wanted = wanted};
	const char *text = digest_str(rq->arena, &body->digest), *key_fault;
	int rc, status;

	wanted->target.package_id = rq->package_id;
	wanted->own_source = request_own_source(rq);
	key_fault = await_manifest_describe(rq->worker, rq->arena, body, wanted);
	if (key_fault != NULL)
		return reply_error(rq, MANIFEST_INVALID, "invalid image configuration %s: %s",
				   digest_str(rq->arena, &m->config.digest), key_fault);
	/* Whether an entry without a type is a blob can only be told when all manifests must
	 * exist. */
	wanted->sparse = sparse && m->untyped == NULL;
	status = await_auth_cached_run(rq, await_put, &put, &rc);
	if (rc == ERR_NOT_FOUND &&
	    (manifest_retype(m, &put.done) || wanted->sparse != sparse)) {
		wanted->sparse = sparse;
		manifest_collect_references(rq->arena, m, wanted);
		status = await_auth_cached_run(rq, await_put, &put, &rc);
	}
	if (status != 0)
		return status;
	if (rc == ERR_NOT_FOUND)
		return refuse_missing(rq, &put.done);
	if (rc == ERR_LIMIT)
		return reply_error(
			rq, MANIFEST_INVALID,
			"an index may be nested at most 16 levels deep and have at most "
			"20000 entries, including those of its nested indexes; list the "
			"images directly, or split the index");
	if (rc == -EREMOTEIO)
		return reply_bucket_failure(rq);
	if (rc == -EAGAIN)
		return reply_error(rq, UNAVAILABLE,
				   "a layer has changed in the registry's bucket and is being "
				   "verified; try again later, or push the layers again");
	if (rc == ERR_DENIED)
		return await_quota_exceeded(rq, "manifest");
	if (rc == ERR_FIXED_TAG)
		return reply_error(rq, DENIED, "%s",
				   await_immutable_tag_message(rq, wanted->tags,
							       wanted->tags_count,
							       &wanted->digest));
	if (rc < 0)
		return rc == ERR_PRECONDITION
			       ? rc
			       : reply_failure(rq,
					       rc == ERR_STALE_RIGHTS ? ERR_UNAVAILABLE : rc,
					       "recording the manifest");
	*id = put.done.manifest_id;
	if (put.done.linked_id != 0)
		await_warn_of_link(rq, put.done.linked_id);
	warn(rq, m, &put.done);
	await_quota_warn(rq);
	reply_header(rq, "Location", "%s/v2/%s/manifests/%s", request_origin(rq), rq->repo.full,
		     text);
	reply_header(rq, "Docker-Content-Digest", "%s", text);
	if (m->has_subject)
		reply_header(rq, "OCI-Subject", "%s",
			     digest_str(rq->arena, &m->subject.digest));
	return reply(rq, 201);
}

int await_v2_manifest_store(struct request *rq, const struct manifest_body *body,
			    struct manifest_new *wanted, int64_t *id)
{
	int status = await_quota_check_versions(rq, &body->digest);

	if (status != 0)
		return status;
	if (body->parsed.key_fault != NULL)
		return reply_error(rq, MANIFEST_INVALID, "%s", body->parsed.key_fault);
	if (body->parse_error < 0)
		return reply_error(
			rq, body->parse_error == ERR_LIMIT ? SIZE_INVALID : MANIFEST_INVALID,
			"%s", body->parsed.complaint);
	return await_record(rq, body, wanted, id);
}

/* Reads, hashes and parses the body. 0, or the status of an error answer. */
static int await_body(struct request *rq, const struct reference *ref,
		      struct manifest_body *body)
{
	const size_t max = (size_t)rq->worker->set->gateway_manifest_max;
	int rc = await_body_all(rq, max, &body->bytes);

	if (rc == ERR_LIMIT)
		return reply_error(
			rq, SIZE_INVALID,
			"a manifest must not exceed %zu bytes (gateway.manifest_max)", max);
	if (rc == 0)
		rc = await_manifest_parse(
			rq->arena, request_header(rq, "Content-Type"),
			ref->is_digest ? ref->digest.algorithm : DIGEST_SHA256, body);
	if (rc < 0)
		return reply_failure(rq, rc, "reading the manifest");
	if (ref->is_digest && !digest_equal(&body->digest, &ref->digest))
		return reply_error(rq, DIGEST_INVALID,
				   "digest mismatch: the manifest's digest is %s",
				   digest_str(rq->arena, &body->digest));
	/* Storing a large manifest is an expensive statement. */
	if (body->bytes.len >= COMPUTE_MIN_BYTES)
		task_caller()->hot_path = false;
	return 0;
}

int v2_manifest_put(struct request *rq)
{
	struct manifest_new wanted = {.sparse = rq->worker->set->gateway_sparse_indexes};
	struct manifest_body body = {};
	struct reference ref;
	struct tags tags = {};
	int64_t id;
	int rc = v2_manifest_reference(rq, &ref);

	if (rc == 0)
		rc = read_tags(rq, &ref, &tags);
	if (rc == 0)
		rc = precondition_read(rq, &ref, &wanted.precondition);
	if (rc == 0)
		rc = await_body(rq, &ref, &body);
	if (rc == 0)
		rc = await_body_authorize(rq);
	if (rc != 0)
		return rc;
	/* A push rule of another Packhouse registry sends all images with one login. */
	wanted.foreign = has_prefix(request_header(rq, "User-Agent"), "packhouse/");
	wanted.tags = tags.name;
	wanted.tags_count = tags.count;
	rc = await_v2_manifest_store(rq, &body, &wanted, &id);
	if (rc == ERR_PRECONDITION)
		return await_precondition_refuse(rq, &ref);
	for (size_t i = 0; rc == 201 && ref.is_digest && i < tags.count; i++)
		reply_header(rq, "OCI-Tag", "%s", tags.name[i]);
	return rc;
}
