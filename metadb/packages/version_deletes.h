/*
 * Deleting versions of a package by their id, and restoring them until the
 * keeper's restore window is over. Result codes: metadb/core/metadb.h.
 *
 * The deletion of a version that a live index needs is deferred: the version disappears from
 * lists and loses its tags, but clients that pull the index still get it. It is deleted in the
 * same transaction as the last such index. Signatures and other referrers of a deleted version
 * stay, unless VERSION_CASCADE deletes them as well.
 *
 * A tagged or held image needs its referrers too. Only VERSION_REVOKE deletes such a referrer
 * before its subject; VERSION_CASCADE defers it. A hold likewise defers the deletion of an
 * untagged version. Other protections refuse it: see metadb/retention/protections.h.
 */
#pragma once

#include "metadb/core/metadb.h"
#include "proto/model/digest.h"

/* What happens to live indexes that need the version. */
enum version_mode {
	VERSION_DEFER = 0,   /* it waits for them */
	VERSION_REFUSE = 1,  /* they keep it: nothing is deleted, ERR_CONFLICT */
	VERSION_CASCADE = 2, /* they are deleted as well, with all their referrers and those of
				the version */
	VERSION_REVOKE = 3,  /* like VERSION_REFUSE, but a referrer is not protected */
	VERSION_DEFER_UNLISTED = 4, /* they keep it, but it waits for a subject or a hold */
};

struct version_removal {
	int64_t package_id;
	int64_t id;
	enum version_mode mode;
	bool force;   /* also the last tagged version, and a held or protected one */
	bool dry_run; /* changes nothing, only answers the effects; versions in `assume_deleted`
			 then count as deleted */
	const int64_t *assume_deleted;
	size_t assume_deleted_count;
};

struct version_effect {
	enum {
		EFFECT_DELETED = 1,
		EFFECT_DEFERRED = 2,
		EFFECT_NEEDS = 3,    /* a live index that needs it */
		EFFECT_ABOUT = 4,    /* a referrer of a deleted version, which stays */
		EFFECT_PROTECTS = 5, /* the image that needs it as a referrer */
		EFFECT_HELD = 6,     /* the version itself, which waits for a hold */
	} what;
	int64_t id;
	struct digest digest;
	const char *tags; /* JSON array of texts, at most 1000: its tags, or those that it has
			     lost */
};

struct version_effects {
	struct version_effect *effect; /* in the arena; newest first within each kind */
	size_t count;
};

/*
 * 0; ERR_NOT_FOUND, also for one that is deferred and VERSION_DEFER; ERR_CONFLICT:
 * VERSION_REFUSE and live indexes need it, which are in *out; VERSION_LAST: no tagged version
 * would be left (tags of signatures and referrers do not count), unless `anyway`; VERSION_MANY:
 * a cascade of more than VERSION_EFFECTS_MAX.
 */
#define VERSION_LAST	    1
#define VERSION_MANY	    2
#define VERSION_EFFECTS_MAX 1000
int await_version_remove(struct metadb *db, struct arena *a, const struct actor *who,
			 const struct version_removal *removal,
			 struct version_effects *out) MUST_CHECK;

/*
 * Restores a deleted or deferred version with its children, the attachments that were deleted
 * with it or later, and its tags that point nowhere else now. ERR_NOT_FOUND.
 */
int await_version_restore(struct metadb *db, const struct actor *who, int64_t package_id,
			  int64_t id) MUST_CHECK;

/*
 * Deletes a deleted version for good: it cannot be restored, and the collector takes it at
 * once. ERR_NOT_FOUND; ERR_DENIED: the actor does not own the namespace; ERR_CONFLICT: an index
 * that is live or can be restored needs it, *needed_by; ERR_PRECONDITION: it is deferred for a
 * subject or a hold.
 */
int await_version_purge(struct metadb *db, const struct actor *who, int64_t package_id,
			int64_t id, bool force, struct digest *needed_by) MUST_CHECK;
