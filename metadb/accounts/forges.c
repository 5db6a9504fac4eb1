/* Reads and writes the state of forge sync: schedule, forge IDs and the last result. */
#include "metadb/accounts/forges.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "proto/problems/problems.h"

constexpr int RESTORE_BATCH = 500; /* packages per transaction */
#define BY_LOGIN \
	"organization_id = (SELECT id FROM account WHERE login = $1 AND deleted_at IS NULL)"

int await_forge_claim_next(struct metadb *db, int64_t keeper, const char *const *logins,
			   size_t count, int64_t pause_ms)
{
	return await_db_count(db, DB_WRITE("SELECT forge_next($1, $2, $3 * interval '1 ms')",
					   keeper, db_texts(logins, count), pause_ms));
}

int await_forge_begin(struct metadb *db, int64_t organization, const char *place, bool dry)
{
	return await_db_bool(
		db, DB_WRITE("SELECT forge_begin($1, $2, $3)", organization, place, dry));
}

int await_forge_end(struct metadb *db, int64_t organization)
{
	return await_db_exec(db,
			     DB_WRITE("UPDATE organization_forge SET first_sync = false WHERE "
				      "organization_id = $1 AND first_sync",
				      organization));
}

int await_forge_bind(struct metadb *db, int64_t organization, int64_t id, bool replace,
		     bool dry)
{
	return await_db_bool(db, DB_WRITE("SELECT forge_bind($1, $2, $3, $4)", organization,
					  db_id(id), replace, dry));
}

int await_forge_pending_users_set(struct metadb *db, int64_t organization,
				  const char *const *waits, size_t count)
{
	return await_db_exec(db, DB_WRITE("UPDATE organization_forge SET waits = $2 "
					  "WHERE organization_id = $1 AND waits <> $2",
					  organization, db_texts(waits, count)));
}

int await_forge_reschedule(struct metadb *db, const char *login, int64_t pause_ms)
{
	return await_db_exec(
		db, DB_WRITE("UPDATE organization_forge SET due_at = now() + $2 * interval "
			     "'1 ms' WHERE " BY_LOGIN,
			     login, pause_ms));
}

int await_forge_names(struct metadb *db, struct arena *a, int64_t organization,
		      const char **out)
{
	return await_db_text(db, a,
			     DB_READ("SELECT user_names::text FROM organization_forge "
				     "WHERE organization_id = $1",
				     organization),
			     out);
}

int await_forge_names_set(struct metadb *db, int64_t organization, const char *json)
{
	return await_db_exec(db,
			     DB_WRITE("UPDATE organization_forge SET user_names = $2::jsonb "
				      "WHERE organization_id = $1",
				      organization, json));
}

static void read_result(void *out, struct pg_rows *r, int row)
{
	*(struct forge_result *)out =
		(struct forge_result){pg_text(r, row, 0), pg_text(r, row, 1)};
}

int await_forge_result(struct metadb *db, struct arena *a, const char *login,
		       struct forge_result *out)
{
	return await_db_row(
		db, a,
		DB_READ("SELECT problem, warnings FROM organization_forge WHERE " BY_LOGIN,
			login),
		read_result, out);
}

int await_forge_result_set(struct metadb *db, const char *login, const char *problem,
			   const char *warnings)
{
	return await_db_exec(db, DB_WRITE("UPDATE organization_forge SET problem = $2, "
					  "warnings = coalesce($3, warnings) WHERE " BY_LOGIN,
					  login, problem, warnings));
}

int await_forge_team(struct metadb *db, int64_t team, int64_t id)
{
	return await_db_exec(db,
			     DB_WRITE("UPDATE team SET forge_id = $2 WHERE id = $1", team, id));
}

int await_forge_repository(struct metadb *db, const struct actor *who, int64_t repository,
			   int64_t id)
{
	bool restored = false;
	int rc;

	do {
		rc = await_db_count(db, DB_WRITE("SELECT forge_repository_claim(" ACTOR_SQL
						 ", $5, $6, $7)",
						 who, repository, id, RESTORE_BATCH));
		restored = restored || rc > 0;
	} while (rc == RESTORE_BATCH);
	return rc < 0 ? rc : restored;
}

