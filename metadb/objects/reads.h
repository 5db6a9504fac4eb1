/* What gateways read and write about objects while they serve pulls. */
#pragma once

#include "metadb/core/metadb.h"
#include "proto/model/digest.h"

struct blob_object {
	const char *key; /* in the arena */
	/* False: it is not known to exist, but may if the database was restored. */
	bool stored;
	bool reachable;	  /* false if the keeper has reported that the bucket is unreachable */
	const char *etag; /* as of the last write or verification; "": unknown */
	int64_t crc;	  /* the blob's CRC32C; -1: unknown */
};

/* ERR_NOT_FOUND: the blob does not exist, or its object was found damaged. */
int await_blob_object(struct metadb *db, struct arena *a, const struct digest *d,
		      struct blob_object *out) MUST_CHECK;

/* The numbers are those of objects_report() in the schema. */
enum object_event { OBJECT_PULLED = 0, OBJECT_UNREADABLE = 1, OBJECT_CORRUPT = 2 };

struct object_report {
	struct digest digest; /* of the blob */
	enum object_event event;
};

/*
 * A pull updates used_at if that is older than precision_ms, and makes a cold object of up to
 * warm_max bytes due. A failure always makes the object due. `reports` is read before the first
 * wait.
 */
int await_objects_report(struct metadb *db, const struct object_report *reports, size_t count,
			 int64_t precision_ms, int64_t warm_max) MUST_CHECK;
