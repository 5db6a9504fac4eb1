/*
 * The keys that are not expired, newest first: usually two or three. Each poll replaces all of
 * them.
 */
#include "metadb/credentials/key_watch.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "metadb/core/metadb_private.h"
#include "metadb/pg/poller.h"
#include "metadb/secrets/secrets.h"
#include "proto/base/hex.h"
#include "proto/base/log.h"

constexpr int PAUSE_MS = 30000;
constexpr int FIRST_MS = 1000;
constexpr int TOKEN_LIFE_MAX = 86400; /* seconds */

struct key_watch {
	struct poller *poller;
	struct signing_key *key;
	size_t count;
	struct signing_key temporary; /* in use if it has a seed */
	bool had_keys;
};

static void bind(void *arg, struct arena *a, struct pg_stmt *stmt)
{
	struct key_watch *w = arg;

	pg_stmt_init(&stmt[0], a,
		     "SELECT extract(epoch FROM now())::bigint, signing_key_publish($1) "
		     "WHERE NOT current_setting('transaction_read_only')::boolean");
	if (w->temporary.has_seed)
		pg_bind_bytes(&stmt[0], w->temporary.public, SIGNING_KEY_BYTES);
	else
		pg_bind_null(&stmt[0], PG_BYTEA);
	pg_stmt_init(&stmt[1], a,
		     "SELECT id, coalesce(encrypted_seed, encode(seed, 'hex')), public, "
		     "extract(epoch FROM coalesce(encrypted_signs_from, signs_from))::bigint "
		     "AS start, extract(epoch FROM expires_at)::bigint "
		     "FROM signing_key WHERE expires_at > now() "
		     "ORDER BY encrypted_seed IS NOT DISTINCT FROM '', start DESC, id DESC "
		     "LIMIT 4096");
}

static int read_key(struct pg_rows *r, int row, struct signing_key *key)
{
	const char *seed = pg_text(r, row, 1);
	struct slice public = pg_bytes(r, row, 2);
	struct arena *a;

	key->id = pg_int(r, row, 0);
	key->signs_from = pg_int(r, row, 3);
	key->expires_at = pg_int(r, row, 4);
	if (r->error != 0)
		return r->error;
	if (public.len != SIGNING_KEY_BYTES)
		return ERR_CORRUPT;
	memcpy(key->public, public.data, SIGNING_KEY_BYTES);
	a = arena_new();
	key->has_seed = *seed != '\0' && secret_decrypt(a, SECRET_SIGNING_SEED, &seed) == 0 &&
			hex_decode(seed, SIGNING_KEY_BYTES, key->seed);
	arena_free(a);
	return 0;
}

static const struct signing_key *find_signer(const struct signing_key *key, size_t count,
					     int64_t now)
{
	for (size_t i = 0; i < count; i++)
		if (key[i].has_seed && key[i].signs_from <= now && key[i].expires_at > now)
			return &key[i];
	return NULL;
}

/* Enables signing with the seed of `known`. Returns its row, or NULL if there is none. */
static const struct signing_key *lend_seed(struct signing_key *key, size_t count,
					   const struct signing_key *known)
{
	for (size_t i = 0; i < count && known != NULL && known->has_seed; i++) {
		if (memcmp(key[i].public, known->public, SIGNING_KEY_BYTES) != 0)
			continue;
		memcpy(key[i].seed, known->seed, SIGNING_KEY_BYTES);
		key[i].has_seed = true;
		key[i].signs_from = 0;
		return &key[i];
	}
	return NULL;
}

/* If the temporary key is missing or would expire before its tokens, the next poll publishes a
 * new one. The previous signer continues until then. `published` is empty if the server is
 * read-only. */
static void use_temporary_key(struct key_watch *w, struct signing_key *key, size_t count,
			      struct pg_rows *published)
{
	const struct signing_key *row = lend_seed(key, count, &w->temporary);

	if (row == NULL)
		lend_seed(key, count, key_watch_signer(w, time(NULL)));
	if (pg_rows_count(published) == 0 ||
	    (row != NULL && row->expires_at > pg_int(published, 0, 0) + TOKEN_LIFE_MAX))
		return;
	log_warn("no signing key is valid and can be decrypted; signing bearer tokens with a "
		 "temporary key",
		 NULL);
	signing_key_generate(&w->temporary);
	poller_now(w->poller);
}

static void free_keys(struct signing_key *key, size_t count)
{
	if (key != NULL)
		explicit_bzero(key, count * sizeof(*key));
	free(key);
}

static int take(void *arg, struct pg_rows *rows)
{
	struct key_watch *w = arg;
	size_t count = (size_t)pg_rows_count(&rows[1]);
	struct signing_key *key = xcalloc(count + 1, sizeof(*key));
	int rc = 0;

	for (size_t i = 0; i < count && rc == 0; i++)
		rc = read_key(&rows[1], (int)i, &key[i]);
	if (rc < 0) {
		free_keys(key, count);
		return rc;
	}
	w->had_keys |= count > 0;
	if (w->had_keys && find_signer(key, count, time(NULL)) == NULL)
		use_temporary_key(w, key, count, &rows[0]);
	else
		explicit_bzero(&w->temporary, sizeof(w->temporary));
	free_keys(w->key, w->count);
	w->key = key;
	w->count = count;
	return 0;
}

static int64_t pause_ms(void *arg)
{
	return key_watch_signer(arg, time(NULL)) == NULL ? FIRST_MS : PAUSE_MS;
}

static const struct poller_kind kind = {
	.what = "the signing keys",
	.server = POLL_EITHER,
	.count = 2,
	.bind = bind,
	.take = take,
	.pause = pause_ms,
};

struct key_watch *key_watch_new(struct metadb *db)
{
	struct key_watch *w = xcalloc(1, sizeof(*w));

	w->poller = poller_new(db->loop, &db->router, &kind, w);
	return w;
}

void key_watch_free(struct key_watch *w)
{
	if (w == NULL)
		return;
	poller_free(w->poller);
	free_keys(w->key, w->count);
	explicit_bzero(&w->temporary, sizeof(w->temporary));
	free(w);
}

const struct signing_key *key_watch_signer(const struct key_watch *w, int64_t now)
{
	return find_signer(w->key, w->count, now);
}

const struct signing_key *key_watch_find(const struct key_watch *w, int64_t id, int64_t now)
{
	for (size_t i = 0; i < w->count; i++)
		if (w->key[i].id == id && w->key[i].expires_at > now)
			return &w->key[i];
	return NULL;
}

int await_key_watch_refresh(struct key_watch *w)
{
	return await_poller(w->poller);
}

int await_key_watch_signer(struct key_watch *w, int64_t now, const struct signing_key **out)
{
	/* If the first poll finds no key, the second publishes a temporary one. */
	for (int polls = 0; (*out = key_watch_signer(w, now)) == NULL; polls++) {
		int rc = polls < 2 ? await_poller(w->poller) : ERR_UNAVAILABLE;

		if (rc < 0)
			return rc;
	}
	return 0;
}
