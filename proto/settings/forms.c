/*
 * Forms of text settings: addresses, names, URLs. Each function accepts every way to write a
 * value that has only one meaning, such as "localhost", and returns the normal form. For other
 * values it says what would be right.
 */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "proto/base/address.h"
#include "proto/base/cidr.h"
#include "proto/base/peer_key.h"
#include "proto/base/spelling.h"
#include "proto/settings/rows.h"

constexpr int NAME_BYTES_MAX = 63;
constexpr int ENDPOINTS_MAX = 16; /* RESOLVE_NAMES_MAX */
constexpr int LISTENERS_MAX = 8;  /* PROBE_SOCKETS_MAX */
#define SEPARATORS     ", ;\t"

/* Normal form of one element of a list; NULL: invalid, with the reason in *why. */
typedef const char *take_element(struct arena *a, const char *word, const char **why);

static const char *refuse(const char **why, const char *text)
{
	*why = text;
	return NULL;
}

/* "a, b c" → "a,b,c", each taken by `take`. */
static const char *take_list(struct arena *a, const char *value, take_element *take,
			     const char **why)
{
	const char *out = "";

	for (const char *at = setting_value_bare(a, value); *at != '\0';) {
		size_t len = strcspn(at, SEPARATORS);
		const char *word;

		if (len > 0) {
			word = take(a, arena_memdup(a, at, len), why);
			if (word == NULL)
				return NULL;
			out = *out == '\0' ? word : arena_printf(a, "%s,%s", out, word);
		}
		at += len;
		at += strspn(at, SEPARATORS);
	}
	return out;
}

/* Of a list as take_list() makes it, or NULL. */
static unsigned elements(const char *list)
{
	unsigned count = list != NULL && *list != '\0';

	for (const char *at = list; at != NULL && *at != '\0'; at++)
		count += *at == ',';
	return count;
}

const char *form_text(struct arena *, const char *value, const char **)
{
	return value;
}

const char *form_path(struct arena *a, const char *value, const char **why)
{
	return form_text(a, value, why);
}

const char *form_level(struct arena *a, const char *value, const char **why)
{
	static const char *const levels[][2] = {
		{"debug", "debug"},  {"info", "info"},	 {"warn", "warn"},
		{"warning", "warn"}, {"error", "error"}, {"err", "error"},
	};

	value = setting_value_bare(a, value);
	for (size_t i = 0; i < countof(levels); i++)
		if (strcasecmp(value, levels[i][0]) == 0)
			return levels[i][1];
	return refuse(why, "expected debug, info, warn or error");
}

const char *form_log_format(struct arena *a, const char *value, const char **why)
{
	value = setting_value_bare(a, value);
	if (strcasecmp(value, "json") == 0)
		return "json";
	if (strcasecmp(value, "text") == 0 || strcasecmp(value, "logfmt") == 0)
		return "text";
	return refuse(why, "expected text or json");
}

const char *form_proxy_headers(struct arena *a, const char *value, const char **why)
{
	value = setting_value_bare(a, value);
	if (strcasecmp(value, "x-forwarded") == 0)
		return "x-forwarded";
	if (strcasecmp(value, "forwarded") == 0)
		return "forwarded";
	return *value == '\0' ? value : refuse(why, "expected x-forwarded or forwarded");
}

/* In a URI the password is before the last '@'; after it " #" begins a comment. */
const char *form_database(struct arena *a, const char *value, const char **)
{
	const char *at = strrchr(value, '@');
	const char *comment = strstr(at != NULL ? at : value, " #");

	if (strncasecmp(value, "postgres", 8) != 0 || strstr(value, "://") == NULL ||
	    comment == NULL)
		return value;
	return setting_value_trim(a, arena_memdup(a, value, (size_t)(comment - value)));
}

static const char *take_name(struct arena *, const char *word, const char **why)
{
	if (strlen(word) > NAME_BYTES_MAX)
		return refuse(why, "expected a name of at most 63 bytes, such as storage-1");
	for (const char *c = word; *c != '\0'; c++)
		if (iscntrl((unsigned char)*c) || *c == '"' || *c == '\'')
			return refuse(why,
				      "expected letters, digits and '-', such as storage-1");
	return word;
}

