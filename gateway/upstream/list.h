/* The paged lists of other registries: repositories, tags and referrers. */
#pragma once

#include <jansson.h>

#include "gateway/upstream/upstream.h"

#define UPSTREAM_LIST_MAX 100000 /* entries */

struct upstream_list {
	/* `path` has no query: "_catalog", "tags/list" or "referrers/DIGEST". */
	struct upstream_request request;
	const char *key;  /* the member that has the entries */
	const char *last; /* asks for the names after this one; NULL: for all */
	/* Receives each page's array, which may be NULL, in a temporary arena. Any result other
	 * than 0 ends the list and is returned. */
	int (*await_page)(struct arena *a, const json_t *items, void *arg);
	void *arg;

	bool anonymous; /* result: some page was requested without the login */
};

/*
 * Reads all pages, in the registry's order. *out is the last response, and lives as long as
 * `a`. If the registry refuses the first page, the result is 0 and *out has the 4xx status.
 * Otherwise a result of 0 means that the list is complete, and the status is 200.
 */
int await_upstream_list(struct worker *w, struct arena *a, struct upstream_list *list,
			struct upstream_response **out) MUST_CHECK;

/*
 * Parses a JSON object whose member `key` is an array, null or absent. Other members that are
 * arrays or objects are emptied first, because gcr.io adds one with several values for each
 * digest. It modifies `text`. Returns 0, or ERR_SYNTAX. Any thread.
 */
int upstream_page_parse(struct arena *a, char *text, size_t len, const char *key,
			json_t **out) MUST_CHECK;
