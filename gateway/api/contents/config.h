/*
 * Converts an image config into response fields. Pure; any thread.
 */
#pragma once

#include <jansson.h>

/*
 * Adds `config`, `labels`, `built_at` and `history` to a response. `parsed` is the config, or
 * NULL if there is none. `layers` is the response's array, to which history steps refer.
 */
void contents_config_add(json_t *answer, const json_t *parsed, const json_t *layers);
