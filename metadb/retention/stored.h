/*
 * The stored retention documents of packages and accounts. An account's rules apply to all its
 * packages, in addition to their own. The database enforces immutable tags for every operation
 * (images/retention.sql), and a violation returns ERR_FIXED_TAG. Result codes:
 * metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/metadb.h"
#include "metadb/retention/rules.h"
#include "proto/model/digest.h"

/* Of a package, or (package_id 0) of an account. */
struct retention_owner {
	int64_t account_id;
	int64_t package_id;
};

/* The document as text (metadb/retention/rules.h), with all its members. */
int await_retention(struct metadb *db, struct arena *a, const struct retention_owner *of,
		    const char **document) MUST_CHECK;
/*
 * Stores a document. `fixed` is its fixed_tags, and `rest` its other members as an object.
 * ERR_NOT_FOUND: the owner no longer exists. ERR_CONFLICT: the actor is no longer an admin of
 * the package, or an account's rule omits its stored `packages`. ERR_PRECONDITION: `base` is
 * not NULL and differs from the stored document.
 */
int await_retention_set(struct metadb *db, const struct actor *who,
			const struct retention_owner *of, const struct retention_globs *fixed,
			const char *rest, const char *base) MUST_CHECK;

/*
 * Returns 1 if another document has deletion rules for the same images: for a package its
 * owner's, for an account that of any of its packages. Otherwise returns 0.
 */
int await_retention_other_rules(struct metadb *db, const struct retention_owner *of) MUST_CHECK;

/* The immutable tag that caused a request to be rejected. */
struct fixed_tag {
	const char *name; /* NULL: there is none, or no longer */
	const char *rule; /* the glob */
	bool of_package;  /* a rule of the package, not of the account */
	bool followed;	  /* otherwise: a rule of a former owner, not of the current one */
};
/*
 * Finds an immutable tag. With `names`, it finds one of those that points to a digest other
 * than `d` (to any digest if `d` is NULL). Without names, it finds one that points to `d`. With
 * neither, it finds any in the package.
 */
int await_immutable_tag_find(struct metadb *db, struct arena *a, int64_t package_id,
			     const char *const *names, size_t count, const struct digest *d,
			     struct fixed_tag *out) MUST_CHECK;
