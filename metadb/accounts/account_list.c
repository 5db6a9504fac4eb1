/* The ids of a page come from an index, each account by one index probe. */
#include "metadb/accounts/account_list.h"

/* These columns for the account of each row of the list `l`, which has account_id. */
#define OF_LIST(columns)                                                       \
	"SELECT " columns " FROM l CROSS JOIN LATERAL (SELECT * FROM account " \
	"WHERE account.id = l.account_id LIMIT 1) a ORDER BY a.id"
/* The short form, with the name, by which it can be searched. */
#define BRIEF ACCOUNT_ROW("a") " AS \":account\", nullif(a.name, '') AS name"
#define REVIEWED                                                   \
	"two_factor_enrolled(a.id) AS two_factor_authentication, " \
	"account_state_json(a.id, true)::json AS \":json\""
#define FULL ACCOUNT_COLUMNS ", " REVIEWED
#define MEMBER                                                                        \
	BRIEF ", CASE l.role WHEN 2 THEN 'admin' ELSE 'member' END AS role, " MAPPED( \
		"membership", "organization_id", "admin")
/* Whether a group mapping raises the role in $1, the role without it, and the account's state.
 */
#define MAPPED(table, key, high)                                             \
	"(SELECT (account_state_json(a.id, false) || "                       \
	"jsonb_build_object('mapped', max(m.unmapped_role) IS NOT NULL, "    \
	"'synced', bool_or(m.followed) IS TRUE, "                            \
	"'direct_role', ('{member," high "}'::text[])"                       \
	"[max(coalesce(m.unmapped_role, m.role))]))::json FROM " table " m " \
	"WHERE m." key " = $1 AND m.account_id = a.id) AS \":json\""

/* $1: an organization, or whether only organizations are wanted; $2: after this id; $3: so many
 * are examined. */
#define ANYBODY "SELECT i AS account_id, 0 AS role FROM list_accounts($1 <> 0, $2, $3) AS i"
#define MEMBERS                                                             \
	"SELECT m.account_id, m.role FROM membership m WHERE "              \
	"m.organization_id = $1 AND m.account_id > $2 ORDER BY account_id " \
	"LIMIT $3"
#define PAGE(columns) "WITH l AS MATERIALIZED (" ANYBODY ") " OF_LIST(columns)
/* The page, and the id at which the search ended, if there may be more. */
#define HITS(among, columns)                                                           \
	"WITH l AS MATERIALIZED (SELECT s.account_id, s.role "                         \
	"FROM (" among ") s CROSS JOIN LATERAL (SELECT login, name FROM account "      \
	"WHERE account.id = s.account_id LIMIT 1) n WHERE ($5 = 0 OR s.role = $5) "    \
	"AND strpos(fold_text(n.login || ' ' || n.name), (SELECT fold_text($4))) > 0 " \
	"ORDER BY s.account_id LIMIT $6) " OF_LIST(columns)
#define END(among) "SELECT (SELECT s.account_id FROM (" among ") s OFFSET $3 - 1)"

/* Returns 0 if the page has fewer than `count` rows. */
static int64_t id_of_row(const json_t *rows, int64_t count)
{
	return account_of(json_object_get(json_array_get(rows, (size_t)count - 1), ":account"))
		.id;
}

static int await_unfiltered(struct metadb *db, struct arena *a, const struct account_search *q,
			    json_t **rows, int64_t *next)
{
	int64_t kind = q->organizations, most = q->limit + 1;
	int rc = await_db_objects(db, a,
				  q->full ? DB_READ(PAGE(FULL), kind, q->after, most)
					  : DB_READ(PAGE(BRIEF), kind, q->after, most),
				  rows);
	bool more = json_array_remove(*rows, (size_t)q->limit) == 0;

	*next = more ? id_of_row(*rows, q->limit) : 0;
	return rc;
}

