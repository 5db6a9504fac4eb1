/* The previous image of a moved tag, which is served while the new one cannot be fetched. */
#pragma once

#include "gateway/remote/cache/lookup.h"

/*
 * Decides whether to serve the previous image in place of `m`, to which the tag points.
 * `failed`: the lookup of the tag has failed, so upstream is not asked again.
 *
 * Returns 1 with the previous image in *m and, unless `failed`, the reason in *result. Returns
 * 0 if `m` is to be served, and may then reduce result->valid_ms. Otherwise an error code.
 */
int await_previous_image(struct request *rq, const struct reference *tag, bool failed,
			 struct manifest_info *m, struct lookup_result *result) MUST_CHECK;
