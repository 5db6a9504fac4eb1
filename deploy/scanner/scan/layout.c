/*
 * Downloads an image into an OCI layout for syft.
 *
 * The pusher chooses the media types, and clients unpack layers in spite of them. syft
 * therefore gets a manifest of the scanner's own, which lists every layer as a tar archive. It
 * detects gzip and zstd by content, and fails on a layer that is not such an archive.
 * The media types only choose the message for that failure.
 */
#include "deploy/scanner/scan/layout.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "deploy/scanner/scan/diff_ids.h"
#include "deploy/scanner/tool_output.h"
#include "proto/json/json_arena.h"
#include "proto/model/digest.h"
#include "proto/model/media.h"
#include "proto/settings/settings.h"

constexpr uint64_t CONFIG_MAX = 64 << 20;
#define OCI_LAYOUT	"{\"imageLayoutVersion\":\"1.0.0\"}"
#define CONFIG_TYPE	"application/vnd.oci.image.config.v1+json"
#define LAYER_TYPE	"application/vnd.oci.image.layer.v1.tar+gzip"

#define NYDUS_BOOTSTRAP "containerd.io/snapshot/nydus-bootstrap"

static const char *blob_file(struct job *job, const struct digest *digest)
{
	return arena_printf(job->arena, "image/blobs/sha256/%s",
			    strchr(digest_str(job->arena, digest), ':') + 1);
}

static json_int_t size_of(const json_t *descriptor)
{
	return json_integer_value(json_object_get(descriptor, "size"));
}

static int check_sizes(struct job *job, const json_t *manifest)
{
	int64_t max = settings()->scanner_image_max, left = max;
	json_t *layer;
	size_t i;

	if ((uint64_t)size_of(json_object_get(manifest, "config")) > CONFIG_MAX)
		return job_fail(job, "the image's config exceeds 64 MiB");
	json_array_foreach(json_object_get(manifest, "layers"), i, layer) {
		if (size_of(layer) < 0 || size_of(layer) > left)
			return job_fail(
				job, "the image's layers exceed scanner.image_max (%lld bytes)",
				(long long)max);
		left -= size_of(layer);
	}
	return 0;
}

/* Podman would decompress such a layer, even if it is also a valid tar archive. */
static int check_compression(struct job *job, const char *name)
{
	int fd = open(arena_printf(job->arena, "%s/%s", job->dir, name), O_RDONLY | O_CLOEXEC);
	char magic[6] = "";
	ssize_t len = fd < 0 ? -1 : read(fd, magic, sizeof(magic));

	if (fd >= 0)
		close(fd);
	if (len < 0)
		return job_end(job, JOB_POSTPONED, "the scanner cannot read from scanner.dir");
	if (memcmp(magic, "BZh", 3) == 0 || memcmp(magic, "\xFD\x37zXZ", 6) == 0)
		return job_fail(job,
				"a layer is compressed with bzip2 or xz; use gzip or zstd");
	return 0;
}

/* syft accepts only SHA-256 names. Renames the blob's file, and replaces `digest`. */
static int rename_to_sha256(struct job *job, struct digest *digest)
{
	const char *path = arena_printf(job->arena, "%s/%s", job->dir, blob_file(job, digest));
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct hasher hasher;
	char data[65536];
	ssize_t len = -1;

	hasher_init(&hasher, DIGEST_SHA256);
	while (fd >= 0 && (len = read(fd, data, sizeof(data))) > 0 && job_continue(job) == 0)
		hasher_add(&hasher, data, (size_t)len);
	if (fd >= 0)
		close(fd);
	hasher_digest(&hasher, digest);
	if (len != 0 || rename(path, arena_printf(job->arena, "%s/%s", job->dir,
						  blob_file(job, digest))) < 0)
		return job_end(job, JOB_POSTPONED,
			       "the scanner cannot rename a layer in scanner.dir");
	return 0;
}

/* `saved` maps the digests of the saved layers to their SHA-256. An image may repeat a layer.
 */
static int save_layer(struct job *job, const json_t *layer, json_t *saved)
{
	const char *text = text_member(layer, "digest"), *name;
	struct digest digest;

	if (digest_parse(text, strlen(text), &digest) < 0)
		return job_fail(job, "the manifest contains an invalid digest");
	if (json_object_get(saved, text) != NULL)
		return 0;
	name = blob_file(job, &digest);
	if (job_save_blob(job, text, size_of(layer), name) < 0 ||
	    check_compression(job, name) < 0 ||
	    (digest.algorithm != DIGEST_SHA256 && rename_to_sha256(job, &digest) < 0))
		return -ECANCELED;
	name = digest_str(job->arena, &digest);
	json_object_set_new(saved, text, json_string(name));
	json_object_set_new(saved, name, json_string(name));
	return 0;
}

