/*
 * Reads the schema version, and checks whether the installed functions and triggers are
 * current.
 */
#include "metadb/migrate/changes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/log.h"
#include "proto/model/digest.h"

constexpr int CHANGES_MAX = 1000;

const struct schema_part part_functions = {"functions", "functions/"};
const struct schema_part part_triggers = {"triggers", "triggers.sql"};

static const struct schema_constant *constant_at(const char *sql)
{
	size_t n = strspn(sql, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");

	for (const struct schema_constant *c = schema_constants; n > 0 && c->name != NULL; c++)
		if (strlen(c->name) == n && memcmp(c->name, sql, n) == 0)
			return c;
	return NULL;
}

char *schema_file_sql(const struct schema_file *f)
{
	char *sql = NULL;
	size_t size;
	FILE *out = open_memstream(&sql, &size);

	if (out == NULL)
		fatal("out of memory reading the schema");
	for (const char *p = f->sql; *p != '\0';) {
		const struct schema_constant *c = *p == ':' ? constant_at(p + 1) : NULL;
		size_t length = 1 + (c == NULL ? strcspn(p + 1, ":") : strlen(c->name));

		if (c == NULL)
			fwrite(p, 1, length, out);
		else
			fprintf(out, "%d", c->value);
		p += length;
	}
	fclose(out);
	return sql;
}

enum change_kind schema_change_kind(const struct schema_change *c)
{
	static const char outside[] = "-- outside a transaction\n";
	static const char after[] = "-- after the functions\n";

	if (strncmp(c->sql, outside, sizeof(outside) - 1) == 0)
		return CHANGE_OUTSIDE;
	return strncmp(c->sql, after, sizeof(after) - 1) == 0 ? CHANGE_AFTER : CHANGE_PLAIN;
}

static void read_versions(PGresult *rows, struct database_state *out, char *missing)
{
	for (int i = 0; i < PQntuples(rows); i++) {
		int version = (int)strtol(PQgetvalue(rows, i, 0), NULL, 10);

		if (version > out->version)
			out->version = version;
		for (size_t k = 0; k < schema_changes_count; k++)
			if (schema_changes[k].version == version)
				missing[k] = 0;
	}
}

int read_state(struct session *s, struct database_state *out)
{
	static char missing[CHANGES_MAX];
	PGresult *rows = session_rows(s, "looking for the schema",
				      "SELECT to_regclass('schema_version') IS NULL", NULL);

	*out = (struct database_state){.missing = missing};
	if (rows == NULL)
		return session_error(s);
	out->is_new = PQgetvalue(rows, 0, 0)[0] == 't';
	PQclear(rows);
	memset(missing, 1, sizeof(missing));
	if (out->is_new)
		return 0;
	rows = session_rows(s, "reading the schema version",
			    "SELECT abs(version) FROM schema_version", NULL);
	if (rows == NULL)
		return session_error(s);
	read_versions(rows, out, missing);
	PQclear(rows);
	return 0;
}

int check_age(const struct database_state *d)
{
	if (d->is_new || d->version >= SCHEMA_OLDEST)
		return 0;
	log_error("cannot migrate a database that predates release 0.1.0", "has=%d oldest=%d",
		  d->version, SCHEMA_OLDEST);
	return ERR_PROTOCOL;
}

/* Hashes all files of the part, in order. */
static void digest_part(const struct schema_part *p, char text[DIGEST_TEXT_MAX])
{
	struct hasher h;
	struct digest d;

	hasher_init(&h, DIGEST_SHA256);
	for (size_t i = 0; i < schema_files_count; i++)
		if (strncmp(schema_files[i].name, p->prefix, strlen(p->prefix)) == 0) {
			char *sql = schema_file_sql(&schema_files[i]);

			hasher_add(&h, sql, strlen(sql));
			free(sql);
		}
	hasher_digest(&h, &d);
	digest_text(&d, text);
}

int part_is_current(struct session *s, const struct schema_part *p)
{
	char ours[DIGEST_TEXT_MAX];
	PGresult *rows;
	int rc;

	digest_part(p, ours);
	/* A database without this row may also lack schema_digest(). */
	rows = session_rows(s, p->name, "SELECT digest FROM schema_state WHERE part = $1",
			    p->name);
	if (rows == NULL)
		return session_error(s);
	rc = PQntuples(rows) == 1 && strcmp(PQgetvalue(rows, 0, 0), ours) == 0;
	PQclear(rows);
	if (rc == 0)
		return 0;
	rows = session_rows(s, p->name,
			    "SELECT found = schema_digest(part) FROM schema_state "
			    "WHERE part = $1",
			    p->name);
	if (rows == NULL)
		return session_error(s);
	rc = PQgetvalue(rows, 0, 0)[0] == 't';
	PQclear(rows);
	return rc;
}

char *part_record_sql(const struct schema_part *p)
{
	char ours[DIGEST_TEXT_MAX];

	digest_part(p, ours);
	return xasprintf(
		"INSERT INTO schema_state (part, digest, found) "
		"VALUES ('%s', '%s', schema_digest('%s')) ON CONFLICT (part) DO UPDATE "
		"SET digest = excluded.digest, found = excluded.found, "
		"applied_at = now()",
		p->name, ours, p->name);
}
