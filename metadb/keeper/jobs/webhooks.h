/*
 * The keeper's tasks for webhooks: one reads the audit log and writes messages, others send
 * what is due. Several keepers share the work.
 */
#pragma once

#include "metadb/core/metadb.h"

struct hooks;

struct hooks *hooks_start(struct loop *l, struct metadb *db);
/* The tasks end soon, when requests that run have been answered. */
void hooks_stop(struct hooks *h);
/* No task is left. NULL is fine. */
void hooks_free(struct hooks *h);
