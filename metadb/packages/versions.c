/* Rows of find_versions() in schema/functions/versions.sql, with version_facts(). */
#include "metadb/packages/versions.h"

#include "metadb/core/metadb_private.h"
#include "metadb/packages/package_rows.h"

/*
 * Of an index: each image with a platform. Where v.compressed is known, there are few blobs to
 * add up (version_sizes() in schema/functions/version_facts.sql). Otherwise the stored size
 * counts.
 */
#define PLATFORMS                                                                        \
	"(SELECT json_agg(json_build_array(k.platform, k.os_details, "                   \
	"coalesce(s.size, k.compressed_size)) ORDER BY k.platform) "                     \
	"FROM (SELECT * FROM manifest_child "                                            \
	"WHERE manifest_child.manifest_id = f.id LIMIT 100) c "                          \
	"CROSS JOIN LATERAL (SELECT * FROM manifest m WHERE m.package_id = "             \
	"c.package_id AND m.algorithm = c.algorithm AND m.digest = c.digest LIMIT 1) k " \
	"LEFT JOIN LATERAL (SELECT sum(b.size)::bigint AS size FROM (SELECT * FROM "     \
	"manifest_blob r WHERE r.manifest_id = k.id LIMIT 256) r CROSS JOIN LATERAL ("   \
	"SELECT blob.size FROM blob WHERE blob.algorithm = r.algorithm AND blob.digest " \
	"= r.digest LIMIT 1) b) s ON v.compressed IS NOT NULL "                          \
	"WHERE f.kind = 2 AND k.platform IS NOT NULL)::text"

#define VERSION_COLUMNS                                                                 \
	"f.id, algorithm, digest, v.variety, media_type, artifact_type, size, "         \
	"subject_algorithm, subject_digest, created_at, updated_at, deleted_at, "       \
	"description, license, tags, parents, v.platform, "                             \
	"coalesce(v.compressed, w.compressed_size), v.alone, version_downloads(f.id), " \
	"w.os_details::text, " PLATFORMS ", pusher.id, pusher.login, deleter.id, "      \
	"deleter.login, w.signed, w.has_sbom, w.immutable_tags, w.missing, w.deferred"
/* The rest of the row, and who was there. */
#define VERSION_REST                                                                          \
	" LEFT JOIN LATERAL (SELECT m.os_details, m.pushed_by, m.deleted_by, k.signed, "      \
	"m.deferred_at IS NOT NULL AS deferred, "                                             \
	"k.has_sbom, k.immutable_tags, version_missing_size(m.id, m.package_id) AS missing, " \
	"m.compressed_size FROM manifest m, version_marks(m.package_id, m.id) k "             \
	"WHERE m.id = f.id LIMIT 1) w ON true " PERSON("pusher", "w.pushed_by")               \
		PERSON("deleter", "w.deleted_by")
#define PERSON(name, id)                                                          \
	"LEFT JOIN LATERAL (SELECT p.id, p.login FROM account p WHERE p.id = " id \
	" AND p.deleted_at IS NULL LIMIT 1) " name " ON true "
/* Of find_versions() f. */
#define VERSION_FACTS " f CROSS JOIN LATERAL version_facts(f.id) v" VERSION_REST

static const char *array_or_empty(struct pg_rows *r, int row, int column)
{
	return pg_null(r, row, column) ? "[]" : pg_text(r, row, column);
}

static void take(struct pg_rows *r, int row, struct arena *a, struct version *out)
{
	*out = (struct version){
		.id = pg_int(r, row, 0),
		.variety = (enum version_variety)pg_int(r, row, 3),
		.media_type = pg_text(r, row, 4),
		.artifact_type = pg_text(r, row, 5),
		.size = pg_int(r, row, 6),
		.has_subject = !pg_null(r, row, 8),
		.created_at = pg_int(r, row, 9),
		.updated_at = pg_int(r, row, 10),
		.deleted_at = pg_int(r, row, 11),
		.description = pg_text(r, row, 12),
		.license = pg_text(r, row, 13),
		.tags = array_or_empty(r, row, 14),
		.parents = array_or_empty(r, row, 15),
		.platform = pg_text(r, row, 16),
		.compressed = pg_null(r, row, 17) ? -1 : pg_int(r, row, 17),
		.unique = pg_null(r, row, 18) ? -1 : pg_int(r, row, 18),
		.downloads = downloads_from_row(r, row, 19, a),
		.os = pg_null(r, row, 20) ? NULL : pg_text(r, row, 20),
		.platforms = pg_null(r, row, 21) ? NULL : pg_text(r, row, 21),
		.pushed_by = {pg_int(r, row, 22), pg_text(r, row, 23)},
		.deleted_by = {pg_int(r, row, 24), pg_text(r, row, 25)},
		.is_signed = pg_bool(r, row, 26),
		.has_sbom = pg_bool(r, row, 27),
		.immutable_tags = array_or_empty(r, row, 28),
		.missing = pg_null(r, row, 29) ? -1 : pg_int(r, row, 29),
		.deferred = pg_bool(r, row, 30),
	};
	pg_digest(r, row, 1, &out->digest);
	if (out->has_subject)
		pg_digest(r, row, 7, &out->subject);
}

struct list_result {
	struct arena *arena;
	struct version_list *list;
	int64_t *number;
};

/* Rows of a page that has a number in column 31, which also a page without rows has. */
static void read_list(void *result, struct pg_rows *r, int row)
{
	struct list_result *to = result;
	struct version_list *out = to->list;

	out->count = pg_null(r, row, 0) ? 0 : (size_t)pg_rows_count(r);
	out->version = arena_alloc(to->arena, (out->count + 1) * sizeof(*out->version));
	for (size_t i = 0; i < out->count; i++)
		take(r, (int)i, to->arena, &out->version[i]);
	*to->number = pg_int(r, row, 31);
}

