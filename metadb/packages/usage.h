/*
 * The storage usage of packages, accounts and the registry. The keeper aggregates it, as
 * described in images/usage.sql, and the REST API reads it. Result codes:
 * metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/query.h"

enum usage_of {
	USAGE_PACKAGE = 1,
	USAGE_ACCOUNT = 2,
	USAGE_REGISTRY = 3, /* its id is 0 */
};

/* Bytes of blobs, each counted once; -1: not known. */
struct usage {
	int64_t live; /* of versions that are not deleted */
	/* the part of `live` that no other package of the account, or no other account, has */
	int64_t live_exclusive;
	int64_t deleted; /* only in deleted versions: restorable, or soon collected */
	bool owned;	 /* for a package: `person` owns its namespace */
	bool complete;	 /* false: a change has not been counted for 15 seconds */
};

/*
 * Reads one precomputed row. Usage that was never counted is zero. `person` is an account, or
 * 0.
 */
int await_usage(struct metadb *db, enum usage_of kind, int64_t id, int64_t person,
		struct usage *out) MUST_CHECK;

/*
 * Computes the usage of one version from its blobs. It counts as either `live` or `deleted`,
 * and `live_exclusive` is what deleting it would free for the owner. With more than
 * USAGE_BLOBS_MAX blobs, the sums are unknown. May return ERR_NOT_FOUND.
 */
#define USAGE_BLOBS_MAX 10000
int await_usage_of_version(struct metadb *db, int64_t package_id, int64_t version,
			   int64_t person, struct usage *out) MUST_CHECK;

/* Lists an account's `most` largest packages in descending order. */
int await_usage_largest(struct metadb *db, struct arena *a, int64_t account_id, int most,
			json_t **rows) MUST_CHECK;
