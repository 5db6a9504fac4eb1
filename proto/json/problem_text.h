/* Prints an object of the OpenAPI schema `Problems`, for the client and packhouse-metadb. */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

/* Whether the list has a problem that is more severe than `info`. */
bool problem_text_needs_action(const json_t *list);
/* Escapes all text for a terminal. */
void problem_text_print(FILE *out, const json_t *list);
