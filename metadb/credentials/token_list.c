/*
 * Tokens and sessions as the REST API shows them. A list's length is a query of its own: a
 * window over the list would read all of its rows.
 */
#include "metadb/accounts/robots.h"
#include "metadb/credentials/tokens.h"

/* clang-format off */
/* Of the token `t` and its account `a`. The token's URL is `base` followed by its ID. */
#define TOKEN_COLUMNS(base) \
	"t.id, " base " || t.id AS \"url:url\", t.note, t.scopes AS \"scopes:scopes\", " \
	"(SELECT coalesce(json_agg(json_build_object('namespace', n.login, " \
	"'package', nullif(l.name, '')) ORDER BY n.login, l.name), '[]') FROM token_limit l " \
	"JOIN account n ON n.id = l.namespace_id WHERE l.token_id = t.id) AS limits, " \
	"t.hint AS token_last_eight, t.created_at, token_expiry(t) AS expires_at, " \
	"t.last_used_at, (SELECT i.username FROM imported_secret i WHERE i.token_id = t.id) " \
	"AS imported_username"

/* For its user, or the owners of its robot. */
#define OWNER_COLUMNS \
	TOKEN_COLUMNS("CASE WHEN a.organization_id IS NULL THEN '/api/v3/user' " \
		      "ELSE " ROBOT_PATH " END || '/tokens/'") \
	", token_sign_in_due(t) AS sign_in_due_at"

/* As GitHub's site admins see it. `token` is empty except in the response to its creation. */
#define AUTHORIZATION_COLUMNS(base) \
	TOKEN_COLUMNS(base) ", '' AS token, NULL AS hashed_token, NULL AS note_url, " \
	"NULL AS fingerprint, t.created_at AS updated_at, '' AS \"app.client_id\", " \
	"t.note AS \"app.name\", '' AS \"app.url:url\""

#define ADMIN_COLUMNS \
	AUTHORIZATION_COLUMNS("'/api/v3/admin/tokens/'") ", " \
	"a.login AS \"user.login\", a.id AS \"user.id\", " \
	"CASE WHEN a.organization_id IS NULL THEN '/api/v3/users/' || a.login " \
	"ELSE " ROBOT_PATH " END AS \"user.url:url\", t.kind AS \"kind:token_kind\", " \
	"CASE WHEN t.revoked_at IS NOT NULL THEN 'revoked' " \
	"WHEN token_expiry(t) <= now() THEN 'expired' WHEN a.suspended_at IS NOT NULL " \
	"OR token_site_deadline(t) <= now() " \
	"OR NOT token_enabled(t.kind, t.account_id, t.creator_id, t.repository_id) " \
	"THEN 'suspended' ELSE 'active' END AS state, t.revoked_at, " \
	"(SELECT w.login || '/' || r.name FROM repository r " \
	"JOIN account w ON w.id = r.owner_id WHERE r.id = t.repository_id) AS repository"
/* clang-format on */

#define WITH_ACCOUNT "JOIN account a ON a.id = t.account_id "
#define UNREVOKED                                                                \
	"FROM token WHERE account_id = $1 AND kind = $2 AND revoked_at IS NULL " \
	"AND issuer_id IS NULL"
#define PAGE "(SELECT * " UNREVOKED " ORDER BY id DESC LIMIT $3 OFFSET $4) t "

int await_token_list(struct metadb *db, struct arena *a, int64_t account_id,
		     enum token_kind kind, int64_t skip, int64_t max, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("SELECT " OWNER_COLUMNS " FROM " PAGE WITH_ACCOUNT "ORDER BY t.id DESC",
			account_id, db_int2(kind), max, skip),
		DB_READ("SELECT count(*) " UNREVOKED, account_id, db_int2(kind)), out);
}

