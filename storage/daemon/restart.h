/*
 * Restarts the daemon in place. It keeps its process ID, so this needs no supervisor. The
 * recovery that follows resolves a failed sync and a damaged index.
 */
#pragma once

/* Call it before any thread starts. From then on, a crash in the index restarts the daemon. */
void restart_setup(char **argv);
/* Call it regularly while the store has no fault. */
void restart_note_healthy(void);
/* The daemon was asked to stop, so a crash must end it. */
void restart_disable(void);
/* The number of recent restarts in a row that led to this run: at most 9. */
unsigned restart_count(void);
/* True if the index has failed again after a restart, and must be rebuilt. */
bool restart_rebuilds_index(void);
/* Returns only if the program cannot be executed. */
void restart_now(bool index_failed);
