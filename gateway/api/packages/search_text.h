/* Interprets what a user types or pastes into the search. Pure. */
#pragma once

#include "proto/base/arena.h"

/* Each member may be "". `name` is a prefix of `words`, and may begin with a host and an owner.
 */
struct search_text {
	const char *words;   /* to find packages */
	const char *name;    /* to select the packages whose images are searched */
	const char *version; /* may be a tag, a commit or a digest */
};

/*
 * Accepts words, of which the last may be a version, or any line that contains an image
 * reference, a digest, a commit or its URL. Of several references, it prefers one on `host`.
 */
struct search_text search_text_parse(struct arena *a, const char *text, const char *host);

/* Whether the text is a commit, which may be abbreviated. */
bool search_text_is_commit(const char *text);