int await_token_find(struct metadb *db, struct arena *a, int64_t account_id,
		     enum token_kind kind, int64_t id, json_t **out)
{
	return await_db_object(db, a,
			       DB_READ("SELECT " OWNER_COLUMNS " FROM (SELECT * " UNREVOKED
				       " AND id = $3) t " WITH_ACCOUNT,
				       account_id, db_int2(kind), id),
			       out);
}

int await_token_by_id(struct metadb *db, struct arena *a, int64_t id, json_t **out)
{
	return await_db_object(db, a,
			       DB_READ("SELECT " OWNER_COLUMNS " FROM token t " WITH_ACCOUNT
				       "WHERE t.id = $1",
				       id),
			       out);
}

int await_token_own_expiry(struct metadb *db, int64_t id, int64_t *out)
{
	return await_db_int64(
		db,
		DB_READ("SELECT coalesce(extract(epoch FROM expires_at), 0)::bigint "
			"FROM token WHERE id = $1",
			id),
		out);
}

int await_session_list(struct metadb *db, struct arena *a, int64_t account_id, int64_t current,
		       int64_t skip, int64_t max, struct db_page *out)
{
	struct db_param kind = db_int2(TOKEN_SESSION);

	return await_db_page(
		db, a,
		DB_READ("SELECT t.id, t.created_at, t.last_used_at, t.expires_at, "
			"t.id = $5 AS current, coalesce(s.remote, '') AS address, "
			"coalesce(s.agent, '') AS user_agent FROM " PAGE
			"LEFT JOIN session s ON s.token_id = t.id ORDER BY t.id DESC",
			account_id, kind, max, skip, current),
		DB_READ("SELECT count(*) " UNREVOKED, account_id, kind), out);
}

int await_token_authorization(struct metadb *db, struct arena *a, int64_t id, json_t **out)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT " AUTHORIZATION_COLUMNS(
				"'/api/v3/authorizations/'") " FROM token t WHERE t.id = $1",
			id),
		out);
}

/* A search examines at most so many rows for a page, and counts as far as numbered pages go. */
constexpr int SEARCH_WITHIN = 10000;
constexpr int SEARCH_COUNTED = 1000000;

int await_token_search(struct metadb *db, struct arena *a, const struct token_search *q,
		       struct db_page *out, int64_t *next)
{
	static const char *const states[] = {NULL, "active", "expired", "suspended"};
	size_t last;
	int rc = await_db_objects(
		db, a,
		DB_READ("SELECT " ADMIN_COLUMNS ", s.go_on AS _next, s.total AS _total "
			"FROM tokens_search($1, nullif($2, 0)::smallint, $3, $4, "
			"to_timestamp($5), $6, $7, $8, nullif($9, 0), $10) "
			"WITH ORDINALITY s(id, go_on, total, ord) "
			"LEFT JOIN token t ON t.id = s.id LEFT " WITH_ACCOUNT "ORDER BY s.ord",
			db_id(q->account_id), db_int2(q->kind), q->last_eight, states[q->state],
			db_id(q->unused_since), db_id(q->past), q->skip, q->max,
			q->numbered ? 0 : SEARCH_WITHIN, SEARCH_COUNTED),
		&out->rows);

	if (rc < 0 || json_array_size(out->rows) == 0)
		return rc < 0 ? rc : ERR_PROTOCOL;
	/* The last row has no token but the position of the next page and the total. */
	last = json_array_size(out->rows) - 1;
	*next = row_int(json_array_get(out->rows, last), "_next");
	out->total = row_int(json_array_get(out->rows, last), "_total");
	json_array_remove(out->rows, last);
	return 0;
}

int await_token_list_by_ids(struct metadb *db, struct arena *a, const int64_t *ids,
			    size_t count, json_t **out)
{
	return await_db_objects(
		db, a,
		DB_READ("SELECT " ADMIN_COLUMNS " FROM token t " WITH_ACCOUNT
			"WHERE t.id = ANY ($1) AND t.kind <> 5 "
			"AND (t.kind <> 2 OR t.issuer_id IS NULL) ORDER BY t.id DESC",
			db_int8s(ids, count)),
		out);
}
