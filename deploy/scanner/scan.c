/*
 * The jobs `read` and `match`. Both give grype the same kind of document, made of records, so a
 * later match of a stored record equals a new scan of its image.
 */
#include <stdlib.h>
#include <string.h>

#include "deploy/scanner/database.h"
#include "deploy/scanner/findings.h"
#include "deploy/scanner/job.h"
#include "deploy/scanner/records.h"
#include "deploy/scanner/tool_output.h"
#include "proto/json/json_arena.h"
#include "proto/model/digest.h"
#include "proto/model/media.h"
#include "proto/settings/settings.h"

#define CONFIG_MAX  ((int64_t)64 << 20)
#define PART_TARGET ((size_t)1 << 20) /* only a part with a single component is larger */
#define OCI_LAYOUT  "{\"imageLayoutVersion\":\"1.0.0\"}"

static const char *blob_file(struct job *job, const struct digest *digest)
{
	char *name = arena_printf(job->arena, "image/blobs/%s", digest_str(job->arena, digest));

	*strchr(name, ':') = '/';
	return name;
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

	if (size_of(json_object_get(manifest, "config")) > CONFIG_MAX)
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

/* `saved` has the digests that are already there, because an image may repeat a layer. */
static int save_descriptor(struct job *job, const json_t *descriptor, json_t *saved)
{
	const char *text = text_member(descriptor, "digest");
	struct digest digest;

	if (digest_parse(text, strlen(text), &digest) < 0 || size_of(descriptor) < 0)
		return job_fail(job, "the manifest contains an invalid digest or size");
	if (json_object_get(saved, text) != NULL)
		return 0;
	json_object_set_new(saved, text, json_true());
	return job_save_blob(job, text, size_of(descriptor), blob_file(job, &digest));
}

/* Writes the manifest, and the files that make the directory an OCI image layout. */
static int save_manifest(struct job *job, const json_t *manifest)
{
	struct arena *a = job->arena;
	const char *type = text_member(job->document, "media_type");
	char *text = canonical_json(manifest);
	struct digest digest;
	json_t *index;

	arena_defer(a, free, text);
	digest_of(DIGEST_SHA256, text, strlen(text), &digest);
	index = json_pack("{s:i, s:[{s:s, s:s, s:I}]}", "schemaVersion", 2, "manifests",
			  "mediaType", *type != '\0' ? type : MEDIA_OCI_MANIFEST, "digest",
			  digest_str(a, &digest), "size", (json_int_t)strlen(text));
	if (job_write_json(job, "image/index.json", arena_own_json(a, index)) < 0 ||
	    job_write_file(job, "image/oci-layout", OCI_LAYOUT, strlen(OCI_LAYOUT)) < 0)
		return -ECANCELED;
	return job_write_file(job, blob_file(job, &digest), text, strlen(text));
}

static int save_image(struct job *job)
{
	json_t *manifest, *saved = arena_own_json(job->arena, json_object()), *layer;
	size_t i;

	if (job_get_manifest(job, text_member(job->document, "digest"), &manifest) < 0 ||
	    check_sizes(job, manifest) < 0 ||
	    save_descriptor(job, json_object_get(manifest, "config"), saved) < 0)
		return -ECANCELED;
	json_array_foreach(json_object_get(manifest, "layers"), i, layer)
		if (save_descriptor(job, layer, saved) < 0)
			return -ECANCELED;
	return save_manifest(job, manifest);
}

/* Adds "findings" to each component. */
static int match_components(struct job *job, const json_t *distro, json_t *components)
{
	struct tool_result grype;
	const char *error;

	if (json_array_size(components) == 0)
		return 0;
	if (job_write_json(job, "sbom.json", records_to_syft(job->arena, distro, components)) <
		    0 ||
	    job_run_tool(job, TOOL_GRYPE, TOOL_ARGS("sbom:sbom.json", "--output=json"),
			 &grype) < 0)
		return -ECANCELED;
	if (grype.status != 0) {
		error = arena_printf(job->arena, "grype failed: %s", grype.message);
		/* A damaged database would otherwise fail every job in the queue. */
		return job_end(job, database_load(job->arena) ? JOB_FAILED : JOB_RELEASED,
			       error);
	}
	if ((error = findings_from_grype(job->arena, grype.output, components)) != NULL)
		return job_fail(job, "cannot use the output of grype: %s", error);
	return 0;
}

static int send_part(struct job *job, const json_t *part)
{
	char *body = canonical_json(part);
	int rc = job_continue(job);

	if (rc == 0)
		rc = job_send(job, "PUT", arena_printf(job->arena, "parts/%d", job->parts++),
			      body);
	free(body);
	return rc;
}

/* `distro` is NULL for a match job. */
static int send_components(struct job *job, json_t *distro, const json_t *components,
			   json_t **result)
{
	json_t *list = json_array(), *component;
	json_t *part = arena_own_json(
		job->arena, json_pack("{s:O*, s:o}", "distro", distro, "components", list));
	size_t i, bytes = 0;

	json_array_foreach(components, i, component) {
		size_t size = json_dumpb(component, NULL, 0, JSON_COMPACT);

		if (bytes > 0 && bytes + size > PART_TARGET) {
			if (send_part(job, part) < 0)
				return -ECANCELED;
			json_array_clear(list);
			bytes = 0;
		}
		json_array_append(list, component);
		bytes += size;
	}
	if (send_part(job, part) < 0)
		return -ECANCELED;
	*result = arena_own_json(job->arena, json_pack("{s:i}", "parts", job->parts));
	return 0;
}

int read_job(struct job *job, json_t **result)
{
	json_t *distro, *components;
	struct tool_result syft;
	const char *error;

	if (save_image(job) < 0 ||
	    job_run_tool(job, TOOL_SYFT,
			 TOOL_ARGS("scan", "oci-dir:image", "--output=syft-json"), &syft) < 0)
		return -ECANCELED;
	if (syft.status != 0)
		return job_fail(job, "syft cannot read the image: %s", syft.message);
	if ((error = records_from_syft(job->arena, syft.output, &distro, &components)) != NULL)
		return job_fail(job, "cannot use the output of syft: %s", error);
	if (match_components(job, distro, components) < 0)
		return -ECANCELED;
	return send_components(job, distro, components, result);
}

int match_job(struct job *job, json_t **result)
{
	json_t *components = json_object_get(job->document, "components"), *component;
	size_t i;

	if (match_components(job, json_object_get(job->document, "distro"), components) < 0)
		return -ECANCELED;
	json_array_foreach(components, i, component)
		json_object_del(component, "record");
	return send_components(job, NULL, components, result);
}
