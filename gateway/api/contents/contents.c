/*
 * Handlers of GET …/versions/ID/contents and …/versions/ID/manifest. They serve the web UI and
 * scripts whose REST credentials are not valid at /v2, and do not count as downloads. They
 * leave pull records, as README.md describes.
 *
 * Manifests are validated on push (gateway/registry/manifest.h), so their fields have the right
 * types. Only the first CHILDREN_MAX manifests of an index are listed, because the size of each
 * must be computed. versions?parent= lists all of them.
 */
#include "gateway/api/contents/contents.h"

#include <string.h>

#include "gateway/api/contents/config.h"
#include "gateway/api/object.h"
#include "gateway/api/packages/download.h"
#include "gateway/api/packages/package.h"
#include "gateway/api/packages/version.h"
#include "gateway/api/packages/viewer.h"
#include "gateway/api/query.h"
#include "gateway/auth/pull_policy.h"
#include "gateway/registry/pull_recorder.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/platform.h"
#include "gateway/transfer/config_read.h"
#include "metadb/registry/block_verdicts.h"
#include "metadb/registry/lookups.h"
#include "proto/base/utf8.h"
#include "proto/compute/compute.h"
#include "proto/json/strict_json.h"

constexpr int CHILDREN_MAX = 100;
constexpr size_t CONFIG_MAX = 1024 * 1024;
constexpr int CONFIG_VALUES = 65536;
constexpr int JSON_VALUES = 200000; /* more than the largest accepted manifest can contain */
#define SOCI_INDEX "application/vnd.amazon.soci.index.v2+json"

/* Loads a live version and its manifest. Returns 0, or the status of an error response. */
static int await_load_manifest(struct request *rq, int64_t id, struct version *v,
			       struct slice *bytes)
{
	struct metadb *db = rq->worker->metadb;
	struct manifest_info m = {.package_id = rq->package_id};
	int rc = await_version_find(db, rq->arena, rq->package_id, id, v);

	if (rc == 0) {
		m.id = v->id;
		m.digest = v->digest;
		m.size = (size_t)row_int(v->row, "size");
		rc = await_manifest_bytes(db, rq->arena, &m, bytes);
	}
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Package version not found.");
	return rc < 0 ? reply_failure(rq, rc, "reading a manifest") : 0;
}

int await_contents_manifest(struct request *rq, int64_t id, struct version *v,
			    json_t **manifest)
{
	struct slice bytes;
	const char *why;
	int rc, status = await_load_manifest(rq, id, v, &bytes);

	if (status != 0)
		return status;
	rc = await_json_object(rq, bytes, JSON_VALUES, manifest, &why);
	if (rc == ERR_SYNTAX || rc == ERR_LIMIT)
		rc = ERR_CORRUPT;
	return rc < 0 ? reply_failure(rq, rc, "reading a manifest") : 0;
}

int api_version_manifest(struct request *rq)
{
	struct version v;
	struct slice bytes;
	int status = await_load_manifest(rq, api_version_id(rq), &v, &bytes);

	if (status == 0)
		status = await_block_check(
			rq, &(struct manifest_info){.id = v.id, .may_be_blocked = true});
	if (status != 0)
		return status < 0 ? reply_failure(rq, status, "reading a manifest") : status;
	status = await_api_json_reply_text(rq, 200, bytes);
	pull_recorder_add_rest(rq->worker->pulls, rq, &v.digest, false, status != 304);
	return status;
}

/* Converts a descriptor to {"digest", "media_type", "size"}. */
static json_t *descriptor_json(const json_t *d)
{
	const char *type = json_string_value(json_object_get(d, "mediaType"));

	return json_pack("{s:s?, s:s?, s:I}", "digest",
			 json_string_value(json_object_get(d, "digest")), "media_type", type,
			 "size", json_integer_value(json_object_get(d, "size")));
}

static json_t *layers_json(const json_t *manifest)
{
	json_t *list = json_array(), *one;
	size_t i;

	json_array_foreach(json_object_get(manifest, "layers"), i, one) {
		const char *type = json_string_value(json_object_get(one, "mediaType"));
		json_t *layer = descriptor_json(one),
		       *annotations = json_object_get(one, "annotations");
		json_t *title = json_object_get(annotations, "org.opencontainers.image.title");

		if (title == NULL)
			title = json_object_get(annotations, "org.cncf.model.filepath");
		json_object_set(layer, "title", json_is_string(title) ? title : json_null());
		json_object_set_new(layer, "foreign",
				    json_boolean(type != NULL && media_layer_foreign(type)));
		json_array_append_new(list, layer);
	}
	return list;
}

