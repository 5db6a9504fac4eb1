/*
 * Reads an image's config from the blob cache or from storage.
 */
#pragma once

#include "gateway/request/request.h"
#include "proto/model/digest.h"

/*
 * For a manifest that is in the request's package or being pushed to it. Whether the package
 * has the blob is checked when the manifest is stored. *out is empty if the config is missing
 * or larger than `max`, and lives as long as the request's arena.
 */
int await_config_read(struct request *rq, const struct digest *d, size_t max,
		      struct slice *out) MUST_CHECK;
