/* The rows of objects that another registry wrote, and that are used in place. */
#pragma once

#include "metadb/core/metadb.h"
#include "proto/model/digest.h"
#include "proto/model/name.h"

enum adoption {
	ADOPTION_CREATED,  /* the object is now a cold blob of the package */
	ADOPTION_LINKED,   /* the blob existed, and the package now has it */
	ADOPTION_REFUSED,  /* the blob cannot be used without its bytes; nothing has changed */
	ADOPTION_NO_OWNER, /* the account does not exist, or is a robot or a cache */
};

struct adopted_blob {
	struct actor who;
	int64_t package_id; /* 0: find or create `package` */
	struct repository_name package;
	struct digest digest;
	int64_t size;
};

/*
 * Returns an enum adoption. `key` is absolute. With `needs_object`, an existing blob is linked
 * only if it has a stored object. ERR_DENIED: the quota is exhausted.
 */
int await_object_adopt(struct metadb *db, const struct adopted_blob *blob, const char *key,
		       bool needs_object) MUST_CHECK;

/* Allows the deletion of all adopted objects, and counts them. */
int await_objects_own(struct metadb *db, int64_t *count) MUST_CHECK;
