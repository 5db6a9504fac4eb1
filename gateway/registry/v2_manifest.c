/*
 * Manifests: read by tag or digest, and written: the commit point of a push.
 *
 * The bytes are stored and served unchanged, whatever Accept says. What a manifest refers to
 * must be in the same package before it is accepted.
 */
#include <stdlib.h>
#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/auth/auth_cached.h"
#include "gateway/registry/config_labels.h"
#include "gateway/registry/download_counter.h"
#include "gateway/registry/handlers.h"
#include "gateway/registry/manifest.h"
#include "gateway/registry/precondition.h"
#include "gateway/registry/quota.h"
#include "gateway/request/immutable_tag.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/etag.h"
#include "metadb/registry/manifests.h"
#include "proto/async/failpoint.h"
#include "proto/async/task.h"
#include "proto/compute/compute.h"

/* Warnings about wrong sizes in one answer. */
#define WARNED_MAX 8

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
 * Cleanup treats both as use of the version.
 */
static void count(struct request *rq, const struct manifest_info *m,
		  const struct reference *ref, bool sent)
{
	download_counter_add(rq->worker->downloads, m, ref->is_digest ? NULL : ref->tag, sent);
}

int v2_manifest_get(struct request *rq)
{
	const char *text = request_param(rq, "reference");
	struct manifest_info m;
	struct reference ref;
	struct slice bytes = {"", 0};
	const char *digest = NULL;
	bool known = false; /* to the client */
	int rc;

	if (reference_parse(rq->arena, text, strlen(text), &ref) < 0)
		return refuse_reference(rq, text, false);
	rc = await_manifest_find(rq->worker->metadb, rq->arena, rq->package_id, &ref, &m);
	if (rc == 0) {
		digest = digest_str(rq->arena, &m.digest);
		known = etag_listed(request_header(rq, "If-None-Match"), digest);
		bytes.len = m.size;
	}
	if (rc == 0 && !known && request_is(rq, METHOD_GET))
		rc = await_manifest_bytes(rq->worker->metadb, rq->arena, &m, &bytes);
	if (rc == ERR_NOT_FOUND)
		return reply_error(rq, MANIFEST_UNKNOWN, NULL);
	if (rc < 0)
		return reply_failure(rq, rc, "reading the manifest");
	count(rq, &m, &ref, !known && request_is(rq, METHOD_GET));
	reply_header(rq, "Docker-Content-Digest", "%s", digest);
	reply_header(rq, "ETag", "\"%s\"", digest);
	if (known)
		return reply(rq, 304);
	return reply_bytes(rq, 200, m.media_type, bytes.data, bytes.len);
}

static bool may_be_manifest(const struct manifest_ref *ref)
{
	return *ref->media_type == '\0' ||
	       media_manifest_kind(ref->media_type, strlen(ref->media_type)) != MANIFEST_NONE;
}

/*
 * Collect what a manifest refers to and must be in the package. An index may list blobs, under
 * a type that is no manifest's: BuildKit's registry caches are such indexes, of layers and a
 * config.
 */
static void collect(struct arena *a, const struct manifest *m, struct manifest_new *out)
{
	size_t room = m->ref_count + 1;
	struct digest *blobs = arena_alloc(a, room * sizeof(*blobs));
	struct digest *children = arena_alloc(a, room * sizeof(*children));
	int64_t *blob_sizes = arena_alloc(a, room * sizeof(*blob_sizes));
	int64_t *child_sizes = arena_alloc(a, room * sizeof(*child_sizes));

	out->blobs = blobs;
	out->blob_sizes = blob_sizes;
	out->blobs_count = 0;
	out->children = children;
	out->child_sizes = child_sizes;
	out->children_count = 0;
	if (m->kind == MANIFEST_IMAGE) {
		blob_sizes[0] = m->config.size;
		blobs[out->blobs_count++] = m->config.digest;
		out->config = &m->config.digest;
	}
	for (size_t i = 0; i < m->ref_count; i++) {
		const struct manifest_ref *ref = &m->refs[i];

		if (m->kind == MANIFEST_INDEX && may_be_manifest(ref)) {
			child_sizes[out->children_count] = ref->size;
			children[out->children_count++] = ref->digest;
		} else if (!ref->foreign) {
			blob_sizes[out->blobs_count] = ref->size;
			blobs[out->blobs_count++] = ref->digest;
		}
	}
}

