/*
 * Batching of reads: concurrent lookups of one kind share one statement.
 *
 * While a statement of a kind is in flight, further lookups of that kind wait; when its answer
 * has come, all of them go as arrays in the next one. Answers are not cached. The first column
 * of each row is the number of its lookup (WITH ORDINALITY, from 1); a lookup without a row
 * gets ERR_NOT_FOUND. Loop thread only.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "metadb/pg/bind.h"
#include "metadb/pg/router.h"
#include "proto/async/task.h"

#define PG_STANDBY_LAG_SQL "SELECT standby_lag_ms()"

/* The first member of a lookup's own struct, which lives on the stack of the waiting task. */
struct batch_item {
	struct waiter waiter;
	int rc;
	TAILQ_ENTRY(batch_item) link;
	struct batch_query *query; /* in flight; NULL while the item waits */
	size_t index;
	bool outage;		/* as in struct pg_job */
	int64_t standby_lag_ms; /* of the standby that has answered; -1 for current data */
	int64_t primary_epoch;	/* the primary's server_epoch() if a read standby has answered,
				   or 0 */
};

/*
 * The form of the statement for one lookup, the usual case under low load: scalars cost
 * PostgreSQL little more than half as much as arrays of one element.
 */
struct batch_single {
	const char *sql;
	/* Must copy texts: the item may be gone before the statement is sent. */
	void (*bind)(struct pg_stmt *s, const struct batch_item *item);
	/* Reads row 0, which has no column with a lookup's number. */
	int (*take)(struct batch_item *item, struct pg_rows *rows);
};

struct batch_kind {
	const char *what; /* for the list of waiting tasks: "whose token" */
	const char *sql;
	size_t max; /* lookups in one statement, at most */
	/* Binds the arrays of the statement, with one element for each item. */
	void (*bind)(struct pg_stmt *s, struct batch_item *const *item, size_t count);
	/* Reads one row into its item: 0, or an error for that item. */
	int (*take)(struct batch_item *item, struct pg_rows *rows, int row);
	/* Optional. Equal lookups are sent once, and each of them takes the row. */
	bool (*equal)(const struct batch_item *a, const struct batch_item *b);
	const struct batch_single *single; /* NULL: a single lookup is sent as arrays, too */
};

struct batch;

struct batch *batch_new(struct loop *l, struct pg_router *r, const struct batch_kind *kind);
void batch_free(struct batch *b); /* no task may be waiting */

/* Statements sent so far. */
uint64_t batch_queries_sent(const struct batch *b);

/* 0, ERR_NOT_FOUND, the result of take(), ERR_UNAVAILABLE, -ECANCELED. */
int await_batch(struct batch *b, struct batch_item *item) MUST_CHECK;
