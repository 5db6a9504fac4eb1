/*
 * Form of a token: `ph_`, 34 random characters and 6 of checksum, all of [0-9A-Za-z]. Tokens
 * are created and checked in metadb/credentials/tokens.h. Pure functions; any thread.
 *
 * The last eight characters are stored and shown, so that people can recognise a token that was
 * found somewhere. They are two random characters (12 bits) and the checksum (32 bits): 158 of
 * the 202 random bits stay secret, more than the 128 that are considered safe.
 */
#pragma once

#include <stddef.h>

#define TOKEN_PREFIX	 "ph_"
#define TOKEN_PREFIX_LEN 3
#define TOKEN_TEXT_LEN	 43
#define TOKEN_HINT_LEN	 8
#define TOKEN_ALPHABET	 "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

/* May a token end with these eight characters? */
bool token_hint_shaped(const char *text);