static int compare(const void *a, const void *b)
{
	return digest_compare(a, b);
}

/*
 * An index entry without a type is a manifest, or, if there is none, a blob. Returns whether
 * there was an entry that is no manifest and has to be looked up as a blob.
 */
static bool retype(const struct manifest *m, const struct manifest_put *put)
{
	bool found = false;

	for (size_t i = 0; m->kind == MANIFEST_INDEX && i < m->ref_count; i++) {
		if (*m->refs[i].media_type != '\0' ||
		    bsearch(&m->refs[i].digest, put->missing_children,
			    put->missing_children_count, sizeof(struct digest),
			    compare) == NULL)
			continue;
		m->refs[i].media_type = "application/octet-stream";
		found = true;
	}
	return found;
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

	put->wanted->target = auth_target(rq);
	put->wanted->pusher_role = rq->permissions.role;
	await_failpoint(FP_MANIFEST_BEFORE);
	rc = await_manifest_put(rq->worker->metadb, rq->arena, &who, put->wanted, &put->done);
	await_failpoint(FP_MANIFEST_DONE);
	if (rc == 0 || rc == ERR_NOT_FOUND)
		auth_cached_confirmed(rq);
	/* Another push has published the package since the rights were looked up. */
	return rc == ERR_CONFLICT ? ERR_STALE_RIGHTS : rc;
}

/* The images of an index, unless they are too many to be looked at. */
static void collect_images(struct arena *a, const struct manifest *m, struct manifest_new *out)
{
	struct digest *list = arena_alloc(a, (m->ref_count + 1) * sizeof(*list));
	size_t n = 0;

	for (size_t i = 0; m->kind == MANIFEST_INDEX && i < m->ref_count; i++)
		if (!m->refs[i].aside)
			list[n++] = m->refs[i].digest;
	out->images = list;
	out->images_count = n <= MANIFEST_IMAGES_MAX ? n : 0;
}

/* The platforms and annotations that an index gives its manifests; the first entry for each
 * counts. */
static void collect_told(struct arena *a, const struct manifest *m, struct manifest_new *out)
{
	struct manifest_descriptor *list = arena_alloc(a, (m->ref_count + 1) * sizeof(*list));
	const char **os = arena_alloc(a, (m->ref_count + 1) * sizeof(*os));
	size_t n = 0;

	for (size_t i = 0; m->kind == MANIFEST_INDEX && i < m->ref_count; i++) {
		const struct manifest_ref *ref = &m->refs[i];

		if (!ref->aside && ref->platform.text == NULL)
			continue;
		os[n] = ref->aside ? NULL : ref->platform.details;
		list[n++] = (struct manifest_descriptor){
			ref->digest, ref->aside ? NULL : ref->platform.text};
	}
	out->descriptors = list;
	out->descriptors_count = n;
	out->descriptors_os = os;
	out->layer_type =
		m->kind == MANIFEST_IMAGE && m->ref_count > 0 ? m->refs[0].media_type : "";
}

struct annotations_job {
	struct labels *labels;
	const json_t *annotations;
};

static void add_annotations(void *arg)
{
	struct annotations_job *job = arg;

	labels_add(job->labels, job->annotations);
}

