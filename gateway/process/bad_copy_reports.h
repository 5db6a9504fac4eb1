/*
 * Reports bad and missing copies that reads find to the keeper, through PostgreSQL: it then
 * checks their partitions.
 *
 * Reports are gathered for a second (by then a bad copy has left its daemon's index). The same
 * partition and node is reported at most every ten seconds, and at most BAD_COPY_REPORTS_MAX
 * are remembered. Nothing is lost by that: the next read, or the keeper's weekly comparison,
 * finds the copy again. One a worker, loop thread only.
 */
#pragma once

#include <stdint.h>

#include "proto/async/loop.h"

#define BAD_COPY_REPORTS_MAX 256

struct metadb;
struct bad_copy_reports;

struct bad_copy_reports *bad_copy_reports_new(struct loop *l, struct metadb *db);
/* Before metadb_close(); turns the loop until a report under way has ended. */
void bad_copy_reports_free(struct bad_copy_reports *t);

void bad_copy_report(struct bad_copy_reports *t, unsigned partition, uint16_t node);
