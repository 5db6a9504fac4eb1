/*
 * An owner's runs of the retention rules (images/owner_runs.sql). Rows are for api_object().
 * Result codes: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/query.h"

/* A page of the runs, newest first. `id` selects one, unless it is NULL. */
int await_owner_runs(struct metadb *db, struct arena *a, int64_t account_id, const char *id,
		     int64_t limit, int64_t offset, struct db_page *out) MUST_CHECK;
/* The row has next_run_at. */
int await_owner_next_run(struct metadb *db, struct arena *a, int64_t account_id,
			 json_t **row) MUST_CHECK;
/* The row has either `run` or `refusal`, which is no_rules or paused. */
int await_owner_run_request(struct metadb *db, struct arena *a, const struct actor *who,
			    int64_t account_id, json_t **row) MUST_CHECK;

struct run_undo {
	const struct actor *who;
	int64_t account_id;
	const char *run;
	bool dry_run;
	int64_t package_id, image_id; /* the cursor: the last image that was processed */
};

/* The next `most` images after the cursor that are not restored: package_id and id. */
int await_owner_run_images(struct metadb *db, struct arena *a, const struct run_undo *undo,
			   int32_t most, json_t **rows) MUST_CHECK;
/*
 * Restores the image at the cursor in its own transaction. The row has `image`, which is null
 * if another request has restored it, and exempt_until.
 */
int await_owner_run_restore(struct metadb *db, struct arena *a, const struct run_undo *undo,
			    json_t **row) MUST_CHECK;

/* The row has exempt_until: when rules may delete an image again that is restored now. */
int await_restore_exemption(struct metadb *db, struct arena *a, int64_t package_id,
			    json_t **row) MUST_CHECK;

/* For the keeper: stores its interval, and forgets old runs. Returns 1 if more may remain. */
int await_owner_runs_maintain(struct metadb *db, int64_t interval_ms,
			      int64_t restore_window_ms) MUST_CHECK;
