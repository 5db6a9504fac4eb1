/*
 * Storing a manifest is one call of manifest_push() in images/manifests.sql. Digests
 * are passed sorted and without duplicates, because rows are locked in that order; missing ones
 * come back as positions.
 */
#include "metadb/registry/manifests.h"

#include <stdlib.h>
#include <string.h>

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "metadb/registry/auth_cache.h"
#include "metadb/registry/registry_private.h"

struct digest_set {
	struct digest *digest;
	int64_t *size; /* or NULL */
	size_t count;
};

/* For a digest that the manifest lists with two sizes: a size that no blob has. */
constexpr int SIZE_DISPUTED = -1;

static int compare(const void *a, const void *b)
{
	return digest_compare(a, b);
}

static struct digest_set sorted(struct arena *a, const struct digest *d, const int64_t *sizes,
				size_t count)
{
	/* The digest first, so that compare() does for both. */
	struct size_mismatch *all = arena_alloc(a, (count + 1) * sizeof(*all));
	struct digest_set set = {
		arena_alloc(a, (count + 1) * sizeof(*d)),
		sizes == NULL ? NULL : arena_alloc(a, (count + 1) * sizeof(*sizes)), 0};

	for (size_t i = 0; i < count; i++)
		all[i] = (struct size_mismatch){d[i], sizes == NULL ? 0 : sizes[i]};
	qsort(all, count, sizeof(*all), compare);
	for (size_t i = 0; i < count; i++) {
		bool again = i > 0 && digest_equal(&all[i].digest, &all[i - 1].digest);

		if (again && sizes != NULL && all[i].size != all[i - 1].size)
			set.size[set.count - 1] = SIZE_DISPUTED;
		if (again)
			continue;
		set.digest[set.count] = all[i].digest;
		if (sizes != NULL)
			set.size[set.count] = all[i].size;
		set.count++;
	}
	return set;
}

/* Most manifests have none, and NULL is cheaper than an empty array. */
static void bind_set(struct pg_stmt *s, const struct digest *d, size_t count)
{
	if (count == 0) {
		pg_bind_null(s, PG_INT2S);
		pg_bind_null(s, PG_BYTEAS);
		return;
	}
	pg_bind_digests(s, d, count);
}

static void bind_sized(struct pg_stmt *s, const struct digest_set *set)
{
	struct pg_array sizes;

	bind_set(s, set->digest, set->count);
	if (set->count == 0 || set->size == NULL) {
		pg_bind_null(s, PG_INT8S);
		return;
	}
	pg_array_init(&sizes, s->arena, PG_INT8, set->count);
	for (size_t i = 0; i < set->count; i++)
		pg_array_int8(&sizes, set->size[i]);
	pg_bind_array(s, &sizes);
}

struct said {
	struct manifest_descriptor descriptors; /* the digest first, so that compare() does */
	const char *os;
};

/* Digests and platforms, sorted by digest; of several descriptors of one manifest the first
 * counts. */
static void bind_descriptors(struct pg_stmt *s, const struct manifest_new *m)
{
	size_t room = m->descriptors_count + 1, n = 0;
	struct said *said = arena_alloc(s->arena, room * sizeof(*said));
	struct digest *digest = arena_alloc(s->arena, room * sizeof(*digest));
	const char **platform = arena_alloc(s->arena, room * sizeof(*platform));
	const char **os = arena_alloc(s->arena, room * sizeof(*os));

	for (size_t i = 0; i < m->descriptors_count; i++)
		said[i] =
			(struct said){m->descriptors[i],
				      m->descriptors_os != NULL ? m->descriptors_os[i] : NULL};
	qsort(said, m->descriptors_count, sizeof(*said), compare);
	for (size_t i = 0; i < m->descriptors_count; i++) {
		if (n > 0 && digest_equal(&digest[n - 1], &said[i].descriptors.digest))
			continue;
		digest[n] = said[i].descriptors.digest;
		platform[n] = said[i].descriptors.platform;
		os[n++] = said[i].os;
	}
	bind_set(s, digest, n);
	pg_bind_texts(s, n == 0 ? NULL : platform, n);
	pg_bind_texts(s, n == 0 ? NULL : os, n);
}

