/* Evaluates the marker and the claim; see metadb/transfer/README.md. */
#pragma once

#include "metadb/objects/writer.h"
#include "metadb/transfer/marker.h"

/* The result of a process's last check. Zero it before the first. */
struct writer_watch {
	struct writer_state state;
	bool checked;	/* there is a result */
	bool continues; /* a keeper clears this to start the watch over */
	bool ours;	/* no other registry wrote the marker */
	bool compared;	/* the marker's position was compared with the database's */
	bool adopted;
	bool holds; /* this registry may write the marker */
};

/*
 * Reads the claim, and evaluates it together with `m`, which await_marker_read() has just
 * returned. Only the checks of a keeper count as watching. *error describes every failure.
 */
int await_writer_check(struct transfer *t, const struct marker *m, bool keeper,
		       struct writer_watch *w, struct bucket_error *error) MUST_CHECK;

/*
 * Replaces the watch if keepers have bucket.watch_time=0. If there is a sign of another
 * registry, it writes a claim and waits for a response. Returns ERR_CONFLICT if there is one,
 * and -EBUSY if it cannot find out. `disputed`: the database knows of a conflict.
 */
int await_writer_probe(struct transfer *t, bool disputed) MUST_CHECK;

/* Commits a new token and stores it in `m`, with the position that a claim has. */
int await_writer_token(struct metadb *db, struct marker *m) MUST_CHECK;
