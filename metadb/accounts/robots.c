/* Robots are rows of account with kind 3; identity/organizations.sql has the SQL
 * functions that change them.
 */
#include "metadb/accounts/robots.h"

#include "metadb/core/metadb_private.h"

/* Of the robot `a`. */
#define ROBOT_COLUMNS                                                                        \
	"a.id, split_part(a.login, '+', 2) AS name, a.login, 'Bot' AS type, a.description, " \
	"a.creators = 1 AS may_create_packages, " ROBOT_PATH " AS \"url:url\", " ROBOT_PATH  \
	" || '/tokens' AS \"tokens_url:url\", a.created_at, a.updated_at, "                  \
	"robot_access(a) AS access"
#define ROBOTS_OF "FROM account a WHERE a.organization_id = $1 AND a.deleted_at IS NULL"

int await_robot_list(struct metadb *db, struct arena *a, int64_t organization, int64_t skip,
		     int64_t max, struct db_page *out)
{
	return await_db_page(db, a,
			     DB_READ("SELECT " ROBOT_COLUMNS " " ROBOTS_OF
				     " ORDER BY a.login LIMIT $2 OFFSET $3",
				     organization, max, skip),
			     DB_READ("SELECT count(*) " ROBOTS_OF, organization), out);
}

int await_robot_find(struct metadb *db, struct arena *a, int64_t organization, const char *name,
		     json_t **out)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT " ROBOT_COLUMNS " FROM account o JOIN account a "
			"ON a.login = o.login || '+' || $2 AND a.organization_id = o.id "
			"AND a.deleted_at IS NULL WHERE o.id = $1",
			organization, name),
		out);
}

int await_robot_set(struct metadb *db, const struct actor *who, int64_t organization,
		    int64_t robot, const json_t *fields)
{
	return await_db_yes(db,
			    DB_WRITE("SELECT robot_set(" ACTOR_SQL
				     ", $5, $6, $7::jsonb) IS NOT NULL",
				     who, organization, db_id(robot), fields),
			    robot == 0 ? ERR_CONFLICT : ERR_NOT_FOUND);
}

int await_robot_delete(struct metadb *db, const struct actor *who, int64_t organization,
		       int64_t robot)
{
	return await_db_yes(db,
			    DB_WRITE("SELECT robot_delete(" ACTOR_SQL ", $5, $6)", who,
				     organization, robot),
			    ERR_NOT_FOUND);
}
