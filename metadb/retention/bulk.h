/*
 * Bulk deletion: the conditions of a request become one retention rule, which the evaluator
 * (policy.h) applies to one page of a package's versions, by descending id. Stored `protect`
 * patterns and holds apply, and stored rules do not. The minimum age keeps images that were
 * pulled, and untagged images if the request has no time of its own. Result codes:
 * metadb/core/metadb.h.
 */
#pragma once

#include "metadb/packages/version_deletes.h"
#include "metadb/retention/int64_list.h"
#include "metadb/retention/policy.h"

#define BULK_PAGE_MAX 1000

struct bulk_request {
	int64_t package_id;
	const struct actor *who;
	struct retention_globs tags; /* none: any tags, or no tag */
	bool untagged;
	unsigned kinds;	  /* enum retention_kinds and RETENTION_CHILD; 0: any image */
	int64_t older;	  /* not pushed since then, in Unix seconds; 0: no condition */
	int64_t unpulled; /* neither pushed nor pulled since then */
	int64_t keep;	  /* the newest images that meet the other conditions */
	int32_t limit;	  /* versions in a page */
	enum version_mode mode;
	bool force;	   /* also the last tagged version */
	bool popular;	   /* also popular versions */
	bool ignore_pulls; /* also images that were pulled within the minimum age */
	bool dry_run;
	/*
	 * If not empty, only these versions are selected. `keep` still ranks all images.
	 * Without any condition but `kinds`, the request deletes them by name: neither the
	 * minimum age nor the week after a restore applies, and the tagged version that must
	 * remain can be of any kind.
	 */
	struct int64_list ids;
};

/* The position of an image in the order by age. */
struct bulk_rank {
	int64_t sequence, id;
};

/* What a page needs to know about the whole package. The first page computes it. */
struct bulk_cursor {
	int64_t before;	 /* the page has lower ids; 0: there are no more pages */
	int64_t started; /* Unix microseconds; 0: the following are not computed yet */
	int64_t last;	 /* the version that stays because no other tagged one would, or 0 */
	struct bulk_rank oldest_kept[RETENTION_GROUPS];
};

enum bulk_outcome {
	BULK_DELETED,
	BULK_DEFERRED,
	BULK_REFUSED,
	BULK_PART, /* deleted with the preceding BULK_DELETED version */
};

struct bulk_effect {
	int64_t id;
	enum bulk_outcome outcome;
	const char *reason; /* for BULK_REFUSED */
	struct digest digest;
	const char *tags; /* JSON array, at most 1000 */
};

struct bulk_page {
	struct bulk_effect *effect; /* in the arena */
	size_t count;
	int64_t looked_at;
	/* The images that are not selected only because of a tag that matches no pattern. */
	int64_t partial_matches;
	const char *other_tag; /* one such tag, or NULL */
	bool needs_pulls;      /* the selection depends on pull counts */
};

/* Processes the page at *cursor and advances the cursor. ERR_NOT_FOUND: no such package. */
int await_bulk_delete(struct metadb *db, struct arena *a, const struct bulk_request *request,
		      struct bulk_cursor *cursor, struct bulk_page *out) MUST_CHECK;
