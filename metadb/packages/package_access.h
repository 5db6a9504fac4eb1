/*
 * The access lists of a package, page by page: people, teams, repositories whose workflows or
 * codespaces have access, former names.
 *
 * Each function answers at most `limit` elements after the first `offset`, ordered by id
 * (former names by name), and the total. The rows are for gateway/api/object.h. Result codes:
 * metadb/core/metadb.h.
 */
#pragma once

#include "metadb/accounts/accounts.h"
#include "metadb/core/query.h"
#include "proto/model/access.h"

/* The caller, who is shown only the repositories that SQL's repository_visible() allows. */
struct package_viewer {
	int64_t account_id; /* 0: anonymous */
	int64_t token_id;   /* 0: none */
	bool site_admin;    /* sees every repository */
};

int await_repository_visible(struct metadb *db, struct package_viewer viewer,
			     int64_t repository_id) MUST_CHECK; /* 1 or 0 */

struct package_part {
	int64_t offset;
	int64_t limit;
	struct package_viewer viewer; /* for the lists of repositories */
};

/* `effective` is false if the account is no member and the package is not public. */
int await_package_people(struct metadb *db, struct arena *a, int64_t package_id,
			 struct package_part part, struct db_page *out) MUST_CHECK;
int await_package_teams(struct metadb *db, struct arena *a, int64_t package_id,
			struct package_part part, struct db_page *out) MUST_CHECK;
int await_package_actions(struct metadb *db, struct arena *a, int64_t package_id,
			  struct package_part part, struct db_page *out) MUST_CHECK;
int await_package_codespaces(struct metadb *db, struct arena *a, int64_t package_id,
			     struct package_part part, struct db_page *out) MUST_CHECK;
int await_package_aliases(struct metadb *db, struct arena *a, int64_t package_id,
			  struct package_part part, struct db_page *out) MUST_CHECK;
