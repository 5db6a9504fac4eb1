/* Users, organizations and members: wrappers of the SQL functions of
 * identity/accounts.sql. */
#include "metadb/accounts/accounts.h"

#include "metadb/core/metadb_private.h"

/* The order of the members is that of ACCOUNT_ROW(). */
struct account account_of(const json_t *value)
{
	return (struct account){
		.id = json_integer_value(json_array_get(value, 0)),
		.kind = (enum account_kind)json_integer_value(json_array_get(value, 1)),
		.login = json_string_value(json_array_get(value, 2)),
		.site_admin = json_is_true(json_array_get(value, 3)),
		.description = json_string_value(json_array_get(value, 4)),
	};
}

static int await_account(struct metadb *db, struct arena *a, const struct db_query *q,
			 struct account *out)
{
	json_t *row;
	int rc = await_db_object(db, a, q, &row);

	if (rc < 0)
		return rc;
	*out = account_of(json_object_get(row, ":account"));
	out->base_role = (int)row_int(row, "rules.default_repository_permission:role_name");
	out->sso_required = row_bool(row, "rules.sso_required");
	out->suspended = !json_is_null(json_object_get(row, "suspended_at"));
	out->row = row;
	return 0;
}

int await_account_by_login(struct metadb *db, struct arena *a, const char *login,
			   struct account *out)
{
	return await_account(db, a,
			     DB_READ("SELECT " ACCOUNT_COLUMNS " FROM account a "
				     "WHERE login = $1 AND deleted_at IS NULL",
				     login),
			     out);
}

int await_account_by_id(struct metadb *db, struct arena *a, int64_t id, struct account *out)
{
	return await_account(db, a,
			     DB_READ("SELECT " ACCOUNT_COLUMNS " FROM account a "
				     "WHERE id = $1 AND deleted_at IS NULL",
				     id),
			     out);
}

int await_user_make(struct metadb *db, struct arena *a, const struct actor *who,
		    const struct user_new *wanted, struct account *out)
{
	static const int answer[] = {0, ERR_CONFLICT, EMAIL_TAKEN};
	int rc = await_db_status(db,
				 DB_WRITE("SELECT user_make(" ACTOR_SQL ", $5, $6, $7, $8)",
					  who, wanted->login, wanted->email, wanted->name,
					  wanted->suspended),
				 answer, 3);

	return rc != 0 ? rc : await_account_by_login(db, a, wanted->login, out);
}

int await_user_create(struct metadb *db, struct arena *a, const struct actor *who,
		      const char *login, const char *email, const char *name,
		      struct account *out)
{
	struct user_new wanted = {.login = login, .email = email, .name = name};

	return await_user_make(db, a, who, &wanted, out);
}

int await_organization_create(struct metadb *db, struct arena *a, const struct actor *who,
			      const char *login, const char *name, const char *admin_login,
			      struct account *out)
{
	static const int answer[] = {0, ERR_CONFLICT, ERR_NOT_FOUND};
	int rc = await_db_status(db,
				 DB_WRITE("SELECT status FROM organization_create(" ACTOR_SQL
					  ", $5, $6, $7)",
					  who, login, name, admin_login),
				 answer, 3);

	return rc < 0 ? rc : await_account_by_login(db, a, login, out);
}

int await_site_admin_ensure(struct metadb *db, struct arena *a, const char *login,
			    struct account *out)
{
	int rc = await_db_yes(db, DB_WRITE("SELECT site_admin_ensure($1) IS NOT NULL", login),
			      ERR_CONFLICT);

	return rc < 0 ? rc : await_account_by_login(db, a, login, out);
}

static const int membership_results[] = {0, ERR_NOT_FOUND, ERR_CONFLICT, ERR_DENIED};

int await_membership_set(struct metadb *db, const struct actor *who, int64_t organization,
			 int64_t user, enum membership role)
{
	const struct db_query *note =
		DB_WRITE("UPDATE membership SET followed = true WHERE organization_id = $1 "
			 "AND account_id = $2 AND NOT followed",
			 organization, user);

	return await_db_status_then(db,
				    DB_WRITE("SELECT membership_set(" ACTOR_SQL ", $5, $6, $7)",
					     who, organization, user, db_int2(role)),
				    if_follows(who, note), membership_results, 4);
}

int await_outside_collaborator_convert(struct metadb *db, const struct actor *who,
				       int64_t organization, int64_t user)
{
	return await_db_status(db,
			       DB_WRITE("SELECT outsider_make(" ACTOR_SQL ", $5, $6)", who,
					organization, user),
			       membership_results, 4);
}

int await_outside_collaborator_remove(struct metadb *db, const struct actor *who,
				      int64_t organization, int64_t user)
{
	return await_db_status(
		db,
		DB_WRITE("SELECT outsider_end(" ACTOR_SQL ", $5, $6)", who, organization, user),
		membership_results, 4);
}

int await_membership_get(struct metadb *db, int64_t organization, int64_t user,
			 enum membership *out)
{
	int rc = await_db_count(
		db, DB_READ("SELECT role FROM membership WHERE organization_id = $1 "
			    "AND account_id = $2",
			    organization, user));

	*out = rc < 0 ? MEMBERSHIP_NONE : (enum membership)rc;
	return rc < 0 && rc != ERR_NOT_FOUND ? rc : 0;
}
