/* Rows of find_versions() in images/versions.sql, with version_facts(). */
#include "metadb/packages/versions.h"

#include <string.h>

#include "metadb/core/metadb_private.h"
#include "metadb/packages/package_rows.h"

const char *const version_kinds[] = {"",	 "image",	"index",
				     "artifact", "attestation", "signature"};

/*
 * Of an index: each image with a platform. Where v.compressed is known, there are few blobs to
 * add up (version_sizes() in images/version_facts.sql). Otherwise the stored size
 * counts.
 */
#define PLATFORMS                                                                        \
	"(SELECT json_agg(json_build_array(k.platform, k.os_details::text, "             \
	"coalesce(s.size, k.compressed_size)) ORDER BY k.platform) "                     \
	"FROM (SELECT * FROM manifest_child "                                            \
	"WHERE manifest_child.manifest_id = f.id LIMIT 100) c "                          \
	"CROSS JOIN LATERAL (SELECT * FROM manifest m WHERE m.package_id = "             \
	"c.package_id AND m.algorithm = c.algorithm AND m.digest = c.digest LIMIT 1) k " \
	"LEFT JOIN LATERAL (SELECT sum(b.size)::bigint AS size FROM (SELECT * FROM "     \
	"manifest_blob r WHERE r.manifest_id = k.id LIMIT 256) r CROSS JOIN LATERAL ("   \
	"SELECT blob.size FROM blob WHERE blob.algorithm = r.algorithm AND blob.digest " \
	"= r.digest LIMIT 1) b) s ON v.compressed IS NOT NULL "                          \
	"WHERE f.kind = 2 AND k.platform IS NOT NULL)"

#define COMPRESSED	"coalesce(v.compressed, w.compressed_size)"
#define PLATFORM_COLUMN "ROW(v.platform, w.os_details::text) AS \"platform:platform\""
#define KIND_COLUMNS \
	"v.variety AS \"kind:version_kind\", nullif(f.artifact_type, '') AS artifact_type"
#define OWN_PLATFORM                                                                          \
	"CASE WHEN v.platform LIKE '%/%' THEN json_build_array(json_build_array(v.platform, " \
	"w.os_details::text, " COMPRESSED ")) ELSE '[]' END"
#define FACT_COLUMNS                                                      \
	KIND_COLUMNS                                                      \
	", coalesce(" PLATFORMS ", " OWN_PLATFORM ")::text "              \
	"AS \"platforms:platforms\", " COMPRESSED " AS compressed_size, " \
	"w.missing AS missing_size, w.signed, w.has_sbom, w.block, " DOWNLOAD_COLUMNS
/* For api_version_json(). Long arrays stay text, so that the compute thread can parse them. */
#define VERSION_COLUMNS                                                                        \
	"f.id, digest_text(f.algorithm, f.digest) AS name, NULL AS url, "                      \
	"NULL AS package_html_url, NULL AS html_url, "                                         \
	"to_timestamp(f.created_at) AS created_at, to_timestamp(f.updated_at) AS updated_at, " \
	"nullif(f.description, '') AS description, nullif(f.license, '') AS license, "         \
	"'container' AS \"metadata.package_type\", "                                           \
	"coalesce(f.tags, '[]') AS \"metadata.container.tags:json_text\", "                    \
	"CASE WHEN f.deleted_at <> 0 THEN ROW(f.deleted_at, deleter.id, deleter.login, "       \
	"w.deferred, w.deletion_rule) END AS \":deletion\", pusher.id AS \"pushed_by.id\", "   \
	"pusher.login AS \"pushed_by.login\", " FACT_COLUMNS ", " PLATFORM_COLUMN              \
	", f.media_type, f.size, v.alone AS unique_size, "                                     \
	"v.compressed - v.alone AS shared_size, "                                              \
	"digest_text(f.subject_algorithm, f.subject_digest) AS subject, "                      \
	"coalesce(w.immutable_tags, '[]') AS \"immutable_tags:json_text\", "                   \
	"coalesce(f.parents, '[]') AS \"parents:json_text\" "
/* The rest of the row, and who was there. */
#define VERSION_REST                                                                          \
	" LEFT JOIN LATERAL (SELECT m.os_details, m.pushed_by, m.deleted_by, k.signed, "      \
	"m.deletion_rule, "                                                                   \
	"m.deferred_at IS NOT NULL AS deferred, version_downloads(m.id) AS pulls, "           \
	"k.has_sbom, k.immutable_tags, version_missing_size(m.id, m.package_id) AS missing, " \
	"CASE WHEN EXISTS (SELECT FROM digest_block) THEN block_refusal(m.id, NULL) END "     \
	"AS block, m.compressed_size FROM manifest m, version_marks(m.package_id, m.id) k "   \
	"WHERE m.id = f.id LIMIT 1) w ON true " PERSON("pusher", "w.pushed_by")               \
		PERSON("deleter", "w.deleted_by")
#define PERSON(name, id)                                                          \
	"LEFT JOIN LATERAL (SELECT p.id, p.login FROM account p WHERE p.id = " id \
	" AND p.deleted_at IS NULL LIMIT 1) " name " ON true "
