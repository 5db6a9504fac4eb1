/* The part of `packhouse mirror` that `packhouse remote add --mirror` shares. */
#pragma once

#include <jansson.h>

/* Asks for confirmation if `host` has a mirror whose images do not come from `org`. */
void confirm_mirror_change(const char *host, const char *org);

/*
 * Creates or changes a mirror and returns it. A NULL `org` serves the registry's own packages.
 * A NULL `server_name` keeps the current one, and "none" removes it.
 */
json_t *put_mirror(const char *host, const char *org, const char *server_name);
