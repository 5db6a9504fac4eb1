/* Publishes the problems of this process (proto/problems/problems.h) in the database. */
#pragma once

#include "metadb/core/metadb.h"

struct problem_reporter;

/*
 * `id` distinguishes the processes of a host, and lets a restarted process replace the reports
 * of its predecessor. `name`, unless NULL, precedes each detail, and must outlive the reporter.
 */
struct problem_reporter *problem_reporter_new(struct metadb *db, const char *id,
					      const char *name);
void problem_reporter_free(struct problem_reporter *r); /* accepts NULL */
