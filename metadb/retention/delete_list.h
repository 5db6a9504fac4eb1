/* An ordered list of versions to delete, in which each image is followed by its parts. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/base/arena.h"

/* An image can have thousands of attachments. One statement deletes about this many. */
#define RETENTION_ALONG 20

/* Initialize it with zeros. The IDs are allocated in the arena. */
struct retention_delete_list {
	int64_t *id;
	size_t count, room;
};

void retention_delete_list_add(struct arena *a, struct retention_delete_list *g,
			       const int64_t *id, size_t count);
/* Returns how many versions, starting at `at`, are passed to one query. */
size_t retention_delete_list_roots(const struct retention_delete_list *g, size_t at);
