/* The primary's WAL position, which the workers of a gateway query together. Loop thread only.
 */
#pragma once

#include "metadb/pg/router.h"

/* The result of primary_position() in operations/read_standbys.sql. */
struct position {
	int64_t sent_us; /* when the query was submitted, on the clock of clock_now_us() */
	int64_t lsn, time_us, audit_id, history, epoch;
};

struct position_request {
	/* Called from the event loop with 0 or ERR_UNAVAILABLE. */
	void (*done)(void *arg, int rc);
	void *arg;
	int64_t since_us;
	TAILQ_ENTRY(position_request) link;
};

struct position_source;

struct position_source *position_source_new(struct loop *l, struct pg_pool *primary);
/* Drops pending requests without calling them. */
void position_source_free(struct position_source *s);

/* Requests a position from a query that is sent after this call. The wait has a timeout. */
void position_request(struct position_source *s, struct position_request *r);
int await_position(struct position_source *s) MUST_CHECK;
/* Returns a position that satisfies every request that has succeeded. */
const struct position *position_latest(const struct position_source *s);
