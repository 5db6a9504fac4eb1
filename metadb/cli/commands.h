/* What the function of a command receives and can use. command_table.h lists the commands. */
#pragma once

#include <stdint.h>

#include "proto/base/err.h"
#include "proto/settings/syntax.h"

#define EXIT_USAGE 2

enum command_flag {
	NEEDS_DATABASE = 1,
	IN_TASK = 2, /* the function runs in a task, with a connection to the database */
	NEEDS_ALL_SETTINGS = 4,
	BUCKET_OPTIONAL = 8,
	DATABASE_OPTIONAL = 16,
	/* On a group's first row: a wrong subcommand or operand exits with 1 instead of 2. */
	MISUSE_IS_FAILURE = 32,
	SHORT_TIMEOUT = 64, /* its statements get database.timeout, as those of requests do */
	READS_SITE_STANDBY = 128, /* at a second site, it connects to that site's standby */
};

struct bucket_command;
struct invocation;

struct command {
	/* Returns the exit status, or an error code for command_run() to print. */
	int (*run)(struct invocation *in);
	unsigned flags;
	const char *synopsis, *description;
	int (*await_bucket)(struct bucket_command *c); /* what keeper_bucket() runs */
};

struct invocation {
	const struct command *command;
	const char *name, *action; /* "nodes" and "drain"; the action may be "" */
	struct arguments args;	   /* the operands follow the action */
	struct arena *arena;
	struct loop *loop; /* with IN_TASK */
	struct metadb *db; /* with IN_TASK */
};

/* Runs in->command, and returns its exit status. */
int command_run(struct invocation *in);
/* The option's value, or NULL. */
const char *command_option(const struct invocation *in, const char *name);
bool command_switch(const struct invocation *in, const char *name);
/* Prints "packhouse-metadb: NAME: MESSAGE", and returns `status`. */
int command_fail(const struct invocation *in, int status, const char *fmt, ...)
	PRINTF_LIKE(3, 4);
/* Returns database.standby_url in a form that connects both before and after a promotion. */
const char *command_standby_url(const struct invocation *in);
/* For commands that call libpq: narrows a URL with several servers to the latest primary, if
 * one responds. If only a former primary does, it prints an error and returns NULL. */
const char *command_primary_url(const struct invocation *in, const char *url);
/* Prints the message with a reference to the help, and returns EXIT_USAGE. */
int command_usage_error(const char *fmt, ...) PRINTF_LIKE(1, 2);

#define COMMAND(function, flags, synopsis, description) int function(struct invocation *in);
#define BUCKET(function, flags, synopsis, description)	int function(struct bucket_command *c);
#include "metadb/cli/command_table.h"
#undef COMMAND
#undef BUCKET

/* Sets up the bucket, and runs a BUCKET row in a task. */
int keeper_bucket(struct invocation *in);

/* For settings_load(): checks the settings of `serve` that are valid only in combination. */
void keeper_check_settings(void);
/* Loads this keeper's key pair, if it has one. Sets *keyed if cluster keys are enabled. */
int keeper_identify(bool *keyed) MUST_CHECK;
