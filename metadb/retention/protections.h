/*
 * Explains why a deletion was refused. Every deletion and purge passes one check in the
 * database (images/protections.sql), and returns ERR_FIXED_TAG for an immutable tag.
 * Unless its `force` is set, it also does so for a protected tag or a hold.
 */
#pragma once

#include <jansson.h>

#include "metadb/core/metadb.h"
#include "proto/model/digest.h"

/* All packages of an account, or a package, or one version or tag of that package. */
struct deletion_target {
	int64_t account_id, package_id, version_id;
	const struct digest *digest; /* instead of version_id */
	const char *tag;
	bool cascade; /* with the indexes and referrers of the version */
};

/*
 * The row has `kind` (immutable, protected or held) and `tag`. For an account it has `package`
 * if the actor may read that. Each is null if the protection has ended since.
 */
int await_deletion_refusal(struct metadb *db, struct arena *a, const struct actor *who,
			   const struct deletion_target *target, json_t **row) MUST_CHECK;
