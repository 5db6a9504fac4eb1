/*
 * The jobs `read` and `match`. Both give grype the same kind of document, made of records, so a
 * later match of a stored record equals a new scan of its image.
 */
#include <stdlib.h>
#include <string.h>

#include "deploy/scanner/job.h"
#include "deploy/scanner/scan/distro.h"
#include "deploy/scanner/scan/findings.h"
#include "deploy/scanner/scan/layout.h"
#include "deploy/scanner/scan/records.h"
#include "deploy/scanner/tool_output.h"
#include "proto/json/json_arena.h"

constexpr size_t PART_TARGET = 1 << 20; /* only a part with a single component is larger */

static bool has_system_package(const json_t *components)
{
	const json_t *component;
	size_t i;

	json_array_foreach(components, i, component)
		if (record_is_system_package(json_object_get(component, "record")))
			return true;
	return false;
}

/* Adds "findings" to each component, and "distro_covered" to the result if it matters. */
static int match_components(struct job *job, const json_t *distro, json_t *components,
			    json_t *result)
{
	struct tool_result grype;
	const char *error;
	json_t *matched_as;
	bool covered;

	if (json_array_size(components) == 0)
		return 0;
	if (job_write_json(job, "sbom.json", records_to_syft(job->arena, distro, components)) <
		    0 ||
	    job_run_tool(job, TOOL_GRYPE, TOOL_ARGS("sbom:sbom.json", "--output=json"),
			 &grype) < 0)
		return -ECANCELED;
	if (grype.status != 0)
		return job_fail_grype(job, &grype);
	error = findings_from_grype(job->arena, grype.output, components, &matched_as);
	if (error != NULL)
		return job_fail(job, "cannot use the output of grype: %s", error);
	if (!has_system_package(components))
		return 0;
	if (distro_is_covered(job, distro, matched_as, &covered) < 0)
		return -ECANCELED;
	json_object_set_new(result, "distro_covered", json_boolean(covered));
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
			   json_t *result)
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
	json_object_set_new(result, "parts", json_integer(job->parts));
	return 0;
}

int read_job(struct job *job, json_t **result)
{
	struct syft_report image;
	struct layout layout;
	struct tool_result syft;
	const char *error;

	if (layout_save(job, &layout) < 0 ||
	    job_run_tool(job, TOOL_SYFT,
			 TOOL_ARGS("scan", "oci-dir:image", "--output=syft-json"), &syft) < 0)
		return -ECANCELED;
	if (syft.status != 0 && layout.unsupported != NULL)
		return job_fail(job, "the scanner does not support %s", layout.unsupported);
	if (syft.status != 0)
		return job_fail(job, "syft cannot read the image: %s", syft.message);
	if ((error = records_from_syft(job->arena, syft.output, &image)) != NULL)
		return job_fail(job, "cannot use the output of syft: %s", error);
	*result = arena_own_json(
		job->arena, json_pack("{s:i, s:O}", "unreadable_files", image.unreadable_files,
				      "unreadable_paths", image.unreadable_paths));
	if (layout_check(job, &layout, image.diff_ids) < 0 ||
	    match_components(job, image.distro, image.components, *result) < 0)
		return -ECANCELED;
	return send_components(job, image.distro, image.components, *result);
}

int match_job(struct job *job, json_t **result)
{
	json_t *components = json_object_get(job->document, "components"), *component;
	size_t i;

	*result = arena_own_json(job->arena, json_object());
	if (match_components(job, json_object_get(job->document, "distro"), components,
			     *result) < 0)
		return -ECANCELED;
	json_array_foreach(components, i, component)
		json_object_del(component, "record");
	return send_components(job, NULL, components, *result);
}
