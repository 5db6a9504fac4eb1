/*
 * The base of the index in LMDB. Table "chunks": digest ‖ gen (big-endian, so that keys sort) →
 * position, length, state. Table "meta": one record with format, node and watermark.
 *
 * A commit syncs everything, so tables and watermark always match. LMDB 0.9 has no checksums of
 * its pages, so an entry may be wrong. That is harmless: every record is checked against the
 * key that it is read for. An environment that cannot be opened is deleted and created anew.
 *
 * Damaged or unreadable pages can also crash LMDB, which maps its file. The daemon's signal
 * handler recognizes such a crash by chunkstore_in_index().
 */
#include <errno.h>
#include <fcntl.h>
#include <lmdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/crc32c.h"
#include "proto/base/log.h"
#include "storage/chunkstore/index.h"

constexpr int FORMAT = 1;
/* address space, not memory: ~118 bytes an entry */
constexpr size_t MAP_SIZE = (size_t)64 << 30;
constexpr int READERS_MAX = 1024;
constexpr int KEY_SIZE = CHUNK_DIGEST_SIZE + 8;

struct lmdb_base {
	struct index_base base;
	char *dir;
	unsigned flags; /* MDB_RDONLY or 0 */
	MDB_env *env;
	MDB_dbi chunks, meta;
};

struct stored_place {
	uint64_t segment, offset;
	uint32_t len, state;
};

struct stored_meta {
	uint32_t format, zero;
	unsigned char node[CHUNKSTORE_UUID_SIZE];
	uint64_t segment, offset, seq;
	uint32_t zero_too, crc; /* of the fields before it */
};

static char mark_key[] = {'m', 'a', 'r', 'k'};

static thread_local volatile bool in_lmdb;

static void leave_lmdb(const bool *before)
{
	in_lmdb = *before;
}

/* Marks the rest of the function for chunkstore_in_index(). */
#define USES_LMDB                                                                \
	__attribute__((cleanup(leave_lmdb), unused)) bool was_in_lmdb = in_lmdb; \
	in_lmdb = true

bool chunkstore_in_index(void)
{
	return in_lmdb;
}

static struct lmdb_base *lmdb_of(struct index_base *b)
{
	return (struct lmdb_base *)b;
}

static int error_of(int rc)
{
	if (rc >= 0)
		return -rc;
	if (rc == MDB_NOTFOUND)
		return ERR_NOT_FOUND;
	return rc == MDB_MAP_FULL ? -ENOSPC : ERR_CORRUPT;
}

static void key_encode(const struct chunk_key *key, unsigned char out[KEY_SIZE])
{
	uint64_t gen = htobe64(key->gen);

	memcpy(out, key->digest, CHUNK_DIGEST_SIZE);
	memcpy(out + CHUNK_DIGEST_SIZE, &gen, sizeof(gen));
}

static int entry_decode(const MDB_val *key, const MDB_val *value, struct index_entry *out)
{
	struct stored_place stored;
	uint64_t gen;

	if (key->mv_size != KEY_SIZE || value->mv_size != sizeof(stored))
		return ERR_CORRUPT;
	memcpy(&stored, value->mv_data, sizeof(stored));
	memcpy(out->key.digest, key->mv_data, CHUNK_DIGEST_SIZE);
	memcpy(&gen, (char *)key->mv_data + CHUNK_DIGEST_SIZE, sizeof(gen));
	out->key.gen = be64toh(gen);
	out->position.segment = le64toh(stored.segment);
	out->position.offset = le64toh(stored.offset);
	out->len = le32toh(stored.len);
	out->state = le32toh(stored.state);
	if (out->len > CHUNK_MAX || (out->state != INDEX_GOOD && out->state != INDEX_BAD))
		return ERR_CORRUPT;
	return 0;
}

static int base_get(struct index_base *base, const struct chunk_key *key,
		    struct index_entry *out)
{
	USES_LMDB;
	struct lmdb_base *b = lmdb_of(base);
	unsigned char bytes[KEY_SIZE];
	MDB_val k = {KEY_SIZE, bytes}, v;
	MDB_txn *txn;
	int rc = mdb_txn_begin(b->env, NULL, MDB_RDONLY, &txn);

	if (rc != 0)
		return error_of(rc);
	key_encode(key, bytes);
	rc = error_of(mdb_get(txn, b->chunks, &k, &v));
	if (rc == 0)
		rc = entry_decode(&k, &v, out);
	mdb_txn_abort(txn);
	return rc;
}

