/* Gives the details of problems a code and parameters, for translations and remedies. */
#pragma once

#include <jansson.h>

/* Returns a new {message_code, message_params}, or {} if no template of `problem` matches. */
json_t *problem_detail_parse(const char *problem, const char *detail);
