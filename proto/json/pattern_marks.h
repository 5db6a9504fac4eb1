/*
 * The ./ in front of a package pattern, which says that its first name is not the owner's or a
 * registry's. The registry stores the pattern without this mark.
 */
#pragma once

#include <jansson.h>

/*
 * A new array that shares the patterns of a policy, retention document, remote or role. The
 * document need not be valid.
 */
json_t *patterns_in(const json_t *document);
/* Both change the string in place. The second returns whether it had a mark. */
void pattern_mark(json_t *pattern);
bool pattern_unmark(json_t *pattern);
