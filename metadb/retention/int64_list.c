/* The list doubles its capacity when it is full; the arena keeps the old array. */
#include "metadb/retention/int64_list.h"

#include <string.h>

void int64_list_add(struct arena *a, struct int64_list *list, const int64_t *values,
		    size_t count)
{
	int64_t *larger;

	if (count == 0)
		return;
	if (list->count + count > list->capacity) {
		list->capacity = 2 * list->capacity + count;
		larger = arena_alloc(a, list->capacity * sizeof(*larger));
		if (list->count > 0)
			memcpy(larger, list->id, list->count * sizeof(*larger));
		list->id = larger;
	}
	memcpy(list->id + list->count, values, count * sizeof(*values));
	list->count += count;
}
