/* Who this keeper is for storage daemons, and the subcommand key. */
#pragma once

#include <stdbool.h>

#include "proto/base/err.h"

/* Loads the keys of this keeper, if it has any. *keyed: storage daemons need keys, too. */
int keeper_identify(bool *keyed) MUST_CHECK;

/*
 * The subcommand: its exit status. word: list, rotate, add or revoke; what: `tokens`, a
 * gateway's name, or a key. Without a word it prints the public key in cluster.key_file.
 */
int keeper_key(const char *word, const char *what);
