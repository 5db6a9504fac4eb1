/* What a gateway worker or a keeper needs to move bytes between the disks and the bucket. */
#pragma once

#include "metadb/core/metadb.h"
#include "storage/bucket/bucket.h"
#include "storage/client/client.h"

/* The owner sets the first five members and zeros the others. There is nothing to free. */
struct transfer {
	struct loop *loop;
	struct metadb *db;
	struct store_client *store;
	struct bucket *bucket; /* NULL: there is none, and no function here may be called */
	int64_t rate;	       /* bytes per second for all tasks together; 0: unlimited */

	int64_t throttled_until_us;
	int64_t marker_expires_ms; /* 0: the last attempt to read the marker failed */
	int64_t marker_asks_ms;	   /* when to ask the database whether keepers can read it */
	bool marker_renewing;
};

/* The most bytes to move between two calls of await_transfer_throttle(). With more, a request
 * might make no progress for bucket.timeout. */
size_t transfer_step(const struct transfer *t);
/* Waits until `rate` allows these bytes. Returns 0 or -ECANCELED. */
int await_transfer_throttle(struct transfer *t, size_t bytes) MUST_CHECK;

/* Describes a failure that did not come from the bucket, and returns `rc`. `error` may be NULL.
 */
int transfer_error(struct bucket_error *error, int rc, const char *format, ...)
	PRINTF_LIKE(3, 4);
