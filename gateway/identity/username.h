/* Derives the username of a new account from a name at an identity provider. Any thread. */
#pragma once

#include "proto/base/arena.h"

/*
 * Returns a valid login that is not reserved, for any name. `email` may be empty. Different
 * names can give the same result, so never use it to look up an existing account.
 */
const char *username_derive(struct arena *a, const char *name, const char *email);