const char *form_name(struct arena *a, const char *value, const char **why)
{
	value = setting_value_bare(a, value);
	if (strpbrk(value, SEPARATORS) != NULL)
		return refuse(why,
			      "expected a name without spaces or commas, such as storage-1");
	return take_name(a, value, why);
}

const char *form_secret(struct arena *a, const char *value, const char **why)
{
	return form_name(a, value, why);
}

const char *form_names(struct arena *a, const char *value, const char **why)
{
	const char *list = take_list(a, value, take_name, why);

	for (const char *at = list; at != NULL && *at != '\0';) {
		size_t len = strcspn(at, ",");
		const char *rest = at + len;

		for (const char *other = rest; *other == ',';) {
			size_t more = strcspn(++other, ",");

			if (more == len && memcmp(other, at, len) == 0)
				return refuse(why, arena_printf(a, "%.*s is listed twice",
								(int)len, at));
			other += more;
		}
		at = rest + (*rest == ',');
	}
	return list;
}

static const char *numeric(struct arena *a, const char *word)
{
	size_t len = strlen(word);
	struct address address;

	if (len > 2 && word[0] == '[' && word[len - 1] == ']')
		word = arena_memdup(a, word + 1, len - 2);
	return address_parse(
		       arena_printf(a, strchr(word, ':') != NULL ? "[%s]:1" : "%s:1", word),
		       &address) == 0
		       ? word
		       : NULL;
}

static const char *take_host(struct arena *a, const char *word, const char **why)
{
	const char *host = numeric(a, word);
	struct address address;

	if (host != NULL)
		return host;
	if (address_parse(word, &address) == 0)
		return refuse(
			why, arena_printf(a,
					  "expected an address without a port, such as %s; the "
					  "port is a separate setting",
					  address.host));
	if (strstr(word, "://") != NULL)
		return refuse(why, "expected an address such as 192.0.2.7, not a URL");
	return refuse(why, arena_printf(a,
					"%s is not a numeric address, and host names are "
					"not resolved; use an address of this machine, such "
					"as 192.0.2.7 or ::1",
					word));
}

const char *form_host(struct arena *a, const char *value, const char **why)
{
	value = setting_value_bare(a, value);
	if (strcasecmp(value, "localhost") == 0)
		return "127.0.0.1";
	return take_host(a, value, why);
}

const char *form_peer_host(struct arena *a, const char *value, const char **why)
{
	value = setting_value_bare(a, value);
	if (*value == '\0')
		return value;
	value = form_host(a, value, why);
	if (value != NULL && address_is_any(value))
		return refuse(why, "this address is advertised to other hosts, so it must "
				   "be a specific address of this machine, such as 192.0.2.7");
	return value;
}

const char *form_domain(struct arena *a, const char *value, const char **why)
{
	uint16_t port;

	value = setting_value_bare(a, value);
	if (*value != '\0' && address_parse_name(arena_printf(a, "%s:1", value), &port) < 0)
		return refuse(
			why,
			"expected a DNS domain without a port, such as storage.example.org");
	return value;
}

static const char *take_listener(struct arena *a, const char *word, const char **why)
{
	if (strcasecmp(word, "localhost") == 0)
		return "127.0.0.1,::1";
	return strcmp(word, "*") == 0 ? "0.0.0.0,::" : take_host(a, word, why);
}

const char *form_hosts(struct arena *a, const char *value, const char **why)
{
	const char *list = take_list(a, value, take_listener, why);

	if (list != NULL && *list == '\0')
		return refuse(why, "expected an address of this machine, such as 127.0.0.1, "
				   "or \"0.0.0.0,::\" for all IPv4 and IPv6 addresses");
	return list;
}

const char *form_endpoint(struct arena *a, const char *value, const char **why)
{
	struct address address;

	value = setting_value_bare(a, value);
	if (strncasecmp(value, "localhost:", 10) == 0)
		value = arena_printf(a, "127.0.0.1:%s", value + 10);
	if (address_parse(value, &address) == 0)
		return value;
	if (strstr(value, "://") != NULL)
		return refuse(why,
			      "expected an address and port such as 127.0.0.1:7000, not a URL");
	if (numeric(a, value) != NULL)
		return refuse(why, "the port is missing; expected an address and port such "
				   "as 127.0.0.1:7000 or [::1]:7000");
	return refuse(why, "expected a numeric address and a port up to 65535, such as "
			   "127.0.0.1:7000 or [::1]:7000");
}

