/* Parses the times in requests, and in the output of other programs. Pure; any thread. */
#pragma once

#include <stdint.h>

#include "proto/base/err.h"

/*
 * Converts "2026-01-02T03:04:05Z" to seconds since 1970. A fraction is ignored. An offset such
 * as +02:00 or +0200 may replace the Z. Returns ERR_SYNTAX for any other text, for a day, time
 * or offset that does not exist, and for a year before 1970.
 */
int rfc3339_parse(const char *text, int64_t *out) MUST_CHECK;
