/*
 * Finds keys of a manifest, index or image configuration that Go clients read differently from
 * Packhouse.
 *
 * Go's encoding/json matches a key to a field under Unicode case folding, and the last match
 * wins. Packhouse matches keys exactly. With both "layers" and "Layers", a scanner and a
 * container runtime would therefore see different images. Exact duplicates are left to the
 * parser's JSON_REJECT_DUPLICATES. The functions are pure and safe in any thread.
 */
#pragma once

#include <jansson.h>

#include "proto/base/arena.h"

/* These return a message that names the key and its correct spelling, or NULL. */
const char *manifest_key_fault(struct arena *a, const json_t *manifest);
const char *config_key_fault(struct arena *a, const json_t *config);

/* Whether a Go client would read `key` as the field `name`. */
bool key_folds_to(const char *key, const char *name);
/* Whether a Go client would find the member `name` in this object. */
bool has_folded_key(const json_t *object, const char *name);
