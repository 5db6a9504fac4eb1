/* Each report is one call of a SQL function, which builds its JSON. */
#include "metadb/trust/reports.h"

#include "metadb/core/query.h"

int await_trust_report(struct metadb *db, struct arena *a, struct report_version v,
		       bool has_role, int64_t stale_ms, const char **out)
{
	int rc = await_db_text(
		db, a,
		DB_READ("SELECT trust_report($1, $2, $3, $4 * interval '1 millisecond')::text",
			v.package_id, v.id, has_role, stale_ms),
		out);

	return rc == 0 && **out == '\0' ? ERR_NOT_FOUND : rc;
}

static void read_page(void *out, struct pg_rows *r, int row)
{
	*(struct report_page *)out =
		(struct report_page){pg_text(r, row, 0), pg_text(r, row, 1), pg_int(r, row, 2)};
}

static int await_page(struct metadb *db, struct arena *a, const struct db_query *q,
		      struct report_page *out)
{
	int rc = await_db_row(db, a, q, read_page, out);

	return rc == 0 && *out->state == '\0' ? ERR_NOT_FOUND : rc;
}

int await_report_findings(struct metadb *db, struct arena *a, struct report_version v,
			  const struct finding_filter *f, const struct list_part *part,
			  struct report_page *out)
{
	if (f->by_upgrade)
		return await_page(db, a,
				  DB_READ("SELECT * FROM "
					  "report_upgrades_page($1, $2, $3, $4, $5, $6, $7)",
					  v.package_id, v.id, db_int2(f->severity), f->fixable,
					  f->part, part->offset, part->limit),
				  out);
	return await_page(
		db, a,
		DB_READ("SELECT * FROM report_findings_page($1, $2, $3, $4, $5, $6, $7)",
			v.package_id, v.id, db_int2(f->severity), f->fixable, f->part,
			part->offset, part->limit),
		out);
}

int await_report_components(struct metadb *db, struct arena *a, struct report_version v,
			    const char *name_part, const struct list_part *part,
			    struct report_page *out)
{
	return await_page(db, a,
			  DB_READ("SELECT * FROM report_components_page($1, $2, $3, $4, $5)",
				  v.package_id, v.id, name_part, part->offset, part->limit),
			  out);
}

int await_report_sbom(struct metadb *db, struct arena *a, struct report_version v,
		      struct report_page *out)
{
	return await_page(db, a,
			  DB_READ("SELECT * FROM report_sbom($1, $2, $3)", v.package_id, v.id,
				  REPORT_SBOM_MAX_MIB << 20),
			  out);
}

int await_version_comparison(struct metadb *db, struct arena *a, struct report_version head,
			     struct report_version base, const char *hidden, int64_t stale_ms,
			     const char **out)
{
	int rc = await_db_text(db, a,
			       DB_READ("SELECT versions_compare($1, $2, $3, $4, $5, "
				       "$6 * interval '1 millisecond')::text",
				       base.package_id, base.id, head.package_id, head.id,
				       hidden, stale_ms),
			       out);

	return rc == 0 && **out == '\0' ? ERR_NOT_FOUND : rc;
}

int await_trust_summaries(struct metadb *db, struct arena *a, int64_t package_id,
			  const int64_t *ids, size_t count, int64_t stale_ms, const char **out)
{
	return await_db_text(
		db, a,
		DB_READ("SELECT coalesce(jsonb_object_agg(q.id, "
			"trust_summary($1, q.id, $3 * interval '1 millisecond')), '{}')::text "
			"FROM (SELECT DISTINCT unnest($2)) q(id) "
			"WHERE (SELECT m.deleted_at IS NULL FROM manifest m WHERE m.id = q.id)",
			package_id, db_int8s(ids, count), stale_ms),
		out);
}

int await_version_statuses(struct metadb *db, struct arena *a, int64_t package_id,
			   const json_t *digests, bool reports, bool has_role, json_t **out)
{
	int rc = await_db_object(
		db, a,
		DB_READ("SELECT version_statuses($1, ARRAY(SELECT d FROM "
			"jsonb_array_elements_text($2::jsonb) d), $3, $4) AS statuses",
			package_id, digests, reports, has_role),
		out);

	if (rc == 0)
		*out = json_object_get(*out, "statuses");
	return rc;
}

static void read_text(void *out, struct pg_rows *r, int row)
{
	*(const char **)out = pg_text(r, row, 0);
}

int await_inventory_versions(struct metadb *db, struct arena *a, const char *name,
			     const char *type, const char ***out)
{
	int rc;

	*out = await_db_rows(db, a, DB_READ("SELECT inventory_versions($1, $2)", name, type),
			     read_text, sizeof(**out), &rc);
	return rc;
}

struct inventory_row {
	const char *matches;
	struct inventory_position next;
};

static void read_inventory(void *out, struct pg_rows *r, int row)
{
	*(struct inventory_row *)out =
		(struct inventory_row){pg_text(r, row, 0),
				       {pg_int(r, row, 1), pg_int(r, row, 2),
					(int32_t)pg_int(r, row, 3), pg_bool(r, row, 4)}};
}

int await_inventory_page(struct metadb *db, struct arena *a, const struct inventory_query *q,
			 struct inventory_position *at, const char **matches)
{
	struct inventory_row row;
	int rc = await_db_row(db, a,
			      DB_READ("SELECT matches::text, next_package, next_before, "
				      "coalesce(unscanned, -1), stale "
				      "FROM inventory_page(ROW($1, $2, $3, $4, 7, "
				      "NULL, NULL, NULL, NULL)::package_query, "
				      "$5, $6::jsonb, $7, $8, nullif($9, -1), $10, "
				      "$11 * interval '1 millisecond')",
				      q->reader.person, db_id(q->reader.token), q->reader.whole,
				      db_id(q->namespace_id), db_id(q->package_id), q->search,
				      at->package_id, at->before, at->unscanned, q->limit,
				      q->stale_ms),
			      read_inventory, &row);

	if (rc == 0) {
		*matches = row.matches;
		*at = row.next;
	}
	return rc;
}