static void bind_put(struct pg_stmt *s, const struct actor *who, const struct manifest_new *m,
		     const struct digest_set *blobs, const struct digest_set *children,
		     const struct digest_set *images)
{
	static const char *const none[] = {NULL};

	pg_bind_actor(s, who);
	pg_bind_int8(s, m->target.namespace_id);
	pg_bind_text(s, m->target.name);
	pg_bind_int8(s, m->target.package_id);
	pg_bind_bool(s, m->target.published);
	pg_bind_digest(s, &m->digest);
	pg_bind_int2(s, m->kind);
	pg_bind_text(s, m->media_type);
	pg_bind_bool(s, m->media_type_given);
	pg_bind_text(s, m->artifact_type);
	pg_bind_digest(s, m->config);
	pg_bind_digest(s, m->subject);
	pg_bind_text(s, m->annotations);
	pg_bind_bytes(s, m->bytes.data, m->bytes.len);
	bind_sized(s, blobs);
	bind_sized(s, children);
	pg_bind_texts(s, m->tags_count == 0 ? none : m->tags, m->tags_count);
	pg_bind_text(s, m->labels);
	pg_bind_text(s, m->foreign ? "" : m->source);
	pg_bind_text(s, m->own_source);
	pg_bind_int2(s, (int)m->pusher_role);
	bind_set(s, images->digest, images->count);
	pg_bind_text(s, m->layer_type);
	pg_bind_text(s, m->platform);
	pg_bind_text(s, m->os);
	bind_descriptors(s, m);
	if (m->precondition != NULL) {
		pg_bind_bool(s, m->precondition->by_tag);
		pg_bind_texts(s, m->precondition->if_match, m->precondition->if_match_count);
		pg_bind_texts(s, m->precondition->if_none_match,
			      m->precondition->if_none_match_count);
	}
}

/*
 * A record: status, manifest_id, package_id, created, published, absent_blobs, absent_children,
 * odd_blobs, odd_children
 */
#define PUT_CALL(precondition)                                                            \
	"manifest_push(" ACTOR_SQL ", $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, " \
	"$16, $17, $18, $19::jsonb, $20, $21, $22, $23, $24, $25, $26, $27, $28::jsonb, " \
	"$29, $30, $31, $32, $33, $34, $35, $36::jsonb, $37, $38, $39, $40, " precondition ")"
#define UNGUARDED PUT_CALL("NULL")
#define GUARDED	  PUT_CALL("ROW($41, $42, $43)::push_guard")

static void put_whole(struct pg_tx *tx, const struct actor *who, const struct manifest_new *m,
		      const struct digest_set *blobs, const struct digest_set *children,
		      const struct digest_set *images)
{
	struct pg_stmt *s = pg_tx_add(
		tx, m->precondition != NULL ? "SELECT " GUARDED
		    : m->target.snapshot == NULL
			    ? "SELECT " UNGUARDED
			    : "SELECT CASE WHEN " AUTH_UNCHANGED(
				      "$41", "$42", "$43", "$44") " THEN " UNGUARDED " END");

	bind_put(s, who, m, blobs, children, images);
	if (m->target.snapshot != NULL)
		auth_snapshot_bind(s, m->target.snapshot);
}

/* A sparse index: stored without its children, which a second function records.
 */
static void put_sparse(struct pg_tx *tx, const struct actor *who, const struct manifest_new *m,
		       const struct digest_set *blobs, const struct digest_set *children,
		       const struct digest_set *images)
{
#define CHILDREN(algorithms, digests)                                                    \
	"SELECT p, index_children(p.manifest_id, p.package_id, " algorithms ", " digests \
	") FROM "
	const struct digest_set none = {NULL, NULL, 0};
	struct pg_stmt *s = pg_tx_add(tx, m->precondition != NULL
						  ? CHILDREN("$44", "$45") GUARDED " AS p"
						  : CHILDREN("$41", "$42") UNGUARDED " AS p");

	bind_put(s, who, m, blobs, &none, images);
	pg_bind_digests(s, children->digest, children->count);
}