static const char *take_endpoint(struct arena *a, const char *word, const char **why)
{
	bool all = strncmp(word, "*:", 2) == 0;

	if (all && form_endpoint(a, arena_printf(a, "[::]:%s", word + 2), why) == NULL)
		return NULL;
	return all ? arena_printf(a, "0.0.0.0:%s,[::]:%s", word + 2, word + 2)
		   : form_endpoint(a, word, why);
}

const char *form_listeners(struct arena *a, const char *value, const char **why)
{
	const char *list = take_list(a, value, take_endpoint, why);

	if (list != NULL && *list == '\0')
		return refuse(why, "expected an address of this machine and a port, such as "
				   "127.0.0.1:7002");
	return elements(list) > LISTENERS_MAX ? refuse(why, "expected at most 8 addresses")
					      : list;
}

const char *form_endpoint_if_any(struct arena *a, const char *value, const char **why)
{
	value = setting_value_bare(a, value);
	return *value == '\0' ? value : form_endpoint(a, value, why);
}

static const char *take_key(struct arena *a, const char *word, const char **why)
{
	struct peer_key key;
	char text[PEER_KEY_TEXT];

	if (peer_key_parse(word, &key) < 0)
		return refuse(why, "expected a key of 64 hexadecimal digits, as printed by "
				   "`packhouse-metadb key`");
	peer_key_print(&key, text);
	return arena_strdup(a, text);
}

const char *form_keys(struct arena *a, const char *value, const char **why)
{
	return take_list(a, value, take_key, why);
}

/* Names are looked up while the program runs. */
static const char *take_peer(struct arena *a, const char *word, const char **why)
{
	struct address address = {.port = 0};

	if (strncasecmp(word, "localhost:", 10) == 0)
		word = arena_printf(a, "127.0.0.1:%s", word + 10);
	if (strstr(word, "://") != NULL)
		return refuse(why,
			      "expected a host and port such as 192.0.2.7:7000, not a URL");
	if (address_parse(word, &address) < 0 && address_parse_name(word, &address.port) < 0)
		return refuse(why, "expected an address or host name and a port up to "
				   "65535, such as 192.0.2.7:7000, [2001:db8::7]:7000 or "
				   "keeper.example.org:7000");
	if (address.port == 0)
		return refuse(why, "cannot connect to port 0; use the peer's port, as in "
				   "192.0.2.7:7000");
	return word;
}

const char *form_endpoints(struct arena *a, const char *value, const char **why)
{
	const char *list = take_list(a, value, take_peer, why);

	return elements(list) > ENDPOINTS_MAX
		       ? refuse(why, "expected at most 16 entries; to reach more peers, use a "
				     "host name that resolves to several addresses")
		       : list;
}

/* Is this a valid HOST[:PORT][/PATH]? */
static bool authority_fine(const char *host)
{
	size_t len = host[0] == '[' ? strcspn(host, "]") + 1 : strcspn(host, ":/");
	const char *port = host + len;
	size_t digits;

	if (len == 0 || len > strlen(host) || strpbrk(host, "?#@ \t\"\\<>") != NULL)
		return false;
	if (*port != ':')
		return *port == '\0' || *port == '/';
	digits = strspn(port + 1, "0123456789");
	return digits > 0 && digits < 6 &&
	       (port[1 + digits] == '\0' || port[1 + digits] == '/');
}

const char *form_url(struct arena *a, const char *value, const char **why)
{
	const char *comment = strstr(value, " #");
	bool tls;

	if (comment != NULL)
		value = setting_value_trim(a,
					   arena_memdup(a, value, (size_t)(comment - value)));
	if (*value == '\0')
		return value;
	tls = strncasecmp(value, "https://", 8) == 0;
	if (!tls && strncasecmp(value, "http://", 7) != 0)
		return refuse(why, strstr(value, "://") != NULL
					   ? "expected an http or https URL, such as "
					     "https://registry.example.org"
					   : "https:// or http:// is missing; expected a full "
					     "URL such as https://registry.example.org");
	if (!authority_fine(value + (tls ? 8 : 7)))
		return refuse(why, "expected only a scheme, host and port, such as "
				   "https://registry.example.org:5000");
	return arena_printf(a, tls ? "https://%s" : "http://%s", value + (tls ? 8 : 7));
}

