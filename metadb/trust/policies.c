/* Calls trust/policies.sql and policy_refusals.sql. */
#include "metadb/trust/policies.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "proto/model/name.h"

int await_policy_document(struct metadb *db, struct arena *a, const struct retention_owner *of,
			  const struct policy_reader *reader, const char **out)
{
	return await_db_text(db, a,
			     DB_READ("SELECT policy_document(" ACTOR_SQL
				     ", $5, $6, $7, $8)::text",
				     reader->who, of->account_id, db_id(of->package_id),
				     reader->member, reader->reads_packages),
			     out);
}

static void read_fault(void *out, struct pg_rows *r, int row)
{
	*(struct policy_fault *)out = (struct policy_fault){
		.field = pg_text(r, row, 0),
		.message = pg_text(r, row, 1),
		.code = (int)pg_int(r, row, 2),
		.unknown = pg_text(r, row, 3),
	};
}

#define REPLACE_SQL "SELECT * FROM policy_put(" ACTOR_SQL ", $5, $6, $7::jsonb)"

/* Marks the packages of a large account in several statements of one transaction. */
static int await_replace_in_steps(struct pg_tx *tx, struct arena *a, const struct actor *who,
				  int64_t account_id, const char *document,
				  struct policy_fault *out)
{
	const char *after = "";
	struct pg_stmt *s;
	int rc = await_pg_begin(tx);

	if (rc < 0)
		return rc;
	pg_tx_add(tx, "SELECT set_config('packhouse.policy_steps', 'offered', true)");
	s = pg_tx_add(tx, REPLACE_SQL);
	pg_bind_actor(s, who);
	pg_bind_int8(s, account_id);
	pg_bind_null(s, PG_INT8);
	pg_bind_text(s, document);
	if ((rc = await_pg_tx(tx)) < 0)
		return rc;
	read_fault(out, pg_tx_rows(tx, 1), 0);
	out->field = arena_strdup(a, out->field);
	out->message = arena_strdup(a, out->message);
	out->unknown = arena_strdup(a, out->unknown);
	do {
		s = pg_tx_add(tx, "SELECT CASE current_setting('packhouse.policy_steps') "
				  "WHEN 'due' THEN policy_mark_step($1, $2) END");
		pg_bind_int8(s, account_id);
		pg_bind_text(s, after);
		if ((rc = await_pg_tx(tx)) < 0)
			return rc;
		after = arena_strdup(a, pg_text(pg_tx_rows(tx, 0), 0, 0));
	} while (*after != '\0');
	return (rc = await_pg_guard(tx)) < 0 ? rc : await_pg_commit(tx);
}

int await_policy_replace(struct metadb *db, struct arena *a, const struct actor *who,
			 const struct retention_owner *of, const char *document,
			 struct policy_fault *out)
{
	struct arena *scope;
	int rc = 0;

	if (of->package_id == 0 && task_caller()->sandbox == NULL)
		rc = await_db_bool(db, DB_READ("SELECT EXISTS (SELECT FROM package "
					       "WHERE namespace_id = $1 AND deleted_at IS NULL "
					       "ORDER BY name OFFSET 500)",
					       of->account_id));
	if (rc < 0)
		return rc;
	if (rc == 0)
		return await_db_row(db, a,
				    DB_WRITE(REPLACE_SQL, who, of->account_id,
					     db_id(of->package_id), document),
				    read_fault, out);
	scope = arena_new(); /* freeing it ends a failed transaction */
	rc = await_replace_in_steps(pg_tx_new(db, scope, PG_WRITE), a, who, of->account_id,
				    document, out);
	arena_free(scope);
	return rc;
}

int await_policy_preview(struct metadb *db, struct arena *a, const struct actor *who,
			 const struct retention_owner *of, const char *document,
			 const char *cursor, const char **out)
{
	/* It changes nothing, but locks the policy's signers. */
	return await_db_text(
		db, a,
		DB_WRITE_IDEMPOTENT(
			"SELECT (policy_preview(" ACTOR_SQL
			", $5, $6, $7::jsonb, $8, 100) || jsonb_build_object('patterns', "
			"CASE WHEN $8 IS NULL THEN policy_pattern_list($5, $7::jsonb) "
			"ELSE '[]' END))::text",
			who, of->account_id, db_id(of->package_id), document, cursor),
		out);
}

int await_guarded_aliases(struct metadb *db, struct arena *a, const struct retention_owner *of,
			  const char *search, const char **out)
{
	return await_db_text(db, a,
			     DB_READ("SELECT aliases_guarded($1, $2, $3::jsonb)::text",
				     of->account_id, db_id(of->package_id), search),
			     out);
}

static void read_refusal(void *out, struct pg_rows *r, int row)
{
	*(struct pull_refusal *)out = (struct pull_refusal){
		.enforced = pg_bool(r, row, 0),
		.scope = pg_text(r, row, 1),
		.rule = pg_text(r, row, 2),
		.message = pg_text(r, row, 3),
		.owner = pg_text(r, row, 4),
		.organization = pg_bool(r, row, 5),
		.name = pg_text(r, row, 6),
		.pending = pg_bool(r, row, 7),
		.lookups = pg_null(r, row, 8) ? NULL : pg_text(r, row, 8),
	};
}

int await_pull_refusal(struct metadb *db, struct arena *a, const struct pull *pull,
		       struct pull_refusal *out)
{
	return await_db_row(db, a,
			    DB_READ("SELECT * FROM manifest_refusal($1, $2, $3, $4, "
				    "$5 * interval '1 millisecond')",
				    pull->manifest_id, db_id(pull->account_id),
				    pull->as_attachment, pull->reads_back, pull->silence_ms),
			    read_refusal, out);
}

int await_alias_refusal(struct metadb *db, struct arena *a, int64_t manifest_id,
			const struct repository_name *name, int64_t account_id,
			bool as_attachment, struct pull_refusal *out)
{
	return await_db_row(
		db, a,
		DB_READ("SELECT *, false, NULL::text FROM alias_refusal($1, $2, $3, $4, $5)",
			manifest_id, name->namespace, name->name, db_id(account_id),
			as_attachment),
		read_refusal, out);
}

int await_relay_refusal(struct metadb *db, struct arena *a, int64_t namespace_id,
			const char *name, const char *digest, int64_t account_id,
			struct pull_refusal *out)
{
	return await_db_row(
		db, a,
		DB_READ("SELECT *, false, NULL::text FROM relay_refusal($1, $2, $3, $4)",
			namespace_id, name, digest, db_id(account_id)),
		read_refusal, out);
}

int await_recent_push_record(struct metadb *db, int64_t manifest_id, int64_t token_id)
{
	return await_db_exec(
		db, DB_WRITE("SELECT recent_push_record($1, $2)", manifest_id, token_id));
}