int await_account_search(struct metadb *db, struct arena *a, const struct account_search *q,
			 json_t **rows, int64_t *next)
{
	int64_t among = q->organization != 0 ? q->organization : q->organizations;
	int64_t scan = ACCOUNT_SCAN_MAX;
#define SEARCH(sql) DB_READ(sql, among, q->after, scan, q->part, q->role, q->limit)
	const struct db_query *hits = q->organization != 0 ? SEARCH(HITS(MEMBERS, MEMBER))
				      : q->full		   ? SEARCH(HITS(ANYBODY, FULL))
							   : SEARCH(HITS(ANYBODY, BRIEF));
	const struct db_query *end = q->organization != 0
					     ? DB_READ(END(MEMBERS), among, q->after, scan)
					     : DB_READ(END(ANYBODY), among, q->after, scan);
	struct db_page found;
	int rc;

	if (q->part == NULL)
		return await_unfiltered(db, a, q, rows, next);
	rc = await_db_page(db, a, hits, end, &found);
	*rows = found.rows;
	*next = id_of_row(found.rows, q->limit);
	if (*next == 0)
		*next = found.total;
	return rc;
}

/* In usage_sum and quota, kind 2 is an account. */
#define RANKED                                                                        \
	"FROM account a LEFT JOIN usage_sum u ON u.kind = 2 AND u.id = a.id "         \
	"LEFT JOIN quota q ON q.kind = 2 AND q.id = a.id "                            \
	"WHERE a.kind <> 3 AND a.deleted_at IS NULL AND $1::smallint IN (0, a.kind) " \
	"AND ($2::text IS NULL OR strpos(fold_text(a.login || ' ' || a.name), "       \
	"(SELECT fold_text($2))) > 0)"
#define PACKAGE_COUNT                                                  \
	"(SELECT count(*) FROM package p WHERE p.namespace_id = a.id " \
	"AND p.deleted_at IS NULL AND p.published_at IS NOT NULL)"
#define MEMBER_COUNT \
	"(SELECT count(*) FROM membership m WHERE a.kind = 2 AND m.organization_id = a.id)"

int await_account_ranking(struct metadb *db, struct arena *a, const struct account_ranking *q,
			  struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("SELECT a.id, a.login, nullif(a.name, '') AS name, "
			"CASE a.kind WHEN 1 THEN 'User' ELSE 'Organization' END AS type, "
			"nullif(a.description, '') AS description, "
			"nullif(a.email, '') AS email, a.site_admin, "
			"a.site_admin AND EXISTS (SELECT FROM mapped_admin d "
			"WHERE d.account_id = a.id OFFSET 0) AS site_admin_mapped, "
			"a.auditor, a.auditor_mapped, "
			"a.created_at, a.suspended_at, l.size, f.bytes AS quota_size, "
			"f.warn_bytes AS quota_warn_size, f.used AS quota_used, " PACKAGE_COUNT
			" AS packages, " MEMBER_COUNT " AS members, " REVIEWED
			" FROM (SELECT a.id, a.login, coalesce(u.live, 0) AS size, "
			"CASE $3::text WHEN 'size' THEN coalesce(u.live, 0) "
			"WHEN 'quota' THEN q.bytes WHEN 'packages' THEN " PACKAGE_COUNT
			" WHEN 'members' THEN " MEMBER_COUNT
			" WHEN 'state' THEN CASE (account_state(a.id)).state "
			"WHEN 'blocked' THEN 3 WHEN 'suspended' THEN 1 ELSE "
			"2 * (a.id IN (SELECT account_id FROM account_notices()))::int END"
			" WHEN 'created' THEN a.id END AS rank " RANKED
			" ORDER BY rank DESC NULLS LAST, a.login LIMIT $4 OFFSET $5) l "
			"CROSS JOIN LATERAL (SELECT * FROM account WHERE id = l.id LIMIT 1) a "
			"CROSS JOIN quota_find(l.id, 0) f "
			"ORDER BY l.rank DESC NULLS LAST, l.login",
			db_int2(q->kind), q->part, q->sort, q->limit, q->offset),
		DB_READ("SELECT count(*) " RANKED, db_int2(q->kind), q->part), out);
}

int await_member_list(struct metadb *db, struct arena *a, int64_t organization,
		      enum membership role, int64_t offset, int64_t limit, struct db_page *out)
{
	int lowest = role == MEMBERSHIP_NONE ? MEMBERSHIP_MEMBER : role;
	int highest = role == MEMBERSHIP_NONE ? MEMBERSHIP_OWNER : role;

