/* Wrappers of the SQL functions of identity/identities.sql, and lists of their rows. */
#include "metadb/credentials/identities.h"

#include "metadb/accounts/accounts.h"
#include "metadb/core/metadb_private.h"
#include "metadb/secrets/secrets.h"

#define IDENTITY_COLUMNS                                                                      \
	"n.id, i.url AS issuer, n.subject, n.created_at, n.last_used_at AS last_sign_in_at, " \
	"to_json(n.groups) AS groups, n.groups_unknown_since, "                               \
	"greatest(n.last_used_at, n.verified_at) AS verified_at, "                            \
	"n.ended_at AS sign_in_ended_at, "                                                    \
	"count(*) OVER () AS _total "                                                         \
	"FROM account_identity n LEFT JOIN issuer i ON i.id = n.issuer_id WHERE "

static void read_sign_in(void *out, struct pg_rows *r, int row)
{
	*(struct issuer_sign_in *)out = (struct issuer_sign_in){
		.client_id = pg_text(r, row, 0),
		.client_secret = pg_text(r, row, 1),
		.authorization_url = pg_text(r, row, 2),
		.token_url = pg_text(r, row, 3),
		.scopes = pg_text(r, row, 4),
		.subject_claim = pg_text(r, row, 5),
		.creates = pg_text(r, row, 6),
		.groups_claim = pg_text(r, row, 7),
		.renewal = pg_bool(r, row, 8),
		.renewal_consent = pg_bool(r, row, 9),
		.github = pg_bool(r, row, 10),
	};
}

int await_issuer_sign_in_find(struct metadb *db, struct arena *a, int64_t issuer_id,
			      struct issuer *issuer, struct issuer_sign_in *out)
{
	int rc = issuer_id != 0
			 ? 0
			 : await_db_int64(db, DB_READ("SELECT max(issuer_id) FROM github_app"),
					  &issuer_id);

	if (rc == 0)
		rc = issuer_id == 0 ? ERR_NOT_FOUND
				    : await_issuer_find(db, a, issuer_id, NULL, issuer);
	if (rc < 0)
		return rc;
	return await_db_row(db, a,
			    DB_READ("SELECT client_id, client_secret, authorization_url, "
				    "token_url, scopes, subject_claim, creates, groups_claim, "
				    "renewal, renewal_consent, "
				    "issuer_id IN (SELECT issuer_id FROM github_app) "
				    "FROM issuer_sign_in WHERE issuer_id = $1",
				    issuer_id),
			    read_sign_in, out);
}

int await_issuer_sign_in_list(struct metadb *db, struct arena *a, int max, json_t **out)
{
	return await_db_objects(
		db, a,
		DB_READ("SELECT CASE WHEN g.github AND host <> 'github.com' "
			"THEN 'GitHub (' || host || ')' ELSE host END AS name, "
			"i.url AS issuer, '/login/oidc/' || i.id AS \"url:url\", "
			"json_strip_nulls(json_build_object('github', g.github)) AS \":json\" "
			"FROM issuer i JOIN issuer_sign_in s ON s.issuer_id = i.id "
			"LEFT JOIN (SELECT issuer_id, true AS github FROM github_app) g "
			"ON g.issuer_id = i.id, substring(i.url FROM '://([^/]*)') host "
			"WHERE i.enabled ORDER BY i.url LIMIT $1",
			max),
		out);
}

int await_issuer_sign_in_get(struct metadb *db, struct arena *a, int64_t issuer_id,
			     json_t **out)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT i.url AS issuer, s.client_id, "
			"s.client_secret <> '' AS has_client_secret, "
			"nullif(s.authorization_url, '') AS authorization_url, "
			"nullif(s.token_url, '') AS token_url, "
			"to_json(string_to_array(s.scopes, ' ')) AS scopes, s.subject_claim, "
			"s.groups_claim, "
			"s.creates::json, nullif(s.links, '') AS links, s.verifies_email, "
			"s.renewal, s.renewal_consent, s.renewal_interval, s.renewal_limit, "
			"'/login/oidc/' || i.id AS \"login_url:url\", "
			"'/login/oidc/' || i.id || '/callback' AS \"callback_url:url\", "
			"s.updated_at FROM issuer i "
			"JOIN issuer_sign_in s ON s.issuer_id = i.id WHERE i.id = $1",
			issuer_id),
		out);
}

int await_issuer_sign_in_set(struct metadb *db, struct arena *a, const struct actor *who,
			     int64_t issuer_id, const json_t *fields, const char *secret,
			     bool partial)
{
	int rc = await_secret_encrypt(db, a, SECRET_CLIENT_SECRET, &secret);

	if (rc < 0)
		return rc;
	return await_db_yes(db,
			    DB_WRITE("SELECT CASE WHEN $8 THEN issuer_sign_in_update(" ACTOR_SQL
				     ", $5, $6::jsonb, $7) ELSE issuer_sign_in_store(" ACTOR_SQL
				     ", $5, $6::jsonb, $7) END",
				     who, issuer_id, fields, secret, partial),
			    ERR_NOT_FOUND);
}

