/* The functions of the command table. They read their arguments from invocation.h. */
#pragma once

#define COMMAND(synopsis, description, function, details) void function(void);
#include "deploy/client/command_table.h"

struct json_t *remote_settings(void); /* the fields of a remote that the options set */
void import_migrate(void);

#define HELPER_NAME    "packhouse"
#define HELPER_PROGRAM "docker-credential-" HELPER_NAME
/* Runs an action of Docker's credential helper protocol. */
void helper_run(const char *action);
