/*
 * One leased job: its scratch directory, its deadline, and the operations that its handler
 * needs. Each operation renews the lease when that is due.
 *
 * A function that returns a negative value has recorded why the job ends. The handler only
 * passes that value on.
 */
#pragma once

#include <jansson.h>

#include "deploy/scanner/tool.h"

enum job_state {
	JOB_RUNNING,
	JOB_FAILED,    /* the registry gets `error` as the result */
	JOB_POSTPONED, /* the same, but the cause is temporary, so the registry tries again */
	JOB_RELEASED,  /* the job is not at fault, and is returned without counting a try */
	JOB_ABANDONED, /* the lease has ended */
};

struct job {
	struct arena *arena;	/* freed after the job */
	const json_t *document; /* the response to POST jobs */
	const char *id;
	const char *dir; /* empty at first, and deleted after the job */
	enum job_state state;
	const char *error;
	int64_t deadline_ms, renew_at_ms, renew_interval_ms, measure_at_ms;
	int parts; /* the number sent so far */
};

/*
 * The handlers of the job types. On success, *result is the body of the request `finish`, and
 * belongs to the job's arena (arena_own_json()).
 */
int read_job(struct job *job, json_t **result) MUST_CHECK;
int match_job(struct job *job, json_t **result) MUST_CHECK;
int verify_job(struct job *job, json_t **result) MUST_CHECK;

/* Ends the job with a message for the package's users. Returns a negative value. */
int job_fail(struct job *job, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* The same for any state. The first call decides. */
int job_end(struct job *job, enum job_state state, const char *why);
/* Checks the deadline, the disk and for SIGTERM, and renews the lease. Call it in long loops.
 */
int job_continue(struct job *job) MUST_CHECK;

/* These verify the digest, whose text may be NULL or invalid. Results belong to the arena. */
int job_get_manifest(struct job *job, const char *digest, json_t **out) MUST_CHECK;
/* A NUL follows the data. The job fails if the blob has more than `max` bytes. */
int job_get_blob(struct job *job, const char *digest, size_t max, struct slice *out) MUST_CHECK;

/* `name` is relative to the job's directory. Missing parent directories are created. */
int job_write_file(struct job *job, const char *name, const void *data, size_t len) MUST_CHECK;
int job_write_json(struct job *job, const char *name, const json_t *json) MUST_CHECK;
/* Streams a blob of at most `max` bytes to a file, and verifies its digest. */
int job_save_blob(struct job *job, const char *digest, int64_t max,
		  const char *name) MUST_CHECK;

/*
 * Runs a tool in the job's directory, without a network: job_run_tool(job, TOOL_COSIGN,
 * TOOL_ARGS("verify-blob", "payload"), &result). Returns 0 whatever the tool's exit status is,
 * but fails the job if a signal killed the tool.
 */
int job_run_tool(struct job *job, enum tool tool, const char *const *args,
		 struct tool_result *out) MUST_CHECK;

/* Ends the job after grype has exited with an error. Returns a negative value. */
int job_fail_grype(struct job *job, const struct tool_result *grype);

/* Sends jobs/ID/PATH, and repeats it while the registry is unavailable. */
int job_send(struct job *job, const char *method, const char *path,
	     const char *body) MUST_CHECK;
