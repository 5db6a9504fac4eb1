/* Checks the requirements of a migration: server version, encoding, schema and ownership. */
#include "metadb/migrate/requirements.h"

#include "metadb/migrate/old_processes.h"
#include "proto/base/err.h"

/* current_schema() skips schemas that the role may not use. */
static const char requirements_sql[] =
	"SELECT n.text FROM (SELECT current_user AS who, current_database() AS base, "
	"current_schema() AS room, r.relowner AS owner, r.relnamespace AS home FROM (VALUES ("
	"to_regclass('schema_version'))) v(oid) LEFT JOIN pg_class r USING (oid)) c, "
	"LATERAL (VALUES "
	"(1, current_setting('server_version_num')::integer < 140000, "
	"format('PostgreSQL %s is too old: the minimum is version 14, and 15 or newer "
	"is recommended', "
	"current_setting('server_version'))), "
	"(2, c.home IS NULL AND current_setting('server_encoding') <> 'UTF8', "
	"format('the encoding of the database is %s; create one with CREATE DATABASE … "
	"TEMPLATE template0 ENCODING ''UTF8''', current_setting('server_encoding'))), "
	"(3, c.room IS NULL OR NOT has_schema_privilege(c.room, 'CREATE'), "
	"format('the role %1$I cannot create tables in any schema on its search_path; "
	"as the owner of the database, run CREATE SCHEMA %1$I AUTHORIZATION %1$I', c.who)), "
	"(4, c.home <> quote_ident(c.room)::regnamespace, "
	"format('the tables are in the schema %s, and new ones would be created in %I; "
	"run ALTER ROLE %I IN DATABASE %I SET search_path = %1$s', "
	"c.home::regnamespace, c.room, c.who, c.base)), "
	"(5, NOT pg_has_role(c.owner, 'USAGE'), "
	"format('the tables belong to the role %s; run the migration as that role', "
	"c.owner::regrole))"
	") n(place, missing, text) WHERE n.missing ORDER BY n.place";

int each_unmet_requirement(struct session *s, const struct database_state *d,
			   void (*report)(void *arg, const char *text), void *arg)
{
	PGresult *rows = session_rows(s, "checking the requirements", requirements_sql, NULL);
	int count;

	if (rows == NULL)
		return session_error(s);
	count = PQntuples(rows);
	for (int i = 0; i < count; i++)
		report(arg, PQgetvalue(rows, i, 0));
	PQclear(rows);
	if (count > 0 || d->is_new)
		return count;
	return report_old_processes(s, d->version, report, arg);
}

bool server_reports_wal_position(struct session *s)
{
	PGresult *rows = PQexec(s->pg, "SELECT pg_walfile_name(pg_current_wal_lsn())");
	bool reported = PQresultStatus(rows) == PGRES_TUPLES_OK;

	PQclear(rows);
	return reported;
}
