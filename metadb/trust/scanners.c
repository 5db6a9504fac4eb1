/* Registers and authenticates scanners, and reports the state of their queue. */
#include "metadb/trust/scanners.h"

#include <string.h>

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "metadb/credentials/token_text.h"
#include "proto/base/metrics.h"

constexpr int GAUGES_INTERVAL_MS = 5000;
constexpr int TOKEN_BODY_LEN = TOKEN_TEXT_LEN - TOKEN_PREFIX_LEN;

bool scanner_name_valid(const char *name)
{
	size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789._-");

	return len > 0 && len <= SCANNER_NAME_MAX && name[len] == '\0' &&
	       strchr("._-", name[0]) == NULL;
}

bool scanner_token_valid(const char *token)
{
	size_t prefix = strlen(SCANNER_TOKEN_PREFIX);

	return strncmp(token, SCANNER_TOKEN_PREFIX, prefix) == 0 &&
	       strspn(token + prefix, TOKEN_ALPHABET) == TOKEN_BODY_LEN &&
	       token[prefix + TOKEN_BODY_LEN] == '\0';
}

const char *scanner_token_generate(struct arena *a)
{
	char text[TOKEN_TEXT_LEN + 1];

	token_make(text);
	return arena_printf(a, SCANNER_TOKEN_PREFIX "%s", text + TOKEN_PREFIX_LEN);
}

static struct db_param hash_of(struct arena *a, const char *token)
{
	unsigned char *hash = arena_alloc(a, TOKEN_HASH_BYTES);

	token_hash(token, strlen(token), hash);
	return db_bytes(hash, TOKEN_HASH_BYTES);
}

struct registration {
	int result;
	int64_t id;
};

static void read_registration(void *out, struct pg_rows *r, int row)
{
	*(struct registration *)out =
		(struct registration){(int)pg_int(r, row, 0), pg_int(r, row, 1)};
}

int await_scanner_register(struct metadb *db, const struct actor *who, const char *name,
			   const char *token, bool replace, int64_t *id)
{
	struct arena *a = arena_new();
	struct db_param hash = hash_of(a, token);
	struct registration row = {};
	int rc = await_db_row(db, a,
			      DB_WRITE("SELECT * FROM scanner_register(" ACTOR_SQL
				       ", $5, $6, $7, $8)",
				       who, name, hash, replace, SCANNERS_MAX),
			      read_registration, &row);

	arena_free(a);
	*id = row.id;
	return rc < 0 ? rc : row.result;
}

int await_scanner_delete(struct metadb *db, const struct actor *who, int64_t id)
{
	int rc = await_db_bool(db,
			       DB_WRITE("SELECT scanner_delete(" ACTOR_SQL ", $5)", who, id));

	return rc < 0 ? rc : rc == 1 ? 0 : ERR_NOT_FOUND;
}

int await_scanner_list(struct metadb *db, struct arena *a, int64_t lease_ms, int64_t stale_ms,
		       const char **json)
{
	return await_db_text(db, a,
			     DB_READ("SELECT scanner_list($1 * interval '1 ms', "
				     "$2 * interval '1 ms')::text",
				     lease_ms, stale_ms),
			     json);
}

static void read_caller(void *out, struct pg_rows *r, int row)
{
	*(struct scanner_caller *)out = (struct scanner_caller){
		.id = pg_int(r, row, 0),
		.name = pg_text(r, row, 1),
		.mode = (enum registry_mode)pg_int(r, row, 2),
	};
}

int await_scanner_authenticate(struct metadb *db, struct arena *a, const char *token,
			       struct scanner_caller *out)
{
	struct db_param hash = hash_of(a, token);

	if (!scanner_token_valid(token))
		return ERR_NOT_FOUND;
	return await_db_row(db, a,
			    DB_READ("SELECT id, name, (SELECT mode FROM registry_mode) "
				    "FROM scanner WHERE token_hash = $1",
				    hash),
			    read_caller, out);
}

/* Without rows, it resets the gauges. */
static void set_gauges(void *, struct pg_rows *r, int row)
{
	static const enum metric gauges[] = {M_KEEPER_SCAN_OLDEST, M_KEEPER_SCAN_DATABASE_AGE,
					     M_KEEPER_SCANNER_SILENT, M_KEEPER_SCAN_JOBS};

	for (int i = 0; i < (int)(countof(gauges)); i++)
		metric_set(gauges[i], r != NULL ? pg_int(r, row, i) : 0);
}

int await_scan_gauges_update(struct metadb *db, bool any_scanner)
{
	static int64_t due_ms;
	struct arena *a;
	int rc;

	if (!any_scanner)
		set_gauges(NULL, NULL, 0);
	if (!any_scanner || clock_now_ms() < due_ms)
		return 0;
	due_ms = clock_now_ms() + GAUGES_INTERVAL_MS;
	a = arena_new();
	rc = await_db_row(db, a, DB_READ("SELECT * FROM scan_gauges()"), set_gauges, NULL);
	arena_free(a);
	return rc;
}
