/* What the keeper's bucket jobs share. */
#pragma once

#include "metadb/keeper/jobs/job.h"
#include "metadb/transfer/marker.h"

/* The delay of a job that has nothing to do with these settings, which never change. */
#define BUCKET_JOB_OFF_MS (24 * 3600 * 1000)

/*
 * Reads the marker and the claim, compares them with the database, and updates k->bucket.
 * Returns ERR_NOT_ADOPTED if the marker is ours but nothing may be changed.
 */
int await_bucket_confirm(struct keeper *k, struct marker *out) MUST_CHECK;
