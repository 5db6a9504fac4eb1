/*
 * Packages: NAMESPACE/NAME, private from birth, visible once they have a manifest.
 *
 * A package row is made by the first upload or manifest of somebody who may create it
 * (metadb/registry/uploads.h, metadb/registry/manifests.h); who pushes the first manifest is
 * its publisher and gets the role admin. Result codes: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/metadb.h"
#include "proto/model/access.h"

/*
 * The package that a push goes to, as await_authorize() found it. The push is refused with
 * ERR_CONFLICT if the package has moved or somebody else has published it since, and with
 * ERR_STALE_RIGHTS if rights have changed since `snapshot`: authorize again.
 */
struct auth_snapshot;
struct package_target {
	int64_t namespace_id; /* with a package_id, 0 accepts any owner and name */
	const char *name;     /* the part behind the namespace */
	int64_t package_id;   /* 0: make it; the caller has checked that the client may */
	bool published;	      /* permissions.published when the caller's rights were checked */
	/* The authorization is cached, and the statement checks it with this
	 * (metadb/registry/auth_cache.h); NULL: it was looked up for this request. */
	const struct auth_snapshot *snapshot;
};

struct package {
	int64_t id;
	int64_t namespace_id;
	const char *namespace;
	const char *name;
	enum visibility visibility;
	int64_t publisher_id; /* until it is published: the account that made the row */
	int64_t created_at;
	int64_t published_at; /* 0: not yet */
};

/* A page of a list of names. */
struct name_list {
	const char **name; /* in the arena */
	size_t count;
	bool more; /* others follow */
};
/*
 * The catalog of an account: packages that it may read with a token (0: without one), as
 * NAMESPACE/NAME in byte order, at most `limit` (≥ 0) after `last` ("": from the start).
 * account_id 0: the public ones. The cost depends on the limit and on the number of the
 * account's namespaces, teams and repositories, not on the number of packages.
 */
int await_catalog_list(struct metadb *db, struct arena *a, int64_t account_id, int64_t token_id,
		       const char *last, size_t limit, struct name_list *out) MUST_CHECK;

/* One package, published or not; ERR_NOT_FOUND. Texts live in the arena. */
int await_package_get(struct metadb *db, struct arena *a, int64_t package_id,
		      struct package *out) MUST_CHECK;

/*
 * Deletes the whole package, for everybody at once. It can be restored unchanged until the
 * keeper's restore window is over. ERR_NOT_FOUND: there is none, or it is deleted
 * already; ERR_UNAVAILABLE also from a server that was not adopted after a restore.
 */
int await_package_delete(struct metadb *db, const struct actor *who, int64_t package_id,
			 bool force) MUST_CHECK;
/* Restores a package with all its tags and manifests; a push of its name that has made no
 * package yet is cancelled. ERR_NOT_FOUND: there is nothing to restore (any more), or the
 * account is gone; ERR_CONFLICT: another package has its name now, or keeps it as an alias. */
int await_package_restore(struct metadb *db, const struct actor *who,
			  int64_t package_id) MUST_CHECK;
/* The name of a deleted package, if an alias reserves it; otherwise ERR_NOT_FOUND. */
int await_package_restore_alias(struct metadb *db, struct arena *a, int64_t package_id,
				const char **name) MUST_CHECK;

/*
 * Deletes a deleted package for good: it cannot be restored, and the collector takes it at
 * once. ERR_NOT_FOUND: there is nothing to restore; ERR_DENIED: the actor does not own the
 * namespace.
 */
int await_package_purge(struct metadb *db, const struct actor *who, int64_t package_id,
			bool force) MUST_CHECK;

/*
 * The package of that name that was deleted last and can be restored, and the account's role on
 * it with that token. ERR_NOT_FOUND.
 */
int await_package_deleted(struct metadb *db, int64_t account_id, int64_t token_id,
			  int64_t namespace_id, const char *name, int64_t *package_id,
			  enum role *role) MUST_CHECK;
