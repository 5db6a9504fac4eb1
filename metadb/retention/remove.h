/*
 * Deletes one evaluated image with its parts, for a retention rule or a bulk deletion. Result
 * codes: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/packages/version_deletes.h"
#include "metadb/retention/int64_list.h"
#include "metadb/retention/policy.h"

/* For how long the keeper deletes images before it evaluates the package again. */
#define RETENTION_VERDICT_MS 60000

struct retention_removal {
	int64_t package_id;
	const char *stamp;	 /* of the stored rules at the time of the evaluation */
	const struct actor *who; /* NULL: the keeper, which pauses between transactions */
	enum version_mode mode;
	bool force; /* also the last tagged version */
	bool dry_run;
};

/* The image has lost its tags, and is deleted with the last index that lists it. */
#define RETENTION_DEFERRED 3

/*
 * Appends the deleted versions to *gone, the image first. A dry run treats the versions that
 * are already in *gone as deleted. Returns 0, RETENTION_DEFERRED, ERR_FIXED_TAG, or a result of
 * await_version_remove(); ERR_NOT_FOUND also means that the image was used after its
 * evaluation.
 */
int await_retention_remove(struct metadb *db, struct arena *a,
			   const struct retention_removal *r,
			   const struct retention_image *image,
			   struct int64_list *gone) MUST_CHECK;

/* Sleeps three times as long as the work since began_ms took, so that pushes do not slow down.
 */
int await_retention_pause(int64_t began_ms) MUST_CHECK;