static int base_list(struct index_base *base, const struct chunk_key *from,
		     const struct chunk_key *to, struct index_entry *out, size_t max,
		     size_t *count)
{
	USES_LMDB;
	struct lmdb_base *b = lmdb_of(base);
	unsigned char bytes[KEY_SIZE];
	MDB_val k = {KEY_SIZE, bytes}, v;
	MDB_cursor *cursor;
	MDB_txn *txn;
	int rc = mdb_txn_begin(b->env, NULL, MDB_RDONLY, &txn);

	*count = 0;
	if (rc != 0)
		return error_of(rc);
	key_encode(from, bytes);
	rc = mdb_cursor_open(txn, b->chunks, &cursor);
	if (rc == 0) {
		rc = mdb_cursor_get(cursor, &k, &v, MDB_SET_RANGE);
		while (rc == 0 && *count < max) {
			struct index_entry e;

			/* Compaction would take the record of a skipped entry for dead. */
			if (entry_decode(&k, &v, &e) < 0) {
				rc = MDB_CORRUPTED;
				break;
			}
			if (chunk_key_compare(&e.key, to) > 0)
				break;
			out[(*count)++] = e;
			rc = mdb_cursor_get(cursor, &k, &v, MDB_NEXT);
		}
		mdb_cursor_close(cursor);
	}
	mdb_txn_abort(txn);
	return rc == MDB_NOTFOUND ? 0 : error_of(rc);
}

static uint32_t meta_crc(const struct stored_meta *m)
{
	return htole32(crc32c_add(0, m, offsetof(struct stored_meta, crc)));
}

static int meta_put(struct lmdb_base *b, MDB_txn *txn, const struct stored_meta *m)
{
	MDB_val k = {sizeof(mark_key), mark_key}, v = {sizeof(*m), (void *)m};

	return mdb_put(txn, b->meta, &k, &v, 0);
}

/* ERR_NOT_FOUND when there is none, or it is damaged or of another format. */
static int meta_get(struct lmdb_base *b, MDB_txn *txn, struct stored_meta *out)
{
	MDB_val k = {sizeof(mark_key), mark_key}, v;
	int rc = mdb_get(txn, b->meta, &k, &v);

	if (rc != 0)
		return error_of(rc);
	if (v.mv_size != sizeof(*out))
		return ERR_NOT_FOUND;
	memcpy(out, v.mv_data, sizeof(*out));
	return out->crc == meta_crc(out) && le32toh(out->format) == FORMAT ? 0 : ERR_NOT_FOUND;
}

static int base_load(struct index_base *base, const unsigned char node[CHUNKSTORE_UUID_SIZE],
		     struct watermark *out)
{
	USES_LMDB;
	struct lmdb_base *b = lmdb_of(base);
	struct stored_meta m;
	MDB_txn *txn;
	int rc = mdb_txn_begin(b->env, NULL, MDB_RDONLY, &txn);

	if (rc != 0)
		return error_of(rc);
	rc = meta_get(b, txn, &m);
	mdb_txn_abort(txn);
	if (rc < 0)
		return rc;
	if (memcmp(m.node, node, CHUNKSTORE_UUID_SIZE) != 0)
		return ERR_NOT_FOUND;
	out->position.segment = le64toh(m.segment);
	out->position.offset = le64toh(m.offset);
	out->seq = le64toh(m.seq);
	return 0;
}

static int base_apply(struct index_base *base, const struct index_entry *entries, size_t count,
		      const struct watermark *mark)
{
	USES_LMDB;
	struct lmdb_base *b = lmdb_of(base);
	struct stored_meta m;
	MDB_txn *txn;
	int rc = mdb_txn_begin(b->env, NULL, 0, &txn);

	if (rc != 0)
		return error_of(rc);
	rc = meta_get(b, txn, &m);
	for (size_t i = 0; i < count && rc == 0; i++) {
		const struct index_entry *e = &entries[i];
		struct stored_place stored = {htole64(e->position.segment),
					      htole64(e->position.offset), htole32(e->len),
					      htole32(e->state)};
		unsigned char bytes[KEY_SIZE];
		MDB_val k = {KEY_SIZE, bytes}, v = {sizeof(stored), &stored};

		key_encode(&e->key, bytes);
		if (e->state == INDEX_GONE) {
			rc = mdb_del(txn, b->chunks, &k, NULL);
			rc = rc == MDB_NOTFOUND ? 0 : error_of(rc);
		} else {
			rc = error_of(mdb_put(txn, b->chunks, &k, &v, 0));
		}
	}
	if (rc == 0) {
		m.segment = htole64(mark->position.segment);
		m.offset = htole64(mark->position.offset);
		m.seq = htole64(mark->seq);
		m.crc = meta_crc(&m);
		rc = error_of(meta_put(b, txn, &m));
	}
	if (rc < 0) {
		mdb_txn_abort(txn);
		return rc;
	}
	return error_of(mdb_txn_commit(txn));
}

