/* Wrappers of the SQL functions of identity/two_factor.sql. */
#include "metadb/credentials/two_factor.h"

#include "metadb/core/metadb_private.h"

int await_two_factor_get(struct metadb *db, struct arena *a, int64_t account_id, json_t **out)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT f.secret IS NOT NULL AS enabled, "
			"two_factor_required($1) AS required, "
			"coalesce(cardinality(f.recovery_hashes), 0) AS recovery_codes_left, "
			"EXISTS (SELECT FROM account_password WHERE account_id = $1) "
			"AS _has_password, "
			"f.secret AS _secret, floor(extract(epoch FROM now()))::bigint AS _now "
			"FROM (SELECT) one LEFT JOIN two_factor f ON f.account_id = $1",
			account_id),
		out);
}

int await_two_factor_replaceable(struct metadb *db, int64_t token_id)
{
	return await_db_bool(db, DB_READ("SELECT two_factor_replaceable($1)", token_id));
}

int await_two_factor_account(struct metadb *db, int64_t issuer_id, const char *subject,
			     const char *login, const char *outside, int64_t *account_id)
{
	return await_db_int64(
		db,
		DB_WRITE("SELECT coalesce((SELECT account_id FROM account_identity "
			 "WHERE issuer_id = $1 AND subject = $2), "
			 "(SELECT other FROM identity_meant($1, $3, NULL) WHERE status = 0 "
			 "AND NOT identity_may_be_namesake(other, $1, $2) "
			 "AND NOT outside_name_differs(other, $4)))",
			 issuer_id, subject, login, outside),
		account_id);
}

int await_two_factor_use(struct metadb *db, struct arena *a, const struct actor *who,
			 int64_t account_id, int64_t step, const char *hash)
{
	json_t *row;
	int rc = await_db_object(db, a,
				 DB_WRITE("SELECT accepted, wait_seconds "
					  "FROM two_factor_use(" ACTOR_SQL ", $5, $6, $7)",
					  who, account_id, db_id(step), hash),
				 &row);

	if (rc < 0 || row_bool(row, "accepted"))
		return rc;
	rc = (int)row_int(row, "wait_seconds");
	return rc > 0 ? rc : ERR_DENIED;
}

int await_two_factor_store(struct metadb *db, const struct actor *who, const json_t *proof)
{
	return await_db_exec(db, DB_WRITE("SELECT two_factor_store(" ACTOR_SQL
					  ", $5) FROM two_factor_present($6::jsonb)",
					  who, who->account_id, proof));
}

int await_two_factor_remove(struct metadb *db, const struct actor *who, int64_t account_id)
{
	return await_db_yes(
		db, DB_WRITE("SELECT two_factor_remove(" ACTOR_SQL ", $5)", who, account_id),
		ERR_NOT_FOUND);
}
