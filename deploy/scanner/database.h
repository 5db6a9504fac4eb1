/*
 * grype's vulnerability database in scanner.dir. An import or a download builds a new database
 * in `import/`, validates it and renames it to `database.next`. Between two jobs the scanner
 * renames that to `database`. A job therefore never sees a change.
 */
#pragma once

#include "proto/base/arena.h"

const char *database_path(struct arena *a);

/* Validates `database`, and returns whether it is usable. */
bool database_load(struct arena *a);
/* The build time that database_load() found, or NULL without a usable database. */
const char *database_built_at(void);
/* Puts `database.next` into use, if it exists. */
void database_activate_next(struct arena *a);
/* Deletes what an interrupted import has left, unless one is running. */
void database_clean_up(struct arena *a);

/*
 * Imports the archive that `fd` reads, or downloads a newer database if `fd` is negative. Any
 * process may call it. Returns NULL or an error message. *built_at is the build time of the
 * new database, or NULL if the download found none.
 */
const char *database_install(struct arena *a, int fd, const char **built_at);
