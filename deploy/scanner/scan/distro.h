/* Finds out whether the vulnerability database has data for a distribution. */
#pragma once

#include "deploy/scanner/job.h"

/*
 * `distro` is syft's record. `matched_as` is the distribution in grype's output, which also
 * reflects ID_LIKE in os-release.
 */
int distro_is_covered(struct job *job, const json_t *distro, const json_t *matched_as,
		      bool *covered) MUST_CHECK;