	return await_db_page(
		db, a,
		DB_READ("WITH l AS MATERIALIZED (SELECT account_id, role "
			"FROM list_members($1, $2, $3, $4)) " OF_LIST(MEMBER),
			organization, db_int2(role), limit, offset),
		DB_READ("SELECT count(*) FROM membership WHERE organization_id = $1 "
			"AND role BETWEEN $2 AND $3",
			organization, db_int2(lowest), db_int2(highest)),
		out);
}

#define SHARED                                                                      \
	"FROM membership m WHERE m.account_id = $1 AND ($2::bigint = 0 OR EXISTS (" \
	"SELECT FROM membership v WHERE v.organization_id = m.organization_id "     \
	"AND v.account_id = $2)) AND token_counts(nullif($3, 0), m.organization_id)"
#define OWN BRIEF ", l.role AS _role, a.sso_required AS _sso_required"

int await_organizations_of(struct metadb *db, struct arena *a, int64_t user, int64_t viewer,
			   int64_t token, int64_t offset, int64_t limit, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("WITH l AS MATERIALIZED (SELECT m.organization_id AS account_id, "
			"m.role " SHARED
			" ORDER BY m.organization_id LIMIT $4 OFFSET $5) " OF_LIST(OWN),
			user, viewer, token, limit, offset),
		DB_READ("SELECT count(*) " SHARED, user, viewer, token), out);
}

#define OUTSIDER BRIEF ", account_state_json(a.id, false)::json AS \":json\""
#define OUTSIDERS                                                              \
	"FROM repository r JOIN repository_grant g ON g.repository_id = r.id " \
	"WHERE r.owner_id = $1 AND r.deleted_at IS NULL AND NOT EXISTS ("      \
	"SELECT FROM membership m WHERE m.organization_id = $1 "               \
	"AND m.account_id = g.account_id)"

int await_outside_collaborator_list(struct metadb *db, struct arena *a, int64_t organization,
				    int64_t offset, int64_t limit, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("WITH l AS MATERIALIZED (SELECT DISTINCT g.account_id " OUTSIDERS
			" ORDER BY g.account_id LIMIT $2 OFFSET $3) " OF_LIST(OUTSIDER),
			organization, limit, offset),
		DB_READ("SELECT count(DISTINCT g.account_id) " OUTSIDERS, organization), out);
}

/* Owners of the organization are maintainers of each team that they are in. */
#define TEAM_MEMBERS                                                                     \
	"SELECT account_id, role, inherited FROM (SELECT x.account_id, x.inherited, "    \
	"greatest(x.role, CASE WHEN x.account_id IN (SELECT account_id "                 \
	"FROM membership WHERE role = 2 AND organization_id = (SELECT "                  \
	"organization_id FROM team WHERE id = $1)) THEN 2::smallint END) AS role FROM (" \
	"SELECT m.account_id, bool_and(p.depth > 0) AS inherited, "                      \
	"coalesce(max(m.role) FILTER (WHERE p.depth = 0), 1) AS role "                   \
	"FROM team_path p JOIN team_member m ON m.team_id = p.team_id "                  \
	"WHERE p.ancestor_id = $1 GROUP BY m.account_id) x) y "                          \
	"WHERE $2::smallint = 0 OR role = $2"
#define IN_TEAM                                                                    \
	BRIEF ", CASE l.role WHEN 2 THEN 'maintainer' ELSE 'member' END AS role, " \
	      "l.inherited, " MAPPED("team_member", "team_id", "maintainer")

int await_team_member_list(struct metadb *db, struct arena *a, int64_t team, int role,
			   int64_t offset, int64_t limit, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("WITH l AS MATERIALIZED (" TEAM_MEMBERS
			" ORDER BY account_id LIMIT $3 OFFSET $4) " OF_LIST(IN_TEAM),
			team, db_int2(role), limit, offset),
		DB_READ("SELECT count(*) FROM (" TEAM_MEMBERS ") c", team, db_int2(role)), out);
}