/* A URL that may have a path, or "off". */
const char *form_url_or_off(struct arena *a, const char *value, const char **why)
{
	const char *url = setting_value_bare(a, value), *host = strstr(url, "://"), *origin;
	const char *path = host != NULL ? host + 3 + strcspn(host + 3, "/") : NULL;
	bool on;

	if (setting_bool_parse(url, &on) == 0 && !on)
		return "off";
	origin = path != NULL ? form_url(a, arena_memdup(a, url, (size_t)(path - url)), why)
			      : NULL;
	if (origin == NULL || strpbrk(path, " \t?") != NULL)
		return refuse(why, "expected off, or an http or https URL such as "
				   "https://mirror.example.org/grype");
	return arena_printf(a, "%s%s", origin, path);
}

/* Normal form as browsers send it: lower case, without a slash at the end. */
static const char *take_origin(struct arena *a, const char *word, const char **why)
{
	char *origin;
	size_t len;

	if (strcmp(word, "*") == 0)
		return word;
	word = form_url(a, word, why);
	if (word == NULL)
		return NULL;
	origin = arena_strdup(a, word);
	len = strlen(origin);
	if (len > 0 && origin[len - 1] == '/')
		origin[--len] = '\0';
	if (strchr(strstr(origin, "://") + 3, '/') != NULL)
		return refuse(why, "expected * or origins without a path, such as "
				   "https://ui.example.org");
	for (char *c = origin; *c != '\0'; c++)
		*c = (char)tolower((unsigned char)*c);
	return origin;
}

const char *form_origins(struct arena *a, const char *value, const char **why)
{
	return take_list(a, value, take_origin, why);
}

const char *form_networks(struct arena *a, const char *value, const char **why)
{
	struct cidr_list list;
	char text[160];

	value = setting_value_bare(a, value);
	if (cidr_list_read(value, &list, text, sizeof(text)) == 0)
		return value;
	return refuse(why, arena_strdup(a, text));
}

/* [SCHEME://][USER:PASSWORD@]HOST[:PORT]. No message repeats the value. */
const char *form_proxy(struct arena *a, const char *value, const char **why)
{
	const char *scheme = "http", *login, *host;
	size_t len;

	if (strncasecmp(value, "https://", 8) == 0)
		scheme = "https";
	else if (strncasecmp(value, "http://", 7) != 0 && strstr(value, "://") != NULL)
		return refuse(why, "expected an http or https URL, such as "
				   "http://proxy.example.org:3128");
	login = strstr(value, "://") != NULL ? strstr(value, "://") + 3 : value;
	host = strrchr(login, '@') != NULL ? strrchr(login, '@') + 1 : login;
	len = (size_t)(host - login);
	if (len > 0 && strcspn(login, "@/?# \t") < len - 1)
		return refuse(why,
			      "the user or password has a special character; write %40 "
			      "for @, %2F for /, %3F for ?, %23 for # and %20 for a space");
	host = setting_value_bare(a, host);
	if (*host == '\0' && login == value && len == 0)
		return host;
	if (!authority_fine(host) || strlen(host) > strcspn(host, "/") + 1)
		return refuse(why, "expected a host and port without a path, such as "
				   "http://proxy.example.org:3128");
	return arena_printf(a, "%s://%.*s%.*s", scheme, (int)len, login,
			    (int)strcspn(host, "/"), host);
}

/* "*.example.org" and ".example.org" both become "example.org". */
static const char *take_no_proxy(struct arena *a, const char *word, const char **why)
{
	const char *address = numeric(a, word);
	char *name;

	if (strcmp(word, "*") == 0)
		return word;
	if (address != NULL)
		return address;
	if (strchr(word, '/') != NULL && strstr(word, "://") == NULL)
		return form_networks(a, word, why);
	name = arena_strdup(a, word + (strncmp(word, "*.", 2) == 0 ? 2 : *word == '.'));
	for (char *c = name; *c != '\0'; c++)
		*c = (char)tolower((unsigned char)*c);
	if (*name == '\0' ||
	    name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_.")] != '\0')
		return refuse(why, "expected domains, addresses or networks without a scheme "
				   "or port, such as example.org,10.0.0.0/8");
	return name;
}

const char *form_no_proxy(struct arena *a, const char *value, const char **why)
{
	return take_list(a, value, take_no_proxy, why);
}
