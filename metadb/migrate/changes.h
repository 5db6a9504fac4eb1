/*
 * The migration state of a database: its missing change scripts, and its installed functions
 * and triggers.
 */
#pragma once

#include "metadb/migrate/schema.h"
#include "metadb/migrate/session.h"

struct database_state {
	bool is_new;	     /* the database is empty */
	int version;	     /* the highest applied script number */
	const char *missing; /* one byte per script: 1 if it is not applied */
};
/* Returns 0 or an error listed in migrate.h. `missing` is valid until the next call. */
int read_state(struct session *s, struct database_state *out);
/* Logs an error and returns ERR_PROTOCOL if the database predates release 0.1.0. */
int check_age(const struct database_state *d);

/* A part of the schema that is always installed as a whole, from schema_files. */
struct schema_part {
	const char *name;   /* in schema_state */
	const char *prefix; /* of the files */
};
extern const struct schema_part part_functions, part_triggers;
/* Returns 1 if the installed part matches this program's, 0 if not, or an error. */
int part_is_current(struct session *s, const struct schema_part *p);
/* Returns the statement that records the part as installed. The caller frees it. */
char *part_record_sql(const struct schema_part *p);
