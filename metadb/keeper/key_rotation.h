/*
 * Rotates the keys of storage daemons one at a time, because a new key resets all of a daemon's
 * connections. Pure.
 */
#pragma once

#include "proto/base/arena.h"
#include "proto/wire/wire.h"

/* The state from a daemon's last heartbeat. */
struct key_rotation_node {
	struct peer_key key;
	struct peer_key next; /* generated, but not in use yet */
	int64_t list;	      /* the version of its key list */
	int64_t heartbeat_ms;
	bool due; /* its key is due for rotation */
};

struct key_rotation {
	struct key_rotation_node *node; /* by the daemon's id */
	size_t count;
	int64_t changed_ms; /* when a daemon last changed its key */
	/*
	 * The version of the key list that all daemons have. 0 if a daemon is down or a replica
	 * is missing.
	 */
	int64_t distributed_list;
};

void key_rotation_free(struct key_rotation *t);

/* Records a heartbeat. Ignores ID 0, which is a daemon that is not registered yet. */
void key_rotation_heartbeat(struct key_rotation *t, uint16_t id, const struct peer_key *key,
			    const struct wire_announce *m, int64_t now_ms);
/* Marks the keys that are due for rotation. `keys` is a concatenation of public keys. */
void key_rotation_mark_due(struct key_rotation *t, struct slice keys);

/* True if the daemon has this version of the key list, or uses no keys. */
bool key_rotation_has_list(const struct key_rotation *t, uint16_t id, int64_t list);
/* Returns the daemon's next rotation step. `list` is the newest key list. */
enum wire_new_key key_rotation_next_step(const struct key_rotation *t, uint16_t id,
					 const struct peer_list *list, int64_t now_ms);
