/*
 * Second sites, and the pause of cleanup while pull counts may be incomplete. See
 * operations/sites.sql. Result codes: metadb/core/metadb.h.
 */
#pragma once

#include <jansson.h>

#include "metadb/core/metadb.h"

struct pulls_report {
	int64_t source; /* as in await_downloads_append() */
	const char *name;
	const char *site; /* "": the first */
	int64_t until_ms; /* all earlier counts are stored; by the server's clock, 0: now */
	bool lost;	  /* counts were dropped since the last report */
	bool exiting;
};

/*
 * Reports for a gateway worker, and registers its site. *server_ms receives the server's Unix
 * time, or 0 if the database is read-only and has stored nothing.
 */
int await_pulls_report(struct metadb *db, const struct pulls_report *report,
		       int64_t *server_ms) MUST_CHECK;

/* For keepers: starts and ends the pauses that silent workers cause. */
int await_pull_reporters_check(struct metadb *db) MUST_CHECK;

/* Sets `cleanup_pause` in the object to a value of the OpenAPI schema `CleanupPause`. */
int await_cleanup_pause_into(struct metadb *db, json_t *object) MUST_CHECK;

/* Rows of the OpenAPI schema `Site`, which the arena owns. */
int await_site_list(struct metadb *db, struct arena *a, json_t **rows) MUST_CHECK;
/* ERR_NOT_FOUND. */
int await_site_delete(struct metadb *db, const struct actor *who, const char *name) MUST_CHECK;
