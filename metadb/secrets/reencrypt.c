/*
 * Re-encrypts the stored secrets. Each row is rewritten with its own compare-and-set, so the
 * scan can be interrupted, and can run in several keepers while users change secrets.
 */
#include "metadb/secrets/reencrypt.h"

#include <string.h>

#include "metadb/core/query.h"
#include "metadb/secrets/secrets.h"

struct secret_column {
	const char *purpose;
	const char *label; /* for operators; the row's ID follows it */
	const char *select;
	const char *update;
};

/* A text column in which '' means no secret, in a table with a positive bigint key. */
#define COLUMN(purpose, label, table, id, column)                                 \
	{purpose, label,                                                          \
	 "SELECT " id ", " column " FROM " table " WHERE " id " > $1 AND " column \
	 " <> '' AND secret_key_id(" column ") <> $2 ORDER BY " id " LIMIT 200",  \
	 "UPDATE " table " SET " column " = $3 WHERE " id " = $1 AND " column     \
	 " = $2 AND secret_key_id($3) = "                                         \
	 "(SELECT key_id FROM secret_state)"}

/* All encrypted columns except signing seeds, which signing_key_create() replaces instead. */
static const struct secret_column columns[] = {
	COLUMN(SECRET_CLIENT_SECRET, "client secret of issuer", "issuer_sign_in", "issuer_id",
	       "client_secret"),
	COLUMN(SECRET_REFRESH_TOKEN, "refresh token of identity", "identity_renewal",
	       "identity_id", "refresh_token"),
	COLUMN(SECRET_BIND_PASSWORD, "bind password of directory", "directory", "issuer_id",
	       "bind_password"),
	COLUMN(SECRET_WEBHOOK, "secret of webhook", "hook", "id", "secret"),
	COLUMN(SECRET_WEBHOOK_URL, "URL of webhook", "hook", "id", "secret_url"),
	COLUMN(SECRET_REMOTE_PASSWORD, "password of remote", "remote", "id", "password"),
	COLUMN(SECRET_TWO_FACTOR, "two-factor secret of account", "two_factor", "account_id",
	       "secret"),
	COLUMN(SECRET_GITHUB_APP_KEY, "GitHub App key of issuer", "github_app", "issuer_id",
	       "private_key"),
};

struct scan {
	struct metadb *db;
	struct keyring ring;
	const struct secret_key *key;
	bool rewrite;
	struct secrets_scan *result;
};

struct secret_row {
	int64_t id;
	const char *stored;
};

static void read_row(void *out, struct pg_rows *r, int row)
{
	*(struct secret_row *)out = (struct secret_row){pg_int(r, row, 0), pg_text(r, row, 1)};
}

static int await_convert(const struct scan *s, struct arena *a, const struct secret_column *c,
			 const struct secret_row *row)
{
	struct secrets_scan *result = s->result;
	const char *secret;

	if (secret_decode(a, &s->ring, c->purpose, row->stored, &secret) < 0) {
		if (result->unreadable < SECRETS_LISTED_MAX) {
			snprintf(result->listed[result->unreadable], sizeof(result->listed[0]),
				 "%s %lld", c->label, (long long)row->id);
			if (strcmp(c->purpose, SECRET_TWO_FACTOR) == 0)
				result->accounts[result->unreadable] = row->id;
		}
		result->unreadable++;
		return 0;
	}
	result->pending++;
	if (!s->rewrite)
		return 0;
	secret = secret_encode(a, s->key, c->purpose, secret);
	return await_db_exec(s->db,
			     DB_QUERY(PG_WRITE, c->update, row->id, row->stored, secret));
}

static int await_scan_column(const struct scan *s, const struct secret_column *c)
{
	const char *key_id = s->key != NULL ? s->key->id : "";
	int64_t after = 0;
	int count, rc;

	do {
		struct arena *a = arena_new();
		const struct secret_row *rows =
			await_db_rows(s->db, a, DB_QUERY(PG_READ, c->select, after, key_id),
				      read_row, sizeof(*rows), &count);

		rc = count < 0 ? count : 0;
		for (int i = 0; i < count && rc == 0; i++) {
			rc = await_convert(s, a, c, &rows[i]);
			after = rows[i].id;
		}
		arena_free(a);
	} while (rc == 0 && count > 0);
	return rc;
}

int await_secrets_scan(struct metadb *db, enum secrets_action action, struct secrets_scan *out)
{
	struct arena *a = arena_new();
	struct scan s = {.db = db, .result = out};
	int rc;

	*out = (struct secrets_scan){};
	secrets_load_keys(a, &s.ring);
	rc = await_secrets_active_key(db, a, &s.ring, &s.key);
	s.rewrite = action == (s.key != NULL ? SECRETS_ENCRYPT : SECRETS_DECRYPT);
	for (size_t i = 0; rc == 0 && i < countof(columns); i++)
		rc = await_scan_column(&s, &columns[i]);
	arena_free(a);
	return rc;
}
