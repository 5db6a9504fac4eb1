/* The reader without waiting, for await.c. */
#pragma once

#include "storage/client/reader.h"

/* Whether reader_take() has a result. The first call starts the reading. */
bool reader_ready(struct store_reader *r);
/* After reader_ready(). 0: taken, or at the end; or an error. */
int reader_take(struct store_reader *r, struct store_bytes *out) MUST_CHECK;
/* fn runs on the loop when reader_take() may have something new; NULL: no callback. */
void reader_on_change(struct store_reader *r, void (*fn)(void *arg), void *arg);
/* Longer than reserving memory and fetching a piece can take together. */
int64_t reader_wait_max_ms(const struct store_reader *r);
