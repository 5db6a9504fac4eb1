/* Builds the statement that begins an administrative change. */
#include "metadb/core/change_guard.h"

#include "proto/async/task.h"

void change_guard_add(const char *login)
{
	struct change_guard *g = task_caller()->guard;

	if (g == NULL)
		return;
	assert(g->login_count < GUARD_ACCOUNTS_MAX);
	g->login[g->login_count++] = login;
}

static void bind_object(struct pg_stmt *s, const struct guarded_object *o)
{
	pg_bind_int8(s, o->id);
	pg_bind_text(s, o->owner);
	pg_bind_text(s, o->name);
	pg_bind_int4(s, o->role);
}

void change_guard_statement(const struct change_guard *g, bool yields, struct arena *a,
			    struct pg_stmt *s)
{
	pg_stmt_init(s, a,
		     "SELECT change_guard($1, $2, $3, $4, logins, $6, ROW($7, $8, $9, $10), "
		     "ROW($11, $12, $13, $14), ROW($15, $16, $17, $18)) FROM (SELECT logins, "
		     "CASE WHEN $4 THEN change_enqueue($1, $3, logins, $19) END "
		     "FROM (SELECT CASE WHEN $19 AND NOT $3 "
		     "THEN revocation_logins($5, coalesce($8, $16, $12)) "
		     "ELSE $5 END AS logins) named OFFSET 0) queued");
	pg_bind_int8(s, g->account_id);
	pg_bind_int8(s, g->token_id);
	pg_bind_bool(s, g->site_admin);
	pg_bind_bool(s, g->locks);
	pg_bind_texts(s, g->login, g->login_count);
	pg_bind_bool(s, g->locks && yields);
	bind_object(s, &g->organization);
	bind_object(s, &g->repository);
	bind_object(s, &g->package);
	pg_bind_bool(s, g->revokes);
}
