/*
 * Answers for changes of a package's settings. A refusal says what is missing and who can
 * grant it.
 */
#pragma once

#include <jansson.h>

#include "gateway/request/request.h"
#include "metadb/packages/package_settings.h"
#include "proto/model/access.h"

/* The change, for the words of a refusal. */
struct settings_change {
	const char *doing;   /* "granting access", for the log */
	const char *field;   /* the wrong field of the body or the path */
	const char *subject; /* a login or a repository */
	const char
		*there; /* the account whose rules apply: the package's owner, or the new one */
	enum visibility visibility; /* the one that was asked for */
};

/* The message of a refusal that is about owners and visibility. */
const char *settings_words(struct request *rq, enum settings_refusal why,
			   const struct settings_change *c);

/*
 * `rc` is the result of a function of metadb/packages/package_settings.h. 0: the change is
 * done; otherwise the status of the answer. If the rights of the caller have changed meanwhile
 * they are looked up again, so that the refusal is the right one.
 */
int await_settings_end(struct request *rq, int rc, const struct settings_change *c) MUST_CHECK;

/* 403 for a "package" or "version" whose transfer or restore has failed with ERR_DENIED. */
int settings_refuse_quota(struct request *rq, const char *what, const char *owner);
/* 422 for a transfer or restore that has failed with SETTINGS_UNKNOWN. */
int settings_refuse_new_owner(struct request *rq);