static int open_tables(struct lmdb_base *b)
{
	MDB_txn *txn;
	int rc = mdb_txn_begin(b->env, NULL, b->flags, &txn);

	if (rc != 0)
		return rc;
	rc = mdb_dbi_open(txn, "chunks", MDB_CREATE, &b->chunks);
	if (rc == 0)
		rc = mdb_dbi_open(txn, "meta", MDB_CREATE, &b->meta);
	if (rc != 0) {
		mdb_txn_abort(txn);
		return rc;
	}
	return mdb_txn_commit(txn);
}

/* An LMDB code; 0: b->env is open. */
static int env_open(struct lmdb_base *b)
{
	USES_LMDB;
	int rc = mdb_env_create(&b->env), fd;

	if (rc != 0)
		fatal("mdb_env_create: %s", mdb_strerror(rc));
	mdb_env_set_mapsize(b->env, MAP_SIZE);
	mdb_env_set_maxdbs(b->env, 2);
	mdb_env_set_maxreaders(b->env, READERS_MAX);
	rc = mdb_env_open(b->env, b->dir, MDB_NOTLS | MDB_NORDAHEAD | b->flags, 0640);
	if (rc == 0)
		rc = open_tables(b);
	/* LMDB leaves its data file open across execve(). */
	if (rc == 0 && mdb_env_get_fd(b->env, &fd) == 0)
		(void)fcntl(fd, F_SETFD, FD_CLOEXEC);
	if (rc != 0) {
		mdb_env_close(b->env);
		b->env = NULL;
	}
	return rc;
}

/* Delete what is there and create an empty index. */
static int env_wipe(struct lmdb_base *b)
{
	static const char *const names[] = {"data.mdb", "lock.mdb"};

	if (b->env)
		mdb_env_close(b->env);
	b->env = NULL;
	for (int i = 0; i < 2; i++) {
		char *path = xasprintf("%s/%s", b->dir, names[i]);
		int rc = unlink(path);

		free(path);
		if (rc < 0 && errno != ENOENT)
			return errno;
	}
	return env_open(b);
}

static int base_reset(struct index_base *base, const unsigned char node[CHUNKSTORE_UUID_SIZE])
{
	struct lmdb_base *b = lmdb_of(base);
	struct stored_meta m = {.format = htole32(FORMAT)};
	MDB_txn *txn;
	int rc = env_wipe(b);

	if (rc == 0)
		rc = mdb_txn_begin(b->env, NULL, 0, &txn);
	if (rc != 0)
		return error_of(rc);
	memcpy(m.node, node, CHUNKSTORE_UUID_SIZE);
	m.crc = meta_crc(&m);
	rc = meta_put(b, txn, &m);
	if (rc != 0) {
		mdb_txn_abort(txn);
		return error_of(rc);
	}
	return error_of(mdb_txn_commit(txn));
}

static void base_free(struct index_base *base)
{
	struct lmdb_base *b = lmdb_of(base);

	if (b->env)
		mdb_env_close(b->env);
	free(b->dir);
	free(b);
}

static const struct index_base_ops lmdb_ops = {
	.load = base_load,
	.reset = base_reset,
	.get = base_get,
	.list = base_list,
	.apply = base_apply,
	.free = base_free,
};

int index_lmdb_open(const char *dir, enum index_mode mode, struct index_base **out)
{
	struct lmdb_base *b;
	int rc;

	if (mkdir(dir, 0750) < 0 && errno != EEXIST)
		return -errno;
	b = xcalloc(1, sizeof(*b));
	b->base.ops = &lmdb_ops;
	b->dir = xstrdup(dir);
	b->flags = mode == INDEX_READ_ONLY ? MDB_RDONLY : 0;
	rc = mode == INDEX_REBUILD ? env_wipe(b) : env_open(b);
	/* LMDB's own codes are negative: the files exist, but are not a usable index. */
	if (rc < 0 || rc == EINVAL || rc == EIO) {
		log_warn("cannot open the index; rebuilding it", "reason=\"%s\"",
			 mdb_strerror(rc));
		rc = env_wipe(b);
	}
	if (rc != 0) {
		base_free(&b->base);
		return error_of(rc);
	}
	*out = &b->base;
	return 0;
}
