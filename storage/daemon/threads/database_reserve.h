/* Free space that a daemon leaves to the bundled PostgreSQL and the logs. */
#pragma once

struct chunkstore;

/* Adjusts the reserve to the file system's current size. It accesses the disk. */
void database_reserve_update(struct chunkstore *store);
