/*
 * Storage and version quotas of packages and accounts (images/quotas.sql). Result
 * codes: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/metadb.h"
#include "proto/model/digest.h"

struct quota {
	int64_t bytes;	  /* pushes are rejected above this; -1: unlimited */
	int64_t warn;	  /* clients are warned above this; -1: never */
	int64_t versions; /* per package; -1: unlimited */
	int64_t used;	  /* including unfinished pushes; -1: no quota */
	bool of_package;  /* the package's quota rather than its owner's */
};

/*
 * A result is cached for QUOTA_CACHE_MS. Before accepting data, it is used only if the quota
 * could not have filled up at QUOTA_FILL_RATE bytes per millisecond.
 */
#define QUOTA_CACHE_MS	1000
#define QUOTA_FILL_RATE ((int64_t)1 << 20)
/* How long a cached result is used while PostgreSQL is unavailable. */
#define QUOTA_STALE_MS 60000

/*
 * Returns the quota of the package (0 for a new one) or of its owner, whichever has less space
 * left, with the lower of their version limits. Set `now` before accepting data, so that very
 * recent pushes are accounted for.
 */
int await_quota(struct metadb *db, int64_t namespace_id, int64_t package_id, bool now,
		struct quota *out) MUST_CHECK;
/* Returns the remaining bytes: INT64_MAX if unlimited, and 0 or less if the quota is full. */
int64_t quota_remaining(const struct quota *q);
/* Records that this result of await_quota() has rejected a push, if it is nearly used up. */
int await_quota_rejected(struct metadb *db, int64_t namespace_id, int64_t package_id,
			 const struct quota *q) MUST_CHECK;
/* The same for the number of versions in the package (0 for a new one). */
int await_quota_versions_left(struct metadb *db, int64_t package_id, const struct quota *q,
			      int64_t *out) MUST_CHECK;

/* Returns 1 if this manifest would exceed the limit of `versions`, 0 if not, or an error. */
int await_quota_full(struct metadb *db, int64_t package_id, const struct digest *d,
		     int64_t versions) MUST_CHECK;

/*
 * Returns the package's own quota, or the account's if package_id is 0. Without a quota, all
 * values are -1.
 */
int await_quota_get(struct metadb *db, int64_t account_id, int64_t package_id,
		    struct quota *out) MUST_CHECK;
/*
 * Sets bytes, warn and versions; -1 removes a limit. ERR_NOT_FOUND: the account or package no
 * longer exists.
 */
int await_quota_set(struct metadb *db, const struct actor *who, int64_t account_id,
		    int64_t package_id, const struct quota *q) MUST_CHECK;

/*
 * await_db_status() for a statement that restores a package, or transfers it to the account
 * `login` unless that is NULL. A large package is first measured against the quota, in bounded
 * statements of the same transaction.
 */
struct db_query;
int await_quota_admit(struct metadb *db, const struct actor *who, int64_t package_id,
		      const char *login, const struct db_query *q, const int *results,
		      int count) MUST_CHECK;
/* A JSON array with the names of packages that have reached the account's version limit. */
int await_quota_full_packages(struct metadb *db, struct arena *a, int64_t account_id,
			      const char **json) MUST_CHECK;
