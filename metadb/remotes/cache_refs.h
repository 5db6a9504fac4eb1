/*
 * The lookups of caches, which all gateways share through the table remote_ref, and the
 * packages that remotes create (remotes/cache_manifests.sql). Result codes:
 * metadb/core/metadb.h.
 */
#pragma once

#include "metadb/remotes/remotes.h"
#include "proto/model/digest.h"

/* A claim is not renewed. If it expires first, a second gateway repeats the lookup. */
#define CACHE_CLAIM_MS 10000

struct cache_key {
	int64_t remote_id;
	const char *name;
	/* A tag, a digest, referrers/DIGEST, signatures/DIGEST or attestations/DIGEST. */
	const char *reference;
	bool anonymous;
};

/* The values are stored. */
enum cache_outcome {
	CACHE_PENDING,
	CACHE_UNCHANGED, /* upstream confirmed the stored manifest */
	CACHE_FETCHED,
	CACHE_ABSENT,	/* 404 */
	CACHE_DENIED,	/* 401 or 403 */
	CACHE_FAILED,	/* only reused for signatures and attestations */
	CACHE_UNSTORED, /* upstream has the manifest, but it was not stored */
};

struct cache_ref {
	enum cache_outcome outcome;
	const char *digest; /* of the manifest, or NULL */
	struct slice body;  /* the last list of referrers; empty: none */
	/* From CACHE_ABSENT to CACHE_FAILED, as in struct upstream_response. Otherwise why the
	 * tag differs from upstream's; NULL or empty if it does not. */
	const char *message;
	enum remote_state state;
	int retry_after;
	/* These are only read. */
	bool absent; /* of a stored image's signature tag: upstream's last response was 404 */
	bool has_previous; /* the tag has moved away from a version with a complete image */
};

struct cache_claim {
	enum {
		CLAIM_NOT_NEEDED, /* `ref` is valid */
		CLAIM_GRANTED,
		CLAIM_TAKEN,	 /* by another worker: try again with `lookups` */
		CLAIM_READ_ONLY, /* the database is not adopted, or the row was only read */
		CLAIM_PINNED,	 /* the stored tag is immutable */
	} verdict;
	struct cache_ref ref; /* the last result */
	int64_t valid_ms;     /* how long it may still be used, if positive */
	int64_t lookups;
	int64_t package_id; /* 0: none */
};

/*
 * `stored` is the digest that the tag points to here, or NULL. `seen` is -1 at first, and then
 * out->lookups of the first call, which accepts the result of the lookup that was running.
 */
int await_cache_ref_claim(struct metadb *db, struct arena *a, const struct cache_key *key,
			  const char *stored, int64_t seen, struct cache_claim *out) MUST_CHECK;

/* The same without a claim, for a lookup that stores nothing. */
int await_cache_ref_read(struct metadb *db, struct arena *a, const struct cache_key *key,
			 const char *stored, struct cache_claim *out) MUST_CHECK;

/* Records the result of a granted claim and releases it. */
int await_cache_ref_finish(struct metadb *db, const struct cache_key *key,
			   const struct cache_ref *ref) MUST_CHECK;

/* *count is positive if the tag was last confirmed under another URL than the cache has now.
 * key->anonymous is ignored. */
int await_cache_tag_former_urls(struct metadb *db, const struct cache_key *key,
				int64_t *count) MUST_CHECK;

/* What a tag's version lacks, compared with the previous version: see cache_tag_gaps(). */
struct cache_gap {
	struct digest previous;
	bool partial; /* the version has a complete image */
	bool is_blob; /* otherwise `missing` is a manifest */
	struct digest missing;
	const char *failure; /* why its download has just failed, or NULL */
};

/* key->anonymous is ignored. *rc receives the number of gaps, or an error. */
struct cache_gap *await_cache_tag_gaps(struct metadb *db, struct arena *a,
				       const struct cache_key *key, int64_t version_id,
				       int *rc);

/* See the functions of the same names in remotes/cache_delay.sql. Those that return
 * only a message return ERR_NOT_FOUND if there is none. */
int await_cache_tag_observe(struct metadb *db, struct arena *a, int64_t package_id,
			    const char *tag, const char *digest, const char *withdrawn,
			    const char **target, const char **message) MUST_CHECK;
struct former_tag {
	enum digest_algorithm algorithm;
	const char *media_type;
	struct slice bytes;
};
/* ERR_NOT_FOUND: the tag may point to `digest` at once. */
int await_cache_tag_recall(struct metadb *db, struct arena *a, int64_t package_id,
			   const char *tag, const char *digest,
			   struct former_tag *out) MUST_CHECK;
int await_cache_fetch_refusal(struct metadb *db, struct arena *a, int64_t owner_id,
			      int64_t package_id, const struct digest *digest,
			      const char **message) MUST_CHECK;
int await_cache_held_gap(struct metadb *db, struct arena *a, int64_t package_id,
			 const struct digest *digest, const char **message) MUST_CHECK;
/* *rc receives the number of digests, or an error. */
struct digest *await_cache_images_wanted(struct metadb *db, struct arena *a, int64_t package_id,
					 const char *tag, const struct digest *index, int *rc);
struct cached_tag {
	int64_t remote_id;
	const char *name; /* of the package, within the cache */
	int visibility;
	const char *previous, *waiting; /* digests; empty: none */
};
/* ERR_NOT_FOUND: no cache has stored this tag. */
int await_cache_tag_upstream(struct metadb *db, struct arena *a, int64_t package_id,
			     const char *tag, struct cached_tag *out) MUST_CHECK;
/* Returns 1 if upstream's tag has put the digest into the queue, 0, or an error code. */
int await_cache_tag_waits_for(struct metadb *db, int64_t package_id, const char *tag,
			      const char *digest) MUST_CHECK;
/* *digest is the tag's image afterward. ERR_NOT_FOUND: the tag cannot be returned. */
int await_cache_tag_revert(struct metadb *db, struct arena *a, const struct actor *who,
			   int64_t package_id, const char *tag, const char **digest) MUST_CHECK;

enum release_refusal {
	RELEASE_NOT_CACHED = 1,
	RELEASE_MISSING,
	RELEASE_NOTHING_WAITS,
	RELEASE_BLOCKED,
};

/* `digest` may be NULL. Returns 0, an enum release_refusal, or an error code. */
int await_cache_tag_release(struct metadb *db, const struct actor *who, int64_t package_id,
			    const char *tag, const char *digest) MUST_CHECK;

/* See remote_package() in SQL. ERR_DENIED: the package is not private. */
int await_remote_package_create(struct metadb *db, const struct remote *remote,
				const char *name, bool private, int64_t *package_id) MUST_CHECK;
