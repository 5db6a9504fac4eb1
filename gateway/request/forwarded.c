/*
 * Each header is a list to which proxies append, and whose beginning may come from the client.
 * Lists are therefore parsed from the right, where nothing that the client sent, such as an
 * unclosed quote, can change the meaning of a proxy's entry.
 *
 * The scheme and the host come from the last entry. The client is the last address that is not
 * a trusted proxy.
 */
#include "gateway/request/forwarded.h"

#include <string.h>
#include <strings.h>

#include "gateway/net/client_net.h"

constexpr int HOST_MAX = 255;
constexpr int HOPS_MAX = 16;

/* Iterates backward over the entries of all header lines with one name. */
struct entries {
	const struct http_head *head;
	const char *name;
	unsigned lines_read;
	struct slice rest; /* of the current line */
};

/* The end of the item at `at`: the first of `ends` that stands in no quoted string. */
static const char *item_end(const char *at, const char *ends)
{
	bool quoted = false;

	for (; *at != '\0'; at++) {
		if (quoted && *at == '\\' && at[1] != '\0')
			at++;
		else if (*at == '"')
			quoted = !quoted;
		else if (!quoted && strchr(ends, *at) != NULL)
			break;
	}
	return at;
}

/* The text without blanks around it, and without quotes. */
static const char *trimmed(struct arena *a, const char *at, const char *end)
{
	while (at < end && (*at == ' ' || *at == '\t'))
		at++;
	while (end > at && (end[-1] == ' ' || end[-1] == '\t'))
		end--;
	if (end - at >= 2 && *at == '"' && end[-1] == '"') {
		at++;
		end--;
	}
	return arena_memdup(a, at, (size_t)(end - at));
}

/* Returns NULL after the first entry. */
static const char *previous_entry(struct arena *a, struct entries *e)
{
	const char *start, *at, *end;
	size_t len = strlen(e->name);
	bool quoted = false;

	while (e->rest.data == NULL) {
		const struct http_field *f;

		if (e->lines_read == e->head->count)
			return NULL;
		f = &e->head->fields[e->head->count - ++e->lines_read];
		if (f->name.len == len && strncasecmp(f->name.data, e->name, len) == 0)
			e->rest = f->value;
	}
	start = e->rest.data;
	end = start + e->rest.len;
	for (at = end; at > start && (quoted || at[-1] != ','); at--)
		if (at[-1] == '"' && !(quoted && at - start > 1 && at[-2] == '\\'))
			quoted = !quoted;
	e->rest =
		at > start ? (struct slice){start, (size_t)(at - start) - 1} : (struct slice){};
	return trimmed(a, at, end);
}

static const char *last_entry(struct arena *a, const struct http_head *head, const char *name)
{
	return previous_entry(a, &(struct entries){.head = head, .name = name});
}

static const char *scheme_of(const char *text)
{
	if (text != NULL && strcasecmp(text, "https") == 0)
		return "https";
	return text != NULL && strcasecmp(text, "http") == 0 ? "http" : NULL;
}

/* It will stand in headers of ours: what is no host name or address is not taken. */
static const char *host_of(const char *text)
{
	size_t len = text == NULL ? 0 : strlen(text);

	if (len == 0 || len > HOST_MAX ||
	    strspn(text,
		   "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]") !=
		    len)
		return NULL;
	return text;
}

/* Returns a parameter of an entry of Forwarded, or NULL. The entry may be NULL. */
static const char *parameter(struct arena *a, const char *at, const char *name)
{
	const char *value = NULL;

	while (at != NULL && *at != '\0') {
		const char *end = item_end(at, ";");
		const char *equals = item_end(at, "=;");

		if (*equals == '=' && strcasecmp(trimmed(a, at, equals), name) == 0)
			value = trimmed(a, equals + 1, end);
		at = *end == '\0' ? end : end + 1;
	}
	return value;
}

/* "192.0.2.7:4711", "[2001:db8::7]:4711" and what has no port; a bare IPv6 address, too. */
static const char *without_port(struct arena *a, const char *node)
{
	const char *end = strchr(node, ']');
	const char *colon = strchr(node, ':');

	if (node[0] == '[' && end != NULL)
		return arena_memdup(a, node + 1, (size_t)(end - node - 1));
	if (colon != NULL && strchr(colon + 1, ':') == NULL)
		return arena_memdup(a, node, (size_t)(colon - node));
	return node;
}

/* What one family reports. */
struct report {
	const char *scheme, *host, *client;
	struct client_net net; /* of `client` */
	bool names_client;     /* even if only as "unknown" */
};

/* An entry without an address ends the search at the proxy that added it. */
static void find_client(struct arena *a, struct entries *e, const char *key,
			const struct cidr_list *proxies, struct report *r)
{
	for (unsigned hop = 0; hop < HOPS_MAX; hop++) {
		const char *node = previous_entry(a, e);

		if (key != NULL)
			node = parameter(a, node, key);
		if (node == NULL)
			return;
		r->names_client = true;
		node = without_port(a, node);
		if (client_net_parse(node, &r->net) < 0)
			return;
		r->client = node;
		/* A dual-stack proxy reports an IPv4 peer as a mapped address. */
		if (!cidr_list_has(proxies, strncmp(node, "::ffff:", 7) == 0 ? node + 7 : node))
			return;
	}
}

static bool differ(const char *a, const char *b)
{
	return a != NULL && b != NULL && strcasecmp(a, b) != 0;
}

static struct forwarded combine(const struct report *x, const struct report *rfc)
{
	struct forwarded out = {
		.scheme = rfc->scheme != NULL ? rfc->scheme : x->scheme,
		.host = rfc->host != NULL ? rfc->host : x->host,
		.client = x->client != NULL ? x->client : rfc->client,
	};

	if (x->names_client && rfc->names_client &&
	    memcmp(&x->net, &rfc->net, sizeof(x->net)) != 0) {
		out.other_client = x->client != NULL ? rfc->client : NULL;
		out.conflict = true;
	}
	if (differ(x->scheme, rfc->scheme)) {
		out.scheme = "https";
		out.conflict = true;
	}
	if (differ(x->host, rfc->host)) {
		out.host = NULL;
		out.conflict = true;
	}
	return out;
}

struct forwarded forwarded_read(struct arena *a, const struct http_head *head,
				const struct cidr_list *proxies, const char *family)
{
	struct report x = {}, rfc = {};

	if (strcmp(family, "forwarded") != 0) {
		struct entries hops = {.head = head, .name = "X-Forwarded-For"};

		x.scheme = scheme_of(last_entry(a, head, "X-Forwarded-Proto"));
		x.host = host_of(last_entry(a, head, "X-Forwarded-Host"));
		find_client(a, &hops, NULL, proxies, &x);
	}
	if (strcmp(family, "x-forwarded") != 0) {
		struct entries hops = {.head = head, .name = "Forwarded"};
		const char *last = last_entry(a, head, hops.name);

		rfc.scheme = scheme_of(parameter(a, last, "proto"));
		rfc.host = host_of(parameter(a, last, "host"));
		find_client(a, &hops, "for", proxies, &rfc);
	}
	return combine(&x, &rfc);
}
