/* The output of `packhouse check`, for the client and for packhouse-metadb. */
#pragma once

#include <jansson.h>
#include <stdio.h>

#define CANNOT_CHECK 2

/* `result` has the OpenAPI schema CheckResult. */
void check_text_print(FILE *out, const json_t *result);
/* 0 if it is clean, 1 if it has findings, or CANNOT_CHECK if it is NULL or malformed. */
int check_exit_status(const json_t *result);
/* Returns false if this phase, which may be NULL, has no message. */
bool check_progress_print(FILE *out, const char *phase, long long remaining);