int await_forge_repository_delete(struct metadb *db, const struct actor *who,
				  int64_t repository)
{
	return await_db_exec(db, DB_WRITE("SELECT forge_repository_delete(" ACTOR_SQL ", $5)",
					  who, repository));
}

static void set_problems(void *, struct pg_rows *r, int row)
{
	problem_set(PROBLEM_FORGE_SYNC_FAILING, pg_text(r, row, 0));
	problem_set(PROBLEM_FORGE_REMOVALS_HELD, pg_text(r, row, 1));
	problem_set(PROBLEM_FORGE_SYNC_INCOMPLETE, pg_text(r, row, 2));
}

int await_forge_problems_report(struct metadb *db, const char *const *login, size_t count,
				const char *file_error)
{
	struct arena *a = arena_new();
	int rc = await_db_row(db, a,
			      DB_READ("SELECT * FROM forge_problems($1, $2)",
				      db_texts(login, count), file_error),
			      set_problems, NULL);

	arena_free(a);
	return rc;
}

int await_github_organizations(struct metadb *db, struct arena *a, json_t **rows)
{
	return await_db_objects(
		db, a,
		DB_READ("SELECT a.login, g.name, g.github_id, i.url AS issuer, x.api_url, "
			"x.app_id, x.private_key FROM github_organization g "
			"JOIN github_app x USING (issuer_id) JOIN issuer i ON i.id = issuer_id "
			"JOIN account a ON a.id = g.organization_id AND a.deleted_at IS NULL "
			"ORDER BY a.login"),
		rows);
}

int await_github_roles_grant(struct metadb *db, int64_t issuer, const char *subject,
			     const json_t *organizations, const json_t *teams)
{
	return await_db_exec(db,
			     DB_WRITE("SELECT github_roles_grant($1, $2, $3::jsonb, $4::jsonb)",
				      issuer, subject, organizations, teams));
}

int await_github_read_begin(struct metadb *db, struct arena *a, const char **out)
{
	return await_db_text(db, a, DB_READ("SELECT to_json(now()) #>> '{}'"), out);
}

int await_github_leavers(struct metadb *db, struct arena *a, int64_t organization,
			 const json_t *members, const char *read_at, json_t **rows)
{
	return await_db_objects(
		db, a,
		DB_READ("SELECT * FROM github_leavers($1, $2::jsonb, $3::timestamptz)",
			organization, members, read_at),
		rows);
}

int await_github_sign_in_end(struct metadb *db, int64_t identity, const char *read_at)
{
	return await_db_exec(db, DB_WRITE("SELECT github_sign_in_end($1, $2::timestamptz)",
					  identity, read_at));
}

int await_github_suspensions_store(struct metadb *db, struct arena *a, int64_t organization,
				   const json_t *users, bool complete, bool dry_run,
				   json_t **rows)
{
	return await_db_objects(
		db, a,
		DB_WRITE("SELECT * FROM github_suspensions_store($1, $2::jsonb, $3, $4)",
			 organization, users, complete, dry_run),
		rows);
}

int await_github_members_store(struct metadb *db, int64_t organization, const json_t *members,
			       const char *read_at, bool keep)
{
	return await_db_exec(
		db, DB_WRITE("SELECT github_members_store($1, $2::jsonb, $3::timestamptz, $4)",
			     organization, members, read_at, keep));
}

int await_github_name_set(struct metadb *db, const struct actor *who, int64_t organization,
			  const char *name)
{
	return await_db_exec(db, DB_WRITE("SELECT github_name_set(" ACTOR_SQL ", $5, $6)", who,
					  organization, name));
}

int await_github_rename_warning(struct metadb *db, struct arena *a, int64_t organization,
				const char **out)
{
	return await_db_text(
		db, a, DB_READ("SELECT coalesce(github_rename_warning($1), '')", organization),
		out);
}
