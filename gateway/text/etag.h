/*
 * Entity tags: If-Match, If-None-Match and If-Range against the digest of what is served (RFC
 * 9110 §8.8.3, §13.1). The tag of a manifest or a blob is its digest in quotes, and strong:
 * bytes never change under it. Pure functions; any thread.
 */
#pragma once

#include <stddef.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"

/* If-None-Match: a list of tags, weak ones too, or `*`. False for NULL and for other text. */
bool etag_listed(const char *header, const char *digest);
/*
 * If-None-Match or (strong: without weak tags) If-Match, to be compared later: the texts
 * between the quotes, in ASCII, or "*". ERR_SYNTAX for other text, also for "*" in quotes.
 */
int etag_list(struct arena *a, const char *header, bool strong, const char *const **out,
	      size_t *count) MUST_CHECK;
/* If-Range: exactly this strong tag. A date never is: nothing here has a Last-Modified. */
bool etag_is(const char *header, const char *digest);
