/* Networks as address and length of the prefix. */
#include "proto/base/cidr.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <arpa/inet.h>

constexpr int NET_TEXT_MAX = 64;
#define SEPARATORS   ", \t"

static int address_read(const char *text, struct cidr *out)
{
	memset(out, 0, sizeof(*out));
	if (inet_pton(AF_INET, text, out->address) == 1) {
		out->bits = 32;
		return 0;
	}
	out->v6 = true;
	out->bits = 128;
	return inet_pton(AF_INET6, text, out->address) == 1 ? 0 : ERR_SYNTAX;
}

/* The first `bits` bits of both are the same. */
static bool same_prefix(const unsigned char *a, const unsigned char *b, unsigned bits)
{
	unsigned whole = bits / 8, rest = bits % 8;

	if (memcmp(a, b, whole) != 0)
		return false;
	return rest == 0 || ((a[whole] ^ b[whole]) >> (8 - rest)) == 0;
}

/* Clears the bits behind the prefix; false: there were some. */
static bool clear_behind(struct cidr *net)
{
	bool clear = true;

	for (unsigned bit = net->bits; bit < (net->v6 ? 128 : 32); bit++) {
		unsigned char mask = (unsigned char)(0x80 >> bit % 8);

		clear = clear && (net->address[bit / 8] & mask) == 0;
		net->address[bit / 8] &= (unsigned char)~mask;
	}
	return clear;
}

static int refuse(char *why, size_t size, const char *word, const char *what)
{
	snprintf(why, size, "%.48s%s", word, what);
	return ERR_SYNTAX;
}

/* word: "10.0.0.0/8", "::1" */
static int net_read(const char *word, struct cidr *out, char *why, size_t size)
{
	char text[NET_TEXT_MAX], net[INET6_ADDRSTRLEN] = "";
	char *slash;
	size_t digits;

	snprintf(text, sizeof(text), "%s", word);
	slash = strchr(text, '/');
	if (slash != NULL)
		*slash++ = '\0';
	if (address_read(text, out) < 0)
		return refuse(why, size, word,
			      " is not a numeric address or network, such as 10.0.0.0/8 or "
			      "192.0.2.7");
	if (slash == NULL)
		return 0;
	digits = strspn(slash, "0123456789");
	if (digits == 0 || digits > 3 || slash[digits] != '\0' ||
	    strtoul(slash, NULL, 10) > out->bits)
		return refuse(why, size, word,
			      out->v6 ? ": the prefix length must be a number up to 128, as "
					"in 2001:db8::/32"
				      : ": the prefix length must be a number up to 32, as "
					"in 10.0.0.0/8");
	out->bits = (unsigned)strtoul(slash, NULL, 10);
	if (clear_behind(out))
		return 0;
	snprintf(why, size,
		 "%.48s has host bits set: use %s/%u for the network, or %s for the single "
		 "address",
		 word, inet_ntop(out->v6 ? AF_INET6 : AF_INET, out->address, net, sizeof(net)),
		 out->bits, text);
	return ERR_SYNTAX;
}

int cidr_list_read(const char *text, struct cidr_list *out, char *why, size_t size)
{
	out->count = 0;
	for (text += strspn(text, SEPARATORS); *text != '\0';
	     text += strspn(text, SEPARATORS)) {
		size_t len = strcspn(text, SEPARATORS);
		char word[NET_TEXT_MAX];
		int rc;

		if (out->count == CIDR_MAX) {
			snprintf(why, size, "must not list more than %d networks", CIDR_MAX);
			return ERR_LIMIT;
		}
		snprintf(word, sizeof(word), "%.*s", (int)len, text);
		if (len >= sizeof(word))
			return refuse(why, size, word, "… is too long for an address");
		rc = net_read(word, &out->net[out->count], why, size);
		if (rc < 0)
			return rc;
		out->count++;
		text += len;
	}
	return 0;
}

int cidr_list_parse(const char *text, struct cidr_list *out)
{
	char why[1];

	return cidr_list_read(text, out, why, sizeof(why));
}

bool cidr_list_has(const struct cidr_list *l, const char *host)
{
	struct cidr one;

	if (l->count == 0 || address_read(host, &one) < 0)
		return false;
	for (unsigned i = 0; i < l->count; i++)
		if (l->net[i].v6 == one.v6 &&
		    same_prefix(l->net[i].address, one.address, l->net[i].bits))
			return true;
	return false;
}

bool address_listed(const char *list, const char *host)
{
	struct cidr wanted, one;
	char word[NET_TEXT_MAX];

	if (address_read(host, &wanted) < 0)
		return false;
	for (list += strspn(list, " "); *list != '\0'; list += strspn(list, " ")) {
		size_t len = strcspn(list, " ");

		snprintf(word, sizeof(word), "%.*s", (int)len, list);
		if (address_read(word, &one) == 0 && one.v6 == wanted.v6 &&
		    memcmp(one.address, wanted.address, sizeof(one.address)) == 0)
			return true;
		list += len;
	}
	return false;
}
