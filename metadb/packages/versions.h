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

/* The names of enum version_variety. */
extern const char *const version_kinds[];

struct version {
	int64_t id;
	struct digest digest;
	const json_t *row; /* VERSION_COLUMNS in versions.c, like the rows of the lists */
};
#define VERSION_TEXTS_MAX 1000 /* tags, and parents, in one row */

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
 * A numbered page. The total is never too low, and exact for most lists.
 * With a filter, pages after the newest VERSION_COUNT_EXACT versions examine only as many as a
 * page can hold, so they may be short or empty. Cost: the versions up to the end of the page.
 */
int await_version_list(struct metadb *db, struct arena *a, const struct version_filter *f,
		       const struct list_part *part, struct db_page *out) MUST_CHECK;
/*
 * At most `most` versions with an id less than `before` (0: from the newest on). *next:
 * `before` of the next page, 0: there is none. At most VERSION_SCAN_MAX versions are examined:
 * with a filter a page may be short or empty although more follow.
 */
int await_version_page(struct metadb *db, struct arena *a, const struct version_filter *f,
		       int64_t before, int64_t most, json_t **out, int64_t *next) MUST_CHECK;
/* The live version with that tag, or (tag NULL) with that digest: one or none. */
int await_version_resolve(struct metadb *db, struct arena *a, int64_t package_id,
			  const char *tag, const struct digest *digest,
			  json_t **out) MUST_CHECK;
/* Those with these ids, in this order, which the caller knows to be the package's. */
int await_versions_with_ids(struct metadb *db, struct arena *a, const int64_t *id, size_t ids,
			    json_t **out) MUST_CHECK;
/* The newest versions with a digest or, if `labels` allows it, a commit. Either may be short.
 */
int await_versions_matching(struct metadb *db, struct arena *a, int64_t package_id,
			    const char *term, bool labels, int64_t most,
			    json_t **out) MUST_CHECK;
/* The same with only `_id` and the columns that a tag shows of its version. */
int await_version_facts(struct metadb *db, struct arena *a, const int64_t *id, size_t ids,
			json_t **out) MUST_CHECK;
/* The same with only `_digest` and the columns that an index shows of its manifests. */
int await_version_descriptions(struct metadb *db, struct arena *a, const int64_t *id,
			       size_t ids, json_t **out) MUST_CHECK;
/* The first `most` signatures, SBOMs and other versions that are attached to a version, by the
 * referrers API or by cosign's tags. */
int await_version_attachments(struct metadb *db, struct arena *a, int64_t id, int most,
			      json_t **out) MUST_CHECK;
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
