/*
 * Composes the single statement of a pull request from two parts. The first part yields the
 * package, by authorizing the caller or by validating a cached authorization. The second part
 * finds a manifest or a blob in that package. Each combination has its own batch.
 */
#pragma once

#include "metadb/core/metadb_private.h"
#include "metadb/registry/lookups.h"

enum lookup_source { PACKAGE_KNOWN, PACKAGE_AUTHORIZED, PACKAGE_CACHED, LOOKUP_SOURCES };

/* The first member of the source's own struct. */
struct lookup {
	struct batch_item item;
	struct metadb *db;
	enum lookup_source source;
	uint64_t entry;			/* with PACKAGE_CACHED: the serial of the cache entry */
	int64_t package_id;		/* that is searched for the content */
	struct content_lookup *content; /* or NULL */
};

/* In the SQL fragments, the parameters are columns of `q`, and the package is `in_package`. */
struct lookup_part {
	const char *params;  /* names, each followed by a comma */
	const char *columns; /* each preceded by a comma */
	int column_count;
	const char *from;
	const char *from_with_blocks; /* if set, it replaces `from` while a block exists */
	void (*bind)(struct pg_stmt *s, const struct lookup *l);
	/* `column` is the part's first one. For content, it is NULL if nothing was found. */
	int (*take)(struct lookup *l, struct pg_rows *r, int row, int column);
};

extern const struct lookup_part authorize_part, auth_check_part;
extern const struct lookup_part tag_part, manifest_part, blob_part;

struct lookup_statement {
	struct batch_kind kind;
	struct batch_single single;
	struct batch *batch;
};

/* Composes the statement at its first use. */
const struct lookup_statement *lookup_statement(struct metadb *db, enum lookup_source source,
						enum content_kind content);

/* Returns the result of the first part. The second one stores its own in l->content. */
int await_lookup_parts(struct lookup *l) MUST_CHECK;
/* Completes a blob that was found. ERR_CORRUPT: its chunks do not add up to its size. */
int await_blob_chunks(struct metadb *db, struct content_lookup *c) MUST_CHECK;

/* Takes the value of server_epoch(). Returns 0 if a standby has answered and may be behind. */
int64_t lookup_epoch(const struct lookup *l, int64_t reported);
