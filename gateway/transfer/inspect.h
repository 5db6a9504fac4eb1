/* Reads the blobs that decide whether a manifest is an image, and records the result. */
#pragma once

#include "metadb/trust/inspections.h"

struct worker;

/* Returns ERR_NOT_FOUND if the package lacks one of the blobs. */
int await_inspect(struct worker *w, struct arena *a, const struct inspection *job) MUST_CHECK;

/* Runs the next queued inspection. Returns false if none is due. */
bool await_inspect_next(struct worker *w);
