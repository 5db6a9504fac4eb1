/*
 * Time-based one-time passwords (RFC 6238), with the parameters that all authenticator apps
 * support: HMAC-SHA-1, six digits and steps of 30 seconds. Any thread.
 */
#pragma once

#include <stdint.h>

#define TOTP_SECRET_LEN 32 /* 160 bits in base32 */

void totp_secret_make(char secret[TOTP_SECRET_LEN + 1]);
/* Returns the time step of `code` if it is that of `now` (Unix time) or an adjacent one.
 * Returns 0 otherwise, and for a malformed secret. */
int64_t totp_find_step(const char *secret, const char *code, int64_t now);
