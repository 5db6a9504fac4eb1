/*
 * Which CAs libcurl trusts: those of one PEM file and no others. And which addresses it may
 * connect to: public ones, and those that somebody has allowed; the address is checked that the
 * connection goes to, whatever the name leads to before or after. A header only, because not
 * all programs link libcurl.
 */
#pragma once

#include <curl/curl.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/base/cidr.h"
#include "proto/base/pem.h"

/* The file is read each time, so that a new one takes effect at once. ERR_SYNTAX or −errno,
 * with the reason in *why, in the arena. */
MUST_CHECK static inline int curl_trust_only(struct arena *a, CURL *c, const char *path,
					     const char **why)
{
	struct curl_blob blob = {.flags = CURL_BLOB_COPY};
	struct slice text;
	int rc = pem_file(a, path, &text, why);

	if (rc < 0)
		return rc;
	blob.data = (void *)text.data;
	blob.len = text.len;
	*why = "libcurl does not support loading CA certificates from memory";
	/* Without CURLOPT_CAPATH = NULL libcurl would also trust its own folder of CAs. */
	return curl_easy_setopt(c, CURLOPT_CAINFO_BLOB, &blob) == CURLE_OK &&
			       curl_easy_setopt(c, CURLOPT_CAPATH, NULL) == CURLE_OK &&
			       curl_easy_setopt(c, CURLOPT_PROXY_CAINFO_BLOB, &blob) ==
				       CURLE_OK &&
			       curl_easy_setopt(c, CURLOPT_PROXY_CAPATH, NULL) == CURLE_OK
		       ? 0
		       : ERR_SYNTAX;
}

/* This machine, its networks, services of clouds for their machines (169.254.0.0/16,
 * 168.63.129.16), and what is no address of a single machine. */
#define PRIVATE_NETWORKS                                                               \
	"0.0.0.0/8, 10.0.0.0/8, 100.64.0.0/10, 127.0.0.0/8, 169.254.0.0/16, "          \
	"168.63.129.16, 172.16.0.0/12, 192.0.0.0/24, 192.168.0.0/16, 198.18.0.0/15, "  \
	"224.0.0.0/3, ::/96, ::ffff:0:0/96, 64:ff9b::/96, 64:ff9b:1::/48, 2002::/16, " \
	"fc00::/7, fe80::/10, fec0::/10, ff00::/8"

struct curl_reach {
	const struct cidr_list *allowed;
	struct cidr_list private;
	/* Addresses of the registry's machines, with blanks between them: they, and all of this
	 * machine, are private whatever they look like. NULL: they are not. */
	const char *own;
	char refused[NI_MAXHOST]; /* the private address that was not asked; "": none */
};

/* The address as numbers, without a zone. */
static inline bool curl_reach_text(const struct sockaddr *address, socklen_t len,
				   char host[static NI_MAXHOST])
{
	if (getnameinfo(address, len, host, NI_MAXHOST, NULL, 0, NI_NUMERICHOST) != 0)
		return false;
	host[strcspn(host, "%")] = '\0';
	return true;
}

/* Has this machine that address? If it cannot tell, yes. */
static inline bool curl_reach_here(const char *wanted)
{
	struct ifaddrs *all, *i;
	char host[NI_MAXHOST];
	bool found = false;

	if (getifaddrs(&all) < 0)
		return true;
	for (i = all; i != NULL && !found; i = i->ifa_next) {
		int family = i->ifa_addr == NULL ? AF_UNSPEC : i->ifa_addr->sa_family;

		found = (family == AF_INET || family == AF_INET6) &&
			curl_reach_text(i->ifa_addr,
					family == AF_INET ? sizeof(struct sockaddr_in)
							  : sizeof(struct sockaddr_in6),
					host) &&
			strcmp(host, wanted) == 0;
	}
	freeifaddrs(all);
	return found;
}

static inline curl_socket_t curl_reach_open(void *arg,
					    curlsocktype purpose __attribute__((unused)),
					    struct curl_sockaddr *to)
{
	struct curl_reach *r = arg;
	char host[NI_MAXHOST];

	if (!curl_reach_text(&to->addr, to->addrlen, host))
		return CURL_SOCKET_BAD;
	if (!cidr_list_has(r->allowed, host) &&
	    (cidr_list_has(&r->private, host) ||
	     (r->own != NULL && (address_listed(r->own, host) || curl_reach_here(host))))) {
		memcpy(r->refused, host, sizeof(host));
		return CURL_SOCKET_BAD;
	}
	return socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
}

/* `r` and `allowed` must live as long as `c`. A proxy is a server like any other: what it
 * connects to is not seen here. */
MUST_CHECK static inline int curl_reach_only(CURL *c, struct curl_reach *r,
					     const struct cidr_list *allowed)
{
	r->allowed = allowed;
	r->own = NULL;
	r->refused[0] = '\0';
	curl_easy_setopt(c, CURLOPT_OPENSOCKETFUNCTION, curl_reach_open);
	curl_easy_setopt(c, CURLOPT_OPENSOCKETDATA, r);
	return cidr_list_parse(PRIVATE_NETWORKS, &r->private);
}
