/* Sorts a package's versions in the orders that no index provides. */
#pragma once

#include "metadb/packages/versions.h"

/* The most versions that one list examines. The filter `tagged` does not reduce them. */
#define VERSION_SORT_MAX 100000

/* A version's position in an order. Negative figures are last in both directions. */
struct version_key {
	int64_t id, figure;
	const char *tag; /* "" unless the order is by version number */
};

struct version_sort {
	const char *by; /* created, downloads, last_downloaded, version, size or severity */
	bool ascending;
	struct version_key after; /* the list begins after this position, unless its ID is 0 */
};

/* Returns the number of keys in *out, or an error. ERR_LIMIT: see VERSION_SORT_MAX. */
int await_versions_sort(struct metadb *db, struct arena *a, const struct version_filter *f,
			const struct version_sort *sort, struct version_key **out) MUST_CHECK;