/* $1 to $5: the filter, and how many words of a version. */
#define FILTER_PARAMS(f)                                                          \
	(f)->package_id, (f)->deleted, (int32_t)(f)->kinds, db_int2((f)->tagged), \
		VERSION_TEXTS_MAX
#define FILTER_SQL "$1, $2, $3, CASE $4::smallint WHEN 1 THEN true WHEN 2 THEN false END"
/* Of a function's row n with ids. */
#define VERSIONS_OF_N VERSIONS_OF("$5")
#define VERSIONS_OF(few)                                        \
	" n LEFT JOIN LATERAL find_versions(n.ids, " few ") f " \
	"ON true LEFT JOIN LATERAL version_facts(f.id) v ON f.id IS NOT NULL" VERSION_REST

static int await_list(struct metadb *db, struct arena *a, const struct db_query *q,
		      struct version_list *out, int64_t *number)
{
	*out = (struct version_list){0};
	return await_db_row(db, a, q, read_list, &(struct list_result){a, out, number});
}

int await_version_list(struct metadb *db, struct arena *a, const struct version_filter *f,
		       const struct list_part *part, struct version_list *out, int64_t *total)
{
	return await_list(db, a,
			  DB_READ("SELECT " VERSION_COLUMNS
				  ", n.total FROM numbered_versions(" FILTER_SQL
				  ", $6, $7, $8)" VERSIONS_OF_N,
				  FILTER_PARAMS(f), part->limit, part->offset,
				  (int64_t)VERSION_COUNT_EXACT),
			  out, total);
}

int await_version_page(struct metadb *db, struct arena *a, const struct version_filter *f,
		       int64_t before, int64_t most, struct version_list *out, int64_t *next)
{
	return await_list(db, a,
			  DB_READ("SELECT " VERSION_COLUMNS
				  ", n.next FROM page_versions(" FILTER_SQL
				  ", $6, $7, $8)" VERSIONS_OF_N,
				  FILTER_PARAMS(f), before == 0 ? INT64_MAX : before, most,
				  (int64_t)VERSION_SCAN_MAX),
			  out, next);
}

int await_version_resolve(struct metadb *db, struct arena *a, int64_t package_id,
			  const char *tag, const struct digest *digest,
			  struct version_list *out)
{
	int64_t none;

	return await_list(db, a,
			  DB_READ("SELECT " VERSION_COLUMNS
				  ", 0 FROM (SELECT ARRAY[named_version($1, $2, $3, "
				  "$4)] AS ids)" VERSIONS_OF_N,
				  package_id, tag, digest, VERSION_TEXTS_MAX),
			  out, &none);
}

int await_versions_with_ids(struct metadb *db, struct arena *a, const int64_t *id, size_t ids,
			    int texts, struct version_list *out)
{
	int64_t none;

	return await_list(db, a,
			  DB_READ("SELECT " VERSION_COLUMNS
				  ", 0 FROM (SELECT $1 AS ids)" VERSIONS_OF("$2"),
				  db_int8s(id, ids), texts),
			  out, &none);
}

int await_version_attachments(struct metadb *db, struct arena *a, int64_t id, int most,
			      struct version_list *out)
{
	int64_t none;

	return await_list(db, a,
			  DB_READ("SELECT " VERSION_COLUMNS
				  ", 0 FROM (SELECT ARRAY(SELECT version_attachments("
				  "$1, $2)) AS ids)" VERSIONS_OF("$3"),
				  id, most, VERSION_TEXTS_MAX),
			  out, &none);
}

static void read_child(void *out, struct pg_rows *r, int row)
{
	struct version_child *child = out;

	child->id = pg_int(r, row, 0);
	pg_digest(r, row, 1, &child->digest);
}

/* An index lists at most MANIFEST_REFS_MAX (gateway/registry/manifest.h). */
int await_version_children(struct metadb *db, struct arena *a, int64_t package_id,
			   const struct digest *index, struct version_child **out,
			   size_t *count)
{
	int rc;

	*out = await_db_rows(
		db, a,
		DB_READ("SELECT k.id, k.algorithm, k.digest FROM (SELECT m.id FROM manifest m "
			"WHERE m.package_id = $1 AND m.algorithm = $2 AND m.digest = $3 AND "
			"m.deleted_at IS NULL LIMIT 1) i CROSS JOIN LATERAL (SELECT * FROM "
			"manifest_child WHERE manifest_child.manifest_id = i.id LIMIT 4096) c "
			"CROSS JOIN LATERAL (SELECT m.id, m.algorithm, m.digest FROM manifest "
			"m WHERE m.package_id = c.package_id AND m.algorithm = c.algorithm "
			"AND m.digest = c.digest LIMIT 1) k ORDER BY k.id DESC",
			package_id, index),
		read_child, sizeof(**out), &rc);
	*count = rc < 0 ? 0 : (size_t)rc;
	return rc < 0 ? rc : 0;
}

int await_version_find(struct metadb *db, struct arena *a, int64_t package_id, int64_t id,
		       struct version *out)
{
	struct version_list found;
	int64_t none;
	int rc = await_list(db, a,
			    DB_READ("SELECT " VERSION_COLUMNS
				    ", 0 FROM find_versions(ARRAY(SELECT m.id "
				    "FROM manifest m WHERE m.id = $2 AND m.package_id = $1 "
				    "AND m.deleted_at IS NULL "
				    "AND is_live(m.deferred_at)), $3)" VERSION_FACTS,
				    package_id, id, VERSION_TEXTS_MAX),
			    &found, &none);

	if (rc == 0)
		*out = found.version[0];
	return rc;
}
