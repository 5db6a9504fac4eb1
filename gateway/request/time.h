/* Times in JSON and in queries: RFC 3339. Pure; any thread. */
#pragma once

#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/base/rfc3339.h"

/* "2026-01-02T03:04:05Z". */
const char *api_json_time(struct arena *a, int64_t seconds);
