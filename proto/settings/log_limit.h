/* Enforces log.max_size. */
#pragma once

/*
 * If stderr appends to a file, starts a thread that limits the size of that file, and of the
 * bundled PostgreSQL's log in the same directory.
 */
void log_limit_start(void);
/* The file that log_limit_start() would watch, or NULL. Call it before that. */
const char *log_limit_file(void);
