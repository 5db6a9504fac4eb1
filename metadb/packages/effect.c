/*
 * Passes the facts of an effect between its statements. They travel as text, because the
 * comparison runs after the rollback, when the locks of the change are free again.
 */
#include "metadb/packages/effect.h"

int await_effect_before(struct effect *e)
{
	int rc = await_db_text(
		e->db, e->arena,
		DB_WRITE("SELECT effect_scope($1, $2, $3, $4, $5, $6, $7::jsonb, "
			 "$8::jsonb)::text",
			 e->caller_id, e->token_id, db_id(e->site_admin ? 0 : e->caller_id),
			 e->reads_packages, e->package_id, e->route, e->names, e->body),
		&e->scope);

	if (rc == 0)
		rc = await_db_text(
			e->db, e->arena,
			DB_READ("SELECT effect_facts($1::jsonb, NULL)::text", e->scope),
			&e->before);
	if (rc < 0)
		return rc;
	/* Parsing all the facts again would take too long while the change holds its locks. */
	return await_db_text(e->db, e->arena,
			     DB_READ("SELECT jsonb_object_agg(key, value - 'facts')::text "
				     "FROM jsonb_each($1::jsonb)",
				     e->before),
			     &e->extent);
}

int await_effect_after(struct effect *e)
{
	return await_db_text(
		e->db, e->arena,
		DB_READ("SELECT effect_facts($1::jsonb, $2::jsonb)::text", e->scope, e->extent),
		&e->after);
}

int await_effect_compare(const struct effect *e, const char **json)
{
	return await_db_text(
		e->db, e->arena,
		DB_READ("SELECT effect_compare($1::jsonb, $2::jsonb, $3::jsonb)::text",
			e->scope, e->before, e->after),
		json);
}
