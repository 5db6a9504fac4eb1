/* A published package with everything that the REST API and the package's page show. Lists of
 * packages: metadb/packages/package_list.h. */
#pragma once

#include "metadb/accounts/repositories.h"
#include "metadb/packages/downloads.h"
#include "metadb/packages/package_access.h"
#include "metadb/registry/packages.h"

enum package_linked_by { LINKED_BY_LABEL = 1, LINKED_BY_WORKFLOW, LINKED_BY_WORD };

/* The row has DETAIL_COLUMNS, `_repository_id`, `_linked_by` and `_linked_at`. The repository
 * is NULL unless the viewer may see it. ERR_NOT_FOUND. */
int await_package_detail(struct metadb *db, struct arena *a, int64_t package_id,
			 struct package_viewer viewer, json_t **out) MUST_CHECK;
/* Counts a package's `tags` and its restorable `deleted` versions, each up to `most`. */
int await_package_counts(struct metadb *db, struct arena *a, int64_t package_id, int64_t most,
			 json_t **out) MUST_CHECK;
/* Counts at most `most` tags, other than signature tags, and the versions that have them. */
int await_package_tagged_counts(struct metadb *db, struct arena *a, int64_t package_id,
				int64_t most, json_t **out) MUST_CHECK;
/* The name of the default tag, and the source label of its version; "" if there is none. */
int await_package_default_tag(struct metadb *db, struct arena *a, int64_t package_id,
			      const char **out) MUST_CHECK;
int await_package_source(struct metadb *db, struct arena *a, int64_t package_id,
			 const char **out) MUST_CHECK;
/* The package's own readme; "" if it has none. */
int await_package_readme(struct metadb *db, struct arena *a, int64_t package_id,
			 const char **out) MUST_CHECK;
