/* Wrappers of the SQL functions of identity/groups.sql, and the list of mappings. */
#include "metadb/accounts/group_mappings.h"

#include "metadb/accounts/accounts.h"
#include "metadb/core/metadb_private.h"

/* Users are counted only for the mappings that the condition selects. */
#define MAPPINGS(condition)                                                                 \
	"SELECT g.id, i.url AS issuer, g.group_name AS \"group\", t.slug AS team, "         \
	"t.name AS team_name, group_mapping_role(g) AS role, "                              \
	"(SELECT count(*) FROM group_accounts(g.issuer_id, g.group_name)) AS users_count, " \
	"g.created_at FROM group_mapping g JOIN issuer i ON i.id = g.issuer_id "            \
	"LEFT JOIN team t ON t.id = g.team_id WHERE " condition " ORDER BY g.id"
#define LISTED                                                                   \
	"FROM group_mapping m WHERE coalesce(m.organization_id, 0) IN ($1, $3) " \
	"AND ($2 IS NULL OR "                                                    \
	"m.team_id = (SELECT id FROM team WHERE organization_id = $1 AND slug = $2))"
/* As in a package's Actions access, users' repositories are listed only if the caller sees
 * them. */
#define DORMANT                                                                                \
	"FROM dormant_grant d JOIN account a ON a.id = d.account_id AND a.deleted_at IS NULL " \
	"WHERE d.organization_id = $1 AND d.expires_at > now() AND (d.package_id IS NULL "     \
	"OR d.repository_id IS NULL OR repository_visible($2, $3, d.repository_id))"

static const int delete_results[] = {0, ERR_NOT_FOUND, ERR_DENIED};

int await_group_mapping_set(struct metadb *db, struct arena *a, const struct actor *who,
			    const struct group_mapping *m, json_t **out)
{
	int64_t id;
	int rc, status = await_db_created(
			db,
			DB_WRITE("SELECT status, id FROM group_mapping_set(" ACTOR_SQL
				 ", $5, $6, $7, $8, $9, $10)",
				 who, m->organization, m->issuer, m->group, m->team,
				 db_int2(m->manages ? MEMBERSHIP_OWNER : MEMBERSHIP_MEMBER),
				 GROUP_MAPPINGS_MAX),
			MAPPING_TOO_MANY + 1, &id);

	if (status != MAPPING_CREATED && status != MAPPING_EXISTED)
		return status;
	rc = await_db_object(db, a, DB_READ(MAPPINGS("g.id = $1"), id), out);
	return rc < 0 ? rc : status;
}

int await_group_mapping_delete(struct metadb *db, const struct actor *who, int64_t organization,
			       int64_t id)
{
	return await_db_status(db,
			       DB_WRITE("SELECT group_mapping_delete(" ACTOR_SQL ", $5, $6)",
					who, organization, id),
			       delete_results, 3);
}

int await_group_mapping_list(struct metadb *db, struct arena *a, int64_t organization,
			     bool auditors, const char *team, int64_t offset, int64_t limit,
			     struct db_page *out)
{
	int64_t also = auditors && organization == 0 ? AUDITORS_ORGANIZATION : organization;

	return await_db_page(db, a,
			     DB_READ(MAPPINGS("g.id = ANY (ARRAY(SELECT m.id " LISTED
					      " ORDER BY m.id LIMIT $4 OFFSET $5))"),
				     organization, team, also, limit, offset),
			     DB_READ("SELECT count(*) " LISTED, organization, team, also), out);
}

int await_dormant_grant_list(struct metadb *db, struct arena *a, const struct actor *who,
			     int64_t organization, int64_t offset, int64_t limit,
			     struct db_page *out)
{
	return await_db_page(db, a,
			     DB_READ("SELECT (d).id, login, n.*, (d).expires_at, "
				     "(SELECT name FROM team WHERE id = (d).team_id) "
				     "AS team_name "
				     "FROM (SELECT d, a.login " DORMANT
				     " ORDER BY d.account_id, d.id LIMIT $4 OFFSET $5) page, "
				     "dormant_grant_names(d) n ORDER BY (d).account_id, (d).id",
				     organization, who->account_id, who->token_id, limit,
				     offset),
			     DB_READ("SELECT count(*) " DORMANT, organization, who->account_id,
				     who->token_id),
			     out);
}

int await_dormant_grants_delete(struct metadb *db, const struct actor *who,
				int64_t organization, int64_t id, int64_t user)
{
	return await_db_status(db,
			       DB_WRITE("SELECT dormant_grants_delete(" ACTOR_SQL
					", $5, $6, $7)",
					who, organization, id, user),
			       delete_results, 3);
}

int await_direct_role_set(struct metadb *db, const struct team_actor *who, int64_t organization,
			  int64_t team, int64_t account, int role)
{
	static const int results[] = {0, ERR_NOT_FOUND, ERR_CONFLICT, ERR_DENIED};

	return await_db_status(
		db,
		DB_WRITE("SELECT direct_role_set(" ACTOR_SQL ", $5, $6, $7, $8, $9)",
			 &who->actor, who->site, organization, team, account, db_int2(role)),
		results, 4);
}

int await_dormant_grants_expire(struct metadb *db)
{
	return await_db_count(db, DB_WRITE("SELECT dormant_grants_expire()"));
}
