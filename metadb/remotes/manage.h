/*
 * Lists, creates, changes and deletes remotes for the REST API. Result codes:
 * metadb/core/metadb.h.
 */
#pragma once

#include <jansson.h>

#include "metadb/remotes/remotes.h"

/* Why a change was not made. The numbers are those of remote_set(). */
enum remote_refusal {
	REMOTE_NOT_OWNER = 1,
	REMOTE_UNKNOWN_TEAM,
	REMOTE_CHANGED_MEANWHILE,
	REMOTE_ACCOUNT_IS_CACHE,
	REMOTE_TOO_MANY,
	REMOTE_ACCOUNT_HAS_RULES,
	REMOTE_ACCOUNT_HAS_PACKAGES,
	REMOTE_LOGIN_TAKEN,
	REMOTE_VISIBILITY_FORBIDDEN,
};

struct remote_change {
	int64_t account_id;
	int64_t id, version; /* 0: create a remote */
	enum remote_mode mode;
	const json_t *fields; /* the validated REST fields, without the password */
	const char *password; /* in plain text; NULL: unchanged; "": none */
	bool take_over;	      /* the actor becomes the creator */
	/* Only for a new cache; NULL if not given. */
	const char
		*organization;	/* the login of an organization to create, if account_id is 0 */
	const char *visibility; /* the organization's new default visibility */
};

/* Lists an account's remotes, or (0) all. The row has `page`, as JSON text, and `total`. */
int await_remote_list(struct metadb *db, struct arena *a, int64_t account_id, int64_t offset,
		      int64_t limit, json_t **row) MUST_CHECK;
/* A remote as the REST API shows it, or ERR_NOT_FOUND. */
int await_remote_json(struct metadb *db, struct arena *a, int64_t id,
		      const char **json) MUST_CHECK;
/* An organization's cache in short form; "" if it has none or the viewer may not use it. */
int await_remote_cache_json(struct metadb *db, struct arena *a, int64_t account_id,
			    const struct actor *viewer, bool site_admin,
			    const char **json) MUST_CHECK;
/* Makes a cache check the tags of these packages, or (NULL) of all, at their next pull. */
int await_remote_cache_expire(struct metadb *db, int64_t id, const char *const *names,
			      size_t count) MUST_CHECK;
/* Returns 0 and sets change->id, an enum remote_refusal, or ERR_NOT_FOUND or -ENOKEY. */
int await_remote_set(struct metadb *db, struct arena *a, const struct actor *who,
		     struct remote_change *change) MUST_CHECK;
/*
 * Deletes a remote. ERR_CONFLICT: it is a cache that has packages, and `purge` is false. A
 * purge that is interrupted leaves the cache inactive, and can be repeated. ERR_PRECONDITION:
 * it is a cache that a mirror uses.
 */
int await_remote_delete(struct metadb *db, const struct actor *who, int64_t id, bool purge,
			bool force) MUST_CHECK;