/* Of find_versions() f. */
#define VERSION_FACTS " f CROSS JOIN LATERAL version_facts(f.id) v" VERSION_REST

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

int await_version_list(struct metadb *db, struct arena *a, const struct version_filter *f,
		       const struct list_part *part, struct db_page *out)
{
	json_t *first;
	int rc =
		await_list_rows(db, a,
				DB_READ("SELECT " VERSION_COLUMNS
					", n.total AS _total FROM numbered_versions(" FILTER_SQL
					", $6, $7, $8)" VERSIONS_OF_N,
					FILTER_PARAMS(f), part->limit, part->offset,
					(int64_t)VERSION_COUNT_EXACT),
				&out->rows, &first);

	out->total = rc < 0 ? 0 : row_int(first, "_total");
	return rc;
}

int await_version_page(struct metadb *db, struct arena *a, const struct version_filter *f,
		       int64_t before, int64_t most, json_t **out, int64_t *next)
{
	json_t *first;
	int rc = await_list_rows(db, a,
				 DB_READ("SELECT " VERSION_COLUMNS
					 ", n.next AS _next FROM page_versions(" FILTER_SQL
					 ", $6, $7, $8)" VERSIONS_OF_N,
					 FILTER_PARAMS(f), before == 0 ? INT64_MAX : before,
					 most, (int64_t)VERSION_SCAN_MAX),
				 out, &first);

	*next = rc < 0 ? 0 : row_int(first, "_next");
	return rc;
}

int await_version_resolve(struct metadb *db, struct arena *a, int64_t package_id,
			  const char *tag, const struct digest *digest, json_t **out)
{
	return await_list_rows(db, a,
			       DB_READ("SELECT " VERSION_COLUMNS
				       "FROM (SELECT ARRAY[named_version($1, $2, $3, "
				       "$4)] AS ids)" VERSIONS_OF_N,
				       package_id, tag, digest, VERSION_TEXTS_MAX),
			       out, NULL);
}

int await_versions_with_ids(struct metadb *db, struct arena *a, const int64_t *id, size_t ids,
			    json_t **out)
{
	return await_list_rows(db, a,
			       DB_READ("SELECT " VERSION_COLUMNS
				       "FROM (SELECT $1 AS ids)" VERSIONS_OF("$2"),
				       db_int8s(id, ids), VERSION_TEXTS_MAX),
			       out, NULL);
}

int await_versions_matching(struct metadb *db, struct arena *a, int64_t package_id,
			    const char *term, bool labels, int64_t most, json_t **out)
{
	return await_list_rows(
		db, a,
		DB_READ("SELECT " VERSION_COLUMNS "FROM (SELECT ARRAY(SELECT i.id "
			"FROM lower($3 COLLATE \"C\") term, package_images_matching($1, "
			"left(regexp_replace(term, '^sha(256|512):', ''), 7), term) i "
			"WHERE $4 OR i.field <> 'commit' LIMIT $5) AS ids)" VERSIONS_OF("$2"),
			package_id, VERSION_TEXTS_MAX, term, labels, most),
		out, NULL);
}

int await_version_facts(struct metadb *db, struct arena *a, const int64_t *id, size_t ids,
			json_t **out)
{
	return await_list_rows(db, a,
			       DB_READ("SELECT f.id AS _id, " FACT_COLUMNS
				       "FROM (SELECT $1 AS ids)" VERSIONS_OF("0"),
				       db_int8s(id, ids)),
			       out, NULL);
}

int await_version_descriptions(struct metadb *db, struct arena *a, const int64_t *id,
			       size_t ids, json_t **out)
{
	return await_db_objects(
		db, a,
		DB_READ("SELECT digest_text(f.algorithm, f.digest) AS _digest, "
			"CASE WHEN coalesce(f.deleted_at, 0) = 0 THEN f.id END "
			"AS version_id, " KIND_COLUMNS ", " PLATFORM_COLUMN ", " COMPRESSED
			" AS compressed_size FROM find_versions($1, 0)" VERSION_FACTS,
			db_int8s(id, ids)),
		out);
}

int await_version_attachments(struct metadb *db, struct arena *a, int64_t id, int most,
			      json_t **out)
{
	return await_list_rows(db, a,
			       DB_READ("SELECT " VERSION_COLUMNS
				       "FROM (SELECT ARRAY(SELECT version_attachments("
				       "$1, $2)) AS ids)" VERSIONS_OF("$3"),
				       id, most, VERSION_TEXTS_MAX),
			       out, NULL);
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
	json_t *row;
	const char *name;
	int rc = await_db_object(
		db, a,
		DB_READ("SELECT " VERSION_COLUMNS "FROM find_versions(ARRAY(SELECT m.id "
			"FROM manifest m WHERE m.id = $2 AND m.package_id = $1 "
			"AND m.deleted_at IS NULL "
			"AND is_live(m.deferred_at)), $3)" VERSION_FACTS,
			package_id, id, VERSION_TEXTS_MAX),
		&row);

	if (rc < 0)
		return rc;
	*out = (struct version){.id = id, .row = row};
	name = row_text(row, "name");
	return digest_parse(name, strlen(name), &out->digest);
}
