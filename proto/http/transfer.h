/*
 * Sends one HTTP request and blocks until it ends. The caller owns the libcurl handle, and sets
 * its timeouts, redirects, proxy and CAs, which differ for each kind of server.
 */
#pragma once

#include <curl/curl.h>

#include "proto/base/arena.h"

struct transfer_request {
	const char *method; /* NULL: GET, or POST if there is a body */
	const char *url, *body;
	const struct curl_slist *headers;
	size_t response_max; /* a larger head or body causes CURLE_WRITE_ERROR */
	/*
	 * Both are optional, and abort the transfer with a negative result. `receive` consumes
	 * the body of a 200 response, of any size, and gets empty pieces while no data arrives.
	 * Without it, `poll` is called at least about once a second.
	 */
	int (*receive)(void *context, const char *data, size_t len);
	int (*poll)(void *context);
	void *context;
};

struct transfer_result {
	CURLcode code;
	const char *error;	 /* NULL if the response is complete */
	long status;		 /* 0 after an error */
	struct slice head, body; /* in the arena, each followed by a NUL */
};

struct transfer_result transfer_run(struct arena *a, CURL *curl,
				    const struct transfer_request *request);
/* A header of the last response, or NULL. */
const char *transfer_header(struct arena *a, CURL *curl, const char *name);
/* Trusts these certificates for servers, and no others. Returns false if libcurl cannot. */
bool transfer_trust_only(CURL *curl, struct slice pem);
