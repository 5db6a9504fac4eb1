/* Reads teams, and changes them with the SQL functions of identity/teams.sql. */
#include "metadb/accounts/teams.h"

#include "metadb/core/metadb_private.h"

/* The short form of the team with the alias `t`, whose organization is `o`. `p` prefixes the
 * names. */
/* clang-format off */
#define TEAM_PATH(t) "/orgs/' || o.login || '/teams/' || " t ".slug"
#define TEAM_BRIEF(t, p)                                                                \
	t ".id AS \"" p "id\", "                                                        \
	"'T_' || " t ".id AS \"" p "node_id\", "                                        \
	t ".name AS \"" p "name\", "                                                    \
	t ".slug AS \"" p "slug\", "                                                    \
	"nullif(" t ".description, '') AS \"" p "description\", "                       \
	"CASE " t ".privacy WHEN 1 THEN 'secret' ELSE 'closed' END AS \"" p "privacy\", " \
	"'pull' AS \"" p "permission\", "                                               \
	"'/api/v3" TEAM_PATH(t) " AS \"" p "url:url\", "                                \
	"'/api/v3" TEAM_PATH(t) " || '/members{/member}' AS \"" p "members_url:url\", " \
	"'/api/v3" TEAM_PATH(t) " || '/repos' AS \"" p "repositories_url:url\", "       \
	"'" TEAM_PATH(t) " AS \"" p "html_url:url\", "                                  \
	"'organization' AS \"" p "type\", "                                             \
	"o.id AS \"" p "organization_id\", "                                            \
	t ".kept AS \"" p ":TeamProfile\" "
/* clang-format on */
/* Of `team t`, its organization `o` and its parent `u`. */
#define TEAM_COLUMNS TEAM_BRIEF("t", "") ", " TEAM_BRIEF("u", "parent.")
#define TEAM_FAMILY                                   \
	"JOIN account o ON o.id = t.organization_id " \
	"LEFT JOIN LATERAL (SELECT * FROM team WHERE team.id = t.parent_id LIMIT 1) u ON true "
/* With members, and the repositories that the account $1 can see. */
#define TEAM_WITH_COUNTS                                                                      \
	TEAM_COLUMNS ", (SELECT count(DISTINCT m.account_id) FROM team_path p "               \
		     "JOIN team_member m ON m.team_id = p.team_id "                           \
		     "WHERE p.ancestor_id = t.id) AS members_count, (SELECT count(*) "        \
		     "FROM list_team_repositories($1, true, t.id, NULL, 0)) AS repos_count, " \
		     "t.created_at, t.updated_at "

#define TEAM_ANSWERS (TEAM_SLUG_TAKEN + 1)

int await_team_get(struct metadb *db, struct arena *a, const struct team_actor *who,
		   int64_t organization, const char *slug, int64_t id, json_t **out)
{
	int rc = await_db_object(db, a,
				 DB_READ("SELECT " TEAM_WITH_COUNTS ", team_power(" ACTOR_SQL
					 ", $5, t.id) AS _power "
					 "FROM team t " TEAM_FAMILY
					 "WHERE t.organization_id = $6 "
					 "AND t.id = coalesce($8, (SELECT id FROM team "
					 "WHERE organization_id = $6 AND slug = $7))",
					 &who->actor, who->site, organization, slug, db_id(id)),
				 out);

	return rc == 0 && row_int(*out, "_power") == TEAM_UNSEEN ? ERR_NOT_FOUND : rc;
}

/* Teams of the organization $1 (below the parent $2) that a viewer may see: the rule of
 * team_power() as a join, which is cheaper than a call for each row. $3: is the viewer an
 * owner? $4: the viewer. */
#define SEEN                                                                 \
	"FROM team t " TEAM_FAMILY "WHERE t.organization_id = $1 "           \
	"AND ($2::bigint = 0 OR t.parent_id = $2) AND (t.privacy = 2 OR $3 " \
	"OR EXISTS (SELECT FROM team_member m WHERE m.team_id = t.id "       \
	"AND m.account_id = $4)) AND ($5 IS NULL "                           \
	"OR strpos(fold_text(t.slug || ' ' || t.name), (SELECT fold_text($5))) > 0)"

int await_repository_team_list(struct metadb *db, struct arena *a, const struct team_actor *who,
			       int64_t repository, int64_t offset, int64_t limit,
			       struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("SELECT " TEAM_COLUMNS ", g.role AS \"permission:permission_name\", "
			"g.role AS \":repository_role\", 'direct' AS access_source "
			"FROM repository_team g JOIN team t ON t.id = g.team_id " TEAM_FAMILY
			"WHERE g.repository_id = $6 AND team_power(" ACTOR_SQL
			", $5, t.id) > 0 ORDER BY t.slug LIMIT $7 OFFSET $8",
			&who->actor, who->site, repository, limit, offset),
		DB_READ("SELECT count(*) FROM repository_team g WHERE g.repository_id = $6 "
			"AND team_power(" ACTOR_SQL ", $5, g.team_id) > 0",
			&who->actor, who->site, repository),
		out);
}