static const json_t *find_child(const json_t *all, const json_t *d)
{
	const json_t *digest = json_object_get(d, "digest"), *row;
	size_t i;

	json_array_foreach(all, i, row)
		if (json_equal(json_object_get(row, "_digest"), digest))
			return row;
	return NULL;
}

/*
 * Describes one manifest of an index. If it is missing (a sparse index), only its descriptor is
 * known. If it was deleted and is retained only for this index, it has no version ID.
 */
static json_t *child_json(struct request *rq, const json_t *d, const json_t *row)
{
	struct platform declared = platform_read(rq->arena, json_object_get(d, "platform"));
	json_t *annotations = json_object_get(d, "annotations");
	json_t *json = descriptor_json(d);

	json_object_update_new(
		json, row != NULL ? api_object(rq, row)
				  : json_pack("{s:n, s:n, s:n, s:n, s:n}", "version_id", "kind",
					      "artifact_type", "platform", "compressed_size"));
	/* The descriptor of a SOCI index has the platform of the image that it describes. */
	if (declared.text != NULL && strcmp(row_text(json, "artifact_type"), SOCI_INDEX) != 0)
		json_object_set_new(json, "platform", platform_json(rq->arena, &declared));
	json_object_set_new(json, "annotations",
			    json_is_object(annotations) ? json_incref(annotations)
							: json_object());
	return json;
}

/* Loads the versions of the first CHILDREN_MAX manifests of an index. */
static int await_load_children(struct request *rq, const struct digest *index,
			       const json_t *list, json_t **out)
{
	struct metadb *db = rq->worker->metadb;
	int64_t ids[CHILDREN_MAX];
	struct version_child *child;
	size_t count = 0, all;
	int rc = await_version_children(db, rq->arena, rq->package_id, index, &child, &all);

	for (size_t i = 0; rc == 0 && i < all && count < CHILDREN_MAX; i++) {
		const char *digest = digest_str(rq->arena, &child[i].digest);
		size_t k = 0;

		while (k < CHILDREN_MAX && k < json_array_size(list) &&
		       strcmp(digest, json_string_value(json_object_get(json_array_get(list, k),
									"digest"))) != 0)
			k++;
		if (k < CHILDREN_MAX && k < json_array_size(list))
			ids[count++] = child[i].id;
	}
	return rc < 0 ? rc : await_version_descriptions(db, rq->arena, ids, count, out);
}

/* Adds `manifests` (empty for an image) and `manifest_count`. */
static int await_add_manifests(struct request *rq, const struct version *v,
			       const json_t *manifest, json_t *answer)
{
	const json_t *declared = json_object_get(manifest, "manifests");
	json_t *children = NULL, *list;
	int rc = json_array_size(declared) == 0
			 ? 0
			 : await_load_children(rq, &v->digest, declared, &children);

	if (rc < 0)
		return reply_failure(rq, rc, "listing the manifests of an index");
	list = json_array();
	for (size_t i = 0; i < json_array_size(declared) && i < CHILDREN_MAX; i++) {
		const json_t *d = json_array_get(declared, i);

		json_array_append_new(list, child_json(rq, d, find_child(children, d)));
	}
	json_object_set_new(answer, "manifests", list);
	json_object_set_new(answer, "manifest_count",
			    json_integer((json_int_t)json_array_size(declared)));
	return 0;
}

struct config_job {
	struct arena *arena;
	struct slice text;
	json_t **out;
};

static void parse_config(void *arg)
{
	struct config_job *job = arg;
	struct slice text = job->text;
	const char *why;

	/* Only the strict parser preserves integers, but it rejects some configs. */
	if (strict_json_object(job->arena, text.data, text.len, CONFIG_VALUES, job->out, &why) <
		    0 &&
	    loose_json_object(job->arena, text.data, text.len, CONFIG_VALUES, job->out, &why) <
		    0)
		*job->out = NULL;
}

/* Loads an image's config. *out is NULL if there is no config that can be shown. */
static int await_load_config(struct request *rq, const json_t *manifest, json_t **out)
{
	const json_t *config = json_object_get(manifest, "config");
	const char *type = json_string_value(json_object_get(config, "mediaType"));
	const char *text = json_string_value(json_object_get(config, "digest"));
	struct config_job job = {.out = out};
	struct digest digest;
	int rc;

	*out = NULL;
	if (type == NULL || !media_image_config(type) || text == NULL ||
	    digest_parse(text, strlen(text), &digest) < 0)
		return 0;
	rc = await_config_read(rq->worker, rq->arena, rq->package_id, rq->remote_id != 0,
			       &digest, CONFIG_MAX, &job.text);
	job.arena = compute_arena(rq->arena, job.text.len);
	if (rc == 0)
		rc = await_compute(job.text.len, parse_config, &job);
	return rc < 0 ? reply_failure(rq, rc, "reading the config of an image") : 0;
}

