/* One statement finds the objects, and each gets one HEAD, which compares its size and ETag. */
#include "gateway/transfer/object_check.h"

#include "gateway/transfer/bucket_faults.h"
#include "metadb/objects/checks.h"
#include "metadb/objects/objects.h"
#include "metadb/objects/pushes.h"
#include "metadb/transfer/copy.h"
#include "metadb/transfer/marker.h"
#include "proto/async/task.h"

constexpr int TASKS = 8;
constexpr int OPTIONAL_MS = 2000; /* for a request whose failure does not fail the client's */

struct check {
	struct worker *worker;
	struct push_blobs wanted;
	bool required; /* the bucket must have the blobs */
	struct pushed_object *objects;
	struct digest *missing;
	size_t missing_count, changed_count, intact_count;
};

enum finding { INTACT, MISSING, CHANGED };

/* Returns a finding, or an error of the bucket. */
static int await_examine(const struct check *k, const struct pushed_object *o,
			 struct bucket_error *error)
{
	struct bucket *b = k->worker->bucket;
	struct bucket_object found;
	int rc;

	if (!o->stored)
		return MISSING;
	rc = k->required ? await_bucket_head(b, o->key, &found, error)
			 : await_bucket_head_once(b, o->key, OPTIONAL_MS, &found, error);
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? MISSING : rc;
	if (found.size != o->size)
		return MISSING;
	return o->suspect || bucket_etag_changed(o->etag, found.etag) ? CHANGED : INTACT;
}

/* Copies a hot blob to the bucket. Returns INTACT, MISSING if that needs an upload, or an error
 * that *error describes. */
static int await_rewrite(struct worker *w, struct arena *a, const struct pushed_object *o,
			 struct bucket_error *error)
{
	struct reopened_object target;
	char etag[BUCKET_ETAG_MAX];
	int rc = bucket_writable()
			 ? await_marker_check(w->transfer, error)
			 : transfer_error(error, ERR_DENIED, "bucket.read_only is set");

	if (rc < 0)
		return rc;
	if (o->key[0] == '/')
		rc = await_verify_chunks(w->transfer, o->key, o->size, &o->digest, error);
	if (rc == 0)
		rc = await_object_reopen(w->metadb, a, &o->digest, &target);
	if (rc == 0)
		rc = await_copy_object(w->transfer,
				       &(struct copy_target){target.id, target.key, target.gen},
				       o->size, &o->digest, etag, error);
	if (rc == 0)
		rc = await_object_stored(w->metadb, target.id, target.key, o->size, etag);
	if (rc > 0)
		bucket_write_succeeded(o->size);
	return rc > 0 ? INTACT : rc == 0 || rc == ERR_NOT_FOUND ? MISSING : rc;
}

static int await_check_one(void *arg, struct arena *a, size_t i)
{
	struct check *k = arg;
	const struct pushed_object *o = &k->objects[i];
	struct bucket_error error = {};
	int found = await_examine(k, o, &error), rc = 0;
	uint64_t written = 0;

	if (found > INTACT && k->required && !o->cold && !o->lost) {
		written = o->size;
		error = (struct bucket_error){};
		found = await_rewrite(k->worker, a, o, &error);
	} else if (found > INTACT && o->stored && !o->suspect) {
		rc = await_object_suspect(k->worker->metadb, o->key);
	}
	if (found == MISSING)
		k->missing[k->missing_count++] = o->digest;
	k->changed_count += found == CHANGED;
	k->intact_count += found == INTACT;
	if (found >= 0)
		return rc;
	if (found == -ECANCELED || *error.reason == '\0')
		return found;
	return k->required ? await_bucket_write_failed(k->worker, written, &error) : -EREMOTEIO;
}

static int await_check(struct check *k, struct arena *a)
{
	struct worker *w = k->worker;
	int count = w->bucket == NULL || at_second_site(w) /* whose bucket may lag */
			    ? 0
			    : await_pushed_objects(w->metadb, a, &k->wanted, &k->objects);
	int rc;

	if (count <= 0)
		return count;
	k->missing = arena_alloc(a, (size_t)count * sizeof(*k->missing));
	rc = k->required ? await_bucket_outage(w) : 0;
	if (rc == 0)
		rc = await_parallel(w->loop, "check object", TASKS, (size_t)count,
				    await_check_one, k);
	if (rc < 0 && (rc != -EREMOTEIO || k->required))
		return rc;
	return k->missing_count > 0 ? ERR_NOT_FOUND : k->changed_count > 0 ? -EAGAIN : 0;
}

static struct check check_of(struct worker *w, bool required)
{
	return (struct check){
		.worker = w, .required = required, .wanted = {.cold_only = !required}};
}

int await_manifest_objects_check(struct worker *w, struct arena *a,
				 const struct manifest_new *m, struct manifest_put *out)
{
	struct check k = check_of(w, bucket_mode() == BUCKET_PRIMARY);
	int rc;

	k.wanted.package_id = m->target.package_id;
	k.wanted.blobs = m->blobs;
	k.wanted.blobs_count = m->blobs_count;
	k.wanted.manifests = m->children;
	k.wanted.manifests_count = m->children_count;
	rc = m->target.package_id == 0 ? 0 : await_check(&k, a);
	*out = (struct manifest_put){.missing_blobs = k.missing,
				     .missing_blobs_count = k.missing_count};
	return rc;
}

static int await_check_blob(struct check *k, const struct digest *d)
{
	struct arena *a = arena_new();
	int rc;

	k->wanted.blobs = d;
	k->wanted.blobs_count = 1;
	rc = await_check(k, a);
	arena_free(a);
	return rc == -EAGAIN ? ERR_NOT_FOUND : rc;
}

int await_object_check(struct worker *w, const struct digest *d)
{
	struct check k = check_of(w, bucket_mode() == BUCKET_PRIMARY);

	return await_check_blob(&k, d);
}

int await_cold_object_check(struct worker *w, const struct digest *d)
{
	struct check k = check_of(w, false);

	return await_check_blob(&k, d);
}

bool await_object_confirmed(struct worker *w, const struct blob_info *blob, const char *key)
{
	struct check k = {.worker = w};
	struct bucket_object found;

	if (at_second_site(w)) /* a replica may have another ETag */
		return await_bucket_head_once(w->bucket, key, OPTIONAL_MS, &found, NULL) == 0 &&
		       found.size == blob->size;
	return await_check_blob(&k, &blob->digest) == 0 && k.intact_count == 1;
}
