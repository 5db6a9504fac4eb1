/*
 * The job queue of remotes (remotes/remote_jobs.sql). Result codes:
 * metadb/core/metadb.h.
 *
 * Other SQL functions use remote_jobs_reset() after a remote was created or changed,
 * remote_job_counts() for its status, and remote_job_complete() to complete a cached image.
 */
#pragma once

#include <jansson.h>

#include "metadb/core/metadb.h"
#include "proto/model/digest.h"

/*
 * Requests a comparison of the named packages that match the rule, or (names NULL) of all.
 * `again` also verifies the target and restores what it lacks. For a cache it only counts.
 * Returns the number of waiting jobs, or ERR_LIMIT if a pull rule would exceed 10,000 packages.
 */
int await_rule_run(struct metadb *db, int64_t remote_id, const char *const *names, size_t count,
		   bool again) MUST_CHECK;

/* `state` is waiting, running, done or failing; NULL selects all. The row has `page`, as JSON
 * text, and `total`. */
int await_remote_jobs_page(struct metadb *db, struct arena *a, int64_t remote_id,
			   const char *state, int64_t offset, int64_t limit,
			   json_t **row) MUST_CHECK;

/* The same for the images that wait in a cache. */
int await_cache_waiting_page(struct metadb *db, struct arena *a, int64_t remote_id,
			     int64_t offset, int64_t limit, json_t **row) MUST_CHECK;

/* Queues a batch of an import. ERR_NOT_FOUND: the remote is not a pull rule. ERR_DENIED: the
 * request's publisher is not an owner. */
int await_rule_import(struct metadb *db, int64_t remote_id, const char *name,
		      const json_t *request) MUST_CHECK;

/* Queues a step of an export. ERR_NOT_FOUND: the remote is not this user's export rule. */
int await_rule_export(struct metadb *db, int64_t remote_id, int64_t user_id, const char *name,
		      const json_t *request) MUST_CHECK;
/* The rows of rule_export_page(), at most EXPORT_PAGE. */
#define EXPORT_PAGE 100
int await_rule_export_page(struct metadb *db, struct arena *a, int64_t package_id,
			   int64_t version, const char *tag, json_t **rows) MUST_CHECK;

/* Updates an import's lock and records, with the JSON of POST /admin/import/state. */
int await_import_state_update(struct metadb *db, struct arena *a, const json_t *request,
			      const char **result) MUST_CHECK;
/* Returns 1 if the user who queued a batch may still do so, and 0 if not. */
int await_rule_import_permitted(struct metadb *db, int64_t user_id) MUST_CHECK;

/* The row has `report`, as JSON text, and `done`. ERR_NOT_FOUND: the rule has no batch. */
int await_rule_import_status(struct metadb *db, struct arena *a, int64_t remote_id,
			     json_t **row) MUST_CHECK;

/* Registers a function (or NULL) that remote_jobs_wake() calls. */
void remote_jobs_watch(struct metadb *db, void (*on_due)(void *arg), void *arg);
/* Reports that a job is due. The map watch calls it for jobs that other processes queued. */
void remote_jobs_wake(struct metadb *db);

/* A job that this process has leased. */
struct remote_job {
	int64_t remote_id, account_id;
	const char *name;    /* the package; "": find the packages of a rule */
	int64_t manifest_id; /* the image of a cache, otherwise 0 */
	const char *lease;
	int64_t stamp;
	bool compare;	     /* a full comparison is due */
	const char *request; /* the JSON of an import's batch, or NULL */
};

struct remote_job_result {
	bool interrupted;    /* the job is due again at once */
	bool compared;	     /* the comparison has marked all tags */
	const char *failure; /* why the run failed as a whole, or NULL */
	const char *report;  /* the JSON result of `request`, or NULL */
	int64_t copied_tags, copied_size;
};

/* Leases a due job of any account that is not in `busy`. ERR_NOT_FOUND: there is none. */
int await_remote_job_claim(struct metadb *db, struct arena *a, const int64_t *busy,
			   size_t count, struct remote_job *out) MUST_CHECK;
/* Returns 1, or 0 if the run must stop: the lease is lost, the remote was changed or disabled,
 * or the registry is read-only. */
int await_remote_job_renew(struct metadb *db, int64_t remote_id, const char *lease) MUST_CHECK;
int await_remote_job_finish(struct metadb *db, const struct remote_job *job,
			    const struct remote_job_result *result) MUST_CHECK;

struct missing_content {
	int64_t package_id;
	struct digest digest;
	int64_t size; /* -1: unknown */
	bool foreign; /* a layer that upstream need not have */
};
/* The children of the job's index that the cache's `prefetch` selects and that are not stored.
 * *rc receives their number, or an error. */
struct missing_content *await_missing_images(struct metadb *db, struct arena *a,
					     const struct remote_job *job, int *rc);
/* Likewise the missing blobs of the job's manifest and of its selected children. */
struct missing_content *await_missing_blobs(struct metadb *db, struct arena *a,
					    const struct remote_job *job, int *rc);
/* Records that upstream lacks a foreign layer, so that no further job asks for it. */
int await_foreign_layer_absent(struct metadb *db,
			       const struct missing_content *layer) MUST_CHECK;

/* The searches for attachments that the policies of a cache job's images need. Each row has a
 * `reference`, as in struct cache_key, and `open`: the package is public or internal. */
int await_due_lookups(struct metadb *db, struct arena *a, const struct remote_job *job,
		      json_t **rows) MUST_CHECK;
