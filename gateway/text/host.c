/* Normalizes host names from requests and settings. */
#include "gateway/text/host.h"

#include <ctype.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

constexpr int HOST_MAX = 255;
#define DIGITS "0123456789"

/* The length of the name or address at the start of a lower-case text; 0 if there is none. */
static size_t name_length(const char *text)
{
	size_t len;

	if (*text != '[')
		return isalnum((unsigned char)*text)
			       ? strspn(text, "abcdefghijklmnopqrstuvwxyz.-_" DIGITS)
			       : 0;
	len = strspn(text + 1, "abcdef:." DIGITS);
	return len >= 2 && text[len + 1] == ']' ? len + 2 : 0;
}

const char *host_normalize(struct arena *a, const char *text)
{
	long port = 443;
	size_t len;
	char *host;

	if (strlen(text) > HOST_MAX)
		return NULL;
	host = arena_strdup(a, text);
	for (char *c = host; *c != '\0'; c++)
		*c = (char)tolower((unsigned char)*c);
	len = name_length(host);
	if (len == 0)
		return NULL;
	if (host[len] != '\0') {
		const char *digits = host + len + 1;

		port = strtol(digits, NULL, 10);
		if (host[len] != ':' || digits[strspn(digits, DIGITS)] != '\0' || port < 1 ||
		    port > UINT16_MAX)
			return NULL;
	}
	while (host[len - 1] == '.')
		len--;
	host[len] = '\0';
	return port == 80 || port == 443 ? host : arena_printf(a, "%s:%ld", host, port);
}
