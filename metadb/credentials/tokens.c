/* Makes and revokes tokens. The text of a token is only ever in the caller's buffer. */
#include "metadb/credentials/tokens.h"

#include <string.h>

#include "metadb/core/metadb_private.h"
#include "metadb/credentials/token_text.h"

const char *token_kind_name(enum token_kind kind)
{
	static const char *const names[] = {"",		"personal",  "robot",
					    "workflow", "codespace", "session"};

	return names[kind];
}

static int await_create(struct metadb *db, const struct actor *who,
			const struct token_new *wanted, const char text[TOKEN_TEXT_LEN + 1],
			int64_t *id)
{
	unsigned char hash[TOKEN_HASH_BYTES];
	int rc;

	if (wanted->note != NULL && strlen(wanted->note) > TOKEN_NOTE_MAX)
		return ERR_LIMIT;
	token_hash(text, TOKEN_TEXT_LEN, hash);
	rc = await_db_int64(
		db,
		DB_WRITE("SELECT id FROM token_create(" ACTOR_SQL
			 ", $5, $6, $7, $8, $9, $10, to_timestamp($11))",
			 who, wanted->account_id, db_int2(wanted->kind),
			 db_bytes(hash, sizeof(hash)), text + TOKEN_TEXT_LEN - TOKEN_HINT_LEN,
			 (int32_t)wanted->scopes, wanted->note, db_id(wanted->expires_at)),
		id);
	return rc == 0 && *id == 0 ? ERR_NOT_FOUND : rc;
}

int await_token_create(struct metadb *db, const struct actor *who,
		       const struct token_new *wanted, char text[TOKEN_TEXT_LEN + 1],
		       int64_t *id)
{
	token_make(text);
	return await_create(db, who, wanted, text, id);
}

/* 1: there is none with this text. */
static int await_existing(struct metadb *db, const struct token_new *wanted, const char *text)
{
	static const int answer[] = {0, ERR_DENIED, ERR_CONFLICT};
	unsigned char hash[TOKEN_HASH_BYTES];
	int rc;

	token_hash(text, TOKEN_TEXT_LEN, hash);
	rc = await_db_status(
		db,
		DB_READ("SELECT CASE WHEN revoked_at IS NOT NULL OR expires_at <= now() THEN 1 "
			"WHEN account_id = $2 AND kind = $3 AND scopes & $4 = $4 "
			"AND NOT limited THEN 0 ELSE 2 END FROM token WHERE hash = $1",
			db_bytes(hash, sizeof(hash)), wanted->account_id, db_int2(wanted->kind),
			(int32_t)wanted->scopes),
		answer, 3);
	return rc == ERR_NOT_FOUND ? 1 : rc;
}

int await_token_admit(struct metadb *db, const struct actor *who,
		      const struct token_new *wanted, const char *text)
{
	int64_t id;
	int rc = await_existing(db, wanted, text);

	if (rc != 1)
		return rc;
	rc = await_create(db, who, wanted, text, &id);
	/* Somebody else has just done the same. */
	return rc == ERR_CONFLICT ? await_existing(db, wanted, text) : rc;
}

/* Two parameters: logins and names, '' for a whole namespace. */
static void bind_limits(struct pg_stmt *s, const struct token_new *wanted)
{
	struct pg_array logins, names;

	pg_array_init(&logins, s->arena, PG_TEXT, wanted->limit_count);
	pg_array_init(&names, s->arena, PG_TEXT, wanted->limit_count);
	for (size_t i = 0; i < wanted->limit_count; i++) {
		const struct token_limit *l = &wanted->limits[i];

		pg_array_text(&logins, l->namespace);
		pg_array_text(&names, l->package == NULL ? "" : l->package);
	}
	pg_bind_array(s, &logins);
	pg_bind_array(s, &names);
}

#define NEW_SQL                                                                              \
	ACTOR_SQL ", ROW($5, $6, $7)::token_bounds, $8, $9, nullif($10, 0), $11, $12, $13, " \
		  "$14, to_timestamp(nullif($15, 0)), $16, $17, $18"

static void bind_new(struct pg_stmt *s, const struct token_bounds *b,
		     const struct token_new *wanted, const unsigned char *hash,
		     const char *hint)
{
	pg_bind_int4(s, b == NULL ? -1 : (int32_t)b->scopes);
	pg_bind_bool(s, b != NULL && b->limits);
	pg_bind_bool(s, b != NULL && b->lifetime);
	pg_bind_int8(s, wanted->account_id);
	pg_bind_int2(s, wanted->kind);
	pg_bind_int8(s, wanted->repository_id);
	pg_bind_bytes(s, hash, TOKEN_HASH_BYTES);
	pg_bind_text(s, hint);
	pg_bind_int4(s, (int32_t)wanted->scopes);
	pg_bind_text(s, wanted->note);
	pg_bind_int8(s, wanted->expires_at);
	bind_limits(s, wanted);
	pg_bind_int4(s, wanted->repository_id == 0 ? TOKENS_MAX : TOKENS_ACTING_MAX);
}

