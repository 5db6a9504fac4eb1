/*
 * A set-associative table in shared memory. A new entry replaces the oldest one of its set, so
 * a caller who provokes collisions only costs others a lookup.
 *
 * Each slot is a sequence lock, and no worker ever waits: a slot that is being written counts
 * as empty. A worker that is killed while it writes leaves that one slot unusable.
 */
#include "metadb/registry/auth_cache.h"

#include <stdatomic.h>
#include <string.h>

#include "proto/async/loop.h"

constexpr int WAYS = 4;
#define WRITING UINT64_MAX

struct slot {
	_Atomic uint64_t serial; /* 0: empty */
	_Atomic uint64_t adopted_serial;
	unsigned char key[SHA256_BYTES];
	int64_t cached_ms;
	char result[offsetof(struct authorization, upload)];
};

static struct table {
	_Atomic uint64_t serial; /* of the newest entry */
	struct slot slot[];
} * table;
static size_t set_count;

void auth_cache_setup(size_t bytes)
{
	set_count = bytes / (WAYS * sizeof(struct slot));
	table = shared_memory_new(sizeof(*table) + bytes);
}

/* Returns the slot with the key, or else the oldest one of its set. */
static struct slot *find_slot(const struct credential *c, const char *namespace,
			      const char *name, unsigned char key[SHA256_BYTES])
{
	const int64_t ids[] = {c->token_id, c->account_id};
	struct slot *set, *oldest;
	struct hasher h;
	struct digest d;
	size_t index;

	hasher_init(&h, DIGEST_SHA256);
	hasher_add(&h, namespace, strlen(namespace) + 1);
	hasher_add(&h, name, strlen(name) + 1);
	if (c->form == CREDENTIAL_HASH)
		hasher_add(&h, c->hash, sizeof(c->hash));
	if (c->form == CREDENTIAL_ID)
		hasher_add(&h, ids, sizeof(ids));
	hasher_digest(&h, &d);
	memcpy(key, d.bytes, SHA256_BYTES);
	memcpy(&index, key, sizeof(index));
	oldest = set = &table->slot[index % set_count * WAYS];
	for (struct slot *s = set; s < set + WAYS; s++) {
		if (s->serial != WRITING && memcmp(s->key, key, SHA256_BYTES) == 0)
			return s;
		if (s->serial < oldest->serial)
			oldest = s;
	}
	return oldest;
}

/* The name was resolved without an alias: as given, or through a cache's default_path. */
static bool is_current_name(const struct authorization *a, const char *namespace)
{
	size_t len = strlen(namespace);

	return a->moved_to[0] == '\0' ||
	       (a->cache.remote_id != 0 && strncmp(a->moved_to, namespace, len) == 0 &&
		a->moved_to[len] == '/');
}

/* True if rights_change shows every change that could make the answer wrong. */
static bool cacheable(const struct authorization *a, const char *namespace)
{
	const struct permissions *p = &a->permissions;

	return a->read.epoch != 0 && a->caller.state <= CALLER_ACTIVE &&
	       a->caller.kind != TOKEN_SESSION && a->caller.mode == MODE_NORMAL &&
	       p->restriction == RESTRICTION_NONE &&
	       (p->role > ROLE_NONE || p->visibility > VISIBILITY_PRIVATE) &&
	       a->package_id != 0 && is_current_name(a, namespace);
}

static void put(const struct credential *c, const char *namespace, const char *name,
		const struct authorization *a)
{
	unsigned char key[SHA256_BYTES];
	bool keep = cacheable(a, namespace);
	struct slot *s;

	if (set_count == 0)
		return;
	s = find_slot(c, namespace, name, key);
	if ((!keep && memcmp(s->key, key, sizeof(key)) != 0) ||
	    atomic_exchange(&s->serial, WRITING) == WRITING)
		return;
	atomic_thread_fence(memory_order_release);
	memcpy(s->key, key, sizeof(key));
	memcpy(s->result, a, sizeof(s->result));
	s->cached_ms = clock_now_ms();
	s->serial = keep ? ++table->serial : 0;
}

/* A pull presents its token first, and then a bearer token with the IDs. */
void auth_cache_put(const struct credential *c, const char *namespace, const char *name,
		    const struct authorization *a)
{
	struct credential other = {
		.form = c->form == CREDENTIAL_HASH ? CREDENTIAL_ID : CREDENTIAL_HASH,
		.token_id = a->caller.token_id,
		.account_id = a->caller.account_id,
	};

	put(c, namespace, name, a);
	memcpy(other.hash, a->token_hash, sizeof(other.hash));
	if (a->caller.state == CALLER_ACTIVE)
		put(&other, namespace, name, a);
}

bool auth_cache_get(const struct credential *c, const char *namespace, const char *name,
		    struct authorization *out, struct auth_snapshot *snapshot)
{
	unsigned char key[SHA256_BYTES];
	struct slot *s;
	uint64_t serial;

	if (set_count == 0)
		return false;
	s = find_slot(c, namespace, name, key);
	serial = s->serial;
	if (serial == 0 || serial == WRITING || memcmp(s->key, key, sizeof(key)) != 0 ||
	    clock_now_ms() - s->cached_ms >= AUTH_CACHE_MS)
		return false;
	memcpy(out, s->result, sizeof(s->result));
	atomic_thread_fence(memory_order_acquire);
	if (s->serial != serial)
		return false;
	memset(&out->upload, 0, sizeof(out->upload));
	*snapshot = (struct auth_snapshot){
		.read = out->read,
		.until = out->read.taken_at + AUTH_CACHE_MS / 1000,
		.adopted = s->adopted_serial == serial,
		.slot = (size_t)(s - table->slot),
		.serial = serial,
	};
	if (out->caller.expires_at != 0 && out->caller.expires_at < snapshot->until)
		snapshot->until = out->caller.expires_at;
	return true;
}

void auth_cache_set_adopted(const struct auth_snapshot *snapshot)
{
	table->slot[snapshot->slot].adopted_serial = snapshot->serial;
}
