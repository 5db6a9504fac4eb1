/* Reads issuers, and changes them with the SQL functions of schema/functions/identities.sql. */
#include "metadb/credentials/issuers.h"

#include "metadb/core/metadb_private.h"

#define ISSUER_COLUMNS                                                                   \
	"id, '/api/v3/admin/issuers/' || id AS \"url:url\", url AS issuer, audience, "   \
	"nullif(jwks_url, '') AS jwks_url, nullif(jwks, '')::json AS jwks, "             \
	"(SELECT json_agg(name ORDER BY mask) FROM (VALUES (1, 'RS256'), (2, 'ES256'), " \
	"(4, 'EdDSA')) a(mask, name) WHERE algorithms & mask <> 0) AS algorithms, "      \
	"rules::json, enabled, created_at, updated_at, version AS _version"
#define VERIFIER_SQL                                                                     \
	"SELECT id, url, audience, jwks_url, jwks, algorithms, rules, enabled, version " \
	"FROM issuer WHERE "

static void read_issuer(void *out, struct pg_rows *r, int row)
{
	*(struct issuer *)out = (struct issuer){
		.id = pg_int(r, row, 0),
		.url = pg_text(r, row, 1),
		.audience = pg_text(r, row, 2),
		.jwks_url = pg_text(r, row, 3),
		.jwks = pg_text(r, row, 4),
		.algorithms = (unsigned)pg_int(r, row, 5),
		.rules = pg_text(r, row, 6),
		.enabled = pg_bool(r, row, 7),
		.version = pg_int(r, row, 8),
	};
}

int await_issuer_find(struct metadb *db, struct arena *a, int64_t id, const char *url,
		      struct issuer *out)
{
	return await_db_row(db, a,
			    id != 0 ? DB_READ(VERIFIER_SQL "id = $1", id)
				    : DB_READ(VERIFIER_SQL "url = $1", url),
			    read_issuer, out);
}

int await_issuer_list(struct metadb *db, struct arena *a, int64_t skip, int64_t max,
		      struct db_page *out)
{
	return await_db_page(db, a,
			     DB_READ("SELECT " ISSUER_COLUMNS
				     " FROM issuer ORDER BY url LIMIT $1 OFFSET $2",
				     max, skip),
			     DB_READ("SELECT count(*) FROM issuer"), out);
}

int await_issuer_get(struct metadb *db, struct arena *a, int64_t id, json_t **out)
{
	return await_db_object(
		db, a, DB_READ("SELECT " ISSUER_COLUMNS " FROM issuer WHERE id = $1", id), out);
}

int await_issuer_create(struct metadb *db, const struct actor *who, const json_t *fields,
			int64_t *id)
{
	int rc = await_db_int64(
		db, DB_WRITE("SELECT issuer_add(" ACTOR_SQL ", $5::jsonb)", who, fields), id);

	return rc == 0 && *id == 0 ? ERR_CONFLICT : rc;
}

int await_issuer_change(struct metadb *db, const struct actor *who, int64_t id, int64_t version,
			const json_t *fields)
{
	static const int answer[] = {0, ERR_NOT_FOUND, ERR_CONFLICT};

	return await_db_status(db,
			       DB_WRITE("SELECT issuer_update(" ACTOR_SQL
					", $5, $6, $7::jsonb)",
					who, id, version, fields),
			       answer, 3);
}

int await_issuer_delete(struct metadb *db, const struct actor *who, int64_t id)
{
	return await_db_yes(db, DB_WRITE("SELECT issuer_delete(" ACTOR_SQL ", $5)", who, id),
			    ERR_NOT_FOUND);
}
