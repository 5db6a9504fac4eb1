/*
 * Reports to PostgreSQL which blobs were pulled and which objects could not be read. The keeper
 * uses this to choose what to evict, to warm and to repair.
 *
 * A worker sends at most one statement per second, and none while it is idle. Delivery is not
 * guaranteed: the next pull repeats an event that was lost.
 */
#pragma once

#include "metadb/objects/reads.h"
#include "metadb/registry/lookups.h"
#include "proto/async/loop.h"

struct object_usage;

/*
 * Returns NULL if there is no bucket, and at a second site, whose reads say nothing about the
 * first site's disks and objects. The other functions then do nothing.
 */
struct object_usage *object_usage_new(struct loop *l, struct metadb *db);
void object_usage_free(struct object_usage *u);

/* Never waits. It uses the blob's digest and generation, which may be 0 if it is unknown. */
void object_usage_add(struct object_usage *u, const struct blob_info *blob,
		      enum object_event event);
