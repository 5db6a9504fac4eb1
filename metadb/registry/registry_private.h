/* Shared by the files of this room: kinds of lookup, rows of uploads, lists of names.
 * metadb/open.c uses the kinds as well. */
#pragma once

#include "metadb/core/metadb_private.h"

/* The kinds of lookup, each in its file. */
extern const struct batch_kind lookup_caller_kind;
extern const struct batch_kind lookup_imported_secret_kind;
extern const struct batch_kind lookup_manifest_bytes_kind;
extern const struct batch_kind lookup_chunks_kind;
extern const struct batch_kind lookup_quota_kind;

/* The batches of metadb/registry/lookup.h. */
struct lookups *lookups_new(void);
void lookups_free(struct lookups *all);

/* Runs the one statement, which answers names: one more than `limit` if others follow. */
struct name_list;
int await_name_list(struct pg_tx *tx, struct arena *a, size_t limit,
		    struct name_list *out) MUST_CHECK;
