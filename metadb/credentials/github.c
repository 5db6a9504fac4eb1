/* Reads the connection to GitHub, and wraps identity/github_connection.sql. */
#include "metadb/credentials/github.h"

#include "metadb/core/metadb_private.h"
#include "metadb/secrets/secrets.h"

int await_github_get(struct metadb *db, struct arena *a, json_t **out)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT regexp_replace(i.url, '/login/oauth$', '') AS url, g.api_url, "
			"i.url AS issuer, g.app_id, s.client_id, true AS has_client_secret, "
			"true AS has_private_key, s.client_secret AS _client_secret, "
			"g.private_key AS _private_key, coalesce(o.list, '[]') AS "
			"organizations, coalesce(o.logins, '{}') AS local_names, "
			"'/login/oidc/' || i.id AS \"login_url:url\", "
			"g.enterprise, s.renewal_limit, "
			"s.updated_at FROM github_app g JOIN issuer_sign_in s USING "
			"(issuer_id) JOIN issuer i ON i.id = g.issuer_id, (SELECT "
			"json_agg(json_build_object('name', c.name, 'id', c.github_id) ORDER "
			"BY c.name), json_object_agg(c.name, l.login) FROM "
			"github_organization c JOIN account l ON l.id = "
			"c.organization_id AND l.deleted_at IS NULL) o (list, logins)"),
		out);
}

int await_github_ci_owners(struct metadb *db, struct arena *a, const char *issuer, json_t **out)
{
	return await_db_objects(db, a,
				DB_READ("SELECT c.name FROM github_organization c WHERE "
					"github_ci_registers(c, $1) ORDER BY c.name",
					issuer),
				out);
}

int await_github_job_owner(struct metadb *db, struct arena *a, const char *issuer,
			   const char *id, json_t **out)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT o.login, coalesce(g.original_name, g.name) AS original_name "
			"FROM github_organization g JOIN github_app x USING (issuer_id) "
			"JOIN account o ON o.id = g.organization_id AND o.deleted_at IS NULL "
			"WHERE g.github_id::text = $2 AND forge_host(x.api_url) = "
			"forge_host($1)",
			issuer, id),
		out);
}

int await_github_connect_warnings(struct metadb *db, struct arena *a,
				  const json_t *organizations, json_t **out)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT to_json(ARRAY(SELECT github_connect_warnings($1::jsonb))) AS "
			"warnings",
			organizations),
		out);
}

int await_github_connect(struct metadb *db, struct arena *a, const struct actor *who,
			 const json_t *fields, const char *secret, const char *key,
			 const char **unavailable)
{
	int rc = await_secret_encrypt(db, a, SECRET_CLIENT_SECRET, &secret);

	if (rc == 0)
		rc = await_secret_encrypt(db, a, SECRET_GITHUB_APP_KEY, &key);
	if (rc < 0)
		return rc;
	return await_db_text(db, a,
			     DB_WRITE("SELECT coalesce(github_connect(" ACTOR_SQL
				      ", $5::jsonb, $6, $7), '')",
				      who, fields, secret, key),
			     unavailable);
}

int await_github_disconnect(struct metadb *db, const struct actor *who)
{
	return await_db_yes(db, DB_WRITE("SELECT github_disconnect(" ACTOR_SQL ")", who),
			    ERR_NOT_FOUND);
}
