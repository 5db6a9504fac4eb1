/*
 * Versions of a package: its manifests, as the REST API shows them. A version keeps its id when
 * it is deleted and restored. Result codes: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/accounts/repositories.h"
#include "metadb/core/metadb.h"
#include "metadb/packages/downloads.h"
#include "metadb/packages/package_detail.h"
#include "proto/model/digest.h"
#include "proto/model/media.h"

/* The kind of a version, decided by the manifest and by some tags. */
enum version_variety {
	VERSION_IMAGE = 1,
	VERSION_INDEX,
	VERSION_ARTIFACT,    /* neither a runnable image nor one of the next two */
	VERSION_ATTESTATION, /* in-toto, a Sigstore bundle, or an attached SBOM */
	VERSION_SIGNATURE,   /* of cosign or Notary */
};

struct version {
	int64_t id;
	struct digest digest;
	enum version_variety variety;
	const char *platform; /* os/architecture[/variant], "" if unknown */
	const char *os;	      /* {"os.version", "os.features"} as JSON, or NULL */
	/* Of an index: the platforms of its images, at most 100, as a JSON
	 * array of [platform, os as above or null, bytes of the blobs or null]; otherwise NULL.
	 */
	const char *platforms;
	const char *media_type;	   /* texts live in the arena */
	const char *artifact_type; /* "" for none, as below */
	int64_t size;		   /* bytes of the manifest itself */
	/* Bytes of its blobs; of an index: of the blobs of all its manifests. `unique`: of
	 * those that no other version of the package has. -1: more than 256 manifests, not
	 * computed. */
	int64_t compressed;
	int64_t unique;
	int64_t missing; /* in a cache: of blobs that have not been fetched yet */
	bool has_subject;
	struct digest subject;
	int64_t created_at;
	int64_t updated_at; /* when it was last tagged, or deleted */
	struct person_brief pushed_by, deleted_by;
	int64_t deleted_at; /* 0: live. With parents: its deletion is deferred
			       (metadb/packages/version_deletes.h) */
	const char *description;
	const char *license;
	/* JSON arrays of texts, at most VERSION_TEXTS_MAX. tags: the newest ones, or those that
	 * a deleted version had; parents: digests of live indexes that need it. */
	const char *tags;
	const char *parents;
	const char *immutable_tags;
	bool deferred;
	bool is_signed,
		has_sbom; /* see version_marks() in schema/functions/version_facts.sql */
	struct downloads downloads;
};
#define VERSION_TEXTS_MAX 1000

struct version_list {
	struct version *version; /* in the arena */
	size_t count;
};

enum version_tagged { TAGGED_ANY, TAGGED_YES, TAGGED_NO };

/* Which versions, newest first: the live ones, or the deleted ones that can be restored. */
struct version_filter {
	int64_t package_id;
	bool deleted;
	unsigned kinds; /* bits 1 << enum version_variety; 0: all */
	enum version_tagged tagged;
};

/* Numbered pages count so far, and with a filter they examine at most so many versions before a
 * page may be short. */
#define VERSION_COUNT_EXACT 10000
#define VERSION_SCAN_MAX    2000 /* the same, for a page of await_version_page() */

/*
 * A numbered page. *total: of all pages, never too low, and exact for most lists.
 * With a filter, pages after the newest VERSION_COUNT_EXACT versions examine only as many as a
 * page can hold, so they may be short or empty. Cost: the versions up to the end of the page.
 */
int await_version_list(struct metadb *db, struct arena *a, const struct version_filter *f,
		       const struct list_part *part, struct version_list *out,
		       int64_t *total) MUST_CHECK;
/*
 * At most `most` versions with an id less than `before` (0: from the newest on). *next:
 * `before` of the next page, 0: there is none. At most VERSION_SCAN_MAX versions are examined:
 * with a filter a page may be short or empty although more follow.
 */
int await_version_page(struct metadb *db, struct arena *a, const struct version_filter *f,
		       int64_t before, int64_t most, struct version_list *out,
		       int64_t *next) MUST_CHECK;
/* The live version with that tag, or (tag NULL) with that digest: one or none. */
int await_version_resolve(struct metadb *db, struct arena *a, int64_t package_id,
			  const char *tag, const struct digest *digest,
			  struct version_list *out) MUST_CHECK;
/* Those with these ids, in this order, which the caller knows to be the package's. texts: at
 * most so many of their tags and parents. */
int await_versions_with_ids(struct metadb *db, struct arena *a, const int64_t *id, size_t ids,
			    int texts, struct version_list *out) MUST_CHECK;
/* The first `most` signatures, SBOMs and other versions that are attached to a version, by the
 * referrers API or by cosign's tags. */
int await_version_attachments(struct metadb *db, struct arena *a, int64_t id, int most,
			      struct version_list *out) MUST_CHECK;
/* A version that an index lists, with its digest. */
struct version_child {
	int64_t id;
	struct digest digest;
};
/* All that are in the package, the newest first; none, if there is no such index. */
int await_version_children(struct metadb *db, struct arena *a, int64_t package_id,
			   const struct digest *index, struct version_child **out,
			   size_t *count) MUST_CHECK;
/* A live version; ERR_NOT_FOUND, also if it belongs to another package. */
int await_version_find(struct metadb *db, struct arena *a, int64_t package_id, int64_t id,
		       struct version *out) MUST_CHECK;
