/*
 * Recognises parameters that hold a password, token or key by their names. They do not belong
 * into a URL, because proxies, browsers and logs keep it. Pure functions; any thread.
 */
#pragma once

#include "proto/base/arena.h"

/* Does a parameter of this name (decoded, in any case) hold something secret? */
bool secret_word(const char *name);

/*
 * The target of a request as a log may have it: what belongs to such a name in the query is
 * replaced by ***, also where the query is not properly escaped. The same text when there is
 * none.
 */
struct slice secret_hidden(struct arena *a, struct slice target);
