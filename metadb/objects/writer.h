/* Whether this registry is the only one that uses its bucket; see ../transfer/README.md. */
#pragma once

#include "metadb/core/metadb.h"

enum rival {
	RIVAL_NONE,
	RIVAL_CLAIMS, /* another registry uses the bucket, or did and no operator has chosen */
	RIVAL_HOLDS,  /* that registry also holds the marker, so this one counts as the copy */
};

/* Describes the conflict and its remedy. */
const char *rival_text(enum rival rival);

struct writer_state {
	bool watched; /* a keeper is reading the marker and the claim */
	bool quiet;   /* a live registry would have responded by now */
	bool sole;    /* this registry may delete */
	bool marker_foreign;
	enum rival rival;
	int64_t rival_seen; /* changes whenever another registry is shown to be live */
	int64_t watch_ms;   /* the keepers' bucket.watch_time */
};

int await_writer_state(struct metadb *db, struct writer_state *out) MUST_CHECK;

/* Adopts the database and ends a conflict; with `takes`, in favor of this registry. Returns 1,
 * or 0 if there was nothing to do. */
int await_writer_choose(struct metadb *db, bool takes) MUST_CHECK;

#define WRITER_WAIT_TEXT \
	"checking whether another registry uses the bucket; this can take a minute\n"

struct writer_wait {
	int64_t started_ms, watched_ms;
};

/* Pauses a command that waits for the keeper's watch. Zero `wait` before the first call.
 * Returns 1 to check again, or 0 if no keeper is watching or the watch does not end. */
int await_writer_wait(struct writer_wait *wait, const struct writer_state *state) MUST_CHECK;
