/* Reads the table package_role. identity/package_roles.sql changes it. */
#include "metadb/packages/package_roles.h"

#include "metadb/core/metadb_private.h"

#define SELECT_ROLES                                                                \
	"SELECT r.id, (SELECT t.slug FROM team t WHERE t.id = r.team_id) AS team, " \
	"(SELECT t.name FROM team t WHERE t.id = r.team_id) AS team_name, "         \
	"(SELECT a.login FROM account a WHERE a.id = r.robot_id) AS robot, "        \
	"r.role AS \"role:package_role\", r.pattern, r.created_at"
#define OF_ORGANIZATION " FROM package_role r WHERE r.organization_id = $1"
#define OF_PACKAGE                                                                   \
	" FROM package p JOIN package_role r ON r.organization_id = p.namespace_id " \
	"WHERE p.id = $1 AND p.name LIKE glob_like(r.pattern)"
#define PAGE " ORDER BY r.id LIMIT $2 OFFSET $3"

int await_package_role_set(struct metadb *db, const struct actor *who, int64_t organization,
			   const struct package_role *role, int64_t *id)
{
	return await_db_created(db,
				DB_WRITE("SELECT * FROM package_role_set(" ACTOR_SQL
					 ", $5, $6, $7, $8, $9, $10)",
					 who, organization, role->team, role->robot,
					 role->pattern, db_int2(role->role), PACKAGE_ROLES_MAX),
				PACKAGE_ROLE_RESULTS, id);
}

int await_package_role_delete(struct metadb *db, const struct actor *who, int64_t organization,
			      int64_t id)
{
	return await_db_yes(db,
			    DB_WRITE("SELECT package_role_delete(" ACTOR_SQL ", $5, $6)", who,
				     organization, id),
			    ERR_NOT_FOUND);
}

int await_package_role_find(struct metadb *db, struct arena *a, int64_t id, json_t **out)
{
	return await_db_object(
		db, a, DB_READ(SELECT_ROLES " FROM package_role r WHERE r.id = $1", id), out);
}

int await_package_role_list(struct metadb *db, struct arena *a, int64_t organization,
			    struct package_part part, struct db_page *out)
{
	return await_db_page(db, a,
			     DB_READ(SELECT_ROLES OF_ORGANIZATION PAGE, organization,
				     part.limit, part.offset),
			     DB_READ("SELECT count(*)" OF_ORGANIZATION, organization), out);
}

int await_package_roles_matching(struct metadb *db, struct arena *a, int64_t package_id,
				 struct package_part part, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ(SELECT_ROLES OF_PACKAGE PAGE, package_id, part.limit, part.offset),
		DB_READ("SELECT count(*)" OF_PACKAGE, package_id), out);
}

int await_package_roles_of_team(struct metadb *db, struct arena *a, int64_t team,
				int64_t viewer, json_t **rows)
{
	return await_db_objects(
		db, a,
		DB_READ(SELECT_ROLES
			" FROM team_path w JOIN package_role r "
			"ON r.team_id = w.ancestor_id WHERE w.team_id = $1 AND ($2 = 0 "
			"OR r.team_id IN (SELECT h.team_id FROM held_roles($2) h)) "
			"ORDER BY r.id",
			team, viewer),
		rows);
}
