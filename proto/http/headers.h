/* Parsers for HTTP response headers. Pure functions; any thread. */
#pragma once

#include "proto/base/arena.h"

#define CHALLENGE_VALUE_MAX 1024

/* In the order of preference. */
enum auth_scheme { SCHEME_UNKNOWN, SCHEME_NONE, SCHEME_BASIC, SCHEME_BEARER };

struct challenge {
	enum auth_scheme scheme;
	const char *realm, *service, *scope; /* printable ASCII, or NULL */
};

/*
 * Parses one WWW-Authenticate header (RFC 9110, section 11.6.1), which may have several
 * challenges. It replaces *best if it finds a preferable one. Bearer requires a realm.
 */
void challenge_parse(struct arena *a, const char *header, struct challenge *best);

/*
 * Returns the space-separated scopes that satisfy both `own`, which is one scope, and those
 * that a challenge has `asked` for. Returns `own` itself if it covers them.
 */
const char *scope_merge(struct arena *a, const char *own, const char *asked);

/* The target with rel="next" in one Link header (RFC 8288), or NULL. */
const char *link_parse_next(struct arena *a, const char *header);

/* The number in RateLimit-Remaining, such as "76;w=21600". -1: `header` is NULL or invalid. */
int rate_limit_parse(const char *header);