int await_token_issue(struct metadb *db, struct arena *a, const struct actor *who,
		      const struct token_bounds *bounds, const struct token_new *wanted,
		      char text[TOKEN_TEXT_LEN + 1], int64_t *id)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	unsigned char hash[TOKEN_HASH_BYTES];
	struct pg_rows *rows;
	struct pg_stmt *s;
	int64_t verdict;
	int rc;

	assert(wanted->limit_count <= TOKEN_LIMITS_MAX);
	if (wanted->note != NULL && strlen(wanted->note) > TOKEN_NOTE_MAX)
		return ERR_LIMIT;
	token_make(text);
	token_hash(text, TOKEN_TEXT_LEN, hash);
	if (wanted->repository_name != NULL) {
		s = pg_tx_add(tx, "SELECT ci_identities_bind(" ACTOR_SQL
				  ", $5, $6, $7, $8::jsonb)");
		pg_bind_actor(s, who);
		pg_bind_int8(s, wanted->repository_id);
		pg_bind_text(s, wanted->repository_name);
		pg_bind_int8(s, wanted->issuer_id);
		pg_bind_json(s, wanted->names);
	}
	s = pg_tx_add(tx, wanted->issuer_id == 0
				  ? "SELECT status, id FROM token_issue(" NEW_SQL ")"
				  : "SELECT status, id FROM token_exchange_for(" NEW_SQL
				    ", $19, $20::text::jsonb)");
	pg_bind_actor(s, who);
	bind_new(s, bounds, wanted, hash, text + TOKEN_TEXT_LEN - TOKEN_HINT_LEN);
	if (wanted->issuer_id != 0) {
		pg_bind_int8(s, wanted->issuer_id);
		pg_bind_text(s, wanted->claims);
	}
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	rows = pg_tx_rows(tx, wanted->repository_name != NULL);
	verdict = pg_int(rows, 0, 0);
	*id = pg_int(rows, 0, 1);
	return pg_tx_error(tx) < 0 ? pg_tx_error(tx) : (int)verdict;
}

int await_token_import(struct metadb *db, struct arena *a, const struct actor *who,
		       const struct token_new *wanted, const char *username,
		       const struct imported_secret *secret, json_t **out)
{
	return await_db_object(db, a,
			       DB_WRITE("SELECT status, id, holder FROM token_import(" ACTOR_SQL
					", $5, $6, $7, $8, $9, $10, to_timestamp($11), $12)",
					who, wanted->account_id, username, secret->salt,
					db_bytes(secret->hash, sizeof(secret->hash)),
					(int32_t)wanted->scopes, wanted->note,
					db_id(wanted->expires_at), TOKENS_MAX),
			       out);
}

int await_token_revoke_valid(struct metadb *db, const struct actor *who, int64_t account_id,
			     enum token_kind kind, int64_t token_id)
{
	return await_db_yes(db,
			    DB_WRITE("SELECT token_take_back(" ACTOR_SQL ", $5, "
				     "CASE WHEN $6 <> 0 THEN ARRAY[$6] END, $7)",
				     who, db_id(account_id), db_int2(kind), token_id),
			    ERR_NOT_FOUND);
}

int await_token_restriction(struct metadb *db, int64_t token_id, int64_t organization,
			    enum token_restriction *out)
{
	int rc = await_db_count(
		db, DB_READ("SELECT token_outside(t.id, t.kind, t.limited, a.id, '', "
			    "a.sso_required) "
			    "FROM token t, account a WHERE t.id = $1 AND a.id = $2",
			    token_id, organization));

	if (rc < 0)
		return rc;
	*out = (enum token_restriction)rc;
	return 0;
}

int await_token_revoke(struct metadb *db, struct arena *a, const struct actor *who,
		       int64_t account_id, enum token_kind kind, int64_t token_id, bool cascade,
		       json_t **out)
{
	return await_db_object(db, a,
			       DB_WRITE("SELECT * FROM token_revocation(" ACTOR_SQL
					", $5, nullif($6, 0)::smallint, $7, $8)",
					who, db_id(account_id), db_int2(kind), token_id,
					cascade),
			       out);
}

int await_leaked_tokens_revoke(struct metadb *db, struct arena *a, const struct actor *who,
			       const unsigned char (*hash)[TOKEN_HASH_BYTES], size_t count,
			       int64_t **ids)
{
	struct pg_array hashes;
	int rc;

	pg_array_init(&hashes, a, PG_BYTEA, count);
	for (size_t i = 0; i < count; i++)
		pg_array_bytes(&hashes, hash[i], TOKEN_HASH_BYTES);
	*ids = await_db_rows(db, a,
			     DB_WRITE("SELECT id FROM tokens_revoke_exposed(" ACTOR_SQL ", $5)",
				      who, &hashes),
			     db_read_int64, sizeof(**ids), &rc);
	return rc;
}
