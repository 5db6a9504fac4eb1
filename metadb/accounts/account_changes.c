/* Each function is one call of an SQL function of identity/accounts.sql. */
#include "metadb/accounts/account_changes.h"

#include "metadb/core/metadb_private.h"

static const int results[] = {0, ERR_NOT_FOUND, ERR_DENIED, ERR_CONFLICT, ERR_SYNTAX};

int await_user_suspend(struct metadb *db, const struct actor *who, int64_t user, bool suspended,
		       const char *why)
{
	return await_db_status(db,
			       DB_WRITE("SELECT user_suspend(" ACTOR_SQL ", $5, $6, $7)", who,
					user, suspended, why),
			       results, 3);
}

int await_site_admin_set(struct metadb *db, const struct actor *who, int64_t user, bool wanted)
{
	return await_db_status(
		db, DB_WRITE("SELECT site_admin_set(" ACTOR_SQL ", $5, $6)", who, user, wanted),
		results, 3);
}

int await_auditor_set(struct metadb *db, const struct actor *who, int64_t user, bool wanted,
		      bool direct)
{
	return await_db_status(db,
			       DB_WRITE("SELECT auditor_set(" ACTOR_SQL ", $5, $6, $7)", who,
					user, wanted, direct),
			       results, 3);
}

int await_organization_delete(struct metadb *db, const struct actor *who, int64_t organization,
			      bool force)
{
	return await_db_status(db,
			       DB_WRITE("SELECT organization_delete(" ACTOR_SQL ", $5, $6)",
					who, organization, force),
			       results, 3);
}

int await_profile_set(struct metadb *db, const struct actor *who, int64_t account,
		      const json_t *changes)
{
	static const int answer[] = {0, ERR_NOT_FOUND, EMAIL_TAKEN};

	return await_db_status(db,
			       DB_WRITE("SELECT profile_edit(" ACTOR_SQL ", $5, $6::jsonb)",
					who, account, changes),
			       answer, 3);
}

int await_account_rename(struct metadb *db, const struct actor *who, int64_t account,
			 const char *login)
{
	static const int answer[] = {0, ERR_NOT_FOUND, ERR_CONFLICT};

	return await_db_status(
		db,
		DB_WRITE("SELECT account_rename(" ACTOR_SQL ", $5, $6)", who, account, login),
		answer, 3);
}

int await_user_rename(struct metadb *db, const struct actor *who, int64_t user,
		      const char *login, const char *email)
{
	static const int outcomes[] = {0, ERR_NOT_FOUND, ERR_CONFLICT, EMAIL_TAKEN};

	return await_db_status(db,
			       DB_WRITE("SELECT user_rename(" ACTOR_SQL ", $5, $6, $7)", who,
					user, login, email),
			       outcomes, 4);
}

int await_login_retired(struct metadb *db, const char *login)
{
	return await_db_bool(db, DB_READ("SELECT EXISTS (SELECT FROM public_login l "
					 "JOIN account a ON a.id = l.account_id "
					 "WHERE l.login = $1 AND a.deleted_at IS NOT NULL)",
					 login));
}

int await_login_release(struct metadb *db, struct arena *a, const struct actor *who,
			const char *login, json_t **out)
{
	return await_db_object(
		db, a, DB_WRITE("SELECT * FROM login_release(" ACTOR_SQL ", $5)", who, login),
		out);
}

int await_user_delete(struct metadb *db, struct arena *a, const struct actor *who, int64_t user,
		      bool force, const char **sole)
{
	json_t *row;
	int64_t status;
	int rc = await_db_object(db, a,
				 DB_WRITE("SELECT status, sole FROM user_delete(" ACTOR_SQL
					  ", $5, $6)",
					  who, user, force),
				 &row);

	if (rc < 0)
		return rc;
	status = row_int(row, "status");
	*sole = row_text(row, "sole");
	return status < 0 || status > 3 ? ERR_PROTOCOL : results[status];
}

int await_organization_set(struct metadb *db, const struct actor *who, int64_t organization,
			   const json_t *changes)
{
	return await_db_status(db,
			       DB_WRITE("SELECT organization_edit(" ACTOR_SQL
					", $5, $6::jsonb)",
					who, organization, changes),
			       results, 5);
}
