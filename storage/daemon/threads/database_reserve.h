/* Free space that a daemon leaves to the bundled PostgreSQL and the logs. */
#pragma once

#include <stdint.h>

struct chunkstore;

/* The reserve on a file system of this size. */
uint64_t database_reserve_size(uint64_t size);
/* Adjusts the reserve to the file system's current size. It accesses the disk. */
void database_reserve_update(struct chunkstore *store);