enum { VERSION = 1, ATTACHED = 2, DOWNLOADS = 4, TRUST = 8 };

/* Adds the parts requested with `include`, each as its own endpoint would return it. */
static int await_add_included(struct request *rq, unsigned wanted, const struct version *v,
			      json_t *answer)
{
	json_t *package = NULL, *part = NULL, *viewer = NULL;
	int status = wanted == 0 ? 0 : await_api_package(rq, &package);

	if (status == 0 && (wanted & VERSION) != 0) {
		status = await_api_version_viewer(rq, v->id, &viewer);
		if (status != 0)
			return status;
		part = api_version_json(rq, v->row, package);
		json_object_set_new(part, "viewer", viewer);
		json_object_set_new(answer, "version", part);
		if ((wanted & TRUST) != 0) {
			json_t *list = json_pack("[O]", part);

			status = await_api_trust_add(rq, list, "id");
			json_decref(list);
		}
	}
	if (status == 0 && (wanted & ATTACHED) != 0) {
		status = await_api_attached(rq, v, package, &part);
		if (status == 0)
			json_object_set_new(answer, "attached", part);
	}
	if (status == 0 && (wanted & DOWNLOADS) != 0) {
		status = await_api_downloads(rq, v->id, &part);
		if (status == 0)
			json_object_set_new(answer, "downloads", part);
	}
	return status;
}

/* Sets *out to the message of a block, if there is one. Returns 0, or an error's status. */
static int await_load_block(struct request *rq, const struct version *v, const char **out)
{
	int rc = await_version_block(rq->worker->metadb, rq->arena, v->id,
				     rq->former_name ? rq->repo.namespace : NULL, out);

	if (rc == ERR_NOT_FOUND)
		*out = NULL;
	return rc == 0 || rc == ERR_NOT_FOUND ? 0 : reply_failure(rq, rc, "reading blocks");
}

int api_version_contents(struct request *rq)
{
	static const char *const parts[] = {"version", "attached", "downloads", "trust"};
	json_t *manifest, *config = NULL, *answer, *layers, *annotations, *config_digest;
	const char *block = NULL;
	struct version v;
	unsigned wanted = 0;
	int status = api_query_words(rq, "PackageVersion", "include", parts, 4, &wanted);

	if (status == 0)
		status = await_contents_manifest(rq, api_version_id(rq), &v, &manifest);
	if (status == 0)
		status = await_load_block(rq, &v, &block);
	if (status == 0 && (block == NULL || block_spares_admin(rq)))
		status = await_load_config(rq, manifest, &config);
	if (status != 0)
		return status;
	layers = layers_json(manifest);
	annotations = json_object_get(manifest, "annotations");
	config_digest = json_object_get(json_object_get(manifest, "config"), "digest");
	answer = json_pack("{s:I, s:s, s:s, s:s, s:o, s:o}", "id", (json_int_t)v.id, "name",
			   digest_str(rq->arena, &v.digest), "kind",
			   version_kinds[row_int(v.row, "kind:version_kind")], "media_type",
			   row_text(v.row, "media_type"), "layers", layers, "annotations",
			   json_is_object(annotations) ? json_incref(annotations)
						       : json_object());
	json_object_set(answer, "config_digest",
			config_digest != NULL ? config_digest : json_null());
	contents_config_add(answer, config, layers);
	if (block != NULL)
		json_object_set_new(answer, "block", json_string(block));
	status = await_add_manifests(rq, &v, manifest, answer);
	if (status == 0)
		status = await_add_included(rq, wanted, &v, answer);
	if (status != 0) {
		json_decref(answer);
		return status;
	}
	status = await_api_json_reply(rq, 200, answer);
	if (rq->caller != NULL && json_object_get(manifest, "manifests") == NULL)
		pull_recorder_add_rest(rq->worker->pulls, rq, &v.digest, false, status != 304);
	return status;
}

void contents_start_lines(struct request *rq)
{
	reply_header(rq, "X-Accel-Buffering", "no"); /* nginx would delay the progress lines */
	reply_start(rq, 200, "application/x-ndjson", REPLY_UNTIL_END);
}

const char *contents_path_json(struct arena *a, const char *key, const char *path)
{
	const char *value = path != NULL ? reply_json_string(a, path) : "null";

	if (path == NULL || utf8_valid(path))
		return arena_printf(a, "\"%s\":%s", key, value);
	return arena_printf(a, "\"%s\":%s,\"encoded_%s\":\"%s\"", key, value, key,
			    uri_escape(a, path, "/"));
}
