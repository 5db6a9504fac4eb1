/*
 * Storage daemons get new keys one after the other, as all connections of a daemon begin anew
 * with its new key. Pure.
 */
#pragma once

#include "proto/base/arena.h"
#include "proto/wire/wire.h"

/* What a daemon has said last. */
struct key_turn {
	struct peer_key key;
	struct peer_key next; /* which it has made, and does not use yet */
	int64_t list;	      /* number of the list of keys that it has */
	int64_t heard_ms;
	bool old; /* it is to get another one */
};

struct key_turns {
	struct key_turn *turn; /* by the daemon's id */
	size_t count;
	int64_t changed_ms; /* when a daemon had another key than before */
	/* The list of keys that all daemons have, while none of them is away and no copy is
	 * missing; 0: it is not so. */
	int64_t told;
};

void key_turns_free(struct key_turns *t);

/* id 0, a daemon that is not registered yet, is ignored. */
void key_turns_hear(struct key_turns *t, uint16_t id, const struct peer_key *key,
		    const struct wire_announce *m, int64_t now_ms);
/* Public keys that are to be replaced, one after the other. */
void key_turns_note_old(struct key_turns *t, struct slice keys);

/* Has it this list of keys, or needs it none? */
bool key_turns_told(const struct key_turns *t, uint16_t id, int64_t list);
/* What this daemon is to do about its key now. `list`: the newest one. */
enum wire_new_key key_turns_order(const struct key_turns *t, uint16_t id,
				  const struct peer_list *list, int64_t now_ms);
