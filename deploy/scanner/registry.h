/*
 * Requests below /api/v3/scanner/. Redirects are not followed and no proxy is used, so the
 * token reaches no other server.
 */
#pragma once

#include <jansson.h>

#include "proto/base/arena.h"

struct registry_request {
	const char *method, *path;
	const char *body; /* JSON, or NULL */
	/*
	 * If it is set, this gets the body of a successful response, and empty pieces while no
	 * data arrives. It may send other requests. A negative result aborts the transfer.
	 */
	int (*receive)(void *context, const char *data, size_t len);
	void *context;
};

struct registry_response {
	long status;	     /* 0: no complete response */
	json_t *json;	     /* the body, or NULL; belongs to the arena */
	const char *message; /* describes the error, unless the status is 2xx */
};

/* Reads the token and the CA file. Errors are reported with settings_wrong(). */
void registry_check_settings(void);
struct registry_response registry_send(struct arena *a, const struct registry_request *request);
/* May the same request succeed later? */
bool registry_is_unavailable(const struct registry_response *response);
void registry_close(void);
