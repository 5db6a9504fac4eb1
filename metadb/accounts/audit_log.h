/*
 * The audit log, read page by page. The caller checks who may read what.
 *
 * A page examines a bounded number of rows, however large the log is. So it may be short or
 * empty although more matches follow: go on while `go_on` is not 0.
 */
#pragma once

#include "metadb/core/query.h"

/* Used instead of an id: matches no row. */
#define AUDIT_NOTHING (-1)

struct audit_query {
	/* 0: any */
	int64_t namespace_id;
	int64_t package_id;
	int64_t actor_id;
	int64_t repository_id;
	const char *action; /* a whole name, or a category that ends in a dot; NULL: any */
	const char *tag; /* that was pushed, moved or deleted, also together with its version */
	const int64_t *token; /* actions with one of these tokens; NULL: any */
	size_t tokens;
	const char *const *term; /* for audit_conditions() */
	size_t terms;
	int64_t since, until; /* Unix seconds, from `since` to before `until`; 0: no bound */
	int64_t past;	/* only rows after this id in the page's order; 0: from the start */
	bool ascending; /* oldest first */
	size_t count;	/* maximum; > 0 */
	size_t bytes;	/* stops after the row with which the details reach this size */
};

struct audit_list {
	json_t *rows;  /* in the arena; ENTRY_COLUMNS of audit_log.c */
	int64_t go_on; /* `past` of the next page; 0: there is none */
};

/*
 * IDs are assigned before commit, so an ascending page ends before any ID that may still
 * appear. It waits briefly for open transactions, and so includes what was committed before the
 * call. -EBUSY: the next events must wait for a longer transaction.
 */
int await_audit_list(struct metadb *db, struct arena *a, const struct audit_query *q,
		     struct audit_list *out) MUST_CHECK;
/* 1 if this request of the account has just written an event, otherwise 0. */
int await_audit_has_request(struct metadb *db, int64_t actor_id,
			    const char *request_id) MUST_CHECK;
/* The ID of a row of an audit_list. */
int64_t audit_id(const json_t *row);

/* The account that has or last had a login: AUDIT_NOTHING if there is none. */
int await_audit_login(struct metadb *db, const char *login, int64_t *id) MUST_CHECK;
/*
 * Finds tokens by their last eight characters or by their hash (the other one is NULL), also
 * revoked and expired ones, and puts them into *q, with their account and, as `since`, the time
 * when the oldest was made.
 */
int await_audit_token(struct metadb *db, struct arena *a, const char *last_eight,
		      const struct slice *hash, struct audit_query *q) MUST_CHECK;
/* Ids of a package and a repository in the namespace: the newest of that name, also a deleted
 * one. A name that is NULL gives 0, any. */
int await_audit_names(struct metadb *db, struct arena *a, int64_t namespace_id,
		      const char *package, const char *repository, int64_t *package_id,
		      int64_t *repository_id) MUST_CHECK;
