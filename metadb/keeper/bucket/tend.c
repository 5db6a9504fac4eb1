/* The work on a due object that does not wait to be copied. */
#include "metadb/keeper/bucket/keeper_bucket.h"

int await_object_tend(struct keeper_bucket *b, const struct due_object *o,
		      struct object_outcome *out)
{
	(void)b, (void)o, (void)out;
	return 0;
}
