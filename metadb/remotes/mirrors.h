/*
 * Mirrors: the registry hosts for which this registry serves unchanged image names. Result
 * codes: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/query.h"

#define MIRRORS_MAX 100

struct mirror {
	const char *host;	  /* as in image names, such as docker.io */
	const char *organization; /* NULL: this registry's own packages */
	int64_t organization_id;
	bool organization_deleted;
	const char *server_name; /* NULL: none */
};

struct mirror_list {
	const struct mirror *item; /* ordered by host */
	size_t count;
	int64_t stamp; /* changes with the list */
};

/*
 * Whether the client has put the mirror's organization before the name itself, as containerd
 * does with override_path. These registries have no names without a slash, so ORG/NAME is one
 * of their own names.
 */
bool mirror_has_organization(const struct mirror *m, const char *name);

/* A page of all mirrors, or of the one for `host` unless that is NULL. */
int await_mirror_list(struct metadb *db, struct arena *a, const char *host, int64_t offset,
		      int64_t limit, struct db_page *out) MUST_CHECK;

/*
 * The list as of the last poll of the cluster map. It runs a statement only after a change. On
 * error, *out is the previous list. It is not valid after a wait.
 */
int await_mirror_list_cached(struct metadb *db, struct mirror_list *out) MUST_CHECK;

/* Returns 1 if the account is a cache whose URL has this host, 0 if not, or an error. */
int await_is_cache_of(struct metadb *db, const char *login, const char *host) MUST_CHECK;

/* Finds the caches of this host that have the package. Each row has its `full_name`. */
int await_cached_packages(struct metadb *db, struct arena *a, const char *host,
			  const char *name, json_t **rows) MUST_CHECK;

enum mirror_result {
	MIRROR_STORED,
	MIRROR_NO_ORGANIZATION,
	MIRROR_SERVER_NAME_TAKEN,
	MIRROR_TOO_MANY,
	MIRROR_HOST_IS_ORGANIZATION,
	MIRROR_SERVER_NAME_IS_ORGANIZATION,
};

/* Creates or replaces a mirror. Returns an enum mirror_result, or an error. */
int await_mirror_set(struct metadb *db, const struct actor *who, const char *host,
		     const char *organization, const char *server_name) MUST_CHECK;
/* ERR_NOT_FOUND: there is no such mirror. */
int await_mirror_delete(struct metadb *db, const struct actor *who,
			const char *host) MUST_CHECK;
