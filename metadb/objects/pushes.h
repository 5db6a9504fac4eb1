/* The objects on which a push relies: storage/upload_objects.sql. */
#pragma once

#include "metadb/core/metadb.h"
#include "proto/model/digest.h"

struct push_blobs {
	int64_t package_id; /* blobs of other packages are omitted; 0: none are */
	const struct digest *blobs;
	size_t blobs_count;
	const struct digest *manifests; /* of the package; they stand for all their blobs */
	size_t manifests_count;
	bool cold_only;
};

struct pushed_object {
	struct digest digest;
	uint64_t size;
	bool cold, lost;
	bool stored; /* otherwise the remaining members are not valid */
	bool suspect;
	const char *key;
	const char *etag; /* "": unknown */
};

struct reopened_object {
	int64_t id;
	const char *key;
	int64_t gen; /* of the blob */
};

/* Returns the number of blobs that exist and are not empty. */
int await_pushed_objects(struct metadb *db, struct arena *a, const struct push_blobs *wanted,
			 struct pushed_object **out) MUST_CHECK;
/* Prepares the object of a hot blob to be written. ERR_NOT_FOUND: the blob is not hot. */
int await_object_reopen(struct metadb *db, struct arena *a, const struct digest *d,
			struct reopened_object *out) MUST_CHECK;
/* Returns 1 if a keeper cannot reach the bucket or a gateway has failed to write to it. */
int await_bucket_failure_reported(struct metadb *db) MUST_CHECK;
