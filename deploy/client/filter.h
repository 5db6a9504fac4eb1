/* The option --jq. */
#pragma once

#include "deploy/client/invocation.h"

/* Compiles --jq and --json-fields, if given. Either implies both --jq and --json. */
void filter_compile(void);
/* Prints each result for this JSON text on a line, and strings without their quotes. */
void filter_print(const char *json);
