/* The command table, from which parsing, help, completion and the man page are derived. */
#pragma once

struct command {
	const char *synopsis; /* as read_synopsis() describes */
	const char *description;
	void (*run)(void); /* NULL for a command that deploy/packhouse implements */
	/*
	 * The rest of the command's help: a line "--option what it does" for each option that
	 * help.c does not describe, and a line "$ arguments" for each example.
	 */
	const char *details;
};

/* Ends with a NULL synopsis. */
extern const struct command command_table[];
