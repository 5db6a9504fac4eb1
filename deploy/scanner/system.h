/* The clock, the request to stop, and file system helpers. */
#pragma once

#include <stdint.h>

#include "proto/base/err.h"

#define TICK_MS 100 /* how often a waiting loop checks its deadline and for signals */

/* A monotonic clock. */
int64_t now_ms(void);

/* Makes SIGTERM and SIGINT set a flag instead of ending the process. */
void stop_on_signals(void);
bool stop_requested(void);
/* Returns early after such a signal. */
void sleep_ms(int64_t ms);

/* Creates the directory and its parents, for this user only. */
int make_directories(const char *path) MUST_CHECK;
/* Follows no symbolic link. A missing path is not an error. */
int remove_tree(const char *path);
/* Leaves an empty directory at `path`. */
int reset_directory(const char *path) MUST_CHECK;
/* The disk space that the files below `path` occupy. */
int64_t tree_bytes(const char *path);
/* Returns a descriptor that holds the lock, or -EWOULDBLOCK after `wait_ms`. */
int lock_file(const char *path, int64_t wait_ms) MUST_CHECK;
