/*
 * Restoring and purging deleted images with their parts (images/deleted_images.sql).
 * Result codes: metadb/core/metadb.h.
 */
#pragma once

#include <jansson.h>

#include "metadb/core/metadb.h"
#include "metadb/retention/int64_list.h"
#include "metadb/retention/rules.h"

#define DELETED_PAGE_MAX 1000 /* versions */

/* Members that are zero are no condition. */
struct deleted_selection {
	int64_t package_id;
	struct int64_list ids;
	const char *run;
	int64_t since; /* Unix seconds */
	struct retention_globs tags;
};

/* Selects from a page of versions below *before, and sets that for the next page, or to 0. */
int await_deleted_images(struct metadb *db, struct arena *a, const struct deleted_selection *s,
			 int64_t *before, struct int64_list *out) MUST_CHECK;

struct deleted_action {
	const struct actor *who;
	bool purge; /* otherwise restore; the caller checks await_may_purge() */
	bool force; /* purge in spite of holds and blocks */
	bool dry_run;
	struct int64_list done; /* the versions that were restored or purged so far */
};

/*
 * Restores or purges one image in its own transaction. The row has id, name, tags, and either
 * reason or parts and tags_in_use. ERR_NOT_FOUND: it is no longer restorable; ERR_DENIED:
 * restoring it would exceed a quota.
 */
int await_deleted_image_apply(struct metadb *db, struct arena *a,
			      const struct deleted_selection *s, struct deleted_action *action,
			      int64_t id, json_t **row) MUST_CHECK;
/* Returns 0 or ERR_DENIED. */
int await_may_purge(struct metadb *db, const struct actor *who, int64_t owner_id) MUST_CHECK;

/* The most bytes that purging, or else deleting, these versions would free. */
int await_versions_freed(struct metadb *db, const struct actor *who, int64_t package_id,
			 const struct int64_list *ids, bool purge, int64_t *bytes) MUST_CHECK;

/* When the restorable package with this name was deleted. ERR_NOT_FOUND: there is none, or
 * `who` is not its admin. */
int await_package_deletion(struct metadb *db, struct arena *a, const struct actor *who,
			   int64_t namespace_id, const char *name, json_t **row) MUST_CHECK;

/* The latest runs that have restorable versions, as rows for api_objects(). */
int await_deletion_runs(struct metadb *db, struct arena *a, int64_t package_id,
			json_t **rows) MUST_CHECK;
/* Moves those of the versions that are in the run `from` to the run `to`. */
int await_deletion_run_join(struct metadb *db, const struct int64_list *ids, const char *from,
			    const char *to) MUST_CHECK;

/* A row with the `digest` of a version, which may be deleted. ERR_NOT_FOUND. */
int await_version_digest(struct metadb *db, struct arena *a, int64_t package_id, int64_t id,
			 json_t **row) MUST_CHECK;

/* The latest deletion of a tag or digest, as a row for api_object(). ERR_NOT_FOUND. */
int await_reference_deletion(struct metadb *db, struct arena *a, int64_t package_id,
			     const char *reference, int64_t restore_window_ms,
			     json_t **row) MUST_CHECK;