int await_team_list(struct metadb *db, struct arena *a, const struct team_actor *who,
		    int64_t organization, int64_t parent, const char *part, int64_t offset,
		    int64_t limit, struct db_page *out)
{
	int64_t viewer = who->actor.account_id;
	enum membership role = MEMBERSHIP_OWNER;
	int rc = who->site ? 0 : await_membership_get(db, organization, viewer, &role);
	bool all = role == MEMBERSHIP_OWNER;

	if (rc < 0)
		return rc;
	return await_db_page(
		db, a,
		DB_READ("SELECT " TEAM_COLUMNS SEEN " ORDER BY t.slug LIMIT $6 OFFSET $7",
			organization, parent, all, viewer, part, limit, offset),
		DB_READ("SELECT count(*) " SEEN, organization, parent, all, viewer, part), out);
}

#define MINE                                                  \
	"FROM team_member m JOIN team x ON x.id = m.team_id " \
	"WHERE m.account_id = $1 AND token_counts(nullif($2, 0), x.organization_id)"

int await_teams_of(struct metadb *db, struct arena *a, int64_t account, int64_t token,
		   int64_t offset, int64_t limit, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("WITH l AS MATERIALIZED (SELECT m.team_id " MINE
			" ORDER BY m.team_id LIMIT $3 OFFSET $4) "
			"SELECT " TEAM_WITH_COUNTS "FROM l CROSS JOIN LATERAL ("
			"SELECT * FROM team WHERE team.id = l.team_id LIMIT 1) t " TEAM_FAMILY
			"ORDER BY t.id",
			account, token, limit, offset),
		DB_READ("SELECT count(*) " MINE, account, token), out);
}

int await_team_create(struct metadb *db, const struct team_actor *who, int64_t organization,
		      const json_t *fields, int64_t *id)
{
	return await_db_created(db,
				DB_WRITE("SELECT status, id FROM team_add(" ACTOR_SQL
					 ", $5, $6, $7::jsonb, $8)",
					 &who->actor, who->site, organization, fields,
					 TEAMS_MAX),
				TEAM_ANSWERS, id);
}

int await_team_update(struct metadb *db, const struct team_actor *who, int64_t team,
		      const json_t *changes)
{
	return await_db_status(db,
			       DB_WRITE("SELECT team_edit(" ACTOR_SQL ", $5, $6, $7::jsonb)",
					&who->actor, who->site, team, changes),
			       NULL, TEAM_ANSWERS);
}

int await_team_delete(struct metadb *db, const struct team_actor *who, int64_t team)
{
	return await_db_status(db,
			       DB_WRITE("SELECT team_delete(" ACTOR_SQL ", $5, $6)",
					&who->actor, who->site, team),
			       NULL, TEAM_ANSWERS);
}

int await_team_member_set(struct metadb *db, const struct team_actor *who, int64_t team,
			  int64_t account, enum team_role role)
{
	static const int answer[] = {0, ERR_NOT_FOUND, ERR_NOT_FOUND, ERR_CONFLICT, ERR_DENIED};
	const struct db_query *note =
		DB_WRITE("UPDATE team_member SET followed = true WHERE team_id = $1 "
			 "AND account_id = $2 AND NOT followed",
			 team, account);

	return await_db_status_then(
		db,
		DB_WRITE("SELECT team_member_set(" ACTOR_SQL ", $5, $6, $7, $8)", &who->actor,
			 who->site, team, account, db_int2(role)),
		if_follows(&who->actor, note), answer, 5);
}

int await_team_member_get(struct metadb *db, int64_t team, int64_t account, enum team_role *out)
{
	int rc = await_db_count(
		db, DB_READ("SELECT CASE WHEN o.role = 2 THEN 2 WHEN p.depth = 0 THEN m.role "
			    "ELSE 1 END FROM team t JOIN team_path p ON p.ancestor_id = t.id "
			    "JOIN team_member m ON m.team_id = p.team_id AND m.account_id = $2 "
			    "LEFT JOIN membership o ON o.organization_id = t.organization_id "
			    "AND o.account_id = $2 WHERE t.id = $1 ORDER BY p.depth LIMIT 1",
			    team, account));

	*out = rc < 0 ? TEAM_NONE : (enum team_role)rc;
	return rc < 0 && rc != ERR_NOT_FOUND ? rc : 0;
}
