/* The rows of command_table.h as an array. */
#include "deploy/client/table.h"

#include <stddef.h>

#include "deploy/client/handlers.h"

const struct command command_table[] = {
#define COMMAND(...) {__VA_ARGS__},
#include "deploy/client/command_table.h"
	{NULL, NULL, NULL, NULL},
};
