/*
 * Cluster state that a storage daemon persists across restarts: PostgreSQL's WAL position, the
 * map epoch and the peer keys. Each is a small file with a checksum, which releases that do not
 * know it ignore.
 */
#pragma once

#include <stdint.h>

#include "proto/base/err.h"
#include "proto/base/peer_key.h"

struct chunkstore;

/*
 * The file "mark" holds the highest known position in PostgreSQL's write-ahead log
 * (proto/wire/pg_position.h). It reveals a database that was restored from an older backup.
 */
struct pg_position {
	int64_t adoption;
	int64_t wal_end;
	int64_t gen;
};

/* Returns zeros if the file is missing or damaged. Damage is logged. */
void pg_position_load(struct chunkstore *s, struct pg_position *out);
/* Returns 0 once the file is durable, or -errno. Any thread. */
int pg_position_save(struct chunkstore *s, const struct pg_position *p) MUST_CHECK;

/*
 * The file "epoch" holds the newest cluster map epoch. Writes and deletions with an older epoch
 * are rejected. These functions return the same results as those above.
 */
int64_t map_epoch_load(struct chunkstore *s);
int map_epoch_save(struct chunkstore *s, int64_t epoch) MUST_CHECK;

/*
 * The file "keys" holds the newest key list, so that the daemon can authenticate clients after
 * a start even if no keeper is reachable. The list points into *held, which the caller frees.
 * If the file is missing or damaged, the list is empty with number 0. Damage is logged.
 */
void key_list_load(struct chunkstore *s, unsigned char **held, struct peer_list *out);
int key_list_save(struct chunkstore *s, const struct peer_list *list) MUST_CHECK;
