/* Brings the stored secrets to the active key, or to plain text if no key is active. */
#pragma once

#include "metadb/core/metadb.h"

#define SECRETS_LISTED_MAX 20

/* The secrets that a scan found in another form than the active one. */
struct secrets_scan {
	int64_t pending;    /* this process can convert them */
	int64_t unreadable; /* it cannot decrypt them */
	/* The first of the unreadable ones, such as "secret of webhook 7". */
	char listed[SECRETS_LISTED_MAX][64];
	/* For each of those that is a two-factor secret, its account; otherwise 0. */
	int64_t accounts[SECRETS_LISTED_MAX];
};

enum secrets_action {
	SECRETS_COUNT,
	SECRETS_ENCRYPT, /* converts the pending secrets if a key is active */
	SECRETS_DECRYPT, /* converts them if none is */
};

/* Never changes an unreadable secret. Returns -ENOKEY if this process lacks the active key. */
int await_secrets_scan(struct metadb *db, enum secrets_action action,
		       struct secrets_scan *out) MUST_CHECK;
