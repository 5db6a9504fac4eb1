/* Wrappers of the SQL functions of identity/sign_in.sql. */
#include "metadb/credentials/sign_in.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"

constexpr int TRIES_MAX = 10;		  /* for a login from one address */
constexpr int TRIES_EVERYWHERE_MAX = 100; /* for a login from all addresses */

static void read_password(void *out, struct pg_rows *r, int row)
{
	*(struct password_row *)out = (struct password_row){
		pg_int(r, row, 0), pg_null(r, row, 1) ? NULL : pg_text(r, row, 1),
		pg_bool(r, row, 2)};
}

int await_password_find(struct metadb *db, struct arena *a, const char *login,
			struct password_row *out)
{
	return await_db_row(
		db, a,
		DB_READ("SELECT a.id, p.secret, a.suspended_at IS NOT NULL "
			"FROM account a LEFT JOIN "
			"account_password p ON p.account_id = a.id AND password_allowed(a.id) "
			"WHERE a.login = $1 AND a.kind = 1 AND a.deleted_at IS NULL",
			login),
		read_password, out);
}

int await_password_setup_find(struct metadb *db, const unsigned char hash[TOKEN_HASH_BYTES],
			      int64_t *account_id)
{
	return await_db_int64(
		db,
		DB_READ("SELECT p.account_id FROM password_setup p JOIN account a "
			"ON a.id = p.account_id WHERE p.hash = $1 AND password_setup_valid(p) "
			"AND a.deleted_at IS NULL AND a.suspended_at IS NULL",
			db_bytes(hash, TOKEN_HASH_BYTES)),
		account_id);
}

int await_password_setup_make(struct metadb *db, const struct actor *who, int64_t account_id,
			      const unsigned char hash[TOKEN_HASH_BYTES], int64_t life_ms)
{
	return await_db_yes(db,
			    DB_WRITE("SELECT password_setup_make(" ACTOR_SQL
				     ", $5, $6, $7 * interval '1 ms')",
				     who, account_id, db_bytes(hash, TOKEN_HASH_BYTES),
				     life_ms),
			    ERR_NOT_FOUND);
}

int await_password_store(struct metadb *db, const struct actor *who,
			 const struct password_change *change)
{
	struct db_param setup = change->setup == NULL
					? db_bytes("", 0)
					: db_bytes(change->setup, TOKEN_HASH_BYTES);

	return await_db_yes(
		db,
		DB_WRITE("SELECT password_store(" ACTOR_SQL ", $5, $6, $7, nullif($8, ''))",
			 who, change->account_id, change->secret, change->before, setup),
		ERR_CONFLICT);
}

int await_sign_in_try(struct metadb *db, const char *login, const char *address)
{
	return await_db_count(
		db, DB_WRITE("SELECT sign_in_try_add($1, $2, $3, $4, interval '15 minutes')",
			     login, address, TRIES_MAX, TRIES_EVERYWHERE_MAX));
}

int await_sign_in_try_refund(struct metadb *db, const char *login, const char *address)
{
	return await_db_exec(db, DB_WRITE("SELECT sign_in_try_refund($1, $2)", login, address));
}

int await_sign_in_try_cancel(struct metadb *db, const char *login, const char *address)
{
	return await_db_exec(db, DB_WRITE("SELECT sign_in_try_cancel($1, $2)", login, address));
}

int await_sign_in_expired(struct metadb *db, int64_t account_id)
{
	return await_db_bool(db, DB_READ("SELECT site_deadline($1) <= now()", account_id));
}

int await_session_open(struct metadb *db, const struct actor *who,
		       const struct session_new *wanted, const char *secret,
		       const unsigned char hash[TOKEN_HASH_BYTES])
{
	/* The lock orders this with a password change, which then ends the new session. */
	return await_db_yes(db,
			    DB_WRITE("SELECT session_make(" ACTOR_SQL
				     ", $5, NULL, $6, $7, $8 * interval '1 ms', "
				     "$9 * interval '1 ms', $10, $11, $12) IS NOT NULL "
				     "FROM (SELECT FROM account_password "
				     "WHERE account_id = $5 AND secret = $13 FOR SHARE) p, "
				     "two_factor_present($14::jsonb)",
				     who, wanted->account_id, db_bytes(hash, TOKEN_HASH_BYTES),
				     (int32_t)wanted->scopes, wanted->idle_ms, wanted->life_ms,
				     wanted->login, wanted->address, wanted->agent, secret,
				     wanted->proof),
			    ERR_NOT_FOUND);
}

int await_sessions_revoke(struct metadb *db, const struct actor *who, int64_t account_id)
{
	return await_db_exec(
		db, DB_WRITE("SELECT sessions_revoke(" ACTOR_SQL ", $5)", who, account_id));
}

static void read_elevation(void *out, struct pg_rows *r, int row)
{
	*(struct session_elevation *)out = (struct session_elevation){
		pg_int(r, row, 0), pg_bool(r, row, 1), pg_bool(r, row, 2)};
}

int await_session_elevation(struct metadb *db, struct arena *a, int64_t token_id,
			    int64_t lately_ms, struct session_elevation *out)
{
	return await_db_row(
		db, a,
		DB_READ("SELECT CASE WHEN elevated_until > now() THEN extract(epoch FROM "
			"elevated_until)::bigint END, at > now() - $2 * interval '1 ms', "
			"at IS NULL "
			"FROM token t, session_authenticated_at(t) at WHERE t.id = $1",
			token_id, lately_ms),
		read_elevation, out);
}

int await_session_elevate(struct metadb *db, const struct actor *who, int64_t life_ms,
			  int64_t lately_ms, const json_t *proof, int64_t *until)
{
	int rc = await_db_int64(
		db,
		DB_WRITE("SELECT extract(epoch FROM session_elevate(" ACTOR_SQL
			 ", $5 * interval '1 ms', $6 * interval '1 ms'))::bigint "
			 "FROM two_factor_present($7::jsonb)",
			 who, life_ms, db_id(lately_ms), proof),
		until);

	return rc == 0 && *until == 0 ? ERR_DENIED : rc;
}
