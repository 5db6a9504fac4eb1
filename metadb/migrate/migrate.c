/*
 * Runs the migration steps. An empty database is created from schema_files in one transaction.
 * An existing one gets each missing script in its own transaction, then all functions in one,
 * then the triggers and the role's settings. Scripts that need the new functions run last.
 *
 * Script numbers are stored as negative values until the end, so a process that sees the newest
 * number can rely on the whole schema (await_schema_version()).
 */
#include "metadb/migrate/migrate.h"

#include <stdlib.h>
#include <string.h>

#include "metadb/migrate/changes.h"
#include "metadb/migrate/requirements.h"
#include "proto/base/err.h"
#include "proto/base/log.h"

/*
 * Functions may refer to others in a later file. Trigger functions capture this search_path,
 * because a session that modifies a table, such as pg_restore, may have a different one.
 */
#define BODIES_SQL                                \
	"SET LOCAL check_function_bodies = off; " \
	"SELECT set_config('search_path', quote_ident(current_schema()) || ', pg_temp', true)"

/*
 * The condition is needed because the serving role may not run the UPDATE, even on zero rows.
 */
#define FINISH_SQL                                                                   \
	"DO $$ BEGIN IF EXISTS (SELECT FROM schema_version WHERE version < 0) THEN " \
	"UPDATE schema_version SET version = -version WHERE version < 0; END IF; END $$"

/* The statements of one transaction. */
struct texts {
	char **sql;
	size_t count;
};

static void add_own(struct texts *t, char *sql)
{
	t->sql = xrealloc(t->sql, (t->count + 1) * sizeof(*t->sql));
	t->sql[t->count++] = sql;
}

static void add(struct texts *t, const char *sql)
{
	add_own(t, xstrdup(sql));
}

static void add_files(struct texts *t, const char *prefix)
{
	for (size_t i = 0; i < schema_files_count; i++)
		if (strncmp(schema_files[i].name, prefix, strlen(prefix)) == 0)
			add_own(t, schema_file_sql(&schema_files[i]));
}

static void add_version_row(struct texts *t, const struct schema_change *c, int sign)
{
	add_own(t, xasprintf("INSERT INTO schema_version (version, name) VALUES (%d, '%s')",
			     sign * c->version, c->name));
}

/*
 * Grants privileges in the transaction that creates the tables or functions, so that no request
 * is denied in between.
 */
static void add_grants(struct texts *t, struct session *s)
{
	char *role;

	if (*s->serving_role == '\0')
		return;
	role = PQescapeLiteral(s->pg, s->serving_role, strlen(s->serving_role));
	if (role == NULL)
		fatal("database.serving_role is not a valid string: %s", PQerrorMessage(s->pg));
	add_own(t, xasprintf("SELECT role_serve(%s)", role));
	PQfreemem(role);
}

static int run_texts(struct session *s, const char *what, struct texts *t)
{
	int rc = session_transaction(s, what, (const char *const *)t->sql, t->count);

	while (t->count > 0)
		free(t->sql[--t->count]);
	free(t->sql);
	if (rc == 0)
		log_info("migrated", "to=\"%s\"", what);
	return rc;
}

static int create_schema(struct session *s)
{
	struct texts t = {.count = 0};

	add(&t, BODIES_SQL);
	add_files(&t, "");
	for (size_t i = 0; i < schema_changes_count; i++)
		add_version_row(&t, &schema_changes[i], 1);
	add_own(&t, part_record_sql(&part_functions));
	add_own(&t, part_record_sql(&part_triggers));
	add_grants(&t, s);
	return run_texts(s, "creating the schema", &t);
}

/*
 * Calls fn for each statement in `sql`. A statement ends with a semicolon at the end of a line.
 */
static int each_statement(struct session *s, const char *what, const char *sql,
			  int (*fn)(struct session *s, const char *what, const char *sql))
{
	const char *end;
	int rc = 0;

	for (; rc == 0 && (end = strstr(sql, ";\n")) != NULL; sql = end + 2) {
		char *one = xasprintf("%.*s", (int)(end - sql), sql);

		rc = fn(s, what, one);
		free(one);
	}
	return rc;
}

static int run_short(struct session *s, const char *what, const char *sql)
{
	return session_transaction(s, what, &sql, 1);
}

/* A CONCURRENTLY statement needs no lock timeout, because it does not block other sessions. */
static int run_outside(struct session *s, const char *what, const char *sql)
{
	return strstr(sql, " CONCURRENTLY ") != NULL ? session_run(s, what, sql)
						     : run_short(s, what, sql);
}