#define NEWEST_EVENT "(SELECT coalesce(max(id), 0) FROM audit WHERE package_id = $7)"
#define COPIED(copy) \
	"SELECT p, copy_finish(" ACTOR_SQL ", p, " NEWEST_EVENT ", " copy "::jsonb) FROM "

static void put_copied(struct pg_tx *tx, const struct actor *who, const struct manifest_new *m,
		       const struct digest_set *blobs, const struct digest_set *children,
		       const struct digest_set *images)
{
	struct pg_stmt *s =
		pg_tx_add(tx, m->precondition != NULL ? COPIED("$44") GUARDED " AS p"
						      : COPIED("$41") UNGUARDED " AS p");

	assert(m->target.snapshot == NULL);
	bind_put(s, who, m, blobs, children, images);
	pg_bind_text(s, m->copy);
}

/* What follows manifest_push() for a remote: remotes/cache_manifests.sql. */
#define FINISH(remote, blobs) \
	"remote_manifest_finish(" remote ", p, " NEWEST_EVENT ", " blobs ")"
#define FINISH_COMPLETE(remote) "SELECT p, " FINISH(remote, "NULL, NULL, NULL") " FROM "
#define CACHED(children, remote, blobs)                                   \
	"SELECT p, index_children(p.manifest_id, p.package_id, " children \
	"), " FINISH(remote, blobs) " FROM "

static void put_replicated(struct pg_tx *tx, const struct actor *who,
			   const struct manifest_new *m, const struct digest_set *blobs,
			   const struct digest_set *children, const struct digest_set *images)
{
	struct pg_stmt *s = pg_tx_add(tx, m->precondition != NULL
						  ? FINISH_COMPLETE("$44") GUARDED " AS p"
						  : FINISH_COMPLETE("$41") UNGUARDED " AS p");

	bind_put(s, who, m, blobs, children, images);
	pg_bind_int8(s, m->remote_id);
}

/* Blobs and children may be absent, so they are recorded after manifest_push(). */
static void put_cached(struct pg_tx *tx, const struct actor *who, const struct manifest_new *m,
		       const struct digest_set *blobs, const struct digest_set *children,
		       const struct digest_set *images)
{
	const struct digest_set none = {NULL, NULL, 0};
	struct pg_stmt *s = pg_tx_add(tx, "SELECT remote_manifest_lock($1, $2, $3)");

	assert(m->remote_id != 0);
	pg_bind_int8(s, m->target.package_id);
	bind_set(s, blobs->digest, blobs->count);
	s = pg_tx_add(tx, m->precondition != NULL
				  ? CACHED("$44, $45", "$46", "$47, $48, $49") GUARDED " AS p"
				  : CACHED("$41, $42", "$43", "$44, $45, $46") UNGUARDED
				  " AS p");
	bind_put(s, who, m, &none, &none, images);
	bind_set(s, children->digest, children->count);
	pg_bind_int8(s, m->remote_id);
	bind_sized(s, blobs);
}

/* Positions (from 1) in a set → the digests there. */
static size_t pick(struct pg_rows *r, int column, struct arena *a, const struct digest_set *set,
		   const struct digest **out)
{
	int64_t *position;
	size_t count = pg_int8s(r, 0, column, a, &position);
	struct digest *picked = arena_alloc(a, (count + 1) * sizeof(*picked));

	for (size_t i = 0; i < count; i++) {
		if (position[i] < 1 || position[i] > (int64_t)set->count) {
			r->error = ERR_PROTOCOL;
			return 0;
		}
		picked[i] = set->digest[position[i] - 1];
	}
	*out = picked;
	return count;
}

/* Reads pairs of position and true size, and the linked repository that may follow them. */
static void pick_odd(struct pg_rows *r, int column, struct arena *a,
		     const struct digest_set *set, struct manifest_put *out)
{
	int64_t *pair;
	size_t count = pg_int8s(r, 0, column, a, &pair);

	if (count % 2 == 1)
		out->linked_id = pair[count - 1];
	for (size_t i = 0; i + 1 < count; i += 2) {
		if (pair[i] < 1 || pair[i] > (int64_t)set->count) {
			r->error = ERR_PROTOCOL;
			return;
		}
		out->size_mismatches[out->size_mismatches_count++] =
			(struct size_mismatch){set->digest[pair[i] - 1], pair[i + 1]};
	}
}

