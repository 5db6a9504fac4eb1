/* Implements `migrate --dry-run`, which prints the steps that a migration would run. */
#include <string.h>

#include "metadb/migrate/changes.h"
#include "metadb/migrate/migrate.h"
#include "metadb/migrate/requirements.h"
#include "proto/base/err.h"

/* Lists the tables that a script reads or changes, with their total sizes. */
#define TABLES_SQL                                                                             \
	"SELECT string_agg(format('%s (%s)', t.name, "                                         \
	"pg_size_pretty(pg_total_relation_size(to_regclass(t.name)))), ', ' ORDER BY t.name) " \
	"FROM (SELECT DISTINCT m[1] AS name FROM regexp_matches(regexp_replace($1, "           \
	"'--[^\\n]*', '', 'g'), "                                                              \
	"'(?:ALTER TABLE|UPDATE|INTO|REFERENCES|FROM|JOIN|\\mON)\\s+([a-z_]+)', 'g') m) t "    \
	"JOIN pg_class c ON c.oid = to_regclass(t.name) AND c.relkind = 'r' "                  \
	"AND c.relnamespace = quote_ident(current_schema())::regnamespace"

/* Prints the script's first comment line, skipping the line that selects its kind. */
static void print_title(const struct schema_change *c, FILE *out)
{
	const char *line = c->sql;

	if (schema_change_kind(c) != CHANGE_PLAIN)
		line = strchr(line, '\n') + 1;
	line += strspn(line, "- ");
	fprintf(out, "%s: %.*s\n", c->name, (int)strcspn(line, "\n"), line);
}

static int print_change(struct session *s, const struct schema_change *c, FILE *out)
{
	PGresult *rows = session_rows(s, c->name, TABLES_SQL, c->sql);

	if (rows == NULL)
		return session_error(s);
	print_title(c, out);
	if (PQgetvalue(rows, 0, 0)[0] != '\0')
		fprintf(out, "    %s %s\n",
			schema_change_kind(c) == CHANGE_PLAIN ? "briefly blocks queries on"
							      : "does not block queries on",
			PQgetvalue(rows, 0, 0));
	PQclear(rows);
	return 0;
}

static int print_changes(struct session *s, const struct database_state *d, bool after,
			 FILE *out)
{
	int count = 0;

	for (size_t i = 0; i < schema_changes_count; i++) {
		const struct schema_change *c = &schema_changes[i];

		if (!d->missing[i] || (schema_change_kind(c) == CHANGE_AFTER) != after)
			continue;
		if (print_change(s, c, out) < 0)
			return session_error(s);
		count++;
	}
	return count;
}

static int print_part(struct session *s, const struct schema_part *p, FILE *out)
{
	PGresult *rows =
		session_rows(s, p->name, "SELECT to_regclass('schema_state') IS NULL", NULL);
	int rc;

	if (rows == NULL)
		return session_error(s);
	rc = PQgetvalue(rows, 0, 0)[0] == 't' ? 0 : part_is_current(s, p);
	PQclear(rows);
	if (rc == 0)
		fprintf(out, "%s: will be replaced with this release's definitions\n", p->name);
	return rc < 0 ? rc : !rc;
}

/*
 * Prints the privileges that the serving role lacks. An older database does not have the
 * function that reports them.
 */
static int print_grants(struct session *s, FILE *out)
{
	PGresult *rows;
	int count;

	if (*s->serving_role == '\0')
		return 0;
	rows = session_rows(s, "looking for role_lacks()",
			    "SELECT to_regprocedure('role_lacks(text)') IS NOT NULL", NULL);
	if (rows == NULL)
		return session_error(s);
	count = PQgetvalue(rows, 0, 0)[0] == 't';
	PQclear(rows);
	if (count == 0) {
		fprintf(out,
			"role %s: will be granted the privileges that gateways and keepers "
			"need\n",
			s->serving_role);
		return 1;
	}
	rows = session_rows(s, "checking the privileges of database.serving_role",
			    "SELECT role_lacks($1)", s->serving_role);
	if (rows == NULL)
		return session_error(s);
	count = PQntuples(rows);
	for (int i = 0; i < count; i++)
		fprintf(out, "%s\n", PQgetvalue(rows, i, 0));
	PQclear(rows);
	return count;
}

static void print_requirement(void *out, const char *text)
{
	fprintf(out, "missing: %s\n", text);
}

/* The requirements apply only if there are steps to run. */
static int print_requirements(struct session *s, const struct database_state *d, int count,
			      FILE *out)
{
	int rc = count == 0 ? 0 : each_unmet_requirement(s, d, print_requirement, out);

	if (rc < 0)
		return rc;
	if (!server_reports_wal_position(s))
		fprintf(out, "note: this server does not report its write-ahead log position, "
			     "so a restore from backup is detected only if layers were pushed "
			     "after the backup\n");
	return rc == 0 ? 0 : ERR_PROTOCOL;
}

/* Returns the number of steps. */
static int print_plan(struct session *s, const struct database_state *d, FILE *out)
{
	int newest = schema_changes[schema_changes_count - 1].version;
	int count = 0;

	if (d->is_new) {
		fprintf(out, "the database is empty: all tables will be created\n");
		return 1;
	}
	fprintf(out, "the database has schema version %d; this program has version %d\n",
		d->version, newest);
	if (d->version <= newest) {
		int did[] = {print_changes(s, d, false, out),
			     print_part(s, &part_functions, out),
			     print_part(s, &part_triggers, out), print_changes(s, d, true, out),
			     print_grants(s, out)};

		for (size_t i = 0; i < countof(did); i++) {
			if (did[i] < 0)
				return did[i];
			count += did[i];
		}
	}
	if (count == 0)
		fprintf(out, "nothing to do\n");
	return count;
}

int schema_migrate_plan(const char *url, const char *serving_role, FILE *out)
{
	struct database_state d;
	struct session s;
	int rc = session_open(&s, url, false);

	s.serving_role = serving_role;
	if (rc == 0)
		rc = read_state(&s, &d);
	if (rc == 0)
		rc = check_age(&d);
	if (rc == 0)
		rc = print_plan(&s, &d, out);
	if (rc >= 0)
		rc = print_requirements(&s, &d, rc, out);
	session_close(&s);
	return rc;
}
