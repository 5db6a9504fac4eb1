/*
 * GET …/versions/ID/file-changes?base=ID: the files that differ between two images.
 *
 * Layers have no table of contents, so the handler reads each distinct layer of both images
 * once, and hashes its files. That can take minutes, so the response is a stream that begins
 * with progress lines. Any layer may hide or replace any file: if one cannot be read, the
 * stream ends with an error and lists no change.
 */
#include <stdlib.h>
#include <string.h>

#include "gateway/api/contents/contents.h"
#include "gateway/api/packages/version.h"
#include "gateway/api/slots.h"
#include "gateway/auth/pull_policy.h"
#include "gateway/registry/pull_recorder.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/file_diff.h"
#include "gateway/transfer/layer_read.h"
#include "proto/compute/compute.h"

constexpr int LAYERS_MAX = 256; /* of each image */
constexpr int ENTRIES_MAX = 500000;
constexpr size_t PATH_BYTES_MAX = 64 << 20; /* of all paths and link targets */
constexpr int CHANGES_MAX = 10000;
constexpr size_t READ_BYTES = 64 * 1024;

static struct api_slots comparisons = {
	.what = "comparisons of files", .total = 2, .per_caller = 1, .wait_ms = 10000};

static const struct layer_fault not_stored = {"not_stored",
					      "The registry does not store the layer."},
				blocked = {"blocked", "The layer belongs to a blocked image."},
				too_many = {"too_many",
					    "The two images have too many files to compare."};

struct layer {
	const char *digest;
	int64_t package_id;
	int position[DIFF_SIDES];
};

struct comparison {
	struct request *rq;
	struct layer layers[DIFF_SIDES * LAYERS_MAX];
	size_t layer_count;
	uint64_t done, total; /* bytes of blobs */
	struct arena *arena;  /* of the paths and the changes */
	struct diff_entry *entries;
	size_t count, capacity, path_bytes;
	const struct layer_fault *fault;
	struct file_change *changes;
	size_t change_count;
	char data[READ_BYTES];
};

static void free_entries(void *arg)
{
	free(((struct comparison *)arg)->entries);
}

/* Adds the layers of an image of rq->package_id. Returns 0, or the status of an error response.
 */
static int await_add_image(struct comparison *c, enum diff_side side, int64_t id)
{
	const char *field = side == DIFF_BASE ? "base" : "package_version_id";
	json_t *manifest, *layers, *one;
	struct version v;
	size_t i;
	int status = await_contents_manifest(c->rq, id, &v, &manifest);

	if (status != 0)
		return status;
	layers = json_object_get(manifest, "layers");
	if (json_object_get(manifest, "manifests") != NULL)
		return api_json_wrong(c->rq, "Comparison", field,
				      "[version_is_index] is an index; compare the files of "
				      "one of its images");
	if (json_array_size(layers) > LAYERS_MAX)
		return api_json_wrong(c->rq, "Comparison", field,
				      "[too_many_layers limit] has more than %d layers",
				      LAYERS_MAX);
	pull_recorder_add_rest(c->rq->worker->pulls, c->rq, &v.digest, false, false);
	json_array_foreach(layers, i, one) {
		const char *digest = json_string_value(json_object_get(one, "digest"));
		size_t k = 0;

		while (k < c->layer_count && strcmp(c->layers[k].digest, digest) != 0)
			k++;
		if (k == c->layer_count) {
			c->layers[k].package_id = c->rq->package_id;
			c->layers[c->layer_count++].digest = digest;
			c->total += (uint64_t)json_integer_value(json_object_get(one, "size"));
		}
		c->layers[k].position[side] = (int)i + 1;
	}
	return 0;
}

static int await_send_text(struct request *rq, const char *text)
{
	return await_send(rq, text, strlen(text));
}

static int await_report_progress(void *arg, uint64_t bytes)
{
	struct comparison *c = arg;
	char line[96];

	snprintf(line, sizeof(line), "{\"type\":\"progress\",\"bytes\":%llu,\"total\":%llu}\n",
		 (unsigned long long)c->done + bytes, (unsigned long long)c->total);
	return await_send_text(c->rq, line);
}

static int await_hash_file(struct comparison *c, struct layer_reader *r, unsigned char *out)
{
	struct hasher hasher;
	struct digest digest;
	int rc;

	hasher_init(&hasher, DIGEST_SHA256);
	while ((rc = await_layer_data(r, c->data, sizeof(c->data))) > 0)
		hasher_add(&hasher, c->data, (size_t)rc);
	hasher_digest(&hasher, &digest);
	memcpy(out, digest.bytes, SHA256_BYTES);
	return rc;
}

static int await_add_entry(struct comparison *c, const struct layer *layer,
			   struct layer_reader *r, const struct layer_entry *e)
{
	struct diff_entry *added;

	c->path_bytes += strlen(e->path) + (e->link != NULL ? strlen(e->link) : 0);
	if (c->count == ENTRIES_MAX || c->path_bytes > PATH_BYTES_MAX) {
		c->fault = &too_many;
		return ERR_LIMIT;
	}
	if (c->count == c->capacity) {
		c->capacity = c->capacity == 0 ? 1024 : 2 * c->capacity;
		c->entries = xrealloc(c->entries, c->capacity * sizeof(*c->entries));
	}
	added = &c->entries[c->count++];
	*added = (struct diff_entry){.path = e->path,
				     .type = e->type,
				     .link = e->link,
				     .size = e->size,
				     .uid = e->uid,
				     .gid = e->gid,
				     .mode = e->mode,
				     .index = (int)e->index};
	memcpy(added->position, layer->position, sizeof(added->position));
	diff_entry_prepare(c->arena, added);
	return strcmp(e->type, "file") == 0 ? await_hash_file(c, r, added->hash) : 0;
}

