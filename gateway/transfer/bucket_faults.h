/* Reports this worker's failed writes to the bucket, and fails pushes early during an outage.
 */
#pragma once

#include <stdint.h>

#include "gateway/request/worker.h"
#include "storage/bucket/bucket.h"

/* Logs and lists the failure to write an object of `size` bytes. Returns -EREMOTEIO or
 * -ECANCELED. */
int await_bucket_write_failed(struct worker *w, uint64_t size,
			      const struct bucket_error *error) MUST_CHECK;
/* Ends that problem, unless the object is smaller: a full bucket may still accept small ones.
 */
void bucket_write_succeeded(uint64_t size);

/*
 * For a push in the mode primary. Returns -EREMOTEIO if an outage is known and one more request
 * confirms it, and otherwise 0 or -ECANCELED. Without a known outage, it sends no request.
 */
int await_bucket_outage(struct worker *w) MUST_CHECK;