/* The version's labels: those of an image's config take precedence over its annotations. */
static void await_labels(struct request *rq, const struct manifest *m, struct manifest_new *out)
{
	struct platform platform;
	struct labels l;
	struct annotations_job job = {&l, m->annotation_map};

	labels_init(&l, rq->arena);
	await_config_labels(rq, m, &l, &platform);
	out->platform = platform.text;
	out->os = platform.details;
	if (await_compute(m->annotations != NULL ? strlen(m->annotations) : 0, add_annotations,
			  &job) < 0)
		add_annotations(&job);
	out->labels = labels_json(&l);
	out->source = labels_source(&l);
	out->own_source = request_own_source(rq);
	collect_images(rq->arena, m, out);
	collect_told(rq->arena, m, out);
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

static int await_record(struct request *rq, const struct manifest *m,
			struct manifest_new *wanted)
{
	const bool sparse = wanted->sparse;
	struct put put = {.wanted = wanted};
	const char *text = digest_str(rq->arena, &wanted->digest);
	int rc, status;

	collect(rq->arena, m, wanted);
	await_labels(rq, m, wanted);
	/* Whether an entry without a type is a blob can only be told when all manifests must
	 * exist. */
	wanted->sparse = sparse && m->untyped == NULL;
	status = await_auth_cached_run(rq, await_put, &put, &rc);
	if (rc == ERR_NOT_FOUND && (retype(m, &put.done) || wanted->sparse != sparse)) {
		wanted->sparse = sparse;
		collect(rq->arena, m, wanted);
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

/* Hashing and parsing a manifest, which takes up to 100 ms for the largest ones. */
struct manifest_job {
	struct arena *arena;
	const char *content_type;
	struct slice body;
	enum digest_algorithm algorithm;
	struct digest digest;
	struct manifest manifest;
	int parse_rc;
};

static void hash_and_parse(void *arg)
{
	struct manifest_job *job = arg;

	digest_of(job->algorithm, job->body.data, job->body.len, &job->digest);
	job->parse_rc = manifest_parse(job->arena, job->content_type, job->body.data,
				       job->body.len, &job->manifest);
}

/* Reads, hashes and parses the body. 0, or the status of an error answer. */
static int await_body(struct request *rq, const struct reference *ref, struct manifest_job *job)
{
	const size_t max = (size_t)rq->worker->set->gateway_manifest_max;
	int rc = await_body_all(rq, max, &job->body);

	if (rc == ERR_LIMIT)
		return reply_error(rq, SIZE_INVALID, "a manifest must not exceed %zu bytes",
				   max);
	job->arena = compute_arena(rq->arena, job->body.len);
	job->content_type = request_header(rq, "Content-Type");
	job->algorithm = ref->is_digest ? ref->digest.algorithm : DIGEST_SHA256;
	if (rc == 0)
		rc = await_compute(job->body.len, hash_and_parse, job);
	if (rc < 0)
		return reply_failure(rq, rc, "reading the manifest");
	if (ref->is_digest && !digest_equal(&job->digest, &ref->digest))
		return reply_error(rq, DIGEST_INVALID,
				   "digest mismatch: the manifest's digest is %s",
				   digest_str(rq->arena, &job->digest));
	/* Storing a large manifest is an expensive statement. */
	if (job->body.len >= COMPUTE_MIN_BYTES)
		task_caller()->hot_path = false;
	return 0;
}

int v2_manifest_put(struct request *rq)
{
	const char *text = request_param(rq, "reference");
	struct manifest_new wanted = {.sparse = rq->worker->set->gateway_sparse_indexes};
	struct manifest_job job = {0};
	const struct manifest *m = &job.manifest;
	struct reference ref;
	struct tags tags;
	int rc;

	if (reference_parse(rq->arena, text, strlen(text), &ref) < 0)
		return refuse_reference(rq, text, true);
	rc = read_tags(rq, &ref, &tags);
	if (rc == 0)
		rc = precondition_read(rq, &ref, &wanted.precondition);
	if (rc == 0)
		rc = await_body(rq, &ref, &job);
	if (rc == 0)
		rc = await_quota_check_versions(rq, &job.digest);
	if (rc != 0)
		return rc;
	if (job.parse_rc < 0)
		return reply_error(rq,
				   job.parse_rc == ERR_LIMIT ? SIZE_INVALID : MANIFEST_INVALID,
				   "%s", m->complaint);
	wanted.bytes = job.body;
	wanted.digest = job.digest;
	wanted.media_type = m->media_type;
	wanted.media_type_given = m->media_type_given;
	wanted.kind = m->kind;
	wanted.artifact_type = m->artifact_type;
	wanted.subject = m->has_subject ? &m->subject.digest : NULL;
	wanted.annotations = m->annotations;
	wanted.tags = tags.name;
	wanted.tags_count = tags.count;
	rc = await_record(rq, m, &wanted);
	if (rc == ERR_PRECONDITION)
		return await_precondition_refuse(rq, &ref);
	for (size_t i = 0; rc == 201 && ref.is_digest && i < tags.count; i++)
		reply_header(rq, "OCI-Tag", "%s", tags.name[i]);
	return rc;
}