int await_manifest_put(struct metadb *db, struct arena *a, const struct actor *who,
		       const struct manifest_new *m, struct manifest_put *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct digest_set blobs;
	struct digest_set children;
	struct digest_set images;
	struct pg_record room;
	struct pg_rows r;
	int64_t status;
	int rc;

	memset(out, 0, sizeof(*out));
	if (m->blobs_count + m->children_count > MANIFEST_REFERENCES_MAX ||
	    m->images_count > MANIFEST_IMAGES_MAX)
		return ERR_LIMIT;
	/* These statements are rare and cannot check a cached authorization. */
	if (((m->sparse && m->children_count > 0) || m->precondition != NULL) &&
	    m->target.snapshot != NULL)
		return ERR_STALE_RIGHTS;
	blobs = sorted(a, m->blobs, m->blob_sizes, m->blobs_count);
	children = sorted(a, m->children, m->child_sizes, m->children_count);
	images = sorted(a, m->images, NULL, m->images_count);
	if (m->sparse_blobs)
		put_cached(tx, who, m, &blobs, &children, &images);
	else if (m->remote_id != 0)
		put_replicated(tx, who, m, &blobs, &children, &images);
	else if (m->copy != NULL)
		put_copied(tx, who, m, &blobs, &children, &images);
	else if (m->sparse && children.count > 0)
		put_sparse(tx, who, m, &blobs, &children, &images);
	else
		put_whole(tx, who, m, &blobs, &children, &images);
	if (children.count == 0 && m->remote_id == 0 && m->copy == NULL)
		pg_tx_allow_group(tx, PG_GROUP_MANIFESTS);
	if (m->precondition == NULL) /* the first attempt could have made it false */
		pg_tx_allow_repeat(tx);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	if (m->target.snapshot != NULL && pg_null(pg_tx_rows(tx, 0), 0, 0))
		return ERR_STALE_RIGHTS;
	r = pg_record_open(pg_tx_rows(tx, m->sparse_blobs ? 1 : 0), 0, 0, &room);
	status = pg_int(&r, 0, 0);
	out->manifest_id = pg_int(&r, 0, 1);
	out->package_id = pg_int(&r, 0, 2);
	out->created = pg_bool(&r, 0, 3);
	out->published = pg_bool(&r, 0, 4);
	out->missing_blobs_count = pick(&r, 5, a, &blobs, &out->missing_blobs);
	out->missing_children_count = pick(&r, 6, a, &children, &out->missing_children);
	out->size_mismatches = arena_alloc(a, (blobs.count + children.count + 1) *
						      sizeof(*out->size_mismatches));
	pick_odd(&r, 7, a, &blobs, out);
	pick_odd(&r, 8, a, &children, out);
	if (r.error < 0)
		return r.error;
	return status == 0 ? 0 : ERR_NOT_FOUND;
}

int await_linked_name(struct metadb *db, struct arena *a, int64_t linked_id, const char **out)
{
	return await_db_text(
		db, a, DB_READ("SELECT name FROM repository WHERE id = $1", linked_id), out);
}

int await_package_predates_remote(struct metadb *db, int64_t package_id, int64_t remote_id)
{
	return await_db_bool(
		db, DB_READ("SELECT EXISTS (SELECT FROM package p, remote r WHERE p.id = $1 "
			    "AND r.id = $2 AND p.published_at < r.created_at)",
			    package_id, remote_id));
}

int await_tags_list(struct metadb *db, struct arena *a, int64_t package_id, const char *last,
		    size_t limit, struct name_list *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT name FROM list_tags($1, $2, $3) AS name");

	pg_bind_int8(s, package_id);
	pg_bind_text(s, last == NULL ? "" : last);
	pg_bind_int8(s, (int64_t)limit + 1);
	return await_name_list(tx, a, limit, out);
}
