/* Reads directories, and changes them with the functions of identity/directories.sql.
 */
#include "metadb/credentials/directories.h"

#include "metadb/core/metadb_private.h"
#include "metadb/secrets/secrets.h"

#define JOIN_ISSUER \
	" d JOIN issuer i ON i.id = d.issuer_id JOIN directory_limit l ON l.issuer_id = i.id "
#define SELECT_CONFIG                                                                    \
	"SELECT d.issuer_id, d.kind, d.bind_dn, d.bind_password, d.ca_certificate, "     \
	"d.base_dn, d.user_filter, d.login_attribute, d.group_base_dn, d.group_filter, " \
	"d.sync_run, d.sync_error, i.url, i.enabled, l.shadow_grace_until > now() AS "   \
	"shadow_grace"
#define SELECT_OBJECT                                                                        \
	"SELECT i.id, i.url, d.kind, i.enabled, nullif(d.bind_dn, '') AS bind_dn, "          \
	"EXISTS (SELECT FROM account_identity n WHERE n.issuer_id = i.id OFFSET 0) "         \
	"AS has_identities, "                                                                \
	"d.bind_password <> '' AS has_bind_password, "                                       \
	"nullif(d.ca_certificate, '') AS ca_certificate, d.base_dn, d.user_filter, "         \
	"d.login_attribute, nullif(d.group_base_dn, '') AS group_base_dn, d.group_filter, "  \
	"d.link_by_username, d.sync_interval, l.renewal_limit, i.created_at, i.updated_at, " \
	"d.sync_pending AS \"sync.pending\", d.synced_at AS \"sync.completed_at\", "         \
	"d.sync_error AS \"sync.error\", "                                                   \
	"coalesce((d.sync_result -> 'users')::bigint, 0) AS \"sync.users\", "                \
	"coalesce((d.sync_result -> 'held')::bigint, 0) AS \"sync.held\", "                  \
	"coalesce(d.sync_result -> 'removals', '[]')::json AS \"sync.removals\", "           \
	"to_json(ARRAY(SELECT warning FROM directory_warnings(d))) AS \"sync.warnings\" "    \
	"FROM directory" JOIN_ISSUER

int await_directory_list(struct metadb *db, struct arena *a, int64_t skip, int64_t max,
			 struct db_page *out)
{
	return await_db_page(
		db, a, DB_READ(SELECT_OBJECT "ORDER BY i.id LIMIT $1 OFFSET $2", max, skip),
		DB_READ("SELECT count(*) FROM directory"), out);
}

int await_directory_get(struct metadb *db, struct arena *a, int64_t id, json_t **out)
{
	return await_db_object(db, a, DB_READ(SELECT_OBJECT "WHERE i.id = $1", id), out);
}

int await_directory_names(struct metadb *db, struct arena *a, bool with_urls, json_t **out)
{
	return await_db_objects(db, a,
				DB_READ("SELECT CASE WHEN $1 THEN i.url END AS issuer "
					"FROM directory" JOIN_ISSUER
					"WHERE i.enabled ORDER BY i.id",
					with_urls),
				out);
}

int await_directory_store(struct metadb *db, struct arena *a, const struct actor *who,
			  json_t *fields, int64_t *id)
{
	const char *password = json_string_value(json_object_get(fields, "bind_password"));
	int rc = await_secret_encrypt(db, a, SECRET_BIND_PASSWORD, &password);

	if (rc < 0)
		return rc;
	if (password != NULL)
		json_object_set_new(fields, "bind_password", json_string(password));
	return await_db_created(db,
				DB_WRITE("SELECT * FROM directory_store(" ACTOR_SQL
					 ", $5, $6::jsonb)",
					 who, db_id(*id), fields),
				DIRECTORY_PASSWORD_NEEDED + 1, id);
}

int await_directory_configs(struct metadb *db, struct arena *a, int64_t account_id,
			    json_t **out)
{
	return await_db_objects(
		db, a,
		DB_READ(SELECT_CONFIG
			", n.subject FROM directory" JOIN_ISSUER
			"LEFT JOIN LATERAL (SELECT subject FROM account_identity "
			"WHERE account_id = $1 AND issuer_id = i.id ORDER BY id DESC "
			"LIMIT 1) n ON true "
			"WHERE i.enabled AND ($1 = 0 OR n.subject IS NOT NULL) "
			"ORDER BY i.id",
			account_id),
		out);
}

int await_directory_config(struct metadb *db, struct arena *a, int64_t id, json_t **out)
{
	return await_db_object(
		db, a,
		DB_READ(SELECT_CONFIG " FROM directory" JOIN_ISSUER "WHERE i.id = $1", id),
		out);
}

int directory_password(struct arena *a, const json_t *config, const char **out)
{
	*out = row_text(config, "bind_password");
	return secret_decrypt(a, SECRET_BIND_PASSWORD, out);
}

int await_directory_preview(struct metadb *db, struct arena *a, int64_t id, const json_t *user,
			    const char *login, json_t **out)
{
	/* A write, because it locks the account that it would link. */
	return await_db_object(
		db, a,
		DB_WRITE("SELECT * FROM directory_preview($1, "
			 "$2::jsonb ->> 'subject', $3, $2::jsonb -> 'groups'), "
			 "directory_login_reused($1, $2::jsonb ->> 'subject', $3) "
			 "username_reused, outside_name_differs((namespace_find($3)).id, "
			 "$2::jsonb ->> 'username') name_differs",
			 id, user, login),
		out);
}

int await_directory_authenticated(struct metadb *db, int64_t id, const char *subject)
{
	return await_db_exec(db,
			     DB_WRITE("SELECT directory_authenticated($1, $2)", id, subject));
}

int await_directory_login_reused(struct metadb *db, int64_t id, const char *subject,
				 const char *login)
{
	return await_db_bool(
		db, DB_READ("SELECT directory_login_reused($1, $2, $3)", id, subject, login));
}

int await_directory_sync_request(struct metadb *db, const struct actor *who, int64_t id,
				 int64_t removals)
{
	return await_db_yes(db,
			    DB_WRITE("SELECT directory_sync_request(" ACTOR_SQL
				     ", $5, CASE WHEN $6 >= 0 THEN $6::integer END)",
				     who, id, removals),
			    ERR_NOT_FOUND);
}

int await_directory_sync_claim(struct metadb *db, struct arena *a, int64_t keeper,
			       json_t **config)
{
	return await_db_object(db, a,
			       DB_WRITE(SELECT_CONFIG
					", coalesce(d.confirmed_removals, -1) AS removals "
					"FROM directory_sync_claim($1)" JOIN_ISSUER,
					keeper),
			       config);
}
