/*
 * Serializes administrative changes (README.md).
 *
 * While task_caller()->guard is set, each write transaction of the task begins with
 * change_guard() in identity/change_guard.sql. That locks the accounts which the change
 * concerns, and then checks the facts on which the request was authorized. If one no longer
 * holds, nothing is written, and the result is ERR_STALE_RIGHTS. A task that may outlive the
 * request must not inherit the guard.
 */
#pragma once

#include "metadb/pg/bind.h"

#define GUARD_ACCOUNTS_MAX 8

/* An object of the request, and the caller's role on it. Strings are not copied. */
struct guarded_object {
	int64_t id; /* 0: the request has none */
	const char *owner, *name;
	int role;
};

struct change_guard {
	int64_t account_id, token_id;
	bool site_admin;
	bool locks;   /* otherwise it only checks */
	bool revokes; /* it preempts changes that lock the same accounts */
	struct guarded_object organization, repository, package;
	/* The accounts to lock, apart from the caller's. */
	const char *login[GUARD_ACCOUNTS_MAX];
	size_t login_count;
	bool failed; /* a check has failed, so the request must be authorized again */
};

/* Adds an account to those that the running task's changes lock, if it has a guard. */
void change_guard_add(const char *login);

/*
 * Makes `s` the guard's statement. With `yields`, later statements of the transaction wait only
 * briefly for a lock.
 */
void change_guard_statement(const struct change_guard *g, bool yields, struct arena *a,
			    struct pg_stmt *s);
