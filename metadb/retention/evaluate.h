/*
 * Evaluates a package's images against its retention rules, for previews and for the keeper.
 * Result codes: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/metadb.h"
#include "metadb/retention/int64_list.h"
#include "metadb/retention/policy.h"

/*
 * Only this many of a package's newest images are evaluated, which limits memory to about 30
 * MB. Older images come into range as newer ones are deleted.
 */
#define RETENTION_IMAGES_MAX 100000

/* Draft rules for a preview. They replace those of the package or of its owner. */
struct retention_draft {
	const struct retention_rules *rules; /* NULL: use the stored rules */
	bool of_package;
	bool ignore_pause; /* evaluate as if pull times were complete */
};

/* An image can have thousands of attachments. One statement deletes about this many. */
#define RETENTION_PARTS_BATCH 20

/* Returns how many of these versions, starting at `at`, are passed to one query. */
static inline size_t retention_root_count(const struct int64_list *versions, size_t at)
{
	return versions->count - at < RETENTION_PARTS_BATCH ? versions->count - at
							    : RETENTION_PARTS_BATCH;
}

struct retention_evaluation {
	struct retention_rules rules[2];
	struct retention_case verdict; /* images in the order of their ids, the newest first */
	const char *stamp;	       /* identifies the stored rules */
	bool older;		       /* older images exist but were not evaluated */
};

/*
 * Evaluates a package as of the time `at`. 0 means now by the database's clock, which also
 * timestamps pushes. The result is allocated in the arena. Without any rules, no images are
 * loaded. ERR_NOT_FOUND: the package is deleted.
 */
int await_retention_evaluate(struct metadb *db, struct arena *a, int64_t package_id,
			     const struct retention_draft *draft, int64_t at,
			     struct retention_evaluation *out) MUST_CHECK;

/* The steps of await_retention_evaluate(), which bulk deletion applies to one page at a time.
 */

/* Reads only the rules, the stamp and the time. */
int await_retention_rules(struct metadb *db, struct arena *a, int64_t package_id,
			  const struct retention_draft *draft, int64_t at,
			  struct retention_evaluation *out) MUST_CHECK;

/* Runs a query that returns one bigint[]. */
struct db_query;
int await_retention_ids(struct metadb *db, struct arena *a, const struct db_query *query,
			struct int64_list *out) MUST_CHECK;

/* The next `most` live versions below *before, which then becomes the lowest of them, or 0 if
 * there were fewer. */
int await_retention_page(struct metadb *db, struct arena *a, int64_t package_id, int32_t most,
			 int64_t *before, struct int64_list *out) MUST_CHECK;

/* The arguments of image_versions(). */
struct retention_scope {
	int64_t package_id;
	int64_t at;    /* for holds, in Unix seconds, if it is in the future */
	int64_t since; /* Unix microseconds; 0: only live versions are holders */
	bool parts;    /* load parts too */
};
/* Appends the images among these versions, which are in descending order, to c->image. */
int await_retention_load(struct metadb *db, struct arena *a,
			 const struct retention_scope *scope, const struct int64_list *ids,
			 struct retention_case *c) MUST_CHECK;

/* Runs the evaluator in steps, on the compute thread unless they are cheap. */
int await_retention_apply_policy(struct arena *a, struct retention_case *c) MUST_CHECK;

/*
 * Computes the bytes and versions that deleting these images (RETENTION_DELETE) and their parts
 * would remove. The result is exact for up to RETENTION_PREVIEW_MAX versions. Beyond that, it
 * is the sum of what each batch of that size frees on its own, and at most that many parts are
 * counted per image.
 */
#define RETENTION_PREVIEW_MAX 2000
struct retention_freed {
	int64_t bytes;
	int64_t versions;
};
int await_retention_freed(struct metadb *db, int64_t package_id,
			  const struct retention_image *const *image, size_t count,
			  struct retention_freed *out) MUST_CHECK;

/*
 * Finds the account's next package after `name`, or that package itself if `that` is set. *id
 * is 0 if there is none.
 */
int await_retention_package(struct metadb *db, struct arena *a, int64_t account_id,
			    const char *name, bool that, int64_t *id,
			    const char **found) MUST_CHECK;