/* Sets c->fault if the layer itself is the reason for an error. `a` is for this layer only. */
static int await_read_layer(struct comparison *c, const struct layer *layer, struct arena *a)
{
	struct blob_info *blob = arena_alloc(a, sizeof(*blob));
	struct layer_reader *r;
	struct layer_entry e;
	const char *block;
	struct digest d;
	int rc = digest_parse(layer->digest, strlen(layer->digest), &d);

	if (rc == 0)
		rc = await_blob_find(c->rq->worker->metadb, a, layer->package_id, &d, true,
				     blob);
	if (rc == 0)
		rc = await_blob_check(c->rq, layer->package_id, blob, &block);
	if (rc == ERR_DENIED) {
		c->fault = &blocked;
		return rc;
	}
	if (rc == ERR_NOT_FOUND || rc == ERR_SYNTAX || blob->lost) {
		c->fault = &not_stored;
		return ERR_NOT_FOUND;
	}
	if (rc == 0)
		rc = await_report_progress(c, 0);
	if (rc < 0)
		return rc;
	r = layer_open(c->rq, a, blob, await_report_progress, c);
	while ((rc = await_layer_next(r, &e)) > 0 &&
	       (rc = await_add_entry(c, layer, r, &e)) == 0)
		continue;
	if (c->fault == NULL)
		c->fault = layer_fault(r);
	c->done += blob->size;
	return rc;
}

static void find_changes(void *arg)
{
	struct comparison *c = arg;

	c->changes = arena_alloc(c->arena, (c->count + 1) * sizeof(*c->changes));
	c->change_count = file_diff(c->arena, c->entries, c->count, c->changes);
}

static const char *entry_json(struct arena *a, const struct diff_entry *e)
{
	if (e == NULL)
		return "null";
	return arena_printf(a,
			    "{\"type\":\"%s\",\"size\":%lld,\"mode\":%u,"
			    "\"uid\":%lld,\"gid\":%lld,%s}",
			    e->type, (long long)e->size, e->mode, (long long)e->uid,
			    (long long)e->gid, contents_path_json(a, "link", e->link));
}

static int await_send_change(struct request *rq, const char *type,
			     const struct diff_entry *before, const struct diff_entry *after)
{
	const char *path = (after != NULL ? after : before)->path;
	struct arena *a = arena_new();
	int rc = await_send_text(
		rq, arena_printf(a, "{\"type\":\"%s\",%s,\"before\":%s,\"after\":%s}\n", type,
				 contents_path_json(a, "path", *path != '\0' ? path : "/"),
				 entry_json(a, before), entry_json(a, after)));

	arena_free(a);
	return rc < 0 ? rc : await_turn();
}

static int await_send_changes(struct comparison *c)
{
	static const char *const types[] = {"added", "removed", "changed"};
	size_t counts[3] = {};
	int rc = await_compute(c->count * sizeof(*c->entries), find_changes, c);

	for (size_t i = 0; rc == 0 && i < c->change_count; i++) {
		const struct diff_entry *before = c->changes[i].side[DIFF_BASE],
					*after = c->changes[i].side[DIFF_HEAD];
		int type = before == NULL ? 0 : after == NULL ? 1 : 2;

		counts[type]++;
		if (i < CHANGES_MAX)
			rc = await_send_change(c->rq, types[type], before, after);
	}
	if (rc < 0)
		return rc;
	return await_send_text(
		c->rq,
		arena_printf(
			c->rq->arena,
			"{\"type\":\"end\",\"added\":%zu,\"removed\":%zu,\"changed\":%zu}\n",
			counts[0], counts[1], counts[2]));
}

static int await_compare(struct comparison *c)
{
	for (size_t i = 0; i < c->layer_count; i++) {
		struct arena *a = arena_new();
		int rc = await_read_layer(c, &c->layers[i], a);

		arena_free(a);
		if (c->fault != NULL)
			return await_send_text(
				c->rq, arena_printf(c->rq->arena,
						    "{\"type\":\"error\",\"code\":\"%s\","
						    "\"message\":\"%s\",\"layer\":%s}\n",
						    c->fault->code, c->fault->message,
						    reply_json_string(c->rq->arena,
								      c->layers[i].digest)));
		if (rc < 0)
			return rc;
	}
	return await_send_changes(c);
}

int api_version_file_changes(struct request *rq)
{
	struct comparison *c = arena_alloc(rq->arena, sizeof(*c));
	const int64_t head_package = rq->package_id;
	struct version_base base;
	int rc, status = await_api_version_base(rq, &base);

	c->rq = rq;
	rq->package_id = base.package_id;
	if (status == 0)
		status = await_add_image(c, DIFF_BASE, base.id);
	rq->package_id = head_package;
	if (status == 0)
		status = await_add_image(c, DIFF_HEAD, api_version_id(rq));
	if (status == 0)
		status = await_api_slot(rq, &comparisons);
	if (status != 0)
		return status;
	contents_start_lines(rq);
	if (request_is(rq, METHOD_HEAD))
		return 200;
	c->arena = compute_arena(rq->arena, PATH_BYTES_MAX);
	arena_defer(rq->arena, free_entries, c);
	rc = await_compare(c);
	if (rc == 0)
		rc = await_send_end(rq);
	return rc < 0 ? reply_failure(rq, rc, "comparing the files of two images") : 200;
}
