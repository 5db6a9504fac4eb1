/*
 * Lists of packages, page by page: those that somebody may read, of a namespace, a repository
 * or the whole registry; and deleted ones that they may restore. The linked repository is shown
 * to readers who may see it. The rows have DETAIL_COLUMNS. Result codes:
 * metadb/core/metadb.h.
 */
#pragma once

#include <jansson.h>

#include "metadb/packages/package_detail.h"

/* For whom the list is made. */
struct package_reader {
	int64_t person; /* 0: nobody, in await_package_query() with public packages only */
	int64_t token;	/* with which they ask; 0: a session */
	bool whole;	/* a site admin, who lists everything */
};

/* Numbered pages count exactly up to so many packages. */
#define PACKAGE_COUNT_EXACT 1000

/*
 * A numbered page of one namespace, newest first; visibilities: bits 1 << enum visibility.
 * The total is never too low. Cost: the packages up to the end of the
 * page, but at least PACKAGE_COUNT_EXACT ids, times the number of the person's teams and
 * repositories there.
 */
int await_package_page(struct metadb *db, struct arena *a, const struct package_reader *who,
		       int64_t namespace_id, unsigned visibilities,
		       const struct list_part *part, struct db_page *out) MUST_CHECK;

/* Conditions; 0 and NULL: none. */
struct package_query {
	int64_t namespace_id;
	unsigned visibilities; /* as above; not 0 */
	int64_t repository_id; /* linked to this repository */
	int64_t creator_id;    /* who published it */
	int64_t since;	       /* changed then or later, Unix seconds */
	/* each of its words is part of the name, or begins a word of the description */
	const char *text;
	const char *sort;    /* see ranking_step() */
	bool summary;	     /* the caller wants await_package_summaries() too */
	bool public_reports; /* the setting gateway.public_reports */
	int64_t stale_ms;    /* gateway.scan_stale */
};

/* A position in a list: after this package. id 0: at the start; as an answer, there is no next
 * page. */
struct package_cursor {
	int64_t id;
	const char *word; /* "" but with a text or a sort */
};

/*
 * The next page: at most `most` matching packages after *at, which moves to its end. Newest
 * first, with `text` ordered by word. At most PACKAGE_SCAN_MAX readable packages are examined,
 * so a page may be short or empty although more follow.
 */
#define PACKAGE_SCAN_MAX 1000
int await_package_query(struct metadb *db, struct arena *a, const struct package_reader *who,
			const struct package_query *q, int64_t most, json_t **out,
			struct package_cursor *at) MUST_CHECK;
/* Returns one row for each package of a page, with the members of the REST field `summary`. */
int await_package_summaries(struct metadb *db, struct arena *a,
			    const struct package_reader *who, const struct package_query *q,
			    const json_t *packages, json_t **rows) MUST_CHECK;

/* Adds `status` to each of `rows`, whose member `id_key` is the ID of a version, or null. */
int await_statuses_add(struct metadb *db, struct arena *a, const struct package_reader *who,
		       const struct package_query *q, json_t *rows,
		       const char *id_key) MUST_CHECK;

/* Returns the row of search_former_name(), if there is one. */
int await_search_former_name(struct metadb *db, struct arena *a,
			     const struct package_reader *who, const char *name,
			     json_t **rows) MUST_CHECK;

/*
 * Returns up to `most` rows for the schema FoundImage, whose tag, commit or digest is
 * `version`. Of `q`, it uses the namespace, the visibilities and the text. It ignores
 * who->whole, because labels are image content.
 */
int await_image_search(struct metadb *db, struct arena *a, const struct package_reader *who,
		       const struct package_query *q, const char *version, int64_t most,
		       json_t **rows) MUST_CHECK;

/*
 * Returns the row for GET /dashboard, which ignores who->whole. namespace_id 0 covers all
 * owners. Without `manages`, it omits quotas, remotes and tokens.
 */
int await_dashboard(struct metadb *db, struct arena *a, const struct package_reader *who,
		    int64_t namespace_id, bool manages, json_t **row) MUST_CHECK;

/*
 * A numbered page, by name, of the packages on which a team or one above it has a role, and
 * `_role`, the highest of these. Packages that the person may not read are left out, also
 * from the total.
 */
int await_team_packages(struct metadb *db, struct arena *a, const struct package_reader *who,
			int64_t team, const struct list_part *part,
			struct db_page *out) MUST_CHECK;

/* Deleted packages of a namespace that the person may restore, newest first; as above. */
int await_deleted_packages(struct metadb *db, struct arena *a, const struct package_reader *who,
			   int64_t namespace_id, int64_t most, json_t **out,
			   struct package_cursor *at) MUST_CHECK;
/* The person's role on a deleted package of the namespace. ERR_NOT_FOUND. */
int await_deleted_package_role(struct metadb *db, const struct package_reader *who,
			       int64_t namespace_id, int64_t package_id,
			       enum role *out) MUST_CHECK;
