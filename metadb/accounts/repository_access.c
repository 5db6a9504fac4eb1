/* Wrappers of the SQL functions of schema/functions/repositories.sql and repository_lists.sql.
 */
#include "metadb/accounts/repository_access.h"

#include <string.h>

#include "metadb/accounts/repository_row.h"
#include "metadb/core/metadb_private.h"

#define COLLABORATOR USER_ROW("a") " AS \":user\", l.role AS \":repository_role\""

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

/* Runs the one statement, which answers a role. */
static int await_role(struct pg_tx *tx, enum repository_role *out)
{
	int rc = await_pg_tx(tx);
	int64_t role;

	*out = REPOSITORY_NONE;
	if (rc < 0)
		return rc;
	role = pg_int(pg_tx_rows(tx, 0), 0, 0);
	if (role < REPOSITORY_NONE || role > REPOSITORY_ADMIN)
		return ERR_PROTOCOL;
	*out = (enum repository_role)role;
	return pg_tx_error(tx);
}

int await_repository_role(struct metadb *db, int64_t person, int64_t repository,
			  enum repository_role *out)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT repository_role($1, $2)");
	int rc;

	pg_bind_int8(s, person);
	pg_bind_int8(s, repository);
	rc = await_role(tx, out);
	arena_free(a);
	return rc;
}

int await_team_repository_role(struct metadb *db, int64_t team, int64_t repository,
			       enum repository_role *out)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT team_repository_role($1, $2)");
	int rc;

	pg_bind_int8(s, team);
	pg_bind_int8(s, repository);
	rc = await_role(tx, out);
	arena_free(a);
	return rc;
}

int await_collaborator_set(struct metadb *db, const struct actor *who, int64_t repository,
			   const char *login, enum repository_role role)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s;
	int rc;

	s = pg_tx_add(tx, "SELECT repository_grant_set(" ACTOR_SQL ", $5, $6, $7)");
	pg_bind_actor(s, who);
	pg_bind_int8(s, repository);
	pg_bind_text(s, login);
	pg_bind_int2(s, role);
	if (who != NULL && who->follows) {
		s = pg_tx_add(tx, "UPDATE repository_grant SET followed = true "
				  "WHERE repository_id = $1 AND NOT followed AND account_id = "
				  "(SELECT a.id FROM account a WHERE a.login = $2 "
				  "AND a.deleted_at IS NULL)");
		pg_bind_int8(s, repository);
		pg_bind_text(s, login);
	}
	rc = await_refusal(tx);
	arena_free(a);
	return rc;
}

int await_repository_team_set(struct metadb *db, const struct actor *who, int64_t repository,
			      int64_t team, enum repository_role role)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s;
	int rc;

	s = pg_tx_add(tx, "SELECT repository_team_set(" ACTOR_SQL ", $5, $6, $7)");
	pg_bind_actor(s, who);
	pg_bind_int8(s, repository);
	pg_bind_int8(s, team);
	pg_bind_int2(s, role);
	pg_note_followed(tx, who,
			 "UPDATE repository_team SET followed = true WHERE repository_id = $1 "
			 "AND team_id = $2 AND NOT followed",
			 repository, team);
	rc = await_refusal(tx);
	arena_free(a);
	return rc;
}

int await_team_repository_list(struct metadb *db, struct arena *a, int64_t person, bool scoped,
			       int64_t team, const struct list_part *part,
			       struct repository_list *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s;

	s = pg_tx_add(tx, "SELECT " REPOSITORY_COLUMNS
			  ", l.role FROM list_team_repositories($1, $2, $3, $4, $5) "
			  "WITH ORDINALITY AS l(id, role, ord) "
			  "JOIN repository r ON r.id = l.id "
			  "JOIN account o ON o.id = r.owner_id ORDER BY l.ord");
	pg_bind_int8(s, person);
	pg_bind_bool(s, scoped);
	pg_bind_int8(s, team);
	pg_bind_int8(s, part->limit + 1);
	pg_bind_int8(s, part->offset);
	s = pg_tx_add(tx, "SELECT count(*) FROM list_team_repositories($1, $2, $3, NULL, 0)");
	pg_bind_int8(s, person);
	pg_bind_bool(s, scoped);
	pg_bind_int8(s, team);
	return await_repository_list_tx(tx, a, part, out);
}
