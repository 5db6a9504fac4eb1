/* Detects gateways and keepers of releases 0.1.0 to 0.6.0, which a migration would break. */
#pragma once

#include "metadb/migrate/session.h"

/* From this schema version on, those releases cannot serve, so there is nothing to protect. */
#define SCHEMA_WITHOUT_OLD_RELEASES 563

/*
 * If such processes use the database, calls report() with their names and instructions, and
 * returns 1. Otherwise returns 0, or an error listed in migrate.h. Takes up to ten seconds.
 */
int report_old_processes(struct session *s, void (*report)(void *arg, const char *text),
			 void *arg);
