/*
 * Chooses the proxy for a request. libcurl could do that, but the address guard must know the
 * choice before the connection is opened. The environment variables are those that libcurl
 * reads.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/outgoing/outgoing_private.h"
#include "proto/settings/settings.h"

#define SEPARATORS ", \t"

static bool entry_covers(char *entry, const char *host)
{
	size_t len = strlen(entry), host_len = strlen(host);
	struct cidr_list networks;

	if (strcmp(entry, "*") == 0)
		return true;
	if (cidr_list_parse(entry, &networks) == 0)
		return cidr_list_has(&networks, host);
	if (cidr_list_parse(host, &networks) == 0) /* an address is in no domain */
		return false;
	if (entry[len - 1] == '.')
		entry[--len] = '\0';
	if (entry[0] == '.') {
		entry++;
		len--;
	}
	return len > 0 && len <= host_len && strcasecmp(host + host_len - len, entry) == 0 &&
	       (len == host_len || host[host_len - len - 1] == '.');
}

bool proxy_excluded(const char *list, const char *host)
{
	for (size_t len; *(list += strspn(list, SEPARATORS)) != '\0'; list += len) {
		char entry[256];

		len = strcspn(list, SEPARATORS);
		if (len >= sizeof(entry))
			continue;
		snprintf(entry, sizeof(entry), "%.*s", (int)len, list);
		if (entry_covers(entry, host))
			return true;
	}
	return false;
}

/* The first of two environment variables that is not empty, or "". */
static const char *variable(const char *name, const char *other)
{
	const char *value = getenv(name);

	if ((value == NULL || *value == '\0') && other != NULL)
		value = getenv(other);
	return value != NULL ? value : "";
}

const char *proxy_select(enum outgoing_proxy mode, bool https, const char *host)
{
	const char *proxy = settings()->gateway_outgoing_proxy;

	if (mode == OUTGOING_PROXY_NONE ||
	    proxy_excluded(settings()->gateway_outgoing_no_proxy, host))
		return NULL;
	if (*proxy == '\0' && mode != OUTGOING_PROXY_SETTING &&
	    !proxy_excluded(variable("no_proxy", "NO_PROXY"), host)) {
		proxy = https ? variable("https_proxy", "HTTPS_PROXY")
			      : variable("http_proxy", NULL);
		if (*proxy == '\0')
			proxy = variable("all_proxy", "ALL_PROXY");
	}
	return *proxy != '\0' ? proxy : NULL;
}

bool proxy_uses_tls(const char *proxy)
{
	return proxy != NULL && strncasecmp(proxy, "https:", 6) == 0;
}
