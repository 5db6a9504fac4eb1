/* Verifies signatures by running `cosign verify-blob` without a network. */
#pragma once

#include "deploy/scanner/attestation.h"
#include "deploy/scanner/job.h"

/*
 * Appends to the array `ids` the IDs of the job's signers that have made this signature. The
 * job fails if cosign cannot decide, for example because it cannot load a signer's trusted
 * root. If the reason for a rejection is known, it is stored in *reason.
 */
int cosign_verify(struct job *job, const struct attestation *at, json_t *ids,
		  const char **reason) MUST_CHECK;
