/* Wrappers of the SQL functions of identity/repositories.sql and repository_lists.sql.
 */
#include "metadb/accounts/repository_access.h"

#include "metadb/accounts/repository_row.h"
#include "metadb/core/metadb_private.h"

#define COLLABORATOR USER_ROW("a") " AS \":user\", l.role AS \":repository_role\", " DIRECT_ROLE
#define DIRECT_ROLE                                                          \
	"(SELECT g.role FROM repository_grant g WHERE g.repository_id = $1 " \
	"AND g.account_id = l.id) AS \"direct_role:role_name\""

int await_collaborator_list(struct metadb *db, struct arena *a, int64_t repository,
			    enum collaborator_kind among, enum repository_role least,
			    const struct list_part *part, struct db_page *out)
{
	int rc = await_db_page(
		db, a,
		DB_READ("SELECT " COLLABORATOR " FROM list_collaborators($1, $2, $3, $4, $5) "
			"WITH ORDINALITY AS l(id, role, ord) "
			"JOIN account a ON a.id = l.id ORDER BY l.ord",
			repository, (int32_t)among, db_int2(least), part->limit + 1,
			part->offset),
		DB_READ("SELECT collaborators_at_most($1, $2)", repository, (int32_t)among),
		out);

	list_trim(part, out);
	return rc;
}

static int await_role(struct metadb *db, const struct db_query *q, enum repository_role *out)
{
	int rc = await_db_status(db, q, NULL, REPOSITORY_ADMIN + 1);

	*out = rc < 0 ? REPOSITORY_NONE : (enum repository_role)rc;
	return rc < 0 ? rc : 0;
}

int await_repository_role(struct metadb *db, int64_t person, int64_t repository,
			  enum repository_role *out)
{
	return await_role(db, DB_READ("SELECT repository_role($1, $2)", person, repository),
			  out);
}

int await_team_repository_role(struct metadb *db, int64_t team, int64_t repository,
			       enum repository_role *out)
{
	return await_role(db, DB_READ("SELECT team_repository_role($1, $2)", team, repository),
			  out);
}

int await_collaborator_set(struct metadb *db, const struct actor *who, int64_t repository,
			   const char *login, enum repository_role role)
{
	const struct db_query *note =
		DB_WRITE("UPDATE repository_grant SET followed = true "
			 "WHERE repository_id = $1 AND NOT followed AND account_id = "
			 "(SELECT a.id FROM account a WHERE a.login = $2 "
			 "AND a.deleted_at IS NULL)",
			 repository, login);

	return await_db_status_then(db,
				    DB_WRITE("SELECT repository_grant_set(" ACTOR_SQL
					     ", $5, $6, $7)",
					     who, repository, login, db_int2(role)),
				    if_follows(who, note), NULL, REPOSITORY_REFUSALS);
}

int await_repository_team_set(struct metadb *db, const struct actor *who, int64_t repository,
			      int64_t team, enum repository_role role)
{
	const struct db_query *note =
		DB_WRITE("UPDATE repository_team SET followed = true WHERE repository_id = $1 "
			 "AND team_id = $2 AND NOT followed",
			 repository, team);

	return await_db_status_then(db,
				    DB_WRITE("SELECT repository_team_set(" ACTOR_SQL
					     ", $5, $6, $7)",
					     who, repository, team, db_int2(role)),
				    if_follows(who, note), NULL, REPOSITORY_REFUSALS);
}

int await_team_repository_list(struct metadb *db, struct arena *a, int64_t person, bool scoped,
			       int64_t team, const struct list_part *part, struct db_page *out)
{
	int rc = await_db_page(
		db, a,
		DB_READ("SELECT " REPOSITORY_COLUMNS ", l.role AS _role "
			"FROM list_team_repositories($1, $2, $3, $4, $5) "
			"WITH ORDINALITY AS l(id, role, ord) "
			"JOIN repository r ON r.id = l.id "
			"JOIN account o ON o.id = r.owner_id ORDER BY l.ord",
			person, scoped, team, part->limit + 1, part->offset),
		DB_READ("SELECT count(*) FROM list_team_repositories($1, $2, $3, NULL, 0)",
			person, scoped, team),
		out);

	list_trim(part, out);
	return rc;
}
