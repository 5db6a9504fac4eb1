/* Calls the functions of identity/renewals.sql. */
#include "metadb/credentials/renewals.h"

#include "metadb/core/query.h"
#include "metadb/secrets/secrets.h"

static void read_renewal(void *out, struct pg_rows *r, int row)
{
	*(struct renewal *)out = (struct renewal){
		.id = pg_int(r, row, 0),
		.issuer_id = pg_int(r, row, 1),
		.refresh_token = pg_text(r, row, 2),
		.subject = pg_text(r, row, 3),
		.token_url = pg_text(r, row, 4),
		.secret_in_form = pg_bool(r, row, 5),
		.issuer_url = pg_text(r, row, 6),
		.client_id = pg_text(r, row, 7),
		.client_secret = pg_text(r, row, 8),
		.groups_claim = pg_text(r, row, 9),
		.scopes = pg_text(r, row, 10),
	};
}

int await_renewals_claim(struct metadb *db, struct arena *a, const int64_t *busy,
			 size_t busy_count, int32_t per_issuer, int32_t most,
			 struct renewal **out)
{
	int count;

	*out = await_db_rows(
		db, a,
		DB_WRITE(
			"SELECT r.id, r.issuer_id, CASE WHEN renewal_limit_at(i, s) > now() "
			"THEN r.refresh_token ELSE '' END, r.subject, r.token_url, "
			"r.secret_in_form, x.url, s.client_id, s.client_secret, "
			"s.groups_claim, s.scopes "
			"FROM renewals_claim($1, $2, $3) r JOIN issuer x ON x.id = r.issuer_id "
			"JOIN issuer_sign_in s ON s.issuer_id = x.id CROSS JOIN LATERAL "
			"(SELECT * FROM account_identity WHERE id = r.identity_id OFFSET 0) i",
			db_int8s(busy, busy_count), per_issuer, most),
		read_renewal, sizeof(**out), &count);
	return count;
}

int await_renewal_finish(struct metadb *db, struct arena *a, int64_t id,
			 const struct renewal_result *result)
{
	const char *token = result->refresh_token;
	int rc = await_secret_encrypt(db, a, SECRET_REFRESH_TOKEN, &token);

	if (rc < 0)
		return rc;
	return await_db_exec(
		db,
		DB_WRITE("SELECT renewal_finish($1, $2, $3, $4, $5, CASE WHEN $6 THEN $7 END)",
			 id, (int32_t)result->outcome, result->detail, token,
			 result->expires_in, (bool)(result->groups != NULL),
			 db_texts(result->groups, result->group_count)));
}
