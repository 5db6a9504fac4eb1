/*
 * Looks up a manifest by tag or digest, and its bytes.
 *
 * What a tag points to, and whether a package has a digest, is asked each time. The bytes under
 * a digest never change: they are cached by digest for all packages together, and returned only
 * for a row of a package that the caller may read.
 */
#include <string.h>

#include "metadb/registry/block_verdicts.h"
#include "metadb/registry/lookup.h"
#include "metadb/registry/registry_private.h"

static struct slice find_bytes(struct metadb *db, struct arena *a, const struct digest *d)
{
	unsigned char key[CACHE_KEY_MAX];
	struct slice bytes = {NULL, 0};

	bytes.data =
		cache_find(db->manifest_cache, a, key, cache_digest_key(d, key), &bytes.len);
	return bytes;
}

static struct slice add_bytes(struct metadb *db, struct arena *a, const struct digest *d,
			      struct slice bytes)
{
	unsigned char key[CACHE_KEY_MAX];
	char *copy = cache_add(db->manifest_cache, a, key, cache_digest_key(d, key), bytes.len);

	return (struct slice){memcpy(copy, bytes.data, bytes.len), bytes.len};
}

/* Long tags may share a key. That is harmless, because the entry only predicts the digest. */
static size_t tag_key(const struct lookup *l, unsigned char key[CACHE_KEY_MAX])
{
	size_t len = strnlen(l->content->ref.tag, CACHE_KEY_MAX - sizeof(l->package_id));

	memcpy(key, &l->package_id, sizeof(l->package_id));
	memcpy(key + sizeof(l->package_id), l->content->ref.tag, len);
	return sizeof(l->package_id) + len;
}

/*
 * The last clearance at which each reference was not blocked. References may share a slot,
 * because a clearance matches only its own version.
 */
static int64_t *clearance_slot(const struct lookup *l)
{
	static int64_t slots[1 << 16];
	const struct reference *ref = &l->content->ref;
	const unsigned char *key =
		ref->is_digest ? ref->digest.bytes : (const unsigned char *)ref->tag;
	size_t len = ref->is_digest ? 8 : strlen(ref->tag), hash = (size_t)l->package_id;

	for (size_t i = 0; i < len; i++)
		hash = hash * 31 + key[i];
	return &slots[hash % countof(slots)];
}

static void bind_find(struct pg_stmt *s, const struct lookup *l)
{
	const struct content_lookup *c = l->content;
	const struct digest *expected = &c->ref.digest;
	unsigned char key[CACHE_KEY_MAX];

	if (c->kind == CONTENT_TAG) {
		pg_bind_text(s, c->ref.tag);
		expected = cache_find(l->db->tag_digests, c->arena, key, tag_key(l, key), NULL);
	} else {
		pg_bind_digest(s, expected);
	}
	pg_bind_bool(s, c->with_body && (expected == NULL ||
					 find_bytes(l->db, c->arena, expected).data == NULL));
	pg_bind_int8(s, *clearance_slot(l));
}

static int take_find(struct lookup *l, struct pg_rows *r, int row, int column)
{
	struct content_lookup *c = l->content;
	struct manifest_info *out = &c->manifest;
	struct slice bytes = pg_bytes(r, row, column + 7);
	unsigned char key[CACHE_KEY_MAX];

	out->id = pg_int(r, row, column);
	out->package_id = l->package_id;
	pg_digest(r, row, column + 1, &out->digest);
	out->kind = (enum manifest_kind)pg_int(r, row, column + 3);
	out->media_type = arena_strdup(c->arena, pg_text(r, row, column + 4));
	out->size = (size_t)pg_int(r, row, column + 5);
	out->violates_policy = pg_bool(r, row, column + 6);
	out->may_be_blocked = false;
	l->db->any_block = !pg_null(r, row, column + 8);
	if (l->db->any_block) {
		int64_t clearance = pg_int(r, row, column + 8);

		out->may_be_blocked = clearance == 0;
		*clearance_slot(l) = clearance ?: version_known_clearance(out->id);
	}
	if (r->error != 0 || bytes.data == NULL || bytes.len != out->size)
		return r->error;
	add_bytes(l->db, c->arena, &out->digest, bytes);
	if (c->kind == CONTENT_TAG)
		memcpy(cache_add(l->db->tag_digests, c->arena, key, tag_key(l, key),
				 sizeof(out->digest)),
		       &out->digest, sizeof(out->digest));
	return 0;
}

/*
 * Bytes that are probably not cached come with the row, unless they are large. With deleted_at
 * as a condition, a plan from the time when there was no manifest could read all versions.
 */
