/* Wrappers of the identity_request functions in identity/identities.sql. */
#include "metadb/credentials/identity_requests.h"

#include "metadb/core/metadb_private.h"

int await_identity_request_create(struct metadb *db, const struct actor *who,
				  const unsigned char browser[TOKEN_HASH_BYTES],
				  const struct identity_claims *c, const char *address,
				  int life_s)
{
	return await_db_exec(
		db, DB_WRITE("SELECT identity_request_create(" ACTOR_SQL
			     ", $5, $6, $7, $8, $9, $10 * interval '1 s')",
			     who, db_bytes(browser, TOKEN_HASH_BYTES), c->issuer_id, c->subject,
			     c->username == NULL ? "" : c->username, address, life_s));
}

int await_identity_request_find(struct metadb *db, struct arena *a,
				const unsigned char browser[TOKEN_HASH_BYTES],
				const struct actor *who, json_t **out)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT i.url AS issuer, r.subject, "
			"nullif(r.username, '') AS username, r.email, "
			"EXISTS (SELECT FROM account_address d "
			"WHERE d.account_id = $2 AND d.email = lower(r.email)) "
			"OR github_link_allowed($3, i.id) AS matches_account "
			"FROM identity_request r JOIN issuer i ON i.id = r.issuer_id "
			"WHERE r.browser = $1 AND r.ends_at > now() AND i.enabled "
			"ORDER BY r.ends_at DESC LIMIT 1",
			db_bytes(browser, TOKEN_HASH_BYTES), who->account_id, who->token_id),
		out);
}

int await_identity_request_confirm(struct metadb *db, const struct actor *who,
				   const unsigned char browser[TOKEN_HASH_BYTES],
				   const char *issuer, const char *subject)
{
	int rc = await_db_count(
		db, DB_WRITE("SELECT identity_request_confirm(" ACTOR_SQL ", $5, $6, $7)", who,
			     db_bytes(browser, TOKEN_HASH_BYTES), issuer, subject));

	return rc <= 0 ? rc : rc == 1 ? ERR_NOT_FOUND : ERR_DENIED;
}
