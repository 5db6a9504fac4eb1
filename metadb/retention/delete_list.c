/* A growable list of version IDs. */
#include "metadb/retention/delete_list.h"

#include <string.h>

void retention_delete_list_add(struct arena *a, struct retention_delete_list *g,
			       const int64_t *id, size_t count)
{
	int64_t *more;

	if (count == 0)
		return;
	if (g->count + count > g->room) {
		g->room = 2 * g->room + count;
		more = arena_alloc(a, g->room * sizeof(*more));
		if (g->count > 0)
			memcpy(more, g->id, g->count * sizeof(*more));
		g->id = more;
	}
	memcpy(g->id + g->count, id, count * sizeof(*id));
	g->count += count;
}

size_t retention_delete_list_roots(const struct retention_delete_list *g, size_t at)
{
	return g->count - at < RETENTION_ALONG ? g->count - at : RETENTION_ALONG;
}