int await_issuer_sign_in_unset(struct metadb *db, const struct actor *who, int64_t issuer_id)
{
	return await_db_yes(
		db, DB_WRITE("SELECT issuer_sign_in_unset(" ACTOR_SQL ", $5)", who, issuer_id),
		ERR_NOT_FOUND);
}

int await_identity_list(struct metadb *db, struct arena *a, int64_t account_id, int64_t skip,
			int64_t max, struct db_page *out)
{
	return await_db_page(db, a,
			     DB_READ("SELECT " IDENTITY_COLUMNS
				     "n.account_id = $1 ORDER BY n.id LIMIT $2 OFFSET $3",
				     account_id, max, skip),
			     NULL, out);
}

int await_identity_add(struct metadb *db, struct arena *a, const struct actor *who,
		       int64_t account_id, const char *issuer_url, const char *subject,
		       json_t **out)
{
	const struct db_query *add =
		issuer_url == NULL
			? DB_WRITE("SELECT status, id FROM outside_name_add(" ACTOR_SQL
				   ", $5, $6)",
				   who, account_id, subject)
			: DB_WRITE("SELECT status, id FROM identity_add(" ACTOR_SQL
				   ", $5, $6, $7)",
				   who, account_id, issuer_url, subject);
	json_t *added;
	int rc = await_db_object(db, a, add, &added);

	if (rc < 0)
		return rc;
	if (row_int(added, "status") != IDENTITY_ADDED)
		return (int)row_int(added, "status");
	return await_db_object(
		db, a, DB_READ("SELECT " IDENTITY_COLUMNS "n.id = $1", row_int(added, "id")),
		out);
}

int await_identity_remove(struct metadb *db, const struct actor *who, int64_t account_id,
			  int64_t id)
{
	return await_db_yes(
		db,
		DB_WRITE("SELECT identity_remove(" ACTOR_SQL ", $5, $6)", who, account_id, id),
		ERR_NOT_FOUND);
}

int await_identity_login(struct metadb *db, struct arena *a, const char *issuer,
			 const char *subject, const char **login)
{
	return await_db_text(
		db, a,
		DB_READ("SELECT a.login FROM issuer x JOIN account_identity i "
			"ON i.issuer_id = x.id JOIN account a ON a.id = i.account_id "
			"WHERE x.url = $1 AND i.subject = $2 AND a.deleted_at IS NULL "
			"ORDER BY x.id = identity_issuer($1) DESC LIMIT 1",
			issuer, subject),
		login);
}

int await_sign_in_state_use(struct metadb *db, const unsigned char hash[TOKEN_HASH_BYTES],
			    int64_t life_ms)
{
	return await_db_yes(db,
			    DB_WRITE("SELECT sign_in_state_take($1, $2 * interval '1 ms')",
				     db_bytes(hash, TOKEN_HASH_BYTES), life_ms),
			    ERR_CONFLICT);
}

int await_external_user_find(struct metadb *db, struct arena *a, const char *name,
			     const char *login, int64_t *id, const char **found)
{
	json_t *row;
	int rc = await_db_object(
		db, a,
		DB_READ("SELECT status, id, login FROM outside_name_find($1, $2)", name, login),
		&row);

	if (rc < 0)
		return rc;
	*id = row_int(row, "id");
	*found = row_text(row, "login");
	rc = (int)row_int(row, "status");
	return rc == 0 ? 0 : rc == 1 ? ERR_NOT_FOUND : ERR_CONFLICT;
}

int await_external_name_differs(struct metadb *db, int64_t id, const char *name)
{
	return await_db_bool(db, DB_READ("SELECT outside_name_differs($1, $2)", id, name));
}

int await_external_user_create(struct metadb *db, const struct actor *who, const char *login,
			       const char *name, const char *email, int64_t *id)
{
	int rc = await_db_int64(db,
				DB_WRITE("SELECT outside_account_create(" ACTOR_SQL
					 ", $5, $6, $7)",
					 who, login, name, email),
				id);

	return rc == 0 && *id == 0 ? ERR_CONFLICT : rc;
}

int await_address_import(struct metadb *db, const struct actor *who, const char *login,
			 const char *email, bool dry)
{
	return await_db_bool(db, DB_WRITE("SELECT address_import(" ACTOR_SQL ", $5, $6, $7)",
					  who, login, email, dry));
}

