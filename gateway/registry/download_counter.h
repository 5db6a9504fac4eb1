/*
 * Counts pulls: gathered in memory (gateway/registry/download_table.h) and appended to the
 * database in one statement a second, in the background. A pull waits for none of it and never
 * fails for it.
 *
 * A batch that could not be appended is sent again under its number until it is, while the next
 * ones gather; when PostgreSQL is away for so long that the table is full, pulls that need a
 * new entry are not counted, which a metric and the log tell. One a worker, loop thread only.
 *
 * With a standby, the counter also reports regularly up to which time its counts are stored, so
 * that cleanup pauses if they are not (metadb/retention/sites.h).
 */
#pragma once

#include "metadb/registry/lookups.h"
#include "proto/async/loop.h"

struct download_counter;

/* `reporter` names the worker in its reports, and must outlive the counter; NULL: no reports.
 */
struct download_counter *download_counter_new(struct loop *l, struct metadb *db,
					      const char *reporter);
/* Before metadb_close(); turns the loop until a batch under way has ended. What is left is
 * lost, and logged. */
void download_counter_free(struct download_counter *c);

/* tag: the tag in the request, or NULL; got: a download (the manifest is sent), otherwise a
 * check. */
void download_counter_add(struct download_counter *c, const struct manifest_info *m,
			  const char *tag, bool got);

/* On the way out: appends at once. true: nothing is left; otherwise ask again. */
bool download_counter_drained(struct download_counter *c);
