/* Wrappers of the SQL functions of identity/sign_in_policy.sql. */
#include "metadb/credentials/sign_in_policy.h"

#include "metadb/core/metadb_private.h"
#include "proto/base/log.h"

int await_sign_in_policy_get(struct metadb *db, struct arena *a, json_t **out)
{
	return await_db_object(db, a, DB_READ("SELECT sign_in_policy_json() AS \":json\""),
			       out);
}

int await_sign_in_policy_set(struct metadb *db, struct arena *a, const struct actor *who,
			     const json_t *changes, const char **unknown)
{
	json_t *row;
	int rc = await_db_object(db, a,
				 DB_WRITE("SELECT status, unknown "
					  "FROM sign_in_policy_set(" ACTOR_SQL ", $5::jsonb)",
					  who, changes),
				 &row);

	if (rc < 0)
		return rc;
	*unknown = row_text(row, "unknown");
	return (int)row_int(row, "status");
}

int await_emergency_account_add(struct metadb *db, const char *login)
{
	return await_db_exec(db, DB_WRITE("SELECT emergency_account_add($1)", login));
}

int await_password_allowed(struct metadb *db, int64_t account_id)
{
	return await_db_bool(db, DB_READ("SELECT password_allowed($1)", account_id));
}

int await_strong_passwords_required(struct metadb *db)
{
	return await_db_bool(db, DB_READ("SELECT strong_passwords FROM sign_in_policy"));
}

int await_invitations_allowed(struct metadb *db)
{
	return await_db_bool(db, DB_READ("SELECT owner_invitations FROM sign_in_policy"));
}

static void await_audit(struct metadb *db, const struct db_query *q)
{
	int rc = await_db_exec(db, q);

	if (rc < 0)
		log_warn("cannot audit a failed sign-in", "why=\"%s\"", err_text(rc));
}

void await_password_failed(struct metadb *db, const struct actor *who, const char *login)
{
	await_audit(db, DB_WRITE("SELECT password_failed(" ACTOR_SQL ", $5)", who, login));
}

void await_provider_failed(struct metadb *db, const struct actor *who, int64_t issuer_id,
			   const char *subject, const char *reason)
{
	await_audit(db, DB_WRITE("SELECT sign_in_failed(" ACTOR_SQL ", NULL, $5, $6, $7)", who,
				 issuer_id, subject, reason));
}
