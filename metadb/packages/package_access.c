/* Each list is one transaction of two statements: the total, and the rows of the page. */
#include "metadb/packages/package_access.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "metadb/packages/package_rows.h"

#define GRANTEE USER_ROW("n") " AS \"user:user\""

int await_package_people(struct metadb *db, struct arena *a, int64_t package_id,
			 struct package_part part, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("SELECT " GRANTEE ", "
			"g.role AS \"role:package_role\", "
			"(g.approved OR grant_counts(p.namespace_id, p.visibility, n.id)) "
			"IS TRUE AS effective "
			"FROM package p JOIN package_grant g ON g.package_id = p.id "
			"JOIN account n ON n.id = g.account_id WHERE p.id = $1 "
			"AND n.deleted_at IS NULL ORDER BY g.account_id LIMIT $2 OFFSET $3",
			package_id, part.limit, part.offset),
		DB_READ("SELECT count(*) FROM package_grant g JOIN account n "
			"ON n.id = g.account_id WHERE g.package_id = $1 "
			"AND n.deleted_at IS NULL",
			package_id),
		out);
}

int await_package_teams(struct metadb *db, struct arena *a, int64_t package_id,
			struct package_part part, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("SELECT t.id AS \"team.id\", t.slug AS \"team.slug\", "
			"t.name AS \"team.name\", t.description AS \"team.description\", "
			"CASE t.privacy WHEN 1 THEN 'secret' ELSE 'closed' END "
			"AS \"team.privacy\", g.role AS \"role:package_role\" "
			"FROM package_team g JOIN team t ON t.id = g.team_id "
			"WHERE g.package_id = $1 ORDER BY g.team_id LIMIT $2 OFFSET $3",
			package_id, part.limit, part.offset),
		DB_READ("SELECT count(*) FROM package_team WHERE package_id = $1", package_id),
		out);
}

int await_repository_visible(struct metadb *db, struct package_viewer viewer,
			     int64_t repository_id)
{
	return await_db_bool(db, DB_READ("SELECT " VISIBLE_TO_VIEWER
					 " FROM repository r WHERE r.id = $1",
					 repository_id, VIEWER_PARAMS(viewer)));
}

/* The rows l of `table` for package $1 whose repository r the viewer may see. */
#define GRANTS_IN(table)                                                 \
	" FROM " table " l JOIN repository r ON r.id = l.repository_id " \
	"JOIN account o ON o.id = r.owner_id WHERE l.package_id = $1 "   \
	"AND NOT r.releasing AND " VISIBLE_TO_VIEWER
#define GRANTS_PAGE " ORDER BY l.repository_id LIMIT $5 OFFSET $6"

int await_package_actions(struct metadb *db, struct arena *a, int64_t package_id,
			  struct package_part part, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("SELECT " REPOSITORY_BRIEF ", "
			"l.role AS \"role:package_role\"" GRANTS_IN("package_actions")
				GRANTS_PAGE,
			package_id, VIEWER_PARAMS(part.viewer), part.limit, part.offset),
		DB_READ("SELECT count(*)" GRANTS_IN("package_actions"), package_id,
			VIEWER_PARAMS(part.viewer)),
		out);
}

int await_package_codespaces(struct metadb *db, struct arena *a, int64_t package_id,
			     struct package_part part, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("SELECT " REPOSITORY_BRIEF GRANTS_IN("package_codespace") GRANTS_PAGE,
			package_id, VIEWER_PARAMS(part.viewer), part.limit, part.offset),
		DB_READ("SELECT count(*)" GRANTS_IN("package_codespace"), package_id,
			VIEWER_PARAMS(part.viewer)),
		out);
}

int await_package_aliases(struct metadb *db, struct arena *a, int64_t package_id,
			  struct package_part part, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("SELECT n.login AS owner, l.name, l.created_at "
			"FROM package_alias l JOIN account n ON n.id = l.namespace_id "
			"WHERE l.package_id = $1 AND alias_active(l) "
			"ORDER BY n.login, l.name LIMIT $2 OFFSET $3",
			package_id, part.limit, part.offset),
		DB_READ("SELECT count(*) FROM package_alias l WHERE package_id = $1 "
			"AND alias_active(l)",
			package_id),
		out);
}
