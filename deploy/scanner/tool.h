/* Runs syft, grype and cosign: in a sandbox, with a deadline and with bounded output. */
#pragma once

#include <stdint.h>

#include "proto/base/arena.h"

enum tool { TOOL_SYFT, TOOL_GRYPE, TOOL_COSIGN, TOOL_COUNT };

#define TOOL_ARGS(...) ((const char *const[]){__VA_ARGS__, NULL})

struct tool_call {
	enum tool tool;
	const char *const *args; /* without the program's name; ends with NULL */
	const char *dir;	 /* working directory, or NULL; only DIR/tmp is writable */
	const char *database;	 /* grype's cache directory, or NULL */
	bool writes_database;
	bool downloads;	     /* has the network and the proxy settings */
	int64_t deadline_ms; /* on the clock of now_ms() */
	/* Called several times per second, unless NULL. A negative result kills the tool. */
	int (*progress)(void *context);
	void *context;
};

struct tool_result {
	int status; /* the exit status, or 128 plus the signal */
	struct slice
		output; /* standard output, followed by a NUL; lives as long as the arena */
	const char *message; /* the end of standard error, as one short line of valid UTF-8 */
};

/*
 * Returns 0 if the tool ran to its end, whatever its status. Otherwise the tool is killed, and
 * the result is -ETIMEDOUT, -ECANCELED (by a signal or by `progress`), ERR_LIMIT (too much
 * output), ERR_UNAVAILABLE (it could not be started) or another -errno; `message` explains it.
 */
int tool_run(struct arena *a, const struct tool_call *call, struct tool_result *out) MUST_CHECK;

/*
 * Finds the tool and reads its version. Returns NULL, or a message if the tool is missing or
 * too old. It must succeed once before tool_run().
 */
const char *tool_check(struct arena *a, enum tool tool);
const char *tool_name(enum tool tool);
const char *tool_path(enum tool tool);
const char *tool_version(enum tool tool);
/* `version` is MAJOR.MINOR.PATCH. */
bool tool_is_at_least(enum tool tool, const char *version);
