/* Wrappers of the SQL functions of schema/functions/audit.sql. */
#include "metadb/accounts/audit_log.h"

#include <string.h>

#include "metadb/core/metadb_private.h"

/* Rows that one page examines at most. */
#define AUDIT_WITHIN 10000

static void bind_or_null(struct pg_stmt *s, int64_t value)
{
	if (value == 0)
		pg_bind_null(s, PG_INT8);
	else
		pg_bind_int8(s, value);
}

static const char *text_or_null(struct arena *a, struct pg_rows *r, int row, int column)
{
	return pg_null(r, row, column) ? NULL : arena_strdup(a, pg_text(r, row, column));
}

static void read_row(struct arena *a, struct pg_rows *r, int row, struct audit_entry *out)
{
	out->id = pg_int(r, row, 0);
	out->at_ms = pg_int(r, row, 1);
	out->action = arena_strdup(a, pg_text(r, row, 2));
	out->actor_id = pg_int(r, row, 3);
	out->actor = text_or_null(a, r, row, 4);
	out->token_id = pg_int(r, row, 5);
	out->remote = text_or_null(a, r, row, 6);
	out->request_id = text_or_null(a, r, row, 7);
	out->namespace_id = pg_int(r, row, 8);
	out->namespace = text_or_null(a, r, row, 9);
	out->of_organization = pg_int(r, row, 10) == 2;
	out->package_id = pg_int(r, row, 11);
	out->package = text_or_null(a, r, row, 12);
	out->detail = arena_strdup(a, pg_text(r, row, 13));
	out->token_hint = text_or_null(a, r, row, 15);
	out->repository = text_or_null(a, r, row, 16);
	out->claims = text_or_null(a, r, row, 17);
	out->names = text_or_null(a, r, row, 18);
}

int await_audit_list(struct metadb *db, struct arena *a, const struct audit_query *q,
		     struct audit_list *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_array tokens;
	struct pg_rows *r;
	struct pg_stmt *s;
	int rc;

	memset(out, 0, sizeof(*out));
	assert(q->count > 0 && q->count < INT32_MAX);
	s = pg_tx_add(tx, "SELECT id, at_ms, action, actor_id, actor, token_id, remote, "
			  "request_id, namespace_id, namespace, namespace_kind, package_id, "
			  "package, detail, go_on, hint, repository, claims, "
			  "CASE WHEN action <> 'manifest.push' THEN "
			  "audit_detail_names(detail::jsonb, $1)::text END "
			  "FROM audit_rows(ROW($1, $2, $3, $4, $5, "
			  "to_timestamp($6::bigint), to_timestamp($7::bigint), $8, "
			  "$9, $10, nullif($11, '{}'))::audit_wish, $12, $13, $14)");
	bind_or_null(s, q->namespace_id);
	bind_or_null(s, q->package_id);
	bind_or_null(s, q->actor_id);
	bind_or_null(s, q->repository_id);
	pg_bind_text(s, q->action);
	bind_or_null(s, q->since);
	bind_or_null(s, q->until);
	bind_or_null(s, q->past);
	pg_bind_bool(s, q->ascending);
	pg_bind_text(s, q->tag);
	pg_array_init(&tokens, a, PG_INT8, q->tokens);
	for (size_t i = 0; i < q->tokens; i++)
		pg_array_int8(&tokens, q->token[i]);
	pg_bind_array(s, &tokens);
	pg_bind_int4(s, (int32_t)q->count);
	pg_bind_int8(s, (int64_t)q->bytes);
	pg_bind_int4(s, AUDIT_WITHIN);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	r = pg_tx_rows(tx, 0);
	if (pg_rows_count(r) == 0)
		return ERR_PROTOCOL;
	out->count = (size_t)pg_rows_count(r) - 1;
	out->go_on = pg_int(r, (int)out->count, 14);
	out->entry = arena_alloc(a, (out->count + 1) * sizeof(*out->entry));
	for (size_t i = 0; i < out->count; i++)
		read_row(a, r, (int)i, &out->entry[i]);
	return pg_tx_error(tx);
}

static int64_t id_or_nothing(int64_t id)
{
	return id == 0 ? AUDIT_NOTHING : id;
}

int await_audit_login(struct metadb *db, struct arena *a, const char *login, int64_t *id)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	int rc;

	pg_bind_text(pg_tx_add(tx, "SELECT id FROM namespace_find($1)"), login);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	*id = id_or_nothing(pg_int(pg_tx_rows(tx, 0), 0, 0));
	return pg_tx_error(tx);
}

int await_audit_token(struct metadb *db, struct arena *a, const char *last_eight,
		      const struct slice *hash, struct audit_query *q)
{
	static const int64_t nothing = AUDIT_NOTHING;
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_rows *r;
	struct pg_stmt *s;
	int64_t *ids, owner, since;
	int rc;

	s = pg_tx_add(tx, "SELECT ids, account, floor(extract(epoch FROM since))::bigint "
			  "FROM audit_tokens($1, $2)");
	pg_bind_text(s, last_eight);
	if (hash == NULL)
		pg_bind_null(s, PG_BYTEA);
	else
		pg_bind_bytes(s, hash->data, hash->len);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	r = pg_tx_rows(tx, 0);
	q->token = &nothing;
	q->tokens = 1;
	if (pg_null(r, 0, 0))
		return pg_tx_error(tx);
	q->tokens = pg_int8s(r, 0, 0, a, &ids);
	q->token = ids;
	owner = pg_int(r, 0, 1);
	since = pg_int(r, 0, 2);
	if (q->actor_id == 0)
		q->actor_id = owner;
	if (q->since < since)
		q->since = since;
	return pg_tx_error(tx);
}

int await_audit_names(struct metadb *db, struct arena *a, int64_t namespace_id,
		      const char *package, const char *repository, int64_t *package_id,
		      int64_t *repository_id)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT package_id, repository_id "
					  "FROM audit_named($1, $2, $3)");
	int rc;

	pg_bind_int8(s, namespace_id);
	pg_bind_text(s, package);
	pg_bind_text(s, repository);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	*package_id = package == NULL ? 0 : id_or_nothing(pg_int(pg_tx_rows(tx, 0), 0, 0));
	*repository_id =
		repository == NULL ? 0 : id_or_nothing(pg_int(pg_tx_rows(tx, 0), 0, 1));
	return pg_tx_error(tx);
}
