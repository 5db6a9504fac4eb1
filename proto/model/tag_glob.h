/*
 * Glob patterns for tags and package names: * matches any string and ? one character. Pure; any
 * thread.
 */
#pragma once

struct arena;

#define GLOB_WILDCARDS_MAX 8 /* each one slows down matching */

/* True if replacing each wildcard with a letter gives a valid package name. */
bool package_glob_valid(const char *glob);

/*
 * Converts a glob to an SQL LIKE pattern. Returns NULL if it can match no tag or has too many
 * wildcards.
 */
const char *tag_glob_like(struct arena *a, const char *glob);

/* A set of positions in a tag, one bit for each of its at most 128 characters. */
__extension__ typedef unsigned __int128 tag_positions;

/* A tag that is prepared for matching against any number of globs. */
struct tag_index {
	tag_positions of[128]; /* by ASCII character */
	tag_positions all, last;
};

/* An empty text, or one that is too long for a tag, matches no glob. */
void tag_index_init(struct tag_index *index, const char *tag);
/* Takes at most one step for each character of the glob. */
bool tag_glob_matches(const char *glob, const struct tag_index *index);
