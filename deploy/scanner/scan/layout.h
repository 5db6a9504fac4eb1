/* The image of a `read` job, as the OCI layout `image` in the job's directory. */
#pragma once

#include "deploy/scanner/job.h"

struct layout {
	size_t layers;
	json_t *diff_ids;	 /* of the image's config; NULL if it has none */
	const char *unsupported; /* explains a failure of syft, if the format is a known one */
};

int layout_save(struct job *job, struct layout *out) MUST_CHECK;

/*
 * Fails the job unless syft has read every layer, and the layers are those that the config
 * names. Clients skip the download of a layer whose diff ID they already have, so with other
 * diff IDs they could run files that the scan has not seen.
 */
int layout_check(struct job *job, const struct layout *layout,
		 const json_t *read_diff_ids) MUST_CHECK;
