/* The state of a forge client, shared by the files fetch*.c. */
#pragma once

#include "metadb/forges/client/fetch.h"

#define LINK_MAX 4096
#define ETAG_MAX 256

/* For fetch_open_interactive(). Each of a page's 100 teams repeats its organization. */
#define INTERACTIVE_BYTES_MAX  (1024 * 1024)
#define INTERACTIVE_VALUES_MAX 30000
#define INTERACTIVE_PAGES_MAX  10

/* The status and headers of a response. */
struct response {
	char next[LINK_MAX]; /* URL of the next page, "" for none */
	char etag[ETAG_MAX];
	long wait;    /* Retry-After in seconds; −1: absent */
	long total;   /* elements on all pages; −1: absent */
	long reset;   /* when the rate limit resets, in Unix time; 0: absent */
	bool spent;   /* no requests remain until then */
	bool partial; /* results that need SSO authorization were omitted */
	bool has_scopes, repo_scope;
	bool limited;	   /* it is a rate limit error */
	long status;	   /* 0: no response */
	char message[320]; /* fetch_message() */
};

struct fetch {
	struct outgoing *outgoing;
	const char *networks;
	char *url;
	char *authorization; /* a header line, or NULL */
	const char *method;  /* NULL: GET */
	struct {
		char *key; /* NULL: the client has a fixed token */
		int64_t id, organization_id;
		int64_t settled_ms; /* until then, GitHub may not know the new token yet */
	} app;
	char why[1024];
	json_t *pages; /* cache by URL: etag, next, total, body, reading; may be NULL */
	json_int_t reading;
	size_t elements;
	size_t page_size; /* the smallest one requested, or seen on a page that has a next one
			   */
	int limits;	  /* rate limit errors since the last success */
	int broken;	  /* URLs of this read at which the status 500 or 504 has persisted */
	bool command;	  /* fetch_wait_for_limits() */
	bool interactive; /* fetch_open_interactive() */
	bool restricted;  /* fetch_token_restricted() */
	/* The current response: */
	struct response response;
	char *body;
	size_t len;
};

/* Sets the text of fetch_error() and returns `rc`. */
int fetch_fail(struct fetch *f, int rc, const char *fmt, ...) PRINTF_LIKE(3, 4);
/*
 * Sends a request, with retries. `etag` is that of the cached page, or "". Returns 200, 304 or
 * an error.
 */
int await_fetch_url(struct fetch *f, const char *url, const char *etag) MUST_CHECK;
/* Returns the body of a URL, fresh or cached, and sets f->response as if it were fresh. The
 * caller frees the body. */
int await_fetch_json(struct fetch *f, const char *url, json_t **out) MUST_CHECK;
/* Replaces the installation token of an App's client. */
int await_fetch_renew_token(struct fetch *f) MUST_CHECK;
