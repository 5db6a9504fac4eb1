/* Signers and attachments. Documents are JSON text. Result codes: metadb/core/metadb.h. */
#pragma once

#include "metadb/core/metadb.h"
#include "proto/model/digest.h"

/* An array of all signers of the account, by name. */
struct signer_page {
	const char *json; /* an array; it can have megabytes */
	int64_t total;
};
int await_signers(struct metadb *db, struct arena *a, int64_t account_id, int64_t skip,
		  int64_t max, struct signer_page *out) MUST_CHECK;
int await_signer(struct metadb *db, struct arena *a, int64_t account_id, const char *name,
		 const char **out) MUST_CHECK;

struct signer_stored {
	bool created;
	const char *document;
};

/* ERR_CONFLICT: the account has 20 other signers. ERR_PRECONDITION: it needs a source. */
int await_signer_put(struct metadb *db, struct arena *a, const struct actor *who,
		     int64_t account_id, const char *name, const char *document,
		     struct signer_stored *out) MUST_CHECK;
/* *used_by is "" if the signer was removed, or else the owner or package whose policy names it.
 */
int await_signer_remove(struct metadb *db, struct arena *a, const struct actor *who,
			int64_t account_id, const char *name, const char **used_by) MUST_CHECK;

/*
 * Stores up to `most` IDs above `after` of the versions that are attached to a digest, as
 * referrers or by tags, and returns their number. *next is the cursor, or 0 at the end.
 */
int await_versions_attached_to(struct metadb *db, struct arena *a, int64_t package_id,
			       const struct digest *subject, int64_t after, int most,
			       int64_t *ids, int64_t *next) MUST_CHECK;
