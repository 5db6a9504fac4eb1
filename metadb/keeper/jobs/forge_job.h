/* The keeper's task that follows the forges of the operator's file. Several keepers share them.
 */
#pragma once

#include "metadb/core/metadb.h"

struct following;

/* keeper: the incarnation. */
struct following *following_start(struct loop *l, struct metadb *db, int64_t keeper);
/* The task ends soon, also while a forge is asked. */
void following_stop(struct following *f);
/* No task is left. NULL is fine. */
void following_free(struct following *f);
