/*
 * The check that idle jobs make instead of running their own statements. Concurrent checks
 * share one statement. See operations/pending_work.sql.
 */
#pragma once

#include "metadb/core/metadb.h"

/* The numbers are those of work_pending(). */
enum work_kind {
	WORK_REPAIRS = 0,
	WORK_GARBAGE = 1,
	WORK_RETENTION = 2,
	WORK_QUOTAS = 3,
	WORK_WEBHOOK_EVENTS = 4,
	WORK_WEBHOOK_DELIVERIES = 5,
	WORK_RESTARTS = 6,
	WORK_CACHES = 7,
	WORK_VERDICTS = 8,
	WORK_SCANS = 9,
	WORK_GROUPS = 10,
	WORK_RENEWALS = 11,
	WORK_DIRECTORIES = 12,
	WORK_PROGRESS = 13,
	WORK_OPERATIONS = 14,
	WORK_GITHUB = 15,
};

/* The keeper's settings that decide when work is due. */
struct work_delays {
	int64_t restore_window_ms;
	int64_t deletion_delay_ms;
	int64_t retention_interval_ms;
};

struct batch;

/* Free it with batch_free(). */
struct batch *pending_work_new(struct loop *l, struct metadb *db);
/* Returns 1 if there may be such work, 0 if there is none, or an error. Concurrent callers must
 * pass the same delays. */
int await_pending_work(struct batch *b, enum work_kind kind,
		       struct work_delays delays) MUST_CHECK;
