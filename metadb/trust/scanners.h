/*
 * Scanners and their tokens. A token is `phs_` and 40 letters or digits; only its hash is
 * stored. The prefix keeps it from ever being parsed as the token of an account.
 */
#pragma once

#include "metadb/core/modes.h"

#define SCANNER_TOKEN_PREFIX "phs_"
#define SCANNER_NAME_MAX     63
#define SCANNERS_MAX	     100

bool scanner_name_valid(const char *name);
bool scanner_token_valid(const char *token);
const char *scanner_token_generate(struct arena *a);

enum scanner_result {
	SCANNER_CREATED = 0,
	SCANNER_EXISTED = 1, /* it had this token, or its token was replaced */
	SCANNER_NAME_TAKEN = 2,
	SCANNER_TOKEN_TAKEN = 3,
	SCANNER_TOO_MANY = 4,
};

/* The name and the token must be valid. Returns an enum scanner_result, or an error. */
int await_scanner_register(struct metadb *db, const struct actor *who, const char *name,
			   const char *token, bool replace, int64_t *id) MUST_CHECK;
/* Returns ERR_NOT_FOUND if there is no such scanner. */
int await_scanner_delete(struct metadb *db, const struct actor *who, int64_t id) MUST_CHECK;
/* The scanners and the state of their queue, as JSON. */
int await_scanner_list(struct metadb *db, struct arena *a, int64_t lease_ms, int64_t stale_ms,
		       const char **json) MUST_CHECK;

struct scanner_caller {
	int64_t id;
	const char *name;
	enum registry_mode mode;
};

/* Returns ERR_NOT_FOUND if no scanner has this token. */
int await_scanner_authenticate(struct metadb *db, struct arena *a, const char *token,
			       struct scanner_caller *out) MUST_CHECK;

/* Updates the keeper's gauges every few seconds. Sends no statement unless `any_scanner`. */
int await_scan_gauges_update(struct metadb *db, bool any_scanner) MUST_CHECK;
