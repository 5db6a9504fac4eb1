/* Calls the SQL functions of the security overview. */
#include "metadb/trust/security.h"

#include "metadb/core/query.h"

#define SCOPE_SQL "ROW($1, $2, $3, $4, 7, NULL, NULL, NULL, NULL)::package_query, $5"
#define SCOPE(s)                                                         \
	(s)->reader.person, db_id((s)->reader.token), (s)->reader.whole, \
		db_id((s)->namespace_id), (s)->public_reports

int await_security_overview(struct metadb *db, struct arena *a, const struct security_scope *s,
			    const char **out)
{
	return await_db_text(db, a,
			     DB_READ("SELECT security_overview(" SCOPE_SQL
				     ", $6 * interval '1 millisecond')::text",
				     SCOPE(s), s->stale_ms),
			     out);
}

int await_security_vulnerabilities(struct metadb *db, struct arena *a,
				   const struct security_scope *s,
				   const struct security_filter *f, const char **out)
{
	return await_db_text(db, a,
			     DB_READ("SELECT body::text FROM summaries_vulnerabilities("
				     "security_summary_list(" SCOPE_SQL ")"
				     ", $6, $7, $8, $9)",
				     SCOPE(s), f->severities, f->in_use, f->part.offset,
				     f->part.limit),
			     out);
}

int await_security_images(struct metadb *db, struct arena *a, const struct security_scope *s,
			  const struct security_filter *f, const char **out)
{
	return await_db_text(db, a,
			     DB_READ("SELECT security_images(" SCOPE_SQL
				     ", $6, $7, $8, $9, $10, "
				     "$11 * interval '1 millisecond')::text",
				     SCOPE(s), f->severities, f->states, f->in_use,
				     f->part.offset, f->part.limit, s->stale_ms),
			     out);
}

int await_security_components(struct metadb *db, struct arena *a,
			      const struct security_scope *s, const char *part,
			      const char **out)
{
	return await_db_text(
		db, a,
		DB_READ("SELECT security_components(" SCOPE_SQL ", $6)::text", SCOPE(s), part),
		out);
}
