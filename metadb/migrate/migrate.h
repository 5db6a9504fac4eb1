/*
 * Migrates a database to this program's schema while the previous release keeps using it.
 * The functions block, and log their errors. Several processes may migrate concurrently, and an
 * interrupted migration can be run again.
 *
 * They return 0, ERR_UNAVAILABLE (PostgreSQL is unreachable, or a table stayed locked for too
 * long) or ERR_PROTOCOL (a script failed, or the database cannot be migrated).
 */
#pragma once

#include <stdint.h>
#include <stdio.h>

/*
 * Waits up to `wait_ms` for the primary to accept connections. Returns 1 instead if the standby
 * shows that no migration is needed. `standby_url` may be "".
 */
int schema_wait(const char *url, const char *standby_url, int64_t wait_ms);

/*
 * Also succeeds if the database is current or newer. `serving_role` is the role of gateways and
 * keepers, or "" if they connect as the owner of the tables. `wait_ms` extends the wait for a
 * synchronous standby.
 */
int schema_migrate(const char *url, const char *serving_role, int64_t wait_ms);

/*
 * Prints what schema_migrate() would do, without writing to the database. Also returns
 * ERR_PROTOCOL if a requirement of the migration is not met.
 */
int schema_migrate_plan(const char *url, const char *serving_role, FILE *out);
