/* Detects gateways and keepers that predate the previous release. A migration breaks them. */
#pragma once

#include "metadb/migrate/session.h"

#define PREVIOUS_RELEASE "0.7.0"
#define PREVIOUS_SCHEMA	 562

/*
 * If such processes use the database, calls report() with their names and instructions, and
 * returns 1. Otherwise returns 0, or an error listed in migrate.h. Takes up to ten seconds.
 */
int report_old_processes(struct session *s, int schema_version,
			 void (*report)(void *arg, const char *text), void *arg);
