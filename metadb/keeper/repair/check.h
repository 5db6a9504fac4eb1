/* The consistency check, which `packhouse-metadb check` and the admin API both run. */
#pragma once

#include <jansson.h>
#include <stdint.h>
#include <stdio.h>

#include "metadb/cluster/consistency.h"
#include "metadb/keeper/repair/cluster.h"

#define CHECK_STATEMENT_MS 600000

/* The comparison of rows with replicas, summed over the compared partitions. */
struct copy_figures {
	int64_t partitions;
	int64_t copies;	 /* listed */
	int64_t missing; /* replicas that a member lacks */
	int64_t lost;	 /* of these: chunks whose bytes no node has; counted once */
	int64_t garbage; /* no row, no open upload */
	int64_t unknown; /* partitions with a chunk whose generation the server has never given
			    out */
	int64_t extra;	 /* at a node that is no member, although all members have it */
};

struct check_report {
	struct row_check row[ROW_CHECKS_MAX];
	int rows;
	struct server_state server;
	struct copy_figures copy;
	int64_t privileges; /* that the serving role lacks */
	struct db_page leftovers;
};

/* Returns the OpenAPI schema CheckResult. */
json_t *check_report_json(const struct check_report *r);

struct check_run {
	struct loop *loop;
	struct metadb *db; /* with the timeout CHECK_STATEMENT_MS */
	struct cluster *cluster;
	long sample; /* the number of partitions to compare; 0: all */
	/* The check sets the remaining members. */
	struct check_progress {
		const char *phase; /* NULL at first */
		int64_t remaining;
	} progress;
	char unreachable[2048]; /* the storage daemons that prevented it, separated by "; " */
};

/* On success, *result is a new reference from check_report_json(). */
int await_check_run(struct check_run *run, json_t **result) MUST_CHECK;
