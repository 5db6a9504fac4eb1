/*
 * A hash table with a fixed number of slots and one entry in each: a new entry replaces the one
 * that is there. A caller who provokes collisions only costs others a lookup.
 */
#include "metadb/registry/auth_cache.h"

#include <stdlib.h>
#include <string.h>

#include "metadb/core/metadb_private.h"
#include "proto/async/loop.h"

#define SLOTS 1024

struct key {
	enum credential_form form;
	unsigned char hash[TOKEN_HASH_BYTES];
	int64_t token_id;
	int64_t account_id;
	char name[REPOSITORY_MAX + 1]; /* NAMESPACE/NAME */
};

struct entry {
	struct key key;
	struct authorization found;
	int64_t cached_ms;
	uint64_t reconnects;
	uint64_t serial; /* 0: invalid */
	bool adopted;
};

struct auth_cache {
	uint64_t serial; /* of the newest entry */
	struct entry *slot[SLOTS];
};

struct auth_cache *auth_cache_new(void)
{
	return xcalloc(1, sizeof(struct auth_cache));
}

void auth_cache_free(struct auth_cache *cache)
{
	if (cache == NULL)
		return;
	for (unsigned i = 0; i < SLOTS; i++)
		free(cache->slot[i]);
	free(cache);
}

/* False: the name is too long. Zeroed, since slot_of() reads bytes. */
static bool make_key(const struct credential *c, const char *namespace, const char *name,
		     struct key *out)
{
	int len;

	memset(out, 0, sizeof(*out));
	out->form = c->form;
	if (c->form == CREDENTIAL_HASH)
		memcpy(out->hash, c->hash, sizeof(out->hash));
	if (c->form == CREDENTIAL_ID) {
		out->token_id = c->token_id;
		out->account_id = c->account_id;
	}
	len = snprintf(out->name, sizeof(out->name), "%s/%s", namespace, name);
	return len > 0 && (size_t)len < sizeof(out->name);
}

/* FNV-1a. */
static unsigned slot_of(const struct key *key)
{
	const unsigned char *bytes = (const unsigned char *)key;
	uint64_t h = 14695981039346656037u;

	for (size_t i = 0; i < offsetof(struct key, name) + strlen(key->name); i++)
		h = (h ^ bytes[i]) * 1099511628211u;
	return (unsigned)((h ^ (h >> 32)) % SLOTS);
}

static bool equals(const struct key *a, const struct key *b)
{
	return a->form == b->form && memcmp(a->hash, b->hash, sizeof(a->hash)) == 0 &&
	       a->token_id == b->token_id && a->account_id == b->account_id &&
	       strcmp(a->name, b->name) == 0;
}