/* `c` is a query that returns statements, as with psql's \gexec. */
static int run_batches(struct session *s, const struct schema_change *c)
{
	char *sql = xasprintf("SET LOCAL statement_timeout = 0; %s", c->sql);
	PGresult *batches = session_rows(s, c->name, sql, NULL);
	int rc = batches != NULL ? 0 : session_error(s);

	for (int i = 0; rc == 0 && i < PQntuples(batches); i++)
		rc = run_short(s, c->name, PQgetvalue(batches, i, 0));
	PQclear(batches);
	free(sql);
	return rc;
}

static int run_change(struct session *s, const struct schema_change *c)
{
	struct texts t = {.count = 0};
	int rc = 0;

	if (schema_change_kind(c) == CHANGE_OUTSIDE)
		rc = each_statement(s, c->name, c->sql, run_outside);
	else if (strstr(c->sql, "\n-- in batches\n") != NULL)
		rc = run_batches(s, c);
	else
		add(&t, c->sql);
	if (rc < 0)
		return rc;
	add_version_row(&t, c, -1);
	return run_texts(s, c->name, &t);
}

static int run_changes(struct session *s, const struct database_state *d, bool after)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < schema_changes_count; i++)
		if (d->missing[i] &&
		    (schema_change_kind(&schema_changes[i]) == CHANGE_AFTER) == after)
			rc = run_change(s, &schema_changes[i]);
	return rc;
}

static int replace_functions(struct session *s)
{
	struct texts t = {.count = 0};
	int rc = part_is_current(s, &part_functions);

	if (rc != 0)
		return rc < 0 ? rc : 0;
	add(&t, BODIES_SQL);
	add_files(&t, part_functions.prefix);
	add_own(&t, part_record_sql(&part_functions));
	add_grants(&t, s);
	return run_texts(s, part_functions.name, &t);
}

/*
 * Each trigger gets its own transaction, because replacing one blocks writes to its table until
 * the commit.
 */
static int replace_triggers(struct session *s)
{
	struct texts t = {.count = 0};
	int rc = part_is_current(s, &part_triggers);

	if (rc != 0)
		return rc < 0 ? rc : 0;
	for (size_t i = 0; rc == 0 && i < schema_files_count; i++)
		if (strcmp(schema_files[i].name, part_triggers.prefix) == 0) {
			char *sql = schema_file_sql(&schema_files[i]);

			rc = each_statement(s, part_triggers.name, sql, run_short);
			free(sql);
		}
	if (rc < 0)
		return rc;
	add_own(&t, part_record_sql(&part_triggers));
	return run_texts(s, part_triggers.name, &t);
}

static int apply_settings(struct session *s)
{
	struct texts t = {.count = 0};

	add_files(&t, "settings.sql");
	add_grants(&t, s);
	return run_texts(s, "settings", &t);
}

static void log_requirement(void *, const char *text)
{
	char quoted[1024];

	log_error("cannot migrate the database", "text=%s",
		  log_quote(quoted, sizeof(quoted), text, strlen(text)));
}

/* The requirements apply only if there are scripts to run. */
static int check_requirements(struct session *s, const struct database_state *d)
{
	int rc = 0;

	if (d->is_new || memchr(d->missing, 1, schema_changes_count) != NULL)
		rc = each_unmet_requirement(s, d, log_requirement, NULL);
	return rc > 0 ? ERR_PROTOCOL : rc;
}

static int migrate(struct session *s, int64_t wait_ms)
{
	struct database_state d;
	int rc = read_state(s, &d);

	if (rc == 0)
		rc = check_age(&d);
	if (rc == 0)
		rc = check_requirements(s, &d);
	if (rc < 0)
		return rc;
	if (!d.is_new && d.version > schema_changes[schema_changes_count - 1].version)
		return 0; /* migrated by a newer release; keep its functions */
	rc = session_wait_for_standby(s, wait_ms);
	if (rc < 0)
		return rc;
	if (d.is_new)
		return create_schema(s);
	rc = run_changes(s, &d, false);
	if (rc == 0)
		rc = replace_functions(s);
	if (rc == 0)
		rc = replace_triggers(s);
	if (rc == 0)
		rc = apply_settings(s);
	if (rc == 0)
		rc = run_changes(s, &d, true);
	return rc < 0 ? rc : run_short(s, "recording the schema version", FINISH_SQL);
}

int schema_migrate(const char *url, const char *serving_role, int64_t wait_ms)
{
	struct session s;
	int rc = session_open(&s, url, true);

	s.serving_role = serving_role;
	if (rc == 0)
		rc = migrate(&s, wait_ms);
	session_close(&s);
	return rc;
}
