/*
 * Looks up a blob by package and digest: generation, size and chunks.
 *
 * Whether the package has the blob is asked each time. The chunks of a generation never change
 * and are cached by it. They come with the first answer if the blob is of ordinary size, and
 * with a second statement if it is huge. The database sends 36 bytes a chunk: length (4,
 * big-endian) and SHA-256.
 */
#include <string.h>

#include "metadb/registry/lookup.h"
#include "metadb/registry/registry_private.h"
#include "metadb/registry/uploads.h"

constexpr int CHUNK_BYTES = 36;

struct blob_lookup {
	struct batch_item item;
	bool open; /* of an upload: more chunks may come, so the list is not to be cached */
	struct metadb *db;
	struct arena *arena;
	struct blob_info *out;
};

static struct chunk_list *list_room(struct blob_lookup *l, size_t count)
{
	size_t size = sizeof(struct chunk_list) + count * sizeof(struct chunk_ref);

	if (l->open)
		return arena_alloc(l->arena, size);
	return cache_add(l->db->chunk_cache, l->arena, &l->out->gen, sizeof(l->out->gen), size);
}

/* A list in the cache; NULL when it does not add up to the blob's size. */
static const struct chunk_list *list_make(struct blob_lookup *l, struct slice raw)
{
	const unsigned char *p = (const unsigned char *)raw.data;
	size_t count = raw.len / CHUNK_BYTES;
	struct chunk_list *list;
	uint64_t offset = 0;

	if (raw.len % CHUNK_BYTES != 0 || count > UPLOAD_CHUNKS_MAX)
		return NULL;
	for (size_t i = 0; i < count; i++)
		offset += (uint64_t)p[i * CHUNK_BYTES] << 24 | p[i * CHUNK_BYTES + 1] << 16 |
			  p[i * CHUNK_BYTES + 2] << 8 | p[i * CHUNK_BYTES + 3];
	if (offset != l->out->size)
		return NULL;
	list = list_room(l, count);
	list->gen = l->out->gen;
	list->size = offset;
	list->count = (uint32_t)count;
	offset = 0;
	for (size_t i = 0; i < count; i++, p += CHUNK_BYTES) {
		struct chunk_ref *c = &list->chunk[i];

		c->len = (uint32_t)p[0] << 24 | p[1] << 16 | p[2] << 8 | p[3];
		memcpy(c->digest, p + 4, SHA256_BYTES);
		c->offset = offset;
		offset += c->len;
	}
	return list;
}

static bool needs_chunks(const struct content_lookup *c)
{
	return c->with_body && !c->blob.cold && c->blob.chunks == NULL;
}

static int take_find(struct lookup *l, struct pg_rows *r, int row, int column)
{
	struct content_lookup *c = l->content;
	struct blob_info *out = &c->blob;
	struct blob_lookup list = {.db = l->db, .arena = c->arena, .out = out};

	*out = (struct blob_info){.digest = c->ref.digest};
	out->gen = pg_int(r, row, column);
	out->size = (uint64_t)pg_int(r, row, column + 1);
	out->lost = pg_bool(r, row, column + 2);
	out->cold = pg_bool(r, row, column + 3);
	out->in_doubt = pg_bool(r, row, column + 5);
	if (!needs_chunks(c) || r->error != 0)
		return r->error;
	out->chunks =
		cache_find(l->db->chunk_cache, c->arena, &out->gen, sizeof(out->gen), NULL);
	if (out->chunks == NULL && (!pg_null(r, row, column + 4) || out->size == 0))
		out->chunks = list_make(&list, pg_bytes(r, row, column + 4));
	return r->error;
}

static void bind_find(struct pg_stmt *s, const struct lookup *l)
{
	pg_bind_digest(s, &l->content->ref.digest);
	pg_bind_bool(s, l->content->with_body);
}

/* A plan from the time when there was no blob would go through all packages that have it: hence
 * the first link from this key on, in an order that only the primary key has. That may be the
 * next one, so it is compared. A call of chunk_list() would cost a tenth more. */
const struct lookup_part blob_part = {
	.params = " algorithm, digest, with_chunks,",
	.columns = ", c.*",
	.from = "LEFT JOIN LATERAL (SELECT b.gen, b.size, b.lost_at IS NOT NULL, b.cold, "
		"CASE WHEN q.with_chunks AND b.size <= 67108864 THEN "
		"(SELECT string_agg(k.entry, '') FROM (SELECT int4send(len) || digest "
		"FROM chunk WHERE gen = b.gen ORDER BY idx) k(entry)) END, "
		"l.withdrawn IS NOT NULL OR EXISTS (SELECT FROM digest_block) "
		"FROM (SELECT l.algorithm = q.algorithm AND l.digest = q.digest "
		"AND l.deleted_at IS NULL AS found, l.withdrawn FROM package_blob l "
		"WHERE (l.package_id, l.algorithm, l.digest) "
		">= (in_package, q.algorithm, q.digest) AND l.package_id <= in_package "
		"ORDER BY l.package_id, l.algorithm, l.digest LIMIT 1) l, blob b "
		"WHERE l.found AND b.algorithm = q.algorithm AND b.digest = q.digest "
		"OFFSET 0) c ON true",
	.bind = bind_find,
	.take = take_find,
};

static void bind_chunks(struct pg_stmt *s, struct batch_item *const *item, size_t count)
{
	struct pg_array gens;

	pg_array_init(&gens, s->arena, PG_INT8, count);
	for (size_t i = 0; i < count; i++)
		pg_array_int8(&gens, ((const struct blob_lookup *)item[i])->out->gen);
	pg_bind_array(s, &gens);
}

static int take_chunks(struct batch_item *item, struct pg_rows *r, int row)
{
	struct blob_lookup *l = (struct blob_lookup *)item;
	struct slice raw = pg_bytes(r, row, 1);

	if (r->error == 0)
		l->out->chunks = list_make(l, raw);
	return r->error;
}

const struct batch_kind lookup_chunks_kind = {
	.what = "the chunks of a blob",
	.sql = "SELECT ord, chunks FROM find_chunks($1)",
	.max = 4, /* each may be megabytes */
	.bind = bind_chunks,
	.take = take_chunks,
};

int await_blob_chunks(struct metadb *db, struct content_lookup *c)
{
	struct blob_lookup l = {.db = db, .arena = c->arena, .out = &c->blob};
	int rc = needs_chunks(c) ? await_batch(db->chunks, &l.item) : 0;

	return rc == 0 && needs_chunks(c) ? ERR_CORRUPT : rc;
}

int await_blob_find(struct metadb *db, struct arena *a, int64_t package_id,
		    const struct digest *d, bool with_chunks, struct blob_info *out)
{
	struct content_lookup c = {.kind = CONTENT_BLOB,
				   .arena = a,
				   .ref.digest = *d,
				   .with_body = with_chunks,
				   .blob.digest = *d};
	int rc = await_content_find(db, package_id, &c);

	*out = c.blob;
	return rc;
}

int await_upload_chunks(struct metadb *db, struct arena *a, const struct upload *u,
			const struct chunk_list **out)
{
	struct blob_info info = {.gen = u->gen, .size = u->size};
	struct blob_lookup l = {.db = db, .arena = a, .open = true, .out = &info};
	int rc = await_batch(db->chunks, &l.item);

	*out = info.chunks;
	if (rc == 0 && info.chunks == NULL)
		rc = ERR_CONFLICT; /* chunks were added since the row was read */
	return rc;
}
