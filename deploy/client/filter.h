/* The option --jq. */
#pragma once

#include "deploy/client/invocation.h"

/* Fails if the expression is not valid, so that a command with a typo changes nothing. */
void filter_compile(const char *expression);
/* Prints each result for this JSON text on a line, and strings without their quotes. */
void filter_print(const char *json);
