/*
 * What the database tests are made of: a database of its own for each program, tasks that run
 * to their end, and plain SQL beside the functions under test.
 */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "metadb/accounts/accounts.h"
#include "metadb/core/metadb.h"
#include "metadb/registry/lookups.h"
#include "metadb/registry/uploads.h"
#include "proto/async/task.h"

extern struct loop *h_loop;
#define H_CONNECTIONS 6 /* of h_db at most */
extern struct metadb *h_db;
extern const char *h_url; /* of this program's database */

/* cmocka group fixtures: a new, migrated database and a handle on it; and the end of both. */
int h_setup(void **state);
int h_teardown(void **state);
/* Only the (empty) database, no handle. */
int h_setup_empty(void **state);

/* Changes a setting. */
void h_set(const char *key, const char *value);
/* Generous values for the timeouts that detect a failed server; the fixtures call this. */
void h_reset_timeouts(void);

/* A bound for what would never happen: machines may be slow. */
#define H_WAIT_MS 300000

/* Run fn in a task until it returned; other tasks go on meanwhile. An assertion in it counts.
 */
void h_run(void (*fn)(void *), void *arg);
/* A test is one task: use as cmocka_unit_test(name) with H_TEST(name) { … }. */
#define H_TEST(name)                        \
	static void name##_body(void *arg); \
	static void name(void **state)      \
	{                                   \
		(void)state;                \
		h_run(name##_body, NULL);   \
	}                                   \
	static void name##_body(void *)

/* Start several tasks at once with elements of an array, and wait for all of them (in a task).
 */
void await_h_all(void (*fn)(void *), void *args, size_t size, size_t count);

/* Plain SQL without parameters, from a task: rows are dropped; the first column as a number. */
void await_h_sql(const char *sql);
int64_t await_h_int(const char *sql);
/* Until a statement in this program's database waits for a lock. */
void await_h_lock_wait(void);
/* The plan of a statement as one text, from the arena. */
const char *await_h_plan(struct arena *a, const char *sql);
/* await_hook_claim() that has looked at all webhooks: one that takes H_CLAIM_MS gives up, and
 * is repeated. */
#define H_CLAIM_MS 1000
struct hook_message;
struct hook_place;
/* Creates an active webhook with the secret "secret". Returns its ID, or an error. */
int64_t await_h_hook(const struct actor *who, const struct hook_place *at, const char *url,
		     const char *event, bool harbor);
int await_h_hook_claim(struct arena *a, bool soon, struct hook_message *out);
struct pg_tx;
/* Runs a statement that answers a page of `rows`, in a transaction that was begun; no more rows
 * are touched than `most`. */
void await_h_cheap(struct pg_tx *tx, const char *sql, int rows, int64_t most);

/* Fixtures for what most tests need, made by plain SQL or the functions under test. */
int64_t await_h_user(const char *login);
int64_t await_h_repository(int64_t owner, const char *name);
struct digest h_digest(const char *text);
/* A chunk whose content is that text. */
struct upload_chunk h_chunk(const char *text);
/* The package NAMESPACE/NAME with a blob of that text; answers the package's id. */
int64_t await_h_blob(int64_t user, const char *name, const char *text);

/* The account in a column of row `i` that holds USER_ROW() or ACCOUNT_ROW(). */
struct account h_account(const json_t *rows, size_t i, const char *column);
/* json_pack(); the result stays valid until the program ends. */
json_t *h_json(const char *format, ...);
