/*
 * JSON representations of tags and the versions that they point to.
 */
#pragma once

#include <jansson.h>

#include "gateway/api/page.h"
#include "gateway/request/request.h"
#include "metadb/packages/package_detail.h"
#include "metadb/packages/tags.h"
#include "metadb/packages/versions.h"

/* Builds the JSON array for a list of tags. Returns 0, or the status of an error response. */
int await_api_tags_json(struct request *rq, const json_t *tags, const json_t *package,
			json_t **out) MUST_CHECK;
/* Builds the same array for the first page of the newest tags. */
int await_api_newest_tags(struct request *rq, const json_t *package, json_t **out) MUST_CHECK;
/* Stores the distinct version IDs of one page of tags, and returns their number. */
size_t api_tag_version_ids(const json_t *tags, int64_t ids[API_PAGE_MAX]);
