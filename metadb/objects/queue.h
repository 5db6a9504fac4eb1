/*
 * The keepers' queues of due and of dead objects: storage/object_queue.sql. A claim
 * lasts until it is released or until its keeper loses its row in `keeper`.
 */
#pragma once

#include "metadb/core/metadb.h"
#include "proto/model/digest.h"

/* The keeper that claims, and the objects that its tasks are processing now. */
struct object_claimant {
	int64_t incarnation;
	const int64_t *running;
	size_t count;
};

/* A due object and its blob, as of the claim. Either may change or die during the work. */
struct due_object {
	int64_t id;
	char key[1025];
	uint64_t size;
	bool stored;
	bool verified;
	bool has_crc;
	bool suspect;	 /* a request has found it missing or changed */
	char etag[128];	 /* as of the last write or verification; "": unknown */
	int tries;	 /* consecutive failures */
	int64_t used_us; /* used_at in microseconds since 1970; 0: none */
	struct digest digest;
	int64_t gen; /* of the blob, which may differ from `id`; 0: no blob refers to the object
		      */
	bool cold;
	bool lost;
	int64_t lost_for_ms; /* 0 unless it is lost */
};

struct dead_object {
	int64_t id;
	const char *key;
	const char *multipart; /* "": none */
	int64_t dead_us;
};

/* Creates due objects for blobs that have none, until `most` are due. Returns their number. */
int await_objects_enqueue(struct metadb *db, int most) MUST_CHECK;
/* Returns the number claimed. Without `copy`, objects that wait to be copied are skipped. */
int await_objects_claim(struct metadb *db, struct arena *a, const struct object_claimant *by,
			bool copy, int most, struct due_object **out) MUST_CHECK;
/*
 * After a failure (`error` is not NULL), the object is due after 1 second, doubled up to 5
 * minutes. Otherwise it is due after `again_ms`, or only on request if that is negative.
 */
int await_object_release(struct metadb *db, int64_t id, int64_t incarnation, const char *error,
			 int64_t again_ms) MUST_CHECK;

/* Claims objects that have been dead for `delay_ms`, and returns their number. There are none
 * while the database is not adopted or the registry is read-only. */
int await_objects_claim_dead(struct metadb *db, struct arena *a,
			     const struct object_claimant *by, int64_t delay_ms, int most,
			     struct dead_object **out) MUST_CHECK;
/* Removes the rows of objects that were deleted from the bucket. Returns their number. */
int await_objects_forget(struct metadb *db, const int64_t *id, const int64_t *dead_us,
			 size_t count) MUST_CHECK;