#define FIND_MANIFEST(condition, clearance)                                              \
	"LEFT JOIN LATERAL (SELECT CASE WHEN m.deleted_at IS NULL THEN m.id END, "       \
	"m.algorithm, m.digest, m.kind, m.media_type, m.size, m.refused_from <= now(), " \
	"CASE WHEN q.with_bytes AND m.size <= 16384 THEN m.bytes END, "                  \
	"CASE WHEN EXISTS (SELECT FROM digest_block) THEN " clearance " END "            \
	"FROM manifest m WHERE " condition " OFFSET 0) c ON true"
#define BY_TAG                                     \
	"m.id = (SELECT t.manifest_id FROM tag t " \
	"WHERE t.package_id = in_package AND t.name = q.tag)"
#define BY_DIGEST \
	"m.package_id = in_package AND m.algorithm = q.algorithm AND m.digest = q.digest"

/*
 * PostgreSQL starts the subqueries of CLEARANCE even if it does not run them, which slows every
 * pull. A process therefore uses UNDECIDED until it has seen a block. Both are always correct.
 */
#define UNDECIDED "0::bigint"
#define CLEARANCE                                                                         \
	"coalesce((SELECT CASE "                                                          \
	"WHEN q.clearance = s.stamp # m.id AND NOT EXISTS (SELECT FROM manifest_child k " \
	"WHERE k.package_id = m.package_id AND k.algorithm = m.algorithm "                \
	"AND k.digest = m.digest OFFSET 0) THEN q.clearance "                             \
	"ELSE version_clearance(m.id, m.package_id, m.algorithm, m.digest, "              \
	"s.stamp # m.id, q.clearance) END FROM block_stamp s WHERE s.one), 0)"

const struct lookup_part tag_part = {
	.params = " tag, with_bytes, clearance,",
	.columns = ", c.*",
	.from = FIND_MANIFEST(BY_TAG, UNDECIDED),
	.from_with_blocks = FIND_MANIFEST(BY_TAG, CLEARANCE),
	.bind = bind_find,
	.take = take_find,
};

const struct lookup_part manifest_part = {
	.params = " algorithm, digest, with_bytes, clearance,",
	.columns = ", c.*",
	.from = FIND_MANIFEST(BY_DIGEST, UNDECIDED),
	.from_with_blocks = FIND_MANIFEST(BY_DIGEST, CLEARANCE),
	.bind = bind_find,
	.take = take_find,
};

int await_manifest_find(struct metadb *db, struct arena *a, int64_t package_id,
			const struct reference *ref, struct manifest_info *out)
{
	struct content_lookup c = {.kind = ref->is_digest ? CONTENT_MANIFEST : CONTENT_TAG,
				   .arena = a,
				   .ref = *ref};
	int rc = await_content_find(db, package_id, &c);

	*out = c.manifest;
	return rc;
}

struct bytes_lookup {
	struct batch_item item;
	struct metadb *db;
	struct arena *arena;
	const struct manifest_info *manifest;
	struct slice *out;
};

static void bind_bytes(struct pg_stmt *s, struct batch_item *const *item, size_t count)
{
	struct pg_array ids;

	pg_array_init(&ids, s->arena, PG_INT8, count);
	for (size_t i = 0; i < count; i++)
		pg_array_int8(&ids, ((const struct bytes_lookup *)item[i])->manifest->id);
	pg_bind_array(s, &ids);
}

static int take_bytes(struct batch_item *item, struct pg_rows *r, int row)
{
	struct bytes_lookup *l = (struct bytes_lookup *)item;
	struct slice bytes = pg_bytes(r, row, 1);

	if (r->error != 0)
		return r->error;
	if (bytes.len != l->manifest->size)
		return ERR_CORRUPT;
	*l->out = add_bytes(l->db, l->arena, &l->manifest->digest, bytes);
	return 0;
}

const struct batch_kind lookup_manifest_bytes_kind = {
	.what = "the bytes of a manifest",
	.sql = "SELECT ord, bytes FROM find_manifest_bytes($1)",
	.max = 16, /* each may be megabytes */
	.bind = bind_bytes,
	.take = take_bytes,
};

int await_manifest_bytes(struct metadb *db, struct arena *a, const struct manifest_info *m,
			 struct slice *out)
{
	struct bytes_lookup l = {.db = db, .arena = a, .manifest = m, .out = out};

	*out = find_bytes(db, a, &m->digest);
	if (out->data != NULL)
		return 0;
	return await_batch(db->manifest_bytes, &l.item);
}
