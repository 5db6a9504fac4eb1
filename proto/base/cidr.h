/*
 * Lists of networks: "10.0.0.0/8, 192.0.2.7, 2001:db8::/32, ::1". An address without a prefix
 * is a network with one address. Pure functions; any thread.
 */
#pragma once

#include <stddef.h>

#include "proto/base/err.h"

#define CIDR_MAX 64

struct cidr {
	bool v6;
	unsigned bits;
	unsigned char address[16];
};

struct cidr_list {
	unsigned count;
	struct cidr net[CIDR_MAX];
};

/*
 * The empty text is the empty list; commas or blanks stand between networks. ERR_SYNTAX (also
 * if bits after the prefix are set, which is a typo) and ERR_LIMIT come with a sentence in why
 * that names the network and says what would be right.
 */
int cidr_list_read(const char *text, struct cidr_list *out, char *why, size_t size) MUST_CHECK;
/* The same without the sentence. */
int cidr_list_parse(const char *text, struct cidr_list *out) MUST_CHECK;

/* Is this numeric address (no brackets, no port) in one of them? */
bool cidr_list_has(const struct cidr_list *l, const char *host);
/* The same for addresses alone, however many, with blanks between them. */
bool address_listed(const char *list, const char *host);
