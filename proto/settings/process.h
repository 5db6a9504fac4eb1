/* What every program does for its process: signals, log, limits, pid file. */
#pragma once

#include "proto/base/err.h"

/*
 * Call it first. The program may be process 1 of a container, which SIGTERM and SIGINT only end
 * if there is a handler: this installs one. Programs that stop in an orderly way install their
 * own later. Orphans that process 1 inherits leave no zombies; programs that fork must enable
 * SIGCHLD again.
 */
void process_begin(void);
/* Open the log under this name, at log.level; an unknown level ends the process. */
void process_log_open(const char *name);
/*
 * Keep freed blocks of payload size in malloc's heap. Otherwise each frame would get new pages
 * from the kernel, which zeroes them. Also limits malloc to `arenas` arenas. Memory stays
 * within the budget plus what was freed last. Call it before any thread starts.
 */
void process_tune_malloc(int arenas);
/* As many open files as the system allows; returns the limit. */
long process_raise_file_limit(void);
/* Write the file of the setting pidfile, unless that is empty. An error is logged. */
int process_write_pidfile(void) MUST_CHECK;
/* Remove it, unless another process has written its id there since. */
void process_remove_pidfile(void);
