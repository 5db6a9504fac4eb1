/*
 * Rotates the keys of storage daemons one at a time, because a new key resets all of a daemon's
 * connections. Pure.
 */
#pragma once

#include "proto/base/arena.h"
#include "proto/wire/wire.h"

/* The state from a daemon's last heartbeat. */
struct key_turn {
	struct peer_key key;
	struct peer_key next; /* generated, but not in use yet */
	int64_t list;	      /* the version of its key list */
	int64_t heard_ms;
	bool old; /* its key is due for rotation */
};

struct key_turns {
	struct key_turn *turn; /* by the daemon's id */
	size_t count;
	int64_t changed_ms; /* when a daemon last changed its key */
	/*
	 * The version of the key list that all daemons have. 0 if a daemon is down or a replica
	 * is missing.
	 */
	int64_t told;
};

void key_turns_free(struct key_turns *t);

/* Records a heartbeat. Ignores ID 0, which is a daemon that is not registered yet. */
void key_turns_hear(struct key_turns *t, uint16_t id, const struct peer_key *key,
		    const struct wire_announce *m, int64_t now_ms);
/* Marks the keys that are due for rotation. `keys` is a concatenation of public keys. */
void key_turns_note_old(struct key_turns *t, struct slice keys);

/* True if the daemon has this version of the key list, or uses no keys. */
bool key_turns_told(const struct key_turns *t, uint16_t id, int64_t list);
/* Returns the daemon's next rotation step. `list` is the newest key list. */
enum wire_new_key key_turns_order(const struct key_turns *t, uint16_t id,
				  const struct peer_list *list, int64_t now_ms);
