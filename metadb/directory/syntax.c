/* libldap parses DNs. The functions that are used here neither read its configuration nor wait.
 */
#include "metadb/directory/syntax.h"

#include <ldap.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/base/utf8.h"

#define DIGITS "0123456789"

bool is_directory_url(const char *url)
{
	return strncmp(url, "ldap://", 7) == 0 || strncmp(url, "ldaps://", 8) == 0;
}

bool directory_url_parse(const char *url, struct directory_address *out)
{
	const char *host, *rest;
	size_t len;

	out->start_tls = strncmp(url, "ldap://", 7) == 0;
	if (!is_directory_url(url))
		return false;
	host = strchr(url, '/') + 2;
	if (*host == '[') {
		len = strspn(++host, DIGITS "abcdefABCDEF:.");
		if (host[len] != ']')
			return false;
		rest = host + len + 1;
	} else {
		len = strspn(host, DIGITS "abcdefghijklmnopqrstuvwxyz"
					  "ABCDEFGHIJKLMNOPQRSTUVWXYZ-_.");
		rest = host + len;
	}
	if (len == 0 || len >= sizeof(out->host) || *host == '.')
		return false;
	snprintf(out->host, sizeof(out->host), "%.*s", (int)len, host);
	if (*rest == '\0')
		rest = out->start_tls ? ":389" : ":636";
	if (*rest++ != ':' || *rest == '0')
		return false;
	len = strspn(rest, DIGITS);
	snprintf(out->port, sizeof(out->port), "%s", rest);
	return len > 0 && len <= 5 && rest[len] == '\0' && strtol(rest, NULL, 10) <= 65535;
}

static void print_escaped(FILE *out, const struct berval *text)
{
	for (ber_len_t i = 0; i < text->bv_len; i++) {
		unsigned char c = (unsigned char)text->bv_val[i];

		if (c < ' ' || c == 0x7f || (c == ' ' && (i == 0 || i + 1 == text->bv_len))) {
			fprintf(out, "\\%02x", c);
		} else if (strchr("\"+,;<>\\", c) != NULL || (c == '#' && i == 0)) {
			fprintf(out, "\\%c", c);
		} else {
			fputc(c, out);
		}
	}
}

char *directory_dn_normalize(struct arena *a, const char *text)
{
	char *printed = NULL, *result = NULL;
	bool binary = false;
	LDAPDN dn = NULL;
	size_t len;
	FILE *out;

	if (ldap_str2dn(text, &dn, LDAP_DN_FORMAT_LDAPV3) != LDAP_SUCCESS || dn == NULL)
		return NULL;
	out = open_memstream(&printed, &len);
	if (out == NULL)
		fatal("out of memory");
	for (size_t i = 0; dn[i] != NULL; i++) {
		for (size_t j = 0; dn[i][j] != NULL; j++) {
			fputs(j > 0 ? "+" : i > 0 ? "," : "", out);
			print_escaped(out, &dn[i][j]->la_attr);
			fputc('=', out);
			print_escaped(out, &dn[i][j]->la_value);
			binary |= (dn[i][j]->la_flags & LDAP_AVA_BINARY) != 0;
		}
	}
	if (fclose(out) != 0)
		fatal("out of memory");
	utf8_lower(printed);
	if (!binary && utf8_valid(printed))
		result = arena_strdup(a, printed);
	free(printed);
	ldap_dnfree(dn);
	return result;
}

char *directory_filter_escape(struct arena *a, const char *value)
{
	char *escaped = arena_alloc(a, 3 * strlen(value) + 1), *end = escaped;

	for (const unsigned char *c = (const unsigned char *)value; *c != '\0'; c++) {
		if (*c <= ' ' || *c > '~' || strchr("*()\\", *c) != NULL)
			end += snprintf(end, 4, "\\%02x", *c);
		else
			*end++ = (char)*c;
	}
	return escaped;
}

bool directory_filter_enclosed(const char *filter)
{
	size_t depth = 0;

	if (*filter != '(')
		return false;
	do {
		depth += (size_t)(*filter == '(') - (size_t)(*filter == ')');
	} while (*++filter != '\0' && depth > 0);
	return depth == 0 && *filter == '\0';
}

bool directory_time_parse(const char *text, time_t *out)
{
	char padded[] = "YYYYMMDDHH0000";
	size_t len = strspn(text, DIGITS);
	struct tm tm = {}, zone = {};

	if (len != 10 && len != 12 && len != 14)
		return false;
	memcpy(padded, text, len);
	text = strptime(text + strspn(text, DIGITS ".,"), "%z", &zone);
	if (text == NULL || *text != '\0' || strptime(padded, "%Y%m%d%H%M%S", &tm) == NULL)
		return false;
	*out = timegm(&tm) - zone.tm_gmtoff;
	return true;
}

bool directory_range_parse(const char *option, struct directory_range *out)
{
	char first[10], last[10];
	int end = 0;

	if (strncasecmp(option, ";range=", 7) != 0 ||
	    sscanf(option + 7, "%9[0-9]-%9[0-9*]%n", first, last, &end) != 2 ||
	    option[7 + end] != '\0')
		return false;
	out->first = strtol(first, NULL, 10);
	out->next = strcmp(last, "*") == 0 ? 0 : strtol(last, NULL, 10) + 1;
	return out->next == 0 || (strchr(last, '*') == NULL && out->next > out->first);
}
