/* The packages of deleted accounts, for site admins. See images/orphans.sql. */
#pragma once

#include "metadb/packages/package_list.h"

/*
 * A page of rows of the OpenAPI schema OrphanedPackage. Unless `login` is NULL, only those of
 * the deleted accounts that had it. *at is the position, as in await_deleted_packages().
 */
int await_orphan_list(struct metadb *db, struct arena *a, const char *login, int64_t most,
		      json_t **out, struct package_cursor *at) MUST_CHECK;

struct orphan_target {
	const char *login;
	const char *name; /* valid; NULL keeps the package's name */
	bool force;	  /* even if the restore ends a block */
};

/* 0, an enum settings_refusal, ERR_NOT_FOUND, or ERR_DENIED if a quota would be exceeded. */
int await_orphan_restore(struct metadb *db, const struct actor *who, int64_t package_id,
			 const struct orphan_target *target) MUST_CHECK;
/* ERR_NOT_FOUND unless the package is orphaned; ERR_FIXED_TAG if a protection refuses. */
int await_orphan_purge(struct metadb *db, const struct actor *who, int64_t package_id,
		       bool force) MUST_CHECK;
