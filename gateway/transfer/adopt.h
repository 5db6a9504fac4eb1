/*
 * Uses the objects of CNCF distribution or Harbor as blobs, without copying them. `root` is
 * that registry's rootdirectory in our bucket. Only site administrators may name one, because
 * the package gets the object regardless of the other registry's permissions.
 */
#pragma once

#include "metadb/objects/adoption.h"

struct worker;

/* Returns NULL if objects can be adopted from `root`, or else what `root` must be. */
const char *adopt_check_root(const char *root);

/*
 * Checks that a valid `root` has any blob, since all layers would otherwise be copied. Returns
 * ERR_NOT_FOUND or an error of the bucket, and then sets *reason to a statement about `root`.
 */
int await_adopt_find_root(struct worker *w, struct arena *a, const char *root,
			  const char **reason) MUST_CHECK;

/*
 * Checks that the blob's object exists. A failure sets *reason.
 *
 *   ERR_NOT_FOUND     There is no such object.
 *   ERR_CONFLICT      It has another size, or distribution never stores such a blob there.
 *
 * Other errors are those of the bucket.
 */
int await_adopt_check(struct worker *w, struct arena *a, const char *root,
		      const struct adopted_blob *blob, const char **reason) MUST_CHECK;

/*
 * Also gives the package the blob. Returns an enum adoption, or an error as above. Errors of
 * await_object_adopt() leave *reason NULL.
 */
int await_adopt(struct worker *w, struct arena *a, const char *root,
		const struct adopted_blob *blob, const char **reason) MUST_CHECK;

/*
 * Calls found() for each manifest that the other registry has stored in a repository, whether
 * or not it has a tag. ERR_LIMIT: there are too many. A failure sets *reason.
 */
int await_adopt_list_manifests(struct worker *w, struct arena *a, const char *root,
			       const char *repository,
			       void (*found)(const struct digest *d, void *arg), void *arg,
			       const char **reason) MUST_CHECK;