static int check_format(struct job *job, const json_t *layer, struct layout *out)
{
	static const struct {
		const char *type, *message;
	} formats[] = {
		{".nydus.", "Nydus images; push the ordinary image under a tag of its own"},
		{"vnd.ollama.", "ollama models"},
		{"wasm", "WebAssembly modules"},
		{"erofs", "EROFS layers"},
		{"+encrypted", "encrypted layers"},
	};

	for (size_t i = 0; i < countof(formats); i++)
		if (strstr(text_member(layer, "mediaType"), formats[i].type) != NULL)
			out->unsupported = formats[i].message;
	/* Even if the layers are archives, a Nydus runtime mounts other files than they list.
	 */
	if (json_object_get(json_object_get(layer, "annotations"), NYDUS_BOOTSTRAP) != NULL)
		return job_fail(job, "the scanner does not support %s", formats[0].message);
	return 0;
}

/* syft reports SHA-256 diff IDs. That of an uncompressed layer is the layer's digest. */
static int convert_diff_ids(struct job *job, json_t *diff_ids, const json_t *saved)
{
	json_t *id;
	size_t i;

	json_array_foreach(diff_ids, i, id) {
		const char *text = json_string_value(id);

		if (text != NULL && strncmp(text, "sha512:", 7) == 0 &&
		    json_array_set(diff_ids, i, json_object_get(saved, text)) < 0)
			return job_fail(
				job, "the scanner does not support sha512 in rootfs.diff_ids "
				     "for compressed layers; build the image with sha256");
	}
	return 0;
}

static json_t *descriptor_of(const char *type, const char *digest, json_int_t size)
{
	return json_pack("{s:s, s:s, s:I}", "mediaType", type, "digest", digest, "size", size);
}

/* Writes a document as a blob and frees it. Returns its descriptor, or NULL after an error. */
static json_t *save_document(struct job *job, const char *type, json_t *document)
{
	char *text = canonical_json(arena_own_json(job->arena, document));
	struct digest digest;

	arena_defer(job->arena, free, text);
	digest_of(DIGEST_SHA256, text, strlen(text), &digest);
	if (job_write_file(job, blob_file(job, &digest), text, strlen(text)) < 0)
		return NULL;
	return descriptor_of(type, digest_str(job->arena, &digest), (json_int_t)strlen(text));
}

static int save_manifest(struct job *job, json_t *layers)
{
	json_t *config = save_document(job, CONFIG_TYPE, json_object()), *manifest, *index;

	if (config == NULL)
		return -ECANCELED;
	manifest = save_document(job, MEDIA_OCI_MANIFEST,
				 json_pack("{s:i, s:o, s:O}", "schemaVersion", 2, "config",
					   config, "layers", layers));
	if (manifest == NULL)
		return -ECANCELED;
	index = json_pack("{s:i, s:[o]}", "schemaVersion", 2, "manifests", manifest);
	if (job_write_json(job, "image/index.json", arena_own_json(job->arena, index)) < 0)
		return -ECANCELED;
	return job_write_file(job, "image/oci-layout", OCI_LAYOUT, strlen(OCI_LAYOUT));
}

static int read_config(struct job *job, const json_t *descriptor, json_t **diff_ids)
{
	struct slice config;
	const char *error;

	if (job_get_blob(job, text_member(descriptor, "digest"), (size_t)size_of(descriptor),
			 &config) < 0)
		return -ECANCELED;
	if ((error = diff_ids_from_config(job->arena, config, diff_ids)) != NULL)
		return job_fail(job, "cannot use the image's config: %s", error);
	return 0;
}

int layout_save(struct job *job, struct layout *out)
{
	json_t *saved = arena_own_json(job->arena, json_object());
	json_t *layers = arena_own_json(job->arena, json_array()), *manifest, *layer;
	size_t i;

	*out = (struct layout){};
	if (job_get_manifest(job, text_member(job->document, "digest"), &manifest) < 0 ||
	    check_sizes(job, manifest) < 0 ||
	    read_config(job, json_object_get(manifest, "config"), &out->diff_ids) < 0)
		return -ECANCELED;
	json_array_foreach(json_object_get(manifest, "layers"), i, layer) {
		if (check_format(job, layer, out) < 0 || save_layer(job, layer, saved) < 0)
			return -ECANCELED;
		json_array_append_new(
			layers, descriptor_of(LAYER_TYPE,
					      text_member(saved, text_member(layer, "digest")),
					      size_of(layer)));
	}
	out->layers = json_array_size(layers);
	if (convert_diff_ids(job, out->diff_ids, saved) < 0)
		return -ECANCELED;
	return save_manifest(job, layers);
}

int layout_check(struct job *job, const struct layout *layout, const json_t *read_diff_ids)
{
	if (json_array_size(read_diff_ids) != layout->layers)
		return job_fail(job, "syft has read %zu of %zu layers",
				json_array_size(read_diff_ids), layout->layers);
	if (layout->diff_ids != NULL && !json_equal(layout->diff_ids, read_diff_ids))
		return job_fail(job, "the layers do not match rootfs.diff_ids in the image's "
				     "config; build the image again");
	return 0;
}
