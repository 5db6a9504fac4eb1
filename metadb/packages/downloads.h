/*
 * Download figures of versions and tags: gateways append what they have counted,
 * keepers aggregate it, the REST API reads it. Days are in UTC. Result codes:
 * metadb/core/metadb.h.
 */
#pragma once

#include <jansson.h>

#include "metadb/core/metadb.h"

/* The pulls that one worker has counted for one version, by one tag or by digest, on one
 * day. */
struct download_count {
	int64_t package_id;
	int64_t manifest_id;
	const char *tag; /* NULL: pulled by digest */
	int32_t day;	 /* since 1970-01-01 */
	int64_t downloads;
	int64_t checks;	 /* HEAD requests by the tag, without a download */
	int64_t last_at; /* Unix seconds, of the newest download */
};

/*
 * Appends batch `number` of the worker `source`; numbers must rise. A batch whose answer was
 * lost (ERR_UNKNOWN_OUTCOME) can be sent again under its number and counts once. 1: appended;
 * 0: it was there.
 */
int await_downloads_append(struct metadb *db, int64_t source, int64_t number,
			   const struct download_count *count, size_t counts) MUST_CHECK;

/* Adds one batch to the totals, and returns the row of downloads_aggregate(). `upto` may be 0.
 */
int await_downloads_aggregate(struct metadb *db, struct arena *a, int most, int64_t upto,
			      json_t **row) MUST_CHECK;

/* Deletes daily sums older than `days`. Returns DOWNLOADS_BATCH if there may be more. */
#define DOWNLOADS_BATCH 1000
int await_downloads_expire(struct metadb *db, int days) MUST_CHECK;

/*
 * The last `days` days of a live version, an existing tag, or the package (version 0 and tag
 * NULL), oldest first, as the response of …/downloads. A tag has no total, because it may have
 * pointed to many versions. ERR_NOT_FOUND.
 */
int await_downloads_by_day(struct metadb *db, struct arena *a, int64_t package_id,
			   int64_t version, const char *tag, int days, json_t **out) MUST_CHECK;

/*
 * Are these live versions (or, without any, all of the package) too popular to be deleted? 0:
 * no; 1: the package is public, and one of them has more than DOWNLOADS_POPULAR downloads; 2:
 * the same, and the account owns the namespace.
 */
#define DOWNLOADS_POPULAR 5000
int await_downloads_popular(struct metadb *db, int64_t package_id, const int64_t *version,
			    size_t versions, int64_t account_id) MUST_CHECK;
