/* Reads issuers, and changes them with the SQL functions of identity/identities.sql. */
#include "metadb/credentials/issuers.h"

#include "metadb/core/metadb_private.h"
#include "proto/json/json_arena.h"

#define ISSUER_COLUMNS                                                                    \
	"id, '/api/v3/admin/issuers/' || id AS \"url:url\", url AS issuer, audience, "    \
	"nullif(jwks_url, '') AS jwks_url, nullif(jwks, '')::json AS jwks, "              \
	"(SELECT json_agg(name ORDER BY mask) FROM (VALUES (1, 'RS256'), (2, 'ES256'), "  \
	"(4, 'EdDSA')) a(mask, name) WHERE algorithms & mask <> 0) AS algorithms, "       \
	"EXISTS (SELECT FROM account_identity n WHERE n.issuer_id = issuer.id OFFSET 0) " \
	"AS has_identities, "                                                             \
	"(SELECT coalesce(json_agg(to_jsonb(h) - 'differs'), '[]') "                      \
	"FROM issuer_hidden_rules(id) h) AS hidden_rules, "                               \
	"issuer_rules(id) AS rules, enabled, created_at, updated_at, version AS _version"
/* Directories and the connection to GitHub are issuers too, but have their own routes. */
#define FROM_PROVIDERS \
	" FROM issuer WHERE url !~ '^ldap' AND id NOT IN (SELECT issuer_id FROM github_app)"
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
				    : DB_READ(VERIFIER_SQL "id = identity_issuer($1)", url),
			    read_issuer, out);
}

int await_issuers_for(struct metadb *db, struct arena *a, const char *url,
		      const json_t *audiences, const struct issuer **out)
{
	json_t *list = arena_own_json(a, json_array());
	int rc;

	if (json_is_array(audiences))
		json_array_extend(list, (json_t *)audiences);
	else
		json_array_append(list, (json_t *)audiences);
	*out = await_db_rows(db, a,
			     DB_READ(VERIFIER_SQL
				     "url = $1 AND enabled AND $2::jsonb ? audience "
				     "ORDER BY id LIMIT 4",
				     url, list),
			     read_issuer, sizeof(**out), &rc);
	return rc;
}

int await_issuer_robot_rules(struct metadb *db, struct arena *a, int64_t id, json_t **out)
{
	return await_db_objects(
		db, a,
		DB_READ("SELECT match, token_id, account_id FROM robot_rules_of($1) "
			"ORDER BY ordinal",
			id),
		out);
}

int await_issuer_open_rule(struct metadb *db, const char *url, const json_t *rules,
			   int64_t issuer_id)
{
	return await_db_count(
		db,
		DB_READ("SELECT coalesce(min(rule), 0) FROM issuer_open_rules($1, $2::jsonb) "
			"WHERE body NOT IN "
			"(SELECT jsonb_array_elements(issuer_rules($3)::jsonb))",
			url, rules, issuer_id));
}

int await_issuer_list(struct metadb *db, struct arena *a, int64_t skip, int64_t max,
		      struct db_page *out)
{
	return await_db_page(db, a,
			     DB_READ("SELECT " ISSUER_COLUMNS FROM_PROVIDERS
				     " ORDER BY url, audience LIMIT $1 OFFSET $2",
				     max, skip),
			     DB_READ("SELECT count(*)" FROM_PROVIDERS), out);
}

int await_issuer_get(struct metadb *db, struct arena *a, int64_t id, json_t **out)
{
	return await_db_object(
		db, a, DB_READ("SELECT " ISSUER_COLUMNS FROM_PROVIDERS " AND id = $1", id),
		out);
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
	static const int answer[] = {0,		 ERR_NOT_FOUND, ERR_PRECONDITION, ERR_CONFLICT,
				     ERR_DENIED, -EEXIST};

	return await_db_status(db,
			       DB_WRITE("SELECT issuer_update(" ACTOR_SQL
					", $5, $6, $7::jsonb)",
					who, id, version, fields),
			       answer, countof(answer));
}

int await_issuer_delete(struct metadb *db, const struct actor *who, int64_t id)
{
	return await_db_yes(db, DB_WRITE("SELECT issuer_delete(" ACTOR_SQL ", $5)", who, id),
			    ERR_NOT_FOUND);
}
