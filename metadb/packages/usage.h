/*
 * Storage used by packages, accounts and the registry: the keeper adds it up, the REST API
 * reads it. How: metadb/schema/functions/usage.sql. Result codes: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/metadb.h"

enum usage_of {
	USAGE_PACKAGE = 1,
	USAGE_ACCOUNT = 2,
	USAGE_REGISTRY = 3, /* its id is 0 */
};

/* Bytes of blobs, each counted once; -1: not known. */
struct usage {
	int64_t live; /* of versions that are not deleted */
	/* of these, what no other package of the account has, or no other account */
	int64_t live_alone;
	int64_t gone;  /* what only deleted versions have; it can be restored, or goes soon */
	bool owned;    /* a package, and the person owns its namespace */
	bool complete; /* false: after an upgrade, not all packages have been counted yet */
};

/* One row, whatever the size. What was never counted is zeros. person: an account, or 0. */
int await_usage(struct metadb *db, enum usage_of kind, int64_t id, int64_t person,
		struct usage *out) MUST_CHECK;

/*
 * The same of one version, which is `live` or `gone`; alone is what deleting it would free for
 * the owner. It is added up from its blobs; if they are more than USAGE_BLOBS_MAX, the sums are
 * not known. ERR_NOT_FOUND.
 */
#define USAGE_BLOBS_MAX 10000
int await_usage_of_version(struct metadb *db, int64_t package_id, int64_t version,
			   int64_t person, struct usage *out) MUST_CHECK;

/* The packages of an account that have most, at most `most`, the largest first. How many. */
struct package_usage {
	const char *name;
	int64_t live;
	int64_t gone;
};
int await_usage_largest(struct metadb *db, struct arena *a, int64_t account_id, int most,
			struct package_usage **out) MUST_CHECK;

/*
 * For the keeper: counts a batch of what has changed, in one transaction. 1: there may be more.
 * Several keepers may call it; one at a time does it, for the others it is 0. A batch is so
 * small that nobody waits long for its rows.
 */
#define USAGE_BATCH 100
int await_usage_aggregate(struct metadb *db) MUST_CHECK;
