/* The tables token_sso and organization_sso, with the SQL functions of
 * schema/functions/sign_in.sql and identities.sql. */
#include "metadb/credentials/sso.h"

#include <string.h>

#include "metadb/accounts/repositories.h"
#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"

int await_sso_authorize(struct metadb *db, const struct actor *who, int64_t token_id,
			int64_t organization)
{
	static const int answer[] = {0, ERR_NOT_FOUND, ERR_DENIED};

	return await_db_status(db,
			       DB_WRITE("SELECT token_sso_authorize(" ACTOR_SQL ", $5, $6)",
					who, token_id, organization),
			       answer, 3);
}

int await_sso_withdraw(struct metadb *db, const struct actor *who, int64_t account_id,
		       int64_t token_id, int64_t organization)
{
	return await_db_yes(db,
			    DB_WRITE("SELECT token_sso_withdraw(" ACTOR_SQL ", $5, $6, $7)",
				     who, db_id(account_id), token_id, organization),
			    ERR_NOT_FOUND);
}

static void take(struct pg_rows *r, int row, struct arena *a, struct sso_credential *out)
{
	out->token.id = pg_int(r, row, 0);
	out->token.kind = TOKEN_PERSONAL;
	out->token.login = arena_strdup(a, pg_text(r, row, 1));
	out->token.scopes = (unsigned)pg_int(r, row, 2);
	out->token.note = arena_strdup(a, pg_text(r, row, 3));
	out->token.hint = arena_strdup(a, pg_text(r, row, 4));
	out->token.expires_at = pg_int(r, row, 5);
	out->token.last_used_at = pg_int(r, row, 6);
	out->authorized_at = pg_int(r, row, 7);
}

int await_sso_list(struct metadb *db, struct arena *a, int64_t organization, const char *login,
		   int64_t skip, int max, struct sso_list *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_rows *r;
	struct pg_stmt *s;
	int rc;

	memset(out, 0, sizeof(*out));
	s = pg_tx_add(tx, "SELECT t.id, a.login, t.scopes, t.note, t.hint, "
			  "extract(epoch FROM t.expires_at)::bigint, "
			  "extract(epoch FROM t.last_used_at)::bigint, "
			  "extract(epoch FROM s.authorized_at)::bigint, count(*) OVER () "
			  "FROM token_sso s JOIN token t ON t.id = s.token_id "
			  "JOIN account a ON a.id = t.account_id "
			  "WHERE s.organization_id = $1 AND t.kind = 1 "
			  "AND t.revoked_at IS NULL AND a.login = coalesce($2, a.login) "
			  "ORDER BY t.id DESC LIMIT $3 OFFSET $4");
	pg_bind_int8(s, organization);
	pg_bind_text(s, login);
	pg_bind_int8(s, max);
	pg_bind_int8(s, skip);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	r = pg_tx_rows(tx, 0);
	out->count = (size_t)pg_rows_count(r);
	out->item = arena_alloc(a, sizeof(*out->item) * (out->count + 1));
	for (size_t i = 0; i < out->count; i++) {
		take(r, (int)i, a, &out->item[i]);
		out->total = pg_int(r, (int)i, 8);
	}
	return pg_tx_error(tx);
}

int await_sso_demands(struct metadb *db, struct arena *a, int64_t person, int64_t session,
		      struct sso_demand **out, size_t *count)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_rows *r;
	struct pg_stmt *s;
	int rc;

	s = pg_tx_add(tx,
		      "SELECT o.login, sso_proved($2, 5::smallint, o.id), coalesce(t.id, 0) "
		      "FROM membership m JOIN account o ON o.id = m.organization_id "
		      "LEFT JOIN LATERAL (SELECT k.id FROM token k JOIN token_sso s "
		      "ON s.token_id = k.id AND s.organization_id = o.id "
		      "WHERE k.account_id = $1 AND k.kind = 1 AND k.revoked_at IS NULL) t "
		      "ON true WHERE m.account_id = $1 AND o.sso_required "
		      "ORDER BY o.login, t.id LIMIT $3");
	pg_bind_int8(s, person);
	pg_bind_int8(s, session);
	pg_bind_int8(s, SSO_DEMANDS_MAX);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	r = pg_tx_rows(tx, 0);
	*count = (size_t)pg_rows_count(r);
	*out = arena_alloc(a, sizeof(**out) * (*count + 1));
	for (size_t i = 0; i < *count; i++)
		(*out)[i] = (struct sso_demand){arena_strdup(a, pg_text(r, (int)i, 0)),
						pg_bool(r, (int)i, 1), pg_int(r, (int)i, 2)};
	return pg_tx_error(tx);
}

static void read_issuer(void *out, struct pg_rows *r, int row)
{
	*(struct sso_issuer *)out = (struct sso_issuer){pg_int(r, row, 0), pg_text(r, row, 1)};
}

int await_sso_issuer(struct metadb *db, struct arena *a, int64_t organization,
		     struct sso_issuer *out)
{
	return await_db_row(db, a,
			    DB_READ("SELECT i.id, i.url FROM organization_sso o "
				    "JOIN issuer i ON i.id = o.issuer_id "
				    "WHERE o.organization_id = $1",
				    organization),
			    read_issuer, out);
}

int await_sso_issuer_set(struct metadb *db, const struct actor *who, int64_t organization,
			 const char *url)
{
	static const int answer[] = {0, ERR_NOT_FOUND, ERR_DENIED, ERR_SYNTAX, ERR_CONFLICT};

	return await_db_status(db,
			       DB_WRITE("SELECT organization_sso_set(" ACTOR_SQL ", $5, $6)",
					who, organization, url),
			       answer, 5);
}

int await_sso_hidden_organizations(struct metadb *db, struct arena *a,
				   const struct repository_filter *f, int64_t **ids,
				   size_t *count)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_rows *r;
	struct pg_stmt *s;
	int rc;

	s = pg_tx_add(tx, "SELECT o FROM sso_left_out($1, $2, nullif($3, 0), $4, $5, $6) o");
	pg_bind_int8(s, f->person);
	pg_bind_int8(s, f->token);
	pg_bind_int8(s, f->owner);
	pg_bind_int4(s, (int32_t)f->affiliations);
	pg_bind_int4(s, (int32_t)f->visibilities);
	pg_bind_int8(s, SSO_HIDDEN_MAX);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	r = pg_tx_rows(tx, 0);
	*count = (size_t)pg_rows_count(r);
	*ids = arena_alloc(a, sizeof(**ids) * (*count + 1));
	for (size_t i = 0; i < *count; i++)
		(*ids)[i] = pg_int(r, (int)i, 0);
	return pg_tx_error(tx);
}
