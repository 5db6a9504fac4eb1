/* Functions that the commands for images, the inventory and pull policies share. */
#pragma once

#include <jansson.h>

/* Appends `name`=true to the query if the option was given. */
const char *with_flag(const char *path, const char *name, const char *option_name);
/* The messages of a list of policy violations. */
const char *as_violations(const json_t *violations);