static bool matches(const struct entry *e, const struct key *key)
{
	return e != NULL && e->serial != 0 && equals(&e->key, key);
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
static bool cacheable(const struct metadb *db, const struct authorization *a,
		      const char *namespace)
{
	const struct permissions *p = &a->permissions;

	return !db->options.pooled && a->read.text[0] != '\0' &&
	       a->caller.state <= CALLER_ACTIVE && !a->caller.limited &&
	       a->caller.mode == MODE_NORMAL && p->restriction == RESTRICTION_NONE &&
	       (p->role > ROLE_NONE || p->visibility > VISIBILITY_PRIVATE) &&
	       a->package_id != 0 && is_current_name(a, namespace);
}

void auth_cache_put(struct metadb *db, const struct credential *c, const char *namespace,
		    const char *name, const struct authorization *a)
{
	struct auth_cache *cache = db->auth_cache;
	struct entry **place;
	struct key key;

	if (!make_key(c, namespace, name, &key))
		return;
	place = &cache->slot[slot_of(&key)];
	if (!cacheable(db, a, namespace)) {
		if (matches(*place, &key))
			(*place)->serial = 0;
		return;
	}
	if (*place == NULL)
		*place = xmalloc(sizeof(**place));
	**place = (struct entry){
		.key = key,
		.found = *a,
		.cached_ms = clock_now_ms(),
		.reconnects = a->read.reconnects,
		.serial = ++cache->serial,
	};
	memset(&(*place)->found.upload, 0, sizeof((*place)->found.upload));
}

bool auth_cache_get(struct metadb *db, const struct credential *c, const char *namespace,
		    const char *name, struct authorization *out, struct auth_snapshot *snapshot)
{
	const struct entry *e;
	struct key key;
	unsigned slot;

	if (!make_key(c, namespace, name, &key))
		return false;
	slot = slot_of(&key);
	e = db->auth_cache->slot[slot];
	if (!matches(e, &key) || clock_now_ms() - e->cached_ms >= AUTH_CACHE_MS ||
	    e->reconnects != pg_pool_reconnects(db->pool))
		return false;
	*out = e->found;
	*snapshot = (struct auth_snapshot){
		.read = e->found.read,
		.until = e->found.read.taken_at + AUTH_CACHE_MS / 1000,
		.token_id = e->found.caller.token_id,
		.package_id = e->found.package_id,
		.reconnects = e->reconnects,
		.adopted = e->adopted,
		.slot = slot,
		.serial = e->serial,
	};
	if (e->found.caller.expires_at != 0 && e->found.caller.expires_at < snapshot->until)
		snapshot->until = e->found.caller.expires_at;
	return true;
}

void auth_cache_set_adopted(struct metadb *db, const struct auth_snapshot *snapshot)
{
	struct entry *e = db->auth_cache->slot[snapshot->slot];

	if (e != NULL && e->serial == snapshot->serial)
		e->adopted = true;
}

void auth_snapshot_bind(struct pg_tx *tx, struct pg_stmt *s,
			const struct auth_snapshot *snapshot)
{
	pg_bind_text(s, arena_strdup(s->arena, snapshot->read.text));
	pg_bind_int8(s, snapshot->until);
	pg_bind_int8(s, snapshot->token_id);
	pg_bind_int8(s, snapshot->package_id);
	pg_tx_require_same_server(tx, snapshot->reconnects);
}

struct unchanged_lookup {
	struct batch_item item;
	const struct auth_snapshot *snapshot;
};

static void bind_unchanged(struct pg_stmt *s, struct batch_item *const *item, size_t count)
{
	struct pg_array read, until, token, package;

	pg_array_init(&read, s->arena, PG_TEXT, count);
	pg_array_init(&until, s->arena, PG_INT8, count);
	pg_array_init(&token, s->arena, PG_INT8, count);
	pg_array_init(&package, s->arena, PG_INT8, count);
	for (size_t i = 0; i < count; i++) {
		const struct auth_snapshot *k =
			((const struct unchanged_lookup *)item[i])->snapshot;

		pg_array_text(&read, k->read.text);
		pg_array_int8(&until, k->until);
		pg_array_int8(&token, k->token_id);
		pg_array_int8(&package, k->package_id);
	}
	pg_bind_array(s, &read);
	pg_bind_array(s, &until);
	pg_bind_array(s, &token);
	pg_bind_array(s, &package);
}

static int take_unchanged(struct batch_item *item, struct pg_rows *r, int row)
{
	(void)item;
	(void)r;
	(void)row;
	return 0;
}

static void bind_one_unchanged(struct pg_stmt *s, const struct batch_item *item)
{
	const struct auth_snapshot *k = ((const struct unchanged_lookup *)item)->snapshot;

	pg_bind_text(s, arena_strdup(s->arena, k->read.text));
	pg_bind_int8(s, k->until);
	pg_bind_int8(s, k->token_id);
	pg_bind_int8(s, k->package_id);
}

static int take_one_unchanged(struct batch_item *item, struct pg_rows *r)
{
	return take_unchanged(item, r, 0);
}

static const struct batch_single one_unchanged = {
	.sql = "SELECT 1 WHERE " AUTH_UNCHANGED("$1", "$2", "$3", "$4"),
	.bind = bind_one_unchanged,
	.take = take_one_unchanged,
};

/* An entry that has changed has no row. */
const struct batch_kind auth_unchanged_kind = {
	.what = "the check for permission changes",
	.sql = "SELECT ord FROM unnest($1::text[], $2::bigint[], $3::bigint[], $4::bigint[]) "
	       "WITH ORDINALITY AS q(read, until, token_id, package_id, ord) "
	       "WHERE " AUTH_UNCHANGED("q.read", "q.until", "q.token_id", "q.package_id"),
	.max = 256,
	.bind = bind_unchanged,
	.take = take_unchanged,
	.single = &one_unchanged,
	.primary_only = true,
};

int await_auth_unchanged(struct metadb *db, const struct auth_snapshot *snapshot)
{
	struct unchanged_lookup l = {.snapshot = snapshot};
	int rc = await_batch(db->auth_unchanged, &l.item);

	/* Another server may have answered. */
	if (rc == ERR_NOT_FOUND || l.item.outage ||
	    (rc == 0 && snapshot->reconnects != pg_pool_reconnects(db->pool)))
		return ERR_STALE_RIGHTS;
	return rc;
}

/* The entry's serial, which no other entry gets, and the digest. */
static size_t blob_key(const struct auth_snapshot *snapshot, const struct digest *d,
		       unsigned char key[CACHE_KEY_MAX])
{
	size_t len = digest_size(d->algorithm);

	memcpy(key, &snapshot->serial, sizeof(snapshot->serial));
	memcpy(key + sizeof(snapshot->serial), d->bytes, len);
	return sizeof(snapshot->serial) + len;
}

void auth_cache_add_blob(struct metadb *db, struct arena *a,
			 const struct auth_snapshot *snapshot, const struct digest *d)
{
	unsigned char key[CACHE_KEY_MAX];

	/* Else another server may have said that the package has it. */
	if (snapshot->reconnects == pg_pool_reconnects(db->pool) &&
	    !task_caller()->used_standby)
		cache_add(db->package_blobs, a, key, blob_key(snapshot, d, key), 0);
}

bool auth_cache_has_blob(struct metadb *db, struct arena *a,
			 const struct auth_snapshot *snapshot, const struct digest *d)
{
	unsigned char key[CACHE_KEY_MAX];

	return cache_find(db->package_blobs, a, key, blob_key(snapshot, d, key), NULL) != NULL;
}
