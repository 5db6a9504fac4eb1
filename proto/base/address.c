/* Numeric only: name resolution blocks, and a name may change under a running process.
 * proto/async/resolve.h looks names up. */
#include "proto/base/address.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

constexpr int NAME_MAX_BYTES = 254; /* with a dot at the end */

static int parse_port(const char *text, uint16_t *out)
{
	long port = 0;

	if (*text == '\0' || strlen(text) > 5)
		return ERR_SYNTAX;
	for (; *text != '\0'; text++) {
		if (*text < '0' || *text > '9')
			return ERR_SYNTAX;
		port = port * 10 + (*text - '0');
	}
	if (port > UINT16_MAX)
		return ERR_SYNTAX;
	*out = (uint16_t)port;
	return 0;
}

static bool is_numeric_host(const char *host, bool bracketed)
{
	unsigned char raw[sizeof(struct in6_addr)];

	return inet_pton(bracketed ? AF_INET6 : AF_INET, host, raw) == 1;
}

int address_parse(const char *text, struct address *out)
{
	bool bracketed = text[0] == '[';
	const char *host = bracketed ? text + 1 : text;
	const char *end = strchr(host, bracketed ? ']' : ':');
	size_t len;

	if (end == NULL)
		return ERR_SYNTAX;
	len = (size_t)(end - host);
	if (len >= sizeof(out->host) || (bracketed && end[1] != ':'))
		return ERR_SYNTAX;
	memcpy(out->host, host, len);
	out->host[len] = '\0';
	if (!is_numeric_host(out->host, bracketed))
		return ERR_SYNTAX;
	return parse_port(end + (bracketed ? 2 : 1), &out->port);
}

/* One part of a name, of `len` bytes. */
static bool is_label(const char *text, size_t len)
{
	if (len == 0 || len > 63 || text[0] == '-' || text[len - 1] == '-')
		return false;
	for (size_t i = 0; i < len; i++)
		if (!isalnum((unsigned char)text[i]) && text[i] != '-' && text[i] != '_')
			return false;
	return true;
}

int address_parse_name(const char *text, uint16_t *port)
{
	size_t end = strcspn(text, ":");
	bool letter = false;

	if (text[end] != ':' || end > NAME_MAX_BYTES)
		return ERR_SYNTAX;
	if (end > 0 && text[end - 1] == '.')
		end--;
	for (size_t at = 0; at <= end;) {
		size_t len = strcspn(text + at, ".:");

		if (at + len > end || !is_label(text + at, len))
			return ERR_SYNTAX;
		letter = strspn(text + at, "0123456789") < len;
		at += len + 1;
	}
	return letter ? parse_port(strchr(text, ':') + 1, port) : ERR_SYNTAX;
}

bool address_is_any(const char *host)
{
	return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
}

bool address_is_loopback(const char *text)
{
	return strncmp(text, "127.", 4) == 0 || strcmp(text, "::1") == 0 ||
	       strncmp(text, "[::1]", 5) == 0;
}

char *address_text(const struct address *a, char *buf)
{
	const char *fmt = strchr(a->host, ':') != NULL ? "[%s]:%u" : "%s:%u";

	snprintf(buf, ADDRESS_TEXT_MAX, fmt, a->host, a->port);
	return buf;
}

int address_socket(const char *host, uint16_t port, struct sockaddr_storage *ss, socklen_t *len)
{
	struct sockaddr_in *in4 = (struct sockaddr_in *)ss;
	struct sockaddr_in6 *in6 = (struct sockaddr_in6 *)ss;

	memset(ss, 0, sizeof(*ss));
	if (inet_pton(AF_INET, host, &in4->sin_addr) == 1) {
		in4->sin_family = AF_INET;
		in4->sin_port = htons(port);
		*len = sizeof(*in4);
		return 0;
	}
	if (inet_pton(AF_INET6, host, &in6->sin6_addr) == 1) {
		in6->sin6_family = AF_INET6;
		in6->sin6_port = htons(port);
		*len = sizeof(*in6);
		return 0;
	}
	return ERR_SYNTAX;
}

uint16_t address_socket_port(const struct sockaddr_storage *ss)
{
	return ntohs(ss->ss_family == AF_INET6 ? ((const struct sockaddr_in6 *)ss)->sin6_port
					       : ((const struct sockaddr_in *)ss)->sin_port);
}
