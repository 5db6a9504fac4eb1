/*
 * Password hashes by scrypt (RFC 7914): `scrypt$15$8$1$SALT$KEY`, that is log2 N, r and p, the
 * rest in base64url. Each computation takes 32 MiB and some 100 ms of a CPU, on purpose: call
 * these functions on worker threads. Any thread.
 */
#pragma once

#include <stddef.h>

#define PASSWORD_MIN	    10 /* bytes; characters in password_guessable() */
#define PASSWORD_MAX	    256
#define PASSWORD_SECRET_MAX 128

/* Hashes with a new salt. False: the library refuses, or there is no memory. */
bool password_hash(const char *password, char secret[PASSWORD_SECRET_MAX]);
/*
 * Does the password have this hash? With NULL or an unreadable hash the answer is no, after
 * the same time, so that nobody learns which accounts have a password.
 */
bool password_matches(const char *password, const char *secret);
/*
 * Is the password short, or made of the login, the email address, common words, dates,
 * sequences or repetitions? It must be UTF-8 of at most PASSWORD_MAX bytes.
 */
bool password_guessable(const char *password, const char *login, const char *email);
