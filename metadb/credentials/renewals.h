/* The queue of sign-ins that the keeper renews; see identity/renewals.sql. */
#pragma once

#include "metadb/core/metadb.h"

/* What an interactive sign-in leaves for its renewals. */
struct renewal_grant {
	const char
		*refresh_token; /* in plain text; "": none; NULL: the issuer does not renew */
	int32_t expires_in;	/* in seconds; 0: unknown */
	const char *subject;	/* the claim `sub` */
	const char *token_url;
	bool secret_in_form;
};

/* A claimed renewal. The two secrets are in their stored form. */
struct renewal {
	int64_t id;
	int64_t issuer_id;
	const char *refresh_token; /* "": there is none, or the renewal limit is reached */
	const char *subject;
	const char *token_url;
	bool secret_in_form;
	const char *issuer_url;
	const char *client_id;
	const char *client_secret;
	const char *groups_claim;
	const char *scopes;
};

enum renewal_outcome {
	RENEWAL_RENEWED,
	RENEWAL_REFUSED, /* ends the sign-in */
	RENEWAL_FAILED,	 /* is retried */
	RENEWAL_SKIPPED, /* there was no refresh token to use */
};

struct renewal_result {
	enum renewal_outcome outcome;
	const char *detail;	   /* why it was refused or failed */
	const char *refresh_token; /* in plain text; NULL keeps the stored one */
	int32_t expires_in;	   /* of the refresh token, in seconds; 0: unknown */
	const char **groups;	   /* NULL: unknown */
	size_t group_count;
};

/* `busy` has the issuer of each request in progress. Returns the number of claims in *out,
 * which is at most `most`, or an error. */
int await_renewals_claim(struct metadb *db, struct arena *a, const int64_t *busy,
			 size_t busy_count, int32_t per_issuer, int32_t most,
			 struct renewal **out) MUST_CHECK;
/* May be repeated after an error. */
int await_renewal_finish(struct metadb *db, struct arena *a, int64_t id,
			 const struct renewal_result *result) MUST_CHECK;
