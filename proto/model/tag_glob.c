/*
 * Matches tags against globs, and converts globs to SQL patterns. Tags contain only letters,
 * digits and _.- characters.
 */
#include "proto/model/tag_glob.h"

#include <string.h>

#include "proto/base/arena.h"
#include "proto/model/name.h"

constexpr int GLOB_MAX = 128; /* the maximum length of a tag */

bool package_glob_valid(const char *glob)
{
	char name[REPOSITORY_MAX + 1];
	size_t len = strlen(glob);
	int wildcards = 0;

	if (len > REPOSITORY_MAX)
		return false;
	memcpy(name, glob, len + 1);
	for (char *c = name; (c = strpbrk(c, "*?")) != NULL; wildcards++)
		*c = 'a';
	return wildcards <= GLOB_WILDCARDS_MAX && repository_valid(name, len);
}

const char *tag_glob_like(struct arena *a, const char *glob)
{
	size_t len = strlen(glob), n = 0;
	char *out = arena_alloc(a, 2 * len + 1);
	int wild = 0;

	for (const char *c = glob; *c != '\0'; c++) {
		if (*c == '*' || *c == '?') {
			out[n++] = *c == '*' ? '%' : '_';
			wild++;
			continue;
		}
		if (strchr("_.-", *c) == NULL && !((*c | 32) >= 'a' && (*c | 32) <= 'z') &&
		    !(*c >= '0' && *c <= '9'))
			return NULL;
		if (*c == '_')
			out[n++] = '\\';
		out[n++] = *c;
	}
	out[n] = '\0';
	return len > 0 && len <= GLOB_MAX && wild <= GLOB_WILDCARDS_MAX ? out : NULL;
}

void tag_index_init(struct tag_index *index, const char *tag)
{
	size_t len = strlen(tag);

	memset(index, 0, sizeof(*index));
	for (size_t i = 0; len <= GLOB_MAX && i < len; i++) {
		index->last = (tag_positions)1 << i;
		index->all |= index->last;
		index->of[tag[i] & 0x7f] |= index->last;
	}
}

/*
 * Tracks all ways to match at once, so it never backtracks: `ends` has the positions at which
 * the part of the glob read so far can end, and `empty` is set while that part can be empty.
 */
bool tag_glob_matches(const char *glob, const struct tag_index *index)
{
	tag_positions ends = 0;
	bool empty = true;

	for (; *glob != '\0' && (empty || ends != 0); glob++) {
		if (*glob == '*') {
			/* x | -x sets every bit from the lowest set one upwards. */
			ends = empty ? index->all : (ends | -ends) & index->all;
			continue;
		}
		ends = (ends << 1 | empty) &
		       (*glob == '?' ? index->all : index->of[*glob & 0x7f]);
		empty = false;
	}
	return (ends & index->last) != 0;
}
