/* Maps errors of PostgreSQL (SQLSTATE) to our result codes. Pure. */
#pragma once

/* NULL (an error of libpq) is ERR_UNAVAILABLE. *retry: it was rolled back and may be sent again
 * unchanged. */
int pg_error_code(const char *sqlstate, bool *retry);
/* True if it should be logged, because callers do not expect it. */
bool pg_error_unexpected(int code);
