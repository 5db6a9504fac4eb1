/* A package with its owner, its repository and its counts in one row. */
#include "metadb/packages/package_detail.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "metadb/packages/package_rows.h"

#define OWNER_COLUMN	  20
#define REPOSITORY_COLUMN (OWNER_COLUMN + ACCOUNT_BRIEF_COLUMNS)

void account_brief_from_row(struct pg_rows *r, int row, int column, struct arena *a,
			    struct account *out)
{
	*out = (struct account){
		.id = pg_int(r, row, column),
		.kind = (enum account_kind)pg_int(r, row, column + 1),
		.login = arena_strdup(a, pg_text(r, row, column + 2)),
		.site_admin = pg_bool(r, row, column + 3),
	};
}

void repository_brief_from_row(struct pg_rows *r, int row, int column, struct arena *a,
			       struct repository_brief *out)
{
	out->id = pg_int(r, row, column);
	out->public_id = pg_int(r, row, column + 1);
	out->name = arena_strdup(a, pg_text(r, row, column + 2));
	out->description = arena_strdup(a, pg_text(r, row, column + 3));
	out->url = arena_strdup(a, pg_text(r, row, column + 4));
	out->visibility = (enum visibility)pg_int(r, row, column + 5);
	account_brief_from_row(r, row, column + 6, a, &out->owner);
}

void package_from_row(struct pg_rows *r, int row, struct arena *a, struct package_detail *out)
{
	struct package *p = &out->package;

	p->id = pg_int(r, row, 0);
	p->namespace_id = pg_int(r, row, 1);
	p->name = arena_strdup(a, pg_text(r, row, 2));
	p->visibility = (enum visibility)pg_int(r, row, 3);
	p->publisher_id = pg_int(r, row, 4);
	p->created_at = pg_int(r, row, 5);
	p->published_at = pg_int(r, row, 6);
	out->updated_at = pg_int(r, row, 7);
	out->version_count = pg_int(r, row, 8);
	out->description = arena_strdup(a, pg_text(r, row, 9));
	out->licenses = arena_strdup(a, pg_text(r, row, 10));
	out->inherits = pg_bool(r, row, 11);
	out->linked_by = (enum package_linked_by)pg_int(r, row, 12);
	out->linked_at = pg_int(r, row, 13);
	out->deleted_at = pg_int(r, row, 14);
	out->downloads = downloads_from_row(r, row, 15, a);
	out->deleted_by =
		(struct person_brief){pg_int(r, row, 16), arena_strdup(a, pg_text(r, row, 17))};
	out->newest_tag = arena_strdup(a, pg_text(r, row, 18));
	out->kind = arena_strdup(a, pg_text(r, row, 19));
	account_brief_from_row(r, row, OWNER_COLUMN, a, &out->owner);
	p->namespace = out->owner.login;
	out->linked = !pg_null(r, row, REPOSITORY_COLUMN);
	if (out->linked)
		repository_brief_from_row(r, row, REPOSITORY_COLUMN, a, &out->repository);
}

struct detail_result {
	struct arena *arena;
	struct package_detail *detail;
};

static void read_detail(void *out, struct pg_rows *r, int row)
{
	struct detail_result *result = out;

	package_from_row(r, row, result->arena, result->detail);
}

int await_package_detail(struct metadb *db, struct arena *a, int64_t package_id,
			 struct package_viewer viewer, struct package_detail *out)
{
	return await_db_row(
		db, a,
		DB_READ("SELECT " DETAIL_COLUMNS " FROM package p" DETAIL_JOINS
			"WHERE p.id = $1 AND p.deleted_at IS NULL AND p.published_at IS NOT "
			"NULL",
			package_id, VIEWER_PARAMS(viewer)),
		read_detail, &(struct detail_result){a, out});
}

static void read_counts(void *out, struct pg_rows *r, int row)
{
	*(struct package_counts *)out = (struct package_counts){.tags = pg_int(r, row, 0),
								.deleted = pg_int(r, row, 1)};
}

int await_package_counts(struct metadb *db, int64_t package_id, int64_t most,
			 struct package_counts *out)
{
	return await_db_value(db,
			      DB_READ("SELECT (SELECT count(*) FROM list_tags($1, '', $2)), "
				      "(SELECT count(*) FROM list_versions($1, true, $2, 0))",
				      package_id, most),
			      read_counts, out);
}

int await_package_tagged_counts(struct metadb *db, struct arena *a, int64_t package_id,
				int64_t most, json_t **out)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT count(*) AS tags, count(DISTINCT t.manifest_id) AS images, "
			"count(*) < $2 AS complete FROM (SELECT l.manifest_id FROM tag l "
			"WHERE l.package_id = $1 AND NOT l.aside "
			"ORDER BY l.updated_at DESC LIMIT $2) t",
			package_id, most),
		out);
}

int await_package_default_tag(struct metadb *db, struct arena *a, int64_t package_id,
			      const char **out)
{
	return await_db_text(db, a, DB_READ("SELECT name FROM default_tag($1)", package_id),
			     out);
}

int await_package_source(struct metadb *db, struct arena *a, int64_t package_id,
			 const char **out)
{
	return await_db_text(db, a,
			     DB_READ("SELECT source FROM package_labels($1)", package_id), out);
}

int await_package_readme(struct metadb *db, struct arena *a, int64_t package_id,
			 const char **out)
{
	return await_db_text(
		db, a,
		DB_READ("SELECT (SELECT text FROM package_readme WHERE package_id = $1)",
			package_id),
		out);
}
