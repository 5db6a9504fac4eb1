/* What compaction and scrub share: verifying single copies and keeping to the rate limit. */
#pragma once

#include "storage/chunkstore/chunkstore_private.h"
#include "storage/chunkstore/maintenance.h"

/* The payload of the record at `head` (may be NULL) if it is this copy, with correct CRCs and
 * SHA-256. Otherwise NULL. */
const unsigned char *chunkstore_intact_payload(const struct segment *segment,
					       const struct index_entry *e,
					       const unsigned char *head);
/* Verify a copy and return its payload, valid until the cursor moves. ERR_CORRUPT: CRCs or
 * SHA-256 were wrong twice in a row. Other errors: the disk does not answer. */
int chunkstore_verify_copy(struct cursor *c, const struct index_entry *e,
			   const unsigned char **bytes) MUST_CHECK;
/* Drop, count, log and report it. */
void chunkstore_report_bad(struct chunkstore *s, const struct maintenance_hooks *c,
			   const struct index_entry *e, struct maintenance_report *out);
/* Is this PUT record what the index points at? *rc: the index could not be read. */
bool chunkstore_is_live(struct chunkstore *s, const struct record *r, struct index_entry *out,
			int *rc);
/* Tell the rate limiter what the cursor has read since `*reported`. False: stop. */
bool chunkstore_throttle(const struct maintenance_hooks *c, struct cursor *cursor,
			 uint64_t *reported);

/* 0, or an error that ends the visits. */
typedef int chunkstore_entry_visit(void *arg, const struct index_entry *e);
/* Visit every good entry that points into the segment. Reads the whole index. */
int chunkstore_entries_of(struct chunkstore *s, const struct segment *segment,
			  chunkstore_entry_visit *visit, void *arg) MUST_CHECK;
