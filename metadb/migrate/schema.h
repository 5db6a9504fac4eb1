/*
 * The contents of metadb/schema, compiled into the program: the current schema, and the
 * numbered scripts that upgrade older databases.
 */
#pragma once

#include <stddef.h>

struct schema_file {
	const char *name; /* "images/tags.sql" */
	const char *sql;
};
extern const struct schema_file schema_files[]; /* in the order of schema/order */
extern const size_t schema_files_count;

/* Each :NAME that occurs in the files: see metadb/schema_constants.h. */
struct schema_constant {
	const char *name;
	int value;
};
extern const struct schema_constant schema_constants[]; /* the last has no name */

/* Returns the file's SQL with a number in place of each constant. The caller frees it. */
char *schema_file_sql(const struct schema_file *f);

struct schema_change {
	int version;
	const char *name; /* of the file, without .sql */
	const char *sql;
};
extern const struct schema_change schema_changes[]; /* in the order of their numbers */
extern const size_t schema_changes_count;

/* Databases with a lower number were never released. */
#define SCHEMA_OLDEST 111

/* How a change script runs. Its first line selects the kind. */
enum change_kind {
	CHANGE_PLAIN,	/* a transaction, before the functions are replaced */
	CHANGE_OUTSIDE, /* "-- outside a transaction": must be safe to rerun */
	CHANGE_AFTER,	/* "-- after the functions": a transaction, once they are replaced */
};
enum change_kind schema_change_kind(const struct schema_change *c);
