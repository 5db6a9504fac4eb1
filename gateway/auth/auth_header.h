/*
 * Parses the Authorization header: scheme, user and credential. Pure functions; any thread.
 *
 *   Basic    the password is the credential; the user name matters only for an imported secret
 *   Bearer   a bearer token of ours, or a credential: plain, as base64(credential) or as
 *            base64(user:credential), as scripts send it. `Bearer QQ==` is anonymous.
 *   token    the credential, as for GitHub's REST
 */
#pragma once

#include <stddef.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"

enum auth_kind {
	AUTH_KIND_NONE,	      /* no header, or one that means an anonymous caller */
	AUTH_KIND_CREDENTIAL, /* a personal access token or the like, in `secret` */
	AUTH_KIND_COMPACT,    /* a bearer token of ours, in `secret` */
	AUTH_KIND_PASSWORD, /* has spaces or is not ASCII, so it can only be an imported secret
			     */
};

struct auth_header {
	enum auth_kind kind;
	const char *user;   /* Basic only; "" else */
	const char *secret; /* at most AUTH_SECRET_MAX; visible ASCII unless a password */
};

#define AUTH_SECRET_MAX 8192

/* Three base64url parts with dots between them. */
bool auth_looks_compact(const char *text, size_t len);

/* ERR_SYNTAX: a header that carries no credential this registry understands. */
int auth_header_parse(struct arena *a, const char *text, size_t len,
		      struct auth_header *out) MUST_CHECK;
