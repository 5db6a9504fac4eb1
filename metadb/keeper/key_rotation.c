/*
 * Orders the key rotation of storage daemons, lowest ID first. All keepers receive all
 * heartbeats, so they agree on the order.
 */
#include "metadb/keeper/key_rotation.h"

#include <stdlib.h>
#include <string.h>

/* The pause between two daemons. Gateways need a few seconds to notice a new key. */
constexpr int PAUSE_MS = 8000;
constexpr int UNREACHABLE_MS = 10000;

void key_rotation_free(struct key_rotation *t)
{
	free(t->node);
	*t = (struct key_rotation){};
}

static void grow_table(struct key_rotation *t, uint16_t id)
{
	size_t count = (size_t)id + 1;

	if (count <= t->count)
		return;
	t->node = xrealloc(t->node, count * sizeof(t->node[0]));
	memset(t->node + t->count, 0, (count - t->count) * sizeof(t->node[0]));
	t->count = count;
}

void key_rotation_heartbeat(struct key_rotation *t, uint16_t id, const struct peer_key *key,
			    const struct wire_announce *m, int64_t now_ms)
{
	struct key_rotation_node *turn;

	if (id == 0)
		return;
	grow_table(t, id);
	turn = &t->node[id];
	if (!peer_key_same(&turn->key, key)) {
		turn->due = false;
		t->changed_ms = now_ms;
	}
	turn->key = *key;
	turn->next = m->next_key;
	turn->list = m->keys;
	turn->heartbeat_ms = now_ms;
}

static bool contains_key(struct slice keys, const struct peer_key *key)
{
	for (size_t at = 0; key->set && at + PEER_KEY_BYTES <= keys.len; at += PEER_KEY_BYTES)
		if (memcmp(keys.data + at, key->bytes, PEER_KEY_BYTES) == 0)
			return true;
	return false;
}

void key_rotation_mark_due(struct key_rotation *t, struct slice keys)
{
	for (size_t i = 0; i < t->count; i++)
		t->node[i].due = contains_key(keys, &t->node[i].key);
}

bool key_rotation_has_list(const struct key_rotation *t, uint16_t id, int64_t list)
{
	return id < t->count && t->node[id].heartbeat_ms != 0 &&
	       (!t->node[id].key.set || t->node[id].list >= list);
}

enum wire_new_key key_rotation_next_step(const struct key_rotation *t, uint16_t id,
					 const struct peer_list *list, int64_t now_ms)
{
	if (id >= t->count || !t->node[id].due)
		return WIRE_KEY_STAYS;
	if (!t->node[id].next.set)
		return WIRE_KEY_MAKE;
	if (now_ms - t->changed_ms < PAUSE_MS || t->distributed_list != list->number ||
	    peer_list_kind(list, &t->node[id].next) != PEER_DAEMON)
		return WIRE_KEY_STAYS;
	for (size_t i = 0; i < id; i++)
		if (t->node[i].due && t->node[i].next.set &&
		    now_ms - t->node[i].heartbeat_ms < UNREACHABLE_MS)
			return WIRE_KEY_STAYS;
	return WIRE_KEY_USE;
}
