/* What a person or a token may do, as the SQL functions say that decide about access, and why.
 */
#include "metadb/packages/explain.h"

#include "metadb/core/metadb_private.h"
#include "metadb/packages/package_rows.h"

#define ACCOUNTS USER_ROW("n") " AS account, " USER_ROW("o") " AS namespace"
#define SELECT_PERSON                                                                        \
	"SELECT " ACCOUNTS ", p.name, p.visibility, p.inherits, "                            \
	"(SELECT CASE WHEN " VISIBLE_TO_VIEWER " THEN w.login || '/' || r.name "             \
	"ELSE '(hidden)' END FROM repository r JOIN account w ON w.id = r.owner_id "         \
	"WHERE r.id = p.repository_id AND r.deleted_at IS NULL) AS repository, "             \
	"grant_counts(o.id, 0::smallint, n.id) AS insider, "                                 \
	"CASE WHEN s.state = 'active' THEN person_role(n.id, p) END AS role, "               \
	"s.reason AS inactive, o.sso_required, n.organization_id <> o.id AS foreign_robot, " \
	"(SELECT json_agg(w) FROM role_reasons(n.id, p) w) AS reasons "                      \
	"FROM package p JOIN account o ON o.id = p.namespace_id "                            \
	"JOIN account n ON n.login = $5 AND n.kind <> 2 AND n.deleted_at IS NULL "           \
	"CROSS JOIN account_state(n.id) s "                                                  \
	"WHERE p.id = $1 AND p.deleted_at IS NULL AND p.published_at IS NOT NULL"

static struct reason reason_of(const json_t *row)
{
	enum repository_role given = (enum repository_role)row_int(row, "given");

	return (struct reason){
		.kind = (enum reason_kind)row_int(row, "kind"),
		.role = (enum role)row_int(row, "role"),
		.through = row_text(row, "slug"),
		.team = row_text(row, "own"),
		.repository_role = given == REPOSITORY_NONE ? "" : repository_role_name(given),
		.pattern = row_text(row, "pattern"),
		.effective = row_bool(row, "effective"),
	};
}

int await_explain_person(struct metadb *db, struct arena *a, int64_t package_id,
			 const char *login, struct package_viewer viewer,
			 struct explanation *out)
{
	json_t *row;
	int rc = await_db_object(
		db, a, DB_READ(SELECT_PERSON, package_id, VIEWER_PARAMS(viewer), login), &row);

	if (rc < 0)
		return rc;
	*out = (struct explanation){
		.account = account_of(json_object_get(row, "account")),
		.namespace = account_of(json_object_get(row, "namespace")),
		.package = row_text(row, "name"),
		.visibility = (enum visibility)row_int(row, "visibility"),
		.inherits = row_bool(row, "inherits"),
		.repository = row_text(row, "repository"),
		.inactive = row_text(row, "inactive"),
		.insider = row_bool(row, "insider"),
		.sso_required = row_bool(row, "sso_required"),
		.foreign_robot = row_bool(row, "foreign_robot"),
		.role = (enum role)row_int(row, "role"),
		.count = json_array_size(json_object_get(row, "reasons")),
	};
	out->reason = arena_alloc(a, (out->count + 1) * sizeof(*out->reason));
	for (size_t i = 0; i < out->count; i++)
		out->reason[i] = reason_of(json_array_get(json_object_get(row, "reasons"), i));
	return 0;
}

/* The permissions are those that permissions_all() answers for any request with the token. */
int await_explain_token(struct metadb *db, struct arena *a, int64_t package_id,
			int64_t token_id, struct token_asker asker,
			struct token_explanation *out)
{
	json_t *row;
	int rc = await_db_object(
		db, a,
		DB_READ("SELECT t.id, n.login, t.kind AS \"kind:token_kind\", f.state, "
			"t.scopes, coalesce((SELECT w.login || '/' || r.name "
			"FROM repository r JOIN account w ON w.id = r.owner_id "
			"WHERE r.id = t.repository_id), '') AS repository, "
			"nullif(t.hint, '') AS token_last_eight, "
			"CASE WHEN t.repository_id IS NOT NULL THEN token_claims(t.id) END "
			"AS claims, f.published AS _published, f.visibility AS _visibility, "
			"coalesce(f.cache_role, f.role) AS _role, f.may_create AS _may_create, "
			"f.outside AS _restriction FROM token t JOIN account n ON n.id = "
			"t.account_id, package p JOIN account o ON o.id = p.namespace_id "
			"CROSS JOIN LATERAL permissions_all(ARRAY[NULL]::bytea[], "
			"ARRAY[t.id], ARRAY[t.account_id], ARRAY[o.login], ARRAY[p.name], "
			"ARRAY[NULL]::text[]) f WHERE t.id = $2 AND p.id = $1 AND "
			"p.deleted_at IS NULL AND p.published_at IS NOT NULL AND "
			"(t.account_id = $3 OR $4 OR (namespace_owned(o.id, $3) AND "
			"(n.organization_id = o.id OR EXISTS (SELECT FROM membership m WHERE "
			"m.organization_id = o.id AND m.account_id = n.id) OR EXISTS (SELECT "
			"FROM repository r WHERE r.id = t.repository_id AND r.owner_id = "
			"o.id))))",
			package_id, token_id, asker.account_id, asker.site_admin),
		&row);

	if (rc < 0)
		return rc;
	out->row = row;
	out->repository = row_text(row, "repository");
	out->state = (enum caller_state)row_int(row, "state");
	out->permissions = (struct permissions){
		.package_exists = true,
		.published = row_bool(row, "_published"),
		.visibility = (enum visibility)row_int(row, "_visibility"),
		.role = (enum role)row_int(row, "_role"),
		.may_create = row_bool(row, "_may_create"),
		.signed_in = out->state == CALLER_ACTIVE,
		.restriction = (enum token_restriction)row_int(row, "_restriction"),
		.scopes = (unsigned)row_int(row, "scopes"),
	};
	return 0;
}
