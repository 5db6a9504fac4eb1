/* The command table, from which parsing, help, completion and the man page are derived. */
#pragma once

struct command {
	const char *synopsis; /* as proto/settings/syntax.h describes */
	const char *description;
	void (*run)(void); /* NULL for a command that deploy/packhouse implements */
};

/* Ends with a NULL synopsis. */
extern const struct command command_table[];
