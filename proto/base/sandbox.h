/* Confines a process with Landlock and seccomp, as far as the kernel has them. */
#pragma once

#include <stddef.h>

#include "proto/base/err.h"

/* What a tool may use, besides the system's programs and libraries. Paths may be NULL. */
struct sandbox {
	const char *readable[4];
	const char *writable[2];
	bool network;
};

/* Restricts the calling process and its descendants permanently. */
int sandbox_enter(const struct sandbox *s) MUST_CHECK;

/*
 * Permanently forbids the calling thread, and the threads and processes that it starts, to
 * write outside these directories. Skips those that are NULL or missing. Fails without
 * Landlock.
 */
int sandbox_restrict_writes(const char *const *directories, size_t count) MUST_CHECK;

/* Whether this kernel can enforce each half of the sandbox. */
bool sandbox_restricts_files(void);
bool sandbox_restricts_network(void);
