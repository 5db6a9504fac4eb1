/*
 * Statements and transactions for tasks.
 *
 *   struct pg_tx *tx = pg_tx_new(db, arena, PG_WRITE);
 *   struct pg_stmt *s = pg_tx_add(tx, "SELECT status FROM thing_do($1)");
 *   pg_bind_int8(s, id);
 *   rc = await_pg_tx(tx);
 *   rows = pg_tx_rows(tx, 0);
 *
 * All statements added go in one pipeline with one Sync: one round trip, one transaction. The
 * first error sticks: later calls do nothing and return it. With await_pg_begin() a transaction
 * is held open over several await_pg_tx(), for tasks that must look in between; it ends with
 * await_pg_commit(), or is rolled back when the arena is freed. Everything lives in the arena.
 *
 * In a task with task_caller()->dry_run, every transaction rolls back instead of committing.
 */
#pragma once

#include "metadb/core/metadb.h"
#include "metadb/pg/bind.h"
#include "metadb/pg/conn.h"
#include "metadb/pg/group.h"

struct pg_tx;

struct pg_tx *pg_tx_new(struct metadb *db, struct arena *a, enum pg_effect effect);
/* At most PG_STATEMENTS_MAX for each await, and three fewer in a write. The SQL must be a
 * static string. */
struct pg_stmt *pg_tx_add(struct pg_tx *tx, const char *sql);
/* Lets a single statement on a hot path share its transaction with concurrent ones of the same
 * caller and kind (metadb/pg/group.h). It gets no replication barrier, so before a success is
 * reported, it must have written or locked a row, or another write must follow. */
void pg_tx_allow_group(struct pg_tx *tx, enum pg_group_kind kind);
/* Lets a request repeat this write after an outage has left its outcome unknown. */
void pg_tx_allow_repeat(struct pg_tx *tx);
/* True if it was repeated, so the first attempt may have been committed. */
bool pg_tx_repeated(const struct pg_tx *tx);
/* Sends the statements that were added since the last await. Result codes:
 * metadb/core/metadb.h, metadb/pg/error.c. */
int await_pg_tx(struct pg_tx *tx) MUST_CHECK;
/* Rows of the i-th statement of the last await; valid until the next one. */
struct pg_rows *pg_tx_rows(struct pg_tx *tx, unsigned i);
/* The first error so far, including mistakes in reading rows. */
int pg_tx_error(const struct pg_tx *tx);
/* For one statement that reads a list: sends it, and makes an element of `size` bytes of each
 * row. The array is in the arena; *rc: its length, or the error. */
void *await_pg_list(struct pg_tx *tx, size_t size,
		    void (*take)(void *element, struct pg_rows *r, int row), int *rc);

int await_pg_begin(struct pg_tx *tx) MUST_CHECK;
/* Runs the task's guard (change_guard.h), if it has one. An open transaction does not begin
 * with it, so that its long steps need not hold the accounts. */
int await_pg_guard(struct pg_tx *tx) MUST_CHECK;
int await_pg_commit(struct pg_tx *tx) MUST_CHECK;

/* Begins a sandbox (metadb/pg/pool.h) on the primary. */
int await_metadb_sandbox(struct metadb *db, struct arena *a) MUST_CHECK;
