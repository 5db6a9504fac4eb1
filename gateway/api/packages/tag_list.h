/*
 * JSON representations of tags and the versions that they point to.
 */
#pragma once

#include <jansson.h>

#include "gateway/request/request.h"
#include "metadb/packages/package_detail.h"
#include "metadb/packages/tags.h"
#include "metadb/packages/versions.h"

/* Builds the JSON array for a list of tags. Returns 0, or the status of an error response. */
int await_api_tags_json(struct request *rq, const struct tag_list *found,
			const struct package_detail *package, json_t **out) MUST_CHECK;
/* Builds the same array for the first page of the newest tags. */
int await_api_newest_tags(struct request *rq, const struct package_detail *package,
			  json_t **out) MUST_CHECK;
/* Loads the distinct versions that the tags point to, each with at most `texts` tags and
 * parents. Returns 0, or an error of metadb/core/metadb.h. */
int await_api_tag_versions(struct request *rq, const struct tag_list *found, int texts,
			   struct version_list *out) MUST_CHECK;
