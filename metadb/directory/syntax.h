/* LDAP's text formats: URLs, distinguished names, filters, times and value ranges. Any thread.
 */
#pragma once

#include <time.h>

#include "proto/base/arena.h"

struct directory_address {
	bool start_tls; /* ldap://, as opposed to ldaps:// */
	char host[256];
	char port[6];
};

/* Whether an issuer with this URL is a directory. */
bool is_directory_url(const char *url);
/* Accepts ldap://HOST[:PORT] and ldaps://HOST[:PORT], and nothing after them. */
bool directory_url_parse(const char *url, struct directory_address *out);

/*
 * The spelling in which DNs are compared: common Latin, Greek and Cyrillic letters in lower
 * case, no spaces around the separators, and a backslash only where RFC 4514 requires one. NULL
 * if `text` is not a DN.
 */
char *directory_dn_normalize(struct arena *a, const char *text);

/* Escapes a value for a search filter (RFC 4515). */
char *directory_filter_escape(struct arena *a, const char *value);
/* Whether `filter` is enclosed in one pair of parentheses, and those within are balanced. */
bool directory_filter_enclosed(const char *filter);

/* Parses a Generalized Time (RFC 4517), ignoring its fraction. */
bool directory_time_parse(const char *text, time_t *out);

/* Part of an attribute's values, as Active Directory names it: "member;range=0-1499". */
struct directory_range {
	long first;
	long next; /* the index at which the next part begins; 0: this is the last one */
};
bool directory_range_parse(const char *option, struct directory_range *out);
