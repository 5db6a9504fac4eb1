/* Functions that the commands for images, the inventory and pull policies share. */
#pragma once

#include <jansson.h>

/* Appends `name`=true to the query if the option was given. */
const char *with_flag(const char *path, const char *name, const char *option_name);
/* The messages of a list of policy violations. */
const char *as_violations(const json_t *violations);
/* The distinct vulnerabilities in the `trust` member of a list; "?" if they are unknown. */
const char *as_critical_count(const json_t *trust);
const char *as_high_count(const json_t *trust);

/* Says why the printed result is incomplete. Exits with 2, unless --allow-unchecked is given.
 */
void end_unchecked(const char *why);
