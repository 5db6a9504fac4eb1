/* Hashes the codes of a device login, and calls identity/device_logins.sql. */
#include "metadb/credentials/device_logins.h"

#include <string.h>

#include "metadb/core/metadb_private.h"
#include "metadb/credentials/token_text.h"

static struct db_param hashed(struct arena *a, const char *text)
{
	unsigned char *hash = arena_alloc(a, TOKEN_HASH_BYTES);

	token_hash(text, strlen(text), hash);
	return db_bytes(hash, TOKEN_HASH_BYTES);
}

static int await_status_row(struct metadb *db, struct arena *a, const struct db_query *q,
			    json_t **out)
{
	int rc = await_db_object(db, a, q, out);

	if (rc == 0)
		rc = (int)row_int(*out, "_status");
	return rc < DEVICE_STATUSES ? rc : ERR_PROTOCOL;
}

int await_device_login_start(struct metadb *db, struct arena *a, const char *device_code,
			     const char *user_code, unsigned scopes, const char *addresses)
{
	return await_db_status(db,
			       DB_WRITE("SELECT device_login_start($1, $2, $3, $4)",
					hashed(a, device_code), hashed(a, user_code),
					(int32_t)scopes, addresses),
			       NULL, DEVICE_STATUSES);
}

int await_device_login_review(struct metadb *db, struct arena *a, const struct actor *who,
			      const char *user_code, const char *decision, json_t **out)
{
	return await_status_row(
		db, a,
		DB_WRITE("SELECT status AS _status, scopes AS \"scopes:scopes\", "
			 "to_json(string_to_array(addresses, ' ')) AS addresses, "
			 "device_token_lifetime() AS token_lifetime, "
			 "device_organization_lifetimes($7) AS organization_lifetimes "
			 "FROM device_login_review(" ACTOR_SQL ", $5, $6 = 'approve')",
			 who, hashed(a, user_code), decision, who->account_id),
		out);
}

int await_device_login_redeem(struct metadb *db, struct arena *a, const struct actor *who,
			      const char *device_code, char token[TOKEN_TEXT_LEN + 1],
			      json_t **out)
{
	token_make(token);
	return await_status_row(
		db, a,
		DB_WRITE(
			"SELECT status AS _status, scopes, device_token_lifetime() AS lifetime "
			"FROM device_login_redeem(" ACTOR_SQL ", $5, $6, $7, $8)",
			who, hashed(a, device_code), hashed(a, token),
			token + TOKEN_TEXT_LEN - TOKEN_HINT_LEN, TOKENS_MAX),
		out);
}

int await_device_logout(struct metadb *db, struct arena *a, const struct actor *who,
			const char *token)
{
	return await_db_exec(
		db, DB_WRITE("SELECT device_logout(" ACTOR_SQL ", $5)", who, hashed(a, token)));
}
