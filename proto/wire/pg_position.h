/*
 * How far the cluster's PostgreSQL had come, as a position in its write-ahead log.
 *
 * Keepers tell it to storage daemons, which store the highest one and tell it to every keeper.
 * A keeper whose PostgreSQL is behind that position knows that a backup was restored.
 */
#pragma once

#include <stdint.h>

/* Ordered by adoption, then wal_end; gen is a maximum of its own. All 0: not known. */
struct wire_pg_position {
	int64_t adoption; /* how often an operator has confirmed a PostgreSQL (`adopt`) */
	int64_t wal_end;  /* end of its durable log in bytes; starts again with each adoption */
	int64_t gen;	  /* newest generation given out */
};

/* Raise *p to the maximum of both; true if that changed it. */
bool wire_pg_position_raise(struct wire_pg_position *p, const struct wire_pg_position *other);
