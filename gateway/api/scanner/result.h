/*
 * Validates what a scanner reports. The text comes from images, so NUL and invalid UTF-8 are
 * replaced, and control characters are escaped in every field that users see. Pure functions;
 * any thread.
 */
#pragma once

#include "metadb/trust/scan_jobs.h"

#define SCAN_BODY_MAX  ((size_t)8 << 20)
#define SCAN_PARTS_MAX 1000

enum scan_body_status {
	SCAN_BODY_VALID,
	SCAN_BODY_SYNTAX,     /* it is not a JSON object */
	SCAN_BODY_TOO_LARGE,  /* too many values, or nested too deeply */
	SCAN_BODY_INVALID,    /* it violates the protocol, and can be sent again */
	SCAN_BODY_OVER_LIMIT, /* the result cannot be stored, so the job must fail */
};

struct scan_body {
	enum scan_body_status status;
	const char
		*text; /* in the arena: JSON for the database if valid, or else the problem */
};

/*
 * A part of a read or match job. In the JSON, severities are numbers and absent values are
 * omitted. Each component of a read job also has the `name`, `version`, `type` and `purl` of
 * its record.
 */
struct scan_body scan_part_parse(struct arena *a, enum scan_job_type type, struct slice text);
/* The body of the request that finishes a job. */
struct scan_body scan_finish_parse(struct arena *a, enum scan_job_type type, struct slice text);

/* Returns the text with control characters escaped, in the arena. */
const char *scan_text_escape(struct arena *a, const char *text);
