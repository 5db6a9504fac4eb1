/*
 * Validates an entry of the authorization cache (auth_cache.h).
 *
 * Under an entry, a worker also remembers the blobs in its memory that it has found, and those
 * that await_link_state() has found live. While the entry is valid, the package serves them,
 * because removing a blob or a version, and adding a block, count as changes.
 */
#include <string.h>

#include "metadb/core/query.h"
#include "metadb/registry/auth_cache.h"
#include "metadb/registry/lookup.h"
#include "metadb/registry/lookup_caller.h"

struct check_lookup {
	struct lookup lookup;
	const struct auth_snapshot *snapshot;
	int64_t epoch;
};

static void bind_subjects(struct pg_stmt *s, const struct auth_snapshot *snapshot)
{
	pg_bind_text(s, arena_strdup(s->arena, snapshot->read.text));
	pg_bind_int8(s, snapshot->until);
	pg_bind_text(s, arena_strdup(s->arena, snapshot->read.subjects));
}

void auth_snapshot_bind(struct pg_stmt *s, const struct auth_snapshot *snapshot)
{
	bind_subjects(s, snapshot);
	pg_bind_int8(s, snapshot->read.epoch);
}

static void bind(struct pg_stmt *s, const struct lookup *l)
{
	bind_subjects(s, ((const struct check_lookup *)l)->snapshot);
	pg_bind_int8(s, l->package_id);
}

static int take(struct lookup *l, struct pg_rows *r, int row, int column)
{
	((struct check_lookup *)l)->epoch = pg_int(r, row, column);
	return pg_null(r, row, column) ? ERR_STALE_RIGHTS : 0;
}

#define UNCHANGED SUBJECTS_UNCHANGED("q.snapshot", "q.until", "q.subjects")

const struct lookup_part auth_check_part = {
	.params = "snapshot, until, subjects, in_package,",
	.columns = ", CASE WHEN " UNCHANGED " THEN server_epoch() END",
	.column_count = 1,
	.from = "",
	.bind = bind,
	.take = take,
};

/* The entry's serial, which no other entry gets, and the digest. */
static size_t blob_key(uint64_t serial, const struct digest *d,
		       unsigned char key[CACHE_KEY_MAX])
{
	size_t len = digest_size(d->algorithm);

	memcpy(key, &serial, sizeof(serial));
	memcpy(key + sizeof(serial), d->bytes, len);
	return sizeof(serial) + len;
}

int await_auth_unchanged(struct metadb *db, const struct auth_snapshot *snapshot,
			 struct authorization *cached, struct content_lookup *c)
{
	unsigned char key[CACHE_KEY_MAX];
	bool is_blob = c != NULL && c->kind == CONTENT_BLOB;
	bool in_memory = is_blob && c->blob_bytes.data != NULL;
	size_t len = is_blob ? blob_key(snapshot->serial, &c->ref.digest, key) : 0;
	bool served =
		is_blob && cache_find(db->package_blobs, c->arena, key, len, NULL) != NULL;
	bool known = served && in_memory;
	struct check_lookup l = {
		.lookup = {.db = db,
			   .source = PACKAGE_CACHED,
			   .entry = snapshot->serial,
			   .package_id = cached->package_id,
			   .content = known ? NULL : c},
		.snapshot = snapshot,
	};
	int rc = await_lookup_parts(&l.lookup);

	if (rc < 0)
		return rc;
	if (lookup_epoch(&l.lookup, l.epoch) != snapshot->read.epoch)
		return ERR_STALE_RIGHTS;
	caller_limit(db, &l.lookup.item, &cached->caller);
	if (known) {
		c->package_id = cached->package_id;
		c->rc = 0;
		c->blob =
			(struct blob_info){.digest = c->ref.digest, .size = c->blob_bytes.len};
	} else if (is_blob && c->rc == 0 && !c->blob.lost) {
		c->blob.in_doubt &= !served;
		c->blob.auth_entry = snapshot->serial;
		if (in_memory && !c->blob.in_doubt)
			cache_add(db->package_blobs, c->arena, key, len, 0);
	}
	return 0;
}

struct link_result {
	int state;
	const char *block;
};

static void read_link(void *out, struct pg_rows *r, int row)
{
	*(struct link_result *)out =
		(struct link_result){(int)pg_int(r, row, 0), pg_text(r, row, 1)};
}

int await_link_state(struct metadb *db, struct arena *a, int64_t package_id,
		     const struct blob_info *blob, const char *login, bool relaying,
		     const char **block)
{
	unsigned char key[CACHE_KEY_MAX];
	size_t len = blob_key(blob->auth_entry, &blob->digest, key);
	struct link_result link;
	int rc = await_db_row(db, a,
			      DB_READ("SELECT state, coalesce(block, '') "
				      "FROM link_state($1, $2, $3, $4, $5)",
				      package_id, &blob->digest, login, relaying),
			      read_link, &link);

	if (rc < 0)
		return rc;
	if (link.state == LINK_LIVE && blob->auth_entry != 0 &&
	    cache_find(db->package_blobs, a, key, len, NULL) == NULL)
		cache_add(db->package_blobs, a, key, len, 0);
	*block = link.block;
	return link.state;
}
