/*
 * Requests to a provider's token endpoint (RFC 6749, 3.2), with an authorization code or a
 * refresh token.
 */
#pragma once

#include "proto/oidc/fetch.h"

#define REFRESH_TOKEN_MAX (16 * 1024)

struct token_endpoint {
	const char *url;
	const char *client_id;
	const char *client_secret; /* "": a public client */
	bool secret_in_form;	   /* otherwise it is sent with Basic authentication */
	int64_t timeout_ms;
};

/* The strings are in the arena. */
struct endpoint_response {
	int status;
	const char *error;	    /* an error code that is safe to show, or "" */
	char description[400];	    /* the first line of the provider's message, escaped */
	bool limited;		    /* the error is a rate limit */
	int64_t retry_after;	    /* seconds; negative: not given */
	const char *id_token;	    /* NULL: none */
	const char *access_token;   /* NULL: none */
	const char *refresh_token;  /* NULL: none */
	int32_t refresh_expires_in; /* seconds, as Keycloak reports them; 0: unknown */
	bool granted;		    /* a success with at least one token */
};

/* `grant` is the form-encoded grant. Returns ERR_UNAVAILABLE for a timeout or a status from
 * 500, with the reason in the log; *out is set then too, with the status 0 for no response. */
int await_token_endpoint(struct outgoing *client, struct arena *a,
			 const struct token_endpoint *endpoint, const char *grant,
			 struct endpoint_response *out) MUST_CHECK;

/* A pure function that accepts any body. */
struct endpoint_response endpoint_response_parse(struct arena *a, int status,
						 struct slice body);

/* Whether the provider refused the user's grant, as opposed to the client or the request. */
bool endpoint_refused_grant(const struct endpoint_response *r);
