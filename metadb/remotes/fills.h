/*
 * The rows of fills (remotes/fills.sql). Functions that take a claim return
 * ERR_CONFLICT once another gateway has taken the fill over. Other result codes:
 * metadb/core/metadb.h.
 */
#pragma once

#include "metadb/registry/uploads.h"
#include "metadb/remotes/remotes.h"

#define FILL_LEASE_MS 10000

/* Stored in fill.status. */
enum fill_status {
	FILL_RUNNING,
	FILL_STORED,
	FILL_NOT_FOUND,	      /* upstream does not have the blob, or hides it */
	FILL_UPSTREAM_FAILED, /* see `state` */
	FILL_BAD_CONTENT,     /* upstream sent the wrong bytes, or too many */
	FILL_CANNOT_STORE,    /* the fault is in this registry */
};

struct fill_outcome {
	enum fill_status status;
	enum remote_state state;
	int retry_after;     /* seconds */
	const char *message; /* set after a failure */
};

struct fill_claim {
	int64_t id;	    /* 0: the package has the blob */
	int32_t number;	    /* 0: another worker holds the lease */
	int64_t sibling_id; /* another package of the same cache that has the blob, or 0 */
};

/*
 * Starts a fill, or finds the running one. ERR_NOT_ADOPTED also stands for read-only mode.
 * ERR_NOT_FOUND: the remote or the package is gone.
 */
int await_fill_claim(struct metadb *db, int64_t remote_id, int64_t package_id,
		     const struct digest *d, int64_t size, struct fill_claim *out) MUST_CHECK;
/* Claims an expired lease. c->number is 0 if another worker was faster. */
int await_fill_take_over(struct metadb *db, struct fill_claim *c) MUST_CHECK;
/* Sets the lease; 0 ms releases it. Also publishes the size unless it is -1. */
int await_fill_renew(struct metadb *db, const struct fill_claim *c, int64_t size,
		     int64_t lease_ms) MUST_CHECK;
/* Ends the fill and cancels its upload. */
int await_fill_fail(struct metadb *db, const struct fill_claim *c,
		    const struct fill_outcome *outcome) MUST_CHECK;
/*
 * Stores the blob: the recorded and verified bytes of `u`, or with NULL the sibling's blob.
 * `complete` queues a job for the rest of the image. ERR_NOT_FOUND: the sibling has lost the
 * blob. ERR_DENIED: linking it would exceed a quota.
 */
int await_fill_commit(struct metadb *db, const struct fill_claim *c, const struct upload *u,
		      bool complete) MUST_CHECK;
/* The same for a sealed upload; see await_upload_commit_stored(). */
int await_fill_commit_stored(struct metadb *db, const struct fill_claim *c,
			     const struct upload *u, const struct upload_seal *seal,
			     bool complete) MUST_CHECK;

struct fill_row {
	struct fill_outcome outcome;
	int64_t size; /* -1: not known yet */
	bool expired; /* the lease */
	/* As recorded. gen is 0 once the upload has ended. */
	struct upload upload;
	struct upload_chunk *chunks; /* only digest and len are set */
	size_t count;
};

/* Reads a fill with its chunks from index `first_chunk` on, into the arena. ERR_NOT_FOUND. */
int await_fill_read(struct metadb *db, struct arena *a, int64_t id, uint32_t first_chunk,
		    struct fill_row *out) MUST_CHECK;

/* Returns 1 if a package that is not private has this manifest or an index that lists it. */
int await_shared_package_lists(struct metadb *db, int64_t account_id, const char *name,
			       const struct digest *d) MUST_CHECK;

/* The size that the package's manifests give for a missing blob; -1 unless they agree on one.
 */
int await_missing_blob_size(struct metadb *db, int64_t package_id, const struct digest *d,
			    int64_t *out) MUST_CHECK;