static void add_renewal(struct pg_tx *tx, const unsigned char session[TOKEN_HASH_BYTES],
			const struct renewal_grant *renewal)
{
	struct pg_stmt *s = pg_tx_add(tx, "SELECT renewal_start($1, $2, $3, $4, $5, $6)");

	pg_bind_bytes(s, session, TOKEN_HASH_BYTES);
	pg_bind_text(s, renewal->refresh_token);
	pg_bind_int4(s, renewal->expires_in);
	pg_bind_text(s, renewal->subject);
	pg_bind_text(s, renewal->token_url);
	pg_bind_bool(s, renewal->secret_in_form);
}

static int await_enter(struct metadb *db, struct arena *a, const struct actor *who,
		       const struct identity_claims *claims, const struct session_new *wanted,
		       const unsigned char hash[TOKEN_HASH_BYTES], struct identity_entered *out)
{
	struct renewal_grant renewal = claims->renewal;
	int rc = await_secret_encrypt(db, a, SECRET_REFRESH_TOKEN, &renewal.refresh_token);
	struct pg_stmt *s;
	struct pg_tx *tx;
	int64_t status;

	if (rc < 0)
		return rc;
	tx = pg_tx_new(db, a, PG_WRITE);
	s = pg_tx_add(tx, "SELECT two_factor_present($1::jsonb)");
	pg_bind_json(s, wanted->proof);
	s = pg_tx_add(tx, "SELECT status, login, linked FROM identity_enter(" ACTOR_SQL
			  ", $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, "
			  "$15 * interval '1 ms', $16 * interval '1 ms', $17, $18)");
	pg_bind_actor(s, who);
	pg_bind_int8(s, claims->issuer_id);
	pg_bind_text(s, claims->subject);
	pg_bind_text(s, claims->subject_login);
	pg_bind_text(s, claims->login);
	pg_bind_text(s, claims->outside);
	pg_bind_text(s, claims->name);
	pg_bind_text(s, claims->email);
	pg_bind_text(s, claims->address);
	pg_bind_bytes(s, hash, TOKEN_HASH_BYTES);
	pg_bind_int4(s, (int32_t)wanted->scopes);
	pg_bind_int8(s, wanted->idle_ms);
	pg_bind_int8(s, wanted->life_ms);
	pg_bind_text(s, wanted->address);
	pg_bind_text(s, wanted->agent);
	s = pg_tx_add(tx, "UPDATE session SET auth_time = least(to_timestamp($2), now()) "
			  "WHERE $2 > 0 AND token_id = (SELECT id FROM token WHERE hash = $1)");
	pg_bind_bytes(s, hash, TOKEN_HASH_BYTES);
	pg_bind_int8(s, claims->auth_time);
	s = pg_tx_add(tx,
		      "SELECT identity_groups_set(identity_id, CASE WHEN $2 THEN $3 END) "
		      "FROM session WHERE token_id = (SELECT id FROM token WHERE hash = $1)");
	pg_bind_bytes(s, hash, TOKEN_HASH_BYTES);
	pg_bind_bool(s, claims->groups != NULL);
	pg_bind_texts(s, claims->groups, claims->group_count);
	/* The groups may have made the user an administrator, who must enroll. */
	s = pg_tx_add(tx, "SELECT two_factor_enforce(t.account_id) FROM token t JOIN session s "
			  "ON s.token_id = t.id WHERE t.hash = $1 AND session_by_password(s)");
	pg_bind_bytes(s, hash, TOKEN_HASH_BYTES);
	if (renewal.refresh_token != NULL)
		add_renewal(tx, hash, &renewal);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	out->login = arena_strdup(a, pg_text(pg_tx_rows(tx, 1), 0, 1));
	out->linked = arena_strdup(a, pg_text(pg_tx_rows(tx, 1), 0, 2));
	status = pg_int(pg_tx_rows(tx, 1), 0, 0);
	return status < 0 || status > IDENTITY_OTHER_SUBJECT ? ERR_PROTOCOL : (int)status;
}

int await_identity_sign_in(struct metadb *db, struct arena *a, const struct actor *who,
			   const struct identity_claims *claims,
			   const struct session_new *wanted,
			   const unsigned char hash[TOKEN_HASH_BYTES],
			   struct identity_entered *out)
{
	struct identity_claims separate = *claims;
	int rc, status = await_enter(db, a, who, claims, wanted, hash, out);

	out->offer = "";
	if (status < IDENTITY_LOGIN_TAKEN || claims->login == NULL)
		return status;
	rc = await_db_text(
		db, a,
		DB_READ("SELECT coalesce(identity_separate_login($1, $2, $3, $4, $5), '')",
			claims->issuer_id, claims->subject, claims->login, out->login,
			claims->email),
		&out->offer);
	if (rc < 0)
		return rc;
	if (!claims->new_account || *out->offer == '\0')
		return status;
	/* The names and the address identify the other account. */
	separate.subject_login = separate.outside = separate.address = NULL;
	separate.login = out->offer;
	return await_enter(db, a, who, &separate, wanted, hash, out);
}
