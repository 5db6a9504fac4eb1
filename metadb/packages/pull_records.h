/* Who pulled which version: see images/pull_records.sql. */
#pragma once

#include <jansson.h>

#include "metadb/core/metadb.h"
#include "proto/model/digest.h"

/* A worker's report. It can be sent again, and counts once. */
struct pull_batch {
	int64_t source, number;
	int64_t since_ms, until_ms; /* of clock_now_ms() */
	char *records;		    /* a JSON array, or NULL */
	const char *gap;	    /* why pulls are missing from it, or NULL */
	bool exiting;
};

/* ERR_UNAVAILABLE: the database cannot take it now. */
int await_pull_records_append(struct metadb *db, const struct pull_batch *b) MUST_CHECK;
/* These return 1 if more work may remain. */
int await_pull_records_aggregate(struct metadb *db) MUST_CHECK;
int await_pull_records_expire(struct metadb *db, int days) MUST_CHECK;

/* The arguments of pull_records_search(). */
struct pull_query {
	int64_t namespace_id, package_id;
	const char *owner, *name;
	const struct digest *digest;
	const char *login, *token_hint;
	int64_t from, to; /* Unix times */
	bool totals;
	int64_t at;
	const char *word;
	int32_t limit;
	int64_t viewer_id, token_id; /* viewer 0: nothing is redacted */
};

int await_pull_records_page(struct metadb *db, struct arena *a, const struct pull_query *q,
			    json_t **row) MUST_CHECK;
