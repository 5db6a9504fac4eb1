/*
 * Reports about one version (trust/trust_reports.sql) and searches across versions
 * (inventory.sql). The results are JSON texts in the arena. Result codes: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/packages/package_list.h"

struct report_version {
	int64_t package_id, id;
};

/* Returns ERR_NOT_FOUND unless the package has such a live version; so do the next three. */
int await_trust_report(struct metadb *db, struct arena *a, struct report_version v,
		       bool has_role, int64_t stale_ms, const char **out) MUST_CHECK;

struct report_page {
	const char *state; /* of the scan; the other fields are set only if it is "done" */
	const char *json;
	int64_t total;
};

struct finding_filter {
	int severity; /* the lowest, from 0 (unknown) to 4 (critical) */
	bool fixable;
	const char *part; /* a substring, or NULL */
	bool by_upgrade;  /* list vulnerable components, each with its findings */
};

int await_report_findings(struct metadb *db, struct arena *a, struct report_version v,
			  const struct finding_filter *f, const struct list_part *part,
			  struct report_page *out) MUST_CHECK;
int await_report_components(struct metadb *db, struct arena *a, struct report_version v,
			    const char *name_part, const struct list_part *part,
			    struct report_page *out) MUST_CHECK;

/* The state is "index" for an index, and "large" if the components exceed this size. */
#define REPORT_SBOM_MAX_MIB 32
int await_report_sbom(struct metadb *db, struct arena *a, struct report_version v,
		      struct report_page *out) MUST_CHECK;

/* It omits the scan results if `hidden` names a side, "base" or "head", instead of being NULL.
 */
int await_version_comparison(struct metadb *db, struct arena *a, struct report_version head,
			     struct report_version base, const char *hidden, int64_t stale_ms,
			     const char **out) MUST_CHECK;

/* An object with the status of each of `digests`, which the arena owns. */
int await_version_statuses(struct metadb *db, struct arena *a, int64_t package_id,
			   const json_t *digests, bool reports, bool has_role,
			   json_t **out) MUST_CHECK;

/* A JSON object with the summary of each live version, keyed by its ID. */
int await_trust_summaries(struct metadb *db, struct arena *a, int64_t package_id,
			  const int64_t *ids, size_t count, int64_t stale_ms,
			  const char **out) MUST_CHECK;

/* Distinct versions of the components with this name and type (NULL: any). Returns their
 * number. */
int await_inventory_versions(struct metadb *db, struct arena *a, const char *name,
			     const char *type, const char ***out) MUST_CHECK;

struct inventory_query {
	struct package_reader reader;
	int64_t namespace_id; /* 0: all */
	int64_t package_id;   /* 0: all that the reader can read */
	const char *search;   /* p_search of inventory_page() */
	int32_t limit;
	int64_t stale_ms;
};

struct inventory_position {
	int64_t package_id; /* 0: the start; in a result, the end */
	int64_t before;	    /* continue below this version */
	int32_t unscanned;  /* counted so far; -1: do not count */
	bool stale;	    /* in a result: the page has searched outdated findings */
};

/* Returns the matches after *at as a JSON array, and advances *at. */
int await_inventory_page(struct metadb *db, struct arena *a, const struct inventory_query *q,
			 struct inventory_position *at, const char **matches) MUST_CHECK;
