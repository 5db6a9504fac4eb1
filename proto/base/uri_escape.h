/* Percent-encoding (RFC 3986) of path segments, query values and form fields. Any thread. */
#pragma once

#include "proto/base/arena.h"

/* Encodes every byte except letters, digits, "-._~" and the characters in `keep`. */
const char *uri_escape(struct arena *a, const char *text, const char *keep);
