/*
 * The marker, PREFIX/packhouse.json. It identifies the bucket that has this cluster's objects,
 * and records the database's position as storage daemons do, because all disks may be empty.
 */
#pragma once

#include "metadb/objects/state.h"
#include "metadb/transfer/transfer.h"
#include "proto/wire/wire.h"

#define BUCKET_CLAIM_KEY "packhouse-claim.json"
#define MARKER_FORMAT	 1
#define MARKER_TEXT_MAX	 320

struct marker {
	char cluster[37]; /* UUIDs */
	char id[37];	  /* distinguishes the buckets that one cluster has used */
	struct wire_pg_position position;
	char token[37]; /* unique to each write; empty in a new marker and in release 0.3.0 */
};

/* Returns 0 or ERR_SYNTAX. */
int marker_parse(struct slice text, struct marker *out) MUST_CHECK;
/* Returns the text, which is followed by a NUL. */
struct slice marker_format(const struct marker *m, char text[static MARKER_TEXT_MAX]);

/*
 * Reads the marker now, and checks that it is ours. With `create`, it writes one if there is
 * neither a marker nor a row of `object`, unless bucket.read_only is set. `t` needs no `store`.
 *
 *   ERR_NOT_FOUND   There is no marker.
 *   ERR_CONFLICT    It belongs to another cluster or to an earlier bucket, or is invalid.
 *
 * Other errors are those of the bucket and the database. *error, which must not be NULL, always
 * describes the failure for an operator.
 */
int await_marker_read(struct transfer *t, bool create, struct marker *out,
		      struct bucket_error *error) MUST_CHECK;

/* Like await_marker_read(), but changes neither the bucket nor the database. It returns 0 for a
 * missing marker that the registry would create, and then leaves *out unchanged. */
int await_marker_inspect(struct transfer *t, struct arena *a,
			 const struct bucket_identity *ours, struct marker *out,
			 struct bucket_error *error) MUST_CHECK;

/*
 * Every writer calls this before it creates a row of `object` or sends a byte. It returns 0
 * without a request if this process has read our marker within the last minute or so and no
 * keeper has failed to since. Otherwise it reads or creates the marker. A missing or foreign
 * marker is ERR_DENIED.
 */
int await_marker_check(struct transfer *t, struct bucket_error *error) MUST_CHECK;

/* `key` is that of the marker or of the claim, which has the same format. */
int await_marker_write(struct transfer *t, const char *key, const struct marker *m,
		       struct bucket_error *error) MUST_CHECK;
/* Reads the claim. *out is zeroed if there is none, or if it is invalid. */
int await_claim_read(struct transfer *t, struct marker *out,
		     struct bucket_error *error) MUST_CHECK;
