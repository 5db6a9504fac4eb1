/*
 * A store may deny an object that was just written, and a bucket that is missing denies all of
 * them. A keeper therefore believes that an object is missing or corrupt only if it finds so
 * twice, DOUBT_MS apart, and can read the marker afterward.
 */
#pragma once

#include <stdint.h>

#define DOUBT_MS 10000

/* Notes a failed check of the object or gen. True if an earlier one is at least DOUBT_MS old.
 */
bool doubt_repeated(int64_t id);
/* The object is intact, or its damage has been recorded. */
void doubt_clear(int64_t id);

/*
 * The delay until the object of a lost blob is checked again. It doubles from DOUBT_MS up to an
 * hour, so a blob is not lost for much longer than the store's fault lasts.
 */
int64_t doubt_retry_ms(int64_t lost_for_ms);
