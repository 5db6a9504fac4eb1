/* The keeper's identity toward storage daemons, and the `key` subcommand. */
#pragma once

#include <stdbool.h>

#include "proto/base/err.h"

/* Loads this keeper's key pair, if it has one. Sets *keyed if cluster keys are enabled. */
int keeper_identify(bool *keyed) MUST_CHECK;

/*
 * Runs the subcommand and returns its exit status. `word` is list, rotate, add or revoke, and
 * `what` is "tokens", a gateway's name or a key. If `word` is NULL, prints the public key in
 * cluster.key_file.
 */
int keeper_key(const char *word, const char *what);
